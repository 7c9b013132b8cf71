// The shouts with the policy `keep-latest` that wait for one peer: the newest of each group. They
// wait beside its mailbox, so other messages overtake them.
// Spec: links.md 6.

import type { CountedMessage } from '../../links/bytes-in-flight.ts'
import type { ShoutCutter } from '../../links/shout-cutter.ts'

/** What this file needs of a waiting message. */
export interface HeldMessage extends CountedMessage {
  /** The number of peers for which it waits. */
  referenceCount: number
}

/** The counts of a node that a waiting shout changes. */
interface Counts {
  sent: number
  waiting: number
  waitingBytes: number
  dropped: number
}

/** A group overloads its link if more than this share of its recent shouts was replaced. */
const OVERLOAD_SHARE = 1 / 3
/** The weight of the newest shout in the moving average of that share. */
const NEWEST_WEIGHT = 1 / 16

/** A shout of which some pieces have left. */
interface Begun<Message> {
  readonly group: string
  readonly message: Message
  readonly cutter: ShoutCutter
}

export class LatestShouts<Message extends HeldMessage> {
  readonly #counts: Counts
  /** The group that has waited longest comes first. */
  readonly #byGroup = new Map<string, Message>()
  /** By group, the share of recent shouts that have replaced a waiting one. */
  readonly #replacedShares = new Map<string, number>()
  /** It counts as waiting until its last piece leaves, but nothing replaces it. */
  begun: Begun<Message> | undefined
  #bytes = 0

  constructor(counts: Counts) {
    this.#counts = counts
  }

  get count(): number {
    return this.#byGroup.size + (this.begun === undefined ? 0 : 1)
  }

  /** The bytes of their content. */
  get bytes(): number {
    return this.#bytes
  }

  get largestBytes(): number {
    let largest = this.begun?.message.bytes ?? 0
    for (const { bytes } of this.#byGroup.values()) largest = Math.max(largest, bytes)
    return largest
  }

  has(group: string): boolean {
    return this.#byGroup.has(group)
  }

  /** The size of the waiting shout of a group. */
  bytesOf(group: string): number {
    return this.#byGroup.get(group)?.bytes ?? 0
  }

  /** Whether the program offers a group clearly more shouts than the link carries. */
  isOverloaded(group: string): boolean {
    return (this.#replacedShares.get(group) ?? 0) > OVERLOAD_SHARE
  }

  /** Call it for each new shout, before that replaces the waiting one. */
  handleOffer(group: string): void {
    const share = this.#replacedShares.get(group) ?? 0
    const newest = this.has(group) ? 1 : 0
    this.#replacedShares.set(group, share + NEWEST_WEIGHT * (newest - share))
  }

  /** The groups, the smallest shout first, so that a position does not wait behind a picture. */
  groups(): string[] {
    const entries = [...this.#byGroup].sort(([, one], [, other]) => one.bytes - other.bytes)
    return entries.map(([group]) => group)
  }

  /** The group that has waited longest, among those whose shout passes a test. */
  longestWaiting(test: (bytes: number) => boolean): string | undefined {
    return [...this.#byGroup].find(([, { bytes }]) => test(bytes))?.[0]
  }

  /** It drops a waiting shout of the group, and takes its place in the order. */
  add(group: string, message: Message): void {
    const replaced = this.#byGroup.get(group)
    if (replaced !== undefined) {
      this.#release(replaced)
      this.#counts.dropped++
    }
    this.#byGroup.set(group, message)
    this.#bytes += message.bytes
    this.#counts.sent++
    this.#counts.waiting++
    if (message.referenceCount++ === 0) this.#counts.waitingBytes += message.bytes
  }

  /** Removes a shout as if it had never been sent, because the mailbox counts it again. */
  take(group: string): Message | undefined {
    const message = this.#remove(group)
    if (message !== undefined) this.#counts.sent--
    return message
  }

  /** @returns false if no shout of the group waits. */
  drop(group: string): boolean {
    if (this.#remove(group) === undefined) return false
    this.#counts.dropped++
    return true
  }

  /** The waiting shout of a group begins to leave in pieces. No other one may have begun. */
  begin(group: string, cutterOf: (message: Message) => ShoutCutter): void {
    const message = this.#byGroup.get(group) as Message
    this.#byGroup.delete(group)
    this.begun = { group, message, cutter: cutterOf(message) }
  }

  /** Like take() or drop(), for the shout that has begun. */
  endBegun(outcome: 'taken' | 'dropped'): void {
    if (this.begun === undefined) return
    this.#release(this.begun.message)
    this.begun = undefined
    if (outcome === 'taken') this.#counts.sent--
    else this.#counts.dropped++
  }

  #remove(group: string): Message | undefined {
    const message = this.#byGroup.get(group)
    if (message === undefined) return undefined
    this.#byGroup.delete(group)
    this.#release(message)
    return message
  }

  #release(message: Message): void {
    this.#bytes -= message.bytes
    this.#counts.waiting--
    if (--message.referenceCount === 0) this.#counts.waitingBytes -= message.bytes
  }
}
