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
import {
  type AppendOptions,
  type Feed,
  type FeedWaitOptions,
  openFeed,
} from '../libraries/feeds/index.ts'

const LEVEL: Field = (value) => {
  if (typeof value === 'string' && Object.hasOwn(LOG_LEVELS, value)) return value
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

export function log(lyre: Lyre, { log: text, level = 'info', fields }: JsonLine): void {
  // The text is no format, because the program has filled in its values already.
  lyre.log(level as LogLevel, '%s', text, ...(fields === undefined ? [] : [fields as LogFields]))
}

/** Each feed opens at its first command, and closes with the node. */
export class PipeFeeds {
  readonly #lyre: Lyre
  readonly #signal: AbortSignal
  readonly #open = new Map<string, Feed>()

  /** @param signal ends a wait for readers. */
  constructor(lyre: Lyre, signal: AbortSignal) {
    this.#lyre = lyre
    this.#signal = signal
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
