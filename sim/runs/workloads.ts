// The simulated applications of a run. Between begin() and end(), a workload starts and stops
// nodes, joins and leaves groups, and sends messages. Each content is unique, so that the checker
// can distinguish messages.

import { utf8 } from '../../protocol/base/bytes.ts'
import { BurstError } from '../../src/node/burst-error.ts'
import type { LyreEvent } from '../../src/node/events/events.ts'
import type { Lyre } from '../../src/node/lyre.ts'
import type { LyreOptions } from '../../src/node/options/options.ts'
import { OPEN_NETWORK, type RunNetwork } from '../checker/checked-nodes.ts'
import { SLOT_HEADER } from '../checker/encryption-checks.ts'
import { LOGGED_AT } from '../checker/log-checks.ts'
import type { ProgramLedger } from '../checker/program-ledger.ts'
import type { Random } from '../world/random.ts'
import type { Faults } from './faults/fault-options.ts'
import { ObviousPrograms } from './obvious/obvious-programs.ts'
import { drawRotatedNetwork, drawSealedNetwork } from './run-networks.ts'
import type { NodeSlot, RunNodes } from './run-nodes.ts'
import type { Workload } from './workload.ts'

/** The names of all workloads. */
export type WorkloadName =
  | 'book'
  | 'flap'
  | 'flashcrowd'
  | 'rolling'
  | 'sleepers'
  | 'roam'
  | 'soak'
  | 'mesh'
  | 'flood'
  | 'hostile'
  | 'sealed'
  | 'logs'
  | 'questions'
  | 'obvious'

/** A description of each workload. */
export const WORKLOADS: Readonly<Record<WorkloadName, string>> = {
  book: 'the tester of the ZeroMQ guide: random starts and stops, groups, whispers and shouts that are answered',
  flap: 'several hundred groups, joined and left in bursts, and mailboxes that hold ten messages',
  flashcrowd: 'all nodes start within one second, send messages, and stop within another second',
  rolling:
    'one node after the other is stopped or killed, and replaced by a new one at the same port',
  sleepers: 'a fifth of the nodes sleep for minutes, like laptops',
  roam: 'all nodes are on two subnets; cables are unplugged, addresses change, laptops are closed and clocks are set',
  soak: 'all nodes run and send little, for a long time',
  mesh: 'all nodes start within one second and send no messages, which tests a full mesh',
  flood:
    'a fifth of the nodes send more than others can read, up to a megabyte at once, and join a thousand groups',
  hostile: 'like book, but among nodes that break the protocol',
  sealed:
    'like book, but in sealed networks beside an open one, among programs that have no key and repeat what they record',
  logs: 'like roam, but nodes log in bursts, stop and start again, and the collector moves and has its clock set too',
  questions:
    'like book, but nodes also wait for all others with synced(), right after their start and later',
  obvious:
    'small programs as the guide shows them: they start, listen, shout with drained(), set values, call and stop, or are killed and sleep',
}

/**
 * The size of the payload header: how many more rounds of answers may follow (hops), and a unique
 * number.
 */
const HEAD_BYTES = 9
/** Boundary sizes for additional frames, at which their encoding changes. */
const EDGES: readonly number[] = [0, 1, 255, 256, 246, 247, 3_000]
const HOPS_MAX = 3
const HOUR_MS = 3_600_000
const NODES_MAX = 10_000
/** The queue limit of nodes that are flooded. */
const FLOOD_MESSAGES_MAX = 20
/** Nodes keep few log records, so that some are lost. */
const LOG_RECORDS_MAX = 40
const GROUPS = Array.from({ length: 10 }, (_, index) => `GROUP00${index}`)

/** Calls synced() on a node, and passes the result to the checker. */
export type Ask = (lyre: Lyre) => void

/**
 * Creates a workload.
 * @param checks the parts of the checker that workloads report to. It is created after the
 *   workload.
 */
