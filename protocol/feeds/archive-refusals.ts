// The entries that a logger has refused. The numbers in its files show them only between two saved
// entries. Spec: storage.md, section 10.

import type { ArchiveGap, ArchiveOutline } from './archive-gaps.ts'
import { fieldsOf } from './archive-lines.ts'

/** Writers with `memory` begin a new run at each start, so the oldest runs have to go. */
const RUNS_MAX = 256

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

/**
 * Joins a run with those that it continues or repeats.
 * @param parent the epoch before that of `added`.
 */
export function withRun(
  runs: readonly RefusedRun[],
  added: RefusedRun,
  parent: string | undefined,
): RefusedRun[] {
  const isJoined = ({ writer, epoch, first, last }: RefusedRun): boolean =>
    writer === added.writer &&
    (epoch === added.epoch || epoch === parent) &&
    first <= added.last &&
    last >= added.first - 1

  const joined = [...runs.filter(isJoined), added]
  const run = {
    ...added,
    first: Math.min(...joined.map(({ first }) => first)),
    last: Math.max(...joined.map(({ last }) => last)),
    firstAt: Math.min(...joined.map(({ firstAt }) => firstAt)),
    lastAt: Math.max(...joined.map(({ lastAt }) => lastAt)),
  }
  return [...runs.filter((one) => !isJoined(one)), run].slice(-RUNS_MAX)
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
  { files }: ArchiveOutline,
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

  return runs
    .filter((run) => !isFound(run))
    .map(({ writer, first, last, firstAt, lastAt }) => ({
      cause: 'unsaved',
      isRefused: true,
      writer,
      count: last - first + 1,
      since: firstAt - 1,
      until: lastAt + 1,
    }))
}
