// The connection of a tab to its server. Commands and lines (replies and events) have sequence
// numbers, so that a failed request neither loses nor duplicates any.

import { jsonExcess, measureJson } from '../../protocol/base/json-size.ts'
import { NetworkError, UsageError } from '../../src/errors.ts'
import { type ErrorData, errorFromData } from '../shared/json-encoding.ts'
import {
  BEAT_MS,
  GOODBYE_PATH,
  POST_BYTES_MAX,
  POST_LENGTH_MAX,
  POST_PATH,
  SERVER_HEADER,
  type TabLine,
  type TabPost,
  TOKEN_HEADER,
} from '../shared/tab-protocol.ts'
import { SILENCE_MS, type StreamMessage } from './event-reader.ts'
import { listen } from './event-subscription.ts'
import { ServerClock } from './server-clock.ts'
import { findToken, handleTokenAccepted, handleTokenRefused, ROOT } from './server-url-and-token.ts'
import { checkServerVersion } from './server-version.ts'

const COMMANDS_MAX = 100_000
/**
 * The character limit for batching commands into a post. Posts double as heartbeats, and a closing
 * tab can send at most 64 KiB.
 */
const BATCH_LENGTH = 20_000
/**
 * Fewer characters of lines wait for the next post to confirm them. A post of their own would hold
 * up the next command. This is far below the server's mark, which also counts an overhead.
 */
const UNCONFIRMED_LENGTH_MAX = 8_192
/** The slowest expected upload rate. A slower post times out and is sent again. */
const CHARACTERS_PER_MS = 50
/**
 * A placeholder that keeps the sequence number of a command that cannot be sent. The server's error
 * reply to it is ignored.
 */
const NO_COMMAND = '0'
/** If all posts fail for this long, the tab counts as disconnected although events arrive. */
const FAILING_MS = 2 * BEAT_MS
/** The message with which open commands fail when the tab stops. */
export const HAS_LEFT = 'this tab has left: join() again'

export interface ConnectionHandlers {
  /** Called with each event, and each step of a service call, that the server sends. */
  line?(line: TabLine): void
  /** Called when the server no longer knows this tab. The connection then starts a new session. */
  forgotten?(error: Error): void
  /** @param refusal why the connection has ended for good. */
  status(isConnected: boolean, refusal: string | undefined): void
}

/** The state that belongs to one tab id at the server. */
class TabSession {
  readonly id = crypto.getRandomValues(new Uint32Array(6)).join('')
  /** The commands that the server has not confirmed, as JSON. */
  readonly commands: string[] = []
  readonly replies = new Map<
    unknown,
    { resolve(result: never): void; reject(error: Error): void }
  >()
  readonly clock = new ServerClock()
  first = 1
  seen = 0
  isNew = true
}

export class Connection {
  #token = findToken()
  readonly #handlers: ConnectionHandlers
  readonly #closing = new AbortController()
  #session = new TabSession()
  /** The id of the event stream, or empty while disconnected. */
  #stream = ''
  #attempt = 0
  #endListening = (): void => {}
  #timer: number | undefined
  #isPosting = false
  #isDue = false
  /** When the first post began that the server has not answered since. */
  #failingSince = Number.POSITIVE_INFINITY
  /** The characters that have arrived since the last post began. */
  #unconfirmedLength = 0
  readonly #open = new Set<Promise<unknown>>()