export function createWorkload(
  { workload: name, faults }: { readonly workload: WorkloadName; readonly faults: Faults },
  random: Random,
  checks: { readonly ask: Ask; readonly ledger: () => ProgramLedger },
): Workload {
  switch (name) {
    case 'book':
    case 'hostile':
      return new Book(random)
    case 'flap':
      return new Flap(random)
    case 'flashcrowd':
      return new FlashCrowd(random)
    case 'rolling':
      return new Rolling(random)
    case 'sleepers':
      return new Sleepers(random)
    case 'roam':
      return new Roam(random)
    case 'soak':
      return new Soak(random)
    case 'mesh':
      return new FullMesh(random)
    case 'flood':
      return new Flood(random)
    case 'sealed':
      return new Sealed(random)
    case 'logs':
      return new Logs(random)
    case 'questions':
      return new Questions(random, checks.ask)
    case 'obvious':
      return new ObviousPrograms(random, checks.ledger, faults.windowBytes)
  }
}

/** A node that answers messages. */
interface AnsweringNode {
  readonly slot: NodeSlot
  readonly random: Random
}

/** The common part of all workloads: they answer messages, and act at random times. */
abstract class TalkingWorkload implements Workload {
  readonly subnets: readonly string[] = ['lan']
  readonly hasShortQueues: boolean = false
  protected readonly random: Random
  protected runNodes: RunNodes | undefined
  readonly #answering = new WeakMap<Lyre, AnsweringNode>()
  #isSubscribed = false
  #contentCount = 0
  readonly #number = new DataView(new ArrayBuffer(8))
  readonly #numberBytes = new Uint8Array(this.#number.buffer)
  #calls: (() => void)[] = []

  constructor(random: Random) {
    this.random = random
  }

  options(_index: number): LyreOptions {
    return {}
  }

  networkOf(_index: number): RunNetwork {
    return OPEN_NETWORK
  }

  prepare(slot: NodeSlot): void {
    const { lyre } = slot
    this.#answering.set(lyre, { slot, random: this.random.fork(`answers of ${lyre.uuid}`) })
  }

  begin(runNodes: RunNodes): void {
    this.runNodes = runNodes
    if (!this.#isSubscribed) {
      runNodes.simulation.react(({ lyre }, event) => {
        const answering = lyre && this.#answering.get(lyre)
        if (answering !== undefined) this.#answer(answering, event)
      })
    }
    this.#isSubscribed = true
    this.act(runNodes)
  }

  end(): void {
    this.runNodes = undefined
    for (const call of this.#calls) call()
    this.#calls = []
  }

  /** Starts all repeated actions. */
  protected abstract act(runNodes: RunNodes): void

  /** Does something repeatedly until the end. `gapMs` is the mean time in between. */
  protected repeat(
    name: string,
    gapMs: number,
    act: (random: Random, runNodes: RunNodes) => void,
  ): void {
    const { runNodes } = this
    if (runNodes === undefined) return
    const random = this.random.fork(`${name} from ${runNodes.simulation.now}`)
    const index = this.#calls.length
    const wait = () => {
      this.#calls[index] = runNodes.simulation.schedule(random.between(1, 2 * gapMs), () => {
        act(random, runNodes)
        wait()
      })
    }
    wait()
  }

  /** Lets random nodes shout to random groups. `gapMs` is the mean time in between. */
  protected shouts(gapMs: number, groups: readonly string[]): void {
    this.repeat('shouts', gapMs, (random, runNodes) => {
      const slot = runNodes.pick(random)
      if (slot !== undefined) this.shout(slot, random.pick(groups), random)
    })
  }

  /** Does something once later, unless the workload ends before. */
  protected later(runNodes: RunNodes, ms: number, act: () => void): void {
    this.#calls.push(runNodes.simulation.schedule(ms, act))
  }

  /**
   * Creates a payload. Most have one frame. Every sixteenth has more, with boundary sizes at which
   * their encoding changes.
   */
  protected content(random: Random, hops: number): Uint8Array[] {
    const bytes = new Uint8Array(HEAD_BYTES + sizeOf(random))
    const number = ++this.#contentCount
    bytes[0] = hops
    this.#number.setFloat64(0, number)
    bytes.set(this.#numberBytes, 1)
    if (number % 16 !== 0) return [bytes]
    const cycle = number / 16
    const sizes = EDGES.slice(cycle % EDGES.length).slice(0, 1 + (cycle % 3))
    return [bytes, ...sizes.map((size) => new Uint8Array(size).fill(number))]
  }

  protected whisper(slot: NodeSlot, uuid: string, random: Random): void {
    this.send(() => slot.lyre.whisper(uuid, this.content(random, HOPS_MAX)))
  }

  protected shout(slot: NodeSlot, group: string, random: Random, hops = HOPS_MAX): void {
    this.send(() => slot.lyre.shout(group, this.content(random, hops)))
  }

  /** With the default queues, no workload sends enough for the error of a burst. */
  protected send(act: () => void): void {
    try {
      act()
    } catch (error) {
      if (!(error instanceof BurstError && this.hasShortQueues)) throw error
    }
  }

  protected toggle({ lyre }: NodeSlot, group: string): void {
    if (!lyre.join(group)) lyre.leave(group)
  }

  /**
   * Answers half of the whispers and a third of the shouts, like the tester of the ZeroMQ guide.
   */
  #answer({ slot, random }: AnsweringNode, event: LyreEvent): void {
    switch (event.type) {
      case 'enter':
        this.whisper(slot, event.peer.uuid, random)
        break
      case 'exit':
        if (event.cause !== 'stop') this.whisper(slot, event.peer.uuid, random)
        break

      case 'whisper':
        if (this.runNodes === undefined || random.chance(0.5)) break
        this.whisper(slot, event.peer.uuid, random)
        break

      case 'shout': {
        if (this.runNodes === undefined) break
        const { peer, group, content } = event
        const hops = content[0]?.[0] ?? 0
        if (random.chance(1 / 3)) this.whisper(slot, peer.uuid, random)
        // On average only one member answers. If a third of a large group did, the number of
        // messages would grow without end.
        const members = Math.max(3, slot.lyre.peersInGroup(group).length)
        if (hops > 0 && random.below(members) === 0) this.shout(slot, group, random, hops - 1)
        break
      }

      default:
        break
    }
  }
}

