/**
 * Metrics as Prometheus reads them: through prom-client, a parser of its text format, and promtool
 * where that is installed.
 */

import { spawnSync } from 'node:child_process'
import { createRequire } from 'node:module'
import { Registry } from 'prom-client'
import t, { type Test } from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { UsageError } from '../../../../src/errors.ts'
import type { Lyre } from '../../../../src/node/lyre.ts'
import { METRICS, type MetricLabels } from '../../../../src/node/metrics/metrics.ts'
import { registerMetrics } from '../../../../src/node/prometheus/prometheus.ts'
import { wholeList } from '../../../support/list-patterns.ts'

/** A metric as the parser returns it; types are missing in the package. */
interface Family {
  readonly name: string
  readonly help: string
  readonly type: string
  readonly metrics: readonly {
    readonly labels?: MetricLabels
    readonly value?: string
    readonly buckets?: Readonly<Record<string, string>>
  }[]
}

const parsePrometheusTextFormat: (text: string) => Family[] = createRequire(import.meta.url)(
  'parse-prometheus-text-format',
)

async function talk(t: Test): Promise<{ readonly ada: Lyre; readonly bob: Lyre }> {
  const simulation = new Simulation({ seed: 3 })
  t.teardown(() => simulation.stop())
  // The name has characters that must be escaped.
  const ada = simulation.createLyre({ name: 'ada' })
  const bob = simulation.createLyre({ name: 'b"o\\b\n' })
  ada.metrics()
  await Promise.all([ada.start(), bob.start()])
  await simulation.run(10_000)
  for (let count = 0; count < 3; count++) ada.whisper(bob.uuid, 'hello')
  await simulation.run(60_000)
  return { ada, bob }
}

t.test('a parser reads the same values from a registry as metrics() has', async (t) => {
  const { ada, bob } = await talk(t)
  const registry = new Registry()
  registerMetrics(ada, registry)

  const families = parsePrometheusTextFormat(await registry.metrics())
  const metrics = ada.metrics()
  t.strictSame(families.map(({ name }) => name).sort(), Object.keys(METRICS).sort())

  for (const family of families) {
    const metric = metrics[family.name as keyof typeof METRICS]
    t.match(family, { help: metric.help, type: metric.type.toUpperCase() })
    const read = family.metrics.map(({ labels = {}, ...rest }) => ({ labels, ...rest }))
    if (metric.type === 'histogram') {
      // The parser keeps only the buckets of a histogram with labels.
      const told = metric.samples.map(({ labels, buckets, count, sum }) => ({
        labels: {},
        buckets: Object.fromEntries(
          [...buckets, { le: '+Inf', count }].map(({ le, count }) => [le, String(count)]),
        ),
        ...(Object.keys(labels).length === 0 && { count: String(count), sum: String(sum) }),
      }))
      t.strictSame(read, told, family.name)
    } else {
      const told = metric.samples.map(({ labels, value }) => ({ labels, value: String(value) }))
      t.strictSame(read, told, family.name)
    }
  }

  const peers = families.find(({ name }) => name === 'lyre_peer_quiet_seconds')
  t.match(peers?.metrics, wholeList([{ labels: { peer: bob.uuid, name: bob.name } }]))
})

const hasPromtool = spawnSync('promtool', ['--version']).status === 0
const skip = hasPromtool ? false : 'promtool is not installed: apt-get install prometheus'

t.test('promtool accepts the metrics', { skip }, async (t) => {
  const { ada } = await talk(t)
  const registry = new Registry()
  registerMetrics(ada, registry)
  const input = await registry.metrics()
  const { status, stdout, stderr } = spawnSync('promtool', ['check', 'metrics'], { input })
  t.equal(status, 0)
  t.equal(`${stdout}${stderr}`, '')
})

t.test('an OpenMetrics registry gets its own names for counters', async (t) => {
  const { ada } = await talk(t)
  const registry = new Registry<typeof Registry.OPENMETRICS_CONTENT_TYPE>()
  registry.setContentType(Registry.OPENMETRICS_CONTENT_TYPE)
  const end = registerMetrics(ada, registry)
  const text = await registry.metrics()
  t.match(text, /^# TYPE lyre_enters counter\nlyre_enters_total 1$/m)
  t.notMatch(text, /_total_total/)
  t.match(text, /# EOF\n$/)
  end()
  t.equal(await registry.metrics(), '\n# EOF\n')
})

t.test('nodes share a registry by their labels, and can be removed', async (t) => {
  const { ada, bob } = await talk(t)
  const registry = new Registry()
  const endAda = registerMetrics(ada, registry, { labels: { node: 'ada' } })
  const endBob = registerMetrics(bob, registry, { labels: { node: 'bob' } })
  t.throws(() => registerMetrics(ada, registry), UsageError)
  const other = new Simulation({ seed: 1 }).createLyre()
  const same = { message: /another node in this registry has the same labels/ }
  t.throws(() => registerMetrics(other, registry, { labels: { node: 'bob' } }), same)
  const both = await registry.getSingleMetricAsString('lyre_started')
  t.match(both, /lyre_started\{node="ada"\} 1\nlyre_started\{node="bob"\} 1$/)
  endAda()
  endAda()
  t.notMatch(await registry.metrics(), /node="ada"/)
  endBob()
  t.strictSame(registry.getMetricsAsArray(), [])
  registerMetrics(bob, registry)
  t.match(await registry.metrics(), /^lyre_started 1$/m)
  registry.resetMetrics()
  t.match(await registry.metrics(), /^lyre_enters_total 1$/m, 'what a node counts goes on')
})

t.test('nodes can be added again after the registry was cleared', async (t) => {
  const { ada, bob } = await talk(t)
  const registry = new Registry()
  const nodesIn = async () => [...new Set((await registry.metrics()).match(/node="\w+"/g))]
  const removeOld = registerMetrics(ada, registry, { labels: { node: 'one' } })
  registry.clear()
  registerMetrics(bob, registry, { labels: { node: 'one' } })
  registerMetrics(ada, registry, { labels: { node: 'two' } })
  removeOld()
  t.strictSame(await nodesIn(), ['node="one"', 'node="two"'])
  registry.clear()
  registerMetrics(ada, registry, { labels: { node: 'three' } })
  t.strictSame(await nodesIn(), ['node="three"'])
})

t.test('labels that would spoil the page are refused', async (t) => {
  const { ada, bob } = await talk(t)
  const registry = new Registry()
  for (const labels of [{ name: 'a' }, { le: '1' }, { 'node-name': 'a' }, { node: undefined }])
    t.throws(() => registerMetrics(ada, registry, { labels }), UsageError)
  t.strictSame(registry.getMetricsAsArray(), [])

  registerMetrics(ada, registry, { labels: { site: 'barn' } })
  t.throws(() => registerMetrics(bob, registry, { labels: { site: 'shed' } }), /sets site itself/)
  registerMetrics(bob, registry, { labels: { site: 'shed', node: 'bob' } })
})
