// Asks for the sudo password. The password of one machine is tried on the next, because a fleet
// usually shares one password.

import { createInterface } from 'node:readline'
import { Writable } from 'node:stream'
import type { ReadStream } from 'node:tty'
import type { ProcessIo } from '../../shared/process-io.ts'
import { Prompts } from '../../terminal/prompts.ts'

/** The passwords of one command. Without a terminal, they are the lines of standard input. */
export class Passwords {
  readonly #io: ProcessIo
  #prompts: Prompts | undefined
  #last: string | undefined

  constructor(io: ProcessIo) {
    this.#io = io
  }

  /**
   * @param attempt 1, and one more after each wrong password for this host.
   * @throws Error if there is no answer.
   */
  async ask(host: string, attempt: number): Promise<string> {
    if (attempt === 1 && this.#last !== undefined) return this.#last
    const { input, signal } = this.#io
    const question = `${attempt === 1 ? '' : 'That password is wrong. '}Password for sudo on ${host}: `
    if ((input as Partial<ReadStream>).isTTY) this.#last = await this.#askHidden(question)
    else {
      this.#prompts ??= new Prompts(this.#io, signal)
      this.#last = await this.#prompts.ask(question).catch(() => {
        throw new Error(
          'sudo needs a password: run this in a terminal, or write the right one to standard input',
        )
      })
    }
    return this.#last
  }

  close(): void {
    this.#prompts?.close()
  }

  /**
   * Prompts without echo. Releases the terminal afterwards, because ssh may prompt for the next
   * machine.
   */
  async #askHidden(question: string): Promise<string> {
    const { input, errors, signal } = this.#io
    const output = new Writable({ write: (_chunk, _encoding, done) => done() })
    const lines = createInterface({ input, output, terminal: true, historySize: 0, signal })
    lines.on('SIGINT', () => process.kill(process.pid, 'SIGINT'))
    errors.write(question)
    const { value, done } = await lines[Symbol.asyncIterator]().next()
    lines.close()
    errors.write('\n')
    if (done) throw new Error('no password was typed')
    return value
  }
}
