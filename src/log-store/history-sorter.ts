// Sorts saved lines by time, and removes duplicates. It detects gaps and restarts itself, because
// it sees more records than any single collector did.

import { BoundedCache } from '../base/bounded-cache.ts'
import { type LogLine, UsageError } from '../index.ts'
import { heapBytesOf } from '../json-lines/saved-json.ts'
import type { Excerpt } from './excerpt.ts'
import { LateLines } from './late-lines.ts'
import { type Range, Ranges } from './range-set.ts'
import { RestartDetector, type Run } from './restart-detection.ts'
import type { SavedRange } from './row-choice.ts'

/**
 * The size of the sort window, in lines. A record that is more than half a window from its sorted
 * position is late.
 */
const SORTED_COUNT = 32_768
/** Heap limit for the sort window. With large lines, the window holds fewer than SORTED_COUNT. */
const SORTED_BYTES_MAX = 50_331_648
/** How many record streams (one per node run and log level) are remembered. */
const TRACKS_MAX = 32_768
/** Limit for the gaps of one stream. More would not fit into a small heap. */
const GAPS_MAX = 1_000_000
/**
 * A backward step in time up to this size counts as a correction of the clock estimate, and does
 * not reorder a stream's records.
 */
const CORRECTION_MAX_MS = 1_000

/** The sequence numbers of one log level in one run of a node. */
interface Track {
  readonly level: string
  /** All records that are known to be saved. */
  readonly saved: Ranges
  /** The sequence numbers that the second pass has accepted so far. */
  readonly taken: Ranges
  /** The numbers that were already reported as a gap. */
  readonly lost: Ranges
  /** The highest sequence number in `taken`. `lastMs` is the sort time of that record. */
  last: number
  lastMs: number
}

interface Entry {
  readonly line: LogLine
  readonly bytes: number
  readonly run: Run | undefined
  readonly track: Track | undefined
  /** The sort key of the line. */
  readonly timeMs: number
}

/** Sorts lines, and finds their gaps and restarts. */
export class HistorySorter {
  readonly #tracks = new BoundedCache<string, Track>(TRACKS_MAX)
  readonly #restartDetector = new RestartDetector()
  #entries: Entry[] = []
  #bytes = 0
  /**
   * Detects late lines with half the sort window, because the two passes do not sort at the same
   * positions.
   */
  readonly #lateLines = new LateLines(SORTED_COUNT / 2, SORTED_BYTES_MAX / 2)
  #givenMs = Number.NEGATIVE_INFINITY
  #misplacedCount = 0

  /** How many records were returned out of order. */
  get misplacedCount(): number {
    return this.#misplacedCount
  }

  /** Notes records that are saved, even if neither pass gets them. */
  presume(saved: SavedRange): void {
    const track = this.#trackOf(saved, saved.level)
    track.saved.add(saved.range)
    checkGaps(track)
  }

