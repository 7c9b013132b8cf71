// Elects the active bridge of a site. The others stand by.
// Spec: mqtt.md.

import { awaitAnswers, type Lyre, listsOf, onAbort, Scope } from '../kit.ts'
import { listRoles, watchLeader, whileLeader } from '../leaders/index.ts'

/** What the election needs of its bridge. */
export interface Candidate {
  /** Whether the broker has shown that no bridge of the site is connected. */
  readonly isSiteOffline: boolean
  /** Resolves when `signal` is aborted, or to let a standby try. */
  runAsActive(signal: AbortSignal): Promise<void>
  /** Another bridge is the leader, and this one is not active. */
  handleStandby(): void
}

/** The leader role of the bridges of a site. */
export const roleOf = (site: string): string => `mqtt/${site}`

/** Whether another bridge of the site is here. */
export function hasStandby(lyre: Lyre, site: string): boolean {
  const roles = listsOf(lyre).peek(() => listRoles(lyre))
  const role = roles.find(({ role }) => role === roleOf(site))
  return (role?.contenders.length ?? 0) > 1
}

/**
 * Runs the candidate whenever it is elected, until `signal` is aborted.
 * @throws UsageError if the node already has a bridge for the site.
 */
export async function contend(
  lyre: Lyre,
  site: string,
  candidate: Candidate,
  signal: AbortSignal,
): Promise<void> {
  const scope = Scope.overRestarts(lyre, signal)
  let active: { readonly ending: AbortController; readonly ended: Promise<void> } | undefined
  let isLeading = false
  let hasOtherLeader = false

  const begin = () => {
    if (active !== undefined) return active
    const ending = new AbortController()
    const ended = candidate.runAsActive(ending.signal).then(() => {
      active = undefined
      if (hasOtherLeader && !signal.aborted) candidate.handleStandby()
    })
    active = { ending, ended }
    return active
  }

  const lead = async ({ signal: term }: { readonly signal: AbortSignal }) => {
    isLeading = true
    hasOtherLeader = false
    const { ending, ended } = begin()
    onAbort(term, () => ending.abort())
    await ended
    isLeading = false
    return 'resigned'
  }

  const unwatch = watchLeader(lyre, roleOf(site), (leader) => {
    hasOtherLeader = leader !== undefined && leader.uuid !== lyre.uuid
    if (!hasOtherLeader || isLeading || signal.aborted) return
    if (active === undefined) candidate.handleStandby()
    else active.ending.abort()
  })
  scope.own(unwatch)
  scope.own(() => active?.ending.abort())

  // The first election takes a whole lease, so a lone bridge starts without it, once it has synced
  // with the nodes of its site.
  void awaitAnswers(lyre, undefined, scope.signal).then((synced) => {
    const isAlone = synced !== undefined && !hasStandby(lyre, site)
    if (candidate.isSiteOffline && isAlone) begin()
  })

  try {
    while (await whileLeader(lyre, roleOf(site), lead, { voters: 'none', signal })) {}
  } finally {
    scope.close()
    await active?.ended
  }
}
