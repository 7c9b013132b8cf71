// The awareness of a Yjs document: which states this node relays, and which member owns each of the
// others.

import {
  type Awareness,
  applyAwarenessUpdate,
  encodeAwarenessUpdate,
  modifyAwarenessUpdate,
  removeAwarenessStates,
} from 'y-protocols/awareness'
import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { DocumentChannel } from './document-channel.ts'
import { costOfAwareness } from './memory-cost.ts'

/**
 * The fraction of a message's memory limit that one member's states may use. Small, because the
 * states of every member stay in memory.
 */
const MEMBER_SHARE = 1 / 32

/** The Yjs clients in an event of an awareness. */
interface AwarenessChange {
  readonly added: readonly number[]
  readonly updated: readonly number[]
  readonly removed: readonly number[]
}

/**
 * Shares the state of this node, and those that other providers put into the same awareness, such
 * as the cursors of browsers.
 */
export class SharedAwareness {
  readonly #awareness: Awareness
  readonly #origin: object
  readonly #send: (update: Uint8Array) => void
  /** The clients of other providers. */
  readonly #relayed: Set<number>
  /** The Yjs clients whose states each member sends, with the cost of these states. */
  readonly #members = new Map<Uuid, Map<number, number>>()

  /**
   * @param origin marks the changes that come from members.
   * @param send sends an update to all members.
   */
  constructor(awareness: Awareness, origin: object, send: (update: Uint8Array) => void) {
    this.#awareness = awareness
    this.#origin = origin
    this.#send = send
    this.#relayed = new Set(awareness.getStates().keys())
    this.#relayed.delete(awareness.clientID)
    awareness.on('update', this.#handleChange)
  }

  /** An update with this node's own state and those that it relays. */
  encode(): Uint8Array {
    return encodeAwarenessUpdate(this.#awareness, [this.#awareness.clientID, ...this.#relayed])
  }

  /** Applies the update of a member, unless it is malformed or `channel` does not admit it. */
  apply(uuid: Uuid, update: Uint8Array, channel: DocumentChannel): void {
    const costMax = channel.costMax * MEMBER_SHARE
    const clients = new Map(this.#members.get(uuid))
    const cost = costOfAwareness(update, costMax, (client, cost) => clients.set(client, cost))
    if (!channel.admits(uuid, cost, costMax) || !isReadable(update)) return
    clients.delete(this.#awareness.clientID)
    const total = [...clients.values()].reduce((sum, cost) => sum + cost, 0)
    if (!channel.admits(uuid, total, costMax)) return
    this.#members.set(uuid, clients)
    try {
      applyAwarenessUpdate(this.#awareness, update, this.#origin)
    } finally {
      for (const client of clients.keys()) {
        if (this.#awareness.getStates().has(client)) continue
        clients.delete(client)
        this.#awareness.meta.delete(client)
      }
    }
  }

  /** Removes the states that only this member has sent. */
  handleExit(uuid: Uuid): void {
    const clients = [...(this.#members.get(uuid)?.keys() ?? [])]
    this.#members.delete(uuid)
    const gone = clients.filter((client) => !this.#relayed.has(client) && !this.#isOfMember(client))
    removeAwarenessStates(this.#awareness, gone, this.#origin)
    // Forget the clocks of these clients. Otherwise Yjs would ignore their states as not newer when
    // they reconnect.
    for (const client of gone) this.#awareness.meta.delete(client)
  }

  close(): void {
    this.#awareness.off('update', this.#handleChange)
  }

  readonly #handleChange = ({ added, updated, removed }: AwarenessChange, origin: unknown) => {
    let ours: number[] = []
    if (origin !== this.#origin) {
      const { clientID } = this.#awareness
      for (const client of [...added, ...updated]) {
        if (client !== clientID && !this.#isOfMember(client)) this.#relayed.add(client)
      }
      // Forward only changes of our own and relayed clients: a provider that disconnects also
      // removes members' states, which others must keep.
      const isOurs = (client: number) => client === clientID || this.#relayed.has(client)
      ours = [...added, ...updated, ...removed].filter(isOurs)
    }
    for (const client of removed) this.#relayed.delete(client)
    if (ours.length > 0) this.#send(encodeAwarenessUpdate(this.#awareness, ours))
  }

  #isOfMember(client: number): boolean {
    return [...this.#members.values()].some((clients) => clients.has(client))
  }
}

/**
 * Parses an update without applying it, so that an error while it is applied can only come from the
 * application.
 */
function isReadable(update: Uint8Array): boolean {
  try {
    modifyAwarenessUpdate(update, (state) => {
      // Reject primitive states, because editors read fields from each state.
      if (typeof state !== 'object') throw new TypeError('a state is an object or null')
      return null
    })
    return true
  } catch {
    return false
  }
}
