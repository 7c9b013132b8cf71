// Multicast DNS of one node on one interface: asks for other nodes, and remembers them until their
// records expire. MdnsResponder answers for the node itself. Packets go in and out as data.
// Spec: mdns.md, after RFC 6762.

import { type Uuid, utf8 } from '../base/bytes.ts'
import { Queue } from '../base/queue.ts'
import { NEVER } from '../base/time.ts'
import { createJitter, type Jitter } from './jitter.ts'
import {
  addressesOf,
  hostOf,
  isAskable,
  isAt,
  isInstance,
  isLocalHost,
  isName,
  isPort,
  labelOf,
  MDNS_PORT,
  MDNS_SERVICE,
  type MdnsNode,
  type MdnsPacket,
  type MdnsQuestion,
  type MdnsRecord,
  type MdnsText,
  pulseNameOf,
  readTexts,
} from './mdns.ts'
import { MdnsPulse } from './mdns-pulse.ts'
import {
  type MdnsObstacle,
  MdnsRepeaters,
  type MdnsSurroundings,
  type Repeated,
} from './mdns-repeaters.ts'
import { type MdnsEffect, MdnsResponder, type MdnsSource } from './mdns-responder.ts'

export type { MdnsObstacle, MdnsSurroundings } from './mdns-repeaters.ts'
export type { MdnsEffect, MdnsSource } from './mdns-responder.ts'

/**
 * How a received multicast DNS packet was classified. A packet is counted once for each node in it.
 */
export type MdnsKind =
  /** It was a question, and this node answered. */
  | 'asked'
  /** A node is here. */
  | 'alive'
  /** A node is leaving. */
  | 'goodbye'
  /** This node sent it. */
  | 'own'
  /** It came from a node with another beacon port. */
  | 'otherNetwork'
  /** It is not a correct entry of a node. */
  | 'malformed'
  /** Another node had the same instance name, so this node chose a new one. */
  | 'conflict'
  /** The table is full (mdns.md 6.1, 6.2). */
  | 'tooMany'

/** A node that multicast DNS has found. */
export interface MdnsInstance {
  /** Its name, without `_zre._tcp`. */
  readonly instance: string
  readonly uuid: Uuid | null
  /** Its address. While that is unknown, the address from which its packets come. */
  readonly address: string
  /**
   * The address from which its packets come, if that is not its own: a router that repeats
   * multicast DNS.
   */
  readonly repeater?: string
  /** Its TCP port; null while unknown. */
  readonly port: number | null
  /** Whether it has the same beacon port as this node; null while unknown. */
  readonly ours: boolean | null
  readonly secondsLeft: number
}

/** The state of multicast DNS on one interface. */
export interface MdnsTableDiagnostics {
  /** The name of our own instance. */
  readonly instance: string
  readonly sent: {
    readonly announcements: number
    readonly questions: number
    readonly answers: number
  }
  readonly heard: Readonly<Record<MdnsKind, number>>
  readonly instances: readonly MdnsInstance[]
}

type Pointer = Extract<MdnsRecord, { type: 'PTR' }>

/** A known instance. Times that are not set are Infinity. */
interface Instance {
  readonly name: string
  /** The address that sent its records. */
  source: string
  /** The target of its SRV record. Empty until that is known. */
  host: string
  /** The address of its host. */
  address: string | undefined
  /** 0 until it is known. */
  port: number
  text: MdnsText | undefined
  /** When the instance last became complete, moved, or answered after it was lost. */
  foundAt: number
  /** When its SRV record was last received. */
  heardAt: number
  /** When the TTL of its SRV record ends. */
  expiresAt: number
  /** When its PTR record was last received. */
  pointerAt: number
  /** When the TTL of its PTR record ends. */
  pointerUntil: number
  /** When to ask for its records. */
  askAt: number
  /** How many questions had no answer. */
  askCount: number
  /** Whether the connection to its node broke and it has not answered since. */
  isLost: boolean
  /** Whether the effect `withheld` has reported it. */
  isReported: boolean
}

/** An instance whose records are all known. */
type Complete = Instance & { readonly text: MdnsText; readonly address: string }

