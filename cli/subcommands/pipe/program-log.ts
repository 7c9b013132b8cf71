// The standard error of `lyre pipe -- COMMAND`. It shows what a person would otherwise never see,
// because the program's output goes to the node, and the program may ignore the node's events.

import type { Writable } from 'node:stream'
import type { JsonLine } from '../../../json/event-lines.ts'
import { asBuffer } from '../../../json/json-reader.ts'
import { uncoloured } from '../../../json/strip-ansi.ts'
import { hideSecrets } from '../../../src/index.ts'
import { OWN_WARNINGS } from '../../shared/subcommand-runner.ts'
import { sanitize } from '../../terminal/control-characters.ts'
import { Output } from '../../terminal/output.ts'
import type { Lines } from './connection.ts'

/** The quote tells a command from a dictionary that Python has printed. */
const COMMAND_START = /^\s*\{\s*"/
const START_BYTES = 256

export class ProgramLog {
  readonly #output: Output
  #hasExplained = false

  constructor(errors: Writable) {
    this.#output = new Output(errors, () => {}, errors)
  }

  warn(text: string): void {
    this.#output.write(`lyre: ${sanitize(hideSecrets(text))}\n`)
  }

  /** Shows an event if it is about a wrong command, or about a fault of the node itself. */
  handleEvent({ event, code, text, message, line }: JsonLine): void {
    if (event === 'error') this.warn(line === undefined ? `${message}` : `${message}: ${line}`)
    else if (event === 'warning' && OWN_WARNINGS.includes(`${code}`)) this.warn(`${text}`)
  }

  /** Yields the commands among the lines, and shows the others. */
  async *commandsOf(lines: Lines): Lines {
    for await (const batch of lines) {
      const commands: typeof batch = []
      for (const line of batch) {
        const bytes = asBuffer(line instanceof Uint8Array ? line : line.bytes)
        if (COMMAND_START.test(bytes.toString('latin1', 0, START_BYTES))) commands.push(line)
        else if (bytes.length > 0) this.#show(bytes.toString())
      }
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
