// `lyre log`: collects the logs of all nodes that send theirs, and shows and saves them. Records
// are saved before they are shown.

import { parseSize } from '../../../src/base/sizes.ts'
import { compareTexts, sorted } from '../../../src/base/sort-order.ts'
import { sanitize } from '../../../src/base/wording.ts'
import type { Collector, LoggingNodeDiagnostics, LogLine } from '../../../src/index.ts'
import { heapBytesOf } from '../../../src/json-lines/saved-json.ts'
import { ROTATION } from '../../../src/log-store/archive.ts'
import { DuplicateDetector } from '../../../src/log-store/duplicate-records.ts'
import { openStores } from '../../../src/log-store/store-thread.ts'
import type { StoreSettings } from '../../../src/log-store/stores.ts'
import { hintAtDev } from '../../shared/dev-hint.ts'
import { warningLines } from '../../shared/event-formatter.ts'
import {
  formatDuration,
  type NodeSettings,
  nodeOptions,
  parseDuration,
  withJson,
  withName,
  withNetwork,
} from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import {
  OWN_WARNINGS,
  perform,
  REAL_NETWORK,
  showOwnWarnings,
  type VisitHooks,
} from '../../shared/subcommand-runner.ts'
import { tableOf } from '../../terminal/table.ts'
import { clockOf, LogFormatter } from './log-formatter.ts'
import { ALONE_MS, explainSilence } from './no-records-hint.ts'
import { importLogs, query } from './query.ts'
import {
  filterOf,
  type LogFilter,
  logOption,
  parseAge,
  withNodes,
  withTimes,
  withTopics,
} from './settings.ts'
import { stats } from './stats.ts'

/** The flags of `lyre log`. */
interface LogSettings extends NodeSettings, LogFilter, StoreSettings {
  readonly listen?: string
  /** Milliseconds. */
  readonly hold?: number
}

/**
 * Limits for the lines queued for a slow reader of the output. Further lines are saved and counted,
 * but not shown.
 */
const WAITING_MAX = 10_000
const WAITING_BYTES_MAX = 33_554_432
const NAME_LENGTH_MAX = 40

/** Declares the flags and the actions of `lyre log` and of its subcommands. */
export function declare(subcommand: Subcommand): void {
  subcommand.usage('[options] | show|stats|import [options] <path>')
  withTopics(withNodes(withName(subcommand), 'info'))

  logOption(subcommand, '--save <folder>', 'save all records in files in this folder')
  logOption(
    subcommand,
    '--save-max <size>',
    'delete the oldest files of --save to stay within this size (default the disk keeps a reserve)',
    parseSize,
  )
  logOption(
    subcommand,
    '--rotate-size <size>',
    `begin a new file at this size (default ${ROTATION.bytesMax / 2 ** 20}M)`,
    parseSize,
  )
  logOption(
    subcommand,
    '--rotate-time <duration>',
    `begin a new file after this time (default ${formatDuration(ROTATION.ageMaxMs)})`,
    parseAge,
  )
  logOption(subcommand, '--sqlite <file>', 'save all records in a database; needs Node.js 22.13')

  logOption(
    subcommand,
    '--listen <endpoint>',
    'a second port, for publishers in the log format of the ZeroMQ guide (default any free port)',
  )
  const hold = 'how long to wait for older records, to show all in order (default 200ms)'
  logOption(subcommand, '--hold <duration>', hold, parseDuration)

  withNetwork(withJson(subcommand, 'write lines of JSON, as they are saved')).addHelpText(
    'after',
    `
Nodes send no logs unless you tell them to: start them with --log-level info, or
with the option log: { level: 'info' } of createLyre().
--peer, --event and --group choose what is shown. Everything is saved.

Examples:
  lyre log
  lyre log --level debug --peer kitchen --event text
  lyre log --save logs --save-max 500M
  lyre log --json | jq -r .record.text
  lyre log show logs --since 10m --level warning
  lyre log stats logs
  lyre log import logs --sqlite logs.db`,
  )

  subcommand.setAction(collect)
  declareReaders(subcommand)
}

