// Holds the maps of moved and renamed programs, whose old and new copies never run together.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { sanitize } from '../../../../src/base/wording.ts'
import { commandFor } from '../../../../src/fleet/common/typed-commands.ts'
import { UsageError } from '../../../../src/index.ts'
import { findMaps, openMap, type SharedMap } from '../../../../src/libraries/maps/index.ts'
import type { Program } from '../../../../src/project/installed-settings.ts'
import { stateFolderOf } from '../../../../src/project/machine-paths.ts'
import { type Visit, visit } from '../../../shared/subcommand-runner.ts'
import { networkFlags } from '../plan/admission.ts'
import type { Connected, FleetRun } from './rollout.ts'

/** A map in the state folder of an old copy. */
interface StoredMap {
  readonly from: string
  readonly program: Program
  readonly file: string
}

/** The hash and the version, which follow the readable part of the name of a map's file. */
const FILE_ENDING = /-[\da-f]+\.v\d+$/

/** The maps of the programs that machines give up, unless no program can be their successor. */
export async function findStoredMaps(connected: readonly Connected[]): Promise<StoredMap[]> {
  const before = connected.flatMap(({ findings }) => findings.settings.programs ?? [])
  const after = connected.flatMap(({ machine }) => machine.programs)
  const has = (programs: readonly { readonly name: string }[], name: string): boolean =>
    programs.some((one) => one.name === name)
  // Any new program may be an old one under another name.
  const hasNewProgram = after.some(({ name }) => !has(before, name))

  const stored: StoredMap[] = []
  for (const { machine, findings, target } of connected) {
    for (const program of findings.settings.programs ?? []) {
      // A program without a name passes its state folder on.
      if (program.name === '' || has(machine.programs, program.name)) continue
      if (!hasNewProgram && !has(after, program.name)) continue
      for (const file of await target.mapFiles(program.name))
        if (FILE_ENDING.test(file)) stored.push({ from: machine.name, program, file })
    }
  }
  return stored
}

/**
 * Runs `install` while this computer is a holder of the maps. Its copy stays unless other holders
 * confirm them afterwards.
 * @returns the exit code.
 * @throws UsageError before `install` if no node has one of the maps open.
 */
export async function withMapsHeld(
  { project, flags, io }: Pick<FleetRun, 'project' | 'flags' | 'io'>,
  stored: readonly StoredMap[],
  install: () => Promise<void>,
): Promise<number> {
  if (stored.length === 0 || flags.local) return await install().then(() => 0)

  const state = createStateFolder(project.root)
  const unconfirmed = new Set<SharedMap>()
  let closed: readonly StoredMap[] = []
  const hold = async (context: Visit): Promise<number> => {
    const { lyre, signal, print, warn } = context
    await lyre.start({ signal })
    const open = (await findMaps(lyre, { signal })).items.map(({ name }) => name)
    const namesOf = ({ file }: StoredMap): string[] =>
      open.filter((name) => stemOf(name) === file.replace(FILE_ENDING, ''))
    closed = stored.filter((map) => namesOf(map).length === 0)
    if (closed.length > 0) return 1

    const maps: SharedMap[] = []
    for (const name of new Set(stored.flatMap(namesOf))) {
      print(sanitize(`${flags.dryRun ? 'would hold' : 'hold'} the map ${name} during the move`))
      if (flags.dryRun) continue
      const map = await openMap(lyre, name, { signal })
      await map.synced({ signal })
      maps.push(map)
    }

    for (const map of maps) unconfirmed.add(map)
    try {
      await install()
      await Promise.allSettled(
        maps.map((map) => map.synced({ signal }).then(() => unconfirmed.delete(map))),
      )
    } finally {
      const names = [...unconfirmed].map(({ name }) => name)
      const keep = commandFor(project, 'map', 'keep', ...names, '--state', state)
      const text = `the machines have not confirmed the map ${names.join(', ')}. This computer has a copy. To hand it over while the program has the map open, run: ${keep}`
      if (names.length > 0) warn(sanitize(text))
    }
    return unconfirmed.size === 0 ? 0 : 1
  }

  try {
    const exitCode = await visit({ ...networkFlags(flags), state }, io, hold)
    if (closed.length === 0) return exitCode
    const reasons = closed.map((map) => describeClosed(project.name, map))
    throw new UsageError(sanitize(`nothing is installed. ${reasons.join('. ')}`))
  } finally {
    if (unconfirmed.size === 0) rmSync(state, { recursive: true, force: true })
  }
}

function describeClosed(app: string, { from, program, file }: StoredMap): string {
  const path = `${stateFolderOf(app, program)}/maps/${file}`
  return `The map ${file.replace(FILE_ENDING, '')} cannot leave ${from}, because no node has it open: first get ${program.name} running there. To go on without its entries, run there: sudo mv ${path} ${path}.old`
}

/** How the name of a map's file begins (maps.md 9.1). To hold a similar map too does no harm. */
function stemOf(map: string): string {
  const readable = map.replace(/[^\dA-Za-z]+/g, '_')
  return readable.toLowerCase().slice(0, 32)
}

/** Neither git nor a version takes the folder `.lyre`. */
function createStateFolder(root: string): string {
  const parent = join(root, '.lyre')
  mkdirSync(parent, { recursive: true })
  writeFileSync(join(parent, '.gitignore'), '*\n')
  return mkdtempSync(join(parent, 'maps-'))
}
