// What the nodes report as wrong. The server asks its peers only while a page is open.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import {
  type Lyre,
  type PeerStatus,
  type Problem,
  type StatusWatch,
  UsageError,
} from '../../../src/index.ts'
import type { NodeStatus, Scene, SceneProblem } from '../../shared/scene.ts'

/** A page that is visible asks several times a second. */
const IDLE_MS = 10_000
/** All tabs get the same list for this long. */
const FRESH_MS = 500
/** Ages are rounded. A smaller difference must not make each scene differ from the last one. */
const NOISE_MS = 1_000
const NAMES_MAX = 4_096
/** Each peer of a node that has crashed reports these. */
const MISSING = 'peer-missing'
const CRASH_CODES = [MISSING, 'peer-restarting']

type Report = Required<Pick<Scene, 'statuses' | 'crashes'>>
type Told = Pick<PeerStatus, 'state' | 'uptimeMs' | 'version' | 'problems' | 'omittedCount'> & {
  readonly node: string
}

/** Times are on `clock.uptime()`. */
export class Statuses {
  readonly #lyre: Lyre
  /** The page keeps these nodes itself when they die, until a person dismisses them. */
  readonly #knownNames = new RecentMap<string, true>(NAMES_MAX)
  #watch: StatusWatch | undefined
  #cancelIdle = (): void => {}
  #last: { readonly at: number; readonly report: Report } | undefined
  /** The times in the last report. */
  #times = new Map<string, number>()

  constructor(lyre: Lyre) {
    this.#lyre = lyre
  }

  get(now: number): Report {
    if (this.#last !== undefined && now - this.#last.at < FRESH_MS) return this.#last.report
    this.#cancelIdle()
    this.#cancelIdle = this.#lyre.clock.schedule(IDLE_MS, () => this.close())
    this.#last = { at: now, report: this.#reportOf(this.#ask(), now) }
    return this.#last.report
  }

  /** Hides what peers say about the absence of a node. */
  ignoreAbsence(name: string): void {
    this.#knownNames.set(name, true)
    this.#last = undefined
  }

  /** Stops asking, until the next get(). */
  close(): void {
    this.#cancelIdle()
    this.#watch?.close()
    this.#watch = undefined
  }

  #ask(): Told[] {
    const lyre = this.#lyre
    const problems = lyre.problems()
    try {
      this.#watch ??= lyre.watchStatus()
    } catch (error) {
      if (!(error instanceof UsageError)) throw error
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
    return [
      { node: lyre.uuid, state: 'known', uptimeMs: null, version: null, problems, omittedCount: 0 },
      ...(this.#watch?.list() ?? []).map(({ peer, ...status }) => ({ ...status, node: peer.uuid })),
    ]
  }

  #reportOf(all: readonly Told[], now: number): Report {
    const former = this.#times
    this.#times = new Map()
    const steady = (key: string, ageMs: number): number => {
      const [exact, last = Number.NaN] = [Math.round(now - ageMs), former.get(key)]
      const at = Math.abs(exact - last) < NOISE_MS ? last : exact
      this.#times.set(key, at)
      return at
    }
    const crashes = new Map<string, SceneProblem>()
    const statuses = all.map(
      ({ node, state, uptimeMs, version, problems, omittedCount }): NodeStatus => {
        const dated = problems.map(({ ageMs, ...problem }: Problem, index) => ({
          ...problem,
          beganAt: steady(`${node} ${index}`, ageMs),
        }))
        for (const problem of dated.filter(({ code }) => CRASH_CODES.includes(code))) {
          const { code, subject } = problem
          if (code !== MISSING || !this.#knownNames.has(subject))
            crashes.set(`${code} ${subject}`, problem)
        }
        const own = dated.filter(({ code }) => !CRASH_CODES.includes(code))
        const startedAt = uptimeMs === null ? null : steady(node, uptimeMs)
        return { node, state, startedAt, version, problems: own, omittedCount }
      },
    )
    return { statuses, crashes: [...crashes.values()] }
  }
}