/** The records of one instance in a packet. */
interface InstanceRecords {
  readonly name: string
  pointer: MdnsRecord | undefined
  srv: Extract<MdnsRecord, { type: 'SRV' }> | undefined
  txt: Extract<MdnsRecord, { type: 'TXT' }> | undefined
}

/** The sender of a response, and all records in it. */
interface Origin {
  readonly from: string
  readonly records: readonly MdnsRecord[]
}

/** The most instances that are remembered (mdns.md 6.1). */
const INSTANCES_MAX = 1_024
/** The most questions and records of one packet that are read (mdns.md 6.2). */
const RECORDS_MAX = 256
/**
 * The limit for known answers in one packet. With the question and all headers, the packet stays
 * below the MTU (mdns.md 5.6).
 */
const KNOWN_BYTES_MAX = 1_300
/** The most questions in one packet. Even the longest names fit. */
const QUESTIONS_MAX = 12
/** The most known answers that are sent with a question. */
const KNOWN_MAX = 256
/** Longer times to live are shortened to this. */
const TTL_MAX_S = 4_500
const SECOND_MS = 1_000
const QUESTION_INTERVAL_MAX_MS = 3_600_000
/** After its goodbye, an instance is kept for this time. */
const GOODBYE_MS = 1_000
/** After an unanswered question, an instance is kept for this time. */
const LOOKUP_MS = 10_000
const LOOKUPS_MAX = 4
/** When records are refreshed, as fractions of their TTL. */
const REFRESHES = [0.8, 0.85, 0.9, 0.95]
/**
 * How many browse queries a node sends after its start. Only the keeper of the pulse sends more
 * (mdns.md 5.1).
 */
const FIRST_QUESTIONS = 3
/** A node that has lost more instances than this asks for none of them (mdns.md 5.5). */
const LOST_MAX = 12
/**
 * The announcements of all nodes are spread over this time when two networks join (mdns.md 8.4).
 */
const JOIN_SPREAD_MS = 1_500
/**
 * A node that has not entered keeps being reported for this long after its SRV record arrived
 * (mdns.md 3.7).
 */
const REPORT_MS = 120_000
/**
 * How long a node behind a repeater has to dial us before the effect `withheld` is emitted
 * (mdns.md 9.4).
 */
const WITHHELD_MS = 15_000

