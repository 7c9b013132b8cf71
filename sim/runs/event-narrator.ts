// Turns the history of a run into human-readable events (moments). It changes nothing in the run.

import type { Uuid } from '../../protocol/base/bytes.ts'
import { channelOfGroup } from '../../protocol/channels/channels.ts'
import type { Peer } from '../../protocol/peers/peer/peer-record.ts'
import type {
  LastingFault,
  Moment,
  NodeCondition,
} from '../../src/node/tracing/simulation-timeline.ts'
import { nameOf } from '../checker/recent-history.ts'
import type {
  ActionRecord,
  EventRecord,
  Fault,
  FaultRecord,
  HistoryObserver,
  SimulatedNode,
} from '../world/history.ts'
import type { LinkSettings } from '../world/links.ts'
import type { SimulatedNodeRecord } from '../world/simulated-node.ts'
import { describeStep } from './faults/descriptions.ts'
import { kindOf } from './faults/kind-registry.ts'
import type { ScheduledFault } from './faults/scheduled-fault.ts'
import { MBPS_BYTES } from './overlapping-fault-settings.ts'

type MomentFields = Omit<Moment, 'at'>

const NAMES_MAX = 4

/** Observes a simulation, and reports moments. */
export class Narrator implements HistoryObserver {
  readonly #report: (moment: Moment) => void
  readonly #nameOf: (node: SimulatedNode | undefined) => string | undefined
  readonly #idOf: (node: SimulatedNode | undefined) => string | undefined
  readonly #byUuid = new Map<Uuid, SimulatedNode>()
  readonly #byId = new Map<string | undefined, SimulatedNode>()
  /**
   * Peers that a node considers evasive. poll() checks them, because no event reports their
   * recovery.
   */
  readonly #quiet = new Map<string, readonly [SimulatedNode, Uuid]>()
  /**
   * For each node, the name that each peer had when they met. The uuid is not enough, because a
   * restarted peer may reuse it.
   */
  readonly #met = new WeakMap<SimulatedNode, Map<Uuid, string>>()
  /**
   * The key of each partition, by the identity of its `sides` array, because two partitions may
   * have equal sides.
   */
  readonly #partitions = new WeakMap<object, string>()
  /** The shared bandwidth of each narrow link, by the key of its fault. */
  readonly #narrowLinks = new Map<string, number>()
  readonly #unstarted: NodeCondition
  #partitionCount = 0
  #isLossy = false

  /**
   * @param name returns the name under which people know a node. Default: such as `n7`.
   * @param id returns the place of a node and its successors on the map. Default: its machine.
   * @param unstarted the condition of a node until it starts.
   */
  constructor(
    report: (moment: Moment) => void,
    name?: (node: SimulatedNode) => string,
    id: (node: SimulatedNode) => string = ({ machine }) => machine,
    unstarted: NodeCondition = 'gone',
  ) {
    this.#unstarted = unstarted
    this.#idOf = (node) => node && id(node)
    this.#report = report
    this.#nameOf = (node) => node && (name ?? nameOf)(node)
  }