/** Most contents are small. A few need several packets. */
function sizeOf(random: Random): number {
  const kind = random.below(1_000)
  if (kind < 900) return kind % 40
  return kind < 998 ? random.below(2_000) : random.below(100_000)
}

class Book extends TalkingWorkload {
  /** Whether the workload keeps this node running, so that only a fault can stop it. */
  protected isSteady(_slot: NodeSlot): boolean {
    return false
  }

  protected act(runNodes: RunNodes): void {
    if (runNodes.awake.length === 0) {
      for (const slot of runNodes.slots) {
        if (slot.index % 2 === 0) runNodes.start(slot, { asNew: false })
      }
    }

    this.repeat('start or stop', 750, (random) => {
      const slot = random.pick(runNodes.slots)
      const asNew = random.chance(0.8)
      const lingerMs = random.chance(0.2) ? 0 : undefined
      if (this.isSteady(slot)) return
      if (slot.state === 'started') runNodes.stop(slot, lingerMs)
      else if (slot.state === 'stopped') runNodes.start(slot, { asNew })
    })

    // In a small network, each node changes its groups every second. A large network is limited to
    // ten changes per second in total, because joins would otherwise dominate the run.
    const gapMs = Math.max(1_000, 100 * runNodes.slots.length)
    for (const { index } of runNodes.slots) {
      this.repeat(`groups of ${index}`, gapMs, (random) => {
        const slot = runNodes.slots[index] as NodeSlot
        const group = random.pick(GROUPS)
        const shouts = random.below(10) === 0
        if (slot.asleep || slot.state === 'crashed') return
        this.toggle(slot, group)
        if (shouts) this.shout(slot, random.pick(GROUPS), random)
      })
    }
  }
}

class Questions extends Book {
  readonly #ask: Ask
  /** The nodes that have called synced() at least once. */
  readonly #asked = new WeakSet<Lyre>()

  constructor(random: Random, ask: Ask) {
    super(random)
    this.#ask = ask
  }

  /** Half of the nodes keep running, so that synced() has peers to ask. */
  protected override isSteady({ index }: NodeSlot): boolean {
    return index % 2 === 0
  }