  constructor(handlers: ConnectionHandlers) {
    this.#handlers = handlers
    const { signal } = this.#closing
    addEventListener('pagehide', () => this.#sendGoodbye(), { signal })
    addEventListener('pageshow', ({ persisted }) => persisted && this.#beginAgain(), { signal })
    this.#listen()
  }

  /**
   * The server's clock. It is known from the first heartbeat on, and is reset with each session.
   */
  get clock(): ServerClock {
    return this.#session.clock
  }

  /**
   * Sends a command after all earlier commands.
   * @param isBackground if true, settled() does not wait for the reply.
   */
  request<Result>(command: TabLine, isBackground = false): Promise<Result> {
    const reply = new Promise<Result>((resolve, reject) => {
      this.#closing.signal.throwIfAborted()
      const { commands, replies, first } = this.#session
      const json = JSON.stringify(command)
      if (json.length > POST_LENGTH_MAX) {
        throw new UsageError(
          `a tab sends at most ${POST_LENGTH_MAX} characters at once, not ${json.length}`,
        )
      }
      // The server would refuse the whole post. The brackets add the two levels of nesting that a
      // post has.
      const size = measureJson(new TextEncoder().encode(`[[${json}]]`))
      const excess = jsonExcess(size, POST_BYTES_MAX)
      if (excess !== undefined) throw new UsageError(`a tab cannot send this: it has ${excess}`)
      if (replies.size >= COMMANDS_MAX) throw new UsageError('too many commands wait: await them')
      replies.set(first + commands.length, { resolve, reject })
      commands.push(json)
      void this.#post()
    })
    if (!isBackground) this.#open.add(reply)
    return reply.finally(() => this.#open.delete(reply))
  }

  /** Resolves when all commands so far have their replies. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.#open)
  }

  async close(reason: Error = new UsageError(HAS_LEFT)): Promise<void> {
    if (this.#closing.signal.aborted) return
    this.#closing.abort(reason)
    for (const { reject } of this.#session.replies.values()) reject(reason)
    this.#stopListening()
    await this.#fetch(this.#nextBatch(true), true).catch(() => {})
  }

  /**
   * Sends the last post by beacon and by fetch(): Firefox often drops a closing tab's fetch(), and
   * WebKit's beacon omits proxy logins.
   */
  #sendGoodbye(): void {
    this.#stopListening()
    const batch = this.#nextBatch(true)
    const body = this.#bodyOf(batch, { isLast: true, token: this.#token })
    navigator.sendBeacon(
      new URL(`.${GOODBYE_PATH}`, ROOT),
      new Blob([body], { type: 'application/json' }),
    )
    // The server refuses the duplicate post. A new tab sends only the beacon, because the server
    // would run its commands twice.
    if (!this.#session.isNew) this.#fetch(batch, true).catch(() => {})
  }

  #stopListening(): void {
    clearTimeout(this.#timer)
    this.#endListening()
    this.#stream = ''
  }

  #listen(): void {
    this.#stopListening()
    this.#attempt++
    this.#endListening = listen(this.#token, this.#session.id, (json) => {
      this.#unconfirmedLength += json.length
      this.#receive(JSON.parse(json))
    })
    this.#resetSilenceTimer()
  }

