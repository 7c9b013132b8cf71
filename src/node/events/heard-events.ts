// Emits `heard` when an evasive or silent peer is heard again. Harmony does not report this,
// because it would cost a check per read.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { HeardEvent, LyreEvent } from './events.ts'

/** Tracks the peers that were last reported to the application as evasive or silent. */
export class HeardEvents {
  readonly #uuids = new Set<Uuid>()
  readonly #peerOf: (uuid: Uuid) => Peer | undefined
  readonly #emit: (event: HeardEvent) => void

  constructor(peerOf: (uuid: Uuid) => Peer | undefined, emit: (event: HeardEvent) => void) {
    this.#peerOf = peerOf
    this.#emit = emit
  }

  /**
   * Call it before the application gets the event, so that `heard` comes before the messages of the
   * peer.
   */
  handleEvent(event: LyreEvent): void {
    if (event.type === 'evasive') this.#uuids.add(event.peer.uuid)
    else if (this.#uuids.size === 0 || !('peer' in event)) return
    else if (event.type === 'exit') this.#uuids.delete(event.peer.uuid)
    else this.#check(event.peer)
  }

  /**
   * Finds the peers that have sent only beacons or answers. Call it whenever the node checks its
   * timeouts.
   */
  poll(): void {
    for (const uuid of this.#uuids) this.#check(this.#peerOf(uuid))
  }

  #check(peer: Peer | undefined): void {
    if (peer?.state === 'entered' && this.#uuids.delete(peer.uuid)) {
      this.#emit({ type: 'heard', peer })
    }
  }
}
