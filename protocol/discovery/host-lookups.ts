// Decides when host names are looked up, and keeps their addresses. A name can stand for several
// machines that come and go, as in Kubernetes, so each name is looked up again while it is in use.
// Spec: harmony.md 8.6; seeds.md 3.

import { canonicalIpv6 } from '../base/addresses.ts'
import type { Uuid } from '../base/bytes.ts'
import { Queue } from '../base/queue.ts'
import { NEVER } from '../base/time.ts'

/** The result of a lookup: addresses, or none and the reason. */
export interface Lookup {
  readonly addresses: readonly string[]
  readonly reason: string
}

const RETRY_MIN_MS = 250
/** The longest pause between two lookups of a name. */
export const RETRY_MAX_MS = 30_000
/** The longest pause after a failed lookup. Seeds also base their retry pauses on it. */
export const RETRY_SOON_MS = 4_000
/** After this many failures, the pause no longer grows. */
export const FAILURES_MAX = 7
/** The most addresses that are used per host name. */
const ADDRESSES_MAX = 512

/** The state of a host name. */
export interface NameStatus {
  /** Why the last lookup found nothing. */
  readonly reason: string | null
  /** Infinity while a lookup is under way. */
  readonly lookupAt: number
  readonly lookupCount: number
}

interface Name extends NameStatus {
  readonly host: string
  addresses: readonly string[]
  reason: string | null
  lookupAt: number
  lookupCount: number
  /** Lookups since the name was added, or since hurry(). */
  recentCount: number
}

/** The host names that one node uses. */
export class Names {
  readonly #uuid: Uuid
  readonly #names = new Map<string, Name>()
  readonly #lookups = new Queue<string>()

  constructor(uuid: Uuid) {
    this.#uuid = uuid
  }

  /** Looks up a name now, and repeats that while it is in use. */
  add(host: string, now: number): void {
    if (this.#names.has(host)) return
    const counts = { lookupCount: 0, recentCount: 0 }
    this.#names.set(host, { host, addresses: [], reason: null, lookupAt: now, ...counts })
  }

  clear(): void {
    this.#names.clear()
    while (this.#lookups.shift() !== undefined);
  }

  /** The addresses from the last successful lookup, in its order and in canonical form. */
  addresses(host: string): readonly string[] {
    return this.#names.get(host)?.addresses ?? []
  }

  /**
   * How often a name was looked up, why the last lookup found nothing, and when the next one is:
   * Infinity during a lookup.
   */
  status(host: string): NameStatus | undefined {
    return this.#names.get(host)
  }

  /**
   * Looks up all names soon, because the addresses of their machines may have changed, or our own
   * network.
   */
  hurry(now: number): void {
    for (const name of this.#names.values()) {
      name.recentCount = 0
      if (name.lookupAt !== NEVER) this.#wait(name, now)
    }
  }

  /**
   * Takes the result of a lookup. After a failure the earlier addresses stay in use, because a DNS
   * server that is down says nothing about them.
   * @returns false if no lookup of that name was running.
   */
  handleResolved(host: string, { addresses, reason }: Lookup, now: number): boolean {
    const name = this.#names.get(host)
    if (name === undefined || name.lookupAt !== NEVER) return false
    const found = [...new Set(addresses.map((address) => canonicalIpv6(address) ?? address))]
    name.recentCount++
    name.reason = found.length === 0 ? reason : null
    if (found.length > 0) name.addresses = found.slice(0, ADDRESSES_MAX)
    this.#wait(name, now)
    return true
  }

  handleTimeout(now: number): void {
    for (const name of this.#names.values()) {
      if (now < name.lookupAt) continue
      name.lookupAt = NEVER
      name.lookupCount++
      this.#lookups.push(name.host)
    }
  }

  /** The next name to look up. */
  pollLookup(): string | undefined {
    return this.#lookups.shift()
  }

  pollTimeout(): number {
    let at = NEVER
    for (const { lookupAt } of this.#names.values()) at = Math.min(at, lookupAt)
    return at
  }

  #wait(name: Name, now: number): void {
    const { recentCount, lookupCount } = name
    const counts = { failureCount: recentCount, attemptCount: lookupCount }
    const maxMs = name.reason === null ? RETRY_MAX_MS : RETRY_SOON_MS
    name.lookupAt = now + retryMs(this.#uuid, counts, maxMs)
  }
}

/**
 * How long to wait before the next attempt, in milliseconds. The pause doubles after each failure.
 * It is jittered per node and attempt, so that not all nodes dial a machine at once when it comes
 * back.
 */
export function retryMs(
  uuid: Uuid,
  { failureCount, attemptCount }: { readonly failureCount: number; readonly attemptCount: number },
  maxMs: number,
): number {
  const longestMs = Math.min(maxMs, RETRY_MIN_MS * 2 ** Math.min(failureCount, FAILURES_MAX))
  const at = (4 * attemptCount) % 32
  const share = Number.parseInt(uuid.slice(at, at + 4), 16) / 0x10000
  return Math.round(longestMs * (0.5 + share / 2))
}
