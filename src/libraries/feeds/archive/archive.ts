// Implements saveFeed(): writes each entry once to files of JSON lines that people and programs can
// read, and deletes old files.

import { toBase64 } from '../../../../protocol/base/base64.ts'
import { defaultBytesFor } from '../../../../protocol/feeds/retention.ts'
import {
  checkNumber,
  type Lyre,
  perNode,
  ResettableTimer,
  refuseUnknownOptions,
  Scope,
  type Storage,
  UsageError,
} from '../../kit.ts'
import { handlerOf } from '../bulk-handler.ts'
import { ARCHIVE_OPTIONS, parseId } from '../options.ts'
import type { Feed, FeedEntry, FeedGap, SaveFeedOptions } from '../types.ts'
import { ArchiveIds } from './archive-ids.ts'
import { loadLimit, saveLimit } from './archive-limit.ts'
import { ArchiveLock } from './archive-lock.ts'
import { LineFiles } from './rotating-line-files.ts'

const BYTES_MIN = 64 * 2 ** 10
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

/** The folders to which each node is saving. */
const busyFoldersOf = perNode(() => new Set<string>())

/**
 * See `saveFeed()`.
 * @param storage provides the lock on the output folder. Without it, the folder is not locked.
 */
export async function saveFeedWith(
  storage: Storage | undefined,
  lyre: Lyre,
  feed: Feed,
  options: SaveFeedOptions,
): Promise<void> {
  refuseUnknownOptions('saveFeed()', options, {
    to: true,
    bytesMax: true,
    signal: true,
    from: true,
    orderWaitMs: true,
    idleMs: true,
    revoked: true,
  })
  const { to, bytesMax, signal, from, orderWaitMs, idleMs, revoked } = options
  if (typeof to !== 'string' || to === '') throw new UsageError('saveFeed() needs a folder in to')
  if (bytesMax !== undefined) checkNumber('bytesMax', bytesMax, { min: BYTES_MIN })

  const folder = lyre.disk.path.resolve(to)
  const busy = busyFoldersOf(lyre)
  if (busy.has(folder)) {
    throw new UsageError(`saveFeed() already writes to ${folder}: give each feed its own folder`)
  }

  const lock = new ArchiveLock(lyre.disk, storage, folder)
  const archive = new FeedArchive(lyre, folder, lock)
  const handleGap = (gap: FeedGap): void => archive.handleGap(gap)
  busy.add(folder)

  try {
    const isRewound = from !== undefined && from !== 'now'
    await archive.load(bytesMax, isRewound || feed.readerName === undefined)
    // An application may pass a wrapper of the feed that has only read().
    feed.on?.('gap', handleGap)
    await feed.read(
      handlerOf((entries) => archive.save(entries)),
      { ...ARCHIVE_OPTIONS, signal, from, orderWaitMs, idleMs, revoked },
    )
    await archive.save([])
  } finally {
    feed.off?.('gap', handleGap)
    await archive.close()
    lock.release()
    busy.delete(folder)
  }
}

