// The backlog of a state folder: files that are written once, with the records of stopped runs
// which the main file has no room for.
// Spec: log.md 8.7 to 8.9.

import { NEVER } from '../base/time.ts'
import { chooseLatest, type KeptRecord, type LevelBuffer, SAVED_LIMITS } from './log-buffers.ts'
import {
  type DatedRun,
  keyOfRun,
  type SavedLevel,
  type SavedRun,
  type SavedRuns,
  type Span,
  saveRun,
  saveRuns,
} from './saved-log-format.ts'

const BACKLOG_LIMITS = { recordsMax: NEVER, bytesMax: 1_048_576 }
/** Each start reads all files. */
const FILES_MAX = 32

/** One file of the backlog. A free one has no runs. */
export interface BacklogFile {
  /** Rises from one file to the next. */
  readonly number: number
  /** The size of its records. */
  readonly bytes: number
  readonly runs: readonly SavedRun[]
}

export const FREE_FILE: BacklogFile = { number: 0, bytes: 0, runs: [] }

/** The records that a state folder has of its runs, from all its files. */
export function joinFiles(main: SavedRuns, files: readonly BacklogFile[]): SavedRun[] {
  const runs = joinRuns([...partsOf(files), ...(main.progress ?? []), ...main.runs])
  const places = new Map(main.order?.map((key, place) => [key, place]))
  const placeOf = (run: SavedRun): number => places.get(keyOfRun(run)) ?? -1
  return [...runs.values()].sort((one, other) => placeOf(one) - placeOf(other))
}

/** Decides what goes into which file. */
export class Backlog {
  /** The files that count, oldest first. */
  readonly files: readonly BacklogFile[]
  readonly #runs: ReadonlyMap<string, SavedRun>

  constructor(files: readonly BacklogFile[]) {
    this.files = files
    this.#runs = joinRuns(partsOf(files))
  }

  /** The files that have records of these runs. */
  static of(files: readonly BacklogFile[], runs: readonly DatedRun[]): Backlog {
    const keys = new Set(runs.map(keyOfRun))
    const needed = files.filter((file) => file.runs.some((run) => keys.has(keyOfRun(run))))
    return new Backlog(needed.sort(byNumber))
  }

  has(run: DatedRun): boolean {
    return this.#runs.has(keyOfRun(run))
  }