  /**
   * Reconnects after a long silence, because a phone may kill the shared worker without an error.
   */
  #resetSilenceTimer(): void {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => this.#listen(), 2 * SILENCE_MS)
  }

  #receive(message: StreamMessage): void {
    this.#resetSilenceTimer()
    const session = this.#session
    if ('stream' in message) {
      if (this.#stream === '') handleTokenAccepted(this.#token)
      this.#stream = message.stream
      session.clock.sample(message.now ?? 0)
      this.#handlers.status(performance.now() - this.#failingSince < FAILING_MS, undefined)
    } else if (!('tab' in message)) this.#handleStreamEnd(message.refusal)
    else if (message.number === session.seen + 1) {
      session.seen++
      session.isNew = false
      const { to, result, error } = message.line
      const reply = session.replies.get(to)
      session.replies.delete(to)
      if (to === undefined) this.#handlers.line?.(message.line)
      else if (error === undefined) reply?.resolve(result as never)
      else reply?.reject(errorFromData(error as ErrorData))

      // A line can make room for commands that the server has put off.
      const hasPutOff = !this.#isPosting && session.commands.length > 0
      if (!hasPutOff && this.#unconfirmedLength < UNCONFIRMED_LENGTH_MAX) return
    }
    void this.#post()
  }

  /** A wrong link may have left its token behind, on a page that never connected. */
  #handleStreamEnd(refusal: string | undefined): void {
    this.#failingSince = Number.POSITIVE_INFINITY
    const token = refusal === undefined ? undefined : handleTokenRefused(this.#token)
    if (token === undefined || !this.#session.isNew) this.#break(refusal)
    else {
      this.#token = token
      this.#listen()
    }
  }

  #break(refusal: string | undefined): void {
    this.#stream = ''
    if (refusal !== undefined) void this.close(new UsageError(refusal))
    this.#handlers.status(false, refusal)
  }

  #beginAgain(): void {
    const error = new NetworkError('the connection to the server was lost')
    for (const { reject } of this.#session.replies.values()) reject(error)
    this.#session = new TabSession()
    this.#listen()
    this.#handlers.forgotten?.(error)
  }

  /** Only one post is in flight at a time. If it fails, the next heartbeat retries it. */
  async #post(): Promise<void> {
    this.#isDue = true
    if (this.#isPosting) return
    this.#isPosting = true
    // Waits for a microtask, so that commands issued together share one post.
    await Promise.resolve()
    while (this.#isDue && this.#stream !== '') {
      this.#isDue = false
      const sentAt = performance.now()
      const isAnswered = await this.#exchange().catch(() => false)
      this.#failingSince = isAnswered
        ? Number.POSITIVE_INFINITY
        : Math.min(this.#failingSince, sentAt)
    }
    this.#isPosting = false
  }

  /** @returns whether the server itself has answered, and not only a proxy. */
  async #exchange(): Promise<boolean> {
    const session = this.#session
    const batch = this.#nextBatch(false)
    this.#unconfirmedLength = 0
    const response = await this.#fetch(batch, false)
    const text = await response.text()
    const versions = response.headers.get(SERVER_HEADER)
    if (session !== this.#session || this.#stream === '') return versions !== null

    const mismatch = versions && checkServerVersion(versions)
    if (mismatch) this.#break(mismatch)
    else if (response.status === 413) this.#dropLongest(batch)
    else if (versions === null) this.#break(undefined)
    else if (response.status === 410) this.#beginAgain()
    else if (!response.ok) this.#break([401, 403].includes(response.status) ? text : undefined)
    else {
      const { length } = session.commands.splice(0, Number(text) + 1 - session.first)
      session.first += length
      session.isNew = false
      const hasMoved = length > 0 || this.#unconfirmedLength > 0
      if (hasMoved && session.commands.length > 0) this.#isDue = true
    }
    return versions !== null
  }

  /**
   * Fails the longest command after a proxy has refused a post as too large. The other commands are
   * sent again.
   */
  #dropLongest(batch: readonly string[]): void {
    const { commands, replies, first } = this.#session
    const longest = batch.reduce((a, b) => (b.length > a.length ? b : a), NO_COMMAND)
    if (longest === NO_COMMAND) return
    const index = batch.indexOf(longest)
    commands[index] = NO_COMMAND
    const advice = 'send less, or raise its limit (client_max_body_size in nginx)'
    replies
      .get(first + index)
      ?.reject(new UsageError(`a proxy refuses ${longest.length} characters at once: ${advice}`))
    this.#isDue = true
  }

  #nextBatch(isLast: boolean): string[] {
    const batch: string[] = []
    let length = 0
    for (const json of this.#session.commands) {
      length += json.length + 1
      if (length > BATCH_LENGTH && (isLast || batch.length > 0)) break
      batch.push(json)
    }
    return batch
  }

  #bodyOf(batch: readonly string[], more: Pick<TabPost, 'isLast' | 'token'>): string {
    const { id: tab, first, seen, isNew } = this.#session
    const head: Omit<TabPost, 'commands'> = {
      tab,
      isNew,
      stream: this.#stream,
      attempt: this.#attempt,
      seen,
      first,
      ...more,
    }
    return `${JSON.stringify(head).slice(0, -1)},"commands":[${batch.join()}]}`
  }

  #fetch(batch: readonly string[], isLast: boolean): Promise<Response> {
    const body = this.#bodyOf(batch, { isLast })
    return fetch(new URL(`.${POST_PATH}`, ROOT), {
      method: 'POST',
      headers: { [TOKEN_HEADER]: this.#token },
      body,
      keepalive: isLast,
      signal: AbortSignal.timeout(SILENCE_MS + Math.ceil(body.length / CHARACTERS_PER_MS)),
    })
  }
}
