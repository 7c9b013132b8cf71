// Saves the peers with a stable id in the state folder. Otherwise a node that does not come up
// after a power cut would go unnoticed.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import { ID_HEADER } from '../../../protocol/zre/zre.ts'
import type { Stamp } from '../../base/node-clock.ts'
import { msSince, type NodeClock, stampOf } from '../../base/node-clock.ts'
import type { NodePart, PeerChange } from '../node-part.ts'
import { KIND_ENTRIES_MAX, LOSS_MS } from '../warnings/problems.ts'
import type { Expected, MissingPeers } from './missing-peers.ts'

/**
 * The delay before a new peer is saved, so that short-lived peers such as `lyre` commands are left
 * out.
 */
const SETTLED_MS = 10_000
/**
 * The pause between two writes grows with the uptime, up to this time, so that peers that come and
 * go do not wear out the SD card.
 */
const PAUSE_MS_MAX = 600_000

/**
 * The nodes that a node expects. The stamp is the instant at which their `missingMs` was measured.
 */
export interface SavedExpected extends Stamp {
  readonly nodes: readonly Expected[]
}

/** The state folder. */
interface ExpectedStore {
  readonly expected: SavedExpected | undefined
  saveExpected(saved: SavedExpected): void
}

/** The expected peers of one node that has a state folder. */
export class ExpectedPeers implements NodePart {
  readonly #state: ExpectedStore
  readonly #missing: MissingPeers
  readonly #clock: NodeClock
  /** Undefined unless this node holds the state folder. */
  #startedAt: number | undefined
  /** A fingerprint of the nodes in the file, without their times. */
  #saved = ''
  /**
   * The nodes at the time of the goodbye. They are written after it, because an SD card can be
   * slow.
   */
  #last: readonly Expected[] | undefined
  readonly #met = new RecentMap<string, true>(KIND_ENTRIES_MAX)
  #saveAt = NEVER
  #pausedUntil = -NEVER

  constructor(state: ExpectedStore, missing: MissingPeers, clock: NodeClock) {
    this.#state = state
    this.#missing = missing
    this.#clock = clock
  }

  prepare(): void {
    const now = this.#clock.now()
    this.#startedAt = now
    const saved = this.#state.expected
    this.#saved = fingerprintOf(saved?.nodes ?? [])
    if (saved === undefined || saved.nodes.length === 0) return
    const ms = msSince(saved, this.#clock)
    const nodes = saved.nodes.map((node) =>
      node.missingMs === null ? node : { ...node, missingMs: node.missingMs + ms },
    )
    this.#missing.restore(
      nodes.filter(({ missingMs }) => (missingMs ?? 0) < LOSS_MS),
      now,
    )
    this.#saveAt = now + PAUSE_MS_MAX
  }

  /**
   * Snapshots the expected peers before our goodbye, because one may have just died, or may not
   * come back from a shared reboot.
   */
  leave(): void {
    if (this.#startedAt !== undefined) this.#last = this.#missing.expected(this.#clock.now())
  }

  stop(): void {
    const nodes = this.#last
    const hasTimes = nodes?.some(({ missingMs }) => missingMs !== null)
    if (nodes !== undefined && (hasTimes || fingerprintOf(nodes) !== this.#saved)) this.#save(nodes)
    this.#last = undefined
    this.#startedAt = undefined
    this.#saveAt = NEVER
    this.#pausedUntil = -NEVER
  }

  handlePeer({ type, peer }: PeerChange, now: number): void {
    if (type !== 'enter' && type !== 'exit') return
    const id = peer.headers[ID_HEADER]
    if (id === undefined) return
    // A new node is saved without waiting for the pause.
    if (!this.#met.has(id)) this.#pausedUntil = -NEVER
    this.#met.set(id, true)
    this.#saveAt = Math.min(this.#saveAt, Math.max(now + SETTLED_MS, this.#pausedUntil))
  }

  pollTimeout(): number {
    return this.#saveAt
  }

  report(now: number): void {
    if (now < this.#saveAt || this.#startedAt === undefined) return
    const nodes = this.#missing.expected(now)
    // Poll while nodes are missing, because no event reports that an absence has expired.
    this.#saveAt = nodes.some(({ missingMs }) => missingMs !== null) ? now + PAUSE_MS_MAX : NEVER
    if (fingerprintOf(nodes) === this.#saved) return
    this.#pausedUntil = now + Math.min(PAUSE_MS_MAX, now - this.#startedAt)
    this.#save(nodes)
  }

  #save(nodes: readonly Expected[]): void {
    this.#saved = fingerprintOf(nodes)
    this.#state.saveExpected({ ...stampOf(this.#clock), nodes })
  }
}

function fingerprintOf(nodes: readonly Expected[]): string {
  return nodes
    .map(({ id, name, missingMs }) => `${id} ${name} ${missingMs === null}`)
    .sort()
    .join('\n')
}