  /**
   * The first pass, over the same lines that take() gets later. It ensures that a record saved
   * hours late is sorted correctly, and is not reported as lost.
   * @param excerpt collects lines that take() can get in place of all.
   */
  survey(lines: readonly LogLine[], excerpt?: Excerpt): void {
    for (const line of lines) {
      const { run, track, isRepeat } = this.#learn(line)
      if (isRepeat) continue
      // The position of a late line depends on all lines in the sort window.
      if (this.#lateLines.isLate(line)) excerpt?.abandon()
      this.#lateLines.survey(line, run !== undefined)
      excerpt?.add(line, track)
    }
  }

  /**
   * Second pass: adds lines.
   * @returns the lines whose position is final.
   */
  take(lines: readonly LogLine[]): LogLine[] {
    for (const line of lines) this.#add(line)
    if (this.#entries.length < SORTED_COUNT && this.#bytes < SORTED_BYTES_MAX) return []
    const keptCount = Math.floor(this.#entries.length / 2)
    this.#sort()
    const { timeMs } = this.#entries.at(-keptCount - 1) as Entry
    this.#admitLateLines(timeMs)
    return this.#give(this.#entries.length - keptCount)
  }

  /** @returns the remaining lines. */
  end(): LogLine[] {
    this.#admitLateLines(Number.POSITIVE_INFINITY)
    return this.#give(this.#entries.length)
  }

  #admitLateLines(untilMs: number): void {
    for (const line of this.#lateLines.takeUntil(untilMs)) this.#add(line)
    this.#sort()
  }

  /** Entries with the same time keep their order. */
  #sort(): void {
    this.#entries.sort((one, other) => one.timeMs - other.timeMs)
  }

  #learn(line: LogLine): Pick<Entry, 'run' | 'track'> & { readonly isRepeat?: boolean } {
    const run = this.#restartDetector.learn(line)
    if (run === undefined || line.event === 'restart') return { run, track: undefined }
    const { level, sequence } = line.event === 'record' ? line.record : line
    if (sequence === undefined) return { run, track: undefined }
    const track = this.#trackOf(run, level)
    const isRepeat =
      line.event === 'record' && track.saved.add([sequence, sequence + 1]).length === 0
    checkGaps(track)
    return { run, track, isRepeat }
  }

  #trackOf({ uuid, epoch }: Pick<Run, 'uuid' | 'epoch'>, level: string): Track {
    const key = `${uuid} ${epoch} ${level}`
    const track = this.#tracks.get(key) ?? {
      level,
      saved: new Ranges(),
      taken: new Ranges(),
      lost: new Ranges(),
      last: 0,
      lastMs: Number.NEGATIVE_INFINITY,
    }
    this.#tracks.set(key, track)
    return track
  }

  #add(line: LogLine): void {
    const { run, track } = this.#learn(line)
    // Drop a gap without an epoch. It is detected again from the records around it.
    if (run === undefined && line.event !== 'record') return
    const isNumbered = track !== undefined && line.event === 'record'
    const timeMs = isNumbered ? place(track, line.record.sequence as number, line.time) : line.time
    if (timeMs === undefined) return
    const bytes = heapBytesOf(line)
    this.#entries.push({ line, bytes, run, track, timeMs })
    this.#bytes += bytes
  }

  /**
   * Removes the first `count` entries from the sort window, and returns their records with gaps and
   * restarts inserted.
   */
  #give(count: number): LogLine[] {
    const lines: LogLine[] = []
    for (const { line, bytes, run, track, timeMs } of this.#entries.splice(0, count)) {
      if (timeMs >= this.#givenMs) this.#givenMs = timeMs
      else if (line.event === 'record') this.#misplacedCount++
      this.#bytes -= bytes
      if (run !== undefined) {
        const { time, node } = line
        const { epoch } = run
        if (this.#restartDetector.begin(run)) lines.push({ event: 'restart', time, node, epoch })
        for (const [sequence, end] of track === undefined ? [] : lossesOf(track, line)) {
          const { level } = track as Track
          lines.push({ event: 'gap', time, node, level, epoch, sequence, count: end - sequence })
        }
      }
      if (line.event === 'record') lines.push(line)
    }
    return lines
  }
}

function checkGaps({ saved, lost }: Track): void {
  if (Math.max(saved.count, lost.count) > GAPS_MAX) {
    throw new UsageError(`a node has more than ${GAPS_MAX} gaps: read fewer files at a time`)
  }
}

/** Marks a record as taken, and returns its sort time. Returns undefined for a duplicate. */
function place(track: Track, sequence: number, time: number): number | undefined {
  if (track.taken.add([sequence, sequence + 1]).length === 0) return undefined
  if (sequence < track.last) return time
  track.last = sequence
  if (time > track.lastMs || track.lastMs - time > CORRECTION_MAX_MS) track.lastMs = time
  return track.lastMs
}

/**
 * The lost sequence numbers that this line reveals and that were not reported yet: from a saved
 * gap, or from the hole before a record.
 */
function lossesOf({ saved, lost }: Track, line: LogLine): Range[] {
  let range: Range | undefined
  if (line.event === 'gap') range = [line.sequence, line.sequence + line.count]
  if (line.event === 'record') range = saved.holeBefore(line.record.sequence as number)
  return range === undefined ? [] : saved.lacking(range).flatMap((part) => lost.add(part))
}
