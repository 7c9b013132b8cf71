// `lyre feed aside`: shows, releases and discards the entries that a reader has set aside.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { Option } from 'commander'
import { folderNameOf } from '../../../protocol/feeds/storage.ts'
import { pluralize, sanitize } from '../../../src/base/wording.ts'
import { UsageError } from '../../../src/index.ts'
import { valueToJson } from '../../../src/json-lines/data.ts'
import { openFeed } from '../../../src/libraries/feeds/index.ts'
import { parseText, withJson, withName, withNetwork } from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { repeated, type Subcommand } from '../../shared/subcommand.ts'
import { type FeedSettings, visitFeeds, withoutNetwork } from './settings.ts'

/** The flags of `lyre feed aside`. */
interface AsideSettings extends FeedSettings {
  readonly release?: readonly string[]
  readonly discard?: readonly string[]
}

const parseIds = repeated(parseText)

/** Declares the flags and the action of `lyre feed aside`. */
export function declareAside(subcommand: Subcommand): void {
  subcommand
    .argument('<feed>', 'the name of the feed')
    .option('--release <id...>', 'let the reader carry out these commands, or all', parseIds)
    .addOption(
      new Option('--discard <id...>', 'delete these entries, or all')
        .argParser(parseIds)
        .conflicts('release'),
    )
  withNetwork(withJson(withName(subcommand))).addHelpText(
    'after',
    `
A reader sets aside the entries that its schema refuses, and gets them at a
later start, once they are valid. An entry for one node is a command, and also
waits for --release. Stop the reader first, and give its folder as --state.

Examples:
  lyre feed aside orders --state robot
  lyre feed aside orders --state robot --release 3fa85f6457174562-7@robot
  lyre feed aside orders --state robot --discard all`,
  )
  subcommand.setAction(run)
}

function run(settings: AsideSettings, io: ProcessIo, name: string): Promise<number> {
  const { state, release, discard } = settings
  if (state === undefined) throw new UsageError("give the reader's state folder as --state FOLDER")
  // A mistyped folder or feed would look as if nothing were set aside.
  if (io.network === undefined && !existsSync(join(state, 'feeds', folderNameOf(name))))
    throw new UsageError(`${state} has no feed ${name}: check the name, and the folder of --state`)

  return visitFeeds(withoutNetwork(settings), io, async ({ lyre, signal, print, printJson }) => {
    await lyre.start({ signal })
    const feed = await openFeed(lyre, name)
    const entries = await feed.listSetAside()
    const words = release ?? discard

    if (words === undefined) {
      for (const entry of entries) {
        const { id, writer, writtenAt, needsRelease } = entry
        const value = valueToJson(entry.value)
        const head = `${sanitize(id)}  ${new Date(writtenAt).toJSON()}  ${sanitize(writer)}`
        print(`${head}${needsRelease ? ' (waits for --release)' : ''}  ${JSON.stringify(value)}`)
        printJson({ event: 'entry', time: Date.now(), feed: name, ...entry, value })
      }
      if (entries.length === 0) print(`no entry of the feed ${sanitize(name)} is set aside`)
      return 0
    }

    const ids = words.includes('all') ? entries.map(({ id }) => id) : words
    await (release ? feed.release(ids) : feed.discard(ids))
    print(`${release ? 'released' : 'discarded'} ${pluralize(ids.length, 'id')}`)
    printJson({ reply: release ? 'release' : 'discard', feed: name, ids })
    return 0
  })
}
