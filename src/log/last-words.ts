// Saves the records that matter and have reached no collector, so that the next start sends them. A healthy node writes nothing.
// Spec: log.md 8.

import { NEVER } from '../../protocol/base/time.ts'
import { CLOCK_SET_MS_MIN } from '../../protocol/logging/clock-offset.ts'
import { LOG_LEVELS } from '../../protocol/logging/log.ts'
import type { LogCourier, LogInstant } from '../../protocol/logging/log-courier.ts'
import { type LogRun, type Shelf, urgentOf } from '../../protocol/logging/log-run.ts'
import {
  type DatedRun,
  restoreRuns,
  type SavedRuns,
  saveRuns,
} from '../../protocol/logging/saved-runs.ts'
import type { Clock, Timer } from '../host.ts'

/** The file in the state folder. */
export interface LastWordsFile {
  /** @param as throws if the content is damaged. @returns undefined if the file is absent or damaged. */
  readLog<Content>(as: (saved: SavedRuns) => Content): Content | undefined
  /** @returns whether it was written. */
  saveLog(saved: SavedRuns): boolean
  /** Calls back while no other node uses the folder. */
  borrow(use: () => void): void
}

/** A collector that is there has saved a record after this time. */
const UNCONFIRMED_MS = 2_000
/** The pause between two writes doubles up to this time, so that a flood of errors does not wear out the card. */
const PAUSE_MS_MAX = 600_000
/** So many runs stay for a collector that wants more levels than the last one. */
const UNWANTED_RUNS_MAX = 4

/** What the last words need of their node. */
interface LastWordsNode {
  readonly own: LogRun
  readonly courier: LogCourier
  readonly clock: Pick<Clock, 'timer'>
  instant(): LogInstant
  bootId(): string
}

/** The last words of one node. */
export class LastWords {
  readonly #file: LastWordsFile
  readonly #own: LogRun
  readonly #courier: LogCourier
  readonly #bootId: () => string
  /** It also runs while the node is not started. */
  readonly #timer: Timer
  #earlier: DatedRun[] = []
  /** What matters about the content of the file. Undefined after a failed write. */
  #saved: string | undefined = ''
  #lookAt = NEVER
  #savedAt = -NEVER
  #pauseMs = 0

  constructor(file: LastWordsFile, { own, courier, clock, instant, bootId }: LastWordsNode) {
    this.#file = file
    this.#own = own
    this.#courier = courier
    this.#bootId = bootId
    this.#timer = clock.timer(() => this.#look(instant()))
    this.#timer.unref?.()
  }

  /** Takes over the runs in the file. */
  restore(): void {
    const runs = this.#file.readLog((saved) => restoreRuns(saved, this.#bootId())) ?? []
    const known = [...this.#earlier, this.#own].map(keyOf)
    const fresh = runs.filter((run) => !known.includes(keyOf(run)))
    if (fresh.length === 0) return
    this.#earlier = [...this.#earlier, ...fresh]
    this.#saved = essenceOf(runs)
    this.#courier.carry(this.#earlier)
  }

  /** Something severe was logged, or a collector has confirmed records. */
  handleChange(now: number, { isSevere }: { readonly isSevere: boolean }): void {
    if (!isSevere && this.#saved === '') return
    const at = Math.max(now + UNCONFIRMED_MS, this.#savedAt + this.#pauseMs)
    if (at < this.#lookAt) this.#setTimer(at)
  }

  /** The node stops, or its process ends. @returns whether the records that matter are safe now. */
  end(instant: LogInstant): boolean {
    this.#setTimer(NEVER)
    const level = this.#courier.keptLevel ?? 0
    const hasTexts = [...this.#own.shelves].some(
      ([its, { lastText, given }]) => its <= level && lastText > given,
    )
    return this.#save(instant, hasTexts || urgentOf(this.#own).length > 0) !== 'failed'
  }

  #setTimer(at: number): void {
    this.#lookAt = at
    this.#timer.set(at)
  }

  #look(instant: LogInstant): void {
    const { now, at } = instant
    this.#lookAt = NEVER
    const urgent = urgentOf(this.#own)
    const isLate = (shelf: Shelf) =>
      at - (shelf.get(shelf.safe + 1)?.at ?? -NEVER) >= 0.9 * UNCONFIRMED_MS
    const isDue = urgent.some(isLate)
    if (urgent.length > 0 && !isDue) this.handleChange(now, { isSevere: true })
    const result = this.#save(instant, isDue)
    if (result === 'same') return
    const isCalm = now - this.#savedAt > 2 * PAUSE_MS_MAX
    this.#pauseMs = isCalm ? UNCONFIRMED_MS : Math.min(PAUSE_MS_MAX, 2 * this.#pauseMs)
    this.#savedAt = now
    if (result === 'failed') this.handleChange(now, { isSevere: true })
  }

  #save(instant: LogInstant, withOwn: boolean): 'same' | 'written' | 'failed' {
    if (essenceOf(this.#unsafe(instant, withOwn)) === this.#saved) return 'same'
    let isWritten = false
    this.#file.borrow(() => {
      // Another process may have used the folder while this node was not started.
      this.restore()
      const runs = this.#unsafe(instant, withOwn)
      isWritten = this.#file.saveLog(saveRuns(runs))
      this.#saved = isWritten ? essenceOf(runs) : undefined
    })
    return isWritten ? 'written' : 'failed'
  }

  #unsafe({ at, timeMs }: LogInstant, withOwn: boolean): DatedRun[] {
    const level = this.#courier.keptLevel ?? NEVER
    const hasUnsafe = ({ shelves }: LogRun, levelMax: number) =>
      [...shelves].some(([its, { last, safe }]) => its <= levelMax && last > safe)
    const unsafe = this.#earlier.filter((run) => hasUnsafe(run, NEVER))
    const surplus = unsafe
      .filter((run) => urgentOf(run).length === 0 && !hasUnsafe(run, level))
      .slice(0, -UNWANTED_RUNS_MAX)
    const earlier = unsafe.filter((run) => !surplus.includes(run))
    if (!withOwn) return earlier
    const bootMs = [this.#courier.bootMs, timeMs - at].find((ms = 0) => ms > CLOCK_SET_MS_MIN)
    const { node, name, epoch, beganAt, shelves } = this.#own
    const boot = { bootId: this.#bootId(), dates: { endedAt: at, timeMs: bootMs } }
    return [...earlier, { node, name, epoch, beganAt, shelves, ...boot }]
  }
}

function keyOf({ node, epoch }: LogRun): string {
  return `${node} ${epoch}`
}

/**
 * Changes with each error and each record of the application, and when all of a level are safe. It does not change with what the node
 * logs about its own end.
 */
function essenceOf(runs: readonly LogRun[]): string {
  const lastsOf = ({ shelves }: LogRun) =>
    Array.from(shelves, ([level, { last, lastText, safe }]) => {
      const its = level === LOG_LEVELS.error ? last : lastText
      return its > safe ? [`${level}:${its}`] : []
    })
  return runs.map((run) => `${keyOf(run)} ${lastsOf(run).flat()}`).join('\n')
}
