// Writes each entry once to files of JSON lines that people and programs can read, and deletes old
// files. Spec: storage.md.

import { toBase64 } from '../../../../protocol/base/base64.ts'
import { BYTES_DEFAULT, defaultBytesFor } from '../../../../protocol/feeds/retention.ts'
import { type Lyre, ResettableTimer, Scope } from '../../kit.ts'
import type { ArchivedEntry } from '../bulk-handler.ts'
import { parseId } from '../options.ts'
import type { FeedEntry, FeedGap } from '../types.ts'
import { savedNameOf } from './archive-ids.ts'
import type { ArchiveIndex } from './archive-index.ts'
import { loadLimit, saveLimit } from './archive-limit.ts'
import type { ArchiveLock } from './archive-lock.ts'
import { addJump, ClockWatch } from './clock-jumps.ts'
import { DiskReserve } from './disk-reserve.ts'
import { EntrySeries } from './entry-series.ts'
import { addAddressing, GAPS_PREFIX, INVALID_PREFIX } from './folder.ts'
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
/** The fraction of `bytesMax` that invalid entries may keep when the archive is full. */
const INVALID_SHARE = 1 / 4
const GAP_VERSION = 1
/** How often saveFeed() checks that the recently written files still exist. */
const WATCH_MS = 1_000
/** How often an idle logger looks at its clock. */
const CLOCK_MS = 10_000

