// The node API in a browser tab. The server runs the real node, so methods that change something
// return promises.

import { EventEmitter } from 'eventemitter3'
import { toBase64 } from '../../protocol/base/base64.ts'
import { matches } from '../../protocol/base/glob-patterns.ts'
import { isBytes, type Path, toPlainData } from '../../protocol/base/plain-data.ts'
import type { Peer } from '../../protocol/peers/peer/peer-record.ts'
import type { PeerValue } from '../../protocol/values/peer-values.ts'
import type { Content } from '../../src/base/message-content.ts'
import { refuseUnknownOptions } from '../../src/base/unknown-options.ts'
import { createWarning } from '../../src/base/warn.ts'
import { NetworkError, TimeoutError, UsageError } from '../../src/errors.ts'
import { CallError } from '../../src/libraries/services/errors.ts'
import { EventStream } from '../../src/node/events/event-stream.ts'
import type {
  HeardEvent,
  LyreEvent,
  LyreEvents,
  OverrunEvent,
} from '../../src/node/events/events.ts'
import type { ValueOptions } from '../../src/node/values/values.ts'
import type { CallStep } from '../shared/call-steps.ts'
import type { TabLine } from '../shared/tab-protocol.ts'
import { Connection } from './connection.ts'
import { PeerBook } from './peer-table.ts'
import { replyWithin } from './reply-timeouts.ts'
import { callsOf, TabCalls } from './tab-calls.ts'

const STREAM_LIMITS = { eventsMax: 10_000, eventBytesMax: 33_554_432 }
/** How long stop() waits for earlier commands. */
const LINGER_MS = 3_000

/** The name, headers and groups with which a tab joins. */
export interface JoinOptions {
  /** Default: the first six digits of its uuid. */
  readonly name?: string | undefined
  readonly headers?: Readonly<Record<string, string>> | undefined
  readonly groups?: readonly string[] | undefined
  /** Reloads the page when the server has a new version of it, and nobody is editing. */
  readonly reload?: boolean | undefined
}

/** Whether a tab reaches its server. */
export interface ConnectionState {
  readonly isConnected: boolean
  /** Why the server has refused the tab for good. */
  readonly refusal: string | undefined
}

/** The events of a node, plus `overrun`, `connection` and `outdated`. */
export type BrowserEvents = Omit<LyreEvents, 'start'> & {
  /** A message was too large for a tab. */
  overrun: (event: OverrunEvent) => void
  /**
   * The connection to the server broke or came back. With a `refusal`, it stays broken and the node
   * stops.
   */
  connection: (event: ConnectionState) => void
  /** The server has a new version of this page. */
  outdated: () => void
}

/** The result of join(), also out of Vue's `ref()`, whose type drops the private members. */
export type JoinedTab = Pick<BrowserLyre, keyof BrowserLyre>

/** Gives the maps of a tab access to its connection, so that they can send their own commands. */
export const requestsOf = new WeakMap<JoinedTab, Connection['request']>()

