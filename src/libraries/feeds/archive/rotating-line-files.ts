// A series of numbered files of lines, which people may move, empty and delete at any time. No name
// is used twice.
// Spec: storage.md.

import { concatenate, utf8 } from '../../../../protocol/base/bytes.ts'
import { closeAfter, type Disk, type DiskFile, type Lyre } from '../../kit.ts'
import {
  fileNameOf,
  isWholeLine,
  seriesIn,
  stemOf,
  unlessMissing,
  WITHOUT_MARKER_MAX,
} from './folder.ts'
import { RecentLines } from './recent-lines.ts'

const LINE_FEED = 0x0a

export interface LineFile {
  readonly number: number
  bytes: number
}

/** What the owner of a series does with its files at the start. */
interface Loader {
  /** @returns the size of a complete file of this series that need not be read. */
  recall(number: number): Promise<number | undefined>
  /** Called for each other file of this series. */
  take(number: number): Promise<void>
}

/**
 * The files `PREFIX00000001.ndjson` and so on. The name of the empty file `.PREFIX00000001.used`
 * records the highest number used.
 */
export class LineFiles {
  /** Called before a file is deleted to free space. */
  onDelete: ((number: number) => Promise<void>) | undefined
  readonly #disk: Disk
  readonly #folder: string
  readonly #prefix: string
  readonly #ownLine: RegExp
  readonly #recent: RecentLines
  /** Oldest first. */
  #files: LineFile[] = []
  #used = 0
  #deletedUpTo = 0

  /** @param ownLine matches the beginning of each line of this series. */
  constructor({ disk, clock }: Lyre, folder: string, prefix: string, ownLine: RegExp) {
    this.#disk = disk
    this.#recent = new RecentLines(() => clock.now())
    this.#folder = folder
    this.#prefix = prefix
    this.#ownLine = ownLine
  }

  /** The highest file number used so far. */
  get used(): number {
    return this.#used
  }

  /** The number of the last file that was deleted to free space. */
  get deletedUpTo(): number {
    return this.#deletedUpTo
  }

  /** Whether rescue() has files to check. */
  get isWatching(): boolean {
    return !this.#recent.isEmpty
  }

  /** The files that get no more lines, oldest first. */
  get finished(): readonly Readonly<LineFile>[] {
    return this.#files.filter(({ number }) => number < this.#used)
  }

  get bytes(): number {
    return this.#files.reduce((sum, { bytes }) => sum + bytes, 0)
  }

