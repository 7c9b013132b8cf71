// Saves the records that have reached no collector ("last words") in the state folder, so that the
// next start can send them. A node writes nothing while its collector is reachable. Spec: log.md 8.

import { NEVER } from '../../../protocol/base/time.ts'
import { CLOCK_SET_MS_MIN } from '../../../protocol/log/clock-offset.ts'
import { LOG_LEVELS } from '../../../protocol/log/log.ts'
import type { LogBatchSender, LogInstant } from '../../../protocol/log/log-batch-sender.ts'
import {
  endsEarly,
  type LevelBuffer,
  type LogRun,
  urgentOf,
} from '../../../protocol/log/log-buffers.ts'
import { type DatedRun, keyOfRun, restoreRuns } from '../../../protocol/log/saved-log-format.ts'
import type { Clock, Timer } from '../../host/host.ts'
import { asEvicted, type LogFiles, SavedLog } from './saved-log.ts'

/** The kinds of records, each with its own pause between writes. The most urgent comes first. */
const URGENCIES = ['error', 'warning', 'routine'] as const

/** `warning` means one of the application. */
export type Urgency = (typeof URGENCIES)[number]

interface Saving {
  /** Whether to save the records of the current run, in addition to those of earlier runs. */
  readonly withOwn: boolean
  readonly isEnd: boolean
  readonly hasEndedEarly?: boolean
  /** Write in the background, because one fsync can take seconds. */
  readonly canWait: boolean
}

/**
 * How long to wait for a collector's acknowledgement before saving a record. A reachable collector
 * answers within this time.
 */
const UNCONFIRMED_MS = 2_000
/**
 * The pause between two writes doubles up to this time, so that a flood of records does not wear
 * out an SD card.
 */
const PAUSE_MS_MAX = 600_000
/**
 * How many runs are kept only for levels that the last collector did not want, in case a later one
 * wants them.
 */
const UNWANTED_RUNS_MAX = 4

/** What UnsentRecords needs of its node. */
interface UnsentRecordsNode {
  readonly own: LogRun
  readonly batchSender: LogBatchSender
  readonly clock: Pick<Clock, 'now' | 'timer'>
  instant(): LogInstant
  bootId(): string
  /** Whether the node is started and logs, so that it calls end() unless its process is cut off. */
  isRunning(): boolean
  /** An earlier run has ended without saving its last records. */
  handleCut(run: LogRun): void
  /** Wakes the node, because the file has a background write to start. */
  rearmTimer(): void
}

/** Exponential backoff between writes. */
class WriteBackoff {
  #beganAt = -NEVER
  #ms = 0

  get endAt(): number {
    return this.#beganAt + this.#ms
  }

  begin(now: number): void {
    const wasIdle = now - this.#beganAt > 2 * PAUSE_MS_MAX
    this.#ms = wasIdle ? UNCONFIRMED_MS : Math.min(PAUSE_MS_MAX, 2 * this.#ms)
    this.#beganAt = now
  }
}

