// Tracks whether each chat message has reached at least one peer. A peer reads messages in order,
// so it is enough to track the last message to each set of recipients.

import { BoundedCache } from '../../../src/base/bounded-cache.ts'
import type { Lyre, Peer } from '../../../src/index.ts'

/**
 * For how many exited peers the count of lost messages is kept, so that the chat can show it later.
 */
const SETTLED_MAX = 1_024
/** How often the node is asked what its peers have confirmed. */
const CHECK_MS = 1_000

/** The delivery counts of a chat. */
export interface Outcome {
  readonly sent: number
  /** Messages that had no recipient. */
  readonly unheard: number
  /** Messages to single peers that may not have arrived. */
  readonly lost: number
}

/** Tracks the delivery of the messages of one chat. */
export class ChatDeliveryTracker {
  /** How many messages each peer was sent, by uuid. */
  readonly #counts = new Map<string, number>()
  /**
   * How many of the last messages each peer may not have read, by uuid. It has no entry for a peer
   * that has read all.
   */
  readonly #unread = new Map<string, number>()
  /**
   * For each set of recipients, maps each recipient that still awaits settle() to the number of the
   * set's last message.
   */
  readonly #open = new Map<string, Map<string, number>>()
  readonly #lostCounts = new BoundedCache<string, number>(SETTLED_MAX)
  #sent = 0
  #unheard = 0
  #lost = 0
  #isDoubtful = false

  /** Follows what the peers of a started node confirm, and settles those that exit. */
  watch(lyre: Lyre): void {
    lyre.on('exit', ({ peer, lost }) => this.settle(peer.uuid, lost))
    // The node counts its own messages about files too. Without this check, the loss of one would
    // be blamed on a line that was read long ago.
    void lyre.every(CHECK_MS, () => {
      if (this.#unread.size === 0) return
      for (const { uuid, waiting, unconfirmed } of lyre.diagnostics().peers) {
        const unread = Math.min(waiting + unconfirmed, this.#unread.get(uuid) ?? 0)
        if (unread === 0) this.#unread.delete(uuid)
        else this.#unread.set(uuid, unread)
      }
    })
  }

  /** Counts a message. */
  add(recipients: readonly Pick<Peer, 'uuid'>[]): void {
    this.#sent++
    if (recipients.length === 0) {
      this.#unheard++
      return
    }
    const numbers = new Map(recipients.map(({ uuid }) => [uuid, (this.#counts.get(uuid) ?? 0) + 1]))
    for (const [uuid, number] of numbers) {
      this.#counts.set(uuid, number)
      this.#unread.set(uuid, (this.#unread.get(uuid) ?? 0) + 1)
    }
    this.#open.set([...numbers.keys()].join(), numbers)
  }

  /** How many chat messages a peer may not have read. Known only after settle(). */
  lostAt(uuid: string): number {
    return this.#lostCounts.get(uuid) ?? 0
  }

  /**
   * Finalizes the counts of a peer, when it exits or the chat ends.
   * @param unconfirmed how many of the node's messages it may not have read, including those about
   *   files.
   */
  settle(uuid: string, unconfirmed: number): void {
    const count = this.#counts.get(uuid) ?? 0
    const unread = Math.min(unconfirmed, this.#unread.get(uuid) ?? 0)
    const read = count - unread
    this.#unread.delete(uuid)
    if (!this.#counts.delete(uuid)) return
    this.#lostCounts.set(uuid, unread)
    this.#lost += unread
    for (const [key, numbers] of this.#open) {
      const number = numbers.get(uuid)
      if (number === undefined) continue
      numbers.delete(uuid)
      if (number > read && numbers.size > 0) continue
      this.#open.delete(key)
      this.#isDoubtful ||= number > read
    }
  }

  get outcome(): Outcome {
    return { sent: this.#sent, unheard: this.#unheard, lost: this.#lost }
  }

  /** Whether at least one peer has read each message. Settle all peers first. */
  get isDelivered(): boolean {
    return this.#unheard === 0 && !this.#isDoubtful
  }
}

/**
 * How many messages each peer has not read yet, by uuid. Some nodes never confirm what they read.
 */
export function unreadCounts(lyre: Lyre): [uuid: string, count: number][] {
  return lyre
    .diagnostics()
    .peers.map(({ uuid, waiting, unconfirmed, confirms }) => [
      uuid,
      waiting + (confirms ? unconfirmed : 0),
    ])
}