  /**
   * Finds the files of this series, and truncates a last line that a power cut
   * or a full disk has torn.
   */
  async load(loader?: Loader): Promise<void> {
    const disk = this.#disk
    const { numbers, markers } = seriesIn(await disk.readdir(this.#folder), this.#prefix)

    let highest = markers.at(-1) ?? 0
    let repair: (() => Promise<unknown>) | undefined
    for (const number of numbers) {
      const isExpected = number <= highest + 1
      if (!isExpected && (markers.length > 0 || number >= WITHOUT_MARKER_MAX)) continue

      const knownBytes = await loader?.recall(number)
      if (knownBytes !== undefined) {
        highest = Math.max(highest, number)
        this.#files.push({ number, bytes: knownBytes })
        repair = undefined
        continue
      }

      const path = this.#pathOf(number)
      const content = await unlessMissing(disk.readFile(path))
      if (content === undefined) continue
      const first = new TextDecoder().decode(
        content.subarray(0, content.indexOf(LINE_FEED) + 1 || undefined),
      )
      // Skip the user's files, which start with a complete line in another format. Our own may be
      // empty, torn or damaged.
      if (!this.#ownLine.test(first) && (!isExpected || isWholeLine(first))) continue

      highest = Math.max(highest, number)
      const end = content.lastIndexOf(LINE_FEED) + 1
      const isUnended = isWholeLine(new TextDecoder().decode(content.subarray(end)))
      const bytes = isUnended ? content.length : end
      await loader?.take(number)
      const file = { number, bytes }
      this.#files.push(file)

      // Repair and fsync the last file, because a killed process may have left an unsynced line
      // that now counts as saved.
      const mend = async (opened: DiskFile) => {
        if (bytes < content.length) await opened.truncate(bytes)
        if (isUnended) await opened.write(Uint8Array.of(LINE_FEED), 0, 1, file.bytes++)
        await opened.sync()
      }
      repair = () => unlessMissing(closeAfter(disk.open(path, 'r+'), mend))
    }

    await repair?.()
    if (highest > 0) await this.#writeMarker(highest, markers)
  }

  /**
   * Resolves when the lines are on the disk, with one fsync for each file. Deletes the oldest files
   * to stay within `bytesMax`.
   * @returns for each line, the number of its file.
   */
  async append(
    texts: readonly string[],
    bytesMax: number,
    fileBytesMax: number,
  ): Promise<number[]> {
    const lines = texts.map((text) => utf8(text))
    const numbers = lines.map(() => 0)
    for (let start = 0; start < lines.length; ) {
      const last = this.#files.at(-1)
      const count =
        last?.number === this.#used
          ? await this.#fill(last, lines.slice(start), bytesMax, fileBytesMax)
          : 0
      if (count === 0) await this.#begin()
      numbers.fill(this.#used, start, start + count)
      start += count
    }
    return numbers
  }

  /**
   * Saves the recent lines of deleted or emptied files again, because a copy may lack them
   * (storage.md, section 10).
   */
  async rescue(): Promise<void> {
    for (const lines of await this.#recent.takeLost()) await this.#begin(concatenate(lines))
  }

  /** Deletes about `bytes` of the oldest files, but leaves at least `bytesMin`. */
  async shrinkBy(bytes: number, bytesMin: number): Promise<void> {
    await this.#measure(this.#files.slice(0, -1))
    let left = bytes
    for (const file of this.finished) {
      if (left < file.bytes / 2 || this.bytes - file.bytes < bytesMin) return
      left -= file.bytes
      await this.#deleteFirst()
    }
  }

  close(): Promise<void> {
    return this.#recent.close()
  }

  /**
   * Appends as many lines as fit.
   * @returns their count, which is 0 if the file is full, or somebody has moved or changed it.
   */
  async #fill(
    file: LineFile,
    lines: readonly Uint8Array[],
    bytesMax: number,
    fileBytesMax: number,
  ): Promise<number> {
    let count = 0
    let bytes = 0
    for (const { length } of lines) {
      const before = file.bytes + bytes
      if (before > 0 && before + length > fileBytesMax) break
      count++
      bytes += length
    }
    if (count === 0) return 0

    const content = new Uint8Array(bytes)
    let offset = 0
    for (const line of lines.slice(0, count)) {
      content.set(line, offset)
      offset += line.length
    }

    await this.shrinkTo(bytesMax - bytes)
    const opened = await unlessMissing(this.#disk.open(this.#pathOf(file.number), 'r+'))
    if (opened === undefined) return 0

    let isWritten = false
    try {
      if ((await opened.stat()).size !== file.bytes) return 0
      await opened.write(content, 0, bytes, file.bytes)
      await opened.sync()
      isWritten = true
    } finally {
      if (!isWritten) await opened.close().catch(() => {})
    }

    file.bytes += bytes
    await this.#recent.add(file.number, opened, file.bytes, content)
    return count
  }

  /**
   * Starts the next file.
   * @param content its initial content, put in place by atomic rename so that a copy cannot miss
   *   it.
   */
  async #begin(content?: Uint8Array): Promise<void> {
    const disk = this.#disk
    let number = this.#used + 1
    // Skip numbers whose names are taken by files of the user.
    while (await unlessMissing(disk.lstat(this.#pathOf(number)))) number++
    await this.#measure(this.#files.slice(-1))
    await disk.mkdir(this.#folder, { recursive: true })
    if (content === undefined) await disk.appendFile(this.#pathOf(number), '')
    await this.#writeMarker(number, [this.#used])
    if (content !== undefined) {
      const tempPath = disk.path.join(this.#folder, `.${this.#prefix}lines.next`)
      await disk.writeFile(tempPath, content, { flush: true })
      await disk.rename(tempPath, this.#pathOf(number))
      await disk.sync(this.#folder)
    }
    this.#files.push({ number, bytes: content?.length ?? 0 })
  }

  /** Records the highest number in a `.used` file, and fsyncs the folder. */
  async #writeMarker(number: number, markers: readonly number[]): Promise<void> {
    const pathOf = (each: number) =>
      this.#disk.path.join(this.#folder, `.${stemOf(each, this.#prefix)}.used`)
    if (!markers.includes(number)) await this.#disk.appendFile(pathOf(number), '')
    await this.#disk.sync(this.#folder)
    this.#used = number
    for (const old of markers) if (old !== number) await this.#disk.rm(pathOf(old), { force: true })
  }

  /** Deletes the oldest files beyond this size, but never the newest. */
  async shrinkTo(bytesMax: number): Promise<void> {
    if (this.bytes <= bytesMax) return
    await this.#measure(this.#files.slice(0, -1))
    while (this.#files.length > 1 && this.bytes > bytesMax) await this.#deleteFirst()
  }

  async #deleteFirst(): Promise<void> {
    const { number } = this.#files.shift() as LineFile
    this.#deletedUpTo = number
    await this.onDelete?.(number)
    await this.#recent.forget(number)
    await this.#disk.rm(this.#pathOf(number), { force: true })
  }

  /** Refreshes the sizes of files, because the user may have moved or emptied them. */
  async #measure(files: readonly LineFile[]): Promise<void> {
    for (const file of files) {
      const stats = await unlessMissing(this.#disk.stat(this.#pathOf(file.number)))
      if (stats === undefined) this.#files = this.#files.filter((other) => other !== file)
      else file.bytes = stats.size
    }
  }

  #pathOf(number: number): string {
    return this.#disk.path.join(this.#folder, fileNameOf(number, this.#prefix))
  }
}
