// The node of a tab. It is a whole ZRE node in the network of the node that serves the page.

import { setMaxListeners } from 'node:events'
import { BROWSER_HEADER } from '../../../protocol/zre/zre.ts'
import {
  type HeardEvent,
  type Lyre,
  type LyreEvent,
  type LyreOptions,
  NetworkError,
  UsageError,
} from '../../../src/index.ts'
import type { Command } from '../../../src/json-lines/command-schemas.ts'
import { type CommandReply, runCommand } from '../../../src/json-lines/commands.ts'
import { bytesToJson } from '../../../src/json-lines/data.ts'
import { bytesOfContent, eventToJson, identityOf } from '../../../src/json-lines/event-lines.ts'
import { longText } from '../../../src/json-lines/json-writer.ts'
import { pause } from '../../../src/libraries/kit.ts'
import { EVENT_TYPES } from '../../../src/node/events/events.ts'
import type { CallStep } from '../../shared/call-steps.ts'
import { BEAT_MS, READ_ONLY, type TabLine } from '../../shared/tab-protocol.ts'
import { SleepingHost } from './pausable-host.ts'
import { TabNodeCalls } from './tab-node-calls.ts'
import { ValueAges } from './value-ages.ts'

/** A tab gets an `overrun` in place of a longer message. */
const MESSAGE_BYTES_MAX = 16_777_216
/** Longer messages go as base64, because a text can be six times as long in JSON. */
const TEXT_BYTES_MAX = 1_048_576
/** Limited because each pending waitForPeers() adds work to every event. */
const WAITS_MAX = 256
/** The commands of a tab that can only read. It joins groups to get their shouts and values. */
const READING: readonly string[] = [
  'join',
  'leave',
  'values',
  'peers',
  'waitForPeers',
  'diagnostics',
  'withdraw',
]

/** Who a tab is, and what it may do. */
export interface TabNodeOptions extends Pick<LyreOptions, 'name' | 'headers'> {
  readonly isReadOnly: boolean
}

/** The channel on which a node sends to its tab. */
export interface TabNodeLines {
  send(line: TabLine): void
  /** Whether the server has the memory for a message of this size. */
  hasMemoryFor(bytes: number): boolean
}

/** Runs the commands of a tab, and sends it the events. */
export class TabNode {
  readonly #parent: Lyre
  readonly #lyre: Lyre
  readonly #host: SleepingHost
  readonly #ages: ValueAges
  readonly #calls: TabNodeCalls
  readonly #lines: TabNodeLines
  readonly #isReadOnly: boolean
  readonly #leaving = new AbortController()
  #waitCount = 0

  /** @throws UsageError if the name or a header is wrong. */
  constructor(parent: Lyre, { name, headers, isReadOnly }: TabNodeOptions, lines: TabNodeLines) {
    this.#isReadOnly = isReadOnly
    this.#parent = parent
    this.#lines = lines
    setMaxListeners(WAITS_MAX + 1, this.#leaving.signal)
    this.#host = new SleepingHost(parent.host)
    this.#ages = new ValueAges(parent)
    const identity = { name, headers: { ...headers, [BROWSER_HEADER]: parent.uuid } }
    this.#lyre = parent.createSibling({ ...identity, via: 'tab', host: this.#host.host })
    this.#calls = new TabNodeCalls(this.#lyre, parent.clock, (line) =>
      lines.send(withLongData(line)),
    )
    for (const type of EVENT_TYPES) this.#lyre.on(type, this.#forward, this)
    this.#lyre.on('heard', this.#forwardHeard, this)
  }