class FeedArchive {
  readonly #lyre: Lyre
  readonly #folder: string
  readonly #lock: ArchiveLock
  readonly #entries: LineFiles
  readonly #gaps: LineFiles
  readonly #ids: ArchiveIds
  readonly #gapLines: string[] = []
  readonly #watchTimer: ResettableTimer
  #bytesMax = 0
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
    this.#entries = new LineFiles(lyre, folder, '', ID_OF_LINE)
    this.#gaps = new LineFiles(lyre, folder, 'gaps-', GAP_LINE)
    this.#watchTimer = new ResettableTimer(lyre.clock, () => void this.save([]).catch(() => {}))
  }

  /**
   * Reads the existing files.
   * @param isAgain whether the feed may deliver entries that were already saved.
   */
  async load(given: number | undefined, isAgain: boolean): Promise<void> {
    const { disk } = this.#lyre
    await disk.mkdir(this.#folder, { recursive: true })
    await this.#lock.claim()
    await this.#gaps.load()
    await this.#entries.load((line, file) => {
      const [, epoch, number] = ID_OF_LINE.exec(line) ?? []
      if (epoch !== undefined)
        this.#ids.add({ epoch, number: Number(number), writer: writerOf(line) }, file)
      if (!isAgain) return
      this.#savedUntil = Math.max(this.#savedUntil, Number(TIME_OF_LINE.exec(line)?.[1] ?? 0))
    })
    const chosen = given ?? (await loadLimit(disk, this.#folder))
    this.#isChosen = chosen !== undefined
    this.#bytesMax = chosen ?? defaultBytesFor(this.#entries.bytes + this.#gaps.bytes)
    await this.#saveLimit()
  }

  /** Writes a gap record in the background. If that write fails, the next save() rejects. */
  handleGap({ writer, count, cause }: FeedGap): void {
    const record = {
      version: GAP_VERSION,
      writer,
      count,
      cause,
      noticedAt: this.#lyre.clock.wall(),
    }
    this.#gapLines.push(`${JSON.stringify(record)}\n`)
    this.save([]).catch(() => {})
  }

  /** Resolves when the entries, and all gaps so far, are on the disk. */
  save(entries: readonly FeedEntry[]): Promise<void> {
    this.#writing = this.#writing.then(() => this.#write(entries))
    return this.#writing
  }

  /** Resolves when no write is under way, and no file is open. */
  async close(): Promise<void> {
    this.#watchTimer.close()
    await this.#writing.catch(() => {})
    for (const files of [this.#gaps, this.#entries]) await files.close()
  }

  async #write(entries: readonly FeedEntry[]): Promise<void> {
    const bytesMax = this.#bytesMax
    const { used } = this.#entries
    const fileBytesMax = Math.min(bytesMax * FILE_SHARE, FILE_BYTES_MAX)
    for (const files of [this.#gaps, this.#entries]) await files.rescue()
    await this.#gaps.append(this.#gapLines.splice(0), bytesMax * GAPS_SHARE, fileBytesMax / 4)

    const waiting = new Map(
      entries.map((entry) => [entry, { ...parseId(entry.id), writer: entry.writer }]),
    )
    // Loop, because appending reread entries can delete the file that holds later entries of this
    // batch, which then need saving too.
    for (;;) {
      const fresh = [...waiting].filter(([, written]) => !this.#ids.has(written))
      if (fresh.length === 0) break
      const lines = fresh.map(([entry]) => `${JSON.stringify(recordOf(entry))}\n`)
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

    const isWatching = this.#gaps.isWatching || this.#entries.isWatching
    if (isWatching && !this.#watchTimer.isSet) this.#watchTimer.within(WATCH_MS)

    if (this.#entries.used === used) return
    // Renew the lock and the limit after starting a file, because the user may have moved the whole
    // folder away.
    await this.#lock.claim()
    await this.#saveLimit()
  }

  /**
   * Warns, once per saveFeed() call, that rereading old entries has caused a file to be deleted.
   */
  #warn(): void {
    const subject = this.#folder
    const text = `saveFeed() reads its feed again, and deletes the oldest files in ${subject} to make room for old entries; their lines are lost unless the feed still has them: raise bytesMax, or move the files away first`
    this.#savedUntil = Number.NEGATIVE_INFINITY
    const scope = new Scope(this.#lyre)
    scope.emitWarning('feed-dropped', text, { topic: subject })
    scope.lose('feed-dropped', 1, () => text, { subject, topic: subject, severity: 'warning' })
    scope.close()
  }

  async #saveLimit(): Promise<void> {
    if (this.#isChosen) await saveLimit(this.#lyre.disk, this.#folder, this.#bytesMax)
  }
}

/**
 * Captures the epoch and the entry number from the id at the start of a saved line (see
 * recordOf()).
 */
const ID_OF_LINE = /^\{"id":"([\da-f]{16})-(\d+)[@"]/
const WRITER_OF_LINE = /,"writer":("(?:[^"\\]|\\.)*")/
const TIME_OF_LINE = /,"writtenAt":(\d+)/
const GAP_LINE = /^\{"version":\d+,"writer":/

/**
 * Extracts the writer's name from a saved line. Returns an empty string if an edit has made it
 * unreadable.
 */
function writerOf(line: string): string {
  const text = WRITER_OF_LINE.exec(line)?.[1] ?? '""'
  try {
    return text.includes('\\') ? JSON.parse(text) : text.slice(1, -1)
  } catch {
    return ''
  }
}

function recordOf({ id, writer, writtenAt, value, isRevoked }: FeedEntry): object {
  if (!(value instanceof Uint8Array)) return { id, writer, writtenAt, isRevoked, value }
  return { id, writer, writtenAt, isRevoked, value: { base64: toBase64(value) } }
}
