// Keeps what is typed in a file for later sessions. Each entry is a line of JSON, because an entry
// can have line feeds.

import { isUtf8 } from 'node:buffer'
import { appendFileSync, chmodSync, readFileSync, statSync } from 'node:fs'
import { resolve } from 'node:path'
import { decodeText } from '../../../src/base/text-encoding.ts'
import { savePrivateFile, UsageError } from '../../../src/index.ts'
import { HISTORY_LINES_MAX } from '../../terminal/line-editor.ts'

/** A larger file is not a history. */
const FILE_BYTES_MAX = 64_000_000
/** The file may exceed HISTORY_LINES_MAX by this many lines before it is trimmed. */
const SPARE_LINES = 100
const PRIVATE = { mode: 0o600 }

/**
 * A history file. Call close() at the end. It is opened for each entry, because another session may
 * have replaced it.
 */
export class InputHistory {
  readonly #path: string
  readonly #failed: (message: string) => void
  #lines: string[]
  /** Lines in the file. */
  #lineCount: number
  #broken = false

  /**
   * Opens the file, or creates it so that only its owner can read it.
   * @param failed called if the end of the file is damaged, and once if the file cannot be written
   *   later.
   * @throws UsageError if the file cannot be used, or was written by another program. It is not
   *   changed then.
   */
  constructor(path: string, failed: (message: string) => void) {
    this.#path = resolve(path)
    this.#failed = failed
    try {
      const status = statSync(path, { throwIfNoEntry: false })
      if (status?.isFile() === false) throw new Error('it is not a file')
      if ((status?.size ?? 0) > FILE_BYTES_MAX) throw new Error('it is too large to be a history')
      appendFileSync(path, '', PRIVATE)
      const bytes = readFileSync(path)
      const { lines, isCut } = parse(bytes)
      chmodSync(path, PRIVATE.mode)
      this.#lines = lines
      this.#lineCount = lines.length
      // Rewrite the file if it differs, as when an editor saved it in another encoding: UTF-8 lines
      // cannot be appended to that.
      if (!bytes.equals(Buffer.from(format(lines)))) this.#rewrite()
      if (isCut) failed(`the damaged last line of ${path} was left out`)
    } catch (error) {
      const { message } = error as Error
      throw new UsageError(`the history file ${path} cannot be used: ${message}`)
    }
  }

  /** Oldest first. */
  get lines(): readonly string[] {
    return this.#lines
  }

  add(line: string): void {
    if (line.trim() === '' || this.#lines.at(-1) === line) return
    this.#lines.push(line)
    if (this.#lines.length > HISTORY_LINES_MAX) this.#lines.shift()
    this.#try(() => {
      appendFileSync(this.#path, format([line]), PRIVATE)
      if (++this.#lineCount > HISTORY_LINES_MAX + SPARE_LINES) this.#trim()
    })
  }

  close(): void {
    this.#try(() => {
      if (this.#lineCount > HISTORY_LINES_MAX) this.#trim()
    })
  }

  #try(write: () => void): void {
    if (this.#broken) return
    try {
      write()
    } catch (error) {
      this.#broken = true
      this.#failed(`${this.#path} cannot be written: ${(error as Error).message}`)
    }
  }

  /**
   * Trims the file to its newest lines. It is read again first, because other sessions may have
   * added lines.
   */
  #trim(): void {
    this.#lines = parse(readFileSync(this.#path)).lines
    this.#rewrite()
  }

  #rewrite(): void {
    savePrivateFile(this.#path, format(this.#lines))
    this.#lineCount = this.#lines.length
  }
}

function format(lines: readonly string[]): string {
  return lines.map((line) => `${JSON.stringify(line)}\n`).join('')
}

/**
 * Reads the newest lines. A full disk or a power failure leaves an incomplete last line, or zeros.
 * @throws Error if another program wrote a line.
 */
function parse(bytes: Buffer): { readonly lines: string[]; readonly isCut: boolean } {
  const whole = withoutDamage(bytes)
  const text = decodeText(whole, 'it')
  const lines: string[] = []
  let isCut = whole.length < bytes.length
  for (const { 0: line, index } of text.matchAll(/[^\s][^\r\n]*/g)) {
    const entry = line.startsWith('"') ? parseLine(line) : undefined
    if (entry === undefined) {
      isCut = line.startsWith('"') && index + line.length === text.length
      if (!isCut) throw new Error(`its line ${lineAt(text, index)} was not written by lyre chat`)
    } else if (entry !== '' && lines.push(entry) >= 2 * HISTORY_LINES_MAX) {
      lines.splice(0, HISTORY_LINES_MAX)
    }
  }
  return { lines: lines.slice(-HISTORY_LINES_MAX), isCut }
}

/**
 * Drops a last line that has zero bytes or a cut character, but only in a file that we wrote: a
 * UTF-16 file has zeros throughout.
 */
function withoutDamage(bytes: Buffer): Buffer {
  const isOurs = (bytes[0] === 0x22 && bytes[1] !== 0) || bytes.every((byte) => byte === 0)
  const end = bytes.lastIndexOf('\n') + 1
  const last = bytes.subarray(end)
  return isOurs && (last.includes(0) || !isUtf8(last)) ? bytes.subarray(0, end) : bytes
}

function lineAt(text: string, index: number): number {
  let number = 1
  for (let at = 0; at < index; at++) if (text[at] === '\n') number++
  return number
}

function parseLine(line: string): string | undefined {
  try {
    const entry: unknown = JSON.parse(line)
    return typeof entry === 'string' ? entry : undefined
  } catch {
    return undefined
  }
}