  async start(): Promise<TabLine> {
    await this.#startPatiently()
    const { endpoint, headers } = this.#lyre
    const now = this.#parent.clock.uptime()
    return { ...identityOf(this.#lyre), endpoint, headers, now, isReadOnly: this.#isReadOnly }
  }

  /** The server's WiFi may be down, and a tab on a wall has nobody who would try again. */
  async #startPatiently(): Promise<void> {
    const { signal } = this.#leaving
    for (;;) {
      try {
        await this.#lyre.start({ signal })
        return
      } catch (error) {
        const lacksAddress = error instanceof UsageError && error.resource?.type === 'interface'
        if (!(error instanceof NetworkError || lacksAddress) || signal.aborted) throw error
      }
      await pause(this.#parent.clock, BEAT_MS, signal)
    }
  }

  /**
   * Commands take effect in their order. For backpressure, the reply to a send waits until
   * congested queues drain.
   */
  run(command: Command): unknown {
    if (this.#isReadOnly && !READING.includes(command.type)) throw new UsageError(READ_ONLY)
    if (this.#calls.run(command.fields)) return undefined
    if (command.type === 'stop') throw new UsageError('a tab leaves with its last post')
    if (command.type === 'catchUp') return this.#catchUp()
    if (command.type === 'waitForPeers') return this.#waitForPeers(command)
    const reply = runCommand(this.#lyre, command, this.#leaving.signal)
    const {
      group,
      uuid: peer,
      count,
    } = (reply ?? {}) as { group?: string; uuid?: string; count?: number }
    if (count === undefined || !this.#lyre.congested({ group, peer })) return reply
    return this.#lyre.drained({ group, peer }).then(() => reply)
  }

  setAwake(isAwake: boolean): void {
    this.#ages.setAwake(isAwake)
    if (isAwake) this.#host.wake()
    else this.#host.sleep()
  }

  async stop(): Promise<void> {
    for (const type of EVENT_TYPES) this.#lyre.off(type, this.#forward, this)
    this.#lyre.off('heard', this.#forwardHeard, this)
    this.#leaving.abort()
    this.#calls.close()
    // Wakes the node only after stop() has begun. Otherwise it would reconnect to the peers that
    // have expired it.
    this.#parent.clock.defer(() => this.#host.wake())
    await this.#lyre.stop()
  }

  /** Resolves when the node has read what arrived while it was paused. */
  #catchUp(): Promise<void> {
    const { clock } = this.#parent
    // The node resumes its sockets in this turn of the event loop, and reads them in the next.
    return new Promise((resolve) => clock.defer(() => clock.defer(resolve)))
  }

  async #waitForPeers(command: Command): Promise<CommandReply> {
    if (this.#waitCount >= WAITS_MAX) {
      throw new UsageError(`${WAITS_MAX} calls of waitForPeers() are open: give them a timeoutMs`)
    }
    this.#waitCount++
    try {
      return await runCommand(this.#lyre, command, this.#leaving.signal)
    } finally {
      this.#waitCount--
    }
  }

  #forwardHeard({ peer }: HeardEvent): void {
    this.#lines.send({ event: 'heard', uuid: peer.uuid })
  }

  #forward(event: LyreEvent): void {
    const content = 'content' in event ? event.content : []
    const bytes = bytesOfContent(content)
    if (bytes > MESSAGE_BYTES_MAX || !this.#lines.hasMemoryFor(bytes)) {
      this.#lines.send({ event: 'overrun', count: 1 })
      return
    }
    let line = eventToJson(event, this.#lyre.clock.wall())
    if (bytes > TEXT_BYTES_MAX) {
      line = { ...line, content: content.map((frame) => bytesToJson(frame, true)) }
    }
    if (event.type === 'value') {
      const ageMs = this.#ages.of(event)
      line = { ...line, ageMs, setAt: Math.round(this.#parent.clock.uptime() - ageMs) }
    }
    this.#lines.send(line)
  }
}

/**
 * Turns long call data into bytes, because it is already JSON, and a second copy as a string may
 * not fit into the heap.
 */
function withLongData(line: TabLine): TabLine {
  const { call } = line as { readonly call: CallStep }
  if (call.data.length <= TEXT_BYTES_MAX && call.frames === undefined) return line
  const [data, ...frames] = [call.data, ...(call.frames ?? [])].map((text) =>
    longText(Buffer.from(text)),
  )
  return { call: { ...call, data, frames } }
}
