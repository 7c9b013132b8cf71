// The read position of a reader. It has one trail for each branch of a history, so it grows with restores and power cuts, not with
// restarts. "Passed" entries are finished, but never reached the handler.
// Spec: feeds.md.

import { RANGES_MAX, TRAILS_MAX } from './fields.ts'
import {
  finishedIn,
  handledIn,
  sharedUpTo,
  type Trail,
  tipOf,
  upTo,
  weightOf,
  withMarks,
} from './history.ts'
import { type Mark, thin } from './marks.ts'
import { coarsen, intersect, type Range, rangeAt, subtract, unite } from './ranges.ts'

/** The most items of all trails together. */
export const POSITION_WEIGHT_MAX = 32_768
/** So many trails of an origin keep all their marks. The others are mostly dead branches, and keep their newest few. */
const WHOLE_TRAILS = 4
const SHORT_MARKS = 8
/** Only this many newest marks count as safe from thinning. */
const SAFE_MARKS = 16
/** From this many passed ranges on, the lowest may be merged from several, and so include handled entries (feeds.md 4.7). */
const PASSED_MAX = 64
/** How many passed ranges move to a trail of their own at a time, and how many such trails an origin keeps. */
const [SLICE, SLICES_MAX] = [PASSED_MAX - 1, 16]

type OpenTrail = { -readonly [Field in keyof Trail]: Trail[Field] }

/** Marks numbers as finished. @param isPassed whether they were skipped without the handler. */
export type Finish = (range: Range, isPassed: boolean) => void

/** The callbacks that a full position uses to evict origins. */
export interface PositionWatcher {
  /** Whether a present node holds entries of the origin. */
  readonly isPresent: (origin: string) => boolean
  /** Returns the device of an origin. Eviction starts with the device that takes the most space (feeds.md 9.6). */
  readonly authorOf?: ((origin: string) => string) | undefined
  /** The position has forgotten an origin whose entries may come again. */
  readonly onDrop: (origin: string) => void
}

/** The trails of a reader. Forgetting one can repeat entries, and never loses one. */
export class Position {
  watcher: PositionWatcher | undefined
  /** Origins and their trails are in LRU order. */
  readonly #trails = new Map<string, OpenTrail[]>()
  readonly #weights = new Map<string, number>()
  /** Caches authorOf(), which is expensive, because each eviction needs the authors of all origins. */
  readonly #authors = new Map<string, string>()
  readonly #changed = new Set<string>()
  readonly #transient: Set<string>
  #weight = 0

  constructor(
    saved: Iterable<readonly [string, readonly Trail[]]> = [],
    transient: Iterable<string> = [],
  ) {
    this.#transient = new Set(transient)
    for (const [origin, trails] of saved) this.#put(origin, [...trails])
  }

