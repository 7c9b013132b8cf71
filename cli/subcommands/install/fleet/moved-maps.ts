// Holds the maps of moved programs, because the old and the new copy never run at the same time.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { findMaps, openMap, type SharedMap } from '../../../../src/libraries/maps/index.ts'
import { type Visit, visit } from '../../../shared/subcommand-runner.ts'
import { sanitize } from '../../../terminal/control-characters.ts'
import { networkFlags } from '../admission.ts'
import { commandFor } from './comparison.ts'
import type { Move } from './moves.ts'
import type { Connected, FleetRun } from './rollout.ts'

/** A map in the state folder of an old copy. */
interface StoredMap {
  readonly move: Move
  readonly file: string
}

/** The hash and the version, which follow the readable part of the name of a map's file. */
const FILE_ENDING = /-[\da-f]+\.v\d+$/

export async function findStoredMaps(
  connected: readonly Connected[],
  moves: readonly Move[],
): Promise<StoredMap[]> {
  const stored: StoredMap[] = []
  for (const move of moves) {
    const source = connected.find(({ machine }) => machine.name === move.from)
    const files = (await source?.target.mapFiles(move.program.name)) ?? []
    for (const file of files) if (FILE_ENDING.test(file)) stored.push({ move, file })
  }
  return stored
}

/**
 * Runs `install` while this computer is a holder of the maps. Its copy stays unless other holders
 * confirm them afterwards. @returns the exit code.
 */
export async function withMapsHeld(
  { project, flags, io }: Pick<FleetRun, 'project' | 'flags' | 'io'>,
  stored: readonly StoredMap[],
  install: () => Promise<void>,
): Promise<number> {
  if (stored.length === 0) return await install().then(() => 0)

  const state = createStateFolder(project.root)
  const unconfirmed = new Set<SharedMap>()
  const hold = async (context: Visit): Promise<number> => {
    const { lyre, signal, print, warn } = context
    const maps: SharedMap[] = []
    for (const name of await findOpenMaps(context, stored)) {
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
    return await visit({ ...networkFlags(flags), state }, io, hold)
  } finally {
    if (unconfirmed.size === 0) rmSync(state, { recursive: true, force: true })
  }
}

/** The names of those maps that a node has open. It warns of the others. */
async function findOpenMaps(
  { lyre, signal, warn }: Visit,
  stored: readonly StoredMap[],
): Promise<Set<string>> {
  await lyre.start({ signal })
  const { items } = await findMaps(lyre, { signal })

  const names = new Set<string>()
  for (const { move, file } of stored) {
    const stem = file.replace(FILE_ENDING, '')
    const open = items.filter(({ name }) => stemOf(name) === stem)
    const text = `the map ${stem} stays on ${move.from}, because no node has it open. If ${move.program.name} needs its entries, press Ctrl+C, and first get it running there`
    if (open.length === 0) warn(sanitize(text))
    for (const { name } of open) names.add(name)
  }
  return names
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
