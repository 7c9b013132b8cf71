// Checks synced(): it settles, it omits no node that it could know of, and it reports none as
// missing without a reason. (I25)

import type { Synced } from '../../protocol/peers/sync/member-sync.ts'
import type { CheckedNode, CheckedNodes } from './checked-nodes.ts'
import type { Report } from './findings.ts'
import type { RecentFaults } from './recent-faults.ts'
import type { Conditions } from './session-checks.ts'

/** The longest time that synced() waits, plus a margin for its last step on a slow clock. */
const WAIT_MS_MAX = 70_000
/** How long a fault can have effects. */
const AFTERMATH_MS = 60_000
/** A node that started at least this long before a call of synced() has to appear in the result. */
const ESTABLISHED_MS = 5_000

/** Checks the results of all calls of synced(). */
export class SyncedChecks {
  readonly #clock: { readonly now: number }
  readonly #nodes: CheckedNodes
  readonly #recentFaults: RecentFaults
  readonly #conditions: Conditions
  readonly #report: Report

  constructor(
    run: {
      readonly clock: { readonly now: number }
      readonly nodes: CheckedNodes
      readonly recentFaults: RecentFaults
    },
    conditions: Conditions,
    report: Report,
  ) {
    this.#clock = run.clock
    this.#nodes = run.nodes
    this.#recentFaults = run.recentFaults
    this.#conditions = conditions
    this.#report = report
  }

  /** Checks the result of a call of synced() that began at `begunAt`. */
  check(node: CheckedNode, { isComplete, missing }: Synced, begunAt: number): void {
    const tookMs = Math.round(this.#clock.now - begunAt)
    if (tookMs > WAIT_MS_MAX && !this.#recentFaults.wasPaused([node.simulated], begunAt)) {
      this.#report('I25', { node, expected: 'the end of synced()', seen: `it after ${tookMs} ms` })
    }
    for (const peer of this.#nodes) {
      if (peer === node || peer.network !== node.network) continue
      if (missing.some(({ uuid }) => uuid === peer.uuid)) this.#checkNamed(node, peer, begunAt)
      else if (isComplete && !node.sessions.has(peer.uuid)) this.#checkLeftOut(node, peer, begunAt)
    }
  }

  #checkNamed(node: CheckedNode, peer: CheckedNode, begunAt: number): void {
    const { losesBeacons, isSlow } = this.#conditions
    if (losesBeacons || isSlow || !peer.isAwake || peer.startedAt > begunAt) return
    if (this.#recentFaults.has([node.simulated, peer.simulated], begunAt - AFTERMATH_MS)) return
    this.#report('I25', { node, peer, expected: 'a fault before it', seen: 'synced() misses it' })
  }

  #checkLeftOut(node: CheckedNode, peer: CheckedNode, begunAt: number): void {
    const settledAt = begunAt - ESTABLISHED_MS
    if (!peer.isAwake || peer.startedAt > settledAt) return
    const pair = [node.simulated, peer.simulated] as const
    const isHeard =
      !this.#conditions.losesBeacons &&
      !this.#recentFaults.has(pair, begunAt - AFTERMATH_MS, 'start')
    if (!isHeard && !this.#isKnownToAll(node, peer, settledAt)) return
    const expected = 'it as a peer or as missing'
    this.#report('I25', { node, peer, expected, seen: 'a complete result of synced() without it' })
  }

  /**
   * Whether every peer of `node` has known `peer` since before `since`, so that asking any of them
   * would reveal `peer`.
   */
  #isKnownToAll(node: CheckedNode, peer: CheckedNode, since: number): boolean {
    const witnesses = [...node.sessions.keys()].map((uuid) => this.#nodes.withUuid(uuid))
    const knows = (witness: CheckedNode | undefined): boolean =>
      (witness?.sessions.get(peer.uuid)?.at ?? Number.POSITIVE_INFINITY) < since
    const hasEntered = ({ at }: { readonly at: number }): boolean => at < this.#clock.now
    return [...node.sessions.values()].some(hasEntered) && witnesses.every(knows)
  }
}
