// Knows why a node ends, and so which unsent work is a loss. It words the warning `work-unsent`
// for them: tasks only say what is left.

import type { Owed } from '../../../protocol/peers/last-deliveries.ts'
import { isSignalCode } from '../../base/signalled-stop.ts'
import { listNames } from '../../base/wording.ts'
import type { UsageWarnings } from '../advice/usage-warnings.ts'
import type { Run } from '../run/run.ts'
import type { EndWarning, Unsent } from '../run/stop-tasks.ts'

/** What the tasks of an exit have reported. */
export interface ExitReport {
  readonly code: number
  readonly unsent: readonly Unsent[]
  readonly usageWarnings: readonly EndWarning[]
  /** Whether a running stop() allows no time, so that its caller expects losses. */
  readonly isHurried: boolean
}

export class UnsentWarning {
  readonly #run: Run
  readonly #usageWarnings: UsageWarnings
  readonly #hasKeptValue: () => boolean

  /** @param hasKeptValue whether the program has a value that peers keep after the node is gone. */
  constructor(run: Run, usageWarnings: UsageWarnings, hasKeptValue: () => boolean) {
    this.#run = run
    this.#usageWarnings = usageWarnings
    this.#hasKeptValue = hasKeptValue
  }

  /** One task of a stop has given up on this work. */
  handleStop(unsent: readonly Unsent[]): void {
    const losses = lossesOf(unsent, this.#run.isSignalled)
    if (losses.length === 0) return
    const text = losses.every(({ isAlone }) => isAlone)
      ? `the node stops before it has met any peer, so ${listWork(losses)} reached nobody: await lyre.waitForPeers(1) first`
      : `the node stops without a confirmation, so ${listWork(losses)} may be lost: give stop() a longer lingerMs`
    this.#usageWarnings.warn('work-unsent', text)
  }

  /** The wait of a stop for confirmations is over. */
  handleUnconfirmed(late: readonly Owed[], exited: readonly Owed[]): void {
    this.handleStop(this.describe(late))

    // A peer that is gone needs no live value.
    const losses = this.describe(exited.map((owed) => ({ ...owed, hasValue: false })))
    if (losses.length === 0) return
    const text = `a peer has stopped or exited during the stop, so ${listWork(losses)} may be lost: use a feed for data that must arrive`
    this.#usageWarnings.warn('work-unsent', text)
  }

  describe(owed: readonly Owed[]): Unsent[] {
    return owed.flatMap(({ name, messageCount, hasValue }): Unsent | [] => {
      const peers = [name]
      const what = messageCount === 1 ? '1 message' : `${messageCount} messages`
      if (messageCount > 0) return { what, peers, endsWithNode: false }
      return hasValue ? { what: 'the last value', peers, endsWithNode: !this.#hasKeptValue() } : []
    })
  }

  handleExit({ code, unsent, usageWarnings, isHurried }: ExitReport): void {
    const isSignalled = this.#run.isSignalled || isSignalCode(code)
    for (const warning of isSignalled ? [] : usageWarnings) {
      this.#usageWarnings.warn(warning.code, warning.advice, warning.site)
    }

    const losses = lossesOf(unsent, isSignalled)
    if (losses.length === 0 || isHurried) return
    const text = `the process exits while its node runs, so ${listWork(losses)} may be lost: await lyre.stop() first`
    this.#usageWarnings.warn('work-unsent', text)
  }
}

/**
 * After SIGINT or a similar signal, work that would end with its node anyway, such as a value
 * without `keepMs`, does not count as lost.
 */
function lossesOf(unsent: readonly Unsent[], isSignalled: boolean): Unsent[] {
  return unsent.filter(({ endsWithNode }) => !(isSignalled && endsWithNode))
}

function listWork(losses: readonly Unsent[]): string {
  const works = byKind(losses).map((kind) => {
    const peers = namePeers(kind)
    return peers === undefined ? nameWork(kind) : `${nameWork(kind)} to ${peers}`
  })
  return listNames(works)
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
