// The node of a tab. It is a whole ZRE node in the network of the node that serves the page.

import { setMaxListeners } from 'node:events'
import { EVENT_TYPES } from '../../src/base/events.ts'
import {
  type LyreEvent,
  type LyreOptions,
  NetworkError,
  type Peer,
  UsageError,
} from '../../src/index.ts'
import { Lyre } from '../../src/node/lyre.ts'
import { origins } from '../../src/node/origins.ts'
import type { Settings } from '../../src/node/settings.ts'
import { type CommandReply, runCommand } from '../../src/pipe/commands.ts'
import { bytesToJson } from '../../src/pipe/data.ts'
import { bytesOfContent, eventToJson } from '../../src/pipe/json.ts'
import { longText } from '../../src/pipe/json-writer.ts'
import type { Command } from '../../src/pipe/shapes.ts'
import type { CallStep } from '../shared/call-bridge.ts'
import type { TabLine } from '../shared/exchange.ts'
import { GuestCalls } from './guest-calls.ts'
import { SleepingHost } from './sleeping-host.ts'

/** The header of nodes that stand for a tab. Its value is the uuid of the node that serves the page. */
export const BROWSER_HEADER = 'lyre-browser'

/** A tab gets an `overrun` in place of a longer message. */
const MESSAGE_BYTES_MAX = 16_777_216
/** Longer messages go as base64, because a text can be six times as long in JSON. */
const TEXT_BYTES_MAX = 1_048_576
/** Each waitForPeers() costs time at each event. */
const WAITS_MAX = 256

/** The way to a tab. */
export interface GuestLines {
  send(line: TabLine): void
  /** Whether the server has the memory for a message of this size. */
  hasRoomFor(bytes: number): boolean
}

/** Runs the commands of a tab, and sends it the events. */
export class Guest {
  readonly #parent: Lyre
  readonly #lyre: Lyre
  readonly #host: SleepingHost
  readonly #calls: GuestCalls
  readonly #lines: GuestLines
  readonly #leaving = new AbortController()
  /** Peers that the tab takes for evasive. No event says when that ends. */
  readonly #quiet = new Set<string>()
  #waitCount = 0

  /** @throws UsageError if the name or a header is wrong. */
  constructor(parent: Lyre, { name, headers }: LyreOptions, lines: GuestLines) {
    const { host, settings } = origins.get(parent)!
    this.#parent = parent
    this.#lines = lines
    setMaxListeners(WAITS_MAX + 1, this.#leaving.signal)
    this.#host = new SleepingHost(host)
    const identity = { name, headers: { ...headers, [BROWSER_HEADER]: parent.uuid } }
    this.#lyre = new Lyre({ ...networkOf(settings), ...identity }, this.#host.host)
    this.#calls = new GuestCalls(this.#lyre, (line) => lines.send(withLongData(line)))
    for (const type of EVENT_TYPES) this.#lyre.on(type, this.#forward, this)
  }

  async start(): Promise<TabLine> {
    if (this.#parent.endpoint === undefined) {
      throw new NetworkError('the node that serves this page is not started')
    }
    await this.#lyre.start({ signal: this.#leaving.signal })
    this.look()
    const { uuid, name, endpoint, headers } = this.#lyre
    return { uuid, name, endpoint, headers }
  }

  /** Call it regularly while the tab is awake. */
  look(): void {
    for (const uuid of this.#quiet) {
      if ((this.#lyre.peer(uuid)?.state ?? 'entered') !== 'entered') continue
      this.#quiet.delete(uuid)
      this.#lines.send({ event: 'heard', uuid })
    }
    if (this.#lyre.endpoint === undefined) return
    // The parent may have found its peers by seeds, gossip or multicast DNS.
    for (const peer of [this.#parent, ...this.#parent.peers()]) this.#meet(peer)
  }

  /** Commands take effect in their order. The reply to a message waits while the queues for it are long. */
  run(command: Command): unknown {
    if (this.#calls.run(command.fields)) return undefined
    if (command.verb === 'stop') throw new UsageError('a tab leaves with its last post')
    if (command.verb === 'waitForPeers') return this.#waitForPeers(command)
    const reply = runCommand(this.#lyre, command, this.#leaving.signal)
    const {
      group,
      uuid: peer,
      count,
    } = (reply ?? {}) as { group?: string; uuid?: string; count?: number }
    if (!count || !this.#lyre.congested({ group, peer })) return reply
    return this.#lyre.drained({ group, peer }).then(() => reply)
  }

  setAwake(isAwake: boolean): void {
    if (isAwake) this.#host.wake()
    else this.#host.sleep()
  }

  async stop(): Promise<void> {
    for (const type of EVENT_TYPES) this.#lyre.off(type, this.#forward, this)
    this.#leaving.abort()
    this.#calls.close()
    // It wakes after it began to stop. Otherwise it would greet the peers that have given it up.
    this.#parent.clock.defer(() => this.#host.wake())
    await this.#lyre.stop()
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

  #meet({ uuid, endpoint }: Peer | Lyre): void {
    if (endpoint === undefined || uuid === this.#lyre.uuid || this.#lyre.peer(uuid)) return
    try {
      this.#lyre.requirePeer({ uuid, endpoint })
    } catch (error) {
      // The node is still starting, or the peer has no usable endpoint.
      if (!(error instanceof UsageError)) throw error
    }
  }

  #forward(event: LyreEvent): void {
    if (event.type === 'evasive' || event.type === 'silent') this.#quiet.add(event.peer.uuid)
    const content = 'content' in event ? event.content : []
    const bytes = bytesOfContent(content)
    if (bytes > MESSAGE_BYTES_MAX || !this.#lines.hasRoomFor(bytes)) {
      this.#lines.send({ event: 'overrun', count: 1 })
      return
    }
    let line = eventToJson(event, this.#lyre.clock.wall())
    if (bytes > TEXT_BYTES_MAX) {
      line = { ...line, content: content.map((frame) => bytesToJson(frame, true)) }
    }
    if (event.type === 'value' && event.previous === undefined) {
      const known = this.#lyre.values(event.key).find(({ peer }) => peer.uuid === event.peer.uuid)
      line = { ...line, ageMs: known?.ageMs }
    }
    this.#lines.send(line)
  }
}

/** The data of a call is JSON already. A second copy of a long one may not fit into the heap. */
function withLongData(line: TabLine): TabLine {
  const { call } = line as { readonly call: CallStep }
  if (call.data.length <= TEXT_BYTES_MAX && call.frames === undefined) return line
  const [data, ...frames] = [call.data, ...(call.frames ?? [])].map((text) =>
    longText(Buffer.from(text)),
  )
  return { call: { ...call, data, frames } }
}

function networkOf(settings: Settings): LyreOptions {
  const { interfaces, ipv6, networkKey, beacon, beaconPort, beaconIntervalMs, mailboxPorts } =
    settings
  const { evasiveTimeoutMs, silentTimeoutMs, expiredTimeoutMs, limits } = settings
  return {
    ...{ ipv6, networkKey, beacon, beaconPort, beaconIntervalMs },
    ...{ evasiveTimeoutMs, silentTimeoutMs, expiredTimeoutMs, limits },
    interface: interfaces.length > 0 ? interfaces : undefined,
    // A single port is taken by the parent.
    mailboxPort: mailboxPorts.from < mailboxPorts.to ? mailboxPorts : undefined,
  }
}
