// Filters the peers' reports of missing nodes. It hides a report if the page already lists the
// node, or a user has dismissed the report.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import type { ViewProblem } from '../../shared/view-model.ts'

/** The code with which peers report an absence. */
export const MISSING = 'peer-missing'
const DISMISSED_MAX = 4_096
/** The most dismissals that are remembered for one node name. */
const SPANS_MAX = 16
/** Tolerance, because each peer last hears a node at a slightly different time. */
const SLACK_MS = 5_000

/** Identifies the absence of one node, as opposed to that of another node with the same name. */
export interface Absence {
  /** What peers call the node: its name, and its tagged name if another node has the same name. */
  readonly subjects: readonly string[]
  /**
   * When the node entered. An absence that began before this time belongs to another node with the
   * same name.
   */
  readonly enteredAt: number
}

interface Span {
  readonly fromAt: number
  readonly toAt: number
}

/**
 * Remembers dismissed absences, and filters the reports of missing nodes. Times are on
 * `clock.uptime()`.
 */
export class MissingNodeFilter {
  /** For each node name, time spans: an absence that began within one of them is dismissed. */
  #dismissed = new RecentMap<string, readonly Span[]>(DISMISSED_MAX)

  /** A later absence of the same node is shown again. */
  dismiss({ subjects, enteredAt }: Absence, now: number): void {
    for (const subject of subjects) {
      const spans = [...(this.#dismissed.get(subject) ?? []), { fromAt: enteredAt, toAt: now }]
      this.#dismissed.set(subject, spans.slice(-SPANS_MAX))
    }
  }

  restoreDismissed(): void {
    this.#dismissed = new RecentMap(DISMISSED_MAX)
  }

  /**
   * The reports to show and those that are dismissed, one per code and subject.
   * @param shown the nodes that the page already shows as silent or dead.
   */
  select(
    reports: readonly ViewProblem[],
    shown: readonly Absence[],
  ): Record<'open' | 'dismissed', ViewProblem[]> {
    const enteredAts = new Map<string, number>()
    for (const { subjects, enteredAt } of shown) {
      for (const subject of subjects)
        enteredAts.set(subject, Math.min(enteredAt, enteredAts.get(subject) ?? enteredAt))
    }
    const isListed = ({ code, subject, beganAt }: ViewProblem): boolean =>
      code === MISSING &&
      beganAt + SLACK_MS >= (enteredAts.get(subject) ?? Number.POSITIVE_INFINITY)
    const isDismissed = ({ code, subject, beganAt }: ViewProblem): boolean =>
      code === MISSING &&
      (this.#dismissed.get(subject) ?? []).some(
        ({ fromAt, toAt }) => beganAt + SLACK_MS >= fromAt && beganAt - SLACK_MS <= toAt,
      )

    const unlisted = reports.filter((report) => !isListed(report))
    return {
      open: distinct(unlisted.filter((report) => !isDismissed(report))),
      dismissed: distinct(unlisted.filter(isDismissed)),
    }
  }
}

function distinct(reports: readonly ViewProblem[]): ViewProblem[] {
  return [
    ...new Map(reports.map((report) => [`${report.code} ${report.subject}`, report])).values(),
  ]
}
