// Finds the programs of a plan that may only have a new name.

import type { Program } from '../../project/installed-settings.ts'
import { commandOf, merge } from '../../project/installed-settings.ts'
import { stateNameOf } from '../../project/machine-paths.ts'
import type { Move } from './moves.ts'
import type { Job } from './plan.ts'
import type { Rename } from './renames.ts'
import type { SeenMachine } from './seen.ts'

/** A machine drops a program that has state, and gets another one. */
export interface PossibleRename extends Rename {
  readonly machine: string
  readonly isSameFile: boolean
}

/** The pairs that only the user can decide. The likeliest come first. */
export function findPossibleRenames(
  machines: readonly SeenMachine[],
  jobs: readonly Job[],
  moves: readonly Move[],
): PossibleRename[] {
  const pairs = machines.flatMap(({ machine, findings }) => {
    const plan = jobs.findLast((job) => job.machine === machine)?.plan
    if (plan === undefined || !('settings' in plan)) return []

    const former = merge(findings.settings)
    const onlyIn = (one: readonly Program[], other: readonly Program[]): Program[] =>
      one
        .filter((program) => !other.some((kept) => folderOf(kept) === folderOf(program)))
        .filter(({ name }) => !moves.some(({ program }) => program.name === name))
    const dropped = onlyIn(former.programs, plan.settings.programs).filter(
      ({ name }) => name !== '' && findings.withState.includes(name),
    )

    return onlyIn(plan.settings.programs, former.programs).flatMap((added) =>
      dropped.map((old) => ({
        machine: machine.name,
        from: old.name,
        to: added.name,
        isSameFile: commandOf(old, former)[0] === added.command?.[0],
      })),
    )
  })
  return pairs.sort((one, other) => Number(other.isSameFile) - Number(one.isSameFile))
}

function folderOf(program: Program): string {
  return stateNameOf('', program)
}
