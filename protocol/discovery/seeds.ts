// Decides when to dial the addresses that the application names. harmony.ts finds out which node is
// there, and reports the outcome of each dial.
// Spec: seeds.md; harmony.md 8.

import { isAddress } from '../base/addresses.ts'
import type { Uuid } from '../base/bytes.ts'
import { formatEndpoint, parseEndpoint } from '../base/endpoints.ts'
import { Queue } from '../base/queue.ts'
import { NEVER } from '../base/time.ts'
import type { SeedOutcome } from '../peers/effects.ts'
import type { ExitCause } from '../peers/peer/peer-record.ts'
import {
  FAILURES_MAX,
  type Lookup,
  type NameStatus,
  Names,
  RETRY_MAX_MS,
  RETRY_SOON_MS,
  retryMs,
} from './host-lookups.ts'

/** An address or host name at which a node may be. */
export interface Seed {
  /**
   * `tcp://host:port`. A host name can stand for several nodes, one at each of its addresses, and
   * is looked up repeatedly.
   */
  readonly endpoint: string
  /**
   * Whether the seed was saved by an earlier run. After a few failures, such a seed is dialled less
   * and less often.
   */
  readonly remembered: boolean
}

/** A task for the owner: look up a name, or dial an address. */
export type SeedEffect =
  | { readonly type: 'resolve'; readonly host: string }
  | { readonly type: 'dial'; readonly endpoint: string }

/** One address of a seed. */
export interface SeedAddressDiagnostics {
  /** `tcp://ADDRESS:PORT`. */
  readonly endpoint: string
  /**
   * `waiting`: for the next attempt. `resolving`: looking up its name. `found`: connected, but the
   * peer has not entered yet. `entered`: the peer is here. `self`: the address is that of this
   * node. `given-up`: a remembered seed that has failed, and is dialled seldom.
   */
  readonly state: SeedStage['type'] | 'resolving'
  /** The node that answered there last, or null. */
  readonly uuid: Uuid | null
  readonly attemptCount: number
  /** Why the last attempt failed or the peer exited, or null. */
  readonly lastReason: string | null
  /** Milliseconds until the next attempt, or null if none is planned. */
  readonly nextInMs: number | null
}

/** A seed. If it has a host name, the state is that of its best address. */
export interface SeedDiagnostics extends Seed, SeedAddressDiagnostics {
  readonly endpoint: string
  /** All addresses of the host name, if the seed has one. */
  readonly addresses?: readonly SeedAddressDiagnostics[]
}

type SeedStage =
  | { readonly type: 'waiting' | 'found' | 'self' | 'given-up'; readonly until: number }
  | { readonly type: 'entered' | 'dialling' }

/** One address at which a node may be. */
interface SeedAddress {
  readonly endpoint: string
  /** Whether all seeds with this address were saved by an earlier run. */
  remembered: boolean
  stage: SeedStage
  uuid: Uuid | null
  attemptCount: number
  failureCount: number
  /** When its last dial began. */
  dialledAt: number
  /** Whether its peer has exited without a goodbye. */
  isLost: boolean
  /**
   * Whether the next dial waits longer than usual, because another HELLO may make the node there
   * restart its session.
   */
  isResting: boolean
  /** How many of these longer waits (`isResting`) there have been since the peer last entered. */
  restCount: number
  lastReason: string | null
}

interface SeedRecord extends Seed {
  readonly host: string
  readonly port: number
}

/** How long a node may take to enter after it was found. */
const ENTER_TIMEOUT_MS = 10_000
/**
 * The pause for a seed that is this node itself, and the longest one for a seed that does not
 * answer our HELLO.
 */
const REST_MS = 300_000
/** Each absent seed adds this to the longest pause (seeds.md 2.2). */
const PAUSE_MS_PER_SEED = 1_000
/** Attempts for a seed that was saved by an earlier run. */
const REMEMBERED_ATTEMPTS = 3
/**
 * Backoff factor for a remembered seed that keeps failing. The pause is then about a quarter of the
 * time since it began to fail.
 */
const SELDOM_FACTOR = 1.25
/** The states that may change when this node gets another address. */
const MOVABLE: ReadonlySet<SeedStage['type']> = new Set(['waiting', 'self', 'given-up'])
/** The states of the addresses of one name, the best first. */
const BEST_FIRST: readonly SeedStage['type'][] = [
  'entered',
  'found',
  'dialling',
  'waiting',
  'self',
  'given-up',
]

/** The seeds of one node. */
export class Seeds {
  readonly #uuid: Uuid
  readonly #names: Names
  readonly #effects = new Queue<SeedEffect>()
  readonly #addresses = new Map<string, SeedAddress>()
  #seeds: readonly SeedRecord[] = []
  #hurriedAt = -NEVER
  #wakeAt = NEVER

  constructor(uuid: Uuid) {
    this.#uuid = uuid
    this.#names = new Names(uuid)
  }

