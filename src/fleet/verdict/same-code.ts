// Says whether machines run the same code.

import type { Installation } from '../../libraries/files/index.ts'

/** An installation, and the version that its updater names in its status. */
export interface Runner extends Omit<Installation, 'peer' | 'name'> {
  readonly version: string | null
}

export type Sameness = 'same' | 'different' | 'unknown'

export function compareCode(machines: readonly Runner[]): Sameness {
  const all = machines.flatMap((one) => machines.map((other) => compareTwo(one, other)))
  if (all.includes('different')) return 'different'
  return all.includes('unknown') ? 'unknown' : 'same'
}

/** A machine that agrees with one of the others is not to blame if those differ. */
export function compareWithRest(one: Runner, rest: readonly Runner[]): Sameness {
  const all = rest.map((other) => compareTwo(one, other))
  if (all.length === 0 || all.includes('same')) return 'same'
  return all.includes('different') ? 'different' : 'unknown'
}

function compareTwo(one: Runner, other: Runner): Sameness {
  const hasContents = one.content !== undefined && other.content !== undefined
  if (hasContents && one.content === other.content) return 'same'
  if (hasContents && canCompare(one, other)) return 'different'
  // Different ids prove nothing, because the dates of files are part of them.
  return one.version === other.version ? 'same' : 'unknown'
}

function canCompare(one: Runner, other: Runner): boolean {
  // An install leaves out the packages that a machine builds itself.
  return (
    `${one.builds}` === `${other.builds}` || one.platform?.processor === other.platform?.processor
  )
}
