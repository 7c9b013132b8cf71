/**
 * A simulated network of Harmony machines, with pipes instead of sockets. A seed determines how long data takes.
 * A pipe can break so that one side, both or neither notices. The test advances the time.
 */

import type { Uuid } from '../../protocol/base/bytes.ts'
import type { OwnEndpoint } from '../../protocol/base/endpoints.ts'
import type { ContactOffer, Harmony, KeptMessages, LinkChange } from '../../protocol/index.ts'
import type { ConnectionId } from '../../protocol/peers/peer-record.ts'
import { decodeZre, encodeZre, type Frames } from '../../protocol/zre/zre.ts'
import {
  content,
  type Deed,
  deedsOf,
  endpointOf,
  harmonyOf,
  identityOf,
  line,
  uuidOf,
} from './harmony.ts'
import { expect, Witness } from './witness.ts'

/** The data that a real mesh keeps for a contact: all messages since its HELLO. */
type Kept = KeptMessages & { token: string; confirmed: number; readonly messages: Frames[] }

/** Data in a pipe. */
type Item = Frames | 'ping' | 'pong' | 'end'

/** A connection that `from` dialled to `to`. A side is open until it closes the pipe or learns that it is lost. */
type Pipe = {
  readonly from: Villager
  readonly to: Villager
  readonly dialled: ConnectionId
  readonly accepted: ConnectionId
  fromOpen: boolean
  toOpen: boolean
  /** Nothing passes any more, whether the sides know it or not. */
  broken: boolean
  held: boolean
  /** Data that has arrived at `to` and was not read: messages, and at last the end. */
  readonly inbox: Item[]
  /** The time until which data is on its way, for each side. */
  readonly arrivesAt: { from: number; to: number }
  /** The proof of the contact that began over this pipe, if both sides can continue one. */
  readonly token: string | undefined
  /** How many messages of `to` the dialling side had. */
  readonly read: number
  /** How many messages had been written before the unanswered PING. */
  readonly asked: { from: number; to: number }
}

type Villager = {
  readonly number: number
  readonly uuid: Uuid
  readonly harmony: Harmony
  readonly witness: Witness
  readonly pipes: Map<ConnectionId, Pipe>
  readonly log: string[]
  acceptedCount: number
  alive: boolean
  /** How many of its messages it reported as lost. */
  lostCount: number
  /** The messages to each other node, and those received from each. */
  readonly said: Map<Uuid, string[]>
  readonly heard: Map<Uuid, string[]>
}

export type Notice = 'both' | 'dialler' | 'inbox' | 'nobody'

export class Village {
  now = 0
  readonly villagers: Villager[] = []
  readonly pipes: Pipe[] = []
  /** How many of ten beacons are lost. */
  beaconLoss = 0
  readonly #identities: boolean
  #whispers = 0
  #seed: number
  readonly #plans: { readonly at: number; readonly run: () => void }[] = []
  readonly #apart = new Set<string>()
  /** Numbers of nodes that cannot be dialled. */
  readonly walled = new Set<number>()
  readonly #isModern: boolean
  /** Whether all nodes have IPv4 and IPv6. */
  readonly #isDual: boolean

  constructor(seed: number, size: number, { isDual = false, isModern = seed % 3 !== 0 } = {}) {
    this.#isModern = isModern
    this.#seed = seed
    this.#identities = seed % 2 === 0
    this.#isDual = isDual
    for (let number = 1; number <= size; number++) this.settle(number)
  }

