// Keeps a machine from joining the fleet of another project. Only the name of the folder and the
// group tell two applications apart.

import { describeMissing } from '../../../../src/fleet/common/incomplete-results.ts'
import { isNameless } from '../../../../src/fleet/common/visitor-headers.ts'
import { findOffers, type VersionMetadata } from '../../../../src/libraries/files/index.ts'
import type { Visit } from '../../../shared/subcommand-runner.ts'
import { listOf } from '../../files/formatting.ts'

/** A machine that is not in its group yet. */
export interface Newcomer {
  readonly app: string
  readonly group: string
  /** Whether the user has named the group, and thereby confirmed that the machine belongs to it. */
  readonly isGroupNamed: boolean
  /** The names of the machines that this run installs. */
  readonly names: ReadonlySet<string>
}

/**
 * Looks at the group that a machine is about to join.
 * @returns warnings.
 * @throws Error if the group has a deploy, unless the user has named it.
 */
export async function checkFleet(
  { lyre, signal }: Pick<Visit, 'lyre' | 'signal'>,
  { app, group, isGroupNamed, names }: Newcomer,
  timeoutMs: number,
): Promise<string[]> {
  lyre.join(group)
  await lyre.start({ signal })

  const found = await findOffers(lyre, { signal, timeoutMs })
  const deployed = found.items.find((offer) => offer.group === group && offer.name === app)
  if (deployed !== undefined) {
    const holders = listOf(deployed.peers.map(({ name }) => name))
    const fact = `the group ${group} has a deploy of ${app} (on ${holders})`
    if (isGroupNamed)
      return [`${fact}: if that is another version, run lyre deploy to give all machines this one`]
    const advice = [
      `If this is the same application, add --group ${group}.`,
      'If it is another one, give it a group of its own with --group NAME.',
    ]
    throw new Error([`nothing is installed, because ${fact}`, ...advice].join('\n'))
  }

  const doubts = found.isComplete
    ? []
    : [`no deploy of ${app} was found in the group ${group}, but ${describeMissing(found)}`]
  const others = lyre
    .peersInGroup(group)
    .flatMap((peer) => (names.has(peer.name) || isNameless(peer) ? [] : peer.name))
  if (isGroupNamed || others.length === 0) return doubts
  return [
    ...doubts,
    `it shares the group ${group} with ${listOf(others)}, and a deploy reaches all that have a folder ${app}: if they run another application, install this one again with --group NAME`,
  ]
}

/** The deploys that peers offer. They are older than an installation that happens now. */
export async function findDeploys(
  { lyre, signal }: Pick<Visit, 'lyre' | 'signal'>,
  { app, group }: Pick<Newcomer, 'app' | 'group'>,
  timeoutMs: number,
): Promise<VersionMetadata[]> {
  lyre.join(group)
  await lyre.start({ signal })
  const { items } = await findOffers(lyre, { signal, timeoutMs })
  return items.flatMap((offer) =>
    offer.group === group && offer.name === app ? offer.metadata : [],
  )
}
