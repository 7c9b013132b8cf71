// Remembers recent faults and other disturbances by machine, so that checks can ask whether one
// explains what happened between two nodes.

import type { ConnectionRecord, Fault, SimulatedNode } from '../world/history.ts'
import type { LinkSettings } from '../world/links.ts'
import type { MachineSettings } from '../world/machine-settings-and-clock.ts'

/** Events that can separate two nodes. */
export type DisturbanceKind =
  | 'start'
  | 'stop'
  | 'crash'
  | 'pause'
  | 'power save'
  | 'move'
  | 'unplugged'
  | 'partition'
  | 'stall'
  | 'jam'
  | 'loss'
  | 'reset'
  | 'no sockets'
  | 'overflow'
  | 'impostor'

/** One disturbance, from its beginning to its end. */
export interface Disturbance {
  readonly kind: DisturbanceKind
  readonly from: number
  /** Infinity while it lasts. */
  until: number
}

/** A fault shorter than this may interrupt a session, but does not end it. */
const SHORT_MS = 10_000
/** How long disturbances are remembered. */
const KEPT_MS = 150_000
/** The key that stands for the whole network, in place of a machine name. */
const EVERYWHERE = ''
/** No new connection succeeds during these. */
const OUTAGES: readonly DisturbanceKind[] = ['partition', 'unplugged', 'stall']

interface PartitionDisturbance extends Disturbance {
  readonly names: readonly (readonly string[])[]
  /** The side of each machine. */
  readonly sides: ReadonlyMap<string, number>
}

/** Collects the disturbances of a run. */
export class RecentFaults {
  readonly #clock: { readonly now: number }
  /** By the name of a machine, or of a pair of machines. */
  readonly #byPlace = new Map<string, Disturbance[]>()
  readonly #hasWifi: boolean
  #partitions: PartitionDisturbance[] = []

  constructor(
    clock: { readonly now: number },
    { hasWifi = false }: { readonly hasWifi?: boolean },
  ) {
    this.#clock = clock
    this.#hasWifi = hasWifi
  }

  /** Records a disturbance of one node, or between two. */
  add(kind: DisturbanceKind, node: SimulatedNode, other?: SimulatedNode): void {
    this.#add(kind, other === undefined ? node.machine : pairOf(node.machine, other.machine))
  }

