// A series of numbered files of lines, which people may move, empty and delete at any time. No name
// is used twice.
// Spec: storage.md.

import { concatenate, utf8 } from '../../../../protocol/base/bytes.ts'
import { closeAfter, type Disk, type DiskFile, isMissing, type Lyre } from '../../kit.ts'
import { RecentLines } from './recent-lines.ts'

const LINE_FEED = 0x0a
/**
 * Without a `.used` file, only files numbered below this can be ours. That excludes files named by
 * an eight-digit date.
 */
const WITHOUT_MARKER_MAX = 1_000_000

interface LineFile {
  readonly number: number
  bytes: number
}

/**
 * The files `PREFIX00000001.ndjson` and so on. The name of the empty file `.PREFIX00000001.used`
 * records the highest number used.
 */
export class LineFiles {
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

  get bytes(): number {
    return this.#files.reduce((sum, { bytes }) => sum + bytes, 0)
  }

  /**
   * Calls `take` with each complete line of this series, and truncates a last line that a power cut
   * or a full disk has torn.
   */
  async load(take?: (line: string, file: number) => void): Promise<void> {
    const disk = this.#disk
    const names = await disk.readdir(this.#folder)
    const numbersOf = (pattern: string) =>
      names
        .flatMap((name) => name.match(pattern)?.slice(1).map(Number) ?? [])
        .sort((one, other) => one - other)
    const numbers = numbersOf(`^${this.#prefix}(\\d{8})\\.ndjson$`)
    const markers = numbersOf(`^\\.${this.#prefix}(\\d{8})\\.used$`)

    let highest = markers.at(-1) ?? 0
    let repair: (() => Promise<unknown>) | undefined
    for (const number of numbers) {
      const isExpected = number <= highest + 1
      if (!isExpected && (markers.length > 0 || number >= WITHOUT_MARKER_MAX)) continue

      const path = this.#pathOf(number)
      const content = await unlessMissing(disk.readFile(path))
      if (content === undefined) continue
      const lines = new TextDecoder().decode(content).split('\n')
      const [first = ''] = lines
      // Skip the user's files, which start with a complete line in another format. Our own may be
      // empty, torn or damaged.
      if (!this.#ownLine.test(first) && (!isExpected || isWholeLine(first))) continue

      highest = Math.max(highest, number)
      const end = content.lastIndexOf(LINE_FEED) + 1
      const isUnended = isWholeLine(lines.at(-1) as string)
      const bytes = isUnended ? content.length : end
      if (take) for (const line of lines) if (isWholeLine(line)) take(line, number)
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

    await this.#deleteOldest(bytesMax - bytes)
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
      this.#disk.path.join(this.#folder, `.${this.#stemOf(each)}.used`)
    if (!markers.includes(number)) await this.#disk.appendFile(pathOf(number), '')
    await this.#disk.sync(this.#folder)
    this.#used = number
    for (const old of markers) if (old !== number) await this.#disk.rm(pathOf(old), { force: true })
  }

  async #deleteOldest(bytesMax: number): Promise<void> {
    if (this.bytes <= bytesMax) return
    await this.#measure(this.#files.slice(0, -1))
    while (this.#files.length > 1 && this.bytes > bytesMax) {
      this.#deletedUpTo = (this.#files.shift() as LineFile).number
      await this.#recent.forget(this.#deletedUpTo)
      await this.#disk.rm(this.#pathOf(this.#deletedUpTo), { force: true })
    }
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
    return this.#disk.path.join(this.#folder, `${this.#stemOf(number)}.ndjson`)
  }

  #stemOf(number: number): string {
    return this.#prefix + String(number).padStart(8, '0')
  }
}

/**
 * Whether a line is complete. Tests for valid JSON, which a torn line never is, because an editor
 * may remove the last line feed.
 */
function isWholeLine(line: string): boolean {
  try {
    JSON.parse(line)
    return true
  } catch {
    return false
  }
}

async function unlessMissing<Result>(promise: Promise<Result>): Promise<Result | undefined> {
  try {
    return await promise
  } catch (error) {
    if (!isMissing(error)) throw error
    return undefined
  }
}
