// Asks a person on the terminal, or reads the answers from standard input.

import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'
import type { ReadStream } from 'node:tty'
import { UsageError } from '../../src/index.ts'
import { type BadLine, readLines } from '../../src/json-lines/line-reader.ts'

/** Length limit for an answer. Valid answers are short codes and names. */
const ANSWER_BYTES_MAX = 4_096

/**
 * Questions with answers of one line. They go to standard error, because standard output is for
 * results.
 */
export class Prompts {
  /** Whether the input is a terminal, so that a question can be repeated. */
  readonly isPerson: boolean
  readonly #errors: Writable
  readonly #signal: AbortSignal
  readonly #batches: ReturnType<typeof readLines>
  readonly #close: () => void
  #lines: (string | BadLine)[] = []

  constructor(
    { input, errors }: { readonly input: Readable; readonly errors: Writable },
    signal: AbortSignal,
  ) {
    this.isPerson = (input as Partial<ReadStream>).isTTY === true
    this.#errors = errors
    this.#signal = signal
    // The terminal stays in cooked mode, so that Ctrl-C still raises SIGINT.
    this.#batches = readLines(input, ANSWER_BYTES_MAX)
    this.#close = () => input.destroy()
    signal.addEventListener('abort', this.#close)
  }

  /**
   * Asks a question, and returns the answer.
   * @throws UsageError if the input ends or is not text; the signal's reason on abort.
   */
  async ask(question: string): Promise<string> {
    this.#signal.throwIfAborted()
    if (this.isPerson) this.#errors.write(question)
    try {
      if (this.#lines.length === 0) this.#lines = (await this.#batches.next()).value ?? []
    } finally {
      this.#signal.throwIfAborted()
    }
    const line = this.#lines.shift()
    if (typeof line === 'string') return line.trim()
    throw new UsageError(line?.message ?? 'there was no answer')
  }

  /** Stops reading, so that the process can end. */
  close(): void {
    this.#signal.removeEventListener('abort', this.#close)
    this.#close()
  }
}

/**
 * Asks for yes or no, and releases the terminal afterwards, because ssh or sudo may ask next.
 * @param byDefault the meaning of any other answer. Without it, the question is repeated.
 * @returns undefined if the input is no terminal.
 * @throws the signal's reason on abort.
 */
export async function askYesOrNo(
  { input, errors }: { readonly input: Readable; readonly errors: Writable },
  question: string,
  signal: AbortSignal,
  byDefault?: false,
): Promise<boolean | undefined> {
  if (!(input as Partial<ReadStream>).isTTY) return undefined
  if (input.readableEnded) return byDefault
  const lines = createInterface({ input, terminal: false, signal })
  let answer: boolean | undefined = byDefault

  errors.write(`${question} (y/n) `)
  for await (const line of lines) {
    answer = /^(y|yes|n|no)$/.exec(line.trim().toLowerCase())?.[0].startsWith('y') ?? byDefault
    if (answer !== undefined) break
    errors.write('Type y or n: ')
  }
  lines.close()
  signal.throwIfAborted()
  return answer
}
