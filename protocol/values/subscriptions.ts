// The keys of the live values that a node wants. Each subscription is a group, so the HELLO carries
// it before the first value is sent.
// Spec: values.md 4.

import { type Uuid, utf8 } from '../base/bytes.ts'
import { matches } from '../base/glob-patterns.ts'
import { groupOfChannel } from '../channels/channels.ts'

/** How many different subscriptions a node can have. */
export const SUBSCRIPTIONS_MAX = 128
/** The subscription for all values. */
export const EVERY_KEY = '*'
/**
 * The subscription that no key matches. It tells owners to send only the keys that the node
 * subscribes to.
 */
export const NO_KEY = ''

const GROUP_START = /* @__PURE__ */ groupOfChannel('lyre/wish/')
/** The longest subscription. With its prefix, it reaches the length limit of a channel name. */
const SUBSCRIPTION_BYTES_MAX = 190
/** Replaces the subscriptions of a peer that has too many, so that it gets all values. */
const TOO_MANY = new Set([EVERY_KEY])

/** Whether one of the subscriptions matches this key. */
export function isWanted(subscriptions: Iterable<string>, key: string): boolean {
  for (const subscription of subscriptions) {
    // A fast path for prefixes, which most subscriptions are, because owners call this for each
    // value and peer.
    const isStart = subscription !== NO_KEY && subscription.indexOf('*') === subscription.length - 1
    if (isStart ? key.startsWith(subscription.slice(0, -1)) : matches(subscription, key))
      return true
  }
  return false
}

/** Whether some key of a pattern may match one of the subscriptions. */
export function mayBeWanted(subscriptions: readonly string[], pattern: string): boolean {
  if (!pattern.includes('*')) return isWanted(subscriptions, pattern)
  const startOf = (text: string): string => text.replace(/\*.*/s, '')
  const start = startOf(pattern)
  return subscriptions.some(
    (subscription) =>
      subscription.startsWith(start) ||
      (subscription.includes('*') && start.startsWith(startOf(subscription))),
  )
}

/**
 * The group for a subscription. If the subscription is too long for a group name, or has a `*`
 * inside, this is the group for its prefix (values.md 4.3).
 */
export function groupOfSubscription(subscription: string): string {
  let beginning = ''
  let bytes = 0
  for (const character of subscription) {
    bytes += utf8(character).length
    if (bytes >= SUBSCRIPTION_BYTES_MAX || /[*\p{Cc}]/u.test(character))
      return `${GROUP_START}${beginning}*`
    beginning += character
  }
  return GROUP_START + subscription
}

/** A node that gets all values joins this group once it is known to read them (values.md 4.8). */
export const READER_GROUP = /* @__PURE__ */ groupOfSubscription(EVERY_KEY)

/** The subscription of a group, or undefined if it is another group. */
export function subscriptionOfGroup(group: string): string | undefined {
  return group.startsWith(GROUP_START) ? group.slice(GROUP_START.length) : undefined
}

/** The subscriptions of all peers. */
export class PeerSubscriptions {
  readonly #subscriptions = new Map<Uuid, Set<string>>()

  /** The subscriptions of a peer. Undefined if it names none, and so wants all values. */
  of(uuid: Uuid): ReadonlySet<string> | undefined {
    return this.#subscriptions.get(uuid)
  }

  /** A peer joined the group of a subscription. */
  add(uuid: Uuid, subscription: string): void {
    const subscriptions = this.#subscriptions.get(uuid) ?? new Set()
    if (subscriptions === TOO_MANY) return
    subscriptions.add(subscription)
    const count = subscriptions.size - Number(subscriptions.has(NO_KEY))
    this.#subscriptions.set(uuid, count > SUBSCRIPTIONS_MAX ? TOO_MANY : subscriptions)
  }

  /** A peer left the group of a subscription. */
  remove(uuid: Uuid, subscription: string): void {
    const subscriptions = this.#subscriptions.get(uuid)
    if (subscriptions === undefined || subscriptions === TOO_MANY) return
    subscriptions.delete(subscription)
    if (subscriptions.size === 0) this.#subscriptions.delete(uuid)
  }

  handleExit(uuid: Uuid): void {
    this.#subscriptions.delete(uuid)
  }
}
