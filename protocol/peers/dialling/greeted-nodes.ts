// Remembers the Lyre nodes that got our HELLO and were forgotten before they entered. They may
// still treat that HELLO as valid.
// Spec: harmony.md 5.19.

import type { Uuid } from '../../base/bytes.ts'
import type { PeerRecord } from '../peer/peer-record.ts'

/**
 * Only the most recent nodes are remembered, because a node keeps our HELLO for only about a
 * minute.
 */
const UUIDS_MAX = 256

/** The forgotten nodes that may have a HELLO of this node. */
export class GreetedNodes {
  readonly #uuids = new Set<Uuid>()

  has(uuid: Uuid): boolean {
    return this.#uuids.has(uuid)
  }

  /** The record of a peer is about to be removed. */
  handleForgotten({ uuid, present, mailbox }: PeerRecord): void {
    if (present || mailbox.resendable === undefined) return
    this.#uuids.delete(uuid)
    this.#uuids.add(uuid)
    const [oldest = uuid] = this.#uuids
    if (this.#uuids.size > UUIDS_MAX) this.#uuids.delete(oldest)
  }
}
