// `lyre feed`: appends to feeds, reads, exports and keeps them, shows sizes, and forgets readers.

import type { Subcommand } from '../../shared/subcommand.ts'
import { declareAppend } from './append.ts'
import { declareAside } from './aside.ts'
import { declareExport } from './export.ts'
import { declareForget } from './forget.ts'
import { declareKeep } from './keep.ts'
import { declareRead } from './read.ts'
import { declareStatus } from './status.ts'

/** Adds the subcommands of `lyre feed`. */
export function declare(subcommand: Subcommand): void {
  subcommand.addHelpText(
    'after',
    `
A feed keeps entries on the disk of their writer. Each reader gets all of them,
also those from the time when it was off. Give each command its own folder.
The folder remembers --max, --keep and --when-full until you give others.

Examples:
  lyre feed append farm 21.5 --state sensor
  lyre feed read farm --memory
  lyre feed export farm --since 2026-06-01 --until 2026-07-01
  lyre feed keep farm --state copies
  lyre feed status

Each of these has its own --help: lyre feed read --help.`,
  )
  const add = (name: string, what: string) =>
    subcommand.command(name).description(what) as Subcommand
  declareAppend(add('append', 'add entries to a feed'))
  declareRead(add('read', 'print the entries that this reader has not had yet'))
  declareExport(add('export', 'print, save or sum up a range of time from an archive'))
  declareKeep(add('keep', 'store copies for readers that are absent'))
  declareStatus(add('status', 'show sizes, and the backlog of each reader'))
  declareAside(add('aside', 'show, release or discard entries that a reader has refused'))
  declareForget(add('forget', 'remove a reader that will not return'))
}
