// Recognizes the lines that nodes send again after a failure or a restart of their collector, and
// counts each record once.

import { BoundedCache } from '../base/bounded-cache.ts'
import { LOG_LEVELS, type LogLine } from '../index.ts'
import { type Range, Ranges } from './range-set.ts'

/**
 * Cache size for record streams (one per node run and log level), and separately for the counts of
 * nodes.
 */
const TRACKS_MAX = 4_096
/** After this many new streams, those of present nodes count as used again. */
const RENEWAL_COUNT = TRACKS_MAX / 4
/** A stream with more ranges than this is reset. */
const RANGES_MAX = 256

/** The sequence numbers seen for one log level in one run of a node. */
interface Track {
  readonly records: Ranges
  readonly gaps: Ranges
}

/** A track as plain data. */
export interface SavedTrack {
  readonly key: string
  readonly records: readonly Range[]
  readonly gaps: readonly Range[]
}

/** How many records of a node have arrived, and how many are missing. */
interface Counts {
  records: number
  lost: number
}

/** The nodes that are there now, and so can send their records again. */
export type PresentNodes = () => Iterable<{ readonly uuid: string }>

/** Detects duplicate lines by their sequence numbers. */
export class DuplicateDetector {
  readonly #tracks = new BoundedCache<string, Track>(TRACKS_MAX)
  readonly #nodes = new BoundedCache<string, { counts: Counts; epoch: number }>(TRACKS_MAX)
  readonly #present: PresentNodes
  #createdCount = 0

  /** @param saved the `tracks` of an earlier detector. */
  constructor(present: PresentNodes = () => [], saved: readonly SavedTrack[] = []) {
    this.#present = present
    for (const { key, records, gaps } of saved) {
      const track = this.#trackOf(key)
      for (const range of records) track.records.add(range)
      for (const range of gaps) track.gaps.add(range)
    }
  }

  get tracks(): SavedTrack[] {
    return this.#tracks
      .entries()
      .map(([key, { records, gaps }]) => ({ key, records: records.list(), gaps: gaps.list() }))
  }

  /** Whether this line is a duplicate. Lines without an epoch never are. */
  isRepeat(line: LogLine): boolean {
    const numbers: { epoch?: number; level?: string; sequence?: number; count?: number } =
      line.event === 'record' ? line.record : line
    const { epoch, level, sequence = 0, count = 1 } = numbers
    const { uuid } = line.node
    if (epoch === undefined || uuid === undefined) return false
    const { records, gaps } = this.#trackOf(keyOf(uuid, epoch, level))
    const range: Range = [sequence, sequence + count]
    const counts = this.#nodes.get(uuid)?.counts ?? { records: 0, lost: 0 }
    this.#nodes.set(uuid, { counts, epoch })

    if (line.event === 'gap') {
      const missing = records.lacking(range).flatMap((part) => gaps.add(part))
      for (const [from, end] of missing) counts.lost += end - from
      return missing.length === 0
    }
    if (records.add(range).length === 0) return true
    if (line.event === 'record') counts.records++
    if (gaps.lacking(range).length === 0) counts.lost--
    return false
  }

  /** The counts of a node without repeats. Undefined if no line of it is remembered. */
  countsOf(uuid: string | undefined): Readonly<Counts> | undefined {
    return uuid === undefined ? undefined : this.#nodes.get(uuid)?.counts
  }

  #trackOf(key: string): Track {
    const known = this.#tracks.get(key)
    if (known === undefined && ++this.#createdCount % RENEWAL_COUNT === 0) this.#renewPresent()
    const isKept =
      known !== undefined && Math.max(known.records.count, known.gaps.count) <= RANGES_MAX
    const track = isKept ? known : { records: new Ranges(), gaps: new Ranges() }
    this.#tracks.set(key, track)
    return track
  }

  /** Otherwise the many short runs of a job would push out a node that rarely logs. */
  #renewPresent(): void {
    for (const { uuid } of this.#present()) {
      const node = this.#nodes.get(uuid)
      if (node === undefined) continue
      this.#nodes.set(uuid, node)
      for (const level of Object.keys(LOG_LEVELS)) {
        const key = keyOf(uuid, node.epoch, level)
        const track = this.#tracks.get(key)
        if (track) this.#tracks.set(key, track)
      }
    }
  }
}

function keyOf(uuid: string, epoch: number, level: string | undefined): string {
  return `${uuid} ${epoch} ${level}`
}
