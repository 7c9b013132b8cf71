// Lets a library wait for the answers of all members of a group, and name the members that have not
// answered.

import { listFirst } from '../../protocol/base/short-lists.ts'
import type { Peer } from '../../protocol/peers/peer/peer-record.ts'
import type { Synced } from '../../protocol/peers/sync/member-sync.ts'
import { TimeoutError, UsageError } from '../errors.ts'
import type { Lyre } from '../node/lyre.ts'

const NAMES_MAX = 5

/**
 * Like `lyre.synced()`, but an abort or a stop is not an error.
 * @returns undefined if the signal is aborted, or if the node does not run.
 */
export async function awaitAnswers(
  lyre: Lyre,
  group: string | undefined,
  signal: AbortSignal,
  timeoutMs?: number,
): Promise<Synced | undefined> {
  try {
    const synced = await lyre.synced({ group, signal, timeoutMs })
    return signal.aborted ? undefined : synced
  } catch (error) {
    const hasEnded = signal.aborted || error instanceof TimeoutError || error instanceof UsageError
    if (!hasEnded) throw error
    return undefined
  }
}

/**
 * Explains why the result of a sync may be incomplete, as in `door-1 has not answered`. Undefined
 * if it is complete.
 * @param hasAnswered whether a missing node has answered after the wait.
 */
export function doubtOf(
  { isComplete, missing }: Synced,
  hasAnswered: (peer: Peer) => boolean = () => false,
): string | undefined {
  if (!isComplete && missing.length === 0) return 'the search for nodes has not ended'
  return describeSilent(missing.filter((peer) => !hasAnswered(peer)))
}

function describeSilent(peers: readonly Peer[]): string | undefined {
  if (peers.length === 0) return undefined
  const names = peers.map(({ name }) => name).sort()
  const verb = names.length === 1 ? 'has' : 'have'
  return `${listFirst(names, NAMES_MAX)} ${verb} not answered`
}
