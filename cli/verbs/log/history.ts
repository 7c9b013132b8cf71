// Reads saved logs as one history: the records of all nodes in the order of their time, each once, with the gaps between them. It
// reads in batches, so the logs can be larger than the memory.

import { type LogLine, UsageError } from '../../../src/index.ts'
import { heapBytesOf } from '../../../src/json/saved-json.ts'
import { Recent } from '../../shared/recent.ts'
import { describeDamage } from '../../shared/saved-lines.ts'
import type { Bar } from '../../terminal/bar.ts'
import { filesOf, readFiles, readingOf } from './archive.ts'
import { isDatabase, LogDatabase } from './database.ts'

type RecordLine = Extract<LogLine, { event: 'record' }>

/** How many lines are sorted together. A record may be half as many lines away from its place. */
const SORTED_COUNT = 32_768
/** Fewer lines are sorted together if they take more of the heap than this. */
const SORTED_BYTES_MAX = 50_331_648
/** How many nodes, and levels of their starts, are remembered. */
const TRACKS_MAX = 32_768
/** Limit for the remembered gaps of one level. */
const GAPS_MAX = 65_536

/** The records of one level, between a start of a node and the next. */
interface Track {
  first: number
  last: number
  timeMs: number
  gaps: { from: number; to: number }[]
  /** Gaps up to this number are forgotten. */
  forgotten: number
  /** The number of the last record that was returned. */
  given: number | undefined
}

interface Entry {
  readonly line: RecordLine
  readonly bytes: number
  readonly track: Track | undefined
  /** The time by which it is sorted, never before an earlier record of its node. */
  readonly timeMs: number
}

const REMEDY =
  'each record has to be one line of JSON, as lyre log --save writes it; with jq, use -c'

/** A folder, a file or a database. */
interface Source {
  readonly isEmpty: boolean
  lines(): AsyncIterable<LogLine[]> | Iterable<LogLine[]>
  share(count: number): number
  /** The lines that could not be read. */
  unreadable(): { readonly count: number; readonly reason: string | undefined }
  /** Names the first line that is damaged, if there is one. */
  damage(): string | undefined
  close(): void
}

/**
 * Reads a folder of logs, a file in it, or a database.
 * @param options `complain` is called if lines could not be read, `warn` also for an incomplete last line.
 * @throws UsageError if there is no record; the signal's reason.
 */
export async function* recall(
  path: string,
  options: {
    readonly signal: AbortSignal
    readonly bar: Bar
    readonly complain: (why: string) => void
    readonly warn?: (what: string) => void
  },
): AsyncGenerator<LogLine[], void> {
  const { signal, bar, complain, warn } = options
  const source = await open(path)
  const past = new Past()
  let count = 0
  try {
    for await (const lines of source.lines()) {
      signal.throwIfAborted()
      count += lines.filter(({ event }) => event === 'record').length
      bar.draw(source.share(count), [`${count} records`])
      const given = past.take(lines)
      if (given.length > 0) yield given
    }
    bar.clear()
    yield past.end()
    if (count === 0 && source.isEmpty) throw new UsageError(`${path} is empty: it has no records`)
    const { count: unreadable, reason } = source.unreadable()
    if (count === 0) throw new UsageError(`${path} is not a log: ${reason ?? REMEDY}`)
    const why = reason === undefined ? '' : `, the first because ${reason}`
    if (unreadable > 0) complain(`${path} has lines that are not log records: ${unreadable}${why}`)
    const damage = source.damage()
    if (damage !== undefined) warn?.(damage)
  } finally {
    bar.clear()
    source.close()
  }
}

async function open(path: string): Promise<Source> {
  if (isDatabase(path)) {
    const database = await LogDatabase.read(path)
    const total = database.count
    return {
      isEmpty: total === 0,
      lines: () => database.lines(),
      share: (count) => count / Math.max(1, total),
      unreadable: () => ({ count: database.unreadableCount, reason: undefined }),
      damage: () => undefined,
      close: () => database.close(),
    }
  }
  const files = filesOf(path)
  const reading = readingOf(files)
  return {
    isEmpty: reading.bytesTotal === 0,
    lines: () => readFiles(files, reading),
    share: () => reading.bytes / Math.max(1, reading.bytesTotal),
    unreadable: () => ({ count: reading.unreadable, reason: reading.reason }),
    damage: () => reading.damage && describeDamage(reading.damage.first, reading.damage.count),
    close: () => {},
  }
}

/** Sorts lines. It finds the gaps itself, because it has more records than the collector had. */
class Past {
  readonly #tracks = new Recent<string, Track>(TRACKS_MAX)
  /** The starts of each node so far. */
  readonly #lives = new Recent<string, Set<number>>(TRACKS_MAX)
  #entries: Entry[] = []
  #bytes = 0

