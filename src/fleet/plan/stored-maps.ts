// Finds the maps that moved and renamed programs would leave behind.

import type { Program } from '../../project/installed-settings.ts'
import type { Rename } from './renames.ts'
import { applyRenames } from './renames.ts'
import type { SeenMachine } from './seen.ts'

/** A map in the state folder of an old copy. */
export interface StoredMap {
  readonly from: string
  readonly program: Program
  readonly file: string
}

/** The hash and the version, which follow the readable part of the name of a map's file. */
export const FILE_ENDING = /-[\da-f]+\.v\d+$/

/** The maps of the programs that machines give up, unless no program can be their successor. */
export function findStoredMaps(
  machines: readonly SeenMachine[],
  renames: readonly Rename[] = [],
): StoredMap[] {
  const before = machines.flatMap(({ findings }) => findings.settings.programs ?? [])
  const after = machines.flatMap(({ machine }) => machine.stated.programs ?? [])
  const has = (programs: readonly { readonly name: string }[], name: string): boolean =>
    programs.some((one) => one.name === name)
  // Any new program may be an old one under another name.
  const hasNewProgram = after.some(({ name }) => !has(before, name))

  const stored: StoredMap[] = []
  for (const { machine, findings, mapFiles } of machines) {
    for (const program of applyRenames(
      findings.settings.programs ?? [],
      machine.stated.programs ?? [],
      renames,
    )) {
      // A program without a name passes its state folder on.
      if (program.name === '' || has(machine.stated.programs ?? [], program.name)) continue
      if (!hasNewProgram && !has(after, program.name)) continue
      for (const file of mapFiles.get(program.name) ?? [])
        if (FILE_ENDING.test(file)) stored.push({ from: machine.name, program, file })
    }
  }
  return stored
}
