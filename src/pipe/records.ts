// The commands with which a program behind `lyre pipe` logs, and appends to feeds.
// The format is documented in docs/reference/pipe.md.

import { isRecord } from '../../protocol/base/plain-data.ts'
import { LOG_LEVELS, type LogFields, type LogLevel, type Lyre, UsageError } from '../index.ts'
import {
  ANY,
  type Command,
  DURATION,
  type Field,
  NAME,
  TEXT,
} from '../json-lines/command-schemas.ts'
import { type JsonLine, valueFromJson } from '../json-lines/event-lines.ts'
import { failureToJson } from '../json-lines/maps.ts'
import { MemoryLimit } from '../json-lines/memory-limit.ts'
import { handOver } from '../libraries/feeds/hand-over.ts'
import {
  type AppendOptions,
  type Feed,
  type FeedWaitOptions,
  openFeed,
} from '../libraries/feeds/index.ts'
import { levelOf } from '../node/log/foreign-levels.ts'
import { StreamBackpressure } from '../node/log/stream-backpressure.ts'
import type { ProgramOutput } from './outgoing-calls.ts'

/** The memory limit for appends that wait for the disk. */
const UNSAVED_BYTES_MAX = 4_194_304
/** The approximate memory overhead of such an append, in addition to its line. */
const APPEND_BYTES = 1_024

/** Takes no numbers, because languages disagree on them: 40 is an error only in Python. */
const LEVEL: Field = (value) => {
  const level = Number.isNaN(Number(value)) ? levelOf(value) : undefined
  if (level !== undefined) return level
  throw new UsageError(`level has to be one of ${Object.keys(LOG_LEVELS).join(', ')}`)
}
const FIELDS: Field = (value) => {
  if (isRecord(value)) return value
  throw new UsageError('fields has to be an object')
}

export const LOG_COMMANDS = {
  log: { needed: { log: TEXT }, optional: { level: LEVEL, fields: FIELDS } },
}
export const FEED_COMMANDS = {
  append: { needed: { append: NAME, value: ANY }, optional: { to: NAME, expiresMs: DURATION } },
  fetched: { needed: { fetched: NAME }, optional: { timeoutMs: DURATION } },
}

/**
 * Queues the record while the collectors are behind, because the node keeps only its latest ones.
 * @param chars the length of the command's line.
 */
export function log(
  lyre: Lyre,
  { log: text, level = 'info', fields }: JsonLine,
  chars: number,
): void {
  // The text is no format, because the program has filled in its values already.
  const write = (): void =>
    lyre.log(level as LogLevel, '%s', text, ...(fields === undefined ? [] : [fields as LogFields]))
  const backpressure = StreamBackpressure.of(lyre)
  if (backpressure === undefined) write()
  else backpressure.add({ chars, log: write })
}

/** Resolves when no record is queued any more. */
export async function logged(lyre: Lyre): Promise<void> {
  const backpressure = StreamBackpressure.of(lyre)
  if (backpressure?.isWaiting) await new Promise<void>((done) => backpressure.afterWait(done))
}

/** Each feed opens at its first command, and closes with the node. */
export class PipeFeeds {
  readonly #lyre: Lyre
  readonly #output: ProgramOutput
  readonly #signal: AbortSignal
  readonly #open = new Map<string, Feed>()
  readonly #unsaved = new MemoryLimit(UNSAVED_BYTES_MAX)
  #replied: Promise<void> = Promise.resolve()

  /** @param signal ends a wait for readers. */
  constructor(lyre: Lyre, output: ProgramOutput, signal: AbortSignal) {
    this.#lyre = lyre
    this.#output = output
    this.#signal = signal
  }

  /** Resolves when each append has its reply. Undefined if that is so already. */
  appended(): Promise<void> | undefined {
    return this.#unsaved.bytes > 0 ? this.#replied : undefined
  }

  /**
   * Waits while running readers or keepers fetch the entries. The rest waits in the state folder.
   */
  async handOver(): Promise<void> {
    await this.appended()
    const report = (error: unknown): void => {
      const line = { event: 'error', time: Date.now(), ...failureToJson(error) }
      this.#output.write(line, this.#output.replies)
    }
    const limits = { signal: this.#signal, leastMs: 0 }
    await Promise.all([...this.#open.values()].map((feed) => handOver(feed, limits).catch(report)))
  }

  /**
   * Begins an append without waiting for the earlier ones, so that they share a sync. The replies
   * keep their order.
   * @returns a promise if the next line has to wait.
   */
  append(command: Command, lineBytes: number): Promise<void> | undefined {
    const isOpen = this.#open.has(command.fields[command.type] as string)
    const reply = this.run(command)
    const bytes = lineBytes + APPEND_BYTES
    this.#unsaved.take(bytes)
    this.#replied = this.#replied.then(async () => {
      this.#output.write(await reply, this.#output.replies)
      this.#unsaved.give(bytes)
    })
    return isOpen ? this.#unsaved.ready() : this.#replied
  }

  /**
   * Executes one of FEED_COMMANDS.
   * @returns its reply, which has `error` if it has failed.
   */
  async run({ type, fields }: Command): Promise<JsonLine> {
    const name = fields[type] as string
    const head = { reply: type, feed: name }
    const { to, expiresMs, timeoutMs } = fields as AppendOptions & FeedWaitOptions
    const { value } = fields
    try {
      const feed = this.#open.get(name) ?? (await openFeed(this.#lyre, name))
      this.#open.set(name, feed)
      if (type === 'append')
        return { ...head, id: await feed.append(valueFromJson(value), { to, expiresMs }) }
      await feed.fetched({ timeoutMs, signal: this.#signal })
      return head
    } catch (error) {
      return { ...head, error: failureToJson(error) }
    }
  }
}
