// Reads a range of time from the folder of an archive. It changes nothing there.
// Spec: storage.md.

import {
  type ArchiveGap,
  type ArchiveOutline,
  findGaps,
  type Pending,
  pendingGaps,
} from '../../../../protocol/feeds/archive-gaps.ts'
import {
  clockOffsetOf,
  ENTRY_ID,
  readEntryLine,
  readGapLine,
  type SavedEntry,
  type SavedGap,
} from '../../../../protocol/feeds/archive-lines.ts'
import { FIELDS_MAX, type FieldPath, touches } from '../../../../protocol/feeds/archive-summary.ts'
import { SavedIds } from '../../../../protocol/feeds/archived-id-set.ts'
import { type Disk, forEachAtOnce, isMissing, UsageError } from '../../kit.ts'
import { ArchiveIndex, type IndexedFile } from './archive-index.ts'
import {
  addressingIn,
  fileNameOf,
  GAPS_PREFIX,
  linesIn,
  seriesIn,
  unlessMissing,
  WITHOUT_MARKER_MAX,
} from './folder.ts'

/** From `since` to before `until`. Both may be infinite. */
export interface TimeRange {
  readonly since: number
  readonly until: number
}

/** The entries of one writer whose clock disagreed with the logger's. */
export interface ClockMismatch {
  readonly writer: string
  /** The largest difference. It is positive if the writer was ahead. */
  offsetMs: number
  exportedCount: number
  /** These lie in the range only by the writer's clock. */
  leftOutCount: number
}

/** An export is a series of these. `fields` comes first. */
export interface ExportPart {
  readonly fields?: readonly FieldPath[]
  readonly entries?: readonly SavedEntry[]
  readonly gap?: ArchiveGap
  readonly mismatch?: ClockMismatch
  /** Entries without an age that were written before the range, and saved after its start. */
  readonly unaged?: { readonly writer: string; readonly count: number }
  /** The range goes beyond this end of the folder, and the feed may have more entries there. */
  readonly edge?: { readonly side: 'begins' | 'ends'; readonly at: number }
  /** A writer that is offline, and can have more entries of the range than its last saved one. */
  readonly absent?: { readonly writer: string; readonly lastAt: number }
}

/** What a logger knows of the writers, beyond its folder. */
interface LoggerView {
  readonly pending: Pending
  readonly present: ReadonlySet<string>
}

/** A writer that fell silent this long before a range counts as retired. */
const RETIRED_MS = 31 * 86_400_000

type OutlinedFile = Omit<IndexedFile, 'ids'>

interface FolderOutline extends ArchiveOutline {
  readonly files: readonly OutlinedFile[]
  /** Whether it has only visible files, so that nothing says which was the last. */
  readonly isCopy: boolean
}

/** @throws UsageError if the folder has no archive; the errors of the disk. */
export async function* readFolder(
  disk: Disk,
  folder: string,
  range: TimeRange,
  logger?: LoggerView,
): AsyncGenerator<ExportPart> {
  const { since, until } = range
  const outline = await readOutline(disk, folder)
  const files = outline.files.filter((file) => touches(file, since, until))
  const gaps = [...findGaps(outline), ...pendingGaps(outline, logger?.pending ?? [])].filter(
    (gap) => (gap.since ?? since) < until && (gap.until ?? until) > since,
  )
  yield { fields: fieldsOf(files) }

  const filter = new EntryFilter(range, files)
  for (const { number, bytes, damage } of files) {
    const place = { first: number, last: number }
    let count = 0
    try {
      for await (const lines of linesIn(disk, disk.path.join(folder, fileNameOf(number)), bytes)) {
        const entries: SavedEntry[] = []
        for (const line of lines) {
          const entry = readEntryLine(line)
          if (entry === undefined) count++
          else if (filter.admits(entry)) entries.push(entry)
        }
        if (entries.length > 0) yield { entries }
      }
    } catch (error) {
      if (!isMissing(error)) throw error
      gaps.push({ cause: 'missing-file', files: place })
    }
    // A card can spoil a file without changing its size, which the index does not notice.
    if (count > (damage?.count ?? 0)) gaps.push({ cause: 'damaged-file', count, files: place })
  }

  for (const mismatch of filter.mismatches.values()) yield { mismatch }
  for (const [writer, count] of filter.unaged) yield { unaged: { writer, count } }
  for (const gap of gaps) yield { gap }
  if (gaps.length === 0) yield* edgesOf(outline, range)
  if (logger) yield* absencesOf(outline, range, logger)
}

function* absencesOf(
  { files }: FolderOutline,
  { since, until }: TimeRange,
  { present }: LoggerView,
): Generator<ExportPart> {
  const stretches = files.flatMap((file) => file.stretches)
  for (const [writer, lastAt] of new Map(stretches.map((one) => [one.writer, one.lastAt]))) {
    if (!present.has(writer) && lastAt < until && lastAt > since - RETIRED_MS)
      yield { absent: { writer, lastAt } }
  }
}

