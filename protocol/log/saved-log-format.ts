// The file format in which a node keeps, for its next start, the records that no collector has
// saved.
// Spec: log.md 8.

import { isUuid, type Uuid } from '../base/bytes.ts'
import { decodeLog, encodeLog, type LogRecordV2 } from './log.ts'
import {
  chooseLatest,
  type KeptRecord,
  LevelBuffer,
  type LogRun,
  SAVED_LIMITS,
  urgentOf,
} from './log-buffers.ts'

/** A run, and the boot of its machine. */
export interface DatedRun extends LogRun {
  readonly bootId: string
  /** The same data as `boot`, but set even if the machine has not rebooted since. */
  readonly dates: NonNullable<LogRun['boot']>
  /** Whether the run went on after it was saved, and so may have more records (log.md 8.6). */
  readonly isOpen?: boolean
  /** Whether it was saved at a stop, so that its records may go to the backlog (log.md 8.7). */
  readonly isStopped?: boolean
}

/** The content of the main file. */
export interface SavedRuns {
  readonly runs: readonly SavedRun[]
  /** Whether the next start has to deliver them first (log.md 8.5). */
  readonly hasEndedEarly?: boolean | undefined
  /** The runs in the backlog of which collectors have got records since, without their records. */
  readonly progress?: readonly SavedRun[]
  /** The keys of the runs in all files, oldest first. */
  readonly order?: readonly string[]
}

export interface SavedRun extends Omit<DatedRun, 'levelBuffers' | 'boot'> {
  readonly levels: readonly SavedLevel[]
}

export interface SavedLevel {
  readonly level: number
  readonly safe: number
  readonly given: number
  /** Missing in the files of an earlier Lyre. */
  readonly seen?: number
  /** The sequence number just before the first saved record. */
  readonly count: number
  readonly droppedAt: number
  readonly records: readonly SavedRecord[]
}

interface SavedRecord extends Pick<LogRecordV2, 'event' | 'timeMs' | 'group' | 'text' | 'fields'> {
  readonly peer: Uuid | undefined
  readonly at: number
  readonly place: number
}

/** The sequences of some consecutive records of a level. Without any, `last` is below `first`. */
export interface Span {
  readonly first: number
  readonly last: number
}

/**
 * The first runs are kept as well as the last, because the first crash of a crash loop often has a
 * different cause.
 */
const FIRST_RUNS_MAX = 8
const LAST_RUNS_MAX = 24
/** Runs without errors or warnings have a separate quota, so that they never evict a crash. */
const HEALTHY_RUNS_MAX = 8

/**
 * Selects the records to store, of those that no collector has saved: by severity, then the latest
 * per run.
 * @param all oldest first.
 * @param positionOf the sequence after which records are wanted.
 */
export function saveRuns(
  all: readonly DatedRun[],
  positionOf = ({ safe }: LevelBuffer): number => safe,
): SavedRuns {
  const urgent = all.filter((run) => urgentOf(run).length > 0)
  const healthy = all.filter((run) => !urgent.includes(run))
  const counted = [
    urgent.slice(FIRST_RUNS_MAX, -LAST_RUNS_MAX),
    healthy.slice(0, -HEALTHY_RUNS_MAX),
  ]
  const runs = counted.reduce(withCountsOf, all)

  // chooseLatest() serves the last run first, so the first run with errors goes last to get
  // priority.
  const order = [...runs.filter((run) => run !== urgent[0]), ...urgent.slice(0, 1)]
  const firsts = chooseLatest(order, positionOf, SAVED_LIMITS)

  const spanOf = (levelBuffer: LevelBuffer): Span => {
    const { last } = levelBuffer
    return { first: firsts.get(levelBuffer) ?? last + 1, last }
  }
  return { runs: runs.map((run) => saveRun(run, spanOf)) }
}

/** @param spanOf chooses the records of each level. */
export function saveRun(run: DatedRun, spanOf: (levelBuffer: LevelBuffer) => Span): SavedRun {
  const { node, name, epoch, beganAt, bootId, dates, isOpen, isStopped } = run
  const levels = [...run.levelBuffers].map(([level, levelBuffer]) =>
    saveLevelBuffer(level, levelBuffer, spanOf(levelBuffer)),
  )
  const marks = { ...(isOpen && { isOpen }), ...(isStopped && { isStopped }) }
  return { node, name, epoch, beganAt, bootId, dates, ...marks, levels }
}

