// Tracks the other nodes on this machine that share the beacon port. A scan reaches only one of the
// nodes, so that node answers for all.
// Spec: scan.md 3.

import type { Uuid } from '../base/bytes.ts'
import { encodeBeacon } from './beacon.ts'

/** The content of a beacon, and the address from which it came. */
interface SharedBeacon {
  readonly address: string
  readonly port: number
  readonly publicKey: Uint8Array | undefined
}

const SHARERS_MAX = 64
/** How long a stored beacon is used in answers: a little more than the longest beacon interval. */
const FRESH_MS = 65_000
/** A rate limit against amplification by scans with a forged source address. */
const ANSWERS_PER_S_MAX = 256

/** The last beacons of the other nodes at the addresses of this node. */
export class PortSharers {
  /** By uuid, the most recently heard node last. */
  readonly #sharers = new Map<Uuid, { readonly beacon: SharedBeacon; readonly at: number }>()
  #countedFrom = Number.NEGATIVE_INFINITY
  #answerCount = 0

  /** Another node sent a beacon from an address of this node. */
  handleBeacon(uuid: Uuid, beacon: SharedBeacon, now: number): void {
    this.#sharers.delete(uuid)
    if (beacon.port > 0) this.#sharers.set(uuid, { beacon, at: now })
    for (const oldest of this.#sharers.keys()) {
      if (this.#sharers.size <= SHARERS_MAX) break
      this.#sharers.delete(oldest)
    }
  }

  /** The datagrams that answer a scan which arrived at this address. */
  answer(address: string, now: number): Uint8Array[] {
    if (now - this.#countedFrom >= 1_000) {
      this.#countedFrom = now
      this.#answerCount = 0
    }
    const answers = [...this.#sharers]
      .filter(([, { beacon, at }]) => beacon.address === address && now - at < FRESH_MS)
      .slice(0, ANSWERS_PER_S_MAX - this.#answerCount)
      .map(([uuid, { beacon }]) =>
        encodeBeacon({ uuid, port: beacon.port, publicKey: beacon.publicKey }),
      )
    this.#answerCount += answers.length
    return answers
  }
}
