// Metrics of nodes in a registry of the package `prom-client`. The application passes the registry,
// so Lyre does not depend on that package. Values are read when the registry asks for them.

import { checkNode, checkObject } from '../../base/argument-checks.ts'
import { refuseUnknownOptions } from '../../base/unknown-options.ts'
import { UsageError } from '../../errors.ts'
import type { Lyre } from '../lyre.ts'
import {
  METRICS,
  type Metric,
  type MetricLabels,
  type MetricMeaning,
  type MetricName,
  type MetricSample,
  type Metrics,
} from '../metrics/metrics.ts'
import { checkLabels } from './labels.ts'

/** A `Registry` of the package `prom-client`, such as its `register`. */
export interface PrometheusRegistry {
  // The parameter is `never`, so that prom-client's `Registry`, which expects its own metric class,
  // is assignable to this type.
  registerMetric(metric: never): void
  removeSingleMetric(name: string): void
  getSingleMetric?(name: string): unknown
}

/** One node in a registry. */
class RegisteredNode {
  readonly labels: MetricLabels
  readonly #lyre: Lyre
  #seen: Metrics | undefined

  constructor(lyre: Lyre, labels: MetricLabels) {
    this.#lyre = lyre
    this.labels = labels
  }

  /**
   * Reads the metrics once for each scrape: a registry asks for one metric after the other, all in
   * one turn.
   */
  read(): Metrics {
    if (this.#seen !== undefined) return this.#seen
    this.#seen = this.#lyre.metrics()
    void Promise.resolve().then(() => {
      this.#seen = undefined
    })
    return this.#seen
  }
}

/** One metric, in the form that a registry reads. */
class PrometheusCollector {
  readonly name: string
  readonly type: MetricMeaning['type']
  readonly #metric: MetricName
  readonly #nodes: ReadonlyMap<Lyre, RegisteredNode>

  constructor(name: MetricName, nodes: ReadonlyMap<Lyre, RegisteredNode>) {
    this.name = name
    this.type = METRICS[name].type
    this.#metric = name
    this.#nodes = nodes
  }

  /**
   * Returns the samples under `name` instead of the key in METRICS, because an OpenMetrics registry
   * strips `_total` from `name`.
   */
  get() {
    const { help } = METRICS[this.#metric]
    const values = [...this.#nodes.values()].flatMap((node) =>
      valuesOf(this.#metric, node.read()[this.#metric]).map((value) => ({
        ...value,
        labels: { ...node.labels, ...value.labels },
      })),
    )
    return { name: this.name, type: this.type, help, values, aggregator: 'sum' }
  }

  /** Does nothing: a registry cannot reset the counters of a node. */
  reset(): void {}
}

/** What Lyre has added to one registry. */
interface Registration {
  readonly nodes: Map<Lyre, RegisteredNode>
  readonly collectors: ReadonlyMap<MetricName, PrometheusCollector>
}

const registrations = new WeakMap<PrometheusRegistry, Registration>()

/**
 * Undefined if the registry has none of our metrics. The application may have called its clear(),
 * which emits no event.
 */
function registrationOf(registry: PrometheusRegistry): Registration | undefined {
  const registration = registrations.get(registry)
  if (registration === undefined || registry.getSingleMetric === undefined) return registration
  const isThere = [...registration.collectors].some(
    ([name, collector]) => registry.getSingleMetric?.(name) === collector,
  )
  return isThere ? registration : undefined
}

function register(registry: PrometheusRegistry): Registration {
  const nodes = new Map<Lyre, RegisteredNode>()
  const names = Object.keys(METRICS) as MetricName[]
  const collectors = new Map(names.map((name) => [name, new PrometheusCollector(name, nodes)]))
  for (const collector of collectors.values()) registry.registerMetric(collector as never)
  const registration = { nodes, collectors }
  registrations.set(registry, registration)
  return registration
}

/**
 * Adds the metrics of a node to a registry of `@prometheus-io/client` or `prom-client`:
 * `registerMetrics(lyre, register)`. After `register.clear()`, call it again.
 * @param options `labels` are added to each sample of this node. Several nodes in one registry need
 *   different labels.
 * @returns a function that removes the metrics again.
 * @throws UsageError if the registry already has this node or another node with the same labels, or
 *   if a label would spoil the page.
 */
export function registerMetrics(
  lyre: Lyre,
  registry: PrometheusRegistry,
  options: { readonly labels?: MetricLabels } = {},
): () => void {
  checkNode(lyre, 'registerMetrics()')
  if (typeof registry?.registerMetric !== 'function') {
    throw new UsageError('registerMetrics() takes the node and a registry of prom-client')
  }
  refuseUnknownOptions('registerMetrics()', options, { labels: true })
  const labels = checkObject('labels', options?.labels ?? {})

  const known = registrationOf(registry)
  if (known?.nodes.has(lyre))
    throw new UsageError('this registry already has the metrics of this node')
  const others = [...(known?.nodes.values() ?? [])].map((other) => other.labels)
  checkLabels(labels, others)

  const registration = known ?? register(registry)
  const { nodes, collectors } = registration
  const node = new RegisteredNode(lyre, labels)
  nodes.set(lyre, node)

  return () => {
    if (nodes.get(lyre) !== node) return
    nodes.delete(lyre)
    if (nodes.size > 0 || registrationOf(registry) !== registration) return
    registrations.delete(registry)
    for (const name of collectors.keys()) registry.removeSingleMetric(name)
  }
}

type Value = MetricSample & { readonly metricName?: string }

function valuesOf(name: MetricName, metric: Metric): Value[] {
  if (metric.type !== 'histogram') return [...metric.samples]
  return metric.samples.flatMap(({ labels, buckets, count, sum }) => [
    ...[...buckets, { le: '+Inf', count }].map(({ le, count }) => ({
      metricName: `${name}_bucket`,
      labels: { ...labels, le: String(le) },
      value: count,
    })),
    { metricName: `${name}_sum`, labels, value: sum },
    { metricName: `${name}_count`, labels, value: count },
  ])
}
