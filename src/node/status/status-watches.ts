// Asks all peers what is wrong with them.
// Spec: status.md.

import { EventEmitter } from 'eventemitter3'
import { NO_BYTES, type Uuid } from '../../../protocol/base/bytes.ts'
import { WireError } from '../../../protocol/base/errors.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import {
  channelOfAcknowledgement,
  decodeStatus,
  type NodeStatus,
  type Problem,
  STATUS_CHANNEL,
} from '../../../protocol/status/status.ts'
import type { Channel, ChannelMessage } from '../channels/channel.ts'
import type { LyreEvent } from '../events/events.ts'
import { clockProblems } from '../health/clock-skew.ts'

/** The status that a peer has reported. */
export interface PeerStatus {
  readonly peer: Peer
  /** `pending`: its answer has not come yet. `unknown`: it is a Zyre node, and cannot answer. */
  readonly state: 'known' | 'pending' | 'unknown'
  /** The time since its start(). Null unless it is `known`. */
  readonly uptimeMs: number | null
  /** The version of the files that its updates have installed. Null if it takes no updates. */
  readonly version: string | null
  /** The version of Lyre that it runs, such as `0.6.0`. Null unless it is `known`. */
  readonly lyreVersion: string | null
  /** How many peers it had when it answered, not counting new or evasive peers. */
  readonly peerCount: number
  /** The worst first. */
  readonly problems: readonly Problem[]
  /** How many more problems it has. */
  readonly omittedCount: number
}

/** The handler of each event, for `watch.on(type, handler)`. */
export interface StatusWatchEvents {
  /** A peer has entered, exited, or sent its status. */
  change: (event: { readonly peer: Peer }) => void
}

/** What the watches need of their node. */
export interface WatchingNode {
  now(): number
  peers(): Peer[]
  isLyre(uuid: Uuid): boolean
  wall(): number
  openChannel(name: string): Channel
  /** Counts something that was ignored. */
  count(reason: string): void
  /** Reports an error that a handler threw. */
  surface(error: unknown): void
}

const NOTHING = {
  uptimeMs: null,
  version: null,
  lyreVersion: null,
  peerCount: 0,
  problems: [],
  omittedCount: 0,
}

/** The status of all peers, until it is closed. Create it with `lyre.watchStatus()`. */
export class StatusWatch extends EventEmitter<StatusWatchEvents> {
  readonly #list: () => PeerStatus[]
  readonly #close: () => void
  readonly #signal: (channel: string) => void

  /** Use lyre.watchStatus(). */
  constructor(
    list: () => PeerStatus[],
    close: () => void,
    signal: (channel: string) => void = () => {},
  ) {
    super()
    this.#signal = signal
    this.#list = list
    this.#close = close
  }

  /** One entry for each peer that is here. */
  list(): PeerStatus[] {
    return this.#list()
  }

  /**
   * Asks each peer to end the problems about lost data that list() has now. With an enforced list
   * of devices, peers obey only an owner.
   */
  acknowledge(): void {
    for (const { peer, problems } of this.list()) {
      const hasLost = problems.some(({ count }) => count !== null)
      if (hasLost) this.#signal(channelOfAcknowledgement(peer.uuid, problems))
    }
  }

  /**
   * Closes this watch, and is idempotent. Peers stop sending their status once the node's last
   * watch is closed.
   */
  close(): void {
    this.#close()
  }

  /** Calls close() at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close()
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'StatusWatch'
  }
}

/** All watches of one node. They share one channel. */
export class StatusWatches {
  readonly #node: WatchingNode
  readonly #watches = new Set<StatusWatch>()
  readonly #received = new Map<Uuid, { readonly status: NodeStatus; readonly at: number }>()
  #channel: Channel | undefined

  constructor(node: WatchingNode) {
    this.#node = node
  }

  /** @throws UsageError if the node is in too many groups. */
  open(): StatusWatch {
    this.#channel ??= this.#node
      .openChannel(STATUS_CHANNEL)
      .on('message', (message) => this.#read(message))
    const watch: StatusWatch = new StatusWatch(
      () => (this.#watches.has(watch) ? this.#list() : []),
      () => this.#close(watch),
      (channel) => this.#node.openChannel(channel).close(),
    )
    this.#watches.add(watch)
    return watch
  }

  handleEvent(event: LyreEvent): void {
    if (event.type === 'exit') this.#received.delete(event.peer.uuid)
    if (event.type === 'exit' || event.type === 'enter') this.#emitChange(event.peer)
  }

  #close(watch: StatusWatch): void {
    if (!this.#watches.delete(watch) || this.#watches.size > 0) return
    this.#channel?.close()
    this.#channel = undefined
    this.#received.clear()
  }

  #read({ peer, content }: ChannelMessage): void {
    try {
      this.#received.set(peer.uuid, {
        status: decodeStatus(content[0] ?? NO_BYTES),
        at: this.#node.now(),
      })
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      this.#node.count('status-refused')
      return
    }
    this.#emitChange(peer)
  }

  #list(): PeerStatus[] {
    const now = this.#node.now()
    const clocks = [...this.#received].flatMap(
      ([
        uuid,
        {
          status: { wallMs },
          at,
        },
      ]) =>
        wallMs === undefined
          ? []
          : [{ uuid, wallMs: wallMs + now - at, ageMs: Math.round(now - at) }],
    )
    const wrong = clockProblems(clocks, this.#node.wall())
    return this.#node.peers().map((peer) => {
      const status = this.#statusOf(peer)
      const problem = wrong.get(peer.uuid)
      return problem === undefined ? status : { ...status, problems: [...status.problems, problem] }
    })
  }

  #statusOf(peer: Peer): PeerStatus {
    const received = this.#received.get(peer.uuid)
    if (received === undefined) {
      return { peer, state: this.#node.isLyre(peer.uuid) ? 'pending' : 'unknown', ...NOTHING }
    }
    const {
      status: { wallMs: _, lyreVersion = null, ...status },
      at,
    } = received
    const ms = Math.round(this.#node.now() - at)
    const problems = status.problems.map((problem) => ({ ...problem, ageMs: problem.ageMs + ms }))
    return {
      peer,
      state: 'known',
      ...status,
      lyreVersion,
      uptimeMs: status.uptimeMs + ms,
      problems,
    }
  }

  #emitChange(peer: Peer): void {
    for (const watch of [...this.#watches]) {
      try {
        watch.emit('change', { peer })
      } catch (error) {
        this.#node.surface(error)
      }
    }
  }
}
