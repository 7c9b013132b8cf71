// The rules of discovery by beacons: when a node sends its beacon, what a received datagram means,
// and which ones get a reply. The machine does no I/O: its owner has the sockets.
// Spec: beacon.md, and scan.md 3.

import { isLinkLocal } from '../base/addresses.ts'
import type { Uuid } from '../base/bytes.ts'
import { EARLY_SHARE, NEVER } from '../base/time.ts'
import {
  BeaconClassifier,
  type BeaconReceiver,
  HEARD_MS,
  type Verdict,
} from './beacon-classifier.ts'
import { type BeaconInterface, BeaconInterfaces, type UsedInterface } from './beacon-interfaces.ts'
import { BeaconReplies, type BeaconSource } from './beacon-replies.ts'
import { BeaconStatistics, type ReceivedBeacons } from './beacon-statistics.ts'
import { isScanPort } from './scan-ranges.ts'
import { PortSharers } from './shared-beacon-port.ts'
import { onNetwork } from './subnets.ts'

/** This node, and the settings of its beacons. */
export interface BeaconMachineOptions extends BeaconReceiver {
  /** The UDP port. Nodes with another port are another network. */
  readonly port: number
  /** Whether this node has dialled another one, and has no connection to it. */
  isUnreached(uuid: Uuid): boolean
}

/** The address and UDP port of a socket. */
interface UdpAddress {
  readonly address: string
  readonly port: number
}

/** A task for the owner. Do all tasks in order. */
export type BeaconEffect =
  /** Send an extra beacon to all nodes on this interface. */
  | { readonly type: 'broadcast'; readonly on: UsedInterface }
  /** Send our beacon to one node. */
  | {
      readonly type: 'reply'
      readonly on: UsedInterface
      readonly to: UdpAddress
      readonly isFromBeaconPort: boolean
    }
  /** A node scans this machine. Send it these beacons from the beacon port. */
  | { readonly type: 'scanned'; readonly by: UdpAddress; readonly beacons: readonly Uint8Array[] }
  /** heardAddresses() has a new address. */
  | { readonly type: 'heard-elsewhere' }

/** An address stays in heardAddresses() for HEARD_MS, and at least for this many intervals. */
const HEARD_INTERVALS_MIN = 5
/** The shortest time between two extra beacons, because many neighbours can appear at once. */
const EXTRA_BEACON_PAUSE_MS = 100

/** The state of one node's discovery by beacons. */
export class BeaconMachine {
  readonly #options: BeaconMachineOptions
  readonly #interfaces = new BeaconInterfaces()
  readonly #statistics = new BeaconStatistics(this.#interfaces)
  readonly #classifier: BeaconClassifier
  readonly #replies = new BeaconReplies()
  readonly #sharers = new PortSharers()
  readonly #effects: BeaconEffect[] = []
  /** What pollEffect() will return. Few beacons have an effect, and a look here costs no call. */
  readonly pendingEffects: readonly BeaconEffect[] = this.#effects
  /** The addresses of heardAddresses(), with the time of the last beacon. */
  readonly #heardElsewhereAt = new Map<string, number>()
  #nextBeaconAt = NEVER
  #extraBeaconAt = -NEVER

  constructor(options: BeaconMachineOptions) {
    this.#options = options
    this.#classifier = new BeaconClassifier(options, this.#interfaces, this.#statistics)
  }

  // Interfaces.

  /** The node wants to send beacons on these interfaces. */
  setChosen(chosen: readonly UsedInterface[]): void {
    this.#interfaces.chosen = chosen
    for (const own of chosen) this.#statistics.addNetwork(this.#interfaces.subnetOf(own))
  }

  /**
   * The node has opened sockets on these interfaces. It accepts beacons only from their subnets.
   */
  setUsed(used: readonly UsedInterface[]): void {
    this.#interfaces.used = used
  }

  /** The node also listens on these interfaces. */
  setUnused(unused: readonly BeaconInterface[]): void {
    this.#interfaces.unused = unused
  }

  /**
   * Call it when the interfaces have changed, because the same beacon may now be of another kind.
   */
  clearCache(): void {
    this.#classifier.clearCache()
  }

  // Inputs and commands.

  /**
   * Our beacon was sent on all interfaces. The next one is due a little before the interval ends,
   * so that nodes that started together do not always send together.
   * @param random a number from 0 to 1.
   */
  handleSent(random: number, now: number): void {
    this.#nextBeaconAt = now + this.#options.intervalMs * (1 - random * EARLY_SHARE)
  }

