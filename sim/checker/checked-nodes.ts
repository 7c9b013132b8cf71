// The nodes of a run, and what their applications know about each other. All of this comes from the
// history, not from the nodes themselves.

import type { Uuid } from '../../protocol/base/bytes.ts'
import { publicGroups, STOPPING_GROUP } from '../../protocol/channels/channels.ts'
import type { ExitCause } from '../../protocol/peers/peer/peer-record.ts'
import type { LyreEvent } from '../../src/node/events/events.ts'
import type { NetworkKey } from '../../src/node/security/network-key.ts'
import type { Action } from '../../src/node/transport/simulation-hooks.ts'
import type { Fault, SimulatedNode } from '../world/history.ts'

/** A network. Its nodes meet only each other. */
export interface RunNetwork {
  readonly name: string
  /**
   * The network's keys. Each node has one, and accepts peers with any of them. Empty for an open
   * network.
   */
  readonly keys: readonly NetworkKey[]
}

/** The network of all nodes in most workloads. */
export const OPEN_NETWORK: RunNetwork = { name: 'open', keys: [] }

/** The default of `expiredTimeoutMs`. */
export const EXPIRED_MS = 30_000
/** After this time, peers know that a node has started or stopped, if nothing else is wrong. */
export const NOTICED_MS = 3_000

const NOT_YET = Number.NEGATIVE_INFINITY
const NO_GROUPS: ReadonlySet<string> = new Set()

/** A session: what an application knows about a peer between its `enter` and its `exit`. */
export interface KnownPeer {
  readonly uuid: Uuid
  readonly at: number
  /** Empty until the first `join`, because most peers of a large mesh have no groups. */
  groups: ReadonlySet<string>
  wasEvasive: boolean
  /** Whether a hostile program entered under the uuid of another node. */
  readonly isForged: boolean
}

/** One node, from its creation to its stop or crash. */
export class CheckedNode {
  readonly simulated: SimulatedNode
  readonly uuid: Uuid
  readonly network: RunNetwork
  state: 'created' | 'started' | 'stopping' | 'stopped' | 'crashed' = 'created'
  startedAt = NOT_YET
  stoppingAt = NOT_YET
  endedAt = NOT_YET
  /** When it last emitted an event. */
  eventAt = NOT_YET
  readonly sessions = new Map<Uuid, KnownPeer>()
  /** By peer: the last `exit` event that this node's application received. */
  readonly exits = new Map<Uuid, { readonly at: number; readonly cause: ExitCause }>()
  /** The groups that it is in, and since when. */
  readonly groups = new Map<string, number>()

  constructor(simulated: SimulatedNode, network: RunNetwork) {
    this.simulated = simulated
    this.network = network
    this.uuid = simulated.uuid
  }

  /** Whether the node's network is sealed, so that joining it requires a key. */
  get isSealed(): boolean {
    return this.network.keys.length > 0
  }

  /** Whether it is started and not paused. */
  get isAwake(): boolean {
    return this.state === 'started' && this.simulated.state === 'running'
  }
}

/** All nodes of a run that use Lyre. */
export class CheckedNodes {
  /** Whether there are programs that break the protocol. */
  isHostile = false
  eventCount = 0
  /** Current peers, summed over all nodes. */
  pairCount = 0
  readonly #clock: { readonly now: number }
  readonly #networks: ReadonlyMap<string, RunNetwork>
  readonly #all = new Map<SimulatedNode, CheckedNode>()
  readonly #byUuid = new Map<Uuid, CheckedNode>()

  /**
   * @param networks the network of each machine. Nodes on other machines are in the open network.
   */
  constructor(
    clock: { readonly now: number },
    networks: ReadonlyMap<string, RunNetwork> = new Map(),
  ) {
    this.#clock = clock
    this.#networks = networks
  }

  [Symbol.iterator](): Iterator<CheckedNode> {
    return this.#all.values()
  }

  /** Undefined for a program that does not use Lyre. */
  get(simulated: SimulatedNode): CheckedNode | undefined {
    return this.#all.get(simulated)
  }

