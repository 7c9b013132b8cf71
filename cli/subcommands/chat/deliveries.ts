// Finds out whether somebody has read each message of a chat. A peer reads messages in order, so those that it has not read are
// the last ones. Of all messages with the same recipients, only the last one has to be remembered.

import type { Lyre, Peer } from '../../../src/index.ts'
import { Recent } from '../../shared/recent.ts'

/** So many peers can exit before the chat shows it. */
const SETTLED_MAX = 1_024

/** What became of the messages of a chat. */
export interface Outcome {
  readonly sent: number
  /** Messages that had no recipient. */
  readonly unheard: number
  /** Messages to single peers that may not have arrived. */
  readonly lost: number
}

/** The messages of one chat. */
export class Deliveries {
  /** How many messages each peer was sent, by uuid. */
  readonly #counts = new Map<string, number>()
  /** For each set of recipients, the number of the last message at each one that can still read it. */
  readonly #open = new Map<string, Map<string, number>>()
  readonly #lostCounts = new Recent<string, number>(SETTLED_MAX)
  #sent = 0
  #unheard = 0
  #lost = 0
  #isDoubtful = false

  /** Counts a message. */
  add(recipients: readonly Pick<Peer, 'uuid'>[]): void {
    this.#sent++
    if (recipients.length === 0) {
      this.#unheard++
      return
    }
    const numbers = new Map(recipients.map(({ uuid }) => [uuid, (this.#counts.get(uuid) ?? 0) + 1]))
    for (const [uuid, number] of numbers) this.#counts.set(uuid, number)
    this.#open.set([...numbers.keys()].join(), numbers)
  }

  /** How many messages of the chat a settled peer may not have read. */
  lostAt(uuid: string): number {
    return this.#lostCounts.get(uuid) ?? 0
  }

  /** A peer reads no more. @param unconfirmed how many messages of the node it may not have read, also those about files. */
  settle(uuid: string, unconfirmed: number): void {
    const count = this.#counts.get(uuid) ?? 0
    const unread = Math.min(unconfirmed, count)
    const read = count - unread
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

/** How many messages each peer has not read yet, by uuid. Some nodes never confirm what they read. */
export function unreadCounts(lyre: Lyre): [uuid: string, count: number][] {
  return lyre
    .diagnostics()
    .peers.map(({ uuid, waiting, unconfirmed, confirms }) => [
      uuid,
      waiting + (confirms ? unconfirmed : 0),
    ])
}
