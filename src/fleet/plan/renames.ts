// A renamed program keeps its state folder. Nothing is moved, so a power cut can lose nothing.

import type { Program } from '../../project/installed-settings.ts'

/** The former and the new name of one program. */
export interface Rename {
  readonly from: string
  readonly to: string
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
