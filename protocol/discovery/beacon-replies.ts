// Schedules unicast replies to the beacons of nodes that this node cannot dial. Their firewall may
// drop everything except such a reply, so it is their only way to learn of this node.
// Spec: beacon.md 3.

import type { Uuid } from '../base/bytes.ts'
import { RecentMap } from '../base/recent-map.ts'
import { NEVER } from '../base/time.ts'

/** The source of a beacon, which is also the destination of the reply. */
export interface BeaconSource {
  readonly uuid: Uuid
  readonly address: string
  /** The UDP port from which the beacon came. */
  readonly port: number
}

/**
 * How long a dial may take before the reply leaves. A dropped dial fails too late: Windows admits
 * replies for 3 s, and a new node listens for only 2 s.
 */
const DELAY_MS = 300
/** Together with DELAY_MS, this limits the rate of all replies, because beacons can be forged. */
const PENDING_MAX = 8
/** The pause after each reply to one node doubles, because some nodes never read replies. */
const PAUSE_MS_MIN = 250
const PAUSE_MS_MAX = 8_000
const PAUSES_MAX = 256

/** The pending replies of one node. */
export class BeaconReplies {
  /** The earliest first. */
  readonly #pending: { readonly source: BeaconSource; readonly dueAt: number }[] = []
  readonly #pauses = new RecentMap<Uuid, { readonly ms: number; readonly endAt: number }>(
    PAUSES_MAX,
  )

  /** Schedules a reply to a node without a connection, unless a rate limit forbids it. */
  handleBeacon(source: BeaconSource, now: number): void {
    const isPaused = now < (this.#pauses.get(source.uuid)?.endAt ?? now)
    const isPending = this.#pending.some((reply) => reply.source.uuid === source.uuid)
    if (isPaused || isPending || this.#pending.length >= PENDING_MAX) return
    this.#pending.push({ source, dueAt: now + DELAY_MS })
  }

  handleSent(uuid: Uuid, now: number): void {
    const pause = this.#pauses.get(uuid)
    const ms = pause === undefined ? PAUSE_MS_MIN : Math.min(PAUSE_MS_MAX, 2 * pause.ms)
    this.#pauses.set(uuid, { ms, endAt: now + ms })
  }

  /** Resets the pause, so that the node gets a prompt reply after the next outage. */
  handleEnter(uuid: Uuid): void {
    this.#pauses.delete(uuid)
  }

  /** @returns the nodes that get a reply now, if they are unreached. */
  takeDue(now: number): BeaconSource[] {
    const count = this.#pending.findLastIndex(({ dueAt }) => dueAt <= now) + 1
    return this.#pending.splice(0, count).map(({ source }) => source)
  }

  pollTimeout(): number {
    return this.#pending[0]?.dueAt ?? NEVER
  }
}
