// `lyre map`: reads, changes and stores shared maps, whose entries outlive the node that wrote
// them.

import type { Subcommand } from '../../shared/subcommand.ts'
import { declareAdopt, declareDrop } from './adopt-and-drop.ts'
import { declareGet } from './get.ts'
import { declareImport } from './import.ts'
import { declareKeep } from './keep.ts'
import { declareList } from './list.ts'
import { declareReview } from './review.ts'
import { declareDelete, declareSet } from './set-and-delete.ts'

/** Adds the subcommands of `lyre map`. */
export function declare(subcommand: Subcommand): void {
  subcommand.addHelpText(
    'after',
    `
A map holds settings, such as thresholds or door cards. Each program that opens
it keeps it on its disk, and so does lyre map keep. Other commands need one of
these holders, and leave --state alone.

Examples:
  lyre map get doors "card/*"
  lyre map set doors card/17 Ada --expires 24h --confirm door-1,door-2
  lyre map delete doors card/9
  lyre map keep doors --state copies

Each of these has its own --help: lyre map set --help.`,
  )
  const add = (name: string, what: string) =>
    subcommand.command(name).description(what) as Subcommand
  declareList(add('list', 'list the maps that peers have open'))
  declareGet(add('get', 'print entries, or each change'))
  declareSet(add('set', 'write a key'))
  declareDelete(add('delete', 'delete a key'))
  declareImport(add('import', 'write the keys of a JSON object or a backup'))
  declareKeep(add('keep', 'store maps for nodes that are absent'))
  declareReview(add('review', 'decide about entries whose writer has lost the right'))
  declareAdopt(add('adopt', 'take over the entries from another network'))
  declareDrop(add('drop', 'delete the entries from another network'))
}
