// Reads a range of time from the folder of an archive. It changes nothing there.
// Spec: storage.md.

import { corrected, doubtfulJumps } from '../../../../protocol/feeds/archive-clock.ts'
import type { TimeRange } from '../../../../protocol/feeds/archive-coverage.ts'
import {
  type ArchiveGap,
  findGaps,
  type Pending,
  pendingGaps,
} from '../../../../protocol/feeds/archive-gaps.ts'
import { readEntryLine, type SavedEntry } from '../../../../protocol/feeds/archive-lines.ts'
import { refusedGaps } from '../../../../protocol/feeds/archive-refusals.ts'
import { findRenames } from '../../../../protocol/feeds/archive-renames.ts'
import { FIELDS_MAX, type FieldPath, touches } from '../../../../protocol/feeds/archive-summary.ts'
import { type Disk, isMissing, type Lyre } from '../../kit.ts'
import { ArchiveIndex } from './archive-index.ts'
import { labelsOf } from './column-labels.ts'
import { EntryFilter } from './entry-filter.ts'
import { writerNameOf } from './entry-table.ts'
import { ExportDigest } from './export-digest.ts'
import { type ArchiveQuery, type ExportPart, RETIRED_MS } from './export-parts.ts'
import { fileNameOf, linesIn } from './folder.ts'
import { type FolderOutline, type OutlinedFile, readOutline } from './folder-outline.ts'
import { InvalidEntries } from './invalid-entries.ts'
import { refusedRunsIn } from './refused-entries.ts'
import { totalsIn } from './saved-totals.ts'
import type { SummaryTurn } from './summary-turn.ts'
import { type Contact, contactsIn } from './writer-contacts.ts'

/** What a logger knows beyond its folder. */
interface LoggerView {
  readonly pending: Pending
  readonly present: ReadonlySet<string>
  readonly contacts: ReadonlyMap<string, Contact>
  /** The present writers that lack the right to append. */
  readonly refused: readonly string[]
  /** The names of the present writers, by their epochs. */
  readonly owners: ReadonlyMap<string, string>
  /** That of its feed, as JSON Schema. */
  readonly schema: unknown
  readonly turn: SummaryTurn
}

type FileWithFields = Pick<OutlinedFile, 'fields'>

/** One export from a folder. */
interface Reading {
  readonly disk: Disk
  readonly folder: string
  readonly filter: EntryFilter
  readonly digest: ExportDigest
  readonly turn: SummaryTurn | undefined
}

/** @throws UsageError if the folder has no archive; the errors of the disk. */
export async function* readFolder(
  { disk, clock }: Lyre,
  folder: string,
  query: ArchiveQuery,
  logger?: LoggerView,
): AsyncGenerator<ExportPart> {
  const { since, until, every } = query
  const valid = await readOutline(disk, folder, query)
  const invalid = new InvalidEntries(disk, folder, query)
  await invalid.load()
  const outline: FolderOutline = { ...valid, countInvalid: (...args) => invalid.countIn(...args) }
  const showsInvalid = query.invalid === 'show'
  const shown = showsInvalid ? invalid.files : []
  const files = outline.files.filter((file) => touches(file, since, until))
  const found = findGaps(outline)
  const gaps = [
    ...found,
    ...refusedGaps(outline, await refusedRunsIn(disk, folder), found),
    ...pendingGaps(outline, logger?.pending ?? []),
  ].filter((gap) => (gap.since ?? since) < until && (gap.until ?? until) > since)
  const fields = fieldsOf([...files, ...shown], [...outline.files, ...shown])
  const filter = new EntryFilter(query, files)
  const digest = new ExportDigest(fields, query)
  const reading = { disk, folder, filter, digest, turn: logger?.turn }
  yield { fields, isDigested: true, ...(logger && { labels: labelsOf(fields, logger.schema) }) }

  for (const file of files) {
    yield* awaitMemory(reading)
    if (every && (await addTotals(reading, file))) continue
    gaps.push(...(yield* readFile(reading, file)))
    // A caller that has left is noticed only at a part.
    if (every) yield {}
  }

  for await (const entries of invalid.read(outline)) {
    if (!showsInvalid) digest.countInvalid(entries)
    yield showsInvalid ? digest.addEntries(entries) : {}
  }

  const stretches = outline.files.flatMap((file) => file.stretches)
  const renames = findRenames(stretches, logger?.owners ?? new Map())
  await addSilentWriters(reading, outline, since)
  yield* digest.finish(clock.wall(), renames, beginningsOf(outline))

  for (const mismatch of filter.mismatches.values()) yield { mismatch }
  for (const [writer, count] of filter.unaged) yield { unaged: { writer, count } }
  for (const jump of doubtfulJumps(outline.jumps, query)) yield { jump }
  for (const refused of logger?.refused ?? []) yield { refused }
  for (const gap of gaps) yield { gap }
  if (gaps.length === 0) yield* edgesOf(outline, query)

  const contacts = logger?.contacts ?? (await contactsIn(disk, folder))
  const isAbsent = (writer: string): boolean =>
    (logger ? !logger.present.has(writer) : typeof contacts.get(writer) === 'number') &&
    !renames.some(({ from }) => from === writer)
  yield* absencesOf(outline, query, contacts, isAbsent)
}

async function* awaitMemory({ digest, turn }: Reading): AsyncGenerator<ExportPart> {
  if (turn && digest.isLarge) yield* turn.take()
}

