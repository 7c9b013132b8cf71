// What all hostile programs of a run have in common: they find nodes by their beacons, and act at
// random times over a limited number of connections.

import type { Uuid } from '../../protocol/base/bytes.ts'
import { BEACON_PORT, type Beacon, decodeBeacon } from '../../protocol/discovery/beacon.ts'
import type { DatagramSocket, Host, Stream, StreamHandlers } from '../../src/host/host.ts'
import type { Simulation } from '../simulation.ts'
import type { Random } from '../world/random.ts'

/** A node whose beacon arrived. */
export interface HostileTarget {
  readonly uuid: Uuid
  readonly address: string
  readonly port: number
  /** Undefined if the node does not encrypt. */
  readonly publicKey: Uint8Array | undefined
}

/** The machine of a hostile program, and its random numbers. */
export interface HostileOptions {
  readonly machine: string
  readonly random: Random
}

/** Limits for one hostile program: open connections, and remembered targets. */
const STREAMS_MAX = 24
const TARGETS_MAX = 64
/** Mean time between two attacks. */
const GAP_MS = 400
const BROADCAST = '255.255.255.255'

/** A program that attacks the nodes of a run. */
export abstract class HostileProgram {
  protected readonly random: Random
  protected readonly host: Host
  protected readonly targets: HostileTarget[] = []
  protected readonly streams = new Set<Stream>()
  /** The fake uuids under which it appears. */
  protected readonly uuids: readonly Uuid[]
  /** Its port for connections. */
  protected port = 1
  readonly #simulation: Simulation
  #socket: DatagramSocket | undefined
  #cancel: (() => void) | undefined

  constructor(simulation: Simulation, { machine, random }: HostileOptions) {
    this.#simulation = simulation
    this.random = random
    this.host = simulation.createHost({ machine })
    this.uuids = Array.from({ length: 4 }, () => uuidOf(random))
  }

  /** Opens its sockets. */
  async open(): Promise<void> {
    const { datagrams, streams } = this.host
    this.#socket = await datagrams.open(
      { address: '0.0.0.0', port: BEACON_PORT, shared: true, broadcast: true },
      { receive: (bytes, { address }) => this.#receiveBeacon(bytes, address), fail: () => {} },
    )
    const server = await streams.listen({ address: '0.0.0.0', port: 0 }, (stream) => {
      this.streams.add(stream)
      return this.accept(stream)
    })
    this.port = server.port
  }

  /** Attacks until end(). */
  begin(): void {
    const wait = () => {
      this.#cancel = this.#simulation.schedule(1 + this.random.exponential(GAP_MS), () => {
        this.act()
        wait()
      })
    }
    wait()
  }

  /** Stops all attacks and closes all connections. */
  end(): void {
    this.#cancel?.()
    for (const stream of this.streams) stream.destroy()
    this.streams.clear()
  }

  protected get now(): number {
    return this.#simulation.now
  }

  /** Makes one attack. */
  protected abstract act(): void
  /** Handles a connection that a node dialled. */
  protected abstract accept(stream: Stream): StreamHandlers
  /** Called for each beacon of another program. */
  protected handleBeacon?(bytes: Uint8Array, beacon: Beacon, address: string): void

  protected broadcast(bytes: Uint8Array): void {
    this.#socket?.send(bytes, { address: BROADCAST, port: BEACON_PORT })
  }

  protected pickUuid(): Uuid {
    return this.random.pick(this.uuids)
  }

  /** Closes the oldest connection if there are too many. */
  protected closeOldestIfFull(): void {
    if (this.streams.size < STREAMS_MAX) return
    for (const oldest of this.streams) {
      oldest.destroy()
      this.streams.delete(oldest)
      break
    }
  }

  #receiveBeacon(bytes: Uint8Array, address: string): void {
    try {
      const beacon = decodeBeacon(bytes)
      if (this.uuids.includes(beacon.uuid)) return
      this.handleBeacon?.(bytes, beacon, address)
      const { uuid, port } = beacon
      if (port === 0 || this.targets.some((target) => target.uuid === uuid)) return
      const publicKey = beacon.version === 3 ? beacon.publicKey.slice() : undefined
      this.targets.push({ uuid, address, port, publicKey })
      if (this.targets.length > TARGETS_MAX) this.targets.shift()
    } catch {
      // Ignore an invalid beacon, which comes from another hostile program.
    }
  }
}

/** Invents a uuid. */
export function uuidOf(random: Random): Uuid {
  let uuid = ''
  for (const octet of random.bytes(16)) uuid += octet.toString(16).padStart(2, '0')
  return uuid
}