export function keyOfRun({ node, epoch }: Pick<LogRun, 'node' | 'epoch'>): string {
  return `${node} ${epoch}`
}

/** Replaces the runs in `some` by a single run that keeps only their record counts. */
function withCountsOf(all: readonly DatedRun[], some: readonly DatedRun[]): readonly DatedRun[] {
  return all.flatMap((run) =>
    run === some[0] ? countsOf(run, some) : some.includes(run) ? [] : run,
  )
}

/**
 * Merges runs into one with the identity of `first`, their summed counts and no records. A
 * collector receives the counts as gaps.
 */
function countsOf(first: DatedRun, runs: readonly DatedRun[]): DatedRun {
  const levelBuffers = new Map<number, LevelBuffer>()
  for (const [level, levelBuffer] of runs.flatMap((run) => [...run.levelBuffers])) {
    // Merging loses the sequence numbers by which a collector detects duplicates, so leave out
    // records that it has received.
    const last = levelBuffer.last
    const safe = Math.max(levelBuffer.safe, levelBuffer.given)
    const before = levelBuffers.get(level)
    const counts = { count: (before?.last ?? safe) + last - safe, safe: before?.safe ?? safe }
    const seen = (before?.seen ?? safe) + Math.max(0, levelBuffer.seen - safe)
    levelBuffers.set(level, new LevelBuffer({ ...counts, seen, droppedAt: first.dates.endedAt }))
  }
  return { ...first, levelBuffers, isStopped: false }
}

function saveLevelBuffer(
  level: number,
  levelBuffer: LevelBuffer,
  { first, last }: Span,
): SavedLevel {
  const records = Array.from({ length: last + 1 - first }, (_, index): SavedRecord => {
    const { octets, at, place } = levelBuffer.get(first + index) as KeptRecord
    const { event, timeMs, peer, group, text, fields } = decodeLog([octets]) as LogRecordV2
    return { event, timeMs, at, place, peer, group, text, fields }
  })
  const droppedAt = levelBuffer.get(first - 1)?.at ?? levelBuffer.droppedAt
  const { safe, given, seen } = levelBuffer
  return { level, safe, given, seen, count: first - 1, droppedAt, records }
}

/**
 * @param bootId the current boot id of this machine.
 * @throws an error of any kind if the content is damaged.
 */
export function restoreRuns(saved: SavedRuns, bootId: string): DatedRun[] {
  return saved.runs.map(({ levels, ...run }): DatedRun => {
    const { node, name, epoch, beganAt, dates } = run
    if (!isUuid(node) || typeof name !== 'string') throw new TypeError('a run without its node')
    checkCounts(epoch)
    checkTimes(beganAt, dates.endedAt, dates.timeMs ?? 0)
    const levelBuffers = new Map(levels.map((one) => [one.level, restoreLevelBuffer(run, one)]))
    return { ...run, levelBuffers, ...(run.bootId !== bootId && { boot: dates }) }
  })
}

function restoreLevelBuffer(
  { node, epoch }: Pick<LogRun, 'node' | 'epoch'>,
  { level, records, ...before }: SavedLevel,
): LevelBuffer {
  checkCounts(level - 1, 255 - level, before.safe, before.given, before.seen ?? 0, before.count)
  checkTimes(before.droppedAt)
  const levelBuffer = new LevelBuffer(before)
  for (const { at, place, ...record } of records) {
    checkTimes(at, place)
    const number = { level, epoch, sequence: levelBuffer.last + 1 }
    const octets = encodeLog({ ...record, version: 2, node, ...number })
    decodeLog([octets])
    levelBuffer.add({ octets, event: record.event, at, place })
  }
  return levelBuffer
}

function checkCounts(...counts: readonly number[]): void {
  if (!counts.every((count) => Number.isSafeInteger(count) && count >= 0))
    throw new TypeError('no count')
}

function checkTimes(...times: readonly number[]): void {
  if (!times.every(Number.isFinite)) throw new TypeError('no time')
}
