/**
 * Programs that flood and relay, each on a bare peer machine. They follow the guide: each waits
 * whenever its machine says so. Their tasks are generators, so a run needs no promise.
 */

import { endpointOf, harmonyOf, uuidOf } from './harmony.ts'

export { Random } from '../../sim/world/random.ts'

const MIB = 2 ** 20
/** The defaults of a loop over events(). */
const EVENT_BYTES_MAX = 32 * MIB
const BEHIND = { count: 4_096, bytes: EVENT_BYTES_MAX / 4 }
const EXCUSED_BYTES = 64 * MIB
const LATENCY_MS = 1
/** A run in which no program has handled a message for this long is blocked. */
const BLOCKED_MS = 25_000
const BYTES = new Uint8Array(8 * MIB)

export type Plan = {
  /** The indexes of the programs that it sends to, in the order in which it does. */
  readonly targets: readonly number[]
  /** Its loops that only send. Each message is relayed `hops` times. */
  readonly floods: readonly { count: number; bytes: number; hops: number }[]
  /** For each message, its reader sends this many messages of this size to each target. */
  readonly relay: { count: number; bytes: number }
  readonly handleMs: number
  /** Whether its reader is an async listener, and not a loop. */
  readonly isConcurrent?: boolean
  /** Whether it shouts to all targets at once, and does not whisper to each. */
  readonly shouts?: boolean
  /** Whether it waits before it sends, and not after. */
  readonly waitsFirst?: boolean
}

class Network {
  now = 0
  handledAt = 0
  owedCount = 0
  programs = []
  /** By time, what happens then. */
  #agenda = new Map()

  after(ms, act) {
    const at = this.now + ms
    if (this.#agenda.has(at)) this.#agenda.get(at).push(act)
    else this.#agenda.set(at, [act])
  }

  runUntil(isDone) {
    while (!isDone() && this.now < this.handledAt + BLOCKED_MS) {
      const timeouts = this.programs.map(({ harmony }) => harmony.pollTimeout())
      this.now = Math.max(this.now, Math.min(...this.#agenda.keys(), ...timeouts))
      for (const act of this.#agenda.get(this.now) ?? []) act()
      this.#agenda.delete(this.now)
      for (const program of this.programs) {
        if (program.harmony.pollTimeout() <= this.now)
          program.input(() => program.harmony.handleTimeout(this.now))
      }
    }
  }
}

/** A peer machine, whose connections lose nothing, and carry 1 MiB in a round trip. */
class Node {
  #ends = new Map()
  #acceptedCount = 0

  constructor(network, index) {
    this.network = network
    this.uuid = uuidOf(index + 1)
    this.endpoint = endpointOf(index + 1)
    this.harmony = harmonyOf({ node: index + 1 })
    this.harmony.start(this.endpoint)
  }

  get now() {
    return this.network.now
  }

  /** Gives the machine an input, and carries out all that follows. */
  input(act) {
    act()
    do {
      for (let effect = this.harmony.pollEffect(); effect; effect = this.harmony.pollEffect())
        this.#carryOut(effect)
    } while (this.resumeTask() || !this.harmony.idle)
  }

  #carryOut(effect) {
    const { type, connection } = effect
    if (type === 'dial') this.#dial(effect)
    else if (type === 'whisper' || type === 'shout') this.receive(effect)
    else if (type === 'write') this.#write(connection)
    else if (type === 'zmtp-ping') {
      const end = this.#ends.get(connection)
      const pong = { type: 'pong', roundTripMs: 2, mark: this.harmony.mailbox(connection).mark() }
      end.node.#later(1, (other) => other.handleActivity(end.connection, this.now))
      this.#later(2, (own) => own.handleConnection(connection, pong, this.now))
    }
  }

  #write(connection) {
    const end = this.#ends.get(connection)
    const mailbox = this.harmony.mailbox(connection)
    if (end.isFull) return
    mailbox.resendable ??= { token: end.token, confirmed: 0 }

    for (let bytes = 0; !end.isFull; end.isFull = bytes >= MIB) {
      const command = mailbox.poll()
      if (command === undefined) break
      const message = { ...command, sequence: mailbox.sequence }
      end.node.#later(1, (other) => other.handleMessage(end.connection, message, this.now))
      bytes += command.bytes ?? 0
    }
    this.harmony.handleWritten(connection, this.now)
    if (!end.isFull) return
    this.#later(2, () => {
      end.isFull = false
      this.#write(connection)
    })
  }

  #dial({ connection, endpoint }) {
    const node = this.network.programs.find((other) => other.endpoint === endpoint)
    const accepted = -++node.#acceptedCount
    const session = { continues: false, told: 0, read: 0, token: `${this.uuid} ${node.uuid}` }
    const up = ({ uuid }) => ({ type: 'up', uuid, address: '', answers: true, session })
    this.#ends.set(connection, { node, connection: accepted, token: session.token, isFull: false })
    node.#later(1, (other) => other.handleConnection(accepted, up(this), this.now))
    this.#later(1, (own) => own.handleConnection(connection, up(node), this.now))
  }

  #later(tripCount, act) {
    this.network.after(tripCount * LATENCY_MS, () => this.input(() => act(this.harmony)))
  }
}

class Program extends Node {
  lostCount = 0
  bytesMax = 0
  #reader
  #queue = []
  #count = 0
  #bytes = { excused: 0, limited: 0 }
  #isReading = false
  #ready = []
  #waiting = new Map()

  constructor(network, index, plan) {
    super(network, index)
    this.plan = plan
    this.group = `from ${index}`
    this.#reader = { isConcurrent: plan.isConcurrent === true, bytes: 0 }
  }