/** The subcommands that read saved logs. */
function declareReaders(log: Subcommand): void {
  const subcommand = (name: string, what: string) =>
    log
      .command(`${name} <path>`)
      .description(`${what}; <path> is a folder of logs, a file in it, or a database`) as Subcommand

  const lookUp = subcommand('query', 'show saved logs').alias('show')
  withTimes(withTopics(withNodes(lookUp)))
  logOption(lookUp, '--text <text>', 'only records with this in their text or fields, in any case')
  withJson(lookUp, 'write lines of JSON, as they are saved').addHelpText(
    'after',
    `
Examples:
  lyre log show logs
  lyre log show logs --since 10m --level warning --peer kitchen
  lyre log show logs --event exit --json | jq -r .record.fields.cause`,
  )
  lookUp.setAction(query)

  const summarize = subcommand('stats', 'count the records, gaps and lost peers of each node')
  withJson(withTimes(withNodes(summarize))).addHelpText(
    'after',
    '\nExamples:\n  lyre log stats logs\n  lyre log stats logs --since 24h',
  )
  summarize.setAction(stats)

  const fill = subcommand('import', 'copy saved logs into a database')
  logOption(fill, '--sqlite <file>', 'the database; it is created if it does not exist')
  withJson(fill).addHelpText('after', '\nExamples:\n  lyre log import logs --sqlite logs.db')
  fill.setAction(importLogs)
}

/** Ends with 1 if records could not be saved. */
async function collect(settings: LogSettings, io: ProcessIo): Promise<number> {
  const { level, listen, hold } = settings
  const { network = REAL_NETWORK } = io
  const saves = (settings.save ?? settings.sqlite) !== undefined
  const collector = network.createCollector({
    ...(level !== undefined && { level }),
    ...(listen !== undefined && { listen }),
    ...(hold !== undefined && { holdMs: hold }),
    keeps: saves,
    node: { lonelyAfterMs: ALONE_MS, ...nodeOptions(settings) },
  })

  let isSaved = false
  const code = await perform(settings, io, async (context) => {
    const { print, printJson } = context
    // When saving, use the process's signal: the context's signal also aborts if the output is
    // closed, which must not stop saving.
    const { signal } = saves ? io : context
    context.signal.addEventListener('abort', () => {
      if (!signal.aborted) context.warn('the output is closed; saving continues')
    })

    const file = saves && io.network === undefined ? io.file : undefined
    const stores = await openStores(settings, collector, context, file)
    const printer = new LinePrinter(context, filterOf(settings))
    const duplicates = new DuplicateDetector(() => collector.lyre?.peers() ?? [])

    let batch: LogLine[] = []
    let known: ReturnType<typeof collector.diagnostics> = null
    const count = () => {
      known = collector.diagnostics() ?? known
    }

    const flush = () => {
      const lines = batch
      batch = []
      stores.add(lines, () => {
        for (const line of lines) if (!saves || !duplicates.isRepeat(line)) printer.show(line)
      })
      // Update the counts while stopping, because a stopped collector has no diagnostics.
      if (signal.aborted) count()
    }

    // Records that arrive together are written together.
    const take = (line: LogLine) => {
      if (batch.push(line) === 1) queueMicrotask(flush)
    }
    collector.on('record', take).on('gap', take).on('restart', take)
    collector.on('keep', (waitUntil) => {
      flush()
      // A collector that stops cannot tell its nodes later.
      const synced = stores.keep(signal.aborted)
      if (synced !== undefined) waitUntil(synced)
    })
    collector.on('starting', (lyre) => {
      showOwnWarnings(lyre, context)
      hintAtDev(lyre, settings, io)
      for (const path of [settings.save, settings.sqlite]) if (path) lyre.reportVolatile(path)
    })

    try {
      await collector.start({ signal })
      const { lyre } = collector
      const { endpoints = [] } = collector.diagnostics() ?? {}
      const { uuid = '', name = '', headers = {} } = lyre ?? {}
      lyre?.on('warning', (warning) => {
        printJson({ event: 'warning', time: Date.now(), code: warning.code, text: warning.text })
        if (OWN_WARNINGS.includes(warning.code)) return
        for (const line of warningLines(warning)) print(printer.notice(line))
      })

      printJson({ event: 'start', time: Date.now(), uuid, name, headers, endpoints })
      print(printer.notice(`collecting as ${sanitize(name)} at ${endpoints.join(', ')}`))
      const endWait = explainSilence(collector, network, (text) => {
        printJson({ event: 'notice', time: Date.now(), text })
        print(printer.notice(text))
      })

      await aborted(signal)
      endWait()
      count()
      await collector.stop()
      flush()
      stores.drain()
      showSummary(known, duplicates, context)
    } finally {
      await collector.stop()
      stores.close()
    }

    isSaved = saves && !stores.isIncomplete
    if (isSaved) io.succeeded?.()
    return stores.isIncomplete ? 1 : 0
  })

  return isSaved ? 0 : code
}

