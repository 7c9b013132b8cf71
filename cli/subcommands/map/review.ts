// `lyre map review`: keeps or deletes the entries whose writers have lost the right to write them,
// as `lyre revoke` does.

import { listNames, sanitize } from '../../../src/base/wording.ts'
import { listMaps } from '../../../src/libraries/maps/index.ts'
import { parseText } from '../../shared/flags.ts'
import { reportEmpty } from '../../shared/peer-flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { type ListSettings, withList } from '../device-list/flags.ts'
import { visitDevices } from '../device-list/list-change.ts'
import { withoutState } from './shared.ts'
import {
  type DecisionSettings,
  reviewMaps,
  withDecision,
  withPrompts,
} from './unauthorized-entries.ts'

/** Declares the flags and the action of `lyre map review`. */
export function declareReview(subcommand: Subcommand): void {
  subcommand.argument('[map]', 'review only this map', parseText)
  withList(withDecision(subcommand)).addHelpText(
    'after',
    `
If a device is revoked or loses the right write, holders keep its entries, but
do not pass them on. This shows such entries of the present holders, and asks
which to write again and which to delete. It ends with 1 while some remain.

Examples:
  lyre map review
  lyre map review doors --keep-entries "doors/card/*" --drop-entries all`,
  )
  subcommand.setAction(review)
}

function review(
  settings: ListSettings & DecisionSettings,
  io: ProcessIo,
  name: string | undefined,
): Promise<number> {
  return visitDevices(withoutState(settings), io, async (context) => {
    const maps = name === undefined ? listMaps(context.lyre).map((map) => map.name) : [name]
    if (maps.length === 0) {
      reportEmpty(context, {}, 'has a map open')
      return 1
    }
    const code = await withPrompts(io, context.signal, (prompts) =>
      reviewMaps(context, { ...settings, prompts, maps, looksAhead: true }),
    )
    if (code === 0) context.print(`A rule allows each entry of ${sanitize(listNames(maps))}.`)
    return code
  })
}
