// `lyre map keep`: holds maps on this machine's disk, until a signal arrives.

import { once } from 'node:events'
import { listNames, pluralize, sanitize } from '../../../src/base/wording.ts'
import { UsageError } from '../../../src/index.ts'
import { openMap } from '../../../src/libraries/maps/index.ts'
import {
  type NodeSettings,
  parseText,
  USER_NAME,
  withJson,
  withMetrics,
  withName,
  withNetwork,
} from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { repeated, type Subcommand } from '../../shared/subcommand.ts'
import { defaultName } from '../../shared/user-identity.ts'
import { visitMaps } from './shared.ts'

/** Declares the flags and the action of `lyre map keep`. */
export function declareKeep(subcommand: Subcommand): void {
  subcommand.argument('<map...>', 'the names of the maps', repeated(parseText))
  withNetwork(withMetrics(withJson(withName(subcommand, USER_NAME)))).addHelpText(
    'after',
    `
Run it on a machine that is always on. Then you can change a map while its
programs are off. It needs --state, with a folder of its own.

Example:
  lyre map keep doors heating --state copies --name nas`,
  )
  subcommand.setAction(keep)
}

function keep(settings: NodeSettings, io: ProcessIo, names: readonly string[]): Promise<number> {
  const { name = defaultName(), state } = settings
  if (state === undefined) throw new UsageError('lyre map keep needs a folder: add --state FOLDER')
  return visitMaps({ ...settings, name }, io, async ({ lyre, signal, print, printJson }) => {
    const open = async (map: string): Promise<void> => {
      const { name: _, ...status } = (await openMap(lyre, map, { signal })).status()
      const { keys, holders } = status
      const others =
        holders.length > 0 ? `also on ${listNames(holders)}` : 'no other holder is here'
      print(sanitize(`keeping ${map}: ${pluralize(keys, 'key')}, ${others}`))
      printJson({ reply: 'keep', map, ...status })
    }
    await Promise.all([...new Set(names)].map(open))
    if (!signal.aborted) await once(signal, 'abort')
    return 0
  })
}
