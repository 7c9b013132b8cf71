// Tracks which services this node and its peers serve. Each announces them when a peer enters, and
// after a change. Spec: calls.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { Callee } from '../../../protocol/services/callee.ts'
import type { Catalog } from '../../../protocol/services/caller.ts'
import {
  type CalleeMessage,
  type CatalogEntry,
  encodeCallMessage,
  METHODS_MAX,
  NAME_BYTES_MAX,
} from '../../../protocol/services/calls.ts'
import { type Frames, fits } from '../../../protocol/zre/zre.ts'
import { type Channel, type Lyre, type ResettableTimer, type Scope, timeOf } from '../kit.ts'
import type { CallRights } from './call-rights.ts'

/** The shortest time between two announcements of a node's load. Answers carry the load as well. */
const LOAD_MS = 1_000

/** A peer and what it serves. */
export interface Server {
  readonly peer: Peer
  readonly services: readonly string[]
  /**
   * The method names of each service. A service is missing if the peer does not list its methods,
   * because it has more than 1,024.
   */
  readonly methods: Readonly<Record<string, readonly string[]>>
}

/** The announcements of one node and of its peers. */
export class Announcements {
  readonly #lyre: Lyre
  readonly #loadTimer: ResettableTimer
  readonly #channel: Channel
  readonly #callee: Callee
  readonly #rights: CallRights
  readonly #services = new Map<string, CatalogEntry>()
  readonly #announced = new Map<Uuid, readonly string[]>()
  /** For each peer, the services that it has announced and has the right to serve. */
  readonly #theirServices = new Map<Uuid, readonly string[]>()
  readonly #theirCatalogs = new Map<Uuid, Catalog>()
  #announcedLoad = 0
  #running = 0
  /**
   * The lowest number of running calls since the last check. Using the minimum keeps short calls
   * from causing announcements.
   */
  #lowest = 0

  constructor(scope: Scope, channel: Channel, callee: Callee, rights: CallRights) {
    this.#rights = rights
    this.#callee = callee
    this.#loadTimer = scope.timer(() => this.#announceLoad())
    this.#channel = channel
    this.#lyre = scope.lyre
    scope.on(scope.lyre, 'stop', () => this.#stopTimer())
    // Recheck our right to serve when a peer enters: the problem expires after a minute, and a new
    // peer such as `lyre status` must see it.
    if (rights.hasDevices) scope.on(scope.lyre, 'enter', () => this.checkOwn())
  }

  /** The last catalog of a peer. */
  catalogOf(uuid: Uuid): Catalog | undefined {
    return this.#theirCatalogs.get(uuid)
  }

  /** The services that a peer announces, and may serve. */
  servicesOf(uuid: Uuid): readonly string[] {
    return this.#theirServices.get(uuid) ?? []
  }

  /** Warns of each service that this node serves without the right. */
  checkOwn(): void {
    for (const service of this.#services.keys()) this.#rights.refusalToServe(this.#lyre, service)
  }

  /** All peers that serve something. */
  servers(): Server[] {
    return this.#channel.peers().flatMap((peer) => {
      const services = this.servicesOf(peer.uuid)
      const listed = services.flatMap((name) => {
        const methods = this.catalogOf(peer.uuid)?.services.get(name)?.methods
        return methods ? [[name, methods] as const] : []
      })
      // Remove the prototype, so that looking up a service named `constructor` does not find an
      // inherited property.
      const methods = Object.setPrototypeOf(Object.fromEntries(listed), null)
      return services.length === 0 ? [] : [{ peer, services, methods }]
    })
  }

  handleEnter(uuid: Uuid): void {
    if (this.#services.size === 0) return
    this.#channel.send(uuid, this.#encodeCatalog())
    this.#channel.send(uuid, this.#encode())
  }

  /** Stores the catalog of a peer. Its `services` message arrives next. */
  handleCatalog(
    uuid: Uuid,
    { roomBytes, value }: CalleeMessage & { readonly type: 'catalog' },
  ): void {
    const services = new Map(value.map((entry) => [entry.name, entry]))
    this.#theirCatalogs.set(uuid, { roomBytes, services })
  }

  /** @returns whether the services differ from the last ones. Often only the load does. */
  handleServices(peer: Peer, announced: readonly string[]): boolean {
    const { uuid } = peer
    const before = this.servicesOf(uuid)
    const services = this.#rights.filterAllowed(peer, announced)
    this.#announced.set(uuid, announced)
    this.#theirServices.set(uuid, services)
    return before.length !== services.length || before.some((name, at) => name !== services[at])
  }

  /**
   * The list of devices has changed.
   * @returns whether the peer now has other services.
   */
  reconsider(peer: Peer): boolean {
    return this.handleServices(peer, this.#announced.get(peer.uuid) ?? [])
  }

  /** @returns whether the peer served something. */
  handleExit(peer: Peer): boolean {
    const { uuid } = peer
    const hasServed = this.handleServices(peer, [])
    this.#announced.delete(uuid)
    this.#theirServices.delete(uuid)
    this.#theirCatalogs.delete(uuid)
    return hasServed
  }

  add(entry: CatalogEntry): void {
    this.#rights.refusalToServe(this.#lyre, entry.name)
    const methods = entry.methods?.filter((name) => fits(name, NAME_BYTES_MAX)) ?? []
    let count = methods.length
    for (const other of this.#services.values()) count += other.methods?.length ?? 0
    this.#services.set(entry.name, { ...entry, methods: count > METHODS_MAX ? null : methods })
    this.#announceChange()
  }

  delete(service: string): void {
    this.#services.delete(service)
    this.#announceChange()
  }

  /** The number of running calls has changed. */
  handleLoad(running: number): void {
    this.#running = running
    if (this.#lyre.state === 'stopped') this.#stopTimer()
    if (running < this.#lowest) this.#lowest = running
    if (this.#loadTimer.isSet || running === this.#announcedLoad) return
    this.#lowest = running
    this.#loadTimer.within(LOAD_MS)
  }

  /** A stopped node has no peers to notify, and its timer would keep the process alive. */
  #stopTimer(): void {
    this.#loadTimer.clear()
    this.#announcedLoad = this.#running
  }

  #announceLoad(): void {
    if (this.#lowest !== this.#announcedLoad) {
      this.#announcedLoad = this.#lowest
      this.#announce()
    }
    this.handleLoad(this.#running)
  }

  #announceChange(): void {
    this.#channel.shout(this.#encodeCatalog())
    this.#announce()
  }

  #announce(): void {
    this.#channel.shout(this.#encode())
  }

  #encode(): Frames {
    const value = this.#callee.isStopping ? [] : [...this.#services.keys()]
    return encodeCallMessage({ type: 'services', id: 0, running: this.#announcedLoad, value })
  }

  #encodeCatalog(): Frames {
    const value = [...this.#services.values()]
    // The time 0 would say that this node takes no deadlines.
    const sentAt = Math.max(1, Math.floor(timeOf(this.#lyre).withSleep()))
    const { roomBytes } = this.#callee
    return encodeCallMessage({ type: 'catalog', id: 0, sentAt, roomBytes, value })
  }
}
