// What the nodes report as wrong. The server asks its peers from its start, because a node may
// die with an alarm while no page is open. They send nothing until their problems change.

import { CODES } from '#built'
import {
  type Lyre,
  type PeerStatus,
  type Problem,
  type StatusWatch,
  UsageError,
} from '../../../src/index.ts'
import { listen } from '../../../src/node/events/library-listeners.ts'
import { Problems } from '../../../src/node/warnings/problems.ts'
import type { NodeStatus, ViewProblem } from '../../shared/view-model.ts'
import { MISSING } from './missing-node-filter.ts'

/** All tabs get the same list for this long. */
const FRESH_MS = 500
/**
 * Ages are rounded. A smaller difference must not make each view model differ from the last one.
 */
const NOISE_MS = 1_000
/** The problem codes with which peers report another node's crash. */
const CRASH_CODES = [MISSING, 'peer-restarting']

interface Report {
  readonly statuses: readonly NodeStatus[]
  /** The nodes' reports of other nodes' crashes. */
  readonly crashes: readonly ViewProblem[]
}

type ReportedStatus = Pick<
  PeerStatus,
  'state' | 'uptimeMs' | 'version' | 'problems' | 'omittedCount'
> & {
  readonly node: string
}

/** Collects and caches the problems that nodes report. Times are on `clock.uptime()`. */
export class Statuses {
  readonly #lyre: Lyre
  readonly #unlisten: () => void
  /**
   * The `clock.now()` time at which the node started. Null if it has not started since this object
   * was created.
   */
  #startedAt: number | null = null
  #watch: StatusWatch | undefined
  /** By uuid, the reports of present peers that have codes of their own. */
  readonly #ownReports = new Map<string, readonly ViewProblem[]>()
  #last: { readonly at: number; readonly report: Report } | undefined
  /** The times in the last report. */
  #times = new Map<string, number>()

  constructor(lyre: Lyre) {
    this.#lyre = lyre
    this.#unlisten = listen(lyre, 'start', () => {
      this.#startedAt = lyre.clock.now()
    })
    this.#beginWatching()
  }

  get(now: number): Report {
    if (this.#last !== undefined && now - this.#last.at < FRESH_MS) return this.#last.report
    this.#last = { at: now, report: this.#reportOf(this.#ask(), now) }
    return this.#last.report
  }

  /** @returns the last reports of the peer that have codes of their own. */
  handleExit(uuid: string): readonly ViewProblem[] {
    const reports = this.#ownReports.get(uuid) ?? []
    this.#ownReports.delete(uuid)
    this.#last = undefined
    return reports
  }

  close(): void {
    this.#unlisten()
    this.#watch?.close()
  }

  /** @returns why the node cannot ask its peers. */
  #beginWatching(): UsageError | undefined {
    try {
      this.#watch ??= this.#lyre.watchStatus().on('change', ({ peer }) => this.#note(peer.uuid))
      return undefined
    } catch (error) {
      if (error instanceof UsageError) return error
      throw error
    }
  }

  #note(uuid: string): void {
    const status = this.#watch?.list().find(({ peer }) => peer.uuid === uuid)
    if (status?.state !== 'known') return
    const now = this.#lyre.clock.uptime()
    const dated = status.problems.map((problem) =>
      datedOf(problem, Math.round(now - problem.ageMs)),
    )
    this.#ownReports.set(
      uuid,
      dated.filter(({ hasOwnCode }) => hasOwnCode),
    )
  }

  #ask(): ReportedStatus[] {
    const lyre = this.#lyre
    const problems = lyre.problems()
    const error = this.#beginWatching()
    if (error !== undefined) {
      const text = `cannot ask its peers for their problems: ${error.message}`
      problems.push({
        code: 'status-unasked',
        subject: '',
        text,
        severity: 'warning',
        ageMs: 0,
        count: null,
      })
    }
    const uptimeMs = this.#startedAt === null ? null : lyre.clock.now() - this.#startedAt
    const version = Problems.of(lyre)?.version ?? null
    return [
      { node: lyre.uuid, state: 'known', uptimeMs, version, problems, omittedCount: 0 },
      ...(this.#watch?.list() ?? []).map(({ peer, ...status }) => ({ ...status, node: peer.uuid })),
    ]
  }

  #reportOf(all: readonly ReportedStatus[], now: number): Report {
    const former = this.#times
    this.#times = new Map()
    const steady = (key: string, ageMs: number): number => {
      const exact = Math.round(now - ageMs)
      const last = former.get(key) ?? Number.NaN
      const at = Math.abs(exact - last) < NOISE_MS ? last : exact
      this.#times.set(key, at)
      return at
    }
    const crashes: ViewProblem[] = []
    const statuses = all.map(
      ({ node, state, uptimeMs, version, problems, omittedCount }): NodeStatus => {
        const dated = problems.map((problem, index) =>
          datedOf(problem, steady(`${node} ${index}`, problem.ageMs)),
        )
        crashes.push(...dated.filter(({ code }) => CRASH_CODES.includes(code)))
        const own = dated.filter(({ code }) => !CRASH_CODES.includes(code))
        const startedAt = uptimeMs === null ? null : steady(node, uptimeMs)
        return { node, state, startedAt, version, problems: own, omittedCount }
      },
    )
    return { statuses, crashes }
  }
}

function datedOf({ ageMs: _, ...problem }: Problem, beganAt: number): ViewProblem {
  return { ...problem, hasOwnCode: !CODES.has(problem.code), beganAt }
}
