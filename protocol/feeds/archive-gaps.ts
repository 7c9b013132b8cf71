// Finds what an archive lacks, from the numbers of its entries and of its files.
// Spec: storage.md, section 10.

import type { SavedGap } from './archive-lines.ts'
import type { FileSummary, Stretch } from './archive-summary.ts'
import { type Range, subtract, unite } from './ranges.ts'

const ENDLESS = Number.POSITIVE_INFINITY

/** Entries that an archive lacks. */
export interface ArchiveGap {
  /**
   * `retention` and `damage`: the writer has lost them. `unsaved`: they have not arrived yet, were
   * skipped, or their lines were removed. `pending`: the logger is behind, or cannot save. The
   * others concern the files of the archive.
   */
  readonly cause: SavedGap['cause'] | 'unsaved' | 'pending' | 'missing-file' | 'damaged-file'
  /** Set if the logger has noted that it refused these `unsaved` entries, as its schema does. */
  readonly isRefused?: true | undefined
  /** Undefined if the gap concerns all writers. */
  readonly writer?: string | undefined
  /** How many entries or lines, if that is known. */
  readonly count?: number | undefined
  /** The numbers of the files, if it concerns files. */
  readonly files?: { readonly first: number; readonly last: number } | undefined
  /** The time of the entry before it. Undefined if there is none. */
  readonly since?: number | undefined
  /** The time of the entry after it. Undefined if there is none. */
  readonly until?: number | undefined
}

export interface ArchiveOutline {
  /** In the order of their numbers. */
  readonly files: readonly (FileSummary & { readonly number: number })[]
  /** The highest number that the logger has used. */
  readonly used: number
  readonly recorded: readonly SavedGap[]
  /** The writers with entries for other readers, whose numbers are missing for that reason. */
  readonly addressing: readonly string[]
  /** How many of these numbers of a writer are in the files of invalid entries. */
  readonly countInvalid?: ((writer: string, numbers: Range) => number) | undefined
}

/** The writers whose newest entries the logger lacks. `all`: it does not read its feed now. */
export type Pending = readonly string[] | 'all'

type Placed = Stretch & { readonly file: number }

/** A place at which the numbers of a writer do not go on. */
interface Break {
  readonly before: Placed | undefined
  readonly after: Placed
  readonly count: number
  /** The missing numbers are among these. */
  readonly numbers: Range
  readonly times: readonly number[]
  /** False if the numbers may just begin here, as after `from: 'now'` or a new name. */
  readonly isCertain: boolean
}

export function findGaps(outline: ArchiveOutline): ArchiveGap[] {
  const { files, used, recorded, addressing, countInvalid } = outline
  const writers = new Map<string, Placed[]>()
  for (const { number, stretches } of files) {
    for (const stretch of stretches) {
      if (!writers.has(stretch.writer)) writers.set(stretch.writer, [])
      writers.get(stretch.writer)?.push({ ...stretch, file: number })
    }
  }
  const breaks = [...writers.values()].flatMap(breaksOf).flatMap((one) => {
    const invalidCount = countInvalid?.(one.after.writer, one.numbers) ?? 0
    const count = one.count - invalidCount
    return invalidCount > 0 && count <= 0 ? [] : { ...one, count }
  })
  const gaps: ArchiveGap[] = []

  const present = unite(files.map(({ number }) => ({ first: number, last: number })))
  const ends = [...writers.values()].flatMap((stretches) => stretches.slice(-1))
  const explained = new Map<Break, ArchiveGap['cause']>()
  for (const range of used > 0 ? subtract([{ first: 1, last: used }], present) : []) {
    const crossing = breaks.filter((one) => crosses(one, range))
    const times = [
      ...timesAround(outline, range),
      ...crossing.flatMap(({ times }) => times),
      ...ends.flatMap(({ file, lastAt }) => (file < range.first ? lastAt : [])),
    ]
    gaps.push({ cause: 'missing-file', files: range, ...spanOf(times) })
    for (const one of crossing) explained.set(one, 'missing-file')
  }

  for (const { number, damage } of files) {
    if (damage === undefined) continue
    const range = { first: number, last: number }
    const [since, until] = timesAround(outline, range)
    const span = spanOf([damage.since ?? since, damage.until ?? until])
    gaps.push({ cause: 'damaged-file', count: damage.count, files: range, ...span })
  }

  // A crash can repeat a line of a gap.
  const unplaced = new Map<string, ArchiveGap>()
  for (const { writer, count, cause, noticedAt } of recorded) {
    const fitting = breaks.filter((one) => one.after.writer === writer && one.count >= count)
    const exact = fitting.filter((one) => one.count === count)
    for (const one of exact.length > 0 ? exact : fitting)
      if (!explained.has(one)) explained.set(one, cause)

    const stretches = writers.get(writer) ?? []
    if (fitting.length > 0 && (stretches.at(-1)?.savedAt ?? ENDLESS) >= noticedAt) continue
    const times = stretches.flatMap(({ firstAt, lastAt }) => [firstAt, lastAt])
    const since = times.findLast((time) => time <= noticedAt)
    const until = times.find((time) => time > noticedAt) ?? noticedAt
    unplaced.set(`${count} ${since} ${writer}`, { cause, writer, count, since, until })
  }

  for (const one of breaks) {
    // Earlier releases, whose lines lack `savedAt`, did not mark a feed with addressed entries.
    const isUnsaved =
      one.isCertain && !addressing.includes(one.after.writer) && one.after.savedAt !== undefined
    const cause = explained.get(one) ?? (isUnsaved ? 'unsaved' : undefined)
    if (cause === undefined || cause === 'missing-file') continue
    gaps.push({ cause, writer: one.after.writer, count: one.count, ...spanOf(one.times) })
  }
  return [...gaps, ...unplaced.values()]
}