  /** Dials all seeds. */
  start(seeds: readonly Seed[], now: number): void {
    this.stop()
    this.#seeds = seeds.map((seed) => {
      const { host, port } = parseEndpoint(seed.endpoint) as { host: string; port: number }
      if (!isAddress(host)) this.#names.add(host, now)
      return { ...seed, host, port }
    })
    this.#follow(now)
    this.#settle()
    this.handleTimeout(now)
  }

  /** This node got another address, so seeds that could not be reached are dialled again soon. */
  move(now: number): void {
    this.#names.hurry(now)
    for (const address of this.#addresses.values()) {
      if (!MOVABLE.has(address.stage.type)) continue
      address.failureCount = 0
      this.#wait(address, now)
    }
    this.#settle()
  }

  stop(): void {
    this.#seeds = []
    this.#names.clear()
    this.#addresses.clear()
    this.#wakeAt = NEVER
    while (this.#effects.shift() !== undefined);
  }

  /** The result of looking up a name: addresses, or none and the reason. */
  handleResolved(host: string, lookup: Lookup, now: number): void {
    if (!this.#names.handleResolved(host, lookup, now)) return
    this.#follow(now)
    this.#settle()
    this.handleTimeout(now)
  }

  /** The result of dialling. `present`: whether that peer has entered. */
  handleOutcome(outcome: SeedOutcome & { readonly present: boolean }, now: number): void {
    const { endpoint, uuid, greeted, reason, present } = outcome
    const address = this.#addresses.get(endpoint)
    if (address?.stage.type !== 'dialling') return
    if (uuid === this.#uuid) {
      address.lastReason = 'it is this node itself'
      address.stage = { type: 'self', until: now + REST_MS }
    } else if (uuid !== undefined) {
      address.uuid = uuid
      if (present) this.#enter(address, now)
      else address.stage = { type: 'found', until: now + ENTER_TIMEOUT_MS }
    } else {
      address.lastReason = reason
      // C Zyre may restart its session after each HELLO if it knows us at another address, so wait
      // longer.
      address.isResting = greeted
      this.#fail(address, now)
    }
    this.#settle()
  }

  /**
   * A peer entered, no matter how it was found.
   * @param now without it, the other seeds are not dialled sooner (seeds.md 2.3).
   */
  handleEnter(uuid: Uuid, now = -NEVER): void {
    for (const address of this.#addresses.values()) {
      if (address.uuid === uuid && address.stage.type !== 'dialling') this.#enter(address, now)
    }
    this.#settle()
  }

  /** A peer left. After a goodbye, the next attempt is later. */
  handleExit(uuid: Uuid, cause: ExitCause, now: number): void {
    for (const address of this.#addresses.values()) {
      if (address.uuid !== uuid || address.stage.type !== 'entered') continue
      address.lastReason = `its peer left: ${cause}`
      address.isLost = cause !== 'goodbye'
      if (cause === 'goodbye') address.failureCount = FAILURES_MAX
      // Look up host names again, because its machine may come back with another address.
      else this.#names.hurry(now)
      this.#wait(address, now)
    }
    this.#settle()
  }

  /**
   * A peer has moved to another address, so another node may appear at the seed's address
   * (seeds.md 2.5).
   */
  handleMove(uuid: Uuid, now: number): void {
    for (const address of this.#addresses.values()) {
      if (address.uuid !== uuid || address.stage.type !== 'entered') continue
      address.uuid = null
      address.lastReason = 'its peer has moved away'
      this.#wait(address, now)
    }
    this.#settle()
  }

  handleTimeout(now: number): void {
    if (now < this.#wakeAt) return
    this.#names.handleTimeout(now)
    for (let host = this.#names.pollLookup(); host; host = this.#names.pollLookup()) {
      this.#effects.push({ type: 'resolve', host })
    }
    for (const address of this.#addresses.values()) {
      if (now < dueAt(address)) continue
      if (address.stage.type === 'found') {
        address.lastReason = 'it answered but did not enter'
        this.#fail(address, now)
        continue
      }
      address.attemptCount++
      address.dialledAt = now
      address.isResting = false
      address.stage = { type: 'dialling' }
      this.#effects.push({ type: 'dial', endpoint: address.endpoint })
    }
    this.#settle()
  }

  pollEffect(): SeedEffect | undefined {
    return this.#effects.shift()
  }

  pollTimeout(): number {
    return this.#wakeAt
  }

  diagnostics(now: number): SeedDiagnostics[] {
    return this.#seeds.map((seed) => {
      const { endpoint, remembered, host } = seed
      const known = this.#endpointsOf(seed).map((at) => this.#addresses.get(at) as SeedAddress)
      const best = [...known].sort((one, other) => rankOf(one) - rankOf(other))[0]
      const status = best === undefined ? this.#lookupOf(host, now) : diagnose(best, now)
      if (isAddress(host)) return { ...status, endpoint, remembered }
      const addresses = known.map((address) => diagnose(address, now))
      return { ...status, endpoint, remembered, addresses }
    })
  }

  /** The state of a host name without addresses. */
  #lookupOf(host: string, now: number): Omit<SeedAddressDiagnostics, 'endpoint'> {
    const { reason, lookupAt, lookupCount } = this.#names.status(host) as NameStatus
    const isWaiting = lookupAt !== NEVER
    return {
      state: isWaiting ? 'waiting' : 'resolving',
      uuid: null,
      attemptCount: lookupCount,
      lastReason: reason,
      nextInMs: isWaiting ? Math.max(0, lookupAt - now) : null,
    }
  }

  #endpointsOf({ host, port }: SeedRecord): string[] {
    const addresses = isAddress(host) ? [host] : this.#names.addresses(host)
    return addresses.map((address) => formatEndpoint(address, port))
  }

  /**
   * Syncs the address table with the seeds: adds new addresses, and removes those that no seed
   * resolves to, unless they are in use.
   */
  #follow(now: number): void {
    const wanted = new Set<string>()
    for (const seed of this.#seeds) {
      for (const endpoint of this.#endpointsOf(seed)) {
        wanted.add(endpoint)
        const known = this.#addresses.get(endpoint)
        if (known === undefined) this.#addresses.set(endpoint, createAddress(endpoint, seed, now))
        else if (known.remembered && !seed.remembered) {
          known.remembered = false
          if (known.stage.type === 'given-up') this.#wait(known, now)
        }
      }
    }
    for (const [endpoint, { stage }] of this.#addresses) {
      if (!wanted.has(endpoint) && MOVABLE.has(stage.type)) this.#addresses.delete(endpoint)
    }
  }

  #enter(address: SeedAddress, now: number): void {
    const isBack = address.failureCount > 0
    address.stage = { type: 'entered' }
    address.restCount = 0
    address.failureCount = 0
    if (isBack && now > this.#hurriedAt + RETRY_SOON_MS) this.#hurry(now)
  }

  /** The network may be back, so the seeds that wait are dialled soon (seeds.md 2.3). */
  #hurry(now: number): void {
    this.#hurriedAt = now
    for (const address of this.#addresses.values()) {
      const { stage, isResting } = address
      if ((stage.type !== 'waiting' && stage.type !== 'given-up') || isResting) continue
      const until = Math.min(stage.until, now + this.#shortestPauseMs(address))
      address.stage = { type: stage.type, until }
    }
  }

  #fail(address: SeedAddress, now: number): void {
    address.failureCount++
    if (address.remembered && address.failureCount >= REMEMBERED_ATTEMPTS) {
      const pauseMs = address.isResting
        ? REST_MS
        : RETRY_SOON_MS * SELDOM_FACTOR ** (address.failureCount - REMEMBERED_ATTEMPTS)
      address.stage = { type: 'given-up', until: now + Math.min(REST_MS, Math.round(pauseMs)) }
    } else if (address.isResting) {
      const restMs = ENTER_TIMEOUT_MS * 2 ** address.restCount++
      this.#wait(address, now + Math.min(REST_MS, restMs))
    } else {
      const dueAt = address.dialledAt + this.#pauseMs(address)
      address.stage = {
        type: 'waiting',
        until: Math.max(dueAt, now + this.#shortestPauseMs(address)),
      }
    }
  }

  #wait(address: SeedAddress, now: number): void {
    address.stage = { type: 'waiting', until: now + this.#pauseMs(address) }
  }

  /**
   * The pause before an address is dialled again. It grows with the number of absent seeds
   * (seeds.md 2.2).
   */
  #pauseMs(address: SeedAddress): number {
    let absentCount = 0
    for (const { stage, isLost } of this.#addresses.values()) {
      const isAbsent = stage.type === 'waiting' || stage.type === 'dialling'
      if (isAbsent && isLost === address.isLost) absentCount++
    }
    const maxMs = Math.max(RETRY_SOON_MS, absentCount * PAUSE_MS_PER_SEED)
    return retryMs(this.#uuid, address, Math.min(RETRY_MAX_MS, maxMs))
  }

  #shortestPauseMs({ attemptCount }: SeedAddress): number {
    return retryMs(this.#uuid, { failureCount: 0, attemptCount }, RETRY_MAX_MS)
  }

  #settle(): void {
    this.#wakeAt = this.#names.pollTimeout()
    for (const address of this.#addresses.values()) {
      this.#wakeAt = Math.min(this.#wakeAt, dueAt(address))
    }
  }
}

function createAddress(endpoint: string, { remembered }: Seed, now: number): SeedAddress {
  const nothing = { uuid: null, attemptCount: 0, failureCount: 0, lastReason: null }
  const fresh = { dialledAt: now, isLost: false, isResting: false, restCount: 0 }
  return { endpoint, remembered, ...nothing, ...fresh, stage: { type: 'waiting', until: now } }
}

function diagnose(address: SeedAddress, now: number): SeedAddressDiagnostics {
  const { endpoint, stage, uuid, attemptCount, lastReason } = address
  const at = dueAt(address)
  const nextInMs = at === NEVER ? null : Math.max(0, at - now)
  return { endpoint, state: stage.type, uuid, attemptCount, lastReason, nextInMs }
}

function dueAt({ stage }: SeedAddress): number {
  return 'until' in stage ? stage.until : NEVER
}

function rankOf({ stage }: SeedAddress): number {
  return BEST_FIRST.indexOf(stage.type)
}
