// `lyre feed export`: prints or saves a range of time from the archive of saveFeed().

import { existsSync } from 'node:fs'
import { extname, isAbsolute } from 'node:path'
import { InvalidArgumentError, Option } from 'commander'
import { TimeFormat } from '../../../src/base/times.ts'
import { listNames, sanitize } from '../../../src/base/wording.ts'
import { workbookOf } from '../../../src/formats/feed-workbook.ts'
import { type Lyre, UsageError } from '../../../src/index.ts'
import {
  type ExportCoverage,
  type ExportDoubt,
  type ExportFeedOptions,
  type ExportGap,
  exportFeed,
  type FeedExport,
  type FeedSummary,
} from '../../../src/libraries/feeds/index.ts'
import {
  type NodeSettings,
  parseText,
  parseTime,
  withJson,
  withName,
  withNetwork,
} from '../../shared/flags.ts'
import { withPeer } from '../../shared/peer-flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { commaSeparated, type Subcommand } from '../../shared/subcommand.ts'
import { perform, type VisitHooks, visit } from '../../shared/subcommand-runner.ts'
import { control } from '../../terminal/control-characters.ts'
import { writeWhole } from './whole-file.ts'

/** The flags of `lyre feed export`. */
interface ExportSettings extends NodeSettings {
  readonly since?: number
  readonly until?: number
  readonly every?: 'hour' | 'day' | 'month'
  readonly invalid?: 'show' | 'skip'
  readonly output?: string
  readonly titles?: true
  readonly peer?: string
  readonly allowAbsent?: readonly string[]
}

/** Lines of JSON are written in pieces of about this length. */
const PIECE_LENGTH = 32_768
/** The exit code of an export that may be incomplete. */
const UNCERTAIN = 3
const EXTENSIONS = ['.csv', '.ndjson', '.xlsx']

/** Declares the flags and the action of `lyre feed export`. */
export function declareExport(subcommand: Subcommand): void {
  subcommand
    .argument('<feed>', 'the name of the feed, or a folder such as ./readings')
    .option(
      '--since <time>',
      'from this local time: 2026-06-01, 2026-06-01T16:00, or an age such as 2d',
      parseTime,
    )
    .option('--until <time>', 'before this time; a date alone is the start of that day', parseTime)
    .addOption(
      new Option('--every <interval>', 'a summary for each interval and writer').choices([
        'hour',
        'day',
        'month',
      ]),
    )
    .addOption(
      new Option('--invalid <action>', "entries that the logger's schema has refused").choices([
        'show',
        'skip',
      ]),
    )
    .option('--output <file>', 'write a file: .csv, .ndjson or .xlsx', parseOutput)
    .option('--titles', "give a workbook the titles and units of the logger's schema")
    .option(
      '--allow-absent <name>',
      'accept that this writer is off, without a goodbye; repeatable',
      commaSeparated(parseText),
    )
  withPeer(subcommand, 'the name of the logger, if there are several')
  withNetwork(withJson(withName(subcommand))).addHelpText(
    'after',
    `
It prints CSV, or lines of JSON. For a name, it asks the logger, whose
saveFeed() needs serve: true. For a path, it reads that folder.

The column time is from the logger's clock where possible, and writtenAt from
the writer's. A summary has the count of entries, the minimum, mean, maximum
and sum of each number, and the share of each boolean that was true.

Standard error says what the export has of each writer.

Exit codes: 0: complete; 1: it has a gap, or has failed; 2: wrong usage; 3: it
may be incomplete, because a writer has vanished or a reboot has misdated
entries. It also writes an export that has a gap or may be incomplete.

Examples:
  lyre feed export readings --since 2026-06-01 --until 2026-07-01
  lyre feed export readings --since 2026-01-01 --every day --output year.xlsx
  lyre feed export ./readings --since 2d --json`,
  )
  subcommand.setAction(run)
}