/** These gaps have no end, because their entries come after all that are saved. */
export function pendingGaps({ files }: ArchiveOutline, pending: Pending): ArchiveGap[] {
  const stretches = files.flatMap((file) => file.stretches)
  const writers = pending === 'all' ? [undefined] : [...new Set(pending)]
  return writers.map((writer) => {
    const since = stretches.findLast((one) => one.writer === (writer ?? one.writer))?.lastAt
    return { cause: 'pending', writer, since }
  })
}

/** @param stretches those of one writer, in the order in which they were saved. */
function breaksOf(stretches: readonly Placed[]): Break[] {
  const byLast = new Map(stretches.map((one) => [one.last, one]))
  const byFirst = new Map(stretches.map((one) => [one.first, one]))
  const byEpoch = new Map<string, Placed>()
  const breaks: Break[] = []

  for (const [index, after] of stretches.entries()) {
    const { epoch, first, firstAt, lastAt, lackingCount } = after
    const ofEpoch = byEpoch.get(epoch)
    if (after.last > (ofEpoch?.last ?? 0)) byEpoch.set(epoch, after)
    if (lackingCount > 0)
      breaks.push({
        before: after,
        after,
        count: lackingCount,
        numbers: after,
        times: [firstAt, lastAt],
        isCertain: true,
      })
    if (first === 1 || byLast.has(first - 1)) continue

    // Entries that came late may have filled the start of the hole.
    let before = ofEpoch ?? stretches[index - 1]
    for (
      let next = before;
      next && next.last < first && next.first <= next.last;
      next = byFirst.get(next.last + 1)
    )
      before = next
    const known = before && before.last < first ? before.last : 0
    const times = [before?.lastAt ?? -ENDLESS, firstAt]
    const numbers = { first: known + 1, last: first - 1 }
    breaks.push({ before, after, count: first - 1 - known, numbers, times, isCertain: known > 0 })
  }
  return breaks
}

/** Whether the entries of a break can have been in these files. */
function crosses({ before, after }: Break, { first, last }: Range): boolean {
  return before ? before.file < first && after.file > last : after.file === last + 1
}

/** The latest time in the file before these, and when the next began, maybe with a backlog. */
function timesAround({ files }: ArchiveOutline, { first, last }: Range): [number, number] {
  const filled = files.filter(({ stretches }) => stretches.length > 0)
  const before = filled.findLast(({ number }) => number < first)?.stretches ?? []
  const after = filled.find(({ number }) => number > last)?.stretches[0]
  const until = after ? Math.max(after.firstAt, after.firstSavedAt ?? 0) : ENDLESS
  return [Math.max(...before.map(({ lastAt }) => lastAt)), until]
}

/** A clock may have jumped back, so the times come in any order. */
function spanOf(times: readonly number[]): Pick<ArchiveGap, 'since' | 'until'> {
  const [since, until] = [Math.min(...times), Math.max(...times)].map((time) =>
    Number.isFinite(time) ? time : undefined,
  )
  return { since, until }
}