  /** A number below `limit`. */
  random(limit: number): number {
    this.#seed = (this.#seed + 0x6d2b79f5) | 0
    let mixed = Math.imul(this.#seed ^ (this.#seed >>> 15), 1 | this.#seed)
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed
    return ((mixed ^ (mixed >>> 14)) >>> 0) % limit
  }

  get living(): Villager[] {
    return this.villagers.filter(({ alive }) => alive)
  }

  /** Adds a node at the endpoint of that number, with a new uuid. */
  settle(number: number): void {
    const node = 16 * number + this.villagers.length
    // In half of all villages, a node at the endpoint of an earlier one claims to be a restart of it.
    const headers = this.#identities ? identityOf(number, this.villagers.length) : {}
    const harmony = harmonyOf({ node, headers })
    const villager: Villager = {
      number,
      uuid: uuidOf(node),
      harmony,
      witness: new Witness(),
      pipes: new Map(),
      log: [],
      acceptedCount: 0,
      alive: true,
      lostCount: 0,
      said: new Map(),
      heard: new Map(),
    }
    this.villagers.push(villager)
    harmony.start(endpointOf(number), this.#homesOf(number))
    this.#beacon(villager)
  }

  /** Advances time. */
  pass(ms: number): void {
    const end = this.now + ms
    for (;;) {
      const plan = this.#plans[0]
      let at = plan?.at ?? Number.POSITIVE_INFINITY
      for (const { alive, harmony } of this.villagers) {
        if (alive) at = Math.min(at, harmony.pollTimeout())
      }
      if (at > end) break
      this.now = Math.max(this.now, at)
      if (plan !== undefined && plan.at <= this.now) {
        this.#plans.shift()
        plan.run()
      }
      for (const villager of this.villagers) {
        if (!villager.alive || villager.harmony.pollTimeout() > this.now) continue
        villager.harmony.handleTimeout(this.now)
        expect(villager.harmony.pollTimeout() > this.now, 'nothing more is due')
        this.#drain(villager)
      }
    }
    this.now = end
  }

  whisper(from: Villager, to: Villager): void {
    const text = `${++this.#whispers}`
    if (from.harmony.whisper(to.uuid, content(text), this.now) > 0) add(from.said, to.uuid, text)
    this.#drain(from)
  }

  /** Joins a group, or leaves it. */
  turn(villager: Villager, group: string): void {
    if (!villager.harmony.join(group, this.now)) villager.harmony.leave(group, this.now)
    this.#drain(villager)
  }

  /** Breaks a pipe and loses its data. A side that notices does so soon, and the other one only by its timeouts. */
  cut(pipe: Pipe, notice: Notice): void {
    pipe.broken = true
    if (notice === 'both' || notice === 'dialler') this.#tell(pipe, 'from')
    if (notice === 'both' || notice === 'inbox') this.#tell(pipe, 'to')
  }

  /** Disconnects two nodes, or connects them again. */
  apart(one: Villager, other: Villager, apart: boolean): void {
    for (const key of [pair(one, other), pair(other, one)]) {
      if (apart) this.#apart.add(key)
      else this.#apart.delete(key)
    }
    if (!apart) return
    for (const pipe of this.pipes) {
      if (pair(pipe.from, pipe.to) === pair(one, other)) this.cut(pipe, 'nobody')
      if (pair(pipe.from, pipe.to) === pair(other, one)) this.cut(pipe, 'nobody')
    }
  }

  together(): void {
    this.#apart.clear()
    this.walled.clear()
  }

  /** Kills a node. Its peers may learn it from TCP. */
  kill(villager: Villager, notice: boolean): void {
    villager.alive = false
    for (const pipe of this.pipes) {
      if (pipe.from === villager) this.cut(pipe, notice ? 'inbox' : 'nobody')
      if (pipe.to === villager) this.cut(pipe, notice ? 'dialler' : 'nobody')
    }
  }

  /** Stops a node with a goodbye, and starts it again. */
  restart(villager: Villager): void {
    villager.harmony.stop()
    this.#drain(villager)
    for (const connection of [...villager.pipes.keys()]) this.#close(villager, connection)
    villager.harmony.finish()
    villager.pipes.clear()
    villager.witness.connections.clear()
    for (const other of this.living) if (this.random(2) === 0) this.hint(villager, other)
    villager.harmony.start(endpointOf(villager.number), this.#homesOf(villager.number))
  }

  /** A beacon with port 0, true or forged. */
  hint(about: Villager, to: Villager): void {
    this.#later(this.random(20), () => {
      to.harmony.handleGoodbyeHint(about.uuid, this.now)
      this.#drain(to)
    })
  }

  /** Reports a node at the endpoint of that number, or at its other address. The number may be wrong. */
  seed(villager: Villager, number: number, isOther = false): void {
    const endpoint = isOther ? otherOf(number) : endpointOf(number)
    villager.harmony.handleSeed(endpoint, this.now)
    this.#drain(villager)
  }

  /** Sends a beacon of a node. */
  announce(about: Villager, to: Villager, endpoint = endpointOf(about.number)): void {
    this.#later(this.random(20), () => {
      if (!to.alive) return
      to.harmony.handleDiscovered({ uuid: about.uuid, endpoint, source: 'beacon' }, this.now)
      this.#drain(to)
    })
  }

  /** The number of enters and exits so far. */
  comings(): number {
    const lines = this.villagers.flatMap(({ log }) => log)
    return lines.filter((text) => / (enter|exit) /.test(text)).length
  }

  /** All violations: each node must see all others, and each whisper must arrive once and in order. */
  complaints(): string[] {
    const complaints: string[] = []
    const living = this.living.sort((one, other) => (one.uuid < other.uuid ? -1 : 1))
    const expected = (villager: Villager) =>
      living
        .filter((other) => other !== villager)
        .map(({ uuid, harmony }) => `${uuid.slice(0, 4)} ${harmony.ownGroups().sort()}`)
    for (const villager of living) {
      const seen = villager.harmony
        .peers()
        .sort((one, other) => (one.uuid < other.uuid ? -1 : 1))
        .map(({ uuid, groups }) => `${uuid.slice(0, 4)} ${[...groups].sort()}`)
      const wanted = expected(villager)
      if (seen.join() !== wanted.join()) {
        complaints.push(`${villager.uuid.slice(0, 4)} sees ${seen.join('; ')}, not ${wanted}`)
      }
      const { counters } = villager.harmony.diagnostics(this.now)
      if ('message-while-held' in counters) complaints.push('what was held was read')
    }
    for (const { uuid, said, lostCount } of this.living) {
      let missing = 0
      for (const other of living) {
        const [sent, came] = [said.get(other.uuid) ?? [], other.heard.get(uuid) ?? []]
        const expected = sent.filter((text) => came.includes(text))
        if (came.join() !== expected.join()) complaints.push(`${sent} came as ${came}`)
        missing += sent.length - came.length
      }
      if (missing > lostCount) complaints.push(`${missing} are missing, told were ${lostCount}`)
    }
    for (const { harmony, lostCount } of this.living) {
      const { sent, waiting, unconfirmed, confirmed, lost } = harmony.diagnostics(this.now).messages
      const sum = waiting + unconfirmed + confirmed + lost
      if (sent !== sum) complaints.push(`${sent} messages became ${sum}`)
      if (lost !== lostCount) complaints.push(`${lost} are lost, told were ${lostCount}`)
    }
    const links = this.pipes.filter((pipe) => !pipe.broken && pipe.fromOpen && pipe.toOpen)
    for (const [index, { from, to }] of links.entries()) {
      const isSecond = links.slice(0, index).some((link) => link.from === from && link.to === to)
      if (isSecond) complaints.push(`${from.number} has two links to ${to.number}`)
    }
    return complaints
  }

  #beacon(villager: Villager): void {
    if (!villager.alive) return
    for (const other of this.living) {
      const cut = this.#apart.has(pair(villager, other)) || this.random(10) < this.beaconLoss
      if (other === villager || cut) continue
      for (const { endpoint } of this.#homesOf(villager.number)) {
        if (!this.#isDual || this.random(10) >= this.beaconLoss)
          this.announce(villager, other, endpoint)
      }
    }
    this.#later(1_000, () => this.#beacon(villager))
  }

  #homesOf(number: number): OwnEndpoint[] {
    const ipv4 = { endpoint: endpointOf(number), bits: 24 }
    return this.#isDual ? [ipv4, { endpoint: `tcp://[fd00::${number}]:49152`, bits: 64 }] : [ipv4]
  }

  /** Events at the same time run in the order of scheduling. */
  #later(ms: number, run: () => void): void {
    const at = this.now + ms
    const before = this.#plans.findLastIndex((plan) => plan.at <= at)
    this.#plans.splice(before + 1, 0, { at, run })
  }

  #drain(villager: Villager): void {
    for (const effect of deedsOf(villager.harmony, this)) {
      if (effect.type !== 'trace') villager.log.push(`${this.now} ${line(effect)}`)
      villager.witness.see(effect)
      if (effect.type === 'exit') {
        villager.lostCount += effect.lost
      } else if (effect.type === 'trace' && effect.trace.type === 'lost') {
        villager.lostCount += Number.parseInt(effect.trace.reason ?? '', 10)
      }
      this.#execute(villager, effect)
    }
  }

  #execute(villager: Villager, effect: Deed): void {
    switch (effect.type) {
      case 'dial':
        this.#later(1 + this.random(20), () => this.#reach(villager, effect))
        break
      case 'send': {
        const pipe = villager.pipes.get(effect.connection)
        if (pipe === undefined) return
        const message = encodeZre(effect.command, effect.sequence)
        this.#keep(villager, pipe, effect.connection)?.messages.push(message)
        this.#carry(pipe, message, farSideOf(effect.connection))
        break
      }
      case 'share': {
        const pipe = villager.pipes.get(effect.connection)
        if (pipe !== undefined) this.#repeat(villager, pipe, effect.connection, pipe.read)
        break
      }
      case 'close':
        this.#close(villager, effect.connection)
        break
      case 'hold':
      case 'resume': {
        const pipe = villager.pipes.get(effect.connection)
        if (pipe === undefined) return
        pipe.held = effect.type === 'hold'
        this.#later(0, () => this.#read(pipe))
        break
      }
      case 'whisper':
        add(villager.heard, effect.peer.uuid, decodeText(effect.content))
        break
      case 'measure': {
        const pipe = villager.pipes.get(effect.connection)
        if (pipe === undefined) return
        const side = effect.connection > 0 ? 'from' : 'to'
        pipe.asked[side] = keptOf(villager, effect.connection)?.messages.length ?? 0
        this.#carry(pipe, 'ping', farSideOf(effect.connection))
        break
      }
    }
  }

  #reach(from: Villager, { connection, endpoint, continues }: Deed & { type: 'dial' }): void {
    if (!from.alive || !from.witness.connections.has(connection)) return
    const isThere = (number: number) =>
      otherOf(number) === endpoint ||
      this.#homesOf(number).some((home) => home.endpoint === endpoint)
    const to = this.living.find(({ number }) => isThere(number))
    const isCut = to === undefined || this.#apart.has(pair(from, to)) || this.walled.has(to.number)
    if (isCut) {
      const nobodyListens = to === undefined
      this.#link(from, connection, { type: 'lost', reason: 'nobody is there', nobodyListens })
      return
    }
    const accepted = -++to.acceptedCount
    // Two current Lyre nodes can continue a contact. Other inboxes belong to older or foreign nodes.
    const isLasting = this.isLasting(from) && this.isLasting(to)
    const known = continues && to.harmony.contactWith(from.uuid)
    const isContinued =
      isLasting &&
      continues !== undefined &&
      known?.token === continues.kept.token &&
      known.received >= continues.kept.confirmed
    const newToken = isLasting ? `token ${this.pipes.length}` : undefined
    const token = isContinued ? continues.kept.token : newToken
    const told = isContinued ? known.received : 0
    const read = isContinued ? (continues?.received ?? 0) : 0
    const pipe: Pipe = {
      from,
      to,
      dialled: connection,
      accepted,
      fromOpen: true,
      toOpen: true,
      broken: false,
      held: false,
      inbox: [],
      arrivesAt: { from: 0, to: 0 },
      asked: { from: 0, to: 0 },
      token,
      read,
    }
    this.pipes.push(pipe)
    from.pipes.set(connection, pipe)
    to.pipes.set(accepted, pipe)
    // Inboxes of Lyre name themselves, others do not.
    const uuid = this.isLasting(to) || to.number % 2 === 0 ? to.uuid : undefined
    const up = { type: 'up', answers: true, sequence: undefined } as const
    const network = endpoint.includes('[') ? 'fd00::' : '10.0.0.'
    const [here, there] = [`${network}${from.number}`, `${network}${to.number}`]
    const offer = (told: number, read: number): ContactOffer | undefined =>
      isLasting ? { continues: isContinued, told, read, token } : undefined
    this.#link(to, accepted, { ...up, uuid: from.uuid, address: here, contact: offer(told, read) })
    this.#link(
      from,
      connection,
      { ...up, uuid, address: there, contact: offer(read, told) },
      () => {
        if (isContinued) this.#repeat(from, pipe, connection, told)
      },
    )
  }

  /** Whether a node can continue a contact over another connection. */
  isLasting({ number }: Villager): boolean {
    return this.#isModern && number !== 3
  }

  /** The kept messages of a contact that can continue. */
  #keep(villager: Villager, pipe: Pipe, connection: ConnectionId): Kept | undefined {
    const mailbox = villager.harmony.mailbox(connection)
    if (mailbox === undefined) return undefined
    if (mailbox.kept === undefined && pipe.token !== undefined) {
      const kept: Kept = { token: pipe.token, confirmed: 0, messages: [] }
      mailbox.kept = kept
    }
    return mailbox.kept as Kept | undefined
  }

  /** Continues a contact over a pipe, after the messages that the other side has. */
  #repeat(villager: Villager, pipe: Pipe, connection: ConnectionId, read: number): void {
    const mailbox = villager.harmony.mailbox(connection)
    const kept = mailbox?.kept as Kept | undefined
    if (mailbox === undefined || kept === undefined) return
    expect(read >= kept.confirmed, 'what is confirmed was read')
    kept.confirmed = read
    // The other side gets the HELLO over this pipe.
    if (read === 0 && pipe.token !== undefined) kept.token = pipe.token
    const again = kept.messages.slice(read)
    const contents = again.filter((frames) => /whisper|shout/.test(decodeZre(frames).type)).length
    mailbox.confirmCount(read, contents)
    for (const message of again) this.#carry(pipe, message, farSideOf(connection))
  }

  #link(
    villager: Villager,
    connection: ConnectionId,
    change: LinkChange,
    before?: () => void,
  ): void {
    if (!villager.alive) return
    if (change.type === 'up') {
      villager.witness.up(connection)
    } else if (change.type !== 'measured') {
      villager.witness.connections.delete(connection)
      villager.pipes.delete(connection)
    }
    villager.harmony.handleLink(connection, change, this.now)
    before?.()
    this.#drain(villager)
  }

  #carry(pipe: Pipe, item: Item, side: 'from' | 'to'): void {
    const at = Math.max(pipe.arrivesAt[side], this.now + this.random(20))
    pipe.arrivesAt[side] = at
    this.#later(at - this.now, () => {
      if (pipe.broken && item !== 'end') return
      if (side === 'from') {
        this.#hear(pipe, item)
        return
      }
      pipe.inbox.push(item)
      if (!pipe.toOpen || !pipe.to.alive) return
      pipe.to.harmony.handleActivity(pipe.accepted, this.now)
      this.#drain(pipe.to)
      this.#read(pipe)
    })
  }

  /** Delivers data in the direction of the side that dialled. */
  #hear(pipe: Pipe, item: Item): void {
    const { from, dialled } = pipe
    if (!pipe.fromOpen || !from.alive || !from.pipes.has(dialled)) return
    from.harmony.handleActivity(dialled, this.now)
    if (item === 'ping') {
      this.#carry(pipe, 'pong', 'to')
    } else if (item === 'pong') {
      this.#answer(pipe, 'from')
    } else if (item !== 'end') {
      from.harmony.handleMessage(dialled, decodeZre(item), this.now)
      this.#drain(from)
    }
  }

  #read(pipe: Pipe): void {
    // A mesh notices the end of a held connection. With one address for each node, it may also notice it late.
    const isOver = pipe.held && pipe.inbox.at(-1) === 'end' && this.#isDual
    if (isOver) pipe.inbox.splice(0, pipe.inbox.length - 1)
    while ((!pipe.held || isOver) && pipe.toOpen && pipe.to.alive) {
      const item = pipe.inbox.shift()
      if (item === undefined) return
      if (item === 'ping') {
        this.#carry(pipe, 'pong', 'from')
        continue
      }
      if (item === 'pong') {
        this.#answer(pipe, 'to')
        continue
      }
      if (item === 'end') {
        pipe.toOpen = false
        this.#link(pipe.to, pipe.accepted, { type: 'lost', reason: 'end of stream' })
        return
      }
      pipe.to.harmony.handleMessage(pipe.accepted, decodeZre(item), this.now)
      this.#drain(pipe.to)
    }
  }

  /** The other side has read everything that was written before the PING. */
  #answer(pipe: Pipe, side: 'from' | 'to'): void {
    const connection = side === 'from' ? pipe.dialled : pipe.accepted
    const kept = keptOf(pipe[side], connection)
    if (kept !== undefined) kept.confirmed = Math.max(kept.confirmed, pipe.asked[side])
    this.#link(pipe[side], connection, { type: 'measured', roundTripMs: 20 })
  }

  #close(villager: Villager, connection: ConnectionId): void {
    const pipe = villager.pipes.get(connection)
    if (pipe === undefined) return
    villager.pipes.delete(connection)
    if (connection > 0) {
      pipe.fromOpen = false
      if (!pipe.broken) this.#carry(pipe, 'end', 'to')
    } else {
      pipe.toOpen = false
      if (!pipe.broken) this.#tell(pipe, 'from')
    }
  }

  #tell(pipe: Pipe, side: 'from' | 'to'): void {
    if (side === 'to') {
      this.#carry(pipe, 'end', 'to')
      return
    }
    this.#later(this.random(100), () => {
      if (!pipe.fromOpen) return
      pipe.fromOpen = false
      this.#link(pipe.from, pipe.dialled, { type: 'lost', reason: 'reset' })
    })
  }
}

function farSideOf(connection: ConnectionId): 'from' | 'to' {
  return connection > 0 ? 'to' : 'from'
}

function keptOf({ harmony }: Villager, connection: ConnectionId): Kept | undefined {
  return harmony.mailbox(connection)?.kept as Kept | undefined
}

function add(texts: Map<Uuid, string[]>, uuid: Uuid, text: string): void {
  const known = texts.get(uuid)
  if (known === undefined) texts.set(uuid, [text])
  else known.push(text)
}

/** A second address of a node, which is not announced. */
function otherOf(number: number): string {
  return `tcp://10.0.1.${number}:49152`
}

function pair(from: Villager, to: Villager): string {
  return `${from.number} ${to.number}`
}

function decodeText(frames: Frames): string {
  return frames.map((frame) => new TextDecoder().decode(frame)).join()
}
