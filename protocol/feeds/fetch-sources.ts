// The logs that the holders have announced to one puller, within limits.
// Spec: feeds.md.

import type { Uuid } from '../base/bytes.ts'
import { RecentMap } from '../base/recent-map.ts'
import type { HeldLog } from './feeds.ts'
import { type Grace, RemoteLog, type Step } from './remote-log.ts'

/**
 * The memory limit, in items, for the logs that one holder announces. WEIGHT_MAX is the limit for
 * all holders together.
 */
export const HOLDER_WEIGHT_MAX = 65_536
const WEIGHT_MAX = 4 * HOLDER_WEIGHT_MAX
/** The size of a log without its epoch ranges and ranges, in items. */
const LOG_WEIGHT = 32
const GRACES_MAX = 1_024

/** A WANT that has no answer yet. */
export interface PendingRequest extends Step {
  readonly id: number
  readonly askedAt: number
}

/** A log of a holder, and the state of the requests for it. */
export interface Source {
  readonly peer: Uuid
  readonly remote: RemoteLog
  weight: number
  request: PendingRequest | undefined
  /** How many answers in a row were useless. */
  failures: number
  retryAt: number
  /** Whether the last answer was dropped because it took too long. */
  wasLate: boolean
  /** The tip for which `Position.anchor()` last succeeded. */
  anchoredTip: number
}

interface HolderSources {
  readonly sources: Map<string, Source>
  weight: number
}

/** All sources of one puller. */
export class FetchSources {
  readonly #holders = new Map<Uuid, HolderSources>()
  readonly #origins = new Map<string, Set<Source>>()
  /**
   * By origin, a grace period whose holder left. It resumes when the holder returns, or a short
   * cron job would never outlast it.
   */
  readonly #graces = new RecentMap<string, Grace>(GRACES_MAX)
  #weight = 0

  of(origin: string): Source[] {
    return [...(this.#origins.get(origin) ?? [])]
  }

  get origins(): Iterable<string> {
    return this.#origins.keys()
  }

  at(peer: Uuid): Source[] {
    return [...(this.#holders.get(peer)?.sources.values() ?? [])]
  }

  find(peer: Uuid, id: string): Source | undefined {
    return this.#holders.get(peer)?.sources.get(id)
  }

  /**
   * Adds a log, or updates it.
   * @returns false if that exceeds a limit, or if the log has changed its origin (feeds.md 6.1).
   */
  put(peer: Uuid, log: HeldLog, now: number): boolean {
    const holder = this.#holders.get(peer) ?? { sources: new Map<string, Source>(), weight: 0 }
    const known = holder.sources.get(log.id)
    const { epochRanges, ranges, deleted, lost } = log
    const weight = LOG_WEIGHT + epochRanges.length + ranges.length + deleted.length + lost.length
    const more = weight - (known?.weight ?? 0)

    // A peer's only log is always accepted, so that others cannot crowd out a writer.
    const isOnly = holder.weight === (known?.weight ?? 0)
    const fits = holder.weight + more <= HOLDER_WEIGHT_MAX && this.#weight + more <= WEIGHT_MAX
    if (!(fits || isOnly) || (known && known.remote.log.origin !== log.origin)) return false

    known?.remote.handleHave(log, now)
    const source = known ?? {
      peer,
      remote: new RemoteLog(log, now, this.#graces.get(log.origin)),
      weight,
      request: undefined,
      failures: 0,
      retryAt: 0,
      wasLate: false,
      anchoredTip: 0,
    }

    source.weight = weight
    holder.weight += more
    this.#weight += more
    holder.sources.set(log.id, source)
    this.#holders.set(peer, holder)
    this.#origins.set(log.origin, (this.#origins.get(log.origin) ?? new Set<Source>()).add(source))
    return true
  }

  remove(source: Source, now: number): void {
    const { id, origin } = source.remote.log
    if (source.remote.isInGrace(now)) this.#graces.set(origin, source.remote.grace)
    else this.#graces.delete(origin)
    const holder = this.#holders.get(source.peer) as HolderSources
    const sameOrigin = this.#origins.get(origin) as Set<Source>
    holder.sources.delete(id)
    sameOrigin.delete(source)
    holder.weight -= source.weight
    this.#weight -= source.weight
    if (holder.sources.size === 0) this.#holders.delete(source.peer)
    if (sameOrigin.size === 0) this.#origins.delete(origin)
  }
}