  /** Reports evasive peers that have recovered. Call it regularly. */
  poll(at: number): void {
    for (const [key, [node, uuid]] of this.#quiet) {
      const peer = node.state === 'crashed' ? undefined : node.lyre?.peer(uuid)
      if (peer !== undefined && peer.state !== 'entered') continue
      this.#quiet.delete(key)
      if (peer === undefined) continue
      this.#emit(
        at,
        node,
        this.#peerMoment(node, peer, 'here', (name) => `hears ${name} again`),
      )
    }
  }

  /**
   * Reports a scheduled fault if it affects disks or HTTP. All other faults reach the narrator
   * through the history.
   */
  played(fault: ScheduledFault): void {
    const { kind, at, ms } = fault
    const label = (machine: string): string => this.#list([machine])
    for (const [node, what] of kindOf(fault).ofDisks?.(fault, label) ?? []) {
      const text = `The disk of ${label(node)} ${what}`
      const fields = begin({ key: `${kind} ${node} ${at};`, text, untilAt: at + ms })
      this.#emit(at, undefined, { ...fields, node })
    }

    const text = kindOf(fault).ofRequests?.(fault, this.#list(fault.machines))
    if (text !== undefined)
      this.#emit(at, undefined, begin({ key: `${kind} ${at} ${text};`, text, untilAt: at + ms }))
  }

  action({ at, node, action }: ActionRecord): void {
    const emit = (fields: MomentFields): void => this.#emit(at, node, fields)
    if (action.type === 'whisper') {
      const peer = this.#byUuid.get(action.uuid)
      emit({
        kind: 'message',
        text: `whispers to ${this.#nameOf(peer) ?? 'a stranger'}`,
        peer: this.#idOf(peer),
      })
    } else if (action.type === 'shout') {
      emit({ kind: 'message', text: `shouts to ${action.group}`, group: action.group })
    } else if (action.type === 'value') {
      const verb = action.value === undefined ? 'takes back' : 'sets'
      emit({ kind: 'message', text: `${verb} the value ${action.key}` })
    } else if ('group' in action) {
      if (channelOfGroup(action.group) !== undefined) return
      const facts = { groups: node.lyre?.ownGroups() ?? [] }
      emit({ kind: 'change', text: `${action.type}s ${action.group}`, group: action.group, facts })
    } else {
      const condition = action.type === 'start' ? 'here' : 'gone'
      emit({
        kind: 'change',
        text: `${action.type}s`,
        facts: { condition, endpoint: node.lyre?.endpoint ?? '' },
      })
    }
  }

  event({ at, node, event }: EventRecord): void {
    if (event.type === 'enter') {
      this.#emit(
        at,
        node,
        this.#peerMoment(node, event.peer, 'here', (name) => `meets ${name}`),
      )
    } else if (event.type === 'evasive' || event.type === 'silent') {
      const { peer, type } = event
      this.#quiet.set(`${node.index} ${peer.uuid}`, [node, peer.uuid])
      const fields = this.#peerMoment(node, peer, type, (name) => `does not hear ${name} (${type})`)
      this.#emit(at, node, { ...fields, kind: 'trouble' })
    } else if (event.type === 'value') {
      const peer = this.#byUuid.get(event.peer.uuid)
      const verb = event.value === undefined ? 'loses' : 'gets'
      const text = `${verb} the value ${event.key} of ${this.#nameOf(peer) ?? 'a stranger'}`
      this.#emit(at, node, { kind: 'message', text })
    } else if (event.type === 'exit') {
      const { peer, cause } = event
      const fields = this.#peerMoment(node, peer, 'gone', (name) => `sees ${name} exit (${cause})`)
      this.#met.get(node)?.delete(peer.uuid)
      if (cause !== 'stop')
        this.#emit(at, node, { ...fields, kind: cause === 'goodbye' ? 'change' : 'trouble' })
    }
  }

  fault({ at, fault }: FaultRecord): void {
    const fields = 'node' in fault ? this.#ofNode(fault) : this.#ofNetwork(fault)
    if (fields !== undefined) this.#emit(at, 'node' in fault ? fault.node : undefined, fields)
  }

  #emit(at: number, node: SimulatedNode | undefined, fields: MomentFields): void {
    this.#report({ at, who: this.#nameOf(node), node: this.#idOf(node), ...fields })
  }

  #peerMoment(
    node: SimulatedNode,
    { uuid }: Peer,
    condition: NodeCondition,
    describe: (name: string) => string,
  ): MomentFields {
    const other = this.#byUuid.get(uuid)
    const met = this.#met.get(node) ?? new Map<Uuid, string>()
    const name = met.get(uuid) ?? this.#nameOf(other) ?? `stranger ${uuid.slice(0, 6)}`
    this.#met.set(node, met.set(uuid, name))
    return {
      kind: 'change',
      text: describe(name),
      peer: this.#idOf(other),
      sees: [name, condition],
    }
  }

  #ofNode(fault: Extract<Fault, { node: SimulatedNode }>): MomentFields {
    switch (fault.type) {
      case 'create': {
        const { uuid, machine, lyre, process } = fault.node as SimulatedNodeRecord
        this.#byUuid.set(uuid, fault.node)
        this.#byId.set(this.#idOf(fault.node), fault.node)
        const identity = {
          name: this.#nameOf(fault.node) ?? '',
          uuid,
          headers: lyre?.headers ?? {},
        }

        // A hostile program has no node to start, so it is present at once.
        const condition = lyre === undefined ? 'here' : this.#unstarted
        return {
          kind: 'change',
          // A program's process exists before the nodes that the program creates.
          text: process.application === undefined ? `is created on ${machine}` : 'creates a node',
          facts: { ...identity, condition, endpoint: '', groups: [] },
        }
      }

      case 'crash':
        return fault.by === 'power'
          ? { kind: 'fault', text: 'loses power', facts: { condition: 'unpowered' } }
          : { kind: 'fault', text: 'crashes', facts: { condition: 'crashed' } }
      case 'pause':
        return { kind: 'fault', text: 'falls asleep', facts: { condition: 'asleep' } }
      case 'resume':
        return { kind: 'change', text: 'wakes up', facts: { condition: 'here' } }
      case 'move':
        return { kind: 'fault', text: `moves from ${fault.from} to ${fault.to}` }
    }
  }

  #ofNetwork(fault: Exclude<Fault, { node: SimulatedNode }>): MomentFields | undefined {
    switch (fault.type) {
      case 'partition': {
        const key = `partition ${++this.#partitionCount};`
        this.#partitions.set(fault.sides, key)
        const [one, other = 'all others'] = fault.sides.map((side) => this.#list(side))
        const text = `The network separates ${one} from ${other}${fault.oneWay ? ', one way' : ''}`
        return begin({ key, text, sides: this.#idsOn(fault.sides), isPartition: true })
      }

      case 'heal': {
        const text =
          fault.sides === undefined ? 'A time without faults begins' : 'A separation ends'
        return {
          kind: 'change',
          text,
          ends: (fault.sides && this.#partitions.get(fault.sides)) ?? 'partition',
        }
      }

      case 'stall':
      case 'reset': {
        const { from: node, to: peer } = fault
        const between = `Connections between ${this.#list([node])} and ${this.#list([peer])}`
        if (fault.type === 'reset') return { kind: 'fault', text: `${between} break`, node, peer }
        const sides = this.#idsOn([[node], [peer]])
        const stall = { text: `${between} stall`, untilAt: fault.untilAt, sides }
        return { ...begin({ key: `stall ${node} ${peer}`, ...stall }), node, peer }
      }

      case 'links':
        return fault.from === '' ? this.#ofLinks(fault.settings) : this.#ofLink(fault)

      case 'cable':
      case 'switch': {
        const node = 'machine' in fault ? fault.machine : undefined
        const what =
          node === undefined ? 'The switch of' : `The cable from ${this.#list([node])} to`
        const key = `${fault.type} ${node} ${fault.subnet};`
        if (!fault.isUp) return { ...begin({ key, text: `${what} ${fault.subnet} is down` }), node }
        return { kind: 'change', text: `${what} ${fault.subnet} works again`, ends: key, node }
      }

      case 'wall':
        return {
          kind: 'fault',
          text: `The clock of ${this.#list([fault.machine])} jumps ${describeStep(fault.byMs)}`,
          node: fault.machine,
        }

      case 'machine': {
        const settings = Object.entries(fault.settings).map((entry) => entry.join('='))
        return {
          kind: 'change',
          text: `${fault.machine} runs with ${settings.join(', ') || 'its usual settings'}`,
          node: fault.machine,
        }
      }
    }
  }

  #ofLink(fault: Extract<Fault, { type: 'links' }>): MomentFields | undefined {
    const { from: node, to: peer, settings } = fault
    const { sharedBandwidthBytes: bytes } = settings as Partial<LinkSettings>
    const areBeaconsLost = 'broadcast' in settings
    const way = `from ${this.#list([node])} to ${this.#list([peer])}`

    // The end of one fault clears the link. Its other faults then begin again.
    const link = `link ${node} ${peer};`
    const key = `${link}slow`
    if (bytes !== undefined && bytes !== this.#narrowLinks.get(key)) {
      this.#narrowLinks.set(key, bytes)
      const text = `The link ${way} carries only ${bytes / MBPS_BYTES} Mbit/s`
      return { ...begin({ key, text }), node, peer }
    }
    if (!areBeaconsLost && bytes !== undefined) return undefined
    if (!areBeaconsLost && this.#narrowLinks.delete(key)) {
      return { kind: 'change', text: `The link ${way} is fast again`, ends: link, node, peer }
    }

    const text = `Beacons ${way} ${areBeaconsLost ? 'are lost' : 'arrive again'}`
    if (!areBeaconsLost) return { kind: 'change', text, ends: link, node, peer }
    return { ...begin({ key: `${link}deaf`, text }), node, peer }
  }

  #ofLinks({
    loss,
    damage,
    duplicate,
    reorder,
    burstGapMs,
  }: Partial<LinkSettings>): MomentFields | undefined {
    const harms = Object.entries({ lost: loss, damaged: damage, doubled: duplicate, late: reorder })
      .flatMap(([word, share]) =>
        share ? [`${Number((100 * share).toPrecision(2))} % ${word}`] : [],
      )
      .concat(burstGapMs === undefined ? [] : ['lost in bursts'])
    const wasLossy = this.#isLossy
    this.#isLossy = harms.length > 0
    if (this.#isLossy) return begin({ key: 'links', text: `Packets: ${harms.join(', ')}` })
    return wasLossy
      ? { kind: 'change', text: 'All packets arrive again', ends: 'links' }
      : undefined
  }

  /** Replaces each machine with the places of its nodes. */
  #idsOn(sides: readonly (readonly string[])[]): string[][] {
    const idsOf = (machine: string): string[] => {
      if (this.#byId.has(machine)) return [machine]
      const found = [...this.#byId].filter(([, node]) => node.machine === machine)
      return found.length > 0 ? found.map(([id]) => id as string) : [machine]
    }
    return sides.map((side) => side.flatMap(idsOf))
  }

  #list(machines: readonly string[]): string {
    if (machines.length === 0 || machines.length > NAMES_MAX) return `${machines.length} nodes`
    return machines.map((machine) => this.#nameOf(this.#byId.get(machine)) ?? machine).join(', ')
  }
}

function begin(fault: LastingFault): MomentFields {
  return { kind: 'fault', text: fault.text, begins: fault }
}
