// Indirect heartbeats, for when beacons do not arrive. All nodes poll the same two monitors
// ("watchers") for their heartbeat list: the nodes that polled recently. So idle traffic grows with
// the number of nodes, and not with its square.
// Spec: harmony.md 10, zmtp.md 9.3.

import type { Uuid } from '../../base/bytes.ts'
import { NEVER } from '../../base/time.ts'
import {
  HEARTBEAT_IDS_MAX,
  type HeartbeatList,
  type HeartbeatListRequest,
} from '../../zmtp/indirect-heartbeat-commands.ts'
import type { PeerRecord } from '../peer/peer-record.ts'

/** What this node knows of the heartbeat list of one watcher. */
interface Copy {
  askedAt: number
  /** When we sent the request that was last answered. */
  validAt: number
  digest: number
  ids: ReadonlySet<number>
}

const NO_IDS: ReadonlySet<number> = new Set()

/** The heartbeat list of this node, and its copies of its watchers' heartbeat lists. */
export class IndirectHeartbeatLists {
  /** When each node last polled us, the earliest first. */
  readonly #callers = new Map<number, number>()
  #digest = 0
  readonly #copies = new Map<PeerRecord, Copy>()

  // This node as a watcher.

  /**
   * A peer asks for our heartbeat list.
   * @param freshMs how long this request keeps the peer on the heartbeat list.
   */
  handleCall(uuid: Uuid, call: HeartbeatListRequest, freshMs: number, now: number): HeartbeatList {
    const callers = this.#callers
    const own = idOf(uuid)
    if (!callers.delete(own)) this.#digest = (this.#digest + own) >>> 0
    callers.set(own, now)
    for (const [id, at] of callers) {
      if (now - at < freshMs && callers.size <= HEARTBEAT_IDS_MAX) break
      callers.delete(id)
      this.#digest = (this.#digest - id) >>> 0
    }
    const digest = this.#digest
    return {
      type: 'heartbeat-list',
      freshMs,
      digest,
      ids: digest === call.digest ? [] : [...callers.keys()],
    }
  }

  // This node as a caller.

  /** When a peer was last asked. */
  askedAt(peer: PeerRecord): number {
    return this.#copies.get(peer)?.askedAt ?? -NEVER
  }

  /** Asks a watcher. */
  call(peer: PeerRecord, now: number): HeartbeatListRequest {
    const copy = this.#copies.get(peer) ?? { askedAt: now, validAt: -NEVER, digest: 0, ids: NO_IDS }
    copy.askedAt = now
    this.#copies.set(peer, copy)
    return { type: 'heartbeat-list-request', digest: copy.digest }
  }

  /**
   * A watcher has answered.
   * @returns the ids on its heartbeat list and on its previous heartbeat list. Undefined if it was
   *   not asked.
   */
  handleHeartbeatList(
    peer: PeerRecord,
    { digest, ids }: HeartbeatList,
  ): { readonly ids: ReadonlySet<number>; readonly before: ReadonlySet<number> } | undefined {
    const copy = this.#copies.get(peer)
    if (copy === undefined || copy.validAt === copy.askedAt) return undefined
    const before = copy.ids
    if (digest !== copy.digest) copy.ids = new Set(ids)
    copy.digest = digest
    copy.validAt = copy.askedAt
    return { ids: copy.ids, before }
  }

  /** Whether a peer is on a watcher's heartbeat list that we requested after `sinceAt`. */
  lists({ uuid }: PeerRecord, sinceAt: number): boolean {
    for (const { ids, validAt } of this.#copies.values()) {
      if (validAt > sinceAt && ids.has(idOf(uuid))) return true
    }
    return false
  }

  /** Forgets the heartbeat lists of the watchers that were last polled before `beforeAt`. */
  sweep(beforeAt: number): void {
    for (const [peer, { askedAt }] of this.#copies) {
      if (askedAt < beforeAt) this.#copies.delete(peer)
    }
  }

  clear(): void {
    this.#callers.clear()
    this.#digest = 0
    this.#copies.clear()
  }
}

/** The id of a node on a heartbeat list: the last 32 bits of its uuid. */
export function idOf(uuid: Uuid): number {
  return Number.parseInt(uuid.slice(-8), 16)
}