  /**
   * A datagram arrived at the beacon port.
   * @param at the interface on which it arrived, if the socket tells that.
   * @returns what it is. This is no effect, so that a repeated beacon allocates nothing.
   */
  handleDatagram(bytes: Uint8Array, from: UdpAddress, now: number, at?: UsedInterface): Verdict {
    const { address, port } = from
    const verdict =
      this.#classifier.findCached(bytes, address) ?? this.#classifyNew(bytes, address, now, at)
    this.#statistics.count(verdict, port, now)
    const { kind, uuid, elsewhere } = verdict
    if (uuid === null) return verdict

    if (verdict.isSharer) this.#sharers.handleBeacon(uuid, verdict, now)
    else if (isScanPort(port, this.#options.port)) this.#handleScan(from, now)
    if (elsewhere !== undefined) this.#handleElsewhere(uuid, elsewhere, now)
    if (kind === 'alive') this.#statistics.estimateLoss(verdict, now)
    return verdict
  }

  /**
   * A datagram arrived at the socket that sends our beacons on an interface. Unlike a broadcast, it
   * may come from anywhere.
   * @returns undefined unless it announces a neighbour on that interface's subnet.
   */
  handleReply(
    bytes: Uint8Array,
    { address, port }: UdpAddress,
    now: number,
    at: UsedInterface,
  ): Verdict | undefined {
    if (!onNetwork(address, at)) return undefined
    const verdict =
      this.#classifier.findCached(bytes, address) ?? this.#classifyNew(bytes, address, now, at)
    if (verdict.kind !== 'alive') return undefined
    this.#statistics.count(verdict, port, now)
    return verdict
  }

  /**
   * The sender of a beacon on another machine has no connection to this node, so it may need a
   * reply (beacon.md 3.1).
   * @returns whether pollTimeout() may have moved earlier.
   */
  handleUnconnected(source: BeaconSource, now: number): boolean {
    const used = this.#interfaces.usedFor(source.address)
    if (used === undefined || source.address === used.beaconsTo) return false
    if (source.port === 0 || source.port === this.#options.port) return false
    this.#replies.handleBeacon(source, now)
    return true
  }

  /** A peer has entered. */
  handleEnter(uuid: Uuid): void {
    this.#replies.handleEnter(uuid)
  }

  /** Queues the replies that are due. Calling it too early is harmless. */
  handleTimeout(now: number): void {
    this.#classifier.pruneCache(now)
    for (const source of this.#replies.takeDue(now)) this.#reply(source, now)
  }

  /** The node has closed its sockets. */
  stop(): void {
    this.#nextBeaconAt = NEVER
    this.#interfaces.chosen = []
    this.#interfaces.used = []
  }

  // Outputs.

  /** Whether to send our beacon on all interfaces now, and then to call handleSent(). */
  isBeaconDue(now: number): boolean {
    return now >= this.#nextBeaconAt
  }

  pollEffect(): BeaconEffect | undefined {
    return this.#effects.shift()
  }

  /** When to call isBeaconDue() and handleTimeout(). */
  pollTimeout(): number {
    return Math.min(this.#nextBeaconAt, this.#replies.pollTimeout())
  }

  /**
   * Addresses of this machine that the node should use, because a neighbour is heard only there.
   */
  heardAddresses(now: number): readonly string[] {
    const heard = this.#heardElsewhereAt
    const since = now - Math.max(HEARD_MS, HEARD_INTERVALS_MIN * this.#options.intervalMs)
    for (const [address, at] of heard) if (at < since) heard.delete(address)
    return [...heard.keys()].sort()
  }

  diagnostics(now: number): ReceivedBeacons {
    return this.#statistics.diagnostics(now)
  }

  // Rules.

  /**
   * A new neighbour with a link-local address gets our beacon at once. C Zyre can dial such an
   * address only if it learns it from a beacon before our HELLO arrives (beacon.md, Deviations).
   */
  #classifyNew(bytes: Uint8Array, address: string, now: number, at?: UsedInterface): Verdict {
    const verdict = this.#classifier.classify(bytes, address, at)
    const needsBeacon = verdict.kind === 'alive' && at !== undefined && isLinkLocal(address)
    if (needsBeacon && now - this.#extraBeaconAt >= EXTRA_BEACON_PAUSE_MS) {
      this.#extraBeaconAt = now
      this.#effects.push({ type: 'broadcast', on: at })
    }
    return verdict
  }

  /**
   * Answers a scan for the other nodes on this machine, which have not received it (scan.md 3.2).
   */
  #handleScan(by: UdpAddress, now: number): void {
    const used = this.#interfaces.usedFor(by.address)
    if (used?.family !== 'IPv4') return
    this.#effects.push({ type: 'scanned', by, beacons: this.#sharers.answer(used.address, now) })
  }

  /**
   * Adds an interface to heardAddresses(), unless the neighbour is also heard on a regular one.
   * Otherwise two nodes that use an interface to reach a third would keep each other on it after
   * the third is gone.
   */
  #handleElsewhere(uuid: Uuid, { address }: BeaconInterface, now: number): void {
    if (this.#classifier.isHeardOnRegularInterface(uuid, now)) return
    const isNew = !this.heardAddresses(now).includes(address)
    this.#heardElsewhereAt.set(address, now)
    if (isNew) this.#effects.push({ type: 'heard-elsewhere' })
  }

  #reply({ uuid, address, port }: BeaconSource, now: number): void {
    const on = this.#interfaces.usedFor(address)
    if (on === undefined || !this.#options.isUnreached(uuid)) return

    // A strict firewall expects the port to which the beacon went. But the system chooses the
    // source address for that socket, and might choose one at which this node has no inbox.
    const isFromBeaconPort =
      on.family === 'IPv4' && this.#interfaces.unusedFor(address) === undefined
    this.#effects.push({ type: 'reply', on, to: { address, port }, isFromBeaconPort })
    this.#replies.handleSent(uuid, now)
  }
}