  /** The network of a node, or undefined for a program that does not use Lyre. */
  networkOf({ lyre, machine }: SimulatedNode): RunNetwork | undefined {
    return lyre && (this.#networks.get(machine) ?? OPEN_NETWORK)
  }

  /** Whether a hostile program can pose as a peer of a node. */
  isExposed(node: CheckedNode): boolean {
    return this.isHostile && !node.isSealed
  }

  /** The newest node that has this uuid. */
  withUuid(uuid: Uuid): CheckedNode | undefined {
    return this.#byUuid.get(uuid)
  }

  /**
   * A HELLO can wait for long while its receiver has paused the connection. If the sender crashes
   * meanwhile, it still enters, and then needs the whole timeout to expire.
   */
  isYetToExpire({ uuid, at }: KnownPeer): boolean {
    const peer = this.withUuid(uuid)
    const hasEnteredDead = peer?.state === 'crashed' && at > peer.endedAt
    return hasEnteredDead && this.#clock.now - at <= EXPIRED_MS + NOTICED_MS
  }

  fault(fault: Fault): void {
    if (fault.type === 'create') {
      const network = this.networkOf(fault.node)
      if (network === undefined) {
        this.isHostile = true
        return
      }
      const node = new CheckedNode(fault.node, network)
      this.#all.set(fault.node, node)
      this.#byUuid.set(node.uuid, node)
    } else if (fault.type === 'crash') {
      const node = this.#all.get(fault.node)
      if (node !== undefined) this.#end(node, 'crashed')
    }
  }

  action(node: CheckedNode, action: Action): void {
    const { now } = this.#clock
    if (action.type === 'start') {
      node.state = 'started'
      node.startedAt = now
    } else if (action.type === 'stop') {
      node.state = 'stopping'
      node.stoppingAt = now
    } else if (action.type === 'join') node.groups.set(action.group, now)
    else if (action.type === 'leave') node.groups.delete(action.group)
  }

  /**
   * Applies an event to the tracked state of its node. Run the checks first, because they need the
   * state before the event.
   */
  event(node: CheckedNode, event: LyreEvent, isForged: boolean): void {
    this.eventCount++
    node.eventAt = this.#clock.now
    if (event.type === 'stop') {
      this.#end(node, 'stopped')
      return
    }
    if (event.type === 'warning') return

    const { uuid } = event.peer
    if (event.type === 'enter') {
      const session = { uuid, at: this.#clock.now, groups: NO_GROUPS, wasEvasive: false, isForged }
      node.sessions.set(uuid, session)
      this.pairCount++
      return
    }

    const session = node.sessions.get(uuid)
    if (session === undefined) return
    if (event.type === 'exit') {
      node.sessions.delete(uuid)
      node.exits.set(uuid, { at: this.#clock.now, cause: event.cause })
      this.pairCount--
    } else if (event.type === 'join') {
      if (session.groups === NO_GROUPS) session.groups = new Set()
      ;(session.groups as Set<string>).add(event.group)
      // A peer that stops keeps its groups in its events, but is no longer a member.
      if (session.groups.has(STOPPING_GROUP))
        for (const group of publicGroups(session.groups))
          (session.groups as Set<string>).delete(group)
    } else if (event.type === 'leave') {
      ;(session.groups as Set<string>).delete(event.group)
    } else if (event.type === 'evasive') session.wasEvasive = true
  }

  /** Forgets nodes that ended before an instant. */
  forget(before: number): void {
    for (const [simulated, node] of this.#all) {
      if (node.state !== 'crashed' && node.state !== 'stopped') continue
      if (node.endedAt >= before) continue
      // A stopped node may start again.
      if (node.state === 'stopped' && simulated.state === 'running') continue
      this.#all.delete(simulated)
      if (this.#byUuid.get(node.uuid) === node) this.#byUuid.delete(node.uuid)
    }
    for (const { exits } of this) {
      for (const [uuid, { at }] of exits) if (at < before) exits.delete(uuid)
    }
  }

  #end(node: CheckedNode, state: 'stopped' | 'crashed'): void {
    node.state = state
    node.endedAt = this.#clock.now
    this.pairCount -= node.sessions.size
    node.sessions.clear()
  }
}
