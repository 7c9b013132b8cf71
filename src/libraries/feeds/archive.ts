// The files of saveFeed(): lines of JSON that people and other programs can read. Each entry is in them once, and old files are deleted.

import { utf8 } from '../../../protocol/base/bytes.ts'
import { type Range, rangeAt, unite } from '../../../protocol/feeds/ranges.ts'
import {
  checkNumber,
  closeAfter,
  type Disk,
  type Lyre,
  perNode,
  refuseUnknownOptions,
  UsageError,
} from '../kit.ts'
import { parseId } from './options.ts'
import type { Feed, FeedEntry, SaveFeedOptions } from './types.ts'

const BYTES_MAX = 64 * 2 ** 20
const BYTES_MIN = 64 * 2 ** 10
/** A file takes this share of `bytesMax`, so deleting one loses little. */
const FILE_SHARE = 1 / 16
/** A file is read as a whole. */
const FILE_BYTES_MAX = 4 * 2 ** 20
const FILE_NAME = /^\d{8}\.ndjson$/
const LINE_FEED = 0x0a

/** The folders to which each node is saving. */
const busyFoldersOf = perNode(() => new Set<string>())

/**
 * Reads a feed into files of JSON lines: `00000001.ndjson` and so on. Each entry is written once, also if the power fails or the
 * feed repeats it. It resolves when the signal is aborted or the feed closes.
 * @throws UsageError if an option is wrong, or the node already saves to that folder; the errors of the disk. The next call goes on with the entry that failed.
 */
export async function saveFeed(lyre: Lyre, feed: Feed, options: SaveFeedOptions): Promise<void> {
  refuseUnknownOptions('saveFeed()', options, { to: true, bytesMax: true, signal: true })
  const { to, bytesMax = BYTES_MAX, signal } = options
  if (typeof to !== 'string' || to === '') throw new UsageError('saveFeed() needs a folder in to')
  checkNumber('bytesMax', bytesMax, { min: BYTES_MIN })
  const folder = lyre.disk.path.resolve(to)
  const busy = busyFoldersOf(lyre)
  if (busy.has(folder)) {
    throw new UsageError(`saveFeed() already writes to ${folder}: give each feed its own folder`)
  }
  busy.add(folder)
  try {
    const archive = new Archive(lyre.disk, folder, bytesMax)
    await archive.load()
    await feed.read((entry) => archive.add(entry), { signal })
  } finally {
    busy.delete(folder)
  }
}

interface ArchiveFile {
  readonly number: number
  bytes: number
  /** The numbers of its entries, for each epoch. */
  readonly entries: Map<string, Range[]>
}

class Archive {
  readonly #disk: Disk
  readonly #folder: string
  readonly #bytesMax: number
  /** Oldest first. */
  readonly #files: ArchiveFile[] = []

  constructor(disk: Disk, folder: string, bytesMax: number) {
    this.#disk = disk
    this.#folder = folder
    this.#bytesMax = bytesMax
  }

  /** Learns which entries the files have, and cuts off a line that a power cut or a full disk has torn. */
  async load(): Promise<void> {
    const disk = this.#disk
    await disk.mkdir(this.#folder, { recursive: true })
    const names = (await disk.readdir(this.#folder)).filter((name) => FILE_NAME.test(name))
    for (const name of names) {
      const file: ArchiveFile = { number: Number.parseInt(name, 10), bytes: 0, entries: new Map() }
      const content = await disk.readFile(this.#pathOf(file))
      file.bytes = content.lastIndexOf(LINE_FEED) + 1
      const lines = new TextDecoder().decode(content.subarray(0, file.bytes))
      for (const [, id = ''] of lines.matchAll(ID_OF_LINE)) note(file, id)
      this.#files.push(file)
      if (name !== names.at(-1)) continue
      // A process that was killed may have written a line without syncing it. From now on that line counts as saved.
      await closeAfter(disk.open(this.#pathOf(file), 'r+'), async (opened) => {
        if (file.bytes < content.length) await opened.truncate(file.bytes)
        await opened.sync()
      })
    }
    await disk.sync(this.#folder)
  }

  /** Resolves when the entry is on the disk. */
  async add(entry: FeedEntry): Promise<void> {
    const { epoch, number } = parseId(entry.id)
    if (this.#files.some(({ entries }) => rangeAt(entries.get(epoch) ?? [], number))) return
    const line = utf8(`${JSON.stringify(recordOf(entry))}\n`)
    const file = this.#fileFor(line.length)
    await this.#makeRoom(line.length)
    await closeAfter(this.#disk.open(this.#pathOf(file), 'a'), async (opened) => {
      // People move, empty and delete logs.
      file.bytes = (await opened.stat()).size
      await opened.appendFile(line, { flush: true })
    })
    if (file.bytes === 0) await this.#disk.sync(this.#folder)
    file.bytes += line.length
    note(file, entry.id)
  }

  #fileFor(bytes: number): ArchiveFile {
    const last = this.#files.at(-1)
    const bytesMax = Math.min(this.#bytesMax * FILE_SHARE, FILE_BYTES_MAX)
    if (last !== undefined && (last.bytes === 0 || last.bytes + bytes <= bytesMax)) return last
    const file = { number: (last?.number ?? 0) + 1, bytes: 0, entries: new Map() }
    this.#files.push(file)
    return file
  }

  async #makeRoom(bytes: number): Promise<void> {
    const files = this.#files
    const total = () => files.reduce((sum, file) => sum + file.bytes, bytes)
    while (files.length > 1 && total() > this.#bytesMax) {
      await this.#disk.rm(this.#pathOf(files.shift() as ArchiveFile), { force: true })
    }
  }

  #pathOf({ number }: ArchiveFile): string {
    return this.#disk.path.join(this.#folder, `${String(number).padStart(8, '0')}.ndjson`)
  }
}

/** The id without its `@NAME`, at the beginning of a line of recordOf(). */
const ID_OF_LINE = /(?<=^|\n)\{"id":"([\da-f]+-\d+)[@"]/g

function recordOf({ id, writer, writtenAt, value }: FeedEntry): object {
  if (!(value instanceof Uint8Array)) return { id, writer, writtenAt, value }
  const base64 = btoa(Array.from(value, (byte) => String.fromCharCode(byte)).join(''))
  return { id, writer, writtenAt, value: { base64 } }
}

function note({ entries }: ArchiveFile, id: string): void {
  const dash = id.indexOf('-')
  const [epoch, number] = [id.slice(0, dash), Number.parseInt(id.slice(dash + 1), 10)]
  const ranges = entries.get(epoch) ?? []
  const last = ranges.at(-1)
  // Entries mostly come in their order.
  if (last?.last === number - 1) ranges[ranges.length - 1] = { first: last.first, last: number }
  else entries.set(epoch, unite([...ranges, { first: number, last: number }]))
}
