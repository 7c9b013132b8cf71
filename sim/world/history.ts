// The history of a run: all datagrams, connections, actions and events of nodes, and faults. The
// digest covers all of it, and observers receive it.

import type { Uuid } from '../../protocol/base/bytes.ts'
import type { ZreMessage } from '../../protocol/zre/zre.ts'
import type { Address } from '../../src/host/host.ts'
import type { LyreEvent } from '../../src/node/events/events.ts'
import type { Lyre } from '../../src/node/lyre.ts'
import type { Action } from '../../src/node/transport/simulation-hooks.ts'
import { HistoryDigest } from './digest.ts'
import type { FileLoss } from './disk/power-cut-report.ts'
import { carriesValues } from './live-value-filter.ts'

/** A node in a simulation, and its machine. */
export interface SimulatedNode {
  /** Counts from 0 in the order of creation. restart() creates a new node with a new index. */
  readonly index: number
  /** Undefined for a host that a test created with createHost(). */
  readonly lyre: Lyre | undefined
  readonly uuid: Uuid
  /** The name of the machine. */
  readonly machine: string
  /** The current address of the machine, on its first subnet. */
  readonly address: string
  /** All current addresses, without those of unplugged cables. */
  readonly addresses: readonly string[]
  /** The port at which a collector receives logs. Undefined for all other nodes. */
  readonly logPort: number | undefined
  readonly state: 'running' | 'asleep' | 'crashed'
  /** The open resources of the process. Only timers that are set count. */
  readonly holds: Readonly<Record<'sockets' | 'servers' | 'connections' | 'timers', number>>
}

/**
 * A datagram. It is `sent` once, and then `delivered` or `dropped` once for each possible receiver.
 */
export interface DatagramRecord {
  /** Virtual milliseconds, as in all records. */
  readonly at: number
  readonly type: 'sent' | 'delivered' | 'dropped'
  /** The number of the datagram, the same in all its records. */
  readonly datagram: number
  readonly sender: SimulatedNode
  /** Undefined when it is sent, and if no node receives it. */
  readonly receiver: SimulatedNode | undefined
  readonly from: Address
  readonly to: Address
  /** Do not change these bytes, and copy them if you keep them. */
  readonly bytes: Uint8Array
  /** Why it was dropped, else empty. */
  readonly reason: string
}

/** Bytes of a connection: `written` by one side, or `delivered` to the other. */
export interface OctetsRecord {
  readonly at: number
  readonly type: 'written' | 'delivered'
  readonly connection: number
  readonly sender: SimulatedNode
  readonly receiver: SimulatedNode | undefined
  /** Do not change these bytes, and copy them if you keep them. */
  readonly bytes: Uint8Array
}

/** A ZRE message, with fidelity `message`. */
export interface MessageRecord {
  readonly at: number
  readonly type: 'written' | 'delivered'
  readonly connection: number
  readonly sender: SimulatedNode
  readonly receiver: SimulatedNode | undefined
  readonly message: ZreMessage
}

/**
 * A change of a connection. `dialled`: one side connects; `reason` is the endpoint. `accepted`: the
 * other side accepts. `opened`: the first side learns of it. `refused`: it could not connect.
 * `closed`: one record for each side, with its reason. `delayed`: packets were lost, and TCP sends
 * them again at `untilAt`.
 */
export interface ConnectionRecord {
  readonly at: number
  readonly type: 'dialled' | 'accepted' | 'opened' | 'refused' | 'delayed' | 'closed'
  readonly connection: number
  /**
   * The side that this record is about. For `dialled`, `opened` and `refused`, the side that
   * connects.
   */
  readonly node: SimulatedNode
  readonly other: SimulatedNode | undefined
  readonly reason: string
  /** Only for `delayed`. */
  readonly untilAt?: number
}

/** An event that a node is about to emit. */
export interface EventRecord {
  readonly at: number
  readonly node: SimulatedNode
  readonly event: LyreEvent
}

/** A call of the application to its node, such as start(), join(), shout() or set(). */
export interface ActionRecord {
  readonly at: number
  readonly node: SimulatedNode
  readonly action: Action
}

