// Writes each entry once to files of JSON lines that people and programs can read, and deletes old
// files. Spec: storage.md.

import { toBase64 } from '../../../../protocol/base/base64.ts'
import { BYTES_DEFAULT, defaultBytesFor } from '../../../../protocol/feeds/retention.ts'
import { type Lyre, ResettableTimer, Scope } from '../../kit.ts'
import type { RefusedEntry } from '../bulk-handler.ts'
import { parseId } from '../options.ts'
import type { FeedEntry, FeedGap } from '../types.ts'
import { ArchiveIds, savedNameOf } from './archive-ids.ts'
import { ArchiveIndex, type IndexedFile } from './archive-index.ts'
import { loadLimit, saveLimit } from './archive-limit.ts'
import type { ArchiveLock } from './archive-lock.ts'
import { addJump, ClockWatch } from './clock-jumps.ts'
import { DiskReserve } from './disk-reserve.ts'
import { addAddressing, GAPS_PREFIX, unlessMissing } from './folder.ts'
import { RefusedEntries } from './refused-entries.ts'
import { type LineFile, LineFiles } from './rotating-line-files.ts'
import { TotalsWriter } from './saved-totals.ts'

const UNLIMITED = Number.POSITIVE_INFINITY
/** How often the free space is measured, because other programs fill the disk too. */
const MEASURE_MS = 10_000
/**
 * The fraction of `bytesMax` that one file may use. Small, so that deleting a file loses little.
 */
const FILE_SHARE = 1 / 16
/** Caps the size of a file, because each file is read into memory as a whole. */
const FILE_BYTES_MAX = 4 * 2 ** 20
/** The largest fraction of `bytesMax` that the `gaps-` files may use. */
const GAPS_SHARE = 1 / 16
const GAP_VERSION = 1
/** How often saveFeed() checks that the recently written files still exist. */
const WATCH_MS = 1_000
/** How often an idle logger looks at its clock. */
const CLOCK_MS = 10_000

export class FeedArchive {
  readonly #lyre: Lyre
  readonly #folder: string
  readonly #lock: ArchiveLock
  readonly #entries: LineFiles
  readonly #gaps: LineFiles
  readonly #ids: ArchiveIds
  readonly #refused: RefusedEntries
  readonly #index: ArchiveIndex
  readonly #totals: TotalsWriter
  readonly #clockWatch: ClockWatch
  readonly #clockTimer: ResettableTimer
  readonly #scope: Scope
  readonly #reserve: DiskReserve
  readonly #gapLines: string[] = []
  readonly #watchTimer: ResettableTimer
  #bytesMax = 0
  #measureAt = 0
  /**
   * When rereading the feed: the latest `writtenAt` that was in the files at the start. Used only
   * for a warning.
   */
  #savedUntil = Number.NEGATIVE_INFINITY
  /** Whether this call or an earlier one has given `bytesMax`. */
  #isChosen = false
  /** Serializes writes. A failed one may leave a torn line, so all later ones fail too. */
  #writing: Promise<void> = Promise.resolve()