/** @returns false if the file has no totals that can stand for its entries. */
async function addTotals(reading: Reading, file: OutlinedFile): Promise<boolean> {
  const { disk, folder, filter, digest } = reading
  const totals = await totalsIn(disk, folder).recall(file.number)
  if (totals?.bundles === undefined || totals.bytes !== file.bytes || file.jumps.length > 0)
    return false

  const idsOf = async () => (await new ArchiveIndex(disk, folder).recall(file.number))?.ids
  const bundles = await filter.select(totals.bundles, idsOf)
  if (bundles) digest.addBundles(bundles, totals.fields)
  return bundles !== undefined
}

/** @returns the gaps that the outline does not show. */
async function* readFile(
  reading: Reading,
  file: OutlinedFile,
): AsyncGenerator<ExportPart, ArchiveGap[]> {
  const files = { first: file.number, last: file.number }
  let count = 0
  try {
    for await (const read of entriesIn(reading, file)) {
      count += read.damagedCount
      const entries = read.entries.filter((entry) => reading.filter.admits(entry))
      const part = reading.digest.addEntries(entries)
      if (part.entries?.length) yield part
      yield* awaitMemory(reading)
    }
  } catch (error) {
    if (!isMissing(error)) throw error
    return [{ cause: 'missing-file', files }]
  }
  // A card can spoil a file without changing its size, which the index does not notice.
  return count > (file.damage?.count ?? 0) ? [{ cause: 'damaged-file', count, files }] : []
}

async function* entriesIn(
  { disk, folder }: Reading,
  { number, bytes, jumps }: OutlinedFile,
): AsyncGenerator<{ readonly entries: SavedEntry[]; readonly damagedCount: number }> {
  for await (const lines of linesIn(disk, disk.path.join(folder, fileNameOf(number)), bytes)) {
    const entries: SavedEntry[] = []
    for (const line of lines) {
      const entry = readEntryLine(line)
      if (entry) entries.push(corrected(entry, jumps))
    }
    yield { entries, damagedCount: lines.length - entries.length }
  }
}

/** Lists the writers that have an entry in the month before the range, but none in it. */
async function addSilentWriters(
  reading: Reading,
  { files }: FolderOutline,
  until: number,
): Promise<void> {
  const { digest } = reading
  const since = until - RETIRED_MS
  for (const file of files.filter((one) => touches(one, since, until)).reverse()) {
    if (file.stretches.every(({ writer }) => digest.hasWriter(writer))) continue
    try {
      for await (const { entries } of entriesIn(reading, file)) {
        for (const entry of entries)
          if (entry.time >= since && entry.time < until) digest.addWriter(writerNameOf(entry))
      }
    } catch (error) {
      if (!isMissing(error)) throw error
    }
  }
}

function* absencesOf(
  { files }: FolderOutline,
  { since, until }: TimeRange,
  contacts: ReadonlyMap<string, Contact>,
  isAbsent: (writer: string) => boolean,
): Generator<ExportPart> {
  const stretches = files.flatMap((file) => file.stretches)
  for (const [writer, lastAt] of new Map(stretches.map((one) => [one.writer, one.lastAt]))) {
    if (!isAbsent(writer) || lastAt >= until || lastAt <= since - RETIRED_MS) continue
    const contact = contacts.get(writer)
    const isSettled = contact === 'goodbye' || (typeof contact === 'number' && contact >= until)
    yield { absent: { writer, lastAt, ...(isSettled && { isSettled }) } }
  }
}

function* edgesOf(
  { files, isCopy, countInvalid }: FolderOutline,
  { since, until }: TimeRange,
): Generator<ExportPart> {
  const first = files[0]?.stretches[0]
  if (first && first.first > 1 && since < first.firstAt) {
    const earlier = { first: 1, last: first.first - 1 }
    if (countInvalid?.(first.writer, earlier) !== earlier.last)
      yield { edge: { side: 'begins', at: first.firstAt } }
  }
  const at = Math.max(...(files.at(-1)?.stretches ?? []).map(({ lastAt }) => lastAt))
  if (isCopy && Number.isFinite(until - at) && until > at) yield { edge: { side: 'ends', at } }
}

/**
 * When each writer began. Behind a missing file that is unknown, because it may have been there.
 */
function beginningsOf({ files }: FolderOutline): Map<string, number> {
  const unbroken = files.filter(({ number }, index) => number === index + 1)
  const latestFirst = unbroken.flatMap(({ stretches }) => stretches).reverse()
  return new Map(latestFirst.map(({ writer, firstAt }) => [writer, firstAt]))
}

/**
 * The fields of some files, in the order of the whole archive, which is the same for each range.
 */
function fieldsOf(files: readonly FileWithFields[], all: readonly FileWithFields[]): FieldPath[] {
  const found = [...fieldsByKey(files)]
  const hasMore = found.length > FIELDS_MAX
  const chosen = new Map(
    hasMore ? found.filter(([, path]) => path.length > 0).slice(0, FIELDS_MAX) : found,
  )
  const ordered = [...fieldsByKey(all)].filter(([key]) => chosen.has(key))
  const paths = ordered.map(([, path]) => path)
  return hasMore ? [...paths, []] : paths
}

function fieldsByKey(files: readonly FileWithFields[]): Map<string, FieldPath> {
  return new Map(files.flatMap(({ fields }) => fields.map((path) => [JSON.stringify(path), path])))
}