  fault(fault: Fault): void {
    switch (fault.type) {
      case 'crash':
      case 'move':
        this.add(fault.type, fault.node)
        break
      case 'pause':
        this.#add('pause', fault.node.machine, Number.POSITIVE_INFINITY)
        break
      case 'resume':
        this.#end('pause', fault.node.machine)
        break

      case 'cable':
        if (fault.isUp) this.#end('unplugged', fault.machine)
        else this.#add('unplugged', fault.machine, Number.POSITIVE_INFINITY)
        break
      case 'switch':
        if (fault.isUp) this.#end('unplugged', EVERYWHERE)
        else this.#add('unplugged', EVERYWHERE, Number.POSITIVE_INFINITY)
        break

      case 'stall':
        this.#add('stall', pairOf(fault.from, fault.to), fault.untilAt)
        break
      case 'reset':
        this.#add('reset', pairOf(fault.from, fault.to))
        break

      case 'partition':
        this.#addPartition(fault.sides)
        break
      case 'heal':
        for (const partition of this.#partitions) {
          const isEnded = fault.sides === undefined || fault.sides === partition.names
          if (isEnded && partition.until === Number.POSITIVE_INFINITY)
            partition.until = this.#clock.now
        }
        break

      case 'machine': {
        // On WiFi, each step of a handshake waits until the radio wakes up, which can take seconds.
        const { powerSaveMs = 0 } = fault.settings as Partial<MachineSettings>
        if (!this.#hasWifi || powerSaveMs === 0) this.#end('power save', fault.machine)
        else this.#add('power save', fault.machine, Number.POSITIVE_INFINITY)
        break
      }

      case 'links': {
        const { packetBytesMax, connectionBytesMax } = fault.settings as Partial<LinkSettings>
        if (fault.from !== EVERYWHERE) break
        if ((packetBytesMax ?? connectionBytesMax) === undefined) this.#end('jam', EVERYWHERE)
        else this.#add('jam', EVERYWHERE, Number.POSITIVE_INFINITY)
        break
      }

      case 'create':
      case 'wall':
        break
    }
  }

  connection({ type, node, other, reason, untilAt = 0 }: ConnectionRecord): void {
    if (type === 'delayed') {
      // While dialling, the other side is unknown, so record the loss for this machine alone.
      const place = other === undefined ? node.machine : pairOf(node.machine, other.machine)
      this.#add('loss', place, untilAt)
    } else if (type === 'closed') {
      if (reason.includes('EMFILE')) this.add('no sockets', node)
      if (reason === 'reset on the way') this.add('reset', node, other)
    }
  }

  /**
   * Whether either node, or the network between them, had any disturbance since `since`.
   * @param except kinds of disturbance to ignore if they lasted less than SHORT_MS.
   */
  has(
    pair: readonly [SimulatedNode, SimulatedNode],
    since: number,
    ...except: readonly DisturbanceKind[]
  ): boolean {
    const counts = (disturbance: Disturbance) => {
      const isShort = disturbance.until - disturbance.from < SHORT_MS
      return effectEndOf(disturbance) >= since && !(isShort && except.includes(disturbance.kind))
    }
    return this.#listsOf(pair).some((list) => list.some(counts))
  }

  /** Whether two nodes, and the network between them, had no other disturbances since `since`. */
  hasOnly(
    pair: readonly [SimulatedNode, SimulatedNode],
    since: number,
    kinds: readonly DisturbanceKind[],
  ): boolean {
    return this.#listsOf(pair)
      .flat()
      .every((disturbance) => effectEndOf(disturbance) < since || kinds.includes(disturbance.kind))
  }

  /** How long two nodes could connect since `since`: the time without an outage between them. */
  reachableMs(pair: readonly [SimulatedNode, SimulatedNode], since: number): number {
    const outages = this.#listsOf(pair)
      .flat()
      .filter(({ kind }) => OUTAGES.includes(kind))
      .sort((one, other) => one.from - other.from)

    let sumMs = 0
    let reachableAt = since
    for (const { from, until } of outages) {
      sumMs += Math.max(0, from - reachableAt)
      reachableAt = Math.max(reachableAt, until)
    }
    return sumMs + Math.max(0, this.#clock.now - reachableAt)
  }

  /** Whether one of some nodes was paused since `since`. */
  wasPaused(nodes: readonly SimulatedNode[], since: number): boolean {
    const counts = ({ kind, until }: Disturbance) => kind === 'pause' && until >= since
    return nodes.some(({ machine }) => this.#byPlace.get(machine)?.some(counts))
  }

  /** The lists of disturbances of two nodes, and of the network between them. */
  #listsOf([node, other]: readonly [SimulatedNode, SimulatedNode]): Disturbance[][] {
    const one = node.machine
    const two = other.machine
    const places = [one, two, pairOf(one, two), EVERYWHERE]
    return [
      ...places.map((place) => this.#byPlace.get(place) ?? []),
      this.#partitions.filter((partition) => isSplit(partition, one, two)),
    ]
  }

  #add(kind: DisturbanceKind, place: string, until = this.#clock.now): void {
    let disturbances = this.#byPlace.get(place)
    if (disturbances === undefined) {
      disturbances = []
      this.#byPlace.set(place, disturbances)
    }
    const newest = disturbances.at(-1)
    if (newest?.kind === kind && newest.until >= this.#clock.now) {
      newest.until = Math.max(newest.until, until)
      return
    }
    const oldAt = this.#clock.now - KEPT_MS
    while (disturbances.length > 0 && (disturbances[0] as Disturbance).until < oldAt)
      disturbances.shift()
    disturbances.push({ kind, from: this.#clock.now, until })
  }

  #end(kind: DisturbanceKind, place: string): void {
    for (const disturbance of this.#byPlace.get(place) ?? []) {
      const lasts = disturbance.until === Number.POSITIVE_INFINITY
      if (disturbance.kind === kind && lasts) disturbance.until = this.#clock.now
    }
  }

  #addPartition(names: readonly (readonly string[])[]): void {
    const { now } = this.#clock
    const sides = new Map(names.flatMap((side, number) => side.map((name) => [name, number])))
    this.#partitions = this.#partitions.filter(({ until }) => until >= now - KEPT_MS)
    const until = Number.POSITIVE_INFINITY
    this.#partitions.push({ kind: 'partition', from: now, until, names, sides })
  }
}

/**
 * TCP backs off exponentially, so connections may need as long to recover as they were interrupted.
 */
function effectEndOf({ from, until }: Disturbance): number {
  return until + (until - from)
}

function pairOf(one: string, other: string): string {
  return one < other ? `${one} ${other}` : `${other} ${one}`
}

/**
 * Whether a partition separates two machines. Unlisted machines form the second side if it lists
 * only one, and otherwise reach all.
 */
function isSplit({ names, sides }: PartitionDisturbance, one: string, other: string): boolean {
  const side = sides.get(one)
  const otherSide = sides.get(other)
  if (names.length > 1 && (side === undefined || otherSide === undefined)) return false
  return side !== otherSide
}
