// The read position of a state folder, with one part for each name that its node has had. An entry
// for all readers is finished once across all names. An entry addressed to one node is finished
// only under that name.
// Spec: feeds.md.

import type { BranchPosition } from './history-comparison.ts'
import { Position } from './read-position.ts'
import type { SavedPart, SavedPosition } from './saved-state.ts'

const NAMES_MAX = 8
const SKIPPED_MAX = 64

interface Part {
  readonly name: string
  readonly position: Position
  /** See `SavedPart`. */
  skipped: Map<string, number> | undefined
}

/** The persistent state of a reader. */
export class Bookmark {
  /** See `SavedPosition`. */
  start: SavedPosition['start']
  isForgotten: boolean
  /** The latest name comes first. */
  #parts: readonly Part[]

  constructor(saved?: SavedPosition) {
    this.#parts = saved?.parts.map(partOf) ?? []
    this.start = saved?.start
    this.isForgotten = saved?.isForgotten ?? false
  }

  /** The latest name comes first. */
  get parts(): readonly Pick<Part, 'name' | 'position'>[] {
    return this.#parts
  }

  /** Undefined if the folder has never read. */
  get saved(): SavedPosition | undefined {
    const { start, isForgotten } = this
    return this.#parts.length === 0
      ? undefined
      : { parts: this.#parts.map(savedOf), start, isForgotten }
  }

  /**
   * Switches to this name. A new name inherits the latest position, unless entries for the new name
   * were skipped (feeds.md 4.6).
   */
  use(name: string): Position {
    const [latest] = this.#parts
    const inherits = latest?.skipped?.has(name) === false
    const part =
      this.#parts.find((known) => known.name === name) ??
      partOf(inherits ? { ...savedOf(latest), name } : { name, skipped: [], origins: [] })
    this.#parts = [part, ...this.#parts.filter((other) => other !== part)].slice(0, NAMES_MAX)
    this.isForgotten = false
    return part.position
  }

  /** Records that the reader skipped an entry addressed to the node `to`. */
  handleSkip(to: string): void {
    const part = this.#parts[0] as Part
    part.skipped?.set(to, (part.skipped.get(to) ?? 0) + 1)
    if ((part.skipped?.size ?? 0) > SKIPPED_MAX) part.skipped = undefined
  }

  /**
   * How many entries for its current name the node has skipped under former names. An unknown
   * number counts as one.
   */
  get skippedOwnCount(): number {
    const [latest, ...former] = this.#parts
    const { name } = latest as Part
    // Each name has inherited the counts or has read from the beginning, so a sum would count
    // entries twice.
    return Math.max(0, ...former.map(({ skipped }) => (skipped ? (skipped.get(name) ?? 0) : 1)))
  }

  /** The branch positions of an origin under the former names. */
  formerBranchPositionsOf(origin: string): BranchPosition[] {
    return this.#parts.slice(1).flatMap(({ position }) => position.branchPositionsOf(origin))
  }

  /** Makes the numbers from `first` on unfinished: those of one origin, or of all. */
  rewind(first: number, origin?: string): void {
    this.start = undefined
    for (const { position } of this.#parts) position.rewind(first, origin)
  }
}

function partOf({ name, skipped, origins, transient }: SavedPart): Part {
  const copied = origins.map(
    ([origin, branchPositions]) => [origin, branchPositions.map((it) => ({ ...it }))] as const,
  )
  return { name, position: new Position(copied, transient), skipped: skipped && new Map(skipped) }
}

function savedOf({ name, position, skipped }: Part): SavedPart {
  const { transient } = position
  const part = { name, skipped: skipped && [...skipped], origins: position.all() }
  return transient.length > 0 ? { ...part, transient } : part
}