/** The DNS-SD of one node on one interface, from start() to stop(). */
export class MdnsTable {
  readonly #node: MdnsNode
  readonly #accepts: (publicKey: string | undefined) => boolean
  readonly #port: number
  readonly #effects = new Queue<MdnsEffect>()
  readonly #responder: MdnsResponder
  readonly #jitter: Jitter
  readonly #pulse: MdnsPulse
  readonly #surroundings: MdnsSurroundings | undefined
  readonly #repeaters: MdnsRepeaters | undefined
  readonly #instances = new Map<string, Instance>()
  readonly #heard: Record<MdnsKind, number> = {
    asked: 0,
    alive: 0,
    goodbye: 0,
    own: 0,
    otherNetwork: 0,
    malformed: 0,
    conflict: 0,
    tooMany: 0,
  }
  #questionCount = 0
  #running = false
  #askAt = NEVER
  #askedAt = Number.NEGATIVE_INFINITY
  #askIntervalMs = SECOND_MS
  #firstQuestionsLeft = 0
  #reviewAt = NEVER
  #wakeAt = NEVER

  /**
   * @param port the UDP port of multicast DNS. Tests use another port, so that other programs do
   *   not hear them.
   * @param accepts whether a node with this public key is in our network. Default: only nodes that
   *   do not encrypt.
   * @param surroundings without them, records from a repeater count as malformed, and no node is
   *   reported again (mdns.md 3.7, 9).
   */
  constructor(
    node: MdnsNode,
    port = MDNS_PORT,
    accepts = (publicKey: string | undefined): boolean => publicKey === undefined,
    surroundings?: MdnsSurroundings,
  ) {
    this.#node = node
    this.#port = port
    this.#accepts = accepts
    this.#jitter = createJitter(node.uuid)
    this.#pulse = new MdnsPulse(node.uuid)
    const isKeeper = () => this.#pulse.isKeeper
    this.#responder = new MdnsResponder(node, { port, effects: this.#effects, isKeeper })
    this.#surroundings = surroundings
    this.#repeaters = surroundings && new MdnsRepeaters(node.address, surroundings)
  }

  // Inputs.

  /** Announces our node, and begins to ask for others (mdns.md 4.1, 5.1). */
  start(now: number): void {
    this.#running = true
    this.#responder.announce(now)
    this.#askSoon(now)
    this.#firstQuestionsLeft = FIRST_QUESTIONS
    this.#pulse.start(now)
    if (this.#surroundings !== undefined) this.#reviewAt = now + SECOND_MS
    this.handleTimeout(now)
  }

  /** A packet arrived on our interface. */
  handlePacket(packet: MdnsPacket, from: MdnsSource, now: number): void {
    const { questions, answers, additionals } = packet
    if (!this.#running) return
    if (questions.length + answers.length + additionals.length > RECORDS_MAX) {
      this.#heard.tooMany++
    } else if (packet.type === 'query') {
      if (this.#responder.handleQuery(packet, from, now)) this.#heard.asked++
      this.#wake(this.#responder.pollTimeout())
    } else if (from.port === this.#port) {
      this.#handleResponse([...answers, ...additionals], from.address, now)
    }
  }

  /**
   * If multicast DNS missed a peer that has entered, it may have missed others too, so the keeper
   * queries again (mdns.md 8.5).
   */
  handleEnter(uuid: Uuid, now: number): void {
    if (!this.#running || !this.#pulse.isKeeper) return
    if (this.#instancesOf(uuid).every(({ isLost }) => isLost)) this.#askSoon(now)
  }

  /** A peer said GOODBYE over its connection. */
  handleGoodbye(uuid: Uuid, now: number): void {
    for (const instance of this.#instancesOf(uuid)) this.#dismiss(instance, now)
  }

  /** The connection to a peer ended. Asks whether it is still there, and where (mdns.md 5.5). */
  handleExit(uuid: Uuid, now: number): void {
    if (!this.#running) return
    for (const instance of this.#instancesOf(uuid)) {
      instance.isLost = true
      instance.expiresAt = Math.min(instance.expiresAt, now + LOOKUP_MS)
      this.#lookUp(instance, now)
    }
    if (this.#hasLostMany()) {
      this.#askIntervalMs = QUESTION_INTERVAL_MAX_MS
      this.#askAt = now + QUESTION_INTERVAL_MAX_MS
    } else if (this.#pulse.isKeeper) {
      this.#askSoon(now)
    }
  }

  handleTimeout(now: number): void {
    if (!this.#running) return
    this.#wakeAt = NEVER
    this.#responder.handleTimeout(now)
    if (now >= this.#askAt) this.#askForAll(now)
    if (this.#pulse.take(now)) this.#askForPulse(now)
    this.#sweep(now)
    if (now >= this.#reviewAt) this.#review(now)
    this.#wake(Math.min(this.#askAt, this.#reviewAt))
    this.#wake(Math.min(this.#pulse.pollTimeout(), this.#responder.pollTimeout()))
  }

  /** Says goodbye. Nothing is sent afterwards (mdns.md 4.7). */
  stop(): void {
    if (!this.#running) return
    this.#running = false
    this.#wakeAt = NEVER
    this.#instances.clear()
    this.#responder.stop()
  }

  // Outputs.

  pollEffect(): MdnsEffect | undefined {
    return this.#effects.shift()
  }

  /** When to call handleTimeout(); Infinity if nothing waits. */
  pollTimeout(): number {
    return this.#wakeAt
  }

  diagnostics(now: number): MdnsTableDiagnostics {
    const instances = [...this.#instances.values()].map((instance) => ({
      instance: labelOf(instance.name),
      uuid: instance.text?.uuid ?? null,
      address: instance.address ?? instance.source,
      ...(isRepeated(instance) && { repeater: instance.source }),
      port: instance.port || null,
      ours: instance.text === undefined ? null : this.#isOurs(instance.text),
      secondsLeft: Math.max(0, Math.round((instance.expiresAt - now) / SECOND_MS)),
    }))
    return {
      instance: labelOf(this.#responder.records.srv.name),
      sent: { questions: this.#questionCount, ...this.#responder.sent },
      heard: { ...this.#heard },
      instances,
    }
  }

  // Questions.

  /** Asks for all nodes soon. The interval then grows as after the start (mdns.md 5.1). */
  #askSoon(now: number): void {
    this.#askIntervalMs = SECOND_MS
    this.#askAt = Math.max(now + this.#jitter(20, 120), this.#askedAt + SECOND_MS)
    this.#wake(this.#askAt)
  }

  #askForAll(now: number): void {
    this.#askAt = now + this.#askIntervalMs
    this.#askIntervalMs = Math.min(2 * this.#askIntervalMs, QUESTION_INTERVAL_MAX_MS)
    if (this.#firstQuestionsLeft > 0) this.#firstQuestionsLeft--
    else if (!this.#pulse.isKeeper) return
    this.#askedAt = now
    // We receive our own query too, so list our own PTR record as a known answer to avoid answering
    // it.
    const packets: MdnsRecord[][] = [[this.#responder.records.pointer]]
    let bytes = sizeOf(this.#responder.records.srv.name)
    for (const pointer of this.#knownInstances(now)) {
      bytes += sizeOf(pointer.target)
      if (bytes > KNOWN_BYTES_MAX) {
        packets.push([])
        bytes = sizeOf(pointer.target)
      }
      packets.at(-1)?.push(pointer)
    }
    for (const [index, answers] of packets.entries()) {
      const questions = index === 0 ? [{ name: MDNS_SERVICE, type: 'PTR' }] : []
      this.#ask(questions, { answers, ...(index < packets.length - 1 && { truncated: true }) })
    }
  }

  /**
   * The responder gets the question directly, because a firewall may drop the copy that comes back
   * (mdns.md 8.2).
   */
  #askForPulse(now: number): void {
    const { network, address } = this.#node
    const query = this.#ask([{ name: pulseNameOf(network), type: 'PTR' }])
    this.#responder.handleQuery(query, { address, port: this.#port }, now)
  }

  /**
   * The known-answer list: PTR records with more than half of their TTL left, which others need not
   * send again (mdns.md 5.2).
   */
  #knownInstances(now: number): Pointer[] {
    const known: Pointer[] = []
    for (const { name, pointerAt, pointerUntil, isLost } of this.#instances.values()) {
      const leftMs = pointerUntil - now
      const isKnown = !isLost && isAskable(name) && leftMs > (pointerUntil - pointerAt) / 2
      if (!isKnown || known.length === KNOWN_MAX) continue
      const ttl = Math.floor(leftMs / SECOND_MS)
      known.push({ name: MDNS_SERVICE, type: 'PTR', target: name, ttl, flush: false })
    }
    return known
  }

  #ask(questions: readonly MdnsQuestion[], more: Partial<MdnsPacket> = {}): MdnsPacket {
    if (questions.length > 0) this.#questionCount++
    const nothing = { answers: [], additionals: [] }
    const packet: MdnsPacket = { type: 'query', id: 0, questions, ...nothing, ...more }
    this.#effects.push({ type: 'send', packet, to: undefined })
    return packet
  }

  /** Asks for the records of one instance soon, and then a few more times (mdns.md 5.3). */
  #lookUp(instance: Instance, now: number): void {
    instance.askCount = 0
    instance.askAt = isAskable(instance.name) ? now + this.#jitter(20, 120) : NEVER
    this.#wake(instance.askAt)
  }

  /** Whether so many peers are lost that the network has probably failed (mdns.md 5.5). */
  #hasLostMany(): boolean {
    let count = 0
    for (const { isLost } of this.#instances.values()) if (isLost) count++
    return count > LOST_MAX
  }

  /** Forgets expired instances, and asks for those that expire soon. */
  #sweep(now: number): void {
    let questions: MdnsQuestion[] = []
    const hasLostMany = this.#hasLostMany()
    for (const [key, instance] of this.#instances) {
      const { name, text, host, address } = instance
      if (instance.isLost && hasLostMany) instance.askAt = NEVER
      if (now >= instance.expiresAt) {
        this.#instances.delete(key)
        continue
      }
      if (now >= instance.askAt) {
        questions.push({ name, type: 'SRV' })
        if (text === undefined) questions.push({ name, type: 'TXT' })
        if (address === undefined && isLocalHost(host)) questions.push({ name: host, type: 'A' })
        this.#planQuestion(instance, now)
      }
      if (questions.length >= QUESTIONS_MAX) {
        this.#ask(questions)
        questions = []
      }
      this.#wake(Math.min(instance.askAt, instance.expiresAt))
    }
    if (questions.length > 0) this.#ask(questions)
  }

  /**
   * Plans the next question: a few for an instance with missing records, and one before the records
   * expire for a complete one (mdns.md 5.3 and 5.4).
   */
  #planQuestion(instance: Instance, now: number): void {
    const { heardAt, expiresAt } = instance
    if (instance.isLost || !isComplete(instance)) {
      const afterMs = SECOND_MS * 2 ** instance.askCount++
      instance.askAt = instance.askCount < LOOKUPS_MAX ? now + afterMs : NEVER
      return
    }
    // If the records arrived late, some of these moments have passed already.
    do {
      const share = REFRESHES[instance.askCount++] ?? NEVER
      instance.askAt = heardAt + (expiresAt - heardAt) * (share + this.#jitter(0, 0.02))
    } while (instance.askAt <= now)
  }

  // Reports.

  /** Reports the nodes that have not entered (mdns.md 3.7, 9.3 and 9.4). */
  #review(now: number): void {
    this.#reviewAt = now + SECOND_MS
    const nodes = [...this.#instances.values()].filter((instance) => this.#isNode(instance))
    this.#repeaters?.review(nodes.filter(isRepeated).map(repeatedOf), now)
    const isKeeper = this.#pulse.isSoleKeeper(now)
    for (const node of nodes) {
      const hasEntered = this.#surroundings?.addressOf(node.text.uuid) !== undefined
      if (hasEntered || now - node.heardAt >= REPORT_MS) continue
      const obstacle = this.#report(node, { isKeeper, now })
      if (obstacle === undefined || node.isReported || now - node.foundAt < WITHHELD_MS) continue
      node.isReported = true
      this.#effects.push({ type: 'withheld', ...repeatedOf(node), port: node.port, obstacle })
    }
  }

  /**
   * Reports a node as alive, unless it must not be dialled.
   * @returns the obstacle in that case.
   */
  #report(
    node: Complete,
    moment: { readonly isKeeper: boolean; readonly now: number },
  ): MdnsObstacle | undefined {
    const { text, address, port } = node
    const obstacle = isRepeated(node)
      ? this.#repeaters?.obstacleTo(repeatedOf(node), moment)
      : undefined
    if (obstacle === undefined)
      this.#effects.push({ type: 'alive', uuid: text.uuid, address, port })
    return obstacle
  }

  /** Whether an instance is a node of our network that is believed to be there. */
  #isNode(instance: Instance): instance is Complete {
    return isComplete(instance) && !instance.isLost && this.#isOurs(instance.text)
  }

  #instancesOf(uuid: Uuid): Instance[] {
    return [...this.#instances.values()].filter(({ text }) => text?.uuid === uuid)
  }

  // Packets that arrive.

  #handleResponse(records: readonly MdnsRecord[], from: string, now: number): void {
    const received = new Map<string, InstanceRecords>()
    for (const record of records) {
      const isPointer = record.type === 'PTR' && isName(record.name, MDNS_SERVICE)
      const name = isPointer ? record.target : record.name
      if (!isInstance(name)) continue

      const key = name.toLowerCase()
      const about = received.get(key) ?? {
        name,
        pointer: undefined,
        srv: undefined,
        txt: undefined,
      }
      received.set(key, about)
      if (isPointer) about.pointer = record
      else if (record.type === 'SRV') about.srv = record
      else if (record.type === 'TXT') about.txt = record
    }

    for (const [key, about] of received) {
      const { name, pointer, srv, txt } = about
      if (isName(name, this.#responder.records.srv.name)) this.#handleOwn(srv, now)
      else if ((srv ?? pointer ?? txt)?.ttl === 0) this.#handleGone(key, from, now)
      else if (srv === undefined || this.#admits(key, { srv, from, records })) {
        this.#learn(key, { about, from, records }, now)
      }
    }

    const pulseName = pulseNameOf(this.#node.network)
    for (const record of records) {
      if (record.type === 'PTR' && isName(record.name, pulseName))
        this.#handlePulse(record, from, now)
    }
  }

  /** Whether to accept an SRV record (mdns.md 3.3, 9.2). */
  #admits(
    key: string,
    { srv, from, records }: { readonly srv: NonNullable<InstanceRecords['srv']> } & Origin,
  ): boolean {
    if (isAt(from, srv, records)) return true
    if (!isPort(srv.port) || this.#repeaters === undefined) {
      this.#heard.malformed++
      return false
    }
    const known = this.#instances.get(key)
    return known === undefined || known.isLost || known.address !== known.source
  }

  /** Another node keeps the pulse (mdns.md 8.1, 8.3 and 8.4). */
  #handlePulse({ target, ttl }: Pointer, from: string, now: number): void {
    const keeper = this.#instances.get(target.toLowerCase())
    if (ttl === 0 || keeper === undefined || !this.#isNode(keeper)) return
    if (keeper.address === from) this.#pulse.handlePulse(keeper.text.uuid, now)
    if (this.#responder.hasAnnouncedSince(keeper.foundAt)) return
    this.#responder.announce(now + this.#jitter(0, JOIN_SPREAD_MS))
    this.#wake(this.#responder.pollTimeout())
  }

  /**
   * A record of our instance name arrived: our own, or a conflict with another node (mdns.md 2.7).
   */
  #handleOwn(srv: InstanceRecords['srv'], now: number): void {
    if (srv === undefined || srv.ttl === 0 || isName(srv.target, hostOf(this.#node.uuid))) {
      this.#heard.own++
      return
    }
    this.#heard.conflict++
    this.#responder.rename(now)
    this.#wake(now)
  }

  #isOurs({ network, publicKey }: MdnsText): boolean {
    return network === this.#node.network && this.#accepts(publicKey)
  }

  /**
   * Handles the withdrawal of an instance's records. Ignored unless it comes from the address that
   * sent them (mdns.md 3.5).
   */
  #handleGone(key: string, from: string, now: number): void {
    const instance = this.#instances.get(key)
    if (instance === undefined || instance.source !== from) return
    this.#dismiss(instance, now)
    if (instance.text === undefined || !this.#isOurs(instance.text)) return
    this.#heard.goodbye++
    this.#effects.push({ type: 'goodbye', uuid: instance.text.uuid })
  }

  #dismiss(instance: Instance, now: number): void {
    instance.expiresAt = Math.min(instance.expiresAt, now + GOODBYE_MS)
    instance.askAt = NEVER
    instance.isLost = true
    this.#wake(instance.expiresAt)
  }

  #learn(
    key: string,
    { about, from, records }: { readonly about: InstanceRecords } & Origin,
    now: number,
  ): void {
    const { pointer, srv, txt } = about
    const text = txt === undefined ? undefined : this.#read(txt)
    if (txt !== undefined && text === undefined) return
    if (text?.uuid === this.#node.uuid) {
      this.#heard.own++
      return
    }

    const instance = this.#instances.get(key) ?? this.#create(key, { name: about.name, from, now })
    const wasComplete = isComplete(instance)
    const { address, isLost } = instance

    if (pointer !== undefined) {
      instance.pointerAt = now
      instance.pointerUntil = now + lifeOf(pointer)
    }

    if (srv !== undefined) {
      // A node that moved sends all records again, so records from its former address are dropped.
      if (instance.source !== from) instance.text = undefined
      if (instance.source !== from || !isName(instance.host, srv.target))
        instance.address = undefined
      instance.source = from
      instance.host = srv.target
      instance.port = srv.port
      instance.heardAt = now
      instance.expiresAt = now + lifeOf(srv)
      instance.isLost = false
    }

    if (instance.source === from) {
      if (text !== undefined) instance.text = text
      instance.address = this.#chooseAddress(instance, records)
    }

    if (!wasComplete || isLost || instance.address !== address) instance.foundAt = now
    this.#conclude(instance, { isNews: srv !== undefined || !wasComplete, now })
  }

  /**
   * Chooses an instance's address among its A records: the sender's address, or else the current
   * one, or else the first (mdns.md 3.3).
   */
  #chooseAddress(
    { host, source, address }: Instance,
    records: readonly MdnsRecord[],
  ): string | undefined {
    const received = host === '' ? [] : addressesOf(host, records)
    if (received.includes(source)) return source
    if (this.#repeaters === undefined || received.length === 0) return address
    return received.find((one) => one === address) ?? received[0]
  }

  /**
   * Reports an instance if its records are complete, and otherwise queries for the missing ones.
   */
  #conclude(
    instance: Instance,
    { isNews, now }: { readonly isNews: boolean; readonly now: number },
  ): void {
    if (!isComplete(instance)) {
      if (instance.askAt === NEVER && instance.askCount === 0) this.#lookUp(instance, now)
    } else if (!this.#isOurs(instance.text)) {
      this.#heard.otherNetwork++
      instance.askAt = NEVER
    } else if (isNews) {
      this.#heard.alive++
      instance.askCount = 0
      this.#planQuestion(instance, now)
      if (!isAskable(instance.name)) instance.askAt = NEVER
      // Report as a non-keeper, because right after an outage every node is a keeper. A real keeper
      // dials later, in #review().
      this.#report(instance, { isKeeper: false, now })
    }
    this.#wake(Math.min(instance.askAt, instance.expiresAt))
  }

  #read({ texts }: NonNullable<InstanceRecords['txt']>): MdnsText | undefined {
    try {
      return readTexts(texts)
    } catch {
      this.#heard.malformed++
      return undefined
    }
  }

  /** Adds an instance, which expires unless the rest of its records arrive within LOOKUP_MS. */
  #create(
    key: string,
    { name, from, now }: { readonly name: string; readonly from: string; readonly now: number },
  ): Instance {
    if (this.#instances.size === INSTANCES_MAX) this.#evictOne()

    const instance: Instance = {
      name,
      source: from,
      host: '',
      address: undefined,
      port: 0,
      text: undefined,
      foundAt: now,
      heardAt: now,
      expiresAt: now + LOOKUP_MS,
      pointerAt: now,
      pointerUntil: now,
      askAt: NEVER,
      askCount: 0,
      isLost: false,
      isReported: false,
    }

    this.#instances.set(key, instance)
    return instance
  }

  /**
   * Evicts the instance that expires first, among those from the source address with the most
   * instances (mdns.md 6.1).
   */
  #evictOne(): void {
    const counts = new Map<string, number>()
    for (const { source } of this.#instances.values()) {
      counts.set(source, (counts.get(source) ?? 0) + 1)
    }
    const most = Math.max(...counts.values())
    let first: [string, Instance] | undefined
    for (const entry of this.#instances) {
      if (counts.get(entry[1].source) !== most) continue
      if (first === undefined || entry[1].expiresAt < first[1].expiresAt) first = entry
    }
    if (first !== undefined) this.#instances.delete(first[0])
    this.#heard.tooMany++
  }

  #wake(at: number): void {
    if (at < this.#wakeAt) this.#wakeAt = at
  }
}

function isComplete(instance: Instance): instance is Complete {
  return instance.text !== undefined && instance.address !== undefined
}

function isRepeated({ address, source }: Instance): boolean {
  return address !== undefined && address !== source
}

function repeatedOf({ text, address, source }: Complete): Repeated {
  return { uuid: text.uuid, address, repeater: source }
}

/** How long a record is valid, in milliseconds. */
function lifeOf({ ttl }: MdnsRecord): number {
  return SECOND_MS * Math.min(ttl, TTL_MAX_S)
}

/**
 * The size of a pointer to an instance without compression: two names and ten bytes between them.
 */
function sizeOf(instance: string): number {
  return utf8(instance).length + MDNS_SERVICE.length + 14
}
