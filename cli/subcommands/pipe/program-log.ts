// The standard error of `lyre pipe -- COMMAND`. It shows what a person would otherwise never see,
// because the program's output goes to the node, and the program may ignore the node's events.

import type { Writable } from 'node:stream'
import { BoundedCache } from '../../../src/base/bounded-cache.ts'
import { sanitize } from '../../../src/base/wording.ts'
import { hideSecrets } from '../../../src/index.ts'
import { formatLine, type JsonLine } from '../../../src/json-lines/event-lines.ts'
import { asBuffer } from '../../../src/json-lines/json-reader.ts'
import { uncoloured } from '../../../src/json-lines/strip-ansi.ts'
import { OWN_WARNINGS } from '../../shared/subcommand-runner.ts'
import { Output } from '../../terminal/output.ts'
import type { Lines } from './connection.ts'

/** The quote tells a command from a dictionary that Python has printed. */
const COMMAND_START = /^\s*\{\s*"/
const START_BYTES = 256
/** The same failure is shown once in this time, because a program may repeat a command for ever. */
const QUIET_MS = 60_000
const QUIET_FAILURES_MAX = 64

export class ProgramLog {
  readonly #output: Output
  readonly #quietUntil = new BoundedCache<string, number>(QUIET_FAILURES_MAX)
  /** A program that has read this line has also read those of all earlier failures. */
  #lastFailure: string | undefined
  #hasUnreadFailure = false
  #hasExplained = false

  constructor(errors: Writable) {
    this.#output = new Output(errors, () => {}, errors)
  }

  warn(text: string): void {
    this.#output.write(`lyre: ${sanitize(hideSecrets(text))}\n`)
  }

  /** Whether a command has failed, and the program cannot know it. */
  get hasUnreadFailure(): boolean {
    return this.#hasUnreadFailure
  }

  /** Shows a line if it is about a failed command, or about a fault of the node itself. */
  handleLine(line: JsonLine, isDropped: boolean): void {
    const { event, code, text } = line
    if (event === 'warning' && OWN_WARNINGS.includes(`${code}`)) this.warn(`${text}`)
    const failure = failureOf(line)
    if (failure === undefined) return
    this.#lastFailure = formatLine(line)
    this.#hasUnreadFailure ||= isDropped

    const now = performance.now()
    if (now < (this.#quietUntil.get(failure) ?? 0)) return
    this.#quietUntil.set(failure, now + QUIET_MS)
    this.warn(failure)
  }

  handleUnread(bytes: Buffer): void {
    this.#hasUnreadFailure ||= this.#lastFailure !== undefined && bytes.includes(this.#lastFailure)
  }

  /** Yields the commands among the lines, and shows the others. */
  async *commandsOf(lines: Lines, onCommand: () => void): Lines {
    for await (const batch of lines) {
      const commands: typeof batch = []
      for (const line of batch) {
        const bytes = asBuffer(line instanceof Uint8Array ? line : line.bytes)
        if (COMMAND_START.test(bytes.toString('latin1', 0, START_BYTES))) commands.push(line)
        else if (bytes.length > 0) this.#show(bytes.toString())
      }
      if (commands.length > 0) onCommand()
      yield commands
      await this.#output.ready()
    }
  }

  #show(text: string): void {
    this.#output.write(`${uncoloured(text)}\n`)
    if (this.#hasExplained || !text.includes('{')) return
    this.#hasExplained = true
    this.warn(
      'lines like this are only shown; a command is JSON on a line of its own, such as {"join":"CHAT"}',
    )
  }
}

/** A shout to an empty group is no failure, nor is a call that the program has cancelled. */
function failureOf({
  event,
  message,
  line,
  reply,
  error,
  to,
  count,
}: JsonLine): string | undefined {
  if (event === 'error') return line === undefined ? `${message}` : `${message}: ${line}`
  if (reply === 'whisper' && count === 0) return `whisper failed: ${to} is not here`
  if (reply === undefined || error === undefined) return undefined
  const { code, message: reason } = error as JsonLine
  return code === 'cancelled' ? undefined : `${reply} failed: ${reason}`
}
