// Knows why a node ends, and so which unsent work is a loss. It alone words the warning
// `work-unsent`: participants only say what is left.

import { isSignalCode } from '../../base/signalled-stop.ts'
import { userPlaceOf } from '../../base/stack-frames.ts'
import { listNames } from '../../base/wording.ts'
import type { EndWarning, Unsent } from '../lifecycle/stop-participant.ts'
import type { UsageWarnings } from '../usage-warnings/usage-warnings.ts'

/** What the participants of an exit have reported. */
export interface ExitReport {
  readonly code: number
  readonly unsent: readonly Unsent[]
  readonly usageWarnings: readonly EndWarning[]
  /** Whether a running stop() allows no time, so that its caller expects losses. */
  readonly isHurried: boolean
}

export class UnsentWarning {
  /**
   * Whether a signal of the operating system, such as SIGINT, has asked for the end of this run.
   */
  isSignalled = false
  readonly #usageWarnings: UsageWarnings

  constructor(usageWarnings: UsageWarnings) {
    this.#usageWarnings = usageWarnings
  }

  /** One participant of a stop has given up on this work. */
  handleStop(unsent: readonly Unsent[]): void {
    const losses = lossesOf(unsent, this.isSignalled)
    const [first] = losses
    if (first === undefined) return

    const alike = losses.filter(({ reason }) => reason === first.reason)
    this.#usageWarnings.warn('work-unsent', describeStop(first.reason, alike), first.site)
  }

  handleExit({ code, unsent, usageWarnings, isHurried }: ExitReport): void {
    const isSignalled = this.isSignalled || isSignalCode(code)
    for (const warning of isSignalled ? [] : usageWarnings) {
      this.#usageWarnings.warn(warning.code, warning.advice, warning.site)
    }

    // Warn only about work that the user's program has started, and not one of Lyre's own commands
    // such as `lyre call`. If a library does not know which it was, look for user code in the stack
    // of the call.
    const losses = lossesOf(unsent, isSignalled).filter(
      ({ isOfProgram, site }) => isOfProgram ?? userPlaceOf(site.stack),
    )
    const [first] = losses
    if (first === undefined || isHurried) return
    this.#usageWarnings.warn('work-unsent', describeExit(losses), first.site)
  }
}

/**
 * After SIGINT or a similar signal, work that would end with its node anyway, such as a value
 * without `keepMs`, does not count as lost.
 */
function lossesOf(unsent: readonly Unsent[], isSignalled: boolean): Unsent[] {
  return unsent.filter(({ endsWithNode }) => !(isSignalled && endsWithNode))
}

function describeStop(reason: Unsent['reason'], losses: readonly Unsent[]): string {
  const what = listNames(byKind(losses).map(nameWork))
  const peers = namePeers(losses)
  switch (reason) {
    case 'searching':
      return `${what} reached nobody, because the node stops while it still searches for its peers: await lyre.synced() before stop(), or give stop() a longer lingerMs`
    case 'alone':
      return `${what} reached nobody, because the node stops without having met a peer: check its network, or await lyre.waitForPeers(1) before stop()`
    case 'replies-unread':
      return `the node stops, and ${what} may not have reached ${peers ?? 'any server'}: read the replies of all() with collect() or for await, because a plain await does not wait for them`
    default:
      return `the node stops without a confirmation of ${what} from ${peers}, so that may be lost: give stop() a longer lingerMs`
  }
}

function describeExit(losses: readonly Unsent[]): string {
  const works = byKind(losses).map((kind) => {
    const peers = namePeers(kind)
    return peers === undefined ? nameWork(kind) : `${nameWork(kind)} to ${peers}`
  })
  return `the process exits while its node runs, so ${listNames(works)} may be lost: await lyre.stop() first`
}

function byKind(losses: readonly Unsent[]): Unsent[][] {
  const kinds = [...new Set(losses.map(({ what }) => what))]
  return kinds.map((kind) => losses.filter(({ what }) => what === kind))
}

/** Names work of one kind, such as `the value of level and mode`. */
function nameWork(kind: readonly Unsent[]): string {
  const what = kind[0]?.what ?? ''
  const keys = kind.flatMap(({ key }) => key ?? [])
  return keys.length === 0 ? what : `${what} ${listNames(keys)}`
}

function namePeers(losses: readonly Unsent[]): string | undefined {
  const names = new Set(losses.flatMap(({ peers = [] }) => peers))
  return names.size === 0 ? undefined : listNames([...names])
}
