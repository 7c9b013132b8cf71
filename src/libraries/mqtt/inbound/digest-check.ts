// Compares what this bridge has of a linked site with the digest of that site, and repairs the
// parts that differ: first from the broker, and if that does not help, from the site itself.
// Spec: sites.md.

import {
  type Digest,
  digestOf,
  encodeResend,
  PARTS,
  partOf,
  ROSTER,
} from '../../../../protocol/mqtt/digest.ts'
import type { SiteRoster } from '../../../../protocol/mqtt/sites.ts'
import { topicOf } from '../../../../protocol/mqtt/topics.ts'
import type { Following, Repair, Session } from '../session.ts'

/**
 * After this many resend requests without effect, a digest part is reported as a problem and
 * requested only after a pause.
 */
const REQUESTS_MAX = 3
const PAUSE_MS = 600_000

/** This bridge's copy of a linked site's state. */
export interface Holdings {
  readonly roster: SiteRoster
  /** The statuses and the infos. */
  readonly rosterFollowings: readonly Following[]
  /** Undefined if the node has no proxy. */
  valuesOf(node: string): Following | undefined
}

/** The comparisons with one linked site, for one session. */
export class SiteCheck {
  readonly #session: Session
  readonly #site: string
  readonly #holdings: Holdings
  /** The digest parts for which a resend was requested, and that have not matched since. */
  readonly #requests = new Map<number, { readonly count: number; readonly at: number }>()
  /** The digest parts whose messages are being reread from the broker. */
  readonly #busy = new Set<number>()

  constructor(session: Session, site: string, holdings: Holdings) {
    this.#session = session
    this.#site = site
    this.#holdings = holdings
  }

  /**
   * Compares a site's digest with ours, and repairs the parts that differ.
   * @param isStored whether the digest is a retained message, so that values may have changed
   *   since.
   */
  compare(theirs: Digest | undefined, isStored: boolean): void {
    const mine = this.#digest()
    const now = this.#session.lyre.clock.now()
    const differing: number[] = []
    for (const part of PARTS) {
      const followings = this.#followingsOf(part)
      const isComparable = theirs !== undefined && !followings.includes(undefined)
      const isNow = part === ROSTER || (!isStored && followings.every((one) => one?.isReady))
      if (!isComparable || mine[part] === theirs[part]) this.#requests.delete(part)
      const { count = 0, at = now } = this.#requests.get(part) ?? {}
      const isPaused = count >= REQUESTS_MAX && now < at + PAUSE_MS
      for (const one of followings) if (one) one.isCompared = isComparable && !isPaused
      if (isComparable && isNow && !isPaused && mine[part] !== theirs[part]) differing.push(part)
    }
    this.#report()
    void this.#repair(differing.filter((part) => !this.#busy.has(part)))
  }

  #digest(): Digest {
    const { roster, valuesOf } = this.#holdings
    return digestOf(
      this.#online().map((name) => ({
        name,
        info: roster.infoHashOf(name),
        values: valuesOf(name)?.sum ?? 0,
      })),
    )
  }

  #online(): string[] {
    const { roster } = this.#holdings
    return roster.names().filter((node) => roster.isOnline(node))
  }

  #followingsOf(part: number): readonly (Following | undefined)[] {
    const { rosterFollowings, valuesOf } = this.#holdings
    if (part === ROSTER) return rosterFollowings
    return this.#online()
      .filter((node) => partOf(node) === part)
      .map(valuesOf)
  }

  async #repair(parts: readonly number[]): Promise<void> {
    const session = this.#session
    const repairs = new Map<number, Repair>()
    await Promise.all(parts.map(async (part) => repairs.set(part, await this.#read(part))))
    // While the roster is wrong, values differ because their nodes are missing.
    const missing = (parts.includes(ROSTER) ? [ROSTER] : parts).filter(
      (part) => repairs.get(part) !== 'repaired',
    )
    if (missing.length === 0) return
    const at = session.lyre.clock.now()
    for (const part of missing.filter((part) => repairs.get(part) === 'unchanged')) {
      this.#requests.set(part, { count: (this.#requests.get(part)?.count ?? 0) + 1, at })
    }
    session.publish(topicOf({ kind: 'resend', site: this.#site }), encodeResend(missing))
  }

  async #read(part: number): Promise<Repair> {
    this.#busy.add(part)
    const repairs = await Promise.all(this.#followingsOf(part).map((one) => one?.repair()))
    this.#busy.delete(part)
    if (repairs.includes('repaired')) return 'repaired'
    return repairs.includes('incomplete') ? 'incomplete' : 'unchanged'
  }

  #report(): void {
    const { scope } = this.#session
    const site = this.#site
    if (![...this.#requests.values()].some(({ count }) => count >= REQUESTS_MAX)) {
      scope.clear('mqtt-incomplete', site)
      return
    }
    const resend = topicOf({ kind: 'resend', site })
    const text = `some nodes or values of the linked site ${site} do not arrive: check the limits of the broker, that this user may read all topics of that site, and that it may write ${resend}`
    scope.raise('mqtt-incomplete', text, { subject: site, topic: site, quietMs: Infinity })
  }
}
