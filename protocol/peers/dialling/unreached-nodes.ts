// Remembers facts about nodes that cannot enter. Their peer records expire soon, and the next
// beacon or member list would make them look new.
// Spec: members.md 2.8, 5.3, 5.6 and 6.3.

import type { Uuid } from '../../base/bytes.ts'
import { RecentMap } from '../../base/recent-map.ts'
import type { PeerRecord } from '../peer/peer-record.ts'

/** What is known of a node that cannot enter. */
export interface UnreachedNode {
  /** Whether a Sync has given up on it. */
  readonly isGivenUp?: boolean
  /** Whether the witnesses could not reach it either. */
  readonly isIsolated?: boolean
  /** When its last beacon had arrived, if its record expired as unreachable. */
  readonly beaconAt?: number
  /** The groups in the last HELLO of a foreign node. */
  readonly groups?: ReadonlySet<string> | undefined
}

const NODES_MAX = 256
const GROUPS_MAX = 64

/** The nodes that one node has failed to meet. */
export class UnreachedNodes {
  /** Undefined until there is one. */
  #nodes: RecentMap<Uuid, UnreachedNode> | undefined

  about(uuid: Uuid): UnreachedNode {
    return this.#nodes?.get(uuid) ?? {}
  }

  note(uuid: Uuid, facts: UnreachedNode): void {
    this.#nodes ??= new RecentMap(NODES_MAX)
    this.#nodes.set(uuid, { ...this.about(uuid), ...facts })
  }

  /** Call it before a HELLO is discarded, because a foreign node reconnects without a new one. */
  keepHello({ uuid, session, resumable, groups }: PeerRecord): void {
    if (session !== 'hello-received' || resumable) return
    this.note(uuid, { groups: groups.size <= GROUPS_MAX ? groups : undefined })
  }

  /** Call it before a record is discarded. */
  keepFailure({ uuid, unreachable, liveness, sinceAt }: PeerRecord): void {
    const { beaconAt } = liveness
    if (unreachable !== undefined && beaconAt > sinceAt) this.note(uuid, { beaconAt })
  }

  /** The node has been a peer, so these facts are outdated. */
  delete(uuid: Uuid): void {
    this.#nodes?.delete(uuid)
  }

  clear(): void {
    this.#nodes = undefined
  }
}
