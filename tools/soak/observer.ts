/**
 * Checks all events of one node by the rules of docs/reference/api.md: their order in a contact,
 * and that content comes once, in order and without gaps. It numbers the messages of its own node,
 * so that others can check them.
 */

import { type Lyre, type LyreEvent, type Peer, text } from 'lyre'
import { orderBrokenBy } from '../../sim/checker/event-order.ts'

/** Every node joins this group before its start and never leaves it, so its shouts have no gaps. */
export const EVERYBODY = 'EVERYBODY'

/** The state of a peer from its `enter` to its `exit`. */
type Contact = {
  readonly name: string
  readonly groups: Set<string>
  /** Distinguishes the whispers of this contact from those of earlier ones. */
  readonly index: number
  /** The number of the first whisper that we sent in this contact. */
  firstNumber: number | undefined
  /** The number of the contact in which it sent its last whisper; 0 before the first. */
  theirIndex: number
  /** The last received number of each sequence: `whisper`, or a group. */
  readonly heard: Map<string, number>
  /** The number of the last roll call that it answered. */
  roll: number
}

/** The first frame of each content. */
type Head = {
  /** Counts the whispers to that uuid, or the shouts to that group, over all contacts. */
  readonly number: number
  /**
   * Only whispers: the index of the contact in which it was sent, and the number of the first
   * whisper in that contact.
   */
  readonly contact: number
  readonly first: number
  /**
   * Only whispers: how many messages to that uuid were reported as lost; null if that is unknown.
   */
  readonly lost: number | null
  readonly size: number
  /** Only shouts: the roll call that they answer. */
  readonly roll: number
}

/** Causes that never occur between correct nodes, whatever the faults are. */
const NEVER = new Set(['sequence', 'refused', 'limit'])

export class Observer {
  readonly contacts = new Map<string, Contact>()
  /** The number of events by type, exits with their cause. */
  readonly counts = new Map<string, number>()
  /** Exits so far as `NAME CAUSE`, except those of our own stop. */
  readonly exits = new Map<string, number>()
  /** The peers that `work-unsent` has named. Only a disturbed one may be among them. */
  readonly unconfirming = new Set<string>()
  /** The warning also names peers that have exited during the stop. */
  readonly #metNames = new Set<string>()
  readonly #lyre: Pick<Lyre, 'shout' | 'whisper'>
  readonly #fault: (text: string) => void
  /**
   * The highest received number of each uuid and sequence. No number may come again in a later
   * contact.
   */
  readonly #highest = new Map<string, Map<string, number>>()
  /** How often we whispered to a uuid, or shouted to a group. */
  readonly #sent = new Map<string, number>()
  /**
   * How many messages to a uuid its exits reported as lost, and how many of its whispers are
   * missing.
   */
  readonly #lost = new Map<string, number | null>()
  readonly #missing = new Map<string, number>()
  /** The newest contact of each uuid in which it sent a whisper. */
  readonly #newest = new Map<string, number>()
  #contactCount = 0

  constructor(lyre: Pick<Lyre, 'shout' | 'whisper'>, fault: (text: string) => void) {
    this.#lyre = lyre
    this.#fault = fault
  }

  see(event: LyreEvent): void {
    count(this.counts, event.type === 'exit' ? `exit ${event.cause}` : event.type)
    // Exits can follow this event, so handleStopped() checks them.
    if (event.type === 'stop') return
    if (event.type === 'warning') {
      this.#warn(event)
      return
    }
    const { type, peer } = event
    const contact = this.contacts.get(peer.uuid)
    const broken = orderBrokenBy(event, contact?.groups)
    if (broken !== undefined) this.#fault(`${type} of ${peer.name}, expected ${broken}`)
    if (type === 'enter') {
      this.#enter(peer)
      return
    }
    if (contact === undefined) return
    if (contact.name !== peer.name) this.#fault(`${contact.name} became ${peer.name}`)
    this.#during(event, contact)
  }

  /** The promise of stop() has resolved. */
  handleStopped(): void {
    if (this.contacts.size > 0) this.#fault(`stop, and ${this.contacts.size} had no exit`)
    this.contacts.clear()
  }

  #warn({ code, text }: Extract<LyreEvent, { type: 'warning' }>): void {
    if (code !== 'work-unsent') {
      if (this.contacts.size > 0) this.#fault(`${code}, and ${this.contacts.size} are here`)
      return
    }

    const words = text.split(/,? /)
    const named = [...this.#metNames].filter((name) => words.includes(name))
    if (named.length === 0) this.#fault(`${code} names no peer: ${text}`)
    for (const name of named) this.unconfirming.add(name)

    // Messages that waited after a block have missed peers whose exits came before.
    if (!words.includes('blocked:')) return
    for (const uuid of this.#sent.keys()) {
      if (isUuid(uuid) && !this.contacts.has(uuid)) this.lose(uuid, null)
    }
  }

