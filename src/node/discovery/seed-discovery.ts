// Discovery by seeds: endpoints of other nodes that the application knows.
// protocol/discovery/seeds.ts decides when to dial each, and harmony.ts finds out which node is
// there. This file connects the two, and looks up host names.
// Spec: harmony.md 8.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { type Seed, type SeedDiagnostics, Seeds } from '../../../protocol/discovery/seeds.ts'
import type { SeedOutcome } from '../../../protocol/peers/effects.ts'
import type { ExitCause } from '../../../protocol/peers/peer/peer-record.ts'
import type { Host } from '../../host/host.ts'
import type { NodeAddresses } from '../node-addresses.ts'
import type { Discovery } from './discovery.ts'
import { lookUp } from './name-lookup.ts'

/** The callbacks of seeds. */
export interface SeedHandlers {
  /** Dials the node at an endpoint, whatever its uuid. */
  dial(endpoint: string): void
  /** The endpoint of a peer. Undefined unless it has entered. */
  locationOf(uuid: Uuid): string | undefined
  /** Asks the node to reset its timer, because pollTimeout() may have moved earlier. */
  rearmTimer(): void
}

const FOUND_MAX = 1_024
/**
 * Moves of peers are polled, because no event reports them. The node wakes each second anyway while
 * it has peers.
 */
const POLL_MS = 2_000

/** The seeds of one node. */
export class SeedDiscovery implements Discovery {
  readonly #host: Host
  readonly #handlers: SeedHandlers
  readonly #list: readonly Seed[]
  readonly #seeds: Seeds
  /**
   * The last known endpoint of each node that answered at a seed. Undefined until the node has
   * entered.
   */
  readonly #inboxAddresses = new RecentMap<Uuid, string | undefined>(FOUND_MAX)
  #pollAt = 0
  #isStopped = true
  #draining = false

  constructor(
    host: Host,
    { uuid, seeds }: { readonly uuid: Uuid; readonly seeds: readonly Seed[] },
    handlers: SeedHandlers,
  ) {
    this.#host = host
    this.#handlers = handlers
    this.#list = seeds
    this.#seeds = new Seeds(uuid)
  }

  async start({ inboxAddresses }: NodeAddresses): Promise<void> {
    if (inboxAddresses.length === 0) return
    const now = this.#host.clock.now()
    if (this.#isStopped) this.#seeds.start(this.#list, now)
    this.#isStopped = false
    await this.renew()
  }

  /** Soon dials the seeds that wait for their next attempt. */
  async renew(): Promise<void> {
    if (this.#isStopped) return
    this.#seeds.move(this.#host.clock.now())
    this.#drain()
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    this.#seeds.stop()
  }

  /** The result of dialling a seed. */
  handleOutcome(outcome: SeedOutcome): void {
    const { uuid } = outcome
    const present = uuid !== undefined && this.#handlers.locationOf(uuid) !== undefined
    if (uuid !== undefined) this.#inboxAddresses.set(uuid, this.#handlers.locationOf(uuid))
    this.#seeds.handleOutcome({ ...outcome, present }, this.#host.clock.now())
    this.#drain()
  }

  handleEnter(uuid: Uuid, now: number): void {
    if (this.#inboxAddresses.has(uuid))
      this.#inboxAddresses.set(uuid, this.#handlers.locationOf(uuid))
    this.#seeds.handleEnter(uuid, now)
  }

  handleExit(
    { uuid, cause }: { readonly uuid: Uuid; readonly cause: ExitCause },
    now: number,
  ): void {
    this.#seeds.handleExit(uuid, cause, now)
  }

  handleTimeout(now: number): void {
    if (now >= this.#pollAt) this.#pollMoves(now)
    this.#seeds.handleTimeout(now)
    this.#drain()
  }

  pollTimeout(): number {
    return this.#seeds.pollTimeout()
  }

  diagnostics(): SeedDiagnostics[] {
    return this.#seeds.diagnostics(this.#host.clock.now())
  }

  #pollMoves(now: number): void {
    this.#pollAt = now + POLL_MS
    for (const [uuid, before] of this.#inboxAddresses) {
      const inboxAddress = this.#handlers.locationOf(uuid)
      if (before === undefined || inboxAddress === undefined || inboxAddress === before) continue
      this.#inboxAddresses.delete(uuid)
      this.#seeds.handleMove(uuid, now)
    }
  }

  #drain(): void {
    if (this.#draining) return
    this.#draining = true
    for (let effect = this.#seeds.pollEffect(); effect; effect = this.#seeds.pollEffect()) {
      if (effect.type === 'dial') this.#handlers.dial(effect.endpoint)
      else void this.#resolve(effect.host)
    }
    this.#draining = false
    this.#handlers.rearmTimer()
  }

  async #resolve(name: string): Promise<void> {
    const lookup = await lookUp(this.#host, name)
    if (this.#isStopped) return
    this.#seeds.handleResolved(name, lookup, this.#host.clock.now())
    this.#drain()
  }
}