  protected override act(runNodes: RunNodes): void {
    super.act(runNodes)
    this.repeat('questions', 100, (random) => {
      for (const { lyre } of runNodes.awake) {
        if (this.#asked.has(lyre) && !random.chance(0.01)) continue
        this.#asked.add(lyre)
        this.#ask(lyre)
      }
    })
  }
}

class Sealed extends Book {
  readonly #members = drawRotatedNetwork(this.random.fork('members'))
  readonly #neighbours = drawSealedNetwork(this.random.fork('neighbours'))

  /**
   * Of every five nodes, three are in the main sealed network, one is in the open network, and one
   * is in a neighbouring network.
   */
  override networkOf(index: number): RunNetwork {
    const place = index % 5
    return place < 3 ? this.#members : place === 3 ? OPEN_NETWORK : this.#neighbours
  }

  override options(index: number): LyreOptions {
    const { keys } = this.networkOf(index)
    return keys.length === 0 ? {} : { networkKey: this.random.fork(`key of ${index}`).pick(keys) }
  }

  protected override act(runNodes: RunNodes): void {
    for (const slot of runNodes.slots) runNodes.start(slot, { asNew: false })
    super.act(runNodes)
  }

  /**
   * Two in five nodes keep running, to show that outsiders cannot separate them. The checker would
   * excuse an exit soon after a start.
   */
  protected override isSteady({ index }: NodeSlot): boolean {
    return index % 5 < 2
  }

  /**
   * Appends a canary frame. The checker verifies that programs without the key never receive it in
   * plaintext.
   */
  protected override content(random: Random, hops: number): Uint8Array[] {
    return [...super.content(random, hops), utf8(SLOT_HEADER)]
  }
}

class Flap extends TalkingWorkload {
  override readonly hasShortQueues = true
  readonly #groups = Array.from({ length: 300 }, (_, index) => `FLAP${index}`)

  override options(_index: number): LyreOptions {
    return { limits: { queueMessagesMax: 10 } }
  }

