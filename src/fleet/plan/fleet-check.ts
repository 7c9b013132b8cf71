// Keeps a machine from joining the fleet of another project. Only the name of the folder and the
// group tell two applications apart.

import { listFirst } from '../../../protocol/base/short-lists.ts'
import { sorted } from '../../base/sort-order.ts'
import type { SeenGroup } from './seen.ts'

const NAMES_MAX = 5

/** A machine that is not in its group yet. */
export interface Newcomer {
  readonly app: string
  readonly group: string
  /** Whether the user has named the group, and thereby confirmed that the machine belongs to it. */
  readonly isGroupNamed: boolean
  /** The names of the machines that this run has installed, and its own. */
  readonly names: ReadonlySet<string>
}

/**
 * @returns warnings.
 * @throws Error if the group has a deploy, unless the user has named it.
 */
export function checkFleet(
  { holders, members, doubt }: SeenGroup,
  { app, group, isGroupNamed, names }: Newcomer,
): string[] {
  const listOf = (all: readonly string[]): string => listFirst(sorted(all), NAMES_MAX)
  // A machine of this run offers its deploy no longer once it is installed.
  if (holders.some((name) => !names.has(name))) {
    const fact = `the group ${group} has a deploy of ${app} (on ${listOf(holders)})`
    if (isGroupNamed)
      return [`${fact}: if that is another version, run lyre deploy to give all machines this one`]
    const advice = [
      `If this is the same application, add --group ${group}.`,
      'If it is another one, give it a group of its own with --group NAME.',
    ]
    throw new Error([`nothing is installed, because ${fact}`, ...advice].join('\n'))
  }

  const doubts =
    doubt === undefined ? [] : [`no deploy of ${app} was found in the group ${group}, but ${doubt}`]
  const others = members.filter((name) => !names.has(name))
  if (isGroupNamed || others.length === 0) return doubts
  return [
    ...doubts,
    `it shares the group ${group} with ${listOf(others)}, and a deploy reaches all that have a folder ${app}: if they run another application, install this one again with --group NAME`,
  ]
}
