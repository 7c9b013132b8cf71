// Checks the labels of registerMetrics(). Prometheus rejects a whole page for one wrong name, and
// drops a series that occurs twice.

import { shown } from '../../base/argument-checks.ts'
import { UsageError } from '../../errors.ts'
import { METRICS, type MetricLabels } from '../metrics/metrics.ts'

const NAME = /^(?!__)[a-zA-Z_]\w*$/
/** These labels say which node or bucket a sample is about. */
const RESERVED: readonly string[] = ['name', 'uuid', 'peer', 'le']

/**
 * @param others the labels of the nodes that the registry already has.
 * @throws UsageError if the labels would spoil the page.
 */
export function checkLabels(labels: MetricLabels, others: readonly MetricLabels[]): void {
  for (const [name, value] of Object.entries(labels)) {
    if (!NAME.test(name)) {
      throw new UsageError(
        `Prometheus does not take the label ${shown(name)}: use letters, digits and _, and begin with a letter`,
      )
    }
    if (RESERVED.includes(name))
      throw new UsageError(`Lyre sets the label ${name} itself: choose another name, such as node`)
    if (!['string', 'number', 'boolean'].includes(typeof value))
      throw new UsageError(`the label ${name} has to be a string, not ${shown(value)}`)
  }

  const collides = (replaced: readonly string[]): boolean =>
    others.some((other) => keyOf(other, replaced) === keyOf(labels, replaced))
  if (collides([])) {
    throw new UsageError(
      'another node in this registry has the same labels: pass different `labels` for each node',
    )
  }
  for (const [metric, { labels: own }] of Object.entries(METRICS)) {
    if (!collides(own)) continue
    throw new UsageError(
      `${metric} sets ${own.join(', ')} itself, so two nodes would have the same labels there: add a label such as node`,
    )
  }
}

/** Prometheus treats an empty label as a missing one. */
function keyOf(labels: MetricLabels, replaced: readonly string[]): string {
  const counted = Object.entries(labels).filter(
    ([name, value]) => value !== '' && !replaced.includes(name),
  )
  return JSON.stringify(counted.map(([name, value]) => `${name}=${value}`).sort())
}
