// Tracks whether all nodes have announced their services. Calls share its waits, so that frequent calls cause no frequent syncs. Spec:
// calls.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { groupOfChannel } from '../../../protocol/channels/channels.ts'
import type { Synced } from '../../../protocol/peers/member-sync.ts'
import type { OutgoingCall } from '../../../protocol/services/caller.ts'
import { CALLS_CHANNEL } from '../../../protocol/services/calls.ts'
import { type Channel, type Lyre, listsOf, type Scope } from '../kit.ts'

const GROUP = groupOfChannel(CALLS_CHANNEL)
/** How long a result is reused while the peers stay the same. A new node that only this one cannot reach causes no event here. */
const REUSE_MS = 2_000

/** Whether one node knows all servers. */
export class ServerSync {
  readonly #lyre: Lyre
  readonly #channel: Channel
  readonly #isServer: (uuid: Uuid) => boolean
  readonly #spread: () => void
  /** The running waits, by the timeout of their calls. */
  readonly #waits = new Map<number, Promise<Synced>>()
  /** Peers whose announcement would have arrived by now. */
  readonly #heard = new Set<Uuid>()
  /** Until when the last complete result holds. */
  #currentUntil = Number.NEGATIVE_INFINITY
  /** How often the peers have changed. */
  #changeCount = 0
  /** Whether a search of this start has ended. */
  #hasListened = false
  /** Until when the first burst of calls waits for more servers to spread over. Undefined before that burst. */
  #spreadsUntil: number | undefined

  /** @param handlers `spread`: the calls that waited for more servers can go. */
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
      // A stop fails the calls by itself.
      wait.then(() => this.#endSpread()).catch(() => {})
    }
    // The call keeps at least half of its time for the server.
    return now < this.#spreadsUntil && 2 * this.#spreadsUntil - now <= timeoutAt
  }

  #endSpread(): void {
    this.#spreadsUntil = Number.NEGATIVE_INFINITY
    this.#spread()
  }

  async #wait(timeoutMs: number): Promise<Synced> {
    const changeCount = this.#changeCount
    // A node that has been listening since its last search need not listen again, which would delay its calls by seconds.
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
