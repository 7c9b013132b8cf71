// `lyre map list`: lists the maps that peers have open.

import { listNames, sanitize } from '../../../src/base/wording.ts'
import { findMaps } from '../../../src/libraries/maps/index.ts'
import { completenessOf } from '../../../src/visitors/incomplete-results.ts'
import {
  type MinimumWaitSettings,
  type NodeSettings,
  withJson,
  withMinimumWait,
  withName,
  withNetwork,
} from '../../shared/flags.ts'
import { reportEmpty } from '../../shared/peer-flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { tableOf } from '../../terminal/table.ts'
import { PREFIX, visitMaps, withoutState } from './shared.ts'

/** Declares the flags and the action of `lyre map list`. */
export function declareList(subcommand: Subcommand): void {
  withMinimumWait(subcommand, PREFIX)
  withNetwork(withJson(withName(subcommand))).addHelpText('after', '\nExample:\n  lyre map list')
  subcommand.setAction(list)
}

function list(settings: NodeSettings & MinimumWaitSettings, io: ProcessIo): Promise<number> {
  return visitMaps(withoutState(settings), io, async (context) => {
    const answer = await context.gather((options) => findMaps(context.lyre, options), settings.wait)
    const maps = answer.items
    context.printJson({
      reply: 'maps',
      maps: maps.map(({ name, nodes }) => ({ map: name, nodes })),
      ...completenessOf(answer),
    })
    const rows = maps.map(({ name, nodes }) => [sanitize(name), sanitize(listNames(nodes))])
    if (rows.length > 0) context.print(tableOf(['MAP', 'NODES'], rows))
    else reportEmpty(context, {}, 'has a map open')
    return 0
  })
}
