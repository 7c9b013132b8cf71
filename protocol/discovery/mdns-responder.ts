// Announces the records of one node by multicast DNS on one interface, and answers questions about
// them.
// Spec: mdns.md 4, after RFC 6762.

import type { Uuid } from '../base/bytes.ts'
import type { Queue } from '../base/queue.ts'
import { NEVER } from '../base/time.ts'
import { createJitter, type Jitter } from './jitter.ts'
import {
  instanceOf,
  isAsked,
  isSame,
  type MdnsNode,
  type MdnsPacket,
  type MdnsQuestion,
  type MdnsRecord,
  type MdnsRecords,
  pulseOf,
  recordsOf,
} from './mdns.ts'
import type { MdnsObstacle } from './mdns-repeaters.ts'

/** The address of a packet's sender or receiver. */
export interface MdnsSource {
  readonly address: string
  readonly port: number
}

/** A task for the owner, or a report. */
export type MdnsEffect =
  /** Send a packet to everybody, or only `to` one receiver. */
  | { readonly type: 'send'; readonly packet: MdnsPacket; readonly to: MdnsSource | undefined }
  /** A node of our network announced its inbox. */
  | {
      readonly type: 'alive'
      readonly uuid: Uuid
      readonly address: string
      readonly port: number
    }
  /** A node said goodbye. */
  | { readonly type: 'goodbye'; readonly uuid: Uuid }
  /**
   * A repeater reports a node that must not be dialled (mdns.md 9.4). Only a table with
   * `surroundings` emits this.
   */
  | {
      readonly type: 'withheld'
      readonly uuid: Uuid
      readonly address: string
      readonly port: number
      readonly repeater: string
      readonly obstacle: MdnsObstacle
    }

type AllRecords = MdnsRecords & { readonly pulse: MdnsRecord }
type RecordKind = keyof AllRecords
/** The records that each node announces. */
const KINDS: readonly RecordKind[] = ['services', 'pointer', 'srv', 'txt', 'address']
const KEEPER_KINDS: readonly RecordKind[] = [...KINDS, 'pulse']

/**
 * Records that are added to an answer, because the receiver would ask for them next (mdns.md 4.2).
 */
const ADDITIONALS: Readonly<Record<RecordKind, readonly RecordKind[]>> = {
  services: [],
  pointer: ['srv', 'txt', 'address'],
  srv: ['address'],
  txt: [],
  address: [],
  pulse: ['srv', 'txt', 'address'],
}
/**
 * How many digits of the uuid are in our instance name. Each conflict adds some; with all of them
 * the name is unique.
 */
const DIGITS = [8, 16, 32]
const ANNOUNCE_COUNT = 3
const SECOND_MS = 1_000
/**
 * Resolvers that know only plain DNS must not cache records for long, because they hear no updates.
 */
const LEGACY_TTL_S = 10

/** An answer that waits. */
interface Planned {
  readonly at: number
  /** The address that asked for it, or undefined if several did. */
  readonly askedBy: string | undefined
}

/** The responder of one node on one interface. */
export class MdnsResponder {
  readonly #node: MdnsNode
  readonly #port: number
  readonly #effects: Queue<MdnsEffect>
  readonly #jitter: Jitter
  readonly #planned = new Map<RecordKind, Planned>()
  /** When each record was last sent to everybody. */
  readonly #sentAt = new Map<RecordKind, number>()
  readonly #isKeeper: () => boolean
  #records: AllRecords
  #renameCount = 0
  #announceCount = 0
  #announceAt = NEVER
  #announcedAt = -NEVER
  /** How many announcements and answers were sent. */
  readonly sent = { announcements: 0, answers: 0 }

