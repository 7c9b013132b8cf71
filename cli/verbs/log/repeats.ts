// Recognizes the lines that nodes send again after saving has failed.

import type { LogLine } from '../../../src/index.ts'
import { Recent } from '../../shared/recent.ts'
import { Ranges } from './ranges.ts'

/** How many levels of runs are remembered. */
const TRACKS_MAX = 4_096
/** A level with more gaps is forgotten. */
const RANGES_MAX = 256

/** Remembers the numbers of lines. */
export class Repeats {
  readonly #tracks = new Recent<string, Ranges>(TRACKS_MAX)

  /** Whether this line was given before. Lines without an epoch never are. */
  isRepeat(line: LogLine): boolean {
    const numbers: { epoch?: number; level?: string; sequence?: number; count?: number } =
      line.event === 'record' ? line.record : line
    const { epoch, level, sequence = 0, count = 1 } = numbers
    if (epoch === undefined) return false
    const key = `${line.event} ${line.node.uuid} ${epoch} ${level}`
    const known = this.#tracks.get(key)
    const seen = known !== undefined && known.count <= RANGES_MAX ? known : new Ranges()
    this.#tracks.set(key, seen)
    return seen.add([sequence, sequence + count]).length === 0
  }
}