  constructor(lyre: Lyre, folder: string, lock: ArchiveLock) {
    this.#lock = lock
    this.#lyre = lyre
    this.#folder = folder
    this.#ids = new ArchiveIds(lyre)
    this.#refused = new RefusedEntries(lyre, folder, this.#ids)
    this.#index = new ArchiveIndex(lyre.disk, folder)
    this.#scope = Scope.overRestarts(lyre)
    this.#totals = new TotalsWriter(this.#scope, folder)
    this.#clockWatch = new ClockWatch(lyre.clock)
    this.#clockTimer = new ResettableTimer(lyre.clock, () => {
      this.#noteJump()
      this.#clockTimer.within(CLOCK_MS)
    })
    this.#reserve = new DiskReserve(this.#scope, folder)
    this.#entries = new LineFiles(lyre, folder, '', ENTRY_LINE)
    this.#gaps = new LineFiles(lyre, folder, GAPS_PREFIX, GAP_LINE)
    this.#watchTimer = new ResettableTimer(lyre.clock, () => void this.save([]).catch(() => {}))
  }

  /** Reads the existing files. A rewound or new reader may get entries that are saved already. */
  async load(
    given: number | undefined,
    { isRewound, isNewReader }: { readonly isRewound: boolean; readonly isNewReader: boolean },
  ): Promise<void> {
    const { disk } = this.#lyre
    await disk.mkdir(this.#folder, { recursive: true })
    await this.#lock.claim()
    await this.#gaps.load()
    await this.#refused.load()
    const writtenUntil = await this.#loadEntries(isRewound)
    if (isRewound || isNewReader) this.#savedUntil = writtenUntil

    const chosen = given ?? (await loadLimit(disk, this.#folder))
    const usual = defaultBytesFor(this.#entries.bytes + this.#gaps.bytes)
    this.#isChosen = chosen !== undefined
    this.#bytesMax = chosen ?? ((await this.#reserve.measure()) === undefined ? usual : UNLIMITED)
    if (!this.#isChosen) this.#entries.onDelete = (number) => this.#reportDeleted(number)
    await this.#saveLimit()
    this.#totals.add(this.#entries.finished)
    this.#clockTimer.within(CLOCK_MS)
  }

  /**
   * @param isRewound ignores the index, so that the entry of a damaged line is saved again.
   * @returns the latest `writtenAt`.
   */
  async #loadEntries(isRewound: boolean): Promise<number> {
    const index = this.#index
    let writtenUntil = Number.NEGATIVE_INFINITY
    let unsaved: IndexedFile | undefined
    const add = async (file: IndexedFile): Promise<number> => {
      // Only the next file shows that one is finished.
      if (unsaved) await index.save(unsaved)
      unsaved = undefined
      for (const range of file.ids) this.#ids.addRange(range, file.number)
      writtenUntil = Math.max(writtenUntil, file.writtenUntil)
      return file.bytes
    }

    await this.#entries.load({
      async recall(number) {
        const file = isRewound ? undefined : await index.recall(number)
        return file && (await add(file))
      },
      async take(number) {
        const file = await unlessMissing(index.summarize(number))
        if (file) await add(file)
        unsaved = file
      },
    })
    return writtenUntil
  }

  /** Writes a gap record in the background. If that write fails, the next save() rejects. */
  handleGap({ writer, count, cause }: FeedGap): void {
    const record = {
      version: GAP_VERSION,
      writer: savedNameOf(this.#lyre, writer),
      count,
      cause,
      noticedAt: this.#lyre.clock.wall(),
    }
    this.#gapLines.push(`${JSON.stringify(record)}\n`)
    this.save([]).catch(() => {})
  }

  /** Resolves when the entries, and all gaps so far, are on the disk. */
  save(
    entries: readonly FeedEntry[],
    addressing: readonly string[] = [],
    refused: readonly RefusedEntry[] = [],
  ): Promise<void> {
    this.#noteJump()
    // The ages of the entries were measured just now.
    const savedAt = Math.round(this.#lyre.clock.wall())
    for (const entry of entries) this.#clockWatch.handleSaved(entry, savedAt)
    for (const writer of addressing.map((name) => savedNameOf(this.#lyre, name)))
      this.#writing = this.#writing.then(() => addAddressing(this.#lyre.disk, this.#folder, writer))
    this.#writing = this.#writing.then(() => this.#write(entries, refused, savedAt))
    return this.#writing
  }

  /** Resolves when no write is under way, and no file is open. */
  async close(): Promise<void> {
    this.#watchTimer.close()
    this.#clockTimer.close()
    await this.#writing.catch(() => {})
    for (const files of [this.#gaps, this.#entries]) await files.close()
    this.#scope.close()
    await this.#totals.settled
  }

  /**
   * Records a jump of the clock after the earlier writes. If that fails, the next save() rejects.
   */
  #noteJump(): void {
    const jump = this.#clockWatch.poll()
    if (jump === undefined) return
    this.#writing = this.#writing.then(() =>
      addJump(this.#lyre.disk, this.#folder, { ...jump, file: this.#entries.used }),
    )
    this.#writing.catch(() => {})
  }

  async #write(
    entries: readonly FeedEntry[],
    refused: readonly RefusedEntry[],
    savedAt: number,
  ): Promise<void> {
    const bytesMax = this.#bytesMax
    const { used } = this.#entries
    const fileBytesMax = Math.min(bytesMax * FILE_SHARE, FILE_BYTES_MAX)
    for (const files of [this.#gaps, this.#entries]) await files.rescue()
    await this.#gaps.append(this.#gapLines.splice(0), bytesMax * GAPS_SHARE, fileBytesMax / 4)

    const waiting = new Map(
      entries.map((entry) => [entry, { ...parseId(entry.id), writer: entry.writer }]),
    )
    const epochs = new Set(Array.from(waiting.values(), ({ epoch }) => epoch))
    // Loop, because appending reread entries can delete the file that holds later entries of this
    // batch, which then need saving too.
    for (;;) {
      const fresh = [...waiting].filter(([, written]) => !this.#ids.has(written))
      if (fresh.length === 0) break
      const lines = fresh.map(
        ([entry]) => `${JSON.stringify(recordOf(this.#lyre, entry, savedAt))}\n`,
      )
      const { deletedUpTo } = this.#entries
      const files = await this.#entries.append(lines, bytesMax - this.#gaps.bytes, fileBytesMax)

      const hasDeleted = this.#entries.deletedUpTo > deletedUpTo
      if (hasDeleted && fresh.some(([{ writtenAt }]) => writtenAt <= this.#savedUntil)) this.#warn()
      this.#ids.handleDeleted(this.#entries.deletedUpTo)
      for (const [index, [entry, written]] of fresh.entries()) {
        this.#ids.add(written, files[index] as number)
        waiting.delete(entry)
      }
    }
    await this.#refused.update(refused, epochs, savedAt)

    const isWatching = this.#gaps.isWatching || this.#entries.isWatching
    if (isWatching && !this.#watchTimer.isSet) this.#watchTimer.within(WATCH_MS)

    const hasNewFile = this.#entries.used > used
    const finished = hasNewFile ? this.#entries.finished.filter(({ number }) => number >= used) : []
    if (bytesMax === UNLIMITED) await this.#keepReserve(finished)
    if (!hasNewFile) return

    for (const file of finished) await this.#index.save(file)
    for (const notes of [this.#index, this.#totals]) await notes.keepOnly(this.#entries.finished)
    this.#totals.add(finished)
    // Renew the lock and the limit after starting a file, because the user may have moved the whole
    // folder away.
    await this.#lock.claim()
    await this.#saveLimit()
  }

  /**
   * Each finished file pays for one old file, so neither restarts nor other programs delete more.
   */
  async #keepReserve(finished: readonly LineFile[]): Promise<void> {
    const now = this.#lyre.clock.now()
    if (finished.length === 0 && now < this.#measureAt) return
    this.#measureAt = now + MEASURE_MS
    const roomBytes = (await this.#reserve.measure()) ?? UNLIMITED
    if (finished.length === 0 || roomBytes >= FILE_BYTES_MAX) return

    await this.#entries.shrinkBy(
      finished.reduce((sum, { bytes }) => sum + bytes, 0),
      BYTES_DEFAULT,
    )
    this.#ids.handleDeleted(this.#entries.deletedUpTo)
  }

  async #reportDeleted(number: number): Promise<void> {
    const file =
      (await this.#index.recall(number)) ?? (await unlessMissing(this.#index.summarize(number)))
    if (file) this.#reserve.reportDeleted(file, this.#bytesMax)
  }

  /**
   * Warns, once per saveFeed() call, that rereading old entries has caused a file to be deleted.
   */
  #warn(): void {
    const subject = this.#folder
    const text = `saveFeed() reads its feed again, and deletes the oldest files in ${subject} to make room for old entries; their lines are lost unless the feed still has them: raise bytesMax, or move the files away first`
    this.#savedUntil = Number.NEGATIVE_INFINITY
    const scope = this.#scope
    scope.emitWarning('feed-dropped', text, { topic: subject })
    scope.lose('feed-dropped', 1, () => text, { subject, topic: subject, severity: 'warning' })
  }

  async #saveLimit(): Promise<void> {
    if (this.#isChosen) await saveLimit(this.#lyre.disk, this.#folder, this.#bytesMax)
  }
}

const ENTRY_LINE = /^\{"id":"[\da-f]{16}-\d+[@"]/
const GAP_LINE = /^\{"version":\d+,"writer":/

function recordOf(
  lyre: Lyre,
  { id, writer, writtenAt, ageMs, value, isRevoked }: FeedEntry,
  savedAt: number,
): object {
  const plain = value instanceof Uint8Array ? { base64: toBase64(value) } : value
  return {
    id,
    writer: savedNameOf(lyre, writer),
    writtenAt,
    savedAt,
    ageMs,
    isRevoked,
    value: plain,
  }
}
