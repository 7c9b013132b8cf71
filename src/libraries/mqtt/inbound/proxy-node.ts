// A proxy: a node in the process of the bridge that stands for something on the broker.
// Spec: sites.md.

import type { BridgedValue } from '../../../../protocol/mqtt/payloads.ts'
import { ROOT } from '../../../../protocol/mqtt/topics.ts'
import type { Peer } from '../../../../protocol/peers/peer/peer-record.ts'
import { BRIDGED_HEADER } from '../../../../protocol/zre/zre.ts'
import { type Lyre, onAbort, Scope, UsageError } from '../../kit.ts'
import type { Session } from '../session.ts'
import { type HeldShouts, HOLD_MS, type Shout } from './shout-buffer.ts'

/** The pause after a failed start, before another proxy with this name may try. */
const RETRY_MS = 10_000

/** The state that all proxies of a session share. */
export interface ProxyRegistry {
  readonly held: HeldShouts
  /**
   * Takes the name for a proxy.
   * @returns false while a former proxy with this name runs.
   */
  occupy(proxy: ProxyNode): boolean
  /** A proxy has stopped. */
  vacate(proxy: ProxyNode): void
}

/**
 * One proxy, from its creation to its exit. Its values, groups and services can be set before it
 * starts.
 */
export class ProxyNode {
  /**
   * The name that the bridge gives it. In a network with a device list, its node's name also has
   * the prefix `DEVICE/bridge/`.
   */
  readonly name: string
  readonly lyre: Lyre
  readonly #session: Session
  readonly #proxies: ProxyRegistry
  /**
   * Owns the wait for the proxy's peers, or the pause after a failed start. This scope may outlast
   * the session.
   */
  readonly #wait: Scope
  /**
   * `waiting`: the previous proxy with its name still runs. `meeting`: it is connecting to its
   * peers, and its shouts are buffered.
   */
  #state: 'new' | 'waiting' | 'starting' | 'meeting' | 'ready' | 'failed' | 'stopped' = 'new'
  #isLeaving = false

  constructor(session: Session, name: string, proxies: ProxyRegistry) {
    const { site } = session.settings
    this.name = name
    this.lyre = session.lyre.createSibling({
      name,
      headers: { [BRIDGED_HEADER]: site },
      // A fixed identity tells peers that this proxy replaces an earlier one, even one from a
      // bridge that has lost power.
      identity: JSON.stringify([BRIDGED_HEADER, site, name]),
      want: [],
      lightweight: true,
      via: 'bridge',
    })
    // Forward these warnings, because the program has no access to the proxy's node.
    this.lyre.on('warning', ({ code, text }) => {
      if (code === 'forbidden' || code === 'would-refuse') session.scope.emitWarning(code, text)
    })
    this.#session = session
    this.#proxies = proxies
    this.#wait = Scope.overRestarts(this.lyre)
  }

  /** Whether leave() was called, or its start has failed. */
  get isLeaving(): boolean {
    return this.#isLeaving
  }

  get isStopped(): boolean {
    return this.#state === 'stopped'
  }

