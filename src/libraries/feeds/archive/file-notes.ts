// Keeps a note of JSON for each large file of an archive, in a hidden folder. Notes are only a
// cache, so they need no sync, and a failure to read or write one is no error. Spec: storage.md.

import type { Disk } from '../../kit.ts'
import { fileNameOf, stemOf } from './folder.ts'

const VERSION = 1
/** A smaller file is read quickly, and its note would take a large share of a small limit. */
export const NOTED_BYTES_MIN = 2 ** 20

export interface NotedFile {
  readonly number: number
  /** The size of the file that the note describes. */
  readonly bytes: number
}

export class FileNotes<Note extends NotedFile> {
  readonly #disk: Disk
  readonly #folder: string
  readonly #notesFolder: string
  readonly #prefix: string

  /**
   * @param name that of the hidden folder.
   * @param prefix that of the series of files.
   */
  constructor(disk: Disk, folder: string, name: string, prefix = '') {
    this.#prefix = prefix
    this.#disk = disk
    this.#folder = folder
    this.#notesFolder = disk.path.join(folder, name)
  }

  /** @returns undefined if no note fits the file. */
  async recall(number: number): Promise<Note | undefined> {
    try {
      const [{ size }, text] = await Promise.all([
        this.#disk.stat(this.fileOf(number)),
        this.#disk.readFile(this.#noteOf(number), 'utf8'),
      ])
      const saved = JSON.parse(text)
      return saved.version === VERSION && saved.bytes === size ? saved : undefined
    } catch {
      return undefined
    }
  }

  /** Whether a file has a note, and has not changed since that was written. */
  protected async isUpToDate(number: number): Promise<boolean> {
    try {
      const [file, note] = await Promise.all([
        this.#disk.stat(this.fileOf(number)),
        this.#disk.stat(this.#noteOf(number)),
      ])
      return file.mtimeMs <= note.mtimeMs
    } catch {
      return false
    }
  }

  /** Saves the note of a file that gets no more lines. */
  async write(file: NotedFile, make: () => Promise<Note> | Note): Promise<void> {
    if (file.bytes < NOTED_BYTES_MIN) return
    try {
      const text = JSON.stringify({ version: VERSION, ...(await make()) })
      await this.#disk.mkdir(this.#notesFolder, { recursive: true })
      await this.#disk.writeFile(this.#noteOf(file.number), text)
    } catch {
      // The next start tries again.
    }
  }

  /** Removes the notes of all other files. */
  async keepOnly(files: readonly Pick<NotedFile, 'number'>[]): Promise<void> {
    const kept = new Set(files.map(({ number }) => number))
    const names = await this.#disk.readdir(this.#notesFolder).catch(() => [])
    for (const number of names.map((name) => Number.parseInt(name, 10)))
      if (!kept.has(number)) await this.#disk.rm(this.#noteOf(number)).catch(() => {})
  }

  fileOf(number: number): string {
    return this.#disk.path.join(this.#folder, fileNameOf(number, this.#prefix))
  }

  #noteOf(number: number): string {
    return this.#disk.path.join(this.#notesFolder, `${stemOf(number)}.json`)
  }
}