  /** Sends the next whisper to a peer. It counts if it was queued. */
  whisper(uuid: string, size: number): void {
    const contact = this.contacts.get(uuid)
    if (contact === undefined) return
    const number = (this.#sent.get(uuid) ?? 0) + 1
    const lost = this.#lostOf(uuid)
    contact.firstNumber ??= number
    const { index, firstNumber: first } = contact
    const content = contentOf({ number, contact: index, first, lost, size, roll: 0 })
    if (this.#lyre.whisper(uuid, content) === 1) this.#sent.set(uuid, number)
  }

  /** Sends the next shout to a group. */
  shout(group: string, size: number, roll = 0): void {
    const number = (this.#sent.get(group) ?? 0) + 1
    this.#sent.set(group, number)
    this.#lyre.shout(group, contentOf({ number, contact: 0, first: 0, lost: null, size, roll }))
  }

  /** Forgets nodes that no longer exist, so that the observer itself does not grow. */
  forget(living: ReadonlySet<string>): void {
    const known = [this.#highest, this.#sent, this.#lost, this.#missing, this.#newest]
    for (const map of known) {
      for (const key of map.keys()) if (isUuid(key) && !living.has(key)) map.delete(key)
    }
  }

  #enter({ uuid, name }: Peer): void {
    this.#metNames.add(name)
    const index = ++this.#contactCount
    const began = { firstNumber: undefined, theirIndex: 0, heard: new Map(), roll: 0 }
    this.contacts.set(uuid, { name, groups: new Set(), index, ...began })
  }

  #during(
    event: Exclude<LyreEvent, { type: 'enter' | 'stop' | 'warning' }>,
    contact: Contact,
  ): void {
    const { peer } = event
    switch (event.type) {
      case 'join':
        contact.groups.add(event.group)
        break
      case 'leave':
        contact.groups.delete(event.group)
        break
      case 'whisper':
      case 'shout':
        this.#content(event, contact)
        break
      case 'exit':
        this.contacts.delete(peer.uuid)
        this.#lose(event)
        if (event.cause !== 'stop') count(this.exits, `${peer.name} ${event.cause}`)
        if (NEVER.has(event.cause)) this.#fault(`exit of ${peer.name}, cause ${event.cause}`)
        break
      case 'evasive':
      case 'silent':
        break
    }
  }

  #content(event: Extract<LyreEvent, { type: 'whisper' | 'shout' }>, contact: Contact): void {
    const { peer, content } = event
    const head = headOf(content)
    if (head === undefined) {
      this.#fault(`a damaged ${event.type} of ${peer.name}`)
      return
    }

    if (head.roll > 0) contact.roll = head.roll
    const { number } = head
    const road = event.type === 'shout' ? event.group : 'whisper'
    const told = `${event.type} ${number} (in ${head.contact}) of ${peer.name} on ${road}`
    const highest = this.#highest.get(peer.uuid) ?? new Map<string, number>()
    this.#highest.set(peer.uuid, highest)

    const last = contact.heard.get(road)
    if (number <= (highest.get(road) ?? 0)) {
      this.#fault(`${told} after ${highest.get(road)}: twice, or out of order`)
    }

    // A node that leaves a group and joins again misses shouts. No node leaves EVERYBODY.
    const whole = road === 'whisper' || road === EVERYBODY
    if (whole && last !== undefined && number !== last + 1) {
      this.#fault(`${told} after ${last}: a gap`)
    }

    if (event.type === 'whisper') this.#whispered(event, { head, contact, told })
    contact.heard.set(road, number)
    highest.set(road, number)
  }

  /**
   * Each node whispers in its handler of enter. While our contact with it continues, its contact
   * with us may end and begin again (harmony.md 5.2), and meanwhile it cannot shout to us. An exit
   * has told it how many messages are missing.
   */
  #whispered(
    { peer }: { readonly peer: Peer },
    {
      head,
      contact,
      told,
    }: { readonly head: Head; readonly contact: Contact; readonly told: string },
  ): void {
    const { number, contact: index, first, lost } = head
    const highest = this.#highest.get(peer.uuid)?.get('whisper') ?? 0
    const missed = this.#missing.get(peer.uuid) ?? 0
    this.#missing.set(peer.uuid, missed + Math.max(0, number - highest - 1))

    if (index === contact.theirIndex) return
    if (index < contact.theirIndex) this.#fault(`${told} after contact ${contact.theirIndex}`)
    contact.theirIndex = index
    contact.heard.delete(EVERYBODY)

    const newest = this.#newest.get(peer.uuid) ?? 0
    if (index <= newest) return
    this.#newest.set(peer.uuid, index)

    // A kept message may follow without earlier ones of its own contact, whose exit was not
    // reported then.
    const missing = missed + Math.max(0, first - highest - 1)
    if (lost !== null && missing > lost) {
      this.#fault(`${told}: ${missing} are missing, and exits told of ${lost}`)
    }
  }

  #lostOf(uuid: string): number | null {
    const lost = this.#lost.get(uuid)
    return lost === undefined ? 0 : lost
  }

  /** How many of our messages to that uuid are lost; null if that is unknown. */
  lose(uuid: string, count: number | null): void {
    const before = this.#lostOf(uuid)
    this.#lost.set(uuid, before === null || count === null ? null : before + count)
  }

  /** The exit of our own stop does not report unconfirmed messages. */
  #lose({ peer, cause, lost }: Extract<LyreEvent, { type: 'exit' }>): void {
    this.lose(peer.uuid, cause === 'stop' ? null : lost)
  }
}

function isUuid(key: string): boolean {
  return /^[0-9a-f]{32}$/.test(key)
}

function contentOf(head: Head): [string, Uint8Array] {
  return [JSON.stringify(head), new Uint8Array(head.size).fill(head.number)]
}

/** Undefined if the content was changed. */
function headOf([first, filler, ...rest]: readonly Uint8Array[]): Head | undefined {
  if (first === undefined || filler === undefined || rest.length > 0) return undefined
  const head: Head = JSON.parse(text(first))
  const octet = head.number % 256
  return filler.length === head.size && filler.every((found) => found === octet) ? head : undefined
}

function count(counts: Map<string, number>, key: string): void {
  counts.set(key, (counts.get(key) ?? 0) + 1)
}