function* edgesOf(
  { files, isCopy }: FolderOutline,
  { since, until }: TimeRange,
): Generator<ExportPart> {
  const first = files[0]?.stretches[0]
  if (first && first.first > 1 && since < first.firstAt)
    yield { edge: { side: 'begins', at: first.firstAt } }
  const at = Math.max(...(files.at(-1)?.stretches ?? []).map(({ lastAt }) => lastAt))
  if (isCopy && Number.isFinite(until - at) && until > at) yield { edge: { side: 'ends', at } }
}

async function readOutline(disk: Disk, folder: string): Promise<FolderOutline> {
  const names = (await unlessMissing(disk.readdir(folder))) ?? []
  const series = seriesIn(names)
  const numbers = series.numbers.filter(
    (number) => number < WITHOUT_MARKER_MAX || number <= (series.markers.at(-1) ?? 0),
  )
  const used = Math.max(numbers.at(-1) ?? 0, ...series.markers)
  if (used === 0 && !names.includes('.lock'))
    throw new UsageError(
      `${folder} has no files of saveFeed(): name the folder with ${fileNameOf(1)}`,
    )

  const index = new ArchiveIndex(disk, folder)
  const recalled = new Map<number, OutlinedFile | undefined>()
  await forEachAtOnce(
    numbers,
    async (number) => void recalled.set(number, withoutIds(await index.recall(number))),
  )
  const files: OutlinedFile[] = []
  for (const number of numbers) {
    const file = recalled.get(number) ?? withoutIds(await unlessMissing(index.summarize(number)))
    // Only the newest file can be empty by itself.
    if (file && (file.bytes > 0 || number === used)) files.push(file)
  }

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
  }
}

/** A writer that cron starts has a range of ids for each entry, which would fill the memory. */
function withoutIds(file: IndexedFile | undefined): OutlinedFile | undefined {
  if (file === undefined) return undefined
  const { ids, ...rest } = file
  return rest
}

function fieldsOf(files: readonly OutlinedFile[]): FieldPath[] {
  const all = [
    ...new Map(
      files.flatMap(({ fields }) => fields.map((path) => [JSON.stringify(path), path])),
    ).values(),
  ]
  return all.length <= FIELDS_MAX
    ? all
    : [...all.filter((path) => path.length > 0).slice(0, FIELDS_MAX), []]
}

/** Admits each entry of a range once, and compares the two clocks. */
class EntryFilter {
  readonly mismatches = new Map<string, ClockMismatch>()
  readonly unaged = new Map<string, number>()
  readonly #range: TimeRange
  /** Only for writers whose numbers go back, as in files that were moved away and put back. */
  readonly #seen = new Map<string, SavedIds>()

  constructor(range: TimeRange, files: readonly OutlinedFile[]) {
    this.#range = range
    const lasts = new Map<string, number>()
    for (const { writer, first, last } of files.flatMap(({ stretches }) => stretches)) {
      if (first <= (lasts.get(writer) ?? 0)) this.#seen.set(writer, new SavedIds())
      lasts.set(writer, last)
    }
  }

  admits(entry: SavedEntry): boolean {
    const { time, writtenAt, savedAt = time, ageMs, writer } = entry
    const isInside = this.#includes(time)
    if (isInside && this.#seen.size > 0 && this.#isRepeated(entry)) return false

    const { since } = this.#range
    if (ageMs === undefined && time < since && savedAt >= since)
      this.unaged.set(writer, (this.unaged.get(writer) ?? 0) + 1)

    const offsetMs = clockOffsetOf(entry)
    if (offsetMs === 0 || !(isInside || this.#includes(writtenAt))) return isInside
    const mismatch = this.mismatches.get(writer) ?? {
      writer,
      offsetMs,
      exportedCount: 0,
      leftOutCount: 0,
    }
    this.mismatches.set(writer, mismatch)
    if (Math.abs(offsetMs) > Math.abs(mismatch.offsetMs)) mismatch.offsetMs = offsetMs
    mismatch[isInside ? 'exportedCount' : 'leftOutCount']++
    return isInside
  }

  #includes(time: number): boolean {
    return time >= this.#range.since && time < this.#range.until
  }

  #isRepeated({ id, writer }: SavedEntry): boolean {
    const ids = this.#seen.get(writer)
    const [, epoch, number] = ENTRY_ID.exec(id) ?? []
    if (ids === undefined || epoch === undefined) return false
    if (ids.has(epoch, Number(number))) return true
    ids.add(epoch, Number(number), 1)
    return false
  }
}
