// Writes the transcript of a chat to a text file: each line on the screen, with its date and time.

import { closeSync, openSync, statSync, writeSync } from 'node:fs'
import { homedir } from 'node:os'
import { UsageError } from '../../../src/index.ts'
import { formatTime } from '../../shared/event-formatter.ts'
import { visible } from '../../terminal/control-characters.ts'
import { withoutStyles } from '../../terminal/text-width.ts'

/** Size limit of a transcript, so that peers cannot fill the disk. */
export const TRANSCRIPT_BYTES_MAX = 100_000_000

/** An open transcript. Call close() at the end. */
export class Transcript {
  readonly path: string
  readonly #file: number
  readonly #failed: (message: string) => void
  #leftBytes: number
  #ended = false

  /**
   * Opens a file to add to it, or creates one that only its owner can read.
   * @param failed called once if nothing more can be written.
   * @throws UsageError if the file cannot be written.
   */
  constructor(
    path: string,
    failed: (message: string) => void,
    { bytesMax = TRANSCRIPT_BYTES_MAX }: { readonly bytesMax?: number } = {},
  ) {
    // A path that was typed in the chat was not expanded by a shell.
    this.path = path.replace(/^~(?=\/)/, homedir())
    this.#failed = failed
    this.#leftBytes = bytesMax
    try {
      // Opening a named pipe would block until it has a reader.
      if (statSync(this.path, { throwIfNoEntry: false })?.isFile() === false)
        throw new Error('it is not a file')
      this.#file = openSync(this.path, 'a', 0o600)
    } catch (error) {
      throw new UsageError(`the transcript ${path} cannot be written: ${(error as Error).message}`)
    }
  }

  /** @param at milliseconds since the epoch. */
  add(shown: string, at: number): void {
    if (this.#ended) return
    const time = formatTime({ at, now: 0 })
    const lines = withoutStyles(shown).split('\n')
    const bytes = Buffer.from(lines.map((line) => `${time} ${visible(line)}\n`).join(''))
    this.#leftBytes -= bytes.length
    try {
      if (this.#leftBytes < 0) throw new Error('it is full')
      writeSync(this.#file, bytes)
    } catch (error) {
      this.#ended = true
      this.#failed(`the transcript ${this.path} ends here: ${(error as Error).message}`)
    }
  }

  close(): void {
    this.#ended = true
    closeSync(this.#file)
  }
}
