// `lyre map adopt` and `lyre map drop`: import or delete a map that a node has quarantined because
// it was saved in another network.

import { isDeepStrictEqual } from 'node:util'
import { listNames, pluralize, sanitize } from '../../../src/base/wording.ts'
import { UsageError } from '../../../src/index.ts'
import { type HeldMap, readHeldMap } from '../../../src/libraries/maps/index.ts'
import { type NodeSettings, parseText, withJson, withNetwork } from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { type Visit, visit } from '../../shared/subcommand-runner.ts'
import { reachMap, withoutState } from './shared.ts'
import {
  confirm,
  isAccepted,
  visitAsWriter,
  type WriteSettings,
  withConfirmation,
  withForce,
  writeAll,
} from './write-helpers.ts'

const HELD = `A node holds back the entries that it has saved in another sealed network, and
reports map-foreign. Run this on its machine, also while its program runs.`

/** Declares the flags and the action of `lyre map adopt`. */
export function declareAdopt(subcommand: Subcommand): void {
  withConfirmation(
    withForce(subcommand.argument('<map>', 'the name of the map', parseText)),
  ).addHelpText(
    'after',
    `
${HELD}
It writes the keys that the map of this network has never had.

Example:
  lyre map adopt doors --state /var/lib/door`,
  )
  subcommand.setAction(adopt)
}

/** Declares the flags and the action of `lyre map drop`. */
export function declareDrop(subcommand: Subcommand): void {
  withNetwork(withJson(subcommand.argument('<map>', 'the name of the map', parseText))).addHelpText(
    'after',
    `\n${HELD}\n\nExample:\n  lyre map drop doors --state /var/lib/door`,
  )
  subcommand.setAction(drop)
}

function adopt(settings: WriteSettings, io: ProcessIo, name: string): Promise<number> {
  return visitAsWriter(settings, io, async (context) => {
    const { signal, print } = context
    const held = await findHeld(context, settings, name)
    const reached = await reachMap(context, name, settings.wait)
    const { map } = reached
    const known = new Map((await map.review({ signal })).map(({ key, value }) => [key, value]))
    // Adopt deletions as well as values, so that a machine with an older copy does not bring
    // deleted keys back.
    const writes = held.entries.filter(({ key }) => !known.has(key))
    const left = held.entries.flatMap(({ key, value }) =>
      known.has(key) && !isDeepStrictEqual(known.get(key), value) ? key : [],
    )
    if (!(await isAccepted(context, map, writes, settings))) return 1
    await writeAll(map, writes, signal)
    await held.drop()
    const written = writes.filter(({ value }) => value !== undefined).length
    print(`Adopted into ${sanitize(name)}: ${pluralize(written, 'key')}.`)
    if (left.length > 0)
      print(`These keep the values of this network: ${sanitize(listNames(left))}.`)
    return confirm(context, reached, settings, { reply: 'adopt', map: name, written, left })
  })
}

function drop(settings: NodeSettings, io: ProcessIo, name: string): Promise<number> {
  return visit(withoutState(settings), io, async (context) => {
    const held = await findHeld(context, settings, name)
    await held.drop()
    const dropped = held.entries.filter(({ value }) => value !== undefined).length
    context.print(
      `Dropped from another network: ${pluralize(dropped, 'key')} of ${sanitize(name)}.`,
    )
    context.printJson({ reply: 'drop', map: name, dropped })
    return 0
  })
}

/**
 * Reads the quarantined map from the --state folder.
 * @throws UsageError if the map is not there, or the folder cannot be read.
 */
async function findHeld({ lyre }: Visit, { state }: NodeSettings, name: string): Promise<HeldMap> {
  if (state === undefined) {
    throw new UsageError('name the state folder of the program that has the map: --state FOLDER')
  }
  const held = await readHeldMap(lyre, name, state).catch((error: Error) => {
    throw new UsageError(sanitize(`cannot read ${state}: ${error.message}`))
  })
  if (held !== undefined) return held
  throw new UsageError(sanitize(`${state} holds back no map ${name}: lyre status names the folder`))
}
