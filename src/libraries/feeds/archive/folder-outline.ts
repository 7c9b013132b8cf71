// Reads what the folder of an archive has, mostly from its index. It changes nothing there.
// Spec: storage.md.

import { type ClockJump, mayBeCorrected } from '../../../../protocol/feeds/archive-clock.ts'
import type { TimeRange } from '../../../../protocol/feeds/archive-coverage.ts'
import type { ArchiveOutline } from '../../../../protocol/feeds/archive-gaps.ts'
import { readGapLine, type SavedGap } from '../../../../protocol/feeds/archive-lines.ts'
import { touches } from '../../../../protocol/feeds/archive-summary.ts'
import { type Disk, forEachAtOnce, UsageError } from '../../kit.ts'
import { ArchiveIndex, type IndexedFile } from './archive-index.ts'
import { jumpsIn } from './clock-jumps.ts'
import {
  addressingIn,
  fileNameOf,
  GAPS_PREFIX,
  INVALID_PREFIX,
  linesIn,
  seriesIn,
  unlessMissing,
  WITHOUT_MARKER_MAX,
} from './folder.ts'
import { totalsIn } from './saved-totals.ts'

/** A corrected time is much closer than this to the writer's, whose day the index has. */
const NEAR_MS = 86_400_000

export interface OutlinedFile extends Omit<IndexedFile, 'ids'> {
  /** The jumps of the clock that can correct its entries. Its times here have them already. */
  readonly jumps: readonly ClockJump[]
}

export interface FolderOutline extends ArchiveOutline {
  readonly files: readonly OutlinedFile[]
  /** Whether it has only visible files, so that nothing says which was the last. */
  readonly isCopy: boolean
  readonly jumps: readonly ClockJump[]
}

/**
 * @param range only files near it get corrected times.
 * @throws UsageError if the folder has no archive; the errors of the disk.
 */
export async function readOutline(
  disk: Disk,
  folder: string,
  range: TimeRange,
): Promise<FolderOutline> {
  const names = (await unlessMissing(disk.readdir(folder))) ?? []
  const series = seriesIn(names)
  const numbers = series.numbers.filter(
    (number) => number < WITHOUT_MARKER_MAX || number <= (series.markers.at(-1) ?? 0),
  )
  const used = Math.max(numbers.at(-1) ?? 0, ...series.markers)
  if (
    used === 0 &&
    !names.includes('.lock') &&
    seriesIn(names, INVALID_PREFIX).numbers.length === 0
  )
    throw new UsageError(
      `${folder} has no files of saveFeed(): name the folder with ${fileNameOf(1)}`,
    )

  const jumps = await jumpsIn(disk, folder)
  // Only the newest file can be empty by itself.
  const files = (await outlineFiles(disk, folder, numbers, jumps, range)).filter(
    ({ bytes, number }) => bytes > 0 || number === used,
  )

  const recorded: SavedGap[] = []
  for (const number of seriesIn(names, GAPS_PREFIX).numbers) {
    for await (const lines of linesIn(
      disk,
      disk.path.join(folder, fileNameOf(number, GAPS_PREFIX)),
    ))
      recorded.push(...lines.flatMap((line) => readGapLine(line) ?? []))
  }
  return {
    files,
    used,
    recorded,
    addressing: await addressingIn(disk, folder),
    isCopy: series.markers.length === 0,
    jumps,
  }
}

async function outlineFiles(
  disk: Disk,
  folder: string,
  numbers: readonly number[],
  allJumps: readonly ClockJump[],
  { since, until }: TimeRange,
): Promise<OutlinedFile[]> {
  const index = new ArchiveIndex(disk, folder)
  const recalled = new Map<number, OutlinedFile | undefined>()
  await forEachAtOnce(
    numbers,
    async (number) => void recalled.set(number, outlined(await index.recall(number), [])),
  )

  async function isAffected(file: OutlinedFile, jumps: readonly ClockJump[]): Promise<boolean> {
    if (jumps.length === 0 || !touches(file, since - NEAR_MS, until + NEAR_MS)) return false
    const { bundles } = (await totalsIn(disk, folder).recall(file.number)) ?? {}
    return bundles?.some(({ sample }) => mayBeCorrected(sample, jumps)) ?? true
  }

  const files: OutlinedFile[] = []
  for (const number of numbers) {
    const jumps = allJumps.filter(({ file }) => file >= number)
    let file = recalled.get(number)
    if (file === undefined || (await isAffected(file, jumps)))
      file = outlined(await unlessMissing(index.summarize(number, jumps)), jumps)
    if (file) files.push(file)
  }
  return files
}

/** Drops the ids, because a writer that cron starts has a range of them for each entry. */
function outlined(
  file: IndexedFile | undefined,
  jumps: readonly ClockJump[],
): OutlinedFile | undefined {
  if (file === undefined) return undefined
  const { ids, ...rest } = file
  return { ...rest, jumps }
}