/**
 * An asynchronous call of a program to its disk, when it takes effect; or a change that the test
 * made to a disk.
 */
export interface DiskRecord {
  readonly at: number
  readonly machine: string
  /** The system call, such as `write` or `fsync`; or the change, such as `isFull true`. */
  readonly call: string
  /** The paths of the call, with a space between them. Empty for calls on an open file. */
  readonly paths: string
  /** For a call on an open file: the path with which it was opened. */
  readonly file?: string | undefined
  /** Do not change these bytes, and copy them if you keep them. */
  readonly written: Uint8Array | undefined
}

/** A machine has lost its power. */
export interface PowerCutRecord {
  readonly at: number
  readonly machine: string
  /** The files that lost changes in the power cut, because they were not synced. */
  readonly losses: readonly FileLoss[]
}

/** An intervention of the test: it created a node, or injected or ended a fault. */
export type Fault =
  | { readonly type: 'crash'; readonly node: SimulatedNode; readonly by: 'power' | 'kill' }
  /** `isDeaf`: the whole machine sleeps, not only the process. */
  | { readonly type: 'pause' | 'resume'; readonly node: SimulatedNode; readonly isDeaf: boolean }
  | { readonly type: 'create'; readonly node: SimulatedNode }
  | {
      readonly type: 'move'
      readonly node: SimulatedNode
      readonly from: string
      readonly to: string
    }
  | {
      readonly type: 'partition'
      readonly sides: readonly (readonly string[])[]
      readonly oneWay: boolean
    }
  /** Ends the partition with these sides, or all partitions. */
  | { readonly type: 'heal'; readonly sides?: readonly (readonly string[])[] }
  | {
      readonly type: 'stall'
      readonly from: string
      readonly to: string
      readonly untilAt: number
    }
  | { readonly type: 'reset'; readonly from: string; readonly to: string }
  | {
      readonly type: 'links'
      readonly from: string
      readonly to: string
      readonly settings: object
    }
  | { readonly type: 'machine'; readonly machine: string; readonly settings: object }
  | { readonly type: 'wall'; readonly machine: string; readonly byMs: number }
  | {
      readonly type: 'cable'
      readonly machine: string
      readonly subnet: string
      /** Addresses on that subnet begin with `10.index.`. */
      readonly index: number
      readonly isUp: boolean
    }
  | {
      readonly type: 'switch'
      readonly subnet: string
      readonly index: number
      readonly isUp: boolean
    }

/** A fault and the virtual time at which it began. */
export interface FaultRecord {
  readonly at: number
  readonly fault: Fault
}

/**
 * Receives the history of a simulation. Implement only the methods that you need; the others cost
 * no time. A method must not change anything in the simulation. If it throws, the run ends.
 */
export interface HistoryObserver {
  /**
   * Whether it also gets the whispers that carry live values. The checker has to count them.
   * @internal
   */
  readonly getsValueWhispers?: boolean
  datagram?(record: DatagramRecord): void
  octets?(record: OctetsRecord): void
  message?(record: MessageRecord): void
  connection?(record: ConnectionRecord): void
  event?(record: EventRecord): void
  action?(record: ActionRecord): void
  disk?(record: DiskRecord): void
  powerCut?(record: PowerCutRecord): void
  fault?(record: FaultRecord): void
}

type ObserverMethod = Exclude<keyof HistoryObserver, 'getsValueWhispers'>

// The type codes with which records begin in the digest. Digests may differ between versions of
// Lyre.
const DATAGRAM = { sent: 1, delivered: 2, dropped: 3 } as const
const OCTETS = { written: 4, delivered: 5 } as const
const MESSAGE = { written: 6, delivered: 7 } as const
const CONNECTION = {
  dialled: 8,
  accepted: 9,
  opened: 10,
  refused: 11,
  closed: 12,
  delayed: 16,
} as const
const EVENT = 13
const ACTION = 14
const FAULT = 15
const DISK = 17

