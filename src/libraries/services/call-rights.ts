// Applies the rights `call` and `serve` to the calls of one node.
// Spec: calls.md 6.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { CallRequest } from '../../../protocol/services/caller.ts'
import { ID_HEADER } from '../../../protocol/zre/zre.ts'
import { type Actor, type Lyre, Rights, type Scope } from '../kit.ts'

type Method = Pick<CallRequest, 'service' | 'method'>

/**
 * Checks the rights for calls. The refusal methods return undefined if allowed. Otherwise they
 * warn, and return a text that names the missing rule.
 */
export class CallRights {
  /** Without a device key, everything is allowed. */
  readonly hasDevices: boolean
  readonly #lyre: Lyre
  readonly #rights: Rights
  /** The services that peers announce, and may not serve. */
  readonly #refused = new Map<Uuid, readonly string[]>()

  /** @param changed called after each change of the list while the node runs. */
  constructor(scope: Scope, changed: () => void) {
    const { lyre } = scope
    const rights = Rights.of(lyre)
    this.#lyre = lyre
    this.#rights = rights
    this.hasDevices = rights.hasDevices
    if (!rights.hasDevices) return
    // Watch only while the node runs: siblings share the list with their parent, so the watch would
    // keep each closed tab in memory.
    let unwatch = lyre.state === 'stopped' ? undefined : rights.watch(changed)
    scope.on(lyre, 'start', () => {
      unwatch ??= rights.watch(changed)
    })
    scope.on(lyre, 'stop', () => {
      unwatch?.()
      unwatch = undefined
    })
  }

  refusalToCall(caller: Actor, { service, method }: Method): string | undefined {
    return this.#rights.refusal(caller, 'call', `${service}.${method}`)
  }

  refusalToServe(server: Actor, service: string): string | undefined {
    return this.#rights.refusal(server, 'serve', service)
  }

  /**
   * Called with a peer's announced services, or with none when it exits.
   * @returns the services that the peer has the right to serve.
   */
  filterAllowed(peer: Peer, services: readonly string[]): readonly string[] {
    if (!this.hasDevices) return services
    const mayServe = (service: string): boolean => this.#rights.allows(peer, 'serve', service)
    const refused = services.filter((service) => !mayServe(service))
    if (refused.length === 0) this.#refused.delete(peer.uuid)
    else this.#refused.set(peer.uuid, refused)
    return services.filter(mayServe)
  }

  /**
   * If a peer matches the request and announces the service, but lacks the right to serve it,
   * returns the text of that refusal.
   */
  refusalOfServers({ service, uuid: only, name }: CallRequest): string | undefined {
    for (const [uuid, services] of this.#refused) {
      const peer = this.#lyre.peer(uuid)
      if (peer === undefined || (only ?? uuid) !== uuid || !services.includes(service)) continue
      if (name === undefined || this.isNamed(peer, name)) return this.refusalToServe(peer, service)
    }
    return undefined
  }

  /** Whether a peer has this uuid, name or stable id. */
  isNamed(peer: Peer | undefined, name: string): boolean {
    if (peer === undefined) return false
    if (peer.uuid === name || peer.name === name) return true
    if (peer.headers[ID_HEADER] !== name) return false
    return !this.#rights.isEnforced || this.#lyre.peerByStableId(name) !== undefined
  }
}
