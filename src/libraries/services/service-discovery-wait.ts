// Tracks whether all nodes have announced their services. Calls share its waits, so that frequent calls cause no frequent syncs. Spec:
// calls.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { groupOfChannel } from '../../../protocol/channels/channels.ts'
import type { Synced } from '../../../protocol/peers/member-sync.ts'
import type { OutgoingCall } from '../../../protocol/services/caller.ts'
import { CALLS_CHANNEL } from '../../../protocol/services/calls.ts'
import { type Channel, type Lyre, listsOf, type Scope } from '../kit.ts'

const GROUP = groupOfChannel(CALLS_CHANNEL)
/** How long a sync result is reused while the peers stay the same. It must expire: a new node that we cannot reach causes no event. */
const REUSE_MS = 2_000

/** Tracks whether this node has heard from all servers. */
export class ServerSync {
  readonly #lyre: Lyre
  readonly #channel: Channel
  readonly #isServer: (uuid: Uuid) => boolean
  readonly #spread: () => void
  /** The running waits, by the timeout of their calls. */
  readonly #waits = new Map<number, Promise<Synced>>()
  /** The peers that have answered a sync, so that any announcement from them has already arrived. */
  readonly #heard = new Set<Uuid>()
  /** Until when the last complete result holds. */
  #currentUntil = Number.NEGATIVE_INFINITY
  /** Counts peer changes, to detect one that happens during a wait. */
  #changeCount = 0
  /** Whether a search for nodes has finished since the node started. */
  #hasListened = false
  /** Until this time, the first burst of calls waits for more servers, to balance the load across them. Undefined before that burst. */
  #spreadsUntil: number | undefined

  /** @param handlers `spread` is called when the calls that waited for more servers may be sent. */
  constructor(
    scope: Scope,
    channel: Channel,
    handlers: { readonly isServer: (uuid: Uuid) => boolean; readonly spread: () => void },
  ) {
    const { lyre } = scope
    this.#lyre = lyre
    this.#channel = channel
    this.#isServer = handlers.isServer
    this.#spread = handlers.spread
    const change = (): void => {
      this.#currentUntil = Number.NEGATIVE_INFINITY
      this.#changeCount++
    }
    scope.on(lyre, 'enter', change)
    scope.on(channel, 'enter', change)
    scope.on(channel, 'exit', ({ peer }) => {
      change()
      this.#heard.delete(peer.uuid)
    })
    scope.on(lyre, 'stop', () => {
      change()
      this.#hasListened = false
      this.#spreadsUntil = undefined
    })
  }

  /** Whether all nodes had announced themselves a moment ago, and no peer has come or gone since. */
  get isCurrent(): boolean {
    return this.#lyre.clock.now() < this.#currentUntil
  }

  /** Whether this node knows what a peer serves, also if that is nothing. */
  hasHeard(uuid: Uuid): boolean {
    return this.#heard.has(uuid) || this.#isServer(uuid)
  }

  /**
   * Waits for the announcements of all nodes.
   * @param key calls with the same key share a wait.
   * @throws TimeoutError if the node stops.
   */
  take(key: number, timeoutMs: number): Promise<Synced> {
    const wait =
      this.#waits.get(key) ?? this.#wait(timeoutMs).finally(() => this.#waits.delete(key))
    this.#waits.set(key, wait)
    return wait
  }

  /**
   * Whether a call should wait instead of going to a busy server, because more servers may be about to announce themselves. That
   * holds only during the first burst after a start.
   */
  awaitsServers({ request, timeoutAt }: OutgoingCall, now: number): boolean {
    if (this.#spreadsUntil === undefined) {
      const timeoutMs = Math.min(request.findMs, request.timeoutMs / 4)
      this.#spreadsUntil = now + timeoutMs
      const wait = listsOf(this.#lyre).sync({ group: GROUP, listens: 'never', timeoutMs })
      // Ignore the rejection: it means that the node has stopped, which fails the calls anyway.
      wait.then(() => this.#endSpread()).catch(() => {})
    }
    // Wait only if at least half of the call's remaining time is then left for the server.
    return now < this.#spreadsUntil && 2 * this.#spreadsUntil - now <= timeoutAt
  }

  #endSpread(): void {
    this.#spreadsUntil = Number.NEGATIVE_INFINITY
    this.#spread()
  }

  async #wait(timeoutMs: number): Promise<Synced> {
    const changeCount = this.#changeCount
    // After the first search, count the listening time from the node's start. Listening anew would delay calls by seconds.
    const listens = this.#hasListened ? 'start' : 'now'
    const synced = await listsOf(this.#lyre).sync({ group: GROUP, listens, timeoutMs })
    const missing = new Set(synced.missing.map(({ uuid }) => uuid))
    for (const { uuid } of this.#channel.peers()) if (!missing.has(uuid)) this.#heard.add(uuid)
    this.#hasListened ||= synced.isComplete || missing.size > 0
    const isCurrent = changeCount === this.#changeCount && synced.isComplete
    if (isCurrent) this.#currentUntil = this.#lyre.clock.now() + REUSE_MS
    return synced
  }
}