/** Computes the digest and calls the observers. */
export class HistoryRecorder {
  readonly trace = new HistoryDigest()
  readonly #clock: { readonly nowUs: number; readonly now: number }
  #observers: readonly HistoryObserver[] = []
  #datagram: readonly HistoryObserver[] = []
  #octets: readonly HistoryObserver[] = []
  #message: readonly HistoryObserver[] = []
  #connection: readonly HistoryObserver[] = []

  constructor(clock: { readonly nowUs: number; readonly now: number }) {
    this.#clock = clock
  }

  /**
   * Adds an observer.
   * @returns a function that removes it.
   */
  observe(observer: HistoryObserver): () => void {
    this.#setObservers([...this.#observers, observer])
    return () => this.#setObservers(this.#observers.filter((other) => other !== observer))
  }

  datagram(
    type: DatagramRecord['type'],
    about: Omit<DatagramRecord, 'at' | 'type' | 'receiver' | 'reason'>,
    receiver?: SimulatedNode,
    reason = '',
  ): void {
    const { trace } = this
    // The bytes are hashed only when they are sent. Later records of the datagram need just the
    // receiver and the time.
    trace.add(this.#clock.nowUs, DATAGRAM[type], about.datagram, receiver?.index ?? -1)
    if (type === 'sent') trace.addBytes(about.bytes)
    if (this.#datagram.length === 0) return
    const { datagram, sender, from, to, bytes } = about
    const at = this.#clock.now
    const record = { at, type, datagram, sender, receiver, from, to, bytes, reason }
    for (const observer of this.#datagram) observer.datagram?.(record)
  }

  /** Adds the bytes of a datagram that a link has damaged. */
  damaged(bytes: Uint8Array): void {
    this.trace.addBytes(bytes)
  }

  octets(
    type: OctetsRecord['type'],
    about: Omit<OctetsRecord, 'at' | 'type' | 'bytes'>,
    bytes: Uint8Array,
  ): void {
    this.trace.add(this.#clock.nowUs, OCTETS[type], about.connection, about.sender.index)
    this.trace.addBytes(bytes)
    if (this.#octets.length === 0) return
    const { connection, sender, receiver } = about
    const record = { at: this.#clock.now, type, connection, sender, receiver, bytes }
    for (const observer of this.#octets) observer.octets?.(record)
  }

  message(
    type: MessageRecord['type'],
    about: Omit<MessageRecord, 'at' | 'type' | 'message'>,
    message: ZreMessage,
  ): void {
    const { trace } = this
    const at = this.#clock.nowUs
    const kind = MESSAGE[type] | (message.sequence << 8)
    if (type === 'written') {
      const name =
        message.type === 'shout' ? trace.name(message.group, 'shout') : trace.name(textOf(message))
      trace.add(at, kind, about.connection, about.sender.index, name)
      if ('content' in message) for (const frame of message.content) trace.addBytes(frame)
    } else {
      trace.add(at, kind, about.connection, about.sender.index)
    }
    if (this.#message.length === 0) return
    const { connection, sender, receiver } = about
    const record = { at: this.#clock.now, type, connection, sender, receiver, message }
    for (const observer of this.#message) observer.message?.(record)
  }

  connection(
    type: ConnectionRecord['type'],
    about: Omit<ConnectionRecord, 'at' | 'type' | 'reason' | 'untilAt'>,
    reason = '',
  ): void {
    this.trace.add(this.#clock.nowUs, CONNECTION[type], about.connection, about.node.index)
    if (this.#connection.length === 0) return
    const { connection, node, other } = about
    const record = { at: this.#clock.now, type, connection, node, other, reason }
    for (const observer of this.#connection) observer.connection?.(record)
  }

  /** Adds that packets of a connection were lost. TCP sends them again at `untilUs`. */
  delay(
    about: Omit<ConnectionRecord, 'at' | 'type' | 'reason' | 'untilAt'>,
    untilUs: number,
  ): void {
    this.trace.add(this.#clock.nowUs, CONNECTION.delayed, about.connection, about.node.index)
    if (this.#connection.length === 0) return
    const { connection, node, other } = about
    const at = this.#clock.now
    const untilAt = untilUs / 1_000
    const record = {
      at,
      type: 'delayed',
      connection,
      node,
      other,
      reason: 'loss',
      untilAt,
    } as const
    for (const observer of this.#connection) observer.connection?.(record)
  }

  event(node: SimulatedNode, event: LyreEvent): void {
    const { trace } = this
    const uuid = 'peer' in event ? trace.name(event.peer.uuid) : 0
    const more =
      event.type !== 'value' && 'group' in event
        ? event.group
        : 'cause' in event
          ? event.cause
          : 'code' in event
            ? event.code
            : ''
    const name = trace.name(more, event.type)
    trace.add(this.#clock.nowUs, EVENT, node.index, uuid, name)
    if ('content' in event) for (const frame of event.content) trace.addBytes(frame)
    if (this.#observers.length === 0) return
    const record = { at: this.#clock.now, node, event }
    for (const observer of this.#observersOf(event)) observer.event?.(record)
  }

  action(node: SimulatedNode, action: Action): void {
    const { trace } = this
    const about = 'group' in action ? action.group : 'uuid' in action ? action.uuid : ''
    const name = trace.name(about, action.type)
    trace.add(this.#clock.nowUs, ACTION, node.index, name, 'count' in action ? action.count : 0)
    if ('content' in action) for (const frame of action.content) trace.addBytes(frame)
    if (this.#observers.length === 0) return
    const record = { at: this.#clock.now, node, action }
    for (const observer of this.#observersOf(action)) observer.action?.(record)
  }

  #observersOf(record: Action | LyreEvent): readonly HistoryObserver[] {
    if (!carriesValues(record)) return this.#observers
    return this.#observers.filter(({ getsValueWhispers }) => getsValueWhispers)
  }

  disk(
    machine: { readonly index: number; readonly name: string },
    call: string,
    paths = '',
    written?: Uint8Array,
    file?: string,
  ): void {
    const { trace } = this
    trace.add(this.#clock.nowUs, DISK, machine.index, trace.name(paths, call))
    if (written !== undefined) trace.addBytes(written)
    const record = { at: this.#clock.now, machine: machine.name, call, paths, file, written }
    for (const observer of this.#observers) observer.disk?.(record)
  }

  /**
   * Not added to the digest, because the losses follow from the disk calls and the crash, which are
   * in it.
   */
  powerCut({ name }: { readonly name: string }, losses: readonly FileLoss[]): void {
    const record = { at: this.#clock.now, machine: name, losses }
    for (const observer of this.#observers) observer.powerCut?.(record)
  }

  fault(fault: Fault): void {
    const node = 'node' in fault ? fault.node.index : -1
    // The digests in repro files do not cover the kind of a crash.
    const { node: _, by: __, ...rest } = { node: undefined, by: undefined, ...fault }
    this.trace.add(this.#clock.nowUs, FAULT, node, this.trace.name(JSON.stringify(rest, plain)))
    const record = { at: this.#clock.now, fault }
    for (const observer of this.#observers) observer.fault?.(record)
  }

  #setObservers(observers: readonly HistoryObserver[]): void {
    const who = (kind: ObserverMethod) =>
      observers.filter((observer) => observer[kind] !== undefined)
    this.#observers = observers
    this.#datagram = who('datagram')
    this.#octets = who('octets')
    this.#message = who('message')
    this.#connection = who('connection')
  }
}

/** A JSON replacer that writes numbers as strings, because JSON would turn Infinity into null. */
function plain(_key: string, value: unknown): unknown {
  return typeof value === 'number' ? String(value) : value
}

function textOf(message: ZreMessage): string {
  switch (message.type) {
    case 'hello': {
      const { type, endpoint, groups, status, name, headers } = message
      return `${type} ${JSON.stringify([endpoint, groups, status, name, headers])}`
    }
    case 'join':
    case 'leave':
      return `${message.type} ${message.status} ${message.group}`
    case 'elect':
      return `elect ${message.group} ${message.challenger}`
    case 'leader':
      return `leader ${message.group} ${message.leader}`
    case 'unknown':
      return `unknown ${message.id}`
    default:
      return message.type
  }
}
