// Which peers serve what, how busy they are, and which of them gets the next call.
// Spec: calls.md 2.

import type { Uuid } from '../base/bytes.ts'
import { OPEN_CALLS_MAX } from './calls.ts'

/** A peer that serves something. */
export interface ServerRecord {
  readonly uuid: Uuid
  readonly services: Set<string>
  /** How many calls from other nodes the server is running, as far as we know. */
  others: number
  /** Our own calls there. */
  open: number
  /** The memory that our calls take there. */
  openBytes: number
  /** Whether it has been quiet for a while. */
  isQuiet: boolean
  /**
   * The sequence number of the last call that we sent to it, for round-robin among equally busy
   * servers.
   */
  chosenAt: number
}

/** What can exclude a server from a choice. */
export interface Choice {
  readonly service: string
  /** Only this peer. Default: any. */
  readonly uuid?: Uuid | undefined
  readonly isExcluded: (uuid: Uuid) => boolean
}

/** The servers that a node knows. */
export class Servers {
  readonly #uuid: Uuid
  readonly #servers = new Map<Uuid, ServerRecord>()
  readonly #byService = new Map<string, ServerRecord[]>()
  #choiceCount = 0

  /** @param uuid of this node. */
  constructor(uuid: Uuid) {
    this.#uuid = uuid
  }

  get(uuid: Uuid): ServerRecord | undefined {
    return this.#servers.get(uuid)
  }

  /** The servers of a service. */
  of(service: string): readonly ServerRecord[] {
    return this.#byService.get(service) ?? []
  }

  /** A peer announces what it serves, and how many calls it runs. */
  announce(uuid: Uuid, services: Iterable<string>, running: number): void {
    const names = new Set(services)
    const known = this.#servers.get(uuid)
    if (known === undefined && names.size === 0) return
    const server = known ?? {
      uuid,
      services: new Set<string>(),
      others: 0,
      open: 0,
      openBytes: 0,
      isQuiet: false,
      chosenAt: -distance(this.#uuid, uuid),
    }
    this.#leave(server)
    server.services.clear()
    for (const name of names) server.services.add(name)
    this.report(server, running)
    if (names.size === 0 && server.open === 0) {
      this.#servers.delete(uuid)
      return
    }
    this.#servers.set(uuid, server)
    for (const name of names) this.#byService.set(name, [...this.of(name), server])
  }

  /** A peer has exited. */
  remove(uuid: Uuid): void {
    const server = this.#servers.get(uuid)
    if (server === undefined) return
    this.#leave(server)
    this.#servers.delete(uuid)
  }

  /**
   * A peer reports how many calls it runs. That includes ours, except those that are still in
   * transit.
   */
  report(server: ServerRecord, running: number): void {
    server.others = Math.max(0, running - server.open)
  }

  /**
   * The least busy server with capacity for a call. On a tie, the one that we have used least
   * recently.
   */
  choose({ service, uuid, isExcluded }: Choice): ServerRecord | undefined {
    let best: ServerRecord | undefined
    for (const server of this.of(service)) {
      if (uuid !== undefined && server.uuid !== uuid) continue
      if (server.open >= OPEN_CALLS_MAX || isExcluded(server.uuid)) continue
      if (best === undefined || isBetter(server, best)) best = server
    }
    if (best !== undefined) best.chosenAt = ++this.#choiceCount
    return best
  }

  #leave(server: ServerRecord): void {
    for (const name of server.services) {
      const others = this.of(name).filter((other) => other !== server)
      if (others.length === 0) this.#byService.delete(name)
      else this.#byService.set(name, others)
    }
  }
}

function isBetter(one: ServerRecord, other: ServerRecord): boolean {
  if (one.isQuiet !== other.isQuiet) return !one.isQuiet
  const load = one.others + one.open
  const otherLoad = other.others + other.open
  return load < otherLoad || (load === otherLoad && one.chosenAt < other.chosenAt)
}

/** Differs for each pair of nodes, so that not all nodes begin with the same server. */
function distance(one: Uuid, other: Uuid): number {
  const number = (uuid: Uuid) => Number.parseInt(uuid.slice(0, 8), 16)
  return (number(one) ^ number(other)) >>> 0
}