  /** Starts its node as soon as the previous proxy with its name has stopped. */
  start(): void {
    if (this.#state === 'new') this.#state = 'waiting'
    this.proceed()
  }

  /** Starts its node if start() was called and its name is free. */
  proceed(): void {
    if (this.#state !== 'waiting' || !this.#proxies.occupy(this)) return
    this.#state = 'starting'
    this.lyre.start().then(
      () => this.#meet(),
      (error: unknown) => this.#fail(error),
    )
  }

  /**
   * Sets or deletes a value.
   * @param options `isTentative`: the caller will try again, so a limit is no reason for a warning
   *   yet.
   * @returns false, after a warning, if the value is left out.
   */
  set(
    key: string,
    { value, ...options }: Partial<BridgedValue>,
    { isTentative = false } = {},
  ): boolean {
    const { name } = this
    // Refuse Lyre's own keys. They would make the proxy contend for leadership, and offer files and
    // feeds that it does not have.
    if (key.startsWith(`${ROOT}/`)) {
      const text = `${name} lacks the value ${key.slice(0, 255)}: Lyre's own values below ${ROOT}/ hold only in their own network`
      this.#session.warn('mqtt-skipped', text, `values of ${name}`)
      return false
    }
    try {
      this.lyre.set(key, value, options)
      return true
    } catch (error) {
      if (!(error instanceof UsageError)) throw error
      const text = `${name} lacks the value ${key.slice(0, 255)}: ${error.message.replace(/: take one back.*/, '')}`
      if (!isTentative) this.#session.warn('mqtt-limit', text, `values of ${name}`)
      // Delete the old value, which would otherwise look current.
      if (this.lyre.ownValues().some((own) => own.key === key)) this.lyre.set(key, undefined)
      return false
    }
  }

  /** Deletes its `keepMs` values, which would outlive its exit. */
  takeBackKept(): void {
    for (const { key, keepMs } of this.lyre.ownValues())
      if (keepMs > 0) this.lyre.set(key, undefined)
  }

  /** Shouts at once, or when the proxy has met its peers. */
  shout(shout: Shout): void {
    if (this.#state === 'ready') this.lyre.shout(shout.group, shout.content)
    else this.#proxies.held.add(this.name, shout)
  }

  /**
   * Flushes the buffered shouts to the peers that are connected now.
   * @returns false if it has not started.
   */
  release(): boolean {
    if (this.#state !== 'meeting') return false
    this.#state = 'ready'
    this.#wait.close()
    for (const { group, content } of this.#proxies.held.take(this.name)) {
      try {
        this.lyre.shout(group, content)
      } catch (error) {
        const text = `a shout of ${this.name} was dropped: ${(error as Error).message}`
        this.#session.warn('mqtt-dropped', text, `shouts of ${this.name}`)
      }
    }
    if (this.#isLeaving) this.#stop()
    return true
  }

  /** Stops the proxy after its buffered shouts are sent. */
  leave(): void {
    this.#isLeaving = true
    if (this.#state === 'starting' || this.#state === 'failed') return
    const willShout = this.#state === 'waiting' || this.#state === 'meeting'
    if (!(willShout && this.#proxies.held.has(this.name))) this.#stop()
  }

  #meet(): void {
    const { lyre } = this
    const parent = this.#session.lyre
    const locals = parent.peers().filter((peer) => !isBridged(peer) && peer.state !== 'silent')
    const uuids = [parent, ...locals].map(({ uuid }) => uuid)
    const awaited = new Set(uuids.filter((uuid) => lyre.peer(uuid) === undefined))
    this.#state = 'meeting'
    this.#wait.after(HOLD_MS, () => this.release())
    this.#wait.on(lyre, 'enter', ({ peer }) => {
      if (awaited.delete(peer.uuid) && awaited.size === 0) this.release()
    })
    if (awaited.size === 0) this.release()
    if (this.#isLeaving) this.leave()
  }

  #fail(error: unknown): void {
    const { signal } = this.#session
    this.#state = 'failed'
    this.#isLeaving = true
    this.#wait.after(signal.aborted ? 0 : RETRY_MS, () => this.#stop())
    this.#wait.own(onAbort(signal, () => this.#stop()))
    if (signal.aborted) return
    const text = `${this.name} cannot appear: ${(error as Error).message}`
    this.#session.warn('mqtt-skipped', text, 'start of a proxy')
  }

  #stop(): void {
    if (this.#state === 'stopped') return
    this.#state = 'stopped'
    this.#wait.close()
    void this.lyre.stop().then(() => this.#proxies.vacate(this))
  }
}

/** Whether a peer is a proxy of any bridge. */
function isBridged({ headers }: Peer): boolean {
  return headers[BRIDGED_HEADER] !== undefined
}
