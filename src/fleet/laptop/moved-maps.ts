// Holds the maps of moved and renamed programs, whose old and new copies never run together.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { sanitize } from '../../base/wording.ts'
import { UsageError } from '../../index.ts'
import { findMaps, openMap, type SharedMap } from '../../libraries/maps/index.ts'
import { stateFolderOf } from '../../project/machine-paths.ts'
import { commandFor } from '../common/typed-commands.ts'
import type { StoredMap } from '../plan/stored-maps.ts'
import { FILE_ENDING } from '../plan/stored-maps.ts'
import type { Wanted } from '../plan/wanted.ts'
import type { Mesh, Operator } from './operator.ts'

/**
 * Runs `install` while this computer is a holder of the maps. Its copy stays unless other holders
 * confirm them afterwards.
 * @returns the exit code.
 * @throws UsageError before `install` if no node has one of the maps open.
 */
export async function withMapsHeld(
  operator: Operator,
  { project, order }: Pick<Wanted, 'project' | 'order'>,
  stored: readonly StoredMap[],
  install: () => Promise<void>,
): Promise<number> {
  if (project === undefined || stored.length === 0 || order.local)
    return await install().then(() => 0)

  const state = createStateFolder(project.root)
  const unconfirmed = new Set<SharedMap>()
  let closed: readonly StoredMap[] = []
  const hold = async (context: Mesh): Promise<number> => {
    const { lyre, signal, print, warn } = context
    await lyre.start({ signal })
    const open = (await findMaps(lyre, { signal })).items.map(({ name }) => name)
    const namesOf = ({ file }: StoredMap): string[] =>
      open.filter((name) => stemOf(name) === file.replace(FILE_ENDING, ''))
    closed = stored.filter((map) => namesOf(map).length === 0)
    if (closed.length > 0) return 1

    const maps: SharedMap[] = []
    for (const name of new Set(stored.flatMap(namesOf))) {
      print(sanitize(`${order.dryRun ? 'would hold' : 'hold'} the map ${name} during the move`))
      if (order.dryRun) continue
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
    const exitCode = await operator.visit(hold, { state })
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
