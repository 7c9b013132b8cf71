// Metrics that libraries on a node count themselves, such as those of calls.

import type { Metric, MetricName, Metrics } from './metrics.ts'

/** Returns the current samples of some metrics. */
export type MetricSource = () => { readonly [Name in MetricName]?: Metrics[Name]['samples'] }

/** The metrics of a node, with the samples of its libraries. */
export function withSources(metrics: Metrics, sources: Iterable<MetricSource>): Metrics {
  const all: Record<string, Metric> = { ...metrics }
  for (const source of sources) {
    for (const [name, samples] of Object.entries(source())) {
      const metric = all[name]
      if (metric === undefined) continue
      all[name] = { ...metric, samples: [...metric.samples, ...samples] } as Metric
    }
  }
  return all as Metrics
}