  get isSending() {
    return this.floodCount > 0
  }

  begin() {
    this.floodCount = this.plan.floods.length
    this.input(() => this.#ready.push(...this.plan.floods.map((flood) => this.#flood(flood))))
  }

  /**
   * Runs one task until it sleeps or waits.
   * @returns false if none can run.
   */
  resumeTask() {
    const { flow } = this.harmony
    const wait = this.#ready.length === 0 ? flow.endNextWait(this.now) : undefined
    const task = wait === undefined ? this.#ready.shift() : this.#waiting.get(wait)
    if (task === undefined) return false
    this.#waiting.delete(wait)

    const { done, value } = task.next()
    if (done) return true
    if (typeof value !== 'number') this.#waiting.set(value, task)
    else this.network.after(value, () => this.input(() => this.#ready.push(task)))
    return true
  }

  receive({ peer, content: [[hops], { length }] }) {
    const { flow } = this.harmony
    const reader = this.#reader
    const isExcused = reader.isConcurrent || flow.isExcused(reader, peer.uuid, this.#bytes.excused)
    const memory = isExcused ? 'excused' : 'limited'
    if (!isExcused && this.#bytes.limited + length > EVENT_BYTES_MAX) {
      this.lostCount++
      this.network.owedCount--
    } else this.#add({ hops, length, memory })

    const bytes = this.#bytes.excused + this.#bytes.limited
    reader.bytes = bytes
    this.bytesMax = Math.max(this.bytesMax, bytes)
    if (this.#count > BEHIND.count || bytes > BEHIND.bytes || flow.isSlow(reader))
      flow.handleBehind(reader, peer.uuid, this.now)
  }

  #add(message) {
    this.#count++
    this.#bytes[message.memory] += message.length
    if (this.#reader.isConcurrent) this.#ready.push(this.#listen(message))
    else this.#queue.push(message)
    if (this.#isReading || this.#reader.isConcurrent) return
    this.#isReading = true
    this.#ready.push(this.#loop())
  }

  #remove({ length, memory }) {
    const { flow } = this.harmony
    this.#count--
    this.#bytes[memory] -= length
    const bytes = this.#bytes.excused + this.#bytes.limited
    this.#reader.bytes = bytes
    if (!flow.isSlow(this.#reader)) return
    const isShort = this.#count <= BEHIND.count / 2 && bytes <= BEHIND.bytes / 2
    flow[isShort ? 'handleCaughtUp' : 'handleProgress'](this.#reader, this.now)
  }

  *#loop() {
    for (let message = this.#queue.shift(); message; message = this.#queue.shift()) {
      this.#remove(message)
      yield* this.#handle(message)
    }
    this.#isReading = false
  }

  *#listen(message) {
    yield* this.#handle(message)
    this.#remove(message)
  }

  *#handle({ hops }) {
    const { network, plan } = this
    yield plan.handleMs
    network.handledAt = this.now
    for (let index = 0; hops > 0 && index < plan.relay.count; index++)
      for (const to of this.#receivers) yield* this.#send(to, plan.relay.bytes, hops - 1)
    network.owedCount--
  }

  *#flood({ count, bytes, hops }) {
    const receivers = this.#receivers
    for (let index = 0; index < count && receivers.length > 0; index++)
      yield* this.#send(receivers[index % receivers.length], bytes, hops)
    this.floodCount--
  }

  get #receivers() {
    const { shouts, targets } = this.plan
    return shouts ? [{ group: this.group }] : targets.map((index) => ({ uuid: uuidOf(index + 1) }))
  }

  *#send(to, bytes, hops) {
    const { harmony } = this
    const content = [Uint8Array.of(hops), BYTES.subarray(0, bytes)]
    if (this.plan.waitsFirst) yield* this.#drain(to)
    harmony.flow.handleSent(content)
    this.network.owedCount +=
      to.uuid === undefined
        ? harmony.shout(to.group, content, this.now, true)
        : harmony.whisper(to.uuid, content, this.now, undefined, true)
    if (!this.plan.waitsFirst) yield* this.#drain(to)
  }

  *#drain(to) {
    const { flow } = this.harmony
    if (flow.isClear(to.uuid, to.group) || !flow.handleAsked(to, this.now)) return
    yield flow.beginWait(to, this.now)
  }
}

/** Runs the programs until all messages are handled or lost, or until they are blocked. */
export function runPrograms(plans: readonly Plan[]) {
  const network = new Network()
  const programs = plans.map((plan, index) => new Program(network, index, plan))
  network.programs = programs
  for (const { plan, group } of programs)
    for (const index of plan.targets) programs[index].harmony.join(group, 0)
  for (const program of programs) {
    for (const { uuid, endpoint } of programs)
      program.input(() => program.harmony.handleDiscovered({ uuid, endpoint, source: 'beacon' }, 0))
  }

  const haveMet = () => programs.every(({ harmony }) => harmony.peerCount() === plans.length - 1)
  network.runUntil(haveMet)
  network.handledAt = network.now
  for (const program of programs) program.begin()
  const isDone = () => network.owedCount === 0 && programs.every(({ isSending }) => !isSending)
  network.runUntil(isDone)

  const senderCountOf = (index) => plans.filter(({ targets }) => targets.includes(index)).length
  const boundOf = (index) => EVENT_BYTES_MAX + EXCUSED_BYTES * senderCountOf(index) + BYTES.length
  return {
    isBlocked: !isDone() || !haveMet(),
    lostCount: programs.reduce((sum, { lostCount }) => sum + lostCount, 0),
    exceedsBound: programs.some(({ bytesMax }, index) => bytesMax > boundOf(index)),
  }
}
