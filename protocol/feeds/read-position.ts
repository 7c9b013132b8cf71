// The read position of a reader. It has one branch position for each branch of a history, so it
// grows with restores and power cuts, not with restarts. "Passed" entries are finished, but never
// reached the handler.
// Spec: feeds.md.

import { type EpochRange, thin } from './epoch-ranges.ts'
import { BRANCH_POSITIONS_MAX, RANGES_MAX } from './field-codecs.ts'
import {
  type BranchPosition,
  finishedIn,
  handledIn,
  sharedUpTo,
  tipOf,
  upTo,
  weightOf,
  withEpochRanges,
} from './history-comparison.ts'
import { coarsen, intersect, type Range, rangeAt, subtract, unite } from './ranges.ts'

/** The most items of all branch positions together. */
export const POSITION_WEIGHT_MAX = 32_768
/**
 * This many branch positions per origin keep all their epoch ranges. The others are mostly dead
 * branches, and keep only a few.
 */
const WHOLE_BRANCH_POSITIONS = 4
const SHORT_EPOCH_RANGES = 8
/** Only this many newest epoch ranges count as safe from thinning. */
const SAFE_EPOCH_RANGES = 16
/**
 * Once a position has this many passed ranges, the lowest may be a merged range that includes
 * handled entries (feeds.md 4.7).
 */
const PASSED_MAX = 64
/** How many passed ranges are split off into an extra branch position at once. */
const SLICE = PASSED_MAX - 1
/** The most such slices per origin. */
const SLICES_MAX = 16

type OpenBranchPosition = { -readonly [Field in keyof BranchPosition]: BranchPosition[Field] }

/**
 * Records numbers as finished.
 * @param isPassed whether they were skipped without the handler.
 */
export type Finish = (range: Range, isPassed: boolean) => void

/** The callbacks with which a read position evicts origins when it exceeds its size limit. */
export interface PositionWatcher {
  /** Whether a present node holds entries of the origin. */
  readonly isPresent: (origin: string) => boolean
  /**
   * Returns the device of an origin. Eviction starts with the device that takes the most space
   * (feeds.md 9.6).
   */
  readonly authorOf?: ((origin: string) => string) | undefined
  /** Called when an origin was evicted whose entries may be delivered again. */
  readonly onDrop: (origin: string) => void
}

/**
 * A reader's branch positions. Evicting a position can cause entries to be delivered twice, but
 * never to be lost.
 */
export class Position {
  watcher: PositionWatcher | undefined
  /** Origins and their branch positions are in LRU order. */
  readonly #branchPositions = new Map<string, OpenBranchPosition[]>()
  readonly #weights = new Map<string, number>()
  /**
   * Caches authorOf(), which is expensive, because each eviction needs the authors of all origins.
   */
  readonly #authors = new Map<string, string>()
  readonly #changed = new Set<string>()
  readonly #transient: Set<string>
  #weight = 0

  constructor(
    saved: Iterable<readonly [string, readonly BranchPosition[]]> = [],
    transient: Iterable<string> = [],
  ) {
    this.#transient = new Set(transient)
    for (const [origin, branchPositions] of saved) this.#put(origin, [...branchPositions])
  }