  /** The new files that are needed, so that the main file cuts no stopped run. */
  overflowOf(runs: readonly DatedRun[]): BacklogFile[] {
    const rests = runs.filter((run) => this.#hasRest(run))
    const positionOf = this.#positionsIn(rests)
    const saved = joinRuns(saveRuns(rests, positionOf).runs)
    const stopped = rests.filter(({ isStopped }) => isStopped)
    const isCut = (run: DatedRun): boolean =>
      [...run.levelBuffers].some(([level, levelBuffer]) => {
        const count = levelOf(saved.get(keyOfRun(run)), level)?.records.length ?? 0
        return count < levelBuffer.last - Math.max(positionOf(levelBuffer), levelBuffer.first - 1)
      })
    if (!stopped.some(isCut)) return []

    const firsts = chooseLatest(stopped, positionOf, BACKLOG_LIMITS)
    const last = this.files.at(-1)?.number ?? 0
    return divide(stopped, firsts).map((file, index) => ({ ...file, number: last + 1 + index }))
  }

  /** The backlog with further files, for which the oldest give way. */
  with(added: readonly BacklogFile[]): Backlog {
    const files = [...this.files, ...added]
    const bytesOf = (): number => files.reduce((sum, { bytes }) => sum + bytes, 0)
    while (files.length > FILES_MAX || bytesOf() > BACKLOG_LIMITS.bytesMax) files.shift()
    return new Backlog(files)
  }

  /**
   * The content of the main file.
   * @param all the runs that the node knows, also those that need no saving any more.
   * @param own keeps its latest records there too, for a release that knows no backlog.
   */
  mainFileOf(runs: readonly DatedRun[], all: readonly DatedRun[], own?: DatedRun): SavedRuns {
    if (this.files.length === 0) return saveRuns(runs)
    const rests = runs.filter((run) => run === own || this.#hasRest(run))
    const positionOf = this.#positionsIn(rests.filter((run) => run !== own))
    const progress = all
      .filter((run) => this.#hasAdvanced(run))
      .map((run) => saveRun(run, ({ last }) => ({ first: last + 1, last })))
    return { ...saveRuns(rests, positionOf), progress, order: runs.map(keyOfRun) }
  }

  /** Whether the main file has to keep something of a run. */
  #hasRest(run: DatedRun): boolean {
    const stored = this.#runs.get(keyOfRun(run))
    if (stored === undefined) return true
    return [...run.levelBuffers].some(([level, { last }]) => last > lastOf(levelOf(stored, level)))
  }

  /** Whether collectors have got records of a run since the backlog has stored it. */
  #hasAdvanced(run: DatedRun): boolean {
    const levels = this.#runs.get(keyOfRun(run))?.levels ?? []
    return levels.some(({ level, safe, given, seen }) => {
      const now = run.levelBuffers.get(level)
      return now?.safe !== safe || now.given !== given || now.seen !== seen
    })
  }

  /** Gives the sequence up to which the records of a level are safe, or in the backlog. */
  #positionsIn(runs: readonly DatedRun[]): (levelBuffer: LevelBuffer) => number {
    const lasts = new Map<LevelBuffer, number>()
    for (const run of runs) {
      for (const [level, levelBuffer] of run.levelBuffers)
        lasts.set(levelBuffer, lastOf(levelOf(this.#runs.get(keyOfRun(run)), level)))
    }
    return (levelBuffer) => Math.max(levelBuffer.safe, lasts.get(levelBuffer) ?? 0)
  }
}

/**
 * Fills files of the size of the main file. The most severe records of a run come last, because
 * the oldest file gives way first.
 */
function divide(
  runs: readonly DatedRun[],
  firsts: ReadonlyMap<LevelBuffer, number>,
): Omit<BacklogFile, 'number'>[] {
  let file = { bytes: 0, runs: [] as SavedRun[] }
  const files = [file]
  for (const run of runs) {
    const levels = [...run.levelBuffers].sort(([one], [other]) => other - one)
    const spans = new Map<LevelBuffer, { first: number; last: number }>()
    for (const [, levelBuffer] of levels) {
      const first = firsts.get(levelBuffer) ?? levelBuffer.last + 1
      spans.set(levelBuffer, { first, last: first - 1 })
    }
    const endPart = (): void => {
      file.runs.push(saveRun(run, (levelBuffer) => spans.get(levelBuffer) as Span))
      for (const span of spans.values()) span.first = span.last + 1
    }

    for (const [levelBuffer, span] of spans) {
      for (; span.last < levelBuffer.last; span.last++) {
        const { length } = (levelBuffer.get(span.last + 1) as KeptRecord).octets
        if (file.bytes + length > SAVED_LIMITS.bytesMax) {
          endPart()
          file = { bytes: 0, runs: [] }
          files.push(file)
        }
        file.bytes += length
      }
    }
    endPart()
  }
  return files
}

function byNumber(one: BacklogFile, other: BacklogFile): number {
  return one.number - other.number
}

function partsOf(files: readonly BacklogFile[]): SavedRun[] {
  return files.toSorted(byNumber).flatMap(({ runs }) => runs)
}

/** Joins the parts of each run, which come oldest first. */
function joinRuns(parts: readonly SavedRun[]): Map<string, SavedRun> {
  const runs = new Map<string, SavedRun>()
  for (const part of parts) {
    const levels = new Map(runs.get(keyOfRun(part))?.levels.map((one) => [one.level, one]))
    for (const one of part.levels) levels.set(one.level, joinLevels(levels.get(one.level), one))
    runs.set(keyOfRun(part), { ...part, levels: [...levels.values()] })
  }
  return runs
}

/** The records of a level have no holes, so earlier ones before a hole become a gap. */
function joinLevels(earlier: SavedLevel | undefined, later: SavedLevel): SavedLevel {
  if (earlier === undefined || later.count > lastOf(earlier)) return later
  const records = [...earlier.records, ...later.records.slice(lastOf(earlier) - later.count)]
  return { ...later, count: earlier.count, droppedAt: earlier.droppedAt, records }
}

function levelOf(run: SavedRun | undefined, level: number): SavedLevel | undefined {
  return run?.levels.find((one) => one.level === level)
}

function lastOf(level: SavedLevel | undefined): number {
  return level === undefined ? 0 : level.count + level.records.length
}