  /** Adds lines. @returns the lines whose place is certain. */
  take(lines: readonly LogLine[]): LogLine[] {
    for (const line of lines) if (line.event === 'record') this.#add(line)
    if (this.#entries.length < SORTED_COUNT && this.#bytes < SORTED_BYTES_MAX) return []
    this.#sort()
    return this.#give(this.#entries.splice(0, Math.ceil(this.#entries.length / 2)))
  }

  /** @returns the remaining lines. */
  end(): LogLine[] {
    this.#sort()
    return this.#give(this.#entries.splice(0))
  }

  #add(line: RecordLine): void {
    const { node, record, time } = line
    const { epoch, sequence, level } = record
    if (node.uuid === undefined || epoch === undefined || sequence === undefined) {
      this.#hold(line, undefined, time)
      return
    }
    const key = `${node.uuid} ${epoch} ${level}`
    let track = this.#tracks.get(key)
    if (track === undefined) {
      const rest = { gaps: [], forgotten: Number.NEGATIVE_INFINITY, given: undefined }
      track = { first: sequence, last: sequence - 1, timeMs: time, ...rest }
    }
    this.#tracks.set(key, track)
    const timeMs = place(track, sequence, time)
    if (timeMs !== undefined) this.#hold(line, track, timeMs)
  }

  #hold(line: RecordLine, track: Track | undefined, timeMs: number): void {
    const bytes = heapBytesOf(line)
    this.#entries.push({ line, bytes, track, timeMs })
    this.#bytes += bytes
  }

  /** Lines with the same time keep their order. */
  #sort(): void {
    this.#entries.sort((one, other) => one.timeMs - other.timeMs)
  }

  #give(entries: readonly Entry[]): LogLine[] {
    const lines: LogLine[] = []
    for (const { line, bytes, track, timeMs } of entries) {
      this.#bytes -= bytes
      const { node, record } = line
      const { epoch, sequence, level } = record
      if (track !== undefined && epoch !== undefined && sequence !== undefined) {
        const head = { time: timeMs, node }
        if (this.#isNew(String(node.uuid), epoch)) lines.push({ event: 'restart', ...head, epoch })
        // Records before the first one may not have been collected, so they are not a gap.
        const from = (track.given ?? sequence - 1) + 1
        const count = sequence - from
        if (count > 0) lines.push({ event: 'gap', ...head, level, sequence: from, count })
        track.given = Math.max(from - 1, sequence)
      }
      lines.push(timeMs === line.time ? line : { ...line, time: timeMs })
    }
    return lines
  }

  /** Whether the node was started again. */
  #isNew(uuid: string, epoch: number): boolean {
    const lives = this.#lives.get(uuid)
    if (lives === undefined) {
      this.#lives.set(uuid, new Set([epoch]))
      return false
    }
    return !lives.has(epoch) && lives.add(epoch).size > 1
  }
}

/** The time by which a record is sorted. Undefined if the record was already there. */
function place(track: Track, sequence: number, time: number): number | undefined {
  const { gaps } = track
  if (sequence > track.last) {
    if (sequence > track.last + 1) gaps.push({ from: track.last + 1, to: sequence - 1 })
    forget(track)
    track.last = sequence
    // After a restart, the collector may estimate the clock of a node differently.
    track.timeMs = Math.max(track.timeMs, time)
    return track.timeMs
  }
  if (sequence < track.first) {
    if (sequence + 1 < track.first) gaps.unshift({ from: sequence + 1, to: track.first - 1 })
    forget(track)
    track.first = sequence
    return time
  }
  const index = indexOfGap(gaps, sequence)
  const gap = gaps[index]
  if (gap === undefined) return sequence <= track.forgotten ? time : undefined
  const parts = [
    { from: gap.from, to: sequence - 1 },
    { from: sequence + 1, to: gap.to },
  ]
  gaps.splice(index, 1, ...parts.filter(({ from, to }) => from <= to))
  forget(track)
  return time
}

/** The gap that contains a number, or -1. Gaps are in order, and a copied file asks for each of its records. */
function indexOfGap(gaps: Track['gaps'], sequence: number): number {
  for (let [low, high] = [0, gaps.length - 1]; low <= high; ) {
    const middle = (low + high) >> 1
    const { from, to } = gaps[middle] as Track['gaps'][number]
    if (sequence < from) high = middle - 1
    else if (sequence > to) low = middle + 1
    else return middle
  }
  return -1
}

/** Forgets the oldest gap if there are too many. Records that belong into it are then returned even if they are copies. */
function forget(track: Track): void {
  if (track.gaps.length <= GAPS_MAX) return
  const gap = track.gaps.shift()
  track.forgotten = Math.max(track.forgotten, gap?.to ?? track.forgotten)
}