function run(
  { state: _, remember: __, ...settings }: ExportSettings,
  io: ProcessIo,
  word: string,
): Promise<number> {
  if (settings.titles && extname(settings.output ?? '').toLowerCase() !== '.xlsx')
    throw new UsageError(
      'only a workbook has titles: add --output FILE.xlsx, or leave out --titles',
    )

  const write = (lyre: Lyre, hooks: VisitHooks, source: ExportFeedOptions): Promise<number> =>
    print(lyre, { ...hooks, errors: io.errors }, settings, source)

  if (isPath(word)) {
    if (settings.peer !== undefined) throw new UsageError(`${word} is a folder: leave out --peer`)
    return perform(settings, io, (hooks) =>
      write(hooks.network.createLyre({ networkKey: false, isInternal: true }), hooks, {
        folder: word,
      }),
    )
  }

  return visit(settings, io, async (context) => {
    const { lyre, signal, printError } = context
    await lyre.start({ signal })
    try {
      return await write(lyre, context, { feed: word, peer: settings.peer })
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

function parseOutput(path: string): string {
  if (EXTENSIONS.includes(extname(path).toLowerCase())) return path
  throw new InvalidArgumentError('Its name has to end in .csv, .ndjson or .xlsx.')
}

async function print(
  lyre: Lyre,
  { output, errors, signal, printJson, warn }: VisitHooks & Pick<ProcessIo, 'errors'>,
  { since, until, every, invalid, json, titles, output: path, allowAbsent = [] }: ExportSettings,
  source: ExportFeedOptions,
): Promise<number> {
  const gaps: ExportGap[] = []
  const doubts: ExportDoubt[] = []
  const coverages: ExportCoverage[] = []
  const options: ExportFeedOptions = {
    ...source,
    since,
    until,
    every,
    invalid,
    signal,
    onGap: (gap) => gaps.push(gap),
    onCoverage: (coverage) => coverages.push(coverage),
    onDoubt(doubt) {
      if (doubt.cause !== 'absent' || !allowAbsent.includes(doubt.writer ?? '')) doubts.push(doubt)
    },
    onWarning(text) {
      warn(sanitize(text))
      printJson({ event: 'warning', time: Date.now(), code: 'export-uncertain', text })
    },
  }

  if (path === undefined) {
    for await (const text of textsOf(lyre, options, json === true)) {
      output.write(text.replaceAll('\r\n', control('\r\n')))
      await output.ready()
    }
  } else {
    const extension = extname(path).toLowerCase()
    const isWorkbook = extension === '.xlsx'
    await writeWhole(
      path,
      isWorkbook
        ? workbookOf(lyre, { ...options, titles }, warn)
        : textsOf(lyre, options, extension === '.ndjson'),
    )
  }

  for (const { text } of coverages) errors.write(`${sanitize(text)}\n`)
  if (coverages.every(({ count }) => count === 0)) warn('the archive has no entry in this range')
  for (const gap of gaps) {
    warn(sanitize(gap.text))
    printJson({ event: 'gap', time: Date.now(), ...gap })
  }
  if (gaps.length > 0) return 1
  if (doubts.length === 0) return 0
  warn(sanitize(describeDoubts(doubts)))
  return UNCERTAIN
}

function describeDoubts(doubts: readonly ExportDoubt[]): string {
  const absent = doubts.flatMap(({ cause, writer = '' }) => (cause === 'absent' ? writer : []))
  if (absent.length === 0) return 'the export may lack misdated entries: widen the range'
  return `the export may lack entries of ${listNames(absent)}: export again when they are back, or accept that with --allow-absent NAME`
}

function textsOf(lyre: Lyre, options: ExportFeedOptions, isJson: boolean): AsyncIterable<string> {
  const rows = exportFeed(lyre, options)
  return isJson ? jsonOf(rows, options.every ? 'summary' : 'entry') : rows.csv()
}

async function* jsonOf(rows: FeedExport | FeedSummary, event: string): AsyncGenerator<string> {
  const times = new TimeFormat()
  let text = ''
  for await (const row of rows) {
    text += `${JSON.stringify({ event, localTime: times.format(row.time), ...row })}\n`
    if (text.length < PIECE_LENGTH) continue
    yield text
    text = ''
  }
  if (text !== '') yield text
}
