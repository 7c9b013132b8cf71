// The proxy nodes of one session: their names, their limit, and the routing of shouts to them.
// Spec: sites.md.

import { fits, TEXT_BYTES_MAX } from '../../../../protocol/zre/zre.ts'
import type { Session } from '../session.ts'
import { ProxyNode, type ProxyRegistry } from './proxy-node.ts'
import { HeldShouts, type Shout } from './shout-buffer.ts'

/** All proxies of a session. They exit when it ends. */
export class Proxies {
  readonly #session: Session
  readonly #held: HeldShouts
  /** The latest proxy of each name, until it has stopped. */
  readonly #byName = new Map<string, ProxyNode>()
  /** The running proxy of each name. A newer one with that name waits for it to stop. */
  readonly #occupants = new Map<string, ProxyNode>()
  readonly #registry: ProxyRegistry
  /** The names that count for `proxiesMax`. */
  readonly #counted = new Set<string>()
  readonly #listeners: (() => void)[] = []

  constructor(session: Session) {
    this.#session = session
    this.#held = new HeldShouts(session, (name) => this.#handleLate(name))
    this.#registry = {
      held: this.#held,
      occupy: (proxy) => this.#occupy(proxy),
      vacate: (proxy) => this.#vacate(proxy),
    }
    const labels = { site: session.settings.site }
    session.scope.addMetrics(() => ({
      lyre_mqtt_proxies: [{ labels, value: this.#counted.size }],
    }))
    session.scope.own(() => {
      for (const name of this.#held.names()) if (!this.#byName.has(name)) this.#held.take(name)
      for (const proxy of this.#byName.values()) proxy.leave()
    })
  }

  /** Whether `proxiesMax` allows one more. */
  get hasCapacity(): boolean {
    return this.#counted.size < this.#session.settings.proxiesMax
  }

  /** Whether a proxy has this name and is not leaving. */
  has(name: string): boolean {
    return this.#byName.get(name)?.isLeaving === false
  }

  /**
   * Creates a proxy. It enters when you call its start().
   * @returns undefined, after a warning, if the name is taken or too long, or if there are too
   *   many.
   */
  create(name: string, { isCounted = true } = {}): ProxyNode | undefined {
    const session = this.#session
    const { proxiesMax } = session.settings
    if (session.signal.aborted) return undefined
    if (this.has(name) || !fits(name, TEXT_BYTES_MAX)) {
      const problem = this.has(name) ? 'is taken' : `has more than ${TEXT_BYTES_MAX} bytes`
      const text = `${name.slice(0, TEXT_BYTES_MAX)} does not appear, because its name ${problem}: rename it`
      session.warn('mqtt-skipped', text)
      return undefined
    }
    if (isCounted && !this.#counted.has(name) && !this.hasCapacity) {
      const text = `${name} does not appear, because ${proxiesMax} devices and nodes of other sites are here already: raise proxiesMax (--proxies-max)`
      session.warn('mqtt-limit', text, 'proxiesMax')
      return undefined
    }
    const proxy = new ProxyNode(session, name, this.#registry)
    this.#byName.set(name, proxy)
    if (isCounted) this.#counted.add(name)
    return proxy
  }

  /** Calls back after a proxy has stopped, which frees a slot for another one. */
  onCapacity(listener: () => void): void {
    this.#listeners.push(listener)
  }

  /**
   * Passes a shout to the proxy with this name. It waits if there is none yet: a shout can overtake
   * the status of its node.
   */
  shout(name: string, shout: Shout): void {
    const proxy = this.#byName.get(name)
    if (proxy === undefined || proxy.isLeaving) this.#held.add(name, shout)
    else proxy.shout(shout)
  }

  /**
   * Removes the shouts that wait for this name.
   * @returns them in their order.
   */
  takeShouts(name: string): readonly Shout[] {
    return this.#held.take(name)
  }

  #occupy(proxy: ProxyNode): boolean {
    if (this.#occupants.has(proxy.name)) return false
    this.#occupants.set(proxy.name, proxy)
    return true
  }

  #vacate(proxy: ProxyNode): void {
    const { name } = proxy
    if (this.#occupants.get(name) === proxy) this.#occupants.delete(name)
    const latest = this.#byName.get(name)
    latest?.proceed()
    if (!latest?.isStopped || this.#occupants.has(name)) return
    this.#byName.delete(name)
    this.#counted.delete(name)
    if (this.#session.signal.aborted) this.#held.take(name)
    else for (const listener of this.#listeners) listener()
  }

  #handleLate(name: string): void {
    const proxy = this.#byName.get(name)
    if (proxy?.release()) return
    const { length } = this.#held.take(name)
    if (proxy?.isLeaving) proxy.leave()
    const text = `shouts of ${name} were dropped (${length}), because it does not appear here`
    this.#session.warn('mqtt-dropped', text, `shouts of ${name}`)
  }
}
