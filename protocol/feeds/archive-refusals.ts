// The entries that a logger of release 0.11 has refused. The numbers in its files show them only
// between two saved entries. Spec: storage.md, section 10.

import type { ArchiveGap, ArchiveOutline } from './archive-gaps.ts'
import { fieldsOf, TOLERANCE_MS } from './archive-lines.ts'

/** Refused entries of one writer with consecutive numbers. */
export interface RefusedRun {
  readonly writer: string
  /** Of its last entry. */
  readonly epoch: string
  readonly first: number
  readonly last: number
  readonly firstAt: number
  readonly lastAt: number
}

/** @returns undefined if the line is damaged. */
export function readRunLine(line: string): RefusedRun | undefined {
  const run = fieldsOf<RefusedRun>(line)
  const hasNames = [run.writer, run.epoch].every((one) => typeof one === 'string')
  const hasNumbers = [run.first, run.last, run.firstAt, run.lastAt].every(Number.isFinite)
  return hasNames && hasNumbers ? (run as RefusedRun) : undefined
}

/** @param found the gaps that the numbers in the files show. Their runs are not named again. */
export function refusedGaps(
  { files, countInvalid }: ArchiveOutline,
  runs: readonly RefusedRun[],
  found: readonly ArchiveGap[],
): ArchiveGap[] {
  const stretches = files.flatMap((file) => file.stretches)
  const isFound = ({ writer, last, firstAt, lastAt }: RefusedRun): boolean =>
    stretches.some((one) => one.writer === writer && one.last > last) &&
    found.some(
      ({ since = lastAt, until = firstAt, ...gap }) =>
        gap.writer === writer && since <= lastAt && until >= firstAt,
    )

  // A logger that has read its feed again has saved the run after all.
  const isSaved = ({ writer, epoch, first, last, lastAt }: RefusedRun): boolean =>
    countInvalid?.(writer, { first, last }) === last - first + 1 ||
    stretches.some(
      (one) =>
        one.writer === writer &&
        one.first <= last &&
        one.last >= last &&
        (one.epoch === epoch ||
          (one.firstAt <= lastAt + TOLERANCE_MS && one.lastAt >= lastAt - TOLERANCE_MS)),
    )

  return runs
    .filter((run) => !isFound(run) && !isSaved(run))
    .map(({ writer, first, last, firstAt, lastAt }) => ({
      cause: 'unsaved',
      isRefused: true,
      writer,
      count: last - first + 1,
      since: firstAt - 1,
      until: lastAt + 1,
    }))
}