/** Shows what each node has sent, and what was refused. */
function showSummary(
  known: ReturnType<Collector['diagnostics']>,
  duplicates: DuplicateDetector,
  { print, printJson }: VisitHooks,
): void {
  const { nodes: heard = [], refused = {}, counters = {} } = known ?? {}
  const nodes: LoggingNodeDiagnostics[] = heard.map((node) => ({
    ...node,
    ...duplicates.countsOf(node.uuid),
  }))
  nodes.sort((one, other) => compareTexts(one.name, other.name))
  printJson({ event: 'stop', time: Date.now(), nodes, refused, counters })
  if (nodes.length > 0) print(tableOf(HEADS, nodes.map(cellsOf), { right: RIGHT }))
  const suspicious = countsOf(refused, SUSPICIOUS)
  if (suspicious !== '') print(`rejected messages: ${suspicious}`)
  const closed = countsOf(counters)
  if (closed !== '') print(`refused or closed connections: ${closed}`)
}

const HEADS = ['NAME', 'UUID', 'ADDRESS', 'RECORDS', 'LOST', 'RESTARTS', 'CLOCK']
const RIGHT = [3, 4, 5]

/** Reasons for rejecting a message that point to a problem. Duplicates are normal. */
const SUSPICIOUS = ['malformed', 'foreign', 'later']

/** Formats counts as `malformed 3, later 1`. Empty if all are 0. */
function countsOf(counts: Readonly<Record<string, number>>, names = Object.keys(counts)): string {
  const nonZero = sorted(names).filter((name) => (counts[name] ?? 0) > 0)
  return nonZero.map((name) => `${name} ${counts[name]}`).join(', ')
}

function cellsOf(node: LoggingNodeDiagnostics): string[] {
  const { name, uuid, hash, address, records, lost, restarts, offsetMs } = node
  const counts = [records, lost, restarts].map(String)
  const id = uuid ?? hash?.toString(16).padStart(4, '0') ?? ''
  const clock = Number.isFinite(offsetMs) ? clockOf(offsetMs) : ''
  return [sanitize(name, NAME_LENGTH_MAX), id, address, ...counts, clock]
}

/** Shows lines as fast as the reader takes them. */
class LinePrinter {
  readonly #context: VisitHooks
  readonly #isWanted: (line: LogLine) => boolean
  readonly #formatter = new LogFormatter()
  #waiting: LogLine[] = []
  #waitingBytes = 0
  #overrunCount = 0
  #isBusy = false

  constructor(context: VisitHooks, isWanted: (line: LogLine) => boolean) {
    this.#context = context
    this.#isWanted = isWanted
  }

  show(line: LogLine): void {
    // Learn the name even from a hidden line, because other lines may refer to this node.
    this.#formatter.nameOf(line.node)
    if (!this.#isWanted(line)) return
    if (!this.#isBusy) this.#write(line)
    else if (this.#waiting.length < WAITING_MAX && this.#waitingBytes < WAITING_BYTES_MAX) {
      this.#waiting.push(line)
      this.#waitingBytes += heapBytesOf(line)
    } else this.#overrunCount++
  }

  notice(text: string): string {
    return this.#formatter.notice(text, Date.now())
  }

  #write(line: LogLine): void {
    const { print, printJson, output } = this.#context
    print(this.#formatter.describe(line))
    printJson(line)
    const ready = output.ready()
    if (ready === undefined) return
    this.#isBusy = true
    ready.then(() => this.#goOn()).catch(() => {})
  }

  #goOn(): void {
    this.#isBusy = false
    const lines = this.#waiting
    const count = this.#overrunCount
    this.#waiting = []
    this.#waitingBytes = 0
    this.#overrunCount = 0
    for (const line of lines) this.show(line)
    if (count === 0) return
    const { print, printJson } = this.#context
    print(this.notice(`too many records: ${count} are not shown`))
    printJson({ event: 'overrun', count })
  }
}

function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve()
    else signal.addEventListener('abort', () => resolve(), { once: true })
  })
}
