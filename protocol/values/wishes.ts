// The keys of the live values that a node wants. Each wish is a group, so the HELLO carries it before the first value is sent.
// Spec: values.md 4.

import { type Uuid, utf8 } from '../base/bytes.ts'
import { matches } from '../base/patterns.ts'
import { groupOfChannel } from '../channels/channels.ts'

/** How many different wishes a node can have. */
export const WISHES_MAX = 128
/** The wish for all values. */
export const EVERY_KEY = '*'
/** The wish that no key matches. It tells owners that a node names what it wants. */
export const NO_KEY = ''

const GROUP_START = groupOfChannel('lyre/wish/')
/** With it, the name of the group is as long as that of a channel can be. */
const WISH_BYTES_MAX = 190
/** The wishes of a peer that has too many. */
const TOO_MANY = new Set([EVERY_KEY])

/** Whether one of the wishes matches this key. */
export function isWanted(wishes: Iterable<string>, key: string): boolean {
  for (const wish of wishes) {
    // Owners ask this for each value and peer, and most wishes are a beginning.
    const isStart = wish !== NO_KEY && wish.indexOf('*') === wish.length - 1
    if (isStart ? key.startsWith(wish.slice(0, -1)) : matches(wish, key)) return true
  }
  return false
}

/** Whether some key of a pattern may match one of the wishes. */
export function mayBeWanted(wishes: readonly string[], pattern: string): boolean {
  if (!pattern.includes('*')) return isWanted(wishes, pattern)
  const startOf = (text: string): string => text.replace(/\*.*/s, '')
  const start = startOf(pattern)
  return wishes.some(
    (wish) => wish.startsWith(start) || (wish.includes('*') && start.startsWith(startOf(wish))),
  )
}

/** The group for a wish. If the wish does not fit into the name of a group, or has a `*` inside, this is the group for its beginning (values.md 4.3). */
export function groupOfWish(wish: string): string {
  let beginning = ''
  let bytes = 0
  for (const character of wish) {
    bytes += utf8(character).length
    if (bytes >= WISH_BYTES_MAX || /[*\p{Cc}]/u.test(character))
      return `${GROUP_START}${beginning}*`
    beginning += character
  }
  return GROUP_START + wish
}

/** The wish of a group, or undefined if it is another group. */
export function wishOfGroup(group: string): string | undefined {
  return group.startsWith(GROUP_START) ? group.slice(GROUP_START.length) : undefined
}

/** The wishes of all peers. */
export class PeerWishes {
  readonly #wishes = new Map<Uuid, Set<string>>()

  /** The wishes of a peer. Undefined if it names none, and so wants all values. */
  of(uuid: Uuid): ReadonlySet<string> | undefined {
    return this.#wishes.get(uuid)
  }

  /** A peer joined the group of a wish. */
  add(uuid: Uuid, wish: string): void {
    const wishes = this.#wishes.get(uuid) ?? new Set()
    if (wishes === TOO_MANY) return
    wishes.add(wish)
    const count = wishes.size - Number(wishes.has(NO_KEY))
    this.#wishes.set(uuid, count > WISHES_MAX ? TOO_MANY : wishes)
  }

  /** A peer left the group of a wish. */
  remove(uuid: Uuid, wish: string): void {
    const wishes = this.#wishes.get(uuid)
    if (wishes === undefined || wishes === TOO_MANY) return
    wishes.delete(wish)
    if (wishes.size === 0) this.#wishes.delete(uuid)
  }

  handleExit(uuid: Uuid): void {
    this.#wishes.delete(uuid)
  }
}