export class FeedArchive {
  readonly #lyre: Lyre
  readonly #folder: string
  readonly #lock: ArchiveLock
  readonly #valid: EntrySeries
  readonly #invalid: EntrySeries
  readonly #gaps: LineFiles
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
    this.#scope = Scope.overRestarts(lyre)
    this.#totals = new TotalsWriter(this.#scope, folder)
    this.#clockWatch = new ClockWatch(lyre.clock)
    this.#clockTimer = new ResettableTimer(lyre.clock, () => {
      this.#noteJump()
      this.#clockTimer.within(CLOCK_MS)
    })
    this.#reserve = new DiskReserve(this.#scope, folder)
    this.#valid = new EntrySeries(lyre, folder, '')
    this.#invalid = new EntrySeries(lyre, folder, INVALID_PREFIX)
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
    await this.#invalid.load(isRewound)
    const writtenUntil = await this.#valid.load(isRewound)
    if (isRewound || isNewReader) this.#savedUntil = writtenUntil

    const chosen = given ?? (await loadLimit(disk, this.#folder))
    const usual = defaultBytesFor(this.#allFiles.reduce((sum, { bytes }) => sum + bytes, 0))
    this.#isChosen = chosen !== undefined
    this.#bytesMax = chosen ?? ((await this.#reserve.measure()) === undefined ? usual : UNLIMITED)
    for (const { files, index } of this.#isChosen ? [] : [this.#valid, this.#invalid])
      files.onDelete = (number) => this.#reportDeleted(index, number)
    await this.#saveLimit()
    this.#totals.add(this.#valid.files.finished)
    this.#clockTimer.within(CLOCK_MS)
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
  save(entries: readonly ArchivedEntry[], addressing: readonly string[] = []): Promise<void> {
    this.#noteJump()
    // The ages of the entries were measured just now.
    const savedAt = Math.round(this.#lyre.clock.wall())
    for (const entry of entries) this.#clockWatch.handleSaved(entry, savedAt)
    for (const writer of addressing.map((name) => savedNameOf(this.#lyre, name)))
      this.#writing = this.#writing.then(() => addAddressing(this.#lyre.disk, this.#folder, writer))
    this.#writing = this.#writing.then(() => this.#write(entries, savedAt))
    return this.#writing
  }

  /** Resolves when no write is under way, and no file is open. */
  async close(): Promise<void> {
    this.#watchTimer.close()
    this.#clockTimer.close()
    await this.#writing.catch(() => {})
    for (const files of this.#allFiles) await files.close()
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
      addJump(this.#lyre.disk, this.#folder, { ...jump, file: this.#valid.files.used }),
    )
    this.#writing.catch(() => {})
  }

  async #write(entries: readonly ArchivedEntry[], savedAt: number): Promise<void> {
    const bytesMax = this.#bytesMax
    const valid = this.#valid
    const invalid = this.#invalid
    const usedBefore = new Map([valid, invalid].map((series) => [series, series.files.used]))
    for (const files of this.#allFiles) await files.rescue()
    await this.#gaps.append(this.#gapLines.splice(0), bytesMax * GAPS_SHARE, this.#fileBytesMax / 4)

    // Invalid entries may use all the room that is free, and give way down to their share.
    const roomBytes = bytesMax - this.#gaps.bytes
    const shareBytes = bytesMax * INVALID_SHARE
    const validBytesMax = roomBytes - Math.min(invalid.files.bytes, shareBytes)
    const accepted = entries.filter(({ isInvalid }) => !isInvalid)
    await this.#append(valid, accepted, validBytesMax, savedAt)
    const invalidBytesMax = Math.max(shareBytes, roomBytes - valid.files.bytes)
    const refused = entries.filter(({ isInvalid }) => isInvalid)
    await this.#append(invalid, refused, invalidBytesMax, savedAt)
    await invalid.files.shrinkTo(invalidBytesMax)
    await valid.files.shrinkTo(roomBytes - invalid.files.bytes)

    const isWatching = this.#allFiles.some((files) => files.isWatching)
    if (isWatching && !this.#watchTimer.isSet) this.#watchTimer.within(WATCH_MS)
    for (const [series, used] of usedBefore) await this.#tidy(series, used)
  }

  async #append(
    { files, ids }: EntrySeries,
    entries: readonly ArchivedEntry[],
    bytesMax: number,
    savedAt: number,
  ): Promise<void> {
    const waiting = new Map(
      entries.map((entry) => [entry, { ...parseId(entry.id), writer: entry.writer }]),
    )
    // Loop, because appending reread entries can delete the file that holds later entries of this
    // batch, which then need saving too.
    for (;;) {
      // A logger that reads its feed again with a stricter schema refuses entries that it has.
      const fresh = [...waiting].filter(([, it]) => !ids.has(it) && !this.#valid.ids.has(it))
      if (fresh.length === 0) break
      const lines = fresh.map(
        ([entry]) => `${JSON.stringify(recordOf(this.#lyre, entry, savedAt))}\n`,
      )
      const { deletedUpTo } = files
      const numbers = await files.append(lines, bytesMax, this.#fileBytesMax)

      const hasDeleted = files.deletedUpTo > deletedUpTo
      if (hasDeleted && fresh.some(([{ writtenAt }]) => writtenAt <= this.#savedUntil)) this.#warn()
      ids.handleDeleted(files.deletedUpTo)
      for (const [index, [entry, written]] of fresh.entries()) {
        ids.add(written, numbers[index] as number)
        waiting.delete(entry)
      }
    }
  }

  /** @param used the number of the series' newest file before the last write. */
  async #tidy(series: EntrySeries, used: number): Promise<void> {
    const { files, ids, index } = series
    const hasNewFile = files.used > used
    const finished = hasNewFile ? files.finished.filter(({ number }) => number >= used) : []
    if (this.#bytesMax === UNLIMITED) await this.#keepReserve(files, finished)
    ids.handleDeleted(files.deletedUpTo)
    if (!hasNewFile) return

    for (const file of finished) await index.save(file)
    await index.keepOnly(files.finished)
    if (series === this.#valid) {
      await this.#totals.keepOnly(files.finished)
      this.#totals.add(finished)
    }
    // Renew the lock and the limit after starting a file, because the user may have moved the whole
    // folder away.
    await this.#lock.claim()
    await this.#saveLimit()
  }

  /**
   * Each finished file pays for one old file, so neither restarts nor other programs delete more.
   */
  async #keepReserve(files: LineFiles, finished: readonly LineFile[]): Promise<void> {
    const now = this.#lyre.clock.now()
    if (finished.length === 0 && now < this.#measureAt) return
    this.#measureAt = now + MEASURE_MS
    const roomBytes = (await this.#reserve.measure()) ?? UNLIMITED
    if (finished.length === 0 || roomBytes >= FILE_BYTES_MAX) return

    await files.shrinkBy(
      finished.reduce((sum, { bytes }) => sum + bytes, 0),
      BYTES_DEFAULT,
    )
  }

  async #reportDeleted(index: ArchiveIndex, number: number): Promise<void> {
    const file = await index.find(number)
    if (file) this.#reserve.reportDeleted(file, this.#bytesMax)
  }

  get #allFiles(): LineFiles[] {
    return [this.#gaps, this.#valid.files, this.#invalid.files]
  }

  get #fileBytesMax(): number {
    return Math.min(this.#bytesMax * FILE_SHARE, FILE_BYTES_MAX)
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