/** Saves and restores the unsent records of one node. */
export class UnsentRecords {
  readonly #file: LogFiles
  readonly #own: LogRun
  readonly #batchSender: LogBatchSender
  readonly #node: UnsentRecordsNode
  /** Schedules the next check for unsaved records. It also runs while the node is not started. */
  readonly #timer: Timer
  #earlier: DatedRun[] = []
  /** A fingerprint of the file's content. Undefined after a failed write. */
  #saved: string | undefined = ''
  #isOpen = false
  #checkAt = NEVER
  /** That of the most urgent record since the last check. */
  #urgency: Urgency = 'routine'
  /** Whether the last write ran in the background, and so may still be in progress. */
  #isPending = false
  /** A write lengthens only the pauses of its own urgency and of lower ones. */
  readonly #backoffs = {
    error: new WriteBackoff(),
    warning: new WriteBackoff(),
    routine: new WriteBackoff(),
  }

  constructor(file: LogFiles, node: UnsentRecordsNode) {
    const { own, batchSender, clock, instant } = node
    this.#file = file
    this.#own = own
    this.#batchSender = batchSender
    this.#node = node
    this.#timer = clock.timer(() => this.#check(instant()))
    this.#timer.unref?.()
  }

  /** How many earlier runs have urgent records that no collector has saved. */
  get waitingRunCount(): number {
    return this.#earlier.filter((run) => urgentOf(run).length > 0).length
  }

  /** Whether the file says that the current run goes on (log.md 8.6). */
  get isOpen(): boolean {
    return this.#isOpen
  }

  /** Whether the last run has ended early. Only one start learns that. */
  takeEarlyEnd(): boolean {
    const saved = this.#file.readLog((content) => content)
    if (saved?.hasEndedEarly !== true) return false
    let isTaken = false
    this.#file.borrow(() => {
      isTaken = this.#file.saveLog({ ...saved, hasEndedEarly: undefined }, { canWait: false })
    })
    return isTaken
  }

  /** Takes over the runs in the file. */
  restore(saved = new SavedLog(this.#file, this.#node.bootId())): void {
    const known = new Set([...this.#earlier, this.#own].map(keyOfRun))
    const runs = saved.runs.filter((run) => !known.has(keyOfRun(run)))
    if (runs.length === 0) return
    const fresh = restoreRuns({ runs }, this.#node.bootId())
    this.#saved = runs.length === saved.runs.length ? fingerprintOf(fresh) : undefined
    this.#earlier = [...this.#earlier, ...fresh.map((run) => ({ ...run, isOpen: false }))]
    this.#batchSender.setEarlierRuns(this.#earlier)
    for (const run of fresh) if (run.isOpen) this.#node.handleCut(run)
  }

  /** Something was logged, or a collector has confirmed records. */
  handleChange(urgency: Urgency): void {
    // The first record of a higher urgency reschedules the check, because an earlier check would
    // find that it is not yet overdue.
    const isHigher = URGENCIES.indexOf(urgency) < URGENCIES.indexOf(this.#urgency)
    if (this.#checkAt < NEVER && !isHigher) return
    this.#urgency = urgency
    const backoff = this.#backoffs[urgency]
    // Until the file has the mark of an open run, a power cut would leave no trace of its loss.
    const lacksMark = !this.#isOpen && this.#saved !== undefined && this.#node.isRunning()
    const dueAt = this.#node.clock.now() + UNCONFIRMED_MS
    this.#setTimer(lacksMark ? dueAt : Math.max(dueAt, backoff.endAt))
  }

  /**
   * Saves at once, because the node stops or its process ends.
   * @returns whether the important records are safe now.
   */
  end(instant: LogInstant, { isTooShort }: { readonly isTooShort: boolean }): boolean {
    this.#setTimer(NEVER)
    const hasEndedEarly = isTooShort && endsEarly(this.#own, instant.at)
    if (this.#isPending || hasEndedEarly) this.#saved = undefined
    const withOwn = this.#batchSender.hasUndelivered || urgentOf(this.#own).length > 0
    return this.#save(instant, { withOwn, isEnd: true, hasEndedEarly, canWait: false }) !== 'failed'
  }

  #setTimer(at: number): void {
    this.#checkAt = at
    this.#timer.set(at)
  }

  #check(instant: LogInstant): void {
    const { now, at } = instant
    const urgency = this.#urgency
    this.#checkAt = NEVER
    this.#urgency = 'routine'
    const level = this.#batchSender.hasSavingCollector(now)
      ? 0
      : (this.#batchSender.keptLevel ?? NEVER)
    const urgent = urgentOf(this.#own)
    const undelivered = [...this.#own.levelBuffers].flatMap(([its, levelBuffer]) =>
      its <= level && levelBuffer.last > levelBuffer.given ? [levelBuffer] : [],
    )
    const isLate = (levelBuffer: LevelBuffer, position: number) =>
      at - (levelBuffer.get(position + 1)?.at ?? -NEVER) >= 0.9 * UNCONFIRMED_MS
    const withOwn =
      urgent.some((levelBuffer) => isLate(levelBuffer, levelBuffer.safe)) ||
      undelivered.some((levelBuffer) => isLate(levelBuffer, levelBuffer.given))
    const result = this.#save(instant, { withOwn, isEnd: false, canWait: urgency === 'routine' })
    if (result !== 'same') {
      for (const each of URGENCIES.slice(URGENCIES.indexOf(urgency)))
        this.#backoffs[each].begin(now)
    }
    if (result === 'failed' || (!withOwn && urgent.length + undelivered.length > 0)) {
      const hasError = urgentOf(this.#own, undefined, LOG_LEVELS.error).length > 0
      this.handleChange(hasError ? 'error' : urgent.length > 0 ? 'warning' : 'routine')
    }
  }

  #save(instant: LogInstant, how: Saving): 'same' | 'written' | 'failed' {
    if (fingerprintOf(this.#unsafe(instant, how)) === this.#saved) return 'same'
    let isWritten = false
    this.#file.borrow(() => {
      // Another process may have used the folder while this node was not started.
      const saved = new SavedLog(this.#file, this.#node.bootId())
      this.restore(saved)

      const runs = this.#unsafe(instant, how)
      const own = how.withOwn ? runs.at(-1) : undefined
      const { hasEndedEarly } = how
      const result = saved.save({ runs, earlier: this.#earlier, own, hasEndedEarly }, how)
      this.#earlier = this.#earlier.map((run) =>
        result.evicted.has(keyOfRun(run)) ? asEvicted(run) : run,
      )

      isWritten = result.isWritten
      this.#saved = isWritten ? fingerprintOf(runs) : undefined
      if (isWritten) this.#isOpen = runs.some(({ isOpen }) => isOpen)
      this.#isPending = how.canWait
    })
    if (how.canWait) this.#node.rearmTimer()
    return isWritten ? 'written' : 'failed'
  }

  #unsafe({ at, timeMs }: LogInstant, { withOwn, isEnd }: Saving): DatedRun[] {
    const level = this.#batchSender.keptLevel ?? NEVER
    // At the end, count sent records as safe. A short job exits before routine records are
    // acknowledged, and would resend them each start.
    const positionOf = ({ safe, given }: LevelBuffer) => (isEnd ? Math.max(safe, given) : safe)
    const hasUnsafe = (run: LogRun, levelMax: number) =>
      urgentOf(run).length > 0 ||
      [...run.levelBuffers].some(
        ([its, levelBuffer]) => its <= levelMax && levelBuffer.last > positionOf(levelBuffer),
      )
    const unsafe = this.#earlier.filter((run) => hasUnsafe(run, NEVER))
    const surplus = unsafe.filter((run) => !hasUnsafe(run, level)).slice(0, -UNWANTED_RUNS_MAX)
    const earlier = unsafe.filter((run) => !surplus.includes(run))
    if (!withOwn) return earlier
    const bootMs = [this.#batchSender.bootMs, timeMs - at].find((ms = 0) => ms > CLOCK_SET_MS_MIN)
    const { node, name, epoch, beganAt, levelBuffers } = this.#own
    const boot = { bootId: this.#node.bootId(), dates: { endedAt: at, timeMs: bootMs } }
    const isOpen = !isEnd && this.#node.isRunning()
    const isStopped = isEnd && !this.#node.isRunning()
    return [...earlier, { node, name, epoch, beganAt, levelBuffers, ...boot, isOpen, isStopped }]
  }
}

/**
 * Changes when a level is fully saved, and with each new record. It ignores `status` records, whose
 * writes would wear out an SD card.
 */
function fingerprintOf(runs: readonly DatedRun[]): string {
  const lastsOf = ({ levelBuffers }: LogRun) =>
    Array.from(levelBuffers, ([level, { last, lastNonStatus, safe }]) => {
      const its = level === LOG_LEVELS.error ? last : lastNonStatus
      return its > safe ? [`${level}:${its}`] : []
    })
  const marksOf = ({ isOpen = false, isStopped = false }: DatedRun) => `${isOpen} ${isStopped}`
  return runs.map((run) => `${keyOfRun(run)} ${marksOf(run)} ${lastsOf(run).flat()}`).join('\n')
}