  /** The origins whose writers have no disk, oldest first. */
  get transient(): string[] {
    return [...this.#transient]
  }

  /**
   * Marks an open origin as transient: its writer has no disk, so the origin ends when the writer
   * closes the feed.
   */
  handleTransient(origin: string): void {
    this.#transient.delete(origin)
    this.#transient.add(origin)
  }

  /** The branch positions of an origin as they are now. */
  branchPositionsOf(origin: string): BranchPosition[] {
    return this.#branchPositions.get(origin)?.map((branchPosition) => ({ ...branchPosition })) ?? []
  }

  /** All origins with their branch positions. */
  all(): [string, BranchPosition[]][] {
    return [...this.#branchPositions.keys()].map((origin) => [
      origin,
      this.branchPositionsOf(origin),
    ])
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
   * Prepares to finish numbers up to `epochRange.last` of a history.
   * @param epochRanges all that is known of the history, also beyond `epochRange`.
   */
  open(origin: string, epochRanges: readonly EpochRange[], epochRange: EpochRange): Finish {
    const branchPositions = this.#branchPositions.get(origin) ?? []
    const fitting = branchPositions.filter((branchPosition) => {
      return (
        sharedUpTo(branchPosition.epochRanges, epochRanges) >=
        Math.min(epochRange.last, tipOf(branchPosition.epochRanges))
      )
    })
    const branchPosition = fitting
      .sort((one, other) => tipOf(one.epochRanges) - tipOf(other.epochRanges))
      .at(-1) ?? {
      epochRanges: thin([...epochRanges.filter(({ last }) => last < epochRange.first), epochRange]),
      ranges: [],
      passed: [],
    }

    if (tipOf(branchPosition.epochRanges) < epochRange.last)
      branchPosition.epochRanges = thin(withEpochRanges(branchPosition.epochRanges, [epochRange]))
    const others = branchPositions.filter((other) => other !== branchPosition)
    if (others.length > 0) inherit(branchPosition, others, epochRanges, epochRange.last)
    this.#put(origin, [...others, branchPosition])

    return (range, isPassed) => {
      if (isPassed)
        branchPosition.passed = unite([
          ...branchPosition.passed,
          ...subtract([range], branchPosition.ranges),
        ])
      branchPosition.ranges = unite([...branchPosition.ranges, range]).slice(-RANGES_MAX)
      if (branchPosition.passed.length >= PASSED_MAX + SLICE) this.#slice(origin, branchPosition)
      this.#changed.add(origin)
    }
  }

  /** An entry that was passed has reached the handler after all. */
  handleLate(origin: string, epoch: string, number: number): void {
    const range = { epoch, first: number, last: number }
    for (const branchPosition of this.#branchPositions.get(origin) ?? []) {
      if (sharedUpTo(branchPosition.epochRanges, [range]) < number) continue
      branchPosition.passed = subtract(branchPosition.passed, [range])
      this.#changed.add(origin)
    }
  }

  /** Makes the numbers from `first` on unfinished: those of one origin, or of all. */
  rewind(first: number, origin?: string): void {
    for (const [each, branchPositions] of this.all()) {
      if (each !== (origin ?? each)) continue
      const cut = (ranges: readonly Range[]) => intersect(ranges, upTo(first - 1))
      const rewound = branchPositions.map((it) => ({
        ...it,
        ranges: cut(it.ranges),
        passed: cut(it.passed),
      }))
      this.#put(each, rewound)
    }
  }

  /**
   * Remembers the tip of a finished copy that has fallen behind. Otherwise its epoch range is
   * thinned away, and the copy looks like a branch (feeds.md 4.4).
   * @returns whether the tip was added, and so is safe from thinning.
   */
  anchor(origin: string, tip: EpochRange, finished: readonly Range[]): boolean {
    const branchPositions = this.#branchPositions.get(origin) ?? []
    const knows = ({ epochRanges }: BranchPosition) =>
      sharedUpTo(epochRanges.slice(-SAFE_EPOCH_RANGES), [tip]) === tip.last
    if (branchPositions.some(knows)) return false
    const ranges = intersect(finished, upTo(tip.last))
    this.#put(origin, [{ epochRanges: [tip], ranges, passed: upTo(tip.last) }, ...branchPositions])
    return true
  }

  /**
   * Merges the oldest passed ranges of a branch position. An extra branch position records which
   * entries between them were handled.
   */
  #slice(origin: string, branchPosition: OpenBranchPosition): void {
    const passed = branchPosition.passed.slice(1, 1 + SLICE)
    const span = {
      first: (branchPosition.passed[0] as Range).last + 1,
      last: (passed.at(-1) as Range).last,
    }
    const slice = {
      epochRanges: branchPosition.epochRanges,
      ranges: intersect(branchPosition.ranges, [span]),
      passed,
    }
    branchPosition.passed = coarsen(branchPosition.passed, PASSED_MAX)
    const others = (this.#branchPositions.get(origin) ?? []).filter(
      (other) => other !== branchPosition,
    )
    const oldest = others.filter((it) => it.passed.length === SLICE).slice(0, 1 - SLICES_MAX)
    this.#put(origin, [...others.filter((other) => !oldest.includes(other)), slice, branchPosition])
  }

  #put(origin: string, all: OpenBranchPosition[]): void {
    const branchPositions = all.slice(-BRANCH_POSITIONS_MAX)
    for (const old of branchPositions.slice(0, -WHOLE_BRANCH_POSITIONS))
      old.epochRanges = old.epochRanges.slice(-SHORT_EPOCH_RANGES)
    while (weightOf(branchPositions) > POSITION_WEIGHT_MAX / 4) branchPositions.shift()
    this.#forget(origin)
    this.#branchPositions.set(origin, branchPositions)
    this.#weights.set(origin, weightOf(branchPositions))
    this.#weight += weightOf(branchPositions)
    while (this.#weight > POSITION_WEIGHT_MAX) this.#evict(origin)
  }

  /** Evicts the origin that is least likely to appear again (feeds.md 4.10). */
  #evict(spared: string): void {
    const findAbsent = (origins: Iterable<string>): string | undefined => {
      for (const it of origins) if (it !== spared && !this.watcher?.isPresent(it)) return it
      return undefined
    }
    const ended = findAbsent(this.#transient)
    const candidates = ended === undefined ? this.#candidates(spared) : []
    const origin = ended ?? findAbsent(candidates) ?? (candidates[0] as string)
    this.#forget(origin)
    this.#transient.delete(origin)
    if (ended === undefined) this.watcher?.onDrop(origin)
  }

  /** The candidates for eviction, oldest first. */
  #candidates(spared: string): string[] {
    const origins = [...this.#branchPositions.keys()].filter((origin) => origin !== spared)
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
    this.#branchPositions.delete(origin)
    this.#changed.add(origin)
  }
}

/** Whether an entry was certainly skipped without reaching the handler (feeds.md 4.7). */
export function isSurelyPassed({ passed }: BranchPosition, number: number): boolean {
  return rangeAt(passed.length < PASSED_MAX ? passed : passed.slice(1), number) !== undefined
}

/**
 * Copies the entries up to `last` that `others` have finished in this history into
 * `branchPosition`, so that it no longer depends on them.
 */
function inherit(
  branchPosition: OpenBranchPosition,
  others: readonly BranchPosition[],
  epochRanges: readonly EpochRange[],
  last: number,
): void {
  const inherited = subtract(
    intersect(finishedIn(others, epochRanges), upTo(last)),
    branchPosition.ranges,
  )
  if (inherited.length === 0) return
  branchPosition.ranges = unite([...branchPosition.ranges, ...inherited]).slice(-RANGES_MAX)
  const passed = unite([
    ...branchPosition.passed,
    ...subtract(inherited, handledIn(others, epochRanges)),
  ])
  branchPosition.passed = coarsen(passed, PASSED_MAX)
}
