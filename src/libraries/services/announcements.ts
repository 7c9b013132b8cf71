// What this node and its peers serve. Each says it to the others when they meet, and when it changes.
// Spec: calls.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { Peer } from '../../../protocol/peers/peer-record.ts'
import type { Catalog } from '../../../protocol/services/caller.ts'
import {
  type CalleeMessage,
  type CatalogEntry,
  encodeCallMessage,
  METHODS_MAX,
  NAME_BYTES_MAX,
} from '../../../protocol/services/calls.ts'
import { type Frames, fits } from '../../../protocol/zre/zre.ts'
import type { Channel, Lyre, ResettableTimer, Scope } from '../kit.ts'
import type { CallRights } from './call-rights.ts'

/** How often a node says at most how busy it is. Answers say it as well. */
const LOAD_MS = 1_000

/** A peer and what it serves. */
export interface Server {
  readonly peer: Peer
  readonly services: readonly string[]
  /** The names of the methods of each service. A service is missing here if its peer does not list them, as earlier Lyres do not. */
  readonly methods: Readonly<Record<string, readonly string[]>>
}

/** The announcements of one node and of its peers. */
export class Announcements {
  readonly #lyre: Lyre
  readonly #look: ResettableTimer
  readonly #channel: Channel
  readonly #roomBytes: number
  readonly #rights: CallRights
  readonly #services = new Map<string, CatalogEntry>()
  readonly #announced = new Map<Uuid, readonly string[]>()
  /** Those of the announced services that each peer may serve. */
  readonly #theirServices = new Map<Uuid, readonly string[]>()
  readonly #theirCatalogs = new Map<Uuid, Catalog>()
  #said = 0
  #running = 0
  /** The lowest number of running calls since the last look. Short calls do not count, because each would be news. */
  #lowest = 0

  /** @param roomBytes the room of each caller at this node. */
  constructor(scope: Scope, channel: Channel, roomBytes: number, rights: CallRights) {
    this.#rights = rights
    this.#roomBytes = roomBytes
    this.#look = scope.timer(() => this.#sayLoad())
    this.#channel = channel
    this.#lyre = scope.lyre
    scope.on(scope.lyre, 'stop', () => this.#rest())
    // A problem ends after a minute, and a peer such as `lyre status` has to see it.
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
      // Without a prototype, a service with a name such as `constructor` finds nothing there.
      const methods = Object.setPrototypeOf(Object.fromEntries(listed), null)
      return services.length === 0 ? [] : [{ peer, services, methods }]
    })
  }

  handleEnter(uuid: Uuid): void {
    if (this.#services.size === 0) return
    this.#channel.send(uuid, this.#encodeCatalog())
    this.#channel.send(uuid, this.#encode())
  }

  /** The names of the services follow it. */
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
    const services = this.#rights.sift(peer, announced)
    this.#announced.set(uuid, announced)
    this.#theirServices.set(uuid, services)
    return before.length !== services.length || before.some((name, at) => name !== services[at])
  }

  /** The list of devices has changed. @returns whether the peer now has other services. */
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
    this.#sayChange()
  }

  delete(service: string): void {
    this.#services.delete(service)
    this.#sayChange()
  }

  /** The number of running calls has changed. */
  handleLoad(running: number): void {
    this.#running = running
    if (this.#lyre.state === 'stopped') this.#rest()
    if (running < this.#lowest) this.#lowest = running
    if (this.#look.isSet || running === this.#said) return
    this.#lowest = running
    this.#look.within(LOAD_MS)
  }

  /** A stopped node has no peers to tell, and its timer would keep the process alive. */
  #rest(): void {
    this.#look.clear()
    this.#said = this.#running
  }

  #sayLoad(): void {
    if (this.#lowest !== this.#said) {
      this.#said = this.#lowest
      this.#say()
    }
    this.handleLoad(this.#running)
  }

  #sayChange(): void {
    this.#channel.shout(this.#encodeCatalog())
    this.#say()
  }

  #say(): void {
    this.#channel.shout(this.#encode())
  }

  #encode(): Frames {
    const value = [...this.#services.keys()]
    return encodeCallMessage({ type: 'services', id: 0, running: this.#said, value })
  }

  #encodeCatalog(): Frames {
    const value = [...this.#services.values()]
    return encodeCallMessage({ type: 'catalog', id: 0, roomBytes: this.#roomBytes, value })
  }
}
