// `lyre feed keep`: stores copies of the entries of all writers, until a signal arrives.

import { once } from 'node:events'
import { formatSize } from '../../../src/base/sizes.ts'
import { sanitize } from '../../../src/base/wording.ts'
import { openFeed } from '../../../src/libraries/feeds/index.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { type FeedSettings, feedOptions, visitFeeds, withStore } from './settings.ts'

/** Declares the flags and the action of `lyre feed keep`. */
export function declareKeep(subcommand: Subcommand): void {
  subcommand.argument('<feed...>', 'the names of the feeds')
  withStore(subcommand, []).addHelpText(
    'after',
    `
Run it on a machine that is always on. Then writers and readers need not be on
at the same time. --max is the limit for each feed.

Examples:
  lyre feed keep farm --state copies
  lyre feed keep farm orders --state copies --max 1G --keep 720h`,
  )
  subcommand.setAction(keep)
}

function keep(settings: FeedSettings, io: ProcessIo, names: readonly string[]): Promise<number> {
  return visitFeeds(settings, io, async ({ lyre, signal, print, printJson }) => {
    await lyre.start({ signal })
    for (const name of new Set(names)) {
      const feed = await openFeed(lyre, name, { ...feedOptions(settings), keeper: true })
      const { entries, bytes, bytesMax } = feed.status()
      print(`keeping ${sanitize(name)}: ${formatSize(bytes)} of ${formatSize(bytesMax)}`)
      printJson({ reply: 'keep', feed: name, entries, bytes, bytesMax })
    }
    if (!signal.aborted) await once(signal, 'abort')
    return 0
  })
}
