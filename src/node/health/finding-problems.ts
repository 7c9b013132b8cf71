// Runs the checks of `lyre doctor` on a running node, and raises problems for findings that
// persist.

import { NEVER } from '../../../protocol/base/time.ts'
import type { Problem } from '../../../protocol/status/status.ts'
import type { Diagnostics } from '../diagnostics/diagnostics.ts'
import { findingsOf } from '../diagnostics/findings.ts'
import type { NodePart, PeerChange } from '../node-part.ts'
import type { Finding, FindingCode } from '../warnings/finding.ts'
import type { Problems } from '../warnings/problems.ts'
import type { WarningEvent } from '../warnings/warning-event.ts'

const CHECK_MS = 10_000
/**
 * How long a finding must persist to become a problem. Longer than CHECK_MS, so that it spans two
 * checks.
 */
const AFTER_MS = 15_000
/**
 * An unreachable node counts only while its beacons arrive or its gossip lease is valid. Otherwise
 * it may just be gone.
 */
const BEACON_MS_MAX = 5_000

/**
 * The findings below severity `problem` that are raised all the same. Other such findings only
 * explain why a node has no peers.
 */
const SEVERITIES: ReadonlyMap<FindingCode, Problem['severity']> = new Map([
  ['state-copied', 'problem'],
  ['inbox-failed', 'warning'],
  ['mdns-closed', 'warning'],
  ['own-beacons-missing', 'warning'],
  ['scan-refused', 'warning'],
])

/** The findings of one node, and its warnings about having no network or no peers. */
export class FindingProblems implements NodePart {
  readonly #problems: Problems
  readonly #node: { readonly now: () => number; readonly diagnostics: () => Diagnostics }
  #checkAt = NEVER
  #codes: readonly FindingCode[] = []

  constructor(
    problems: Problems,
    node: { readonly now: () => number; readonly diagnostics: () => Diagnostics },
  ) {
    this.#problems = problems
    this.#node = node
  }

  start(): void {
    this.#problems.clear(this, 'interface-awaited')
    this.#checkAt = this.#node.now() + CHECK_MS
  }

  stop(): void {
    this.#checkAt = NEVER
    this.#problems.clear(this)
  }

  handleWarning({ code, text, afterGoodbye }: WarningEvent): void {
    const isAwaited = code === 'interface-awaited' && this.#checkAt === NEVER
    if (isAwaited || (code === 'nobody-heard' && !afterGoodbye)) {
      this.#problems.raise(this, code, text, { severity: isAwaited ? 'problem' : 'warning' })
    }
  }

  handlePeer({ type }: PeerChange): void {
    if (type === 'enter') this.#problems.clear(this, 'nobody-heard')
  }

  pollTimeout(): number {
    return this.#checkAt
  }

  handleTimeout(now: number): void {
    if (now < this.#checkAt) return
    this.#checkAt = now + CHECK_MS
    const diagnostics = this.#node.diagnostics()
    const tuples = diagnostics.gossip?.tuples ?? []
    const leased = new Set(tuples.filter(({ state }) => state === 'leased').map(({ uuid }) => uuid))
    const peers = diagnostics.peers.filter(
      ({ uuid, unreachable, beaconMsAgo, state }) =>
        unreachable === null ||
        state === 'greeted' ||
        beaconMsAgo < BEACON_MS_MAX ||
        leased.has(uuid),
    )
    const found = findingsOf({ ...diagnostics, peers }).filter(severityOf)
    const codes = [...new Set(found.map(({ code }) => code))]
    for (const code of this.#codes) if (!codes.includes(code)) this.#problems.clear(this, code)
    this.#codes = codes
    for (const code of codes) {
      const [first, ...others] = found.filter((finding) => finding.code === code) as [Finding]
      const more = others.length > 0 ? ` (and ${others.length} more)` : ''
      const options = { severity: severityOf(first), afterMs: AFTER_MS }
      this.#problems.raise(this, code, `${first.seen}${more}; ${first.remedy}`, options)
    }
  }
}

function severityOf({ code, severity }: Finding): Problem['severity'] | undefined {
  return severity === 'problem' ? severity : SEVERITIES.get(code)
}
