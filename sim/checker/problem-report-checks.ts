// Checks the problems that nodes report: each stalled session is reported, and there are no false
// alarms. (I22, I23)
// Spec: docs/reference/troubleshooting.md.

import type { Problem } from '../../protocol/status/status.ts'
import type { LyreEvent } from '../../src/node/events/events.ts'
import type { CheckedNode, CheckedNodes } from './checked-nodes.ts'
import type { MessageChecks } from './delivery-checks.ts'
import type { Report } from './findings.ts'
import type { RecentFaults } from './recent-faults.ts'
import type { Conditions } from './session-checks.ts'

/**
 * A session that stalls this long must be reported. Twice what the guide promises, because other
 * faults delay the detection.
 */
const STUCK_MS = 60_000
const AFTERMATH_MS = 60_000

/**
 * These problems are legitimate while nodes of another network, or hostile programs, are present.
 */
const OF_STRANGERS = ['outsider', 'other-key', 'open-neighbours', 'curve-neighbours']

/** Checks the problems of all nodes. */
export class ProblemChecks {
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

  /** Checks that a fault explains each `contact-stuck` warning. */
  event(node: CheckedNode, event: LyreEvent): void {
    if (event.type !== 'warning' || event.code !== 'contact-stuck') return
    if (this.#conditions.isSlow || this.#nodes.isHostile) return
    const since = this.#clock.now - AFTERMATH_MS
    for (const peer of this.#stuckPeersOf(node)) {
      if (this.#recentFaults.has([node.simulated, peer.simulated], since)) continue
      this.#report('I23', { node, peer, expected: 'no problem without a fault', seen: event.text })
    }
  }

  /** Checks that both ends report a session whose messages have stalled. */
  checkStorm(messages: MessageChecks): void {
    if (this.#conditions.isSlow || this.#nodes.isHostile) return
    const since = this.#clock.now - STUCK_MS
    for (const [sender, receiver, stalledAt] of messages.stalledPairs(since)) {
      const pair = [sender.simulated, receiver.simulated] as const
      if (this.#recentFaults.wasPaused(pair, since)) continue
      // Nodes detect a stall by new connections (harmony.md 5.18), so an outage delays the report.
      if (this.#recentFaults.reachableMs(pair, stalledAt) < STUCK_MS) continue

      for (const [node, peer] of [
        [sender, receiver],
        [receiver, sender],
      ] as const) {
        if (this.#stuckPeersOf(node).includes(peer)) continue
        const seen = `none, and no message has arrived for ${STUCK_MS} ms`
        this.#report('I22', { node, peer, expected: 'the problem contact-stuck', seen })
      }
    }
  }

  /** Checks that no problem is left whose cause is gone. */
  checkSettled(): void {
    for (const node of this.#nodes) {
      if (!node.isAwake) continue
      const left = problemsOf(node).find((problem) => !this.#hasCause(node, problem))
      if (left === undefined) continue
      const seen = `${left.code}: ${left.text}`
      this.#report('I23', { node, expected: 'no problem after the recovery period', seen })
    }
  }

  #hasCause(node: CheckedNode, { code, subject, count }: Problem): boolean {
    if (count !== null || code === 'peer-restarting') return true
    const others = [...this.#nodes].filter((other) => other !== node && other.isAwake)
    if (code === 'nobody-heard') return node.sessions.size === 0
    if (code === 'events-unhandled') return this.#conditions.hasIdleReaders
    if (code === 'peer-missing') {
      return !others.some(({ simulated }) => simulated.lyre?.name === subject)
    }
    if (this.#nodes.isHostile) return true
    return OF_STRANGERS.includes(code) && others.some(({ network }) => network !== node.network)
  }

  #stuckPeersOf(node: CheckedNode): CheckedNode[] {
    const stuck = problemsOf(node).filter(({ code }) => code === 'contact-stuck')
    return (node.simulated.lyre?.peers() ?? [])
      .filter(({ name }) => stuck.some(({ subject }) => subject === name))
      .flatMap(({ uuid }) => this.#nodes.withUuid(uuid) ?? [])
  }
}

function problemsOf({ simulated }: CheckedNode): Problem[] {
  return simulated.lyre?.problems() ?? []
}