/** Create it with join(). */
export class BrowserLyre extends EventEmitter<BrowserEvents> {
  readonly #options: JoinOptions
  readonly #connection: Connection
  readonly #peerTable = new PeerBook(() => this.#connection.clock.now())
  readonly #calls = new TabCalls(
    (command) => this.#connection.request(command),
    () => this.#started.then(() => this.#connection.clock.now()),
  )
  readonly #streams = new Set<EventStream>()
  #hasWarnedOfSlowLoop = false
  /** The groups and values, kept to restore them when the tab rejoins after a long sleep. */
  readonly #groups: Set<string>
  readonly #values = new Map<string, () => TabLine>()
  #self: Pick<Peer, 'uuid' | 'name' | 'device'> & { isReadOnly: boolean } = {
    uuid: '',
    name: '',
    isReadOnly: false,
  }
  /** Events from the server, buffered until the caller of join() has added its handlers. */
  #early: TabLine[] | undefined = []
  #state: ConnectionState = { isConnected: true, refusal: undefined }
  /** Resolves when the server has started the current node of this tab. */
  #started: Promise<unknown> = Promise.resolve()
  /** Present while the server has no node for this tab, after it has dropped one. */
  #rejoining: Promise<void> | undefined
  #stopped: Promise<void> | undefined

  private constructor(options: JoinOptions) {
    super()
    this.#options = options
    this.#groups = new Set(options.groups)
    callsOf.set(this, this.#calls)
    requestsOf.set(this, (command, isBackground) => this.#connection.request(command, isBackground))
    this.#connection = new Connection({
      line: (line) => this.#early?.push(line) ?? this.#read(line),
      forgotten: (error) => this.#rejoin(error),
      status: (isConnected, refusal) => this.#setStatus(isConnected && !this.#rejoining, refusal),
    })
  }

  /**
   * Makes this tab a peer.
   * @throws UsageError if an option is wrong, or if the server refuses.
   */
  static async join(options: JoinOptions = {}): Promise<BrowserLyre> {
    if (typeof options !== 'object' || !Array.isArray(options.groups ?? [])) {
      throw new UsageError("join() takes options such as { name: 'ada', groups: ['CHAT'] }")
    }
    if (typeof location === 'undefined') {
      throw new UsageError(
        "join() needs a browser: call it in useEffect() or onMounted(), or use startLyre() of 'lyre' on a server",
      )
    }
    refuseUnknownOptions('join()', options, {
      name: true,
      headers: true,
      groups: true,
      reload: true,
    })
    const lyre = new BrowserLyre(options)
    try {
      await lyre.#start().catch((error) => lyre.#awaitRejoin(error))
    } catch (error) {
      await lyre.stop()
      throw error
    }
    setTimeout(() => lyre.#readEarly())
    return lyre
  }

  /** The uuid changes when the tab rejoins after its peers have expired it. */
  get uuid(): string {
    return this.#self.uuid
  }

  get name(): string {
    return this.#self.name
  }

  /** The machine of the server, with `via: 'tab'`. Undefined unless it is in a list of devices. */
  get device(): Peer['device'] {
    return this.#self.device
  }

  /** Whether the server refuses to send, set, call and serve for this tab. */
  get isReadOnly(): boolean {
    return this.#self.isReadOnly
  }

  /** The current state of the connection. A tab that has stopped is not connected. */
  get connection(): ConnectionState {
    return this.#state
  }

  async join(group: string): Promise<void> {
    await this.#requestWithRetry({ join: group })
    this.#groups.add(group)
  }

  async leave(group: string): Promise<void> {
    await this.#requestWithRetry({ leave: group })
    this.#groups.delete(group)
  }

  /**
   * Sends to all peers in a group. Await it in a loop.
   * @returns for how many peers it was queued.
   */
  shout(group: string, content: Content): Promise<number> {
    return this.#send({ shout: group }, content)
  }

  /**
   * Sends to a peer, its uuid or its unique name.
   * @returns 1, or 0 if it is not here.
   */
  whisper(peer: Peer | string, content: Content): Promise<number> {
    return this.#send({ whisper: typeof peer === 'string' ? peer : peer.uuid }, content)
  }

  /** Publishes a live value: JSON data or a Uint8Array. Undefined deletes it. */
  async set(key: string, value: unknown, options: ValueOptions = {}): Promise<void> {
    const command = { ...options, set: key, value: valueToJson(value) }
    const setAt = performance.now()
    const aged = (): TabLine => ({
      ...command,
      ageMs: Math.round(Number(command.ageMs ?? 0) + performance.now() - setAt),
    })
    await this.#requestWithRetry(command, aged)
    if (value === undefined) this.#values.delete(key)
    else this.#values.set(key, aged)
  }

  /** The values that peers have published with set(): the values of `key`, or all. */
  values(key?: string): PeerValue[] {
    return this.#peerTable.values().filter((each) => key === undefined || matches(key, each.key))
  }

  peers(): Peer[] {
    return [...this.#peerTable.peers.values()]
  }

  peer(uuid: string): Peer | undefined {
    return this.#peerTable.peers.get(uuid)
  }

  peersByName(name: string): Peer[] {
    return this.peers().filter((peer) => peer.name === name)
  }

  peersInGroup(group: string): Peer[] {
    return this.peers().filter(({ groups }) => groups.includes(group))
  }

  ownGroups(): string[] {
    return [...this.#groups]
  }

  /**
   * Waits until at least `count` peers are here, or in `group`.
   * @throws TimeoutError after `timeoutMs`.
   */
  async waitForPeers(
    count: number,
    options: { readonly group?: string; readonly timeoutMs?: number } = {},
  ): Promise<Peer[]> {
    const reply = this.#requestWithRetry<{ peers: Peer[] }>({
      ...options,
      waitForPeers: count,
    })
    const { peers } = await replyWithin(reply, options.timeoutMs, (text) => new TimeoutError(text))
    this.#readEarly()
    return peers
  }

  /**
   * All events from now on, for `for await`. The loop ends after `stop`, or when the signal is
   * aborted.
   */
  events(
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): AsyncIterableIterator<LyreEvent | OverrunEvent> {
    refuseUnknownOptions('events()', options, { signal: true })
    const { signal } = options
    const stream = new EventStream(
      STREAM_LIMITS,
      undefined,
      (ended) => this.#streams.delete(ended),
      () => this.#warnOfSlowLoop(),
    )
    this.#streams.add(stream)
    signal?.addEventListener('abort', () => stream.end())
    if (signal?.aborted || this.#stopped) stream.end()
    return stream
  }

  /** Warns in a later turn, so that no handler interrupts the event that did not fit. */
  #warnOfSlowLoop(): void {
    if (this.#hasWarnedOfSlowLoop) return
    this.#hasWarnedOfSlowLoop = true

    const text =
      'a loop over events() reads too slowly, and has missed events. Move slow work out of the ' +
      'loop. If you no longer read the events, abort their signal'
    const warning = createWarning('events-missed', text)
    setTimeout(() => {
      if (!this.emit('warning', warning)) console.warn(`lyre: ${text}`)
    })
  }

  /** Sends pending commands, and leaves the network. Closing the tab also leaves it. */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop()
    return this.#stopped
  }

  async #stop(): Promise<void> {
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, LINGER_MS)
      void this.#connection.settled().then(() => resolve(clearTimeout(timer)))
    })
    this.#calls.bridge.reset(
      new CallError('stop', 'this node stopped before the call was answered'),
    )
    await this.#connection.close()
    this.#state = { ...this.#state, isConnected: false }
    for (const line of this.#peerTable.exitLines('stop')) this.#read(line)
    this.#emitEvent({ type: 'stop' })
    for (const stream of this.#streams) stream.end()
  }

  async #start(): Promise<void> {
    const { name = this.name || undefined, headers } = this.#options
    const started = this.#connection.request<Peer & { isReadOnly: boolean; now?: number }>({
      start: { name, headers },
    })
    // The first heartbeat can be a second old, because tabs share their stream.
    this.#started = started.then(({ now = 0 }) => this.#connection.clock.sample(now))
    const commands = [
      ...this.ownGroups().map((join) => ({ join })),
      ...Array.from(this.#values.values(), (aged) => aged()),
    ]
    const restored = commands.map((command) => this.#connection.request(command))
    this.#calls.services?.announceAll()
    const [self] = await Promise.all([started, this.#started, ...restored])
    this.#self = self
  }

  /** Starts a new node for this tab, after the server has dropped the old one. */
  #rejoin(error: Error): void {
    if (this.#stopped) return
    this.#readEarly()
    this.#calls.bridge.reset(error)
    this.#rejoining = this.#start().then(() => {
      this.#rejoining = undefined
      this.#setStatus(true, undefined)
    })
    this.#rejoining.catch(
      ({ message }: Error) => message === error.message || this.#setStatus(false, message),
    )
    for (const line of this.#peerTable.exitLines('link')) this.#read(line)
  }

  /** The server may restart while join() waits for it. */
  async #awaitRejoin(error: unknown, failed?: Promise<void>): Promise<void> {
    const next = this.#rejoining
    if (next === failed) throw error
    this.#early ??= []
    await next?.catch((later) => this.#awaitRejoin(later, next))
  }

  #setStatus(isConnected: boolean, refusal: string | undefined): void {
    if (refusal !== undefined) void this.stop()
    else if (isConnected === this.#state.isConnected || this.#stopped) return
    this.#state = { isConnected, refusal }
    this.emit('connection', { isConnected, refusal })
  }

  /** Sends an idempotent command, and retries it on the replacement node after a NetworkError. */
  async #requestWithRetry<Result>(
    command: TabLine,
    again = (): TabLine => command,
  ): Promise<Result> {
    for (let attempt = command; ; attempt = again()) {
      try {
        return await this.#connection.request(attempt)
      } catch (error) {
        if (!(error instanceof NetworkError)) throw error
      }
    }
  }

  async #send(command: TabLine, content: Content): Promise<number> {
    const reply = this.#connection.request<{ count: number }>({
      ...command,
      content: [content].flat().map(toJson),
    })
    return (await reply).count
  }

  #readEarly(): void {
    const lines = this.#early ?? []
    this.#early = undefined
    for (const line of lines) this.#read(line)
  }

  #read(line: TabLine): void {
    const { call } = line
    const event = call === undefined ? this.#peerTable.read(line) : undefined
    if (call !== undefined) this.#calls.bridge.handleStep(call as CallStep)
    if (event !== undefined) this.#emitEvent(event)
  }

  #emitEvent(event: LyreEvent | HeardEvent): void {
    try {
      if (event.type !== 'heard') for (const stream of this.#streams) stream.push(event)
      this.emit(event.type, event as never)
    } catch (error) {
      reportError(error)
    }
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'BrowserLyre'
  }
}

function toJson(value: unknown): unknown {
  return value instanceof Uint8Array ? { base64: toBase64(value) } : value
}

/**
 * Makes a copy, because the value is published again after a long sleep.
 * @throws UsageError if JSON would lose a part of it.
 */
export function valueToJson(value: unknown, dates?: Path[]): unknown {
  // It deletes a value.
  if (value === undefined) return undefined
  if (typeof value === 'object' && value !== null && isBytes(value))
    return { base64: toBase64(value) }
  try {
    return toPlainData(
      value,
      () => {
        throw new TypeError('it has bytes inside')
      },
      dates,
    )
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause)
    throw new UsageError(`a value is a Uint8Array, or JSON data without one: ${why}`)
  }
}
