// Keeps the lines that a query needs during the first pass over files, so that the second pass does
// not have to parse the files again. row-choice.ts makes the same choice in a database.

import type { LogLine, LogLineNode } from '../index.ts'
import { heapBytesOf } from '../json-lines/saved-json.ts'
import { mayNeed, SELECTED_TRACKS_MAX, type Selection } from './selection.ts'

/** Memory limit for the kept lines. Beyond it, the files are read again. */
const BYTES_MAX = 16_777_216

type RecordLine = Extract<LogLine, { event: 'record' }>

interface Numbered<Line extends LogLine = LogLine> {
  readonly line: Line
  /** Its position among all lines. */
  readonly number: number
  isKept: boolean
}

/** What has been read of one level in one run of a node. */
interface TrackEnd {
  latest: Numbered<RecordLine> | undefined
  sequenceMax: number
  timeMax: number
}

/** The part of the saved lines from which one query prints the same as from all of them. */
export class Excerpt {
  readonly #selection: Selection
  /** By the sorter's object for the track. */
  readonly #ends = new Map<object, TrackEnd>()
  /** The name and the stable id of each uuid, as far as they are known. */
  readonly #identities = new Map<string, { name: string; stableId: string | undefined }>()
  /** Undefined once the excerpt cannot stand for all lines. */
  #kept: Numbered[] | undefined = []
  #bytes = 0
  #count = 0

  constructor(selection: Selection) {
    this.#selection = selection
  }

  /**
   * Takes the next line that is not a duplicate.
   * @param track the same object for all lines of one level in one run.
   */
  add(line: LogLine, track: object | undefined): void {
    if (this.#kept === undefined) return
    const number = this.#count++
    const end = track && this.#endOf(track)
    if (end === undefined || line.event !== 'record') {
      this.#keep({ line, number, isKept: false })
      return
    }

    const { latest } = end
    const sequence = line.record.sequence as number
    const continues =
      latest !== undefined &&
      sequence === end.sequenceMax + 1 &&
      line.time >= end.timeMax &&
      isSameNode(line.node, latest.line.node)
    end.latest = { line, number, isKept: false }
    end.sequenceMax = Math.max(end.sequenceMax, sequence)
    end.timeMax = Math.max(end.timeMax, line.time)

    // After a break, the record before it decides where the next one is sorted.
    if (!continues && latest !== undefined) this.#keep(latest)
    if (!continues || mayNeed(this.#selection, line)) this.#keep(end.latest)
  }

  /** Drops the lines, so that the files are read again. */
  abandon(): void {
    this.#kept = undefined
    this.#ends.clear()
  }

  /** The lines in the order in which they were saved. Undefined if all have to be read again. */
  lines(): LogLine[] | undefined {
    return this.#kept?.sort((one, other) => one.number - other.number).map(({ line }) => line)
  }

  #endOf(track: object): TrackEnd {
    let end = this.#ends.get(track)
    if (end === undefined) {
      const none = Number.NEGATIVE_INFINITY
      end = { latest: undefined, sequenceMax: none, timeMax: none }
      this.#ends.set(track, end)
    }
    return end
  }

  #keep(numbered: Numbered): void {
    if (numbered.isKept) return
    numbered.isKept = true
    this.#kept?.push(numbered)
    this.#bytes += heapBytesOf(numbered.line)
    const isFull = this.#bytes > BYTES_MAX || this.#ends.size >= SELECTED_TRACKS_MAX
    if (isFull || this.#isRenamed(numbered.line.node)) this.abandon()
  }

  /** If a node changes its name or its stable id, each of its records says which one holds. */
  #isRenamed({ uuid, name, stableId }: LogLineNode): boolean {
    if (uuid === undefined) return false
    const known = this.#identities.get(uuid) ?? { name, stableId }
    this.#identities.set(uuid, known)
    known.name ||= name
    known.stableId ??= stableId
    return (name || known.name) !== known.name || (stableId ?? known.stableId) !== known.stableId
  }
}

function isSameNode(one: LogLineNode, other: LogLineNode): boolean {
  return one.name === other.name && one.address === other.address && one.stableId === other.stableId
}