  /** The origins whose writers have no disk, oldest first. */
  get transient(): string[] {
    return [...this.#transient]
  }

  /** The writer of an open origin has no disk, so the origin ends when the writer closes its feed. */
  handleTransient(origin: string): void {
    this.#transient.delete(origin)
    this.#transient.add(origin)
  }

  /** The trails of an origin as they are now. */
  trailsOf(origin: string): Trail[] {
    return this.#trails.get(origin)?.map((trail) => ({ ...trail })) ?? []
  }

  /** All origins with their trails. */
  all(): [string, Trail[]][] {
    return [...this.#trails.keys()].map((origin) => [origin, this.trailsOf(origin)])
  }

  /** Whether takeChanged() would return something. */
  get isChanged(): boolean {
    return this.#changed.size > 0
  }

  /** The origins that have changed since the last call. */
  takeChanged(): string[] {
    const changed = [...this.#changed]
    this.#changed.clear()
    return changed
  }

  /**
   * Prepares to finish numbers up to `mark.last` of a history.
   * @param marks what is known of the history, also beyond `mark`.
   */
  open(origin: string, marks: readonly Mark[], mark: Mark): Finish {
    const trails = this.#trails.get(origin) ?? []
    const fitting = trails.filter((trail) => {
      return sharedUpTo(trail.marks, marks) >= Math.min(mark.last, tipOf(trail.marks))
    })
    const trail = fitting.sort((one, other) => tipOf(one.marks) - tipOf(other.marks)).at(-1) ?? {
      marks: thin([...marks.filter(({ last }) => last < mark.first), mark]),
      ranges: [],
      passed: [],
    }
    if (tipOf(trail.marks) < mark.last) trail.marks = thin(withMarks(trail.marks, [mark]))
    const others = trails.filter((other) => other !== trail)
    if (others.length > 0) inherit(trail, others, marks, mark.last)
    this.#put(origin, [...others, trail])
    return (range, isPassed) => {
      if (isPassed) trail.passed = unite([...trail.passed, ...subtract([range], trail.ranges)])
      trail.ranges = unite([...trail.ranges, range]).slice(-RANGES_MAX)
      if (trail.passed.length >= PASSED_MAX + SLICE) this.#slice(origin, trail)
      this.#changed.add(origin)
    }
  }

  /** Makes the numbers from `first` on unfinished: those of one origin, or of all. */
  rewind(first: number, origin?: string): void {
    for (const [each, trails] of this.all()) {
      if (each !== (origin ?? each)) continue
      const cut = (ranges: readonly Range[]) => intersect(ranges, upTo(first - 1))
      const rewound = trails.map((it) => ({
        ...it,
        ranges: cut(it.ranges),
        passed: cut(it.passed),
      }))
      this.#put(each, rewound)
    }
  }

  /**
   * Remembers the tip of a finished copy that has fallen behind. Otherwise its mark is thinned away, and the copy looks like a
   * branch (feeds.md 4.4).
   * @returns whether the position knows the tip for good.
   */
  anchor(origin: string, tip: Mark, finished: readonly Range[]): boolean {
    const trails = this.#trails.get(origin) ?? []
    const knows = ({ marks }: Trail) => sharedUpTo(marks.slice(-SAFE_MARKS), [tip]) === tip.last
    if (trails.some(knows)) return false
    const ranges = intersect(finished, upTo(tip.last))
    this.#put(origin, [{ marks: [tip], ranges, passed: upTo(tip.last) }, ...trails])
    return true
  }

  /** Merges the oldest passed ranges of a trail. An extra trail records which entries between them were handled. */
  #slice(origin: string, trail: OpenTrail): void {
    const passed = trail.passed.slice(1, 1 + SLICE)
    const span = { first: (trail.passed[0] as Range).last + 1, last: (passed.at(-1) as Range).last }
    const slice = { marks: trail.marks, ranges: intersect(trail.ranges, [span]), passed }
    trail.passed = coarsen(trail.passed, PASSED_MAX)
    const others = (this.#trails.get(origin) ?? []).filter((other) => other !== trail)
    const oldest = others.filter((it) => it.passed.length === SLICE).slice(0, 1 - SLICES_MAX)
    this.#put(origin, [...others.filter((other) => !oldest.includes(other)), slice, trail])
  }

  #put(origin: string, all: OpenTrail[]): void {
    const trails = all.slice(-TRAILS_MAX)
    for (const old of trails.slice(0, -WHOLE_TRAILS)) old.marks = old.marks.slice(-SHORT_MARKS)
    while (weightOf(trails) > POSITION_WEIGHT_MAX / 4) trails.shift()
    this.#forget(origin)
    this.#trails.set(origin, trails)
    this.#weights.set(origin, weightOf(trails))
    this.#weight += weightOf(trails)
    while (this.#weight > POSITION_WEIGHT_MAX) this.#makeRoom(origin)
  }

  /** Evicts the origin that is least likely to appear again (feeds.md 4.10). */
  #makeRoom(spared: string): void {
    const findAbsent = (origins: Iterable<string>): string | undefined => {
      for (const it of origins) if (it !== spared && !this.watcher?.isPresent(it)) return it
      return undefined
    }
    const ended = findAbsent(this.#transient)
    const payers = ended === undefined ? this.#payers(spared) : []
    const origin = ended ?? findAbsent(payers) ?? (payers[0] as string)
    this.#forget(origin)
    this.#transient.delete(origin)
    if (ended === undefined) this.watcher?.onDrop(origin)
  }

  /** The candidates for eviction, oldest first. */
  #payers(spared: string): string[] {
    const origins = [...this.#trails.keys()].filter((origin) => origin !== spared)
    const authorOf = this.watcher?.authorOf
    if (authorOf === undefined) return origins
    const shares = new Map<string, number>()
    for (const origin of origins) {
      const author = this.#authors.get(origin) ?? authorOf(origin)
      this.#authors.set(origin, author)
      shares.set(author, (shares.get(author) ?? 0) + (this.#weights.get(origin) as number))
    }
    const [heaviest] = [...shares].reduce((most, it) => (it[1] > most[1] ? it : most))
    return origins.filter((origin) => this.#authors.get(origin) === heaviest)
  }

  #forget(origin: string): void {
    this.#authors.delete(origin)
    this.#weight -= this.#weights.get(origin) ?? 0
    this.#weights.delete(origin)
    this.#trails.delete(origin)
    this.#changed.add(origin)
  }
}

/** Whether a trail says for certain that its handler has not got a number (feeds.md 4.7). */
export function isSurelyPassed({ passed }: Trail, number: number): boolean {
  return rangeAt(passed.length < PASSED_MAX ? passed : passed.slice(1), number) !== undefined
}

/** Copies into a trail what other trails have finished of its history up to `last`, so that it does not depend on them. */
function inherit(
  trail: OpenTrail,
  others: readonly Trail[],
  marks: readonly Mark[],
  last: number,
): void {
  const inherited = subtract(intersect(finishedIn(others, marks), upTo(last)), trail.ranges)
  if (inherited.length === 0) return
  trail.ranges = unite([...trail.ranges, ...inherited]).slice(-RANGES_MAX)
  const passed = unite([...trail.passed, ...subtract(inherited, handledIn(others, marks))])
  trail.passed = coarsen(passed, PASSED_MAX)
}
