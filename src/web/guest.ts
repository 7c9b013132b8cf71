// The node of a tab. It is a whole ZRE node in the network of the node that serves the page.

import { type LyreEvent, type LyreOptions, NetworkError, type Peer, UsageError } from '../index.ts'
import { EVENT_TYPES } from '../node/events.ts'
import { Lyre } from '../node/lyre.ts'
import { origins } from '../node/origins.ts'
import type { Settings } from '../node/settings.ts'
import { runCommand } from '../pipe/commands.ts'
import { eventToJson } from '../pipe/json.ts'
import { GuestCalls } from './guest-calls.ts'
import type { TabLine } from './shared/exchange.ts'
import { SleepingHost } from './sleeping-host.ts'

/** The header of nodes that stand for a tab. Its value is the uuid of the node that serves the page. */
export const BROWSER_HEADER = 'lyre-browser'

/** As JSON, a message can be six times as long. */
const MESSAGE_BYTES_MAX = 16_777_216

/** Runs the commands of a tab, and sends it the events. */
export class Guest {
  readonly #parent: Lyre
  readonly #lyre: Lyre
  readonly #host: SleepingHost
  readonly #calls: GuestCalls
  readonly #send: (line: TabLine) => void
  readonly #leaving = new AbortController()
  /** Peers that the tab takes for evasive. No event says when that ends. */
  readonly #quiet = new Set<string>()

  /** @throws UsageError if the name or a header is wrong. */
  constructor(parent: Lyre, { name, headers }: LyreOptions, send: (line: TabLine) => void) {
    const { host, settings } = origins.get(parent)!
    this.#parent = parent
    this.#send = send
    this.#host = new SleepingHost(host)
    const identity = { name, headers: { ...headers, [BROWSER_HEADER]: parent.uuid } }
    this.#lyre = new Lyre({ ...networkOf(settings), ...identity }, this.#host.host)
    this.#calls = new GuestCalls(this.#lyre, send)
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
      this.#send({ event: 'heard', uuid })
    }
    if (this.#lyre.endpoint === undefined) return
    // The parent may have found its peers by seeds, gossip or multicast DNS.
    for (const peer of [this.#parent, ...this.#parent.peers()]) this.#meet(peer)
  }

  /** Commands take effect in their order. The reply to a message waits while the queues for it are long. */
  async run(command: TabLine): Promise<unknown> {
    if (this.#calls.run(command)) return undefined
    const { signal } = this.#leaving
    const reply = await runCommand(this.#lyre, command, signal)
    if (reply === 'stop') throw new UsageError('a tab leaves with its last post')
    const {
      group,
      uuid: peer,
      count,
    } = (reply ?? {}) as { group?: string; uuid?: string; count?: number }
    if (count) await this.#lyre.drained({ group, peer })
    return reply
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
    if (
      'content' in event &&
      event.content.reduce((sum, { length }) => sum + length, 0) > MESSAGE_BYTES_MAX
    ) {
      this.#send({ event: 'overrun', count: 1 })
      return
    }
    let line = eventToJson(event, this.#lyre.clock.wall())
    if (event.type === 'value' && event.previous === undefined) {
      const known = this.#lyre.values(event.key).find(({ peer }) => peer.uuid === event.peer.uuid)
      line = { ...line, ageMs: known?.ageMs }
    }
    this.#send(line)
  }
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
