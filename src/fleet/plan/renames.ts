// A renamed program keeps its state folder. Nothing is moved, so a power cut can lose nothing.

import type { Program } from '../../project/installed-settings.ts'
import { commandOf, merge } from '../../project/installed-settings.ts'
import { stateNameOf } from '../../project/machine-paths.ts'
import type { Move } from './moves.ts'
import type { Job } from './plan.ts'
import type { SeenMachine } from './seen.ts'

/** The former and the new name of one program. */
export interface Rename {
  readonly from: string
  readonly to: string
}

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

/** The installed programs under their new names. A rename that does not fit them is ignored. */
export function applyRenames(
  installed: readonly Program[],
  wanted: readonly Program[],
  renames: readonly Rename[],
): Program[] {
  const has = (programs: readonly Program[], name: string): boolean =>
    programs.some((one) => one.name === name)
  return installed.map((program) => {
    const { name, state = name } = program
    const rename = renames.find(
      ({ from, to }) =>
        from === name && !has(wanted, from) && has(wanted, to) && !has(installed, to),
    )
    return rename ? { ...program, name: rename.to, state } : program
  })
}

/** Each program keeps its folder, and a new one never gets that of another. */
export function withStateFolders(
  wanted: readonly Program[],
  installed: readonly Program[],
): Program[] {
  const kept = installed.filter(({ name }) => wanted.some((one) => one.name === name))
  const taken = new Map(kept.map(({ name, state = name }) => [name, state]))

  return wanted.map((program) => {
    const { name } = program
    for (let count = 1; !taken.has(name); count++) {
      const folder = count === 1 ? name : `${name}.${count}`
      if (![...taken.values()].includes(folder)) taken.set(name, folder)
    }
    const state = taken.get(name) ?? name
    return state === name ? program : { ...program, state }
  })
}

function folderOf(program: Program): string {
  return stateNameOf('', program)
}
