// A proxy: a node in the process of the bridge that stands for something on the broker.
// Spec: sites.md.

import type { BridgedValue } from '../../../../protocol/mqtt/payloads.ts'
import { BRIDGED_HEADER } from '../../../../protocol/mqtt/topics.ts'
import type { Peer } from '../../../../protocol/peers/peer-record.ts'
import { UsageError } from '../../../errors.ts'
import type { Lyre } from '../../../node/lyre.ts'
import type { Session } from '../session.ts'
import { type HeldShouts, HOLD_MS, type Shout } from './held-shouts.ts'

/** The pause after a failed start, before another proxy with this name may try. */
const RETRY_MS = 10_000

/** What a proxy needs of the others. */
export interface ProxyPlace {
  readonly held: HeldShouts
  /** Resolves when the former proxy with this name has stopped. */
  readonly vacated: Promise<void> | undefined
}

/** One proxy, from its creation to its exit. Its values, groups and services can be set before it starts. */
export class ProxyNode {
  readonly lyre: Lyre
  /** Resolves when it has stopped. */
  readonly gone: Promise<void>
  readonly #session: Session
  readonly #held: HeldShouts
  readonly #vacated: Promise<void> | undefined
  #state: 'new' | 'starting' | 'meeting' | 'ready' | 'failed' | 'stopped' = 'new'
  #isLeaving = false
  /** The local nodes that it has not met yet. */
  #awaited = new Set<string>()
  #cancelTimer = (): void => {}
  #resolveGone = (): void => {}

  constructor(session: Session, name: string, { held, vacated }: ProxyPlace) {
    const headers = { [BRIDGED_HEADER]: session.settings.site }
    this.lyre = session.lyre.createSibling({ name, headers, want: [], lightweight: true })
    this.#session = session
    this.#held = held
    this.#vacated = vacated
    this.gone = new Promise((resolve) => {
      this.#resolveGone = resolve
    })
  }

  /** Whether leave() was called, or its start has failed. */
  get isLeaving(): boolean {
    return this.#isLeaving
  }

  /** Lets it enter, as soon as the former proxy with its name has stopped. */
  start(): void {
    if (this.#state !== 'new') return
    this.#state = 'starting'
    this.#enter().catch((error: unknown) => this.#fail(error))
  }

  /** Sets a value, or takes it back. @returns false, after a warning, if the value exceeds a limit. */
  set(key: string, { value, ...options }: Partial<BridgedValue>): boolean {
    try {
      this.lyre.set(key, value, options)
      return true
    } catch (error) {
      if (!(error instanceof UsageError)) throw error
      const { name } = this.lyre
      const text = `${name} lacks the value ${key.slice(0, 255)}: ${error.message.replace(/: take one back.*/, '')}`
      this.#session.warn('mqtt-limit', text, `values of ${name}`)
      // The former value would pass for the present one.
      if (this.lyre.ownValues().some((own) => own.key === key)) this.lyre.set(key, undefined)
      return false
    }
  }

  /** Shouts at once, or when the proxy has met its peers. */
  shout(shout: Shout): void {
    if (this.#state === 'ready') this.lyre.shout(shout.group, shout.content)
    else this.#held.add(this.lyre.name, shout)
  }

  /** Sends the shouts that wait to the peers that it has now. @returns false if it has not started. */
  release(): boolean {
    if (this.#state !== 'meeting') return false
    this.#state = 'ready'
    this.#cancelTimer()
    this.#awaited.clear()
    this.lyre.off('enter')
    for (const { group, content } of this.#held.take(this.lyre.name)) {
      try {
        this.lyre.shout(group, content)
      } catch (error) {
        const text = `a shout of ${this.lyre.name} was dropped: ${(error as Error).message}`
        this.#session.warn('mqtt-dropped', text, `shouts of ${this.lyre.name}`)
      }
    }
    if (this.#isLeaving) this.#stop()
    return true
  }

  /** Lets it exit, after the shouts that wait (sites.md 1.4). */
  leave(): void {
    this.#isLeaving = true
    const isHolding = this.#state === 'meeting' && this.#held.has(this.lyre.name)
    if (this.#state === 'failed' && !this.#session.signal.aborted) return
    if (this.#state !== 'starting' && !isHolding) this.#stop()
  }

  async #enter(): Promise<void> {
    await this.#vacated
    const { lyre } = this
    const isNeeded = () => !this.#isLeaving || this.#held.has(lyre.name)
    if (isNeeded()) await lyre.start()
    if (!isNeeded()) return this.#stop()
    this.#state = 'meeting'
    const parent = this.#session.lyre
    const locals = parent.peers().filter((peer) => !isBridged(peer) && peer.state !== 'silent')
    const uuids = [parent, ...locals].map(({ uuid }) => uuid)
    this.#awaited = new Set(uuids.filter((uuid) => lyre.peer(uuid) === undefined))
    this.#cancelTimer = lyre.clock.schedule(HOLD_MS, () => this.release())
    lyre.on('enter', ({ peer }) => {
      // The groups of a peer are known by now, because they come with its HELLO.
      if (this.#awaited.delete(peer.uuid) && this.#awaited.size === 0) this.release()
    })
    if (this.#awaited.size === 0) this.release()
  }

  #fail(error: unknown): void {
    this.#state = 'failed'
    this.#isLeaving = true
    if (this.#session.signal.aborted) {
      this.#stop()
      return
    }
    const text = `${this.lyre.name} cannot appear: ${(error as Error).message}`
    this.#session.warn('mqtt-skipped', text, 'start of a proxy')
    this.#cancelTimer = this.lyre.clock.schedule(RETRY_MS, () => this.#stop())
  }

  #stop(): void {
    if (this.#state === 'stopped') return
    this.#state = 'stopped'
    this.#cancelTimer()
    const stopped = Promise.allSettled([this.#vacated, this.lyre.stop()])
    void stopped.then(() => this.#resolveGone())
  }
}

/** Whether a peer is a proxy of any bridge. */
export function isBridged({ headers }: Peer): boolean {
  return headers[BRIDGED_HEADER] !== undefined
}
