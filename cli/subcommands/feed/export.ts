// `lyre feed export`: prints a range of time from the archive of saveFeed().

import { existsSync } from 'node:fs'
import { isAbsolute } from 'node:path'
import { TimeFormat } from '../../../src/base/times.ts'
import { sanitize } from '../../../src/base/wording.ts'
import { type Lyre, UsageError } from '../../../src/index.ts'
import {
  type ExportFeedOptions,
  type ExportGap,
  exportFeed,
  type FeedExport,
} from '../../../src/libraries/feeds/index.ts'
import {
  type NodeSettings,
  parseTime,
  withJson,
  withName,
  withNetwork,
} from '../../shared/flags.ts'
import { withPeer } from '../../shared/peer-flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { perform, type VisitHooks, visit } from '../../shared/subcommand-runner.ts'
import { control } from '../../terminal/control-characters.ts'

/** The flags of `lyre feed export`. */
interface ExportSettings extends NodeSettings {
  readonly since?: number
  readonly until?: number
  readonly peer?: string
}

/** Lines of JSON are written in pieces of about this length. */
const PIECE_LENGTH = 32_768

/** Declares the flags and the action of `lyre feed export`. */
export function declareExport(subcommand: Subcommand): void {
  subcommand
    .argument('<feed>', 'the name of the feed, or a folder such as ./readings')
    .option(
      '--since <time>',
      'from this local time: 2026-06-01, 2026-06-01T16:00, or 2d ago',
      parseTime,
    )
    .option('--until <time>', 'before this time; a date alone is the start of that day', parseTime)
  withPeer(subcommand, 'the name of the logger, if there are several')
  withNetwork(withJson(withName(subcommand))).addHelpText(
    'after',
    `
It prints CSV, or lines of JSON. For a name, it asks the logger, whose
saveFeed() needs serve: true. For a path, it reads that folder.

The column time is from the logger's clock where possible, and writtenAt from
the writer's. The command names each gap that can touch the range, and then
exits with 1.

Examples:
  lyre feed export readings --since 2026-06-01 --until 2026-07-01 > june.csv
  lyre feed export ./readings --since 2d --json`,
  )
  subcommand.setAction(run)
}

function run(
  { state: _, remember: __, ...settings }: ExportSettings,
  io: ProcessIo,
  word: string,
): Promise<number> {
  if (isPath(word)) {
    if (settings.peer !== undefined) throw new UsageError(`${word} is a folder: leave out --peer`)
    return perform(settings, io, (hooks) =>
      print(hooks.network.createLyre({ networkKey: false }), hooks, settings, { folder: word }),
    )
  }

  return visit(settings, io, async (context) => {
    const { lyre, signal, printError } = context
    await lyre.start({ signal })
    try {
      return await print(lyre, context, settings, { feed: word, peer: settings.peer })
    } catch (error) {
      if (!(error instanceof Error) || error instanceof UsageError) throw error
      const hints = existsSync(word)
        ? [`To read the folder of that name, write ./${word}`]
        : undefined
      printError(`the export has failed: ${sanitize(error.message)}`, hints)
      return 1
    }
  })
}

/** A plain name is never a folder, because that may be an old copy of the logger's. */
function isPath(word: string): boolean {
  return (
    isAbsolute(word) || /^\.\.?($|[/\\])/.test(word) || (/[/\\]/.test(word) && existsSync(word))
  )
}

async function print(
  lyre: Lyre,
  { output, signal, printJson, warn }: VisitHooks,
  { since, until, json }: ExportSettings,
  source: ExportFeedOptions,
): Promise<number> {
  const gaps: ExportGap[] = []
  const entries = exportFeed(lyre, {
    ...source,
    since,
    until,
    signal,
    onGap: (gap) => gaps.push(gap),
    onWarning(text) {
      warn(sanitize(text))
      printJson({ event: 'warning', time: Date.now(), code: 'export-uncertain', text })
    },
  })

  let pieceCount = 0
  for await (const text of json ? jsonOf(entries) : entries.csv()) {
    pieceCount++
    output.write(text.replaceAll('\r\n', control('\r\n')))
    await output.ready()
  }
  if (pieceCount === (json ? 0 : 1)) warn('the archive has no entry in this range')

  for (const gap of gaps) {
    warn(sanitize(gap.text))
    printJson({ event: 'gap', time: Date.now(), ...gap })
  }
  return gaps.length === 0 ? 0 : 1
}

async function* jsonOf(entries: FeedExport): AsyncGenerator<string> {
  const times = new TimeFormat()
  let text = ''
  for await (const entry of entries) {
    text += `${JSON.stringify({ event: 'entry', localTime: times.format(entry.time), ...entry })}\n`
    if (text.length < PIECE_LENGTH) continue
    yield text
    text = ''
  }
  if (text !== '') yield text
}