  protected act(runNodes: RunNodes): void {
    for (const slot of runNodes.slots) runNodes.start(slot, { asNew: false })
    for (const { index } of runNodes.slots) {
      this.repeat(`groups of ${index}`, 2_000, (random) => {
        const slot = runNodes.slots[index] as NodeSlot
        const count = random.below(10) === 0 ? random.between(8, 30) : random.between(1, 6)
        if (slot.asleep || slot.state === 'crashed') return
        for (let toggle = 0; toggle < count; toggle++) {
          this.toggle(slot, random.pick(this.#groups))
        }
        this.shout(slot, random.pick(this.#groups), random)
      })
    }
  }
}

class Flood extends TalkingWorkload {
  override readonly hasShortQueues = true
  readonly #groups = Array.from({ length: 1_000 }, (_, index) => `FLOOD${index}`)

  override options(_index: number): LyreOptions {
    const queueMessagesMax = FLOOD_MESSAGES_MAX
    return { limits: { queueMessagesMax, queueBytesMax: 262_144, queueTotalBytesMax: 4_194_304 } }
  }

  override prepare(slot: NodeSlot): void {
    super.prepare(slot)
    slot.lyre.join(GROUPS[slot.index % 3] as string)
  }

  protected act(runNodes: RunNodes): void {
    for (const slot of runNodes.slots) runNodes.start(slot, { asNew: false })
    this.shouts(500, GROUPS.slice(0, 3))
    for (const { index } of runNodes.slots.filter((slot) => slot.index % 5 === 0)) {
      this.repeat(`floods of ${index}`, 10_000, (random) => {
        const slot = runNodes.slots[index] as NodeSlot
        const kind = random.below(4)
        const group = random.pick(GROUPS.slice(0, 3))
        if (slot.asleep || slot.state !== 'started') return
        // Only the first node sends the large message, because a megabyte is slow to simulate if
        // links split data into single bytes.
        if (kind === 0 && index === 0) this.#large(slot, group)
        else if (kind <= 1) for (const one of this.#groups) this.toggle(slot, one)
        else this.#many(slot, group, random)
      })
    }
  }

  /** Sends ten times as many messages as a queue holds. */
  #many(slot: NodeSlot, group: string, random: Random): void {
    for (let count = 0; count < 10 * FLOOD_MESSAGES_MAX; count++) {
      this.shout(slot, group, random, 0)
    }
  }

  /** Sends one message that is larger than a queue, which is allowed. */
  #large(slot: NodeSlot, group: string): void {
    const [head] = this.content(this.random, 0)
    const bytes = new Uint8Array(1_048_576)
    if (head !== undefined) bytes.set(head.subarray(0, HEAD_BYTES))
    this.send(() => slot.lyre.shout(group, bytes))
  }
}

class FlashCrowd extends TalkingWorkload {
  override prepare(slot: NodeSlot): void {
    super.prepare(slot)
    slot.lyre.join(GROUPS[slot.index % 5] as string)
  }

  protected act(runNodes: RunNodes): void {
    const random = this.random.fork(`crowd at ${runNodes.simulation.now}`)
    for (const slot of runNodes.slots) {
      this.later(runNodes, random.below(1_000), () =>
        runNodes.start(slot, { asNew: random.chance(0.5) }),
      )
    }
    this.shouts(500, GROUPS)
    this.repeat('goes', 20_000, (stream) => {
      for (const slot of runNodes.awake)
        this.later(runNodes, stream.below(1_000), () => runNodes.stop(slot))
      this.later(runNodes, 4_000, () => {
        for (const slot of runNodes.slots) {
          this.later(runNodes, stream.below(1_000), () => runNodes.start(slot, { asNew: true }))
        }
      })
    })
  }

  override end(): void {
    const { runNodes } = this
    super.end()
    for (const slot of runNodes?.slots ?? []) runNodes?.start(slot, { asNew: false })
  }
}

class Rolling extends TalkingWorkload {
  #index = 0

  override prepare(slot: NodeSlot): void {
    super.prepare(slot)
    slot.lyre.join(GROUPS[slot.index % 3] as string)
  }

  protected act(runNodes: RunNodes): void {
    for (const slot of runNodes.slots) runNodes.start(slot, { asNew: false })
    this.repeat('restart', 1_000, (random) => {
      const slot = runNodes.slots[this.#index++ % runNodes.slots.length] as NodeSlot
      const kills = random.chance(0.5)
      const backMs = random.below(3_000)
      if (kills) runNodes.crash(slot, 'kill')
      else runNodes.stop(slot, random.chance(0.5) ? 0 : undefined)
      this.#comeBack(runNodes, slot, backMs)
    })
    this.shouts(300, GROUPS.slice(0, 3))
  }

  #comeBack(runNodes: RunNodes, slot: NodeSlot, ms: number): void {
    runNodes.simulation.schedule(ms, () => {
      if (slot.state === 'moving') this.#comeBack(runNodes, slot, 500)
      else runNodes.start(slot, { asNew: true, keepPort: true })
    })
  }
}

class Sleepers extends TalkingWorkload {
  override prepare(slot: NodeSlot): void {
    super.prepare(slot)
    slot.lyre.join(GROUPS[slot.index % 3] as string)
  }

  protected act(runNodes: RunNodes): void {
    for (const slot of runNodes.slots) runNodes.start(slot, { asNew: false })
    this.repeat('sleep', 5_000, (random) => {
      const asleep = runNodes.slots.filter((slot) => slot.asleep)
      const slot = runNodes.pick(random)
      const ms = random.between(10_000, 300_000)
      if (slot === undefined || 5 * asleep.length >= runNodes.slots.length) return
      runNodes.sleep(slot)
      this.later(runNodes, ms, () => runNodes.wake(slot))
    })
    this.shouts(500, GROUPS.slice(0, 3))
  }
}

class Roam extends TalkingWorkload {
  override readonly subnets = ['lan', 'wlan']

  override prepare(slot: NodeSlot): void {
    super.prepare(slot)
    slot.lyre.join(GROUPS[slot.index % 3] as string)
  }

  protected act(runNodes: RunNodes): void {
    const { simulation } = runNodes
    for (const slot of runNodes.slots) runNodes.start(slot, { asNew: false })

    this.repeat('cable', 10_000, (random) => {
      const slot = runNodes.pick(random)
      const subnet = random.pick(this.subnets)
      const ms = random.between(500, random.chance(0.5) ? 8_000 : 60_000)
      if (slot === undefined) return
      runNodes.unplug(slot, subnet)
      this.later(runNodes, ms, () => runNodes.plug(slot, subnet))
    })

    this.repeat('address', 30_000, (random) => {
      const slot = runNodes.pick(random)
      const number = random.below(this.subnets.length)
      const reset = random.chance(0.5)
      if (slot === undefined) return
      const { addresses } = simulation.node(slot.lyre)
      const from = addresses[number % addresses.length]
      if (from !== undefined) simulation.moveTo(slot.lyre, undefined, { from, reset })
    })

    this.repeat('lid', 30_000, (random) => {
      const slot = runNodes.pick(random)
      const ms = random.between(1_000, random.chance(0.5) ? 20_000 : 300_000)
      if (slot === undefined || !runNodes.sleep(slot, 'suspend')) return
      this.later(runNodes, ms, () => runNodes.wake(slot))
    })

    this.repeat('clock', 60_000, (random) => {
      const slot = random.pick(runNodes.slots)
      simulation.setWallClock(slot.lyre, random.between(-HOUR_MS, HOUR_MS))
    })

    this.shouts(500, GROUPS.slice(0, 3))
  }

  override end(): void {
    const { runNodes } = this
    super.end()
    for (const slot of runNodes?.slots ?? []) {
      for (const subnet of this.subnets) runNodes?.plug(slot, subnet)
      runNodes?.wake(slot)
    }
  }
}

class Logs extends Roam {
  override options(_index: number): LyreOptions {
    return { state: 'state', limits: { logRecordsMax: LOG_RECORDS_MAX } }
  }

  protected override act(runNodes: RunNodes): void {
    const { simulation } = runNodes
    super.act(runNodes)

    this.repeat('records', 500, (random) => {
      const slot = runNodes.pick(random)
      const count = random.below(20) === 0 ? random.below(3 * LOG_RECORDS_MAX) : 1
      for (let index = 0; index < count; index++) {
        const level = random.pick(['error', 'warning', 'info', 'info', 'info'] as const)
        slot?.lyre.log(level, 'x'.repeat(sizeOf(random)), { [LOGGED_AT]: simulation.now })
      }
    })

    this.repeat('job', 10_000, (random) => {
      const slot = runNodes.pick(random)
      if (slot === undefined) return
      slot.lyre.log('error', 'its last words')
      runNodes.stop(slot, random.chance(0.3) ? 0 : undefined)
      this.later(runNodes, random.between(2_000, 10_000), () => {
        if (slot.state === 'stopped') runNodes.start(slot, { asNew: true })
      })
    })

    this.repeat('collector', 30_000, (random) => {
      const collector = simulation.nodes.find(({ logPort }) => logPort !== undefined)
      if (collector?.lyre === undefined) return
      const from = random.pick(collector.addresses)
      if (random.chance(0.5)) simulation.moveTo(collector.lyre, undefined, { from })
      else simulation.setWallClock(collector.lyre, random.between(-24 * HOUR_MS, 24 * HOUR_MS))
    })
  }
}

class Soak extends TalkingWorkload {
  override prepare(slot: NodeSlot): void {
    super.prepare(slot)
    slot.lyre.join(GROUPS[slot.index % 10] as string)
  }

  protected act(runNodes: RunNodes): void {
    for (const slot of runNodes.slots) runNodes.start(slot, { asNew: false })
    this.repeat('shouts', 30_000, (random) => {
      const slot = runNodes.pick(random)
      if (slot === undefined) return
      this.shout(slot, random.pick(GROUPS), random)
      this.toggle(slot, random.pick(GROUPS))
    })
  }
}

class FullMesh extends TalkingWorkload {
  override options(_index: number): LyreOptions {
    return { limits: { peersMax: NODES_MAX } }
  }

  override prepare(_slot: NodeSlot): void {}

  protected act(runNodes: RunNodes): void {
    const random = this.random.fork(`mesh at ${runNodes.simulation.now}`)
    for (const slot of runNodes.slots) {
      this.later(runNodes, random.below(1_000), () => runNodes.start(slot, { asNew: false }))
    }
  }
}