  /**
   * @param options `port`: the UDP port of multicast DNS. `isKeeper`: whether this node keeps the
   *   pulse now.
   */
  constructor(
    node: MdnsNode,
    {
      port,
      effects,
      isKeeper,
    }: {
      readonly port: number
      readonly effects: Queue<MdnsEffect>
      readonly isKeeper: () => boolean
    },
  ) {
    this.#node = node
    this.#port = port
    this.#effects = effects
    this.#jitter = createJitter(node.uuid)
    this.#isKeeper = isKeeper
    this.#records = allRecordsOf(node, DIGITS[0] as number)
  }

  get records(): MdnsRecords {
    return this.#records
  }

  /** Sends all records at this time, and two more times (mdns.md 4.1). */
  announce(at: number): void {
    this.#announceCount = 0
    this.#announceAt = at
  }

  /** Whether an announcement was sent at or after `at`, or is scheduled. */
  hasAnnouncedSince(at: number): boolean {
    return this.#announceAt !== NEVER || this.#announcedAt >= at
  }

  /**
   * Another node has our instance name, so we choose a longer one, if there is one (mdns.md 2.7).
   */
  rename(now: number): void {
    const digits = DIGITS[this.#renameCount + 1]
    if (digits === undefined) return
    this.#renameCount++
    this.#records = allRecordsOf(this.#node, digits)
    for (const kind of ['pointer', 'srv', 'txt'] as const) this.#sentAt.delete(kind)
    this.announce(now)
  }

  /** @returns whether the sender asked for one of our records and does not have it. */
  handleQuery(query: MdnsPacket, from: MdnsSource, now: number): boolean {
    const { questions, answers, truncated = false } = query
    const isKnown = (kind: RecordKind) => isKnownIn(answers, this.#records[kind])
    if (questions.length === 0) this.#withdraw(from, isKnown)
    const asked = this.#kinds.filter(
      (kind) =>
        !isKnown(kind) && questions.some((question) => isAsked(question, this.#records[kind])),
    )
    if (asked.length === 0) return false
    if (from.port !== this.#port) {
      this.#answerLegacy(query, { asked, from })
      return true
    }
    // Several nodes may answer a question for the service, so the answers are spread over time
    // (mdns.md 4.3).
    const isShared = asked.some((kind) => !this.#records[kind].flush)
    const delayMs = truncated ? this.#jitter(400, 500) : isShared ? this.#jitter(20, 120) : 0
    for (const kind of asked) this.#plan(kind, { at: now + delayMs, askedBy: from.address })
    this.#answer(now)
    return true
  }

  handleTimeout(now: number): void {
    if (now >= this.#announceAt) this.#sendAnnouncement(now)
    this.#answer(now)
  }

  pollTimeout(): number {
    let wakeAt = this.#announceAt
    for (const { at } of this.#planned.values()) wakeAt = Math.min(wakeAt, at)
    return wakeAt
  }

  /**
   * Withdraws all our records except the `services` record, which other nodes announce too
   * (mdns.md 4.7).
   */
  stop(): void {
    const { pointer, srv, txt, address } = this.#records
    this.#multicast([pointer, srv, txt, address].map((record) => ({ ...record, ttl: 0 })))
  }

  get #kinds(): readonly RecordKind[] {
    return this.#isKeeper() ? KEEPER_KINDS : KINDS
  }

  /** Sends an announcement. The pause before the next one doubles each time. */
  #sendAnnouncement(now: number): void {
    if (now < this.#quietUntil('srv')) {
      this.#announceAt = this.#quietUntil('srv')
      return
    }
    const afterMs = SECOND_MS * 2 ** this.#announceCount++
    this.#announceAt = this.#announceCount < ANNOUNCE_COUNT ? now + afterMs : NEVER
    this.#announcedAt = now
    const kinds = KINDS.filter((kind) => now >= this.#quietUntil(kind))
    if (kinds.length === 0) return
    this.sent.announcements++
    this.#note(kinds, now)
    this.#multicast(kinds.map((kind) => this.#records[kind]))
  }

  #plan(kind: RecordKind, { at, askedBy }: Planned): void {
    const before = this.#planned.get(kind)
    const isSameAsker = before === undefined || before.askedBy === askedBy
    // Delay a PTR record until its SRV record may be sent too, or all nodes would query for the SRV
    // (mdns.md 4.3).
    const wholeAt = kind === 'pointer' ? this.#quietUntil('srv') : -NEVER
    this.#planned.set(kind, {
      at: Math.max(Math.min(at, before?.at ?? at), this.#quietUntil(kind), wholeAt),
      askedBy: isSameAsker ? askedBy : undefined,
    })
  }

  /**
   * After a truncated question, more known answers arrived. Drops planned answers that the sender
   * already has (mdns.md 4.8).
   */
  #withdraw({ address }: MdnsSource, isKnown: (kind: RecordKind) => boolean): void {
    for (const [kind, { askedBy }] of this.#planned) {
      if (askedBy === address && isKnown(kind)) this.#planned.delete(kind)
    }
  }

  /** Sends the answers that are due, with the records that would be asked for next. */
  #answer(now: number): void {
    if (!this.#isKeeper()) this.#planned.delete('pulse')
    const asked = this.#kinds.filter((kind) => now >= (this.#planned.get(kind)?.at ?? NEVER))
    if (asked.length === 0) return
    const others = additionalsOf(asked).filter((kind) => now >= this.#quietUntil(kind))
    this.sent.answers++
    this.#note([...asked, ...others], now)
    this.#multicast(
      asked.map((kind) => this.#records[kind]),
      others.map((kind) => this.#records[kind]),
    )
  }

  #note(kinds: readonly RecordKind[], now: number): void {
    for (const kind of kinds) {
      this.#planned.delete(kind)
      this.#sentAt.set(kind, now)
    }
  }

  /** When a record may be sent to everybody again: once a second at most (mdns.md 4.3). */
  #quietUntil(kind: RecordKind): number {
    return (this.#sentAt.get(kind) ?? -NEVER) + SECOND_MS
  }

  /**
   * Answers a resolver that knows only plain DNS. Only it gets the answer, with its own number and
   * question (mdns.md 4.6).
   */
  #answerLegacy(
    { id, questions }: MdnsPacket,
    { asked, from }: { readonly asked: readonly RecordKind[]; readonly from: MdnsSource },
  ): void {
    const brief = (kind: RecordKind): MdnsRecord => ({
      ...this.#records[kind],
      ttl: LEGACY_TTL_S,
      flush: false,
    })
    const isAnswered = (question: MdnsQuestion) =>
      asked.some((kind) => isAsked(question, this.#records[kind]))
    this.sent.answers++
    const packet: MdnsPacket = {
      type: 'response',
      id,
      questions: questions.filter(isAnswered).slice(0, 1),
      answers: asked.map(brief),
      additionals: additionalsOf(asked).map(brief),
    }
    this.#effects.push({ type: 'send', packet, to: from })
  }

  #multicast(answers: readonly MdnsRecord[], additionals: readonly MdnsRecord[] = []): void {
    const packet: MdnsPacket = { type: 'response', id: 0, questions: [], answers, additionals }
    this.#effects.push({ type: 'send', packet, to: undefined })
  }
}

/**
 * Whether the sender of a question still has this record for at least half of its time to live, so
 * that we need not send it (mdns.md 4.4).
 */
function isKnownIn(answers: readonly MdnsRecord[], record: MdnsRecord): boolean {
  return answers.some((known) => known.ttl >= record.ttl / 2 && isSame(known, record))
}

function allRecordsOf(node: MdnsNode, digits: number): AllRecords {
  const instance = instanceOf(node, digits)
  return { ...recordsOf(node, instance), pulse: pulseOf(node.network, instance) }
}

function additionalsOf(asked: readonly RecordKind[]): RecordKind[] {
  const followers = new Set(asked.flatMap((kind) => ADDITIONALS[kind]))
  return [...followers].filter((kind) => !asked.includes(kind))
}
