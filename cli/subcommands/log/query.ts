// `lyre log query` shows saved logs, and `lyre log import` copies them into a database.

import { LOG_LEVELS, UsageError } from '../../../src/index.ts'
import { LogDatabase } from '../../../src/log-store/database.ts'
import { readHistory, trackFailures } from '../../../src/log-store/history-reader.ts'
import type { Selection } from '../../../src/log-store/selection.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { perform } from '../../shared/subcommand-runner.ts'
import { ProgressLine } from '../../terminal/progress-line.ts'
import { ClockMismatches, OFFSET_MIN_MS } from './clock-mismatches.ts'
import { LogFormatter } from './log-formatter.ts'
import { filterOf, type LogFilter } from './settings.ts'
import { withUnknownGap } from './unknown-gaps.ts'
import { UnknownPeers } from './unknown-peers.ts'

/** The flags of `lyre log query`. */
interface QuerySettings extends LogFilter {
  readonly json?: true
}

/** The flags of `lyre log import`. */
interface ImportSettings {
  readonly sqlite?: string
  readonly json?: true
}

/**
 * Shows the saved records that the flags choose. It ends with 0 also if there are none, and with 1
 * if some cannot be read.
 */
export function query(settings: QuerySettings, io: ProcessIo, path: string): Promise<number> {
  return perform(settings, io, async ({ print, printJson, output, printError, warn, signal }) => {
    // On a terminal, the records themselves show the progress.
    const bar = new ProgressLine({ shown: process.stdout.isTTY !== true })
    const formatter = new LogFormatter({ dated: true })
    const failures = trackFailures(printError)
    const isWanted = filterOf(settings)
    const mismatches = new ClockMismatches(settings)
    const unknownPeers = new UnknownPeers(settings)

    for await (const lines of readHistory(path, {
      bar,
      printError: failures.printError,
      warn,
      signal,
      selection: selectionOf(settings),
    })) {
      for (const line of lines.flatMap(withUnknownGap)) {
        // Learn the name even from a hidden record, because other records may refer to this node.
        formatter.nameOf(line.node)
        unknownPeers.add(line)
        if (!isWanted(line)) {
          mismatches.add(line)
          continue
        }

        if (settings.json) printJson(line)
        else print(formatter.describe(line))
        const ready = output.ready()
        if (ready !== undefined) await ready
        signal.throwIfAborted()
      }
    }

    mismatches.report(warn)
    unknownPeers.report(warn)
    return failures.code()
  })
}

/** The part of a filter that readers can apply. Undefined if that part hides nothing. */
export function selectionOf({ since, until, level = 'debug' }: LogFilter): Selection | undefined {
  const hiddenLevels = Object.entries(LOG_LEVELS)
    .filter(([, number]) => number > LOG_LEVELS[level])
    .map(([name]) => name)
  if (since === undefined && until === undefined && hiddenLevels.length === 0) return undefined
  return {
    since: since ?? Number.MIN_SAFE_INTEGER,
    until: until ?? Number.MAX_SAFE_INTEGER,
    hiddenLevels,
    offsetMinMs: OFFSET_MIN_MS,
  }
}

/** Adds saved records to a database, except those that it has. */
export function importLogs(settings: ImportSettings, io: ProcessIo, path: string): Promise<number> {
  const { sqlite } = settings
  if (sqlite === undefined) throw new UsageError('name the database: --sqlite FILE')
  return perform(settings, io, async ({ print, printJson, printError, warn, signal }) => {
    const database = LogDatabase.open(sqlite)
    const failures = trackFailures(printError)
    let records = 0
    let added = 0
    try {
      const bar = new ProgressLine({ shown: true })
      const options = { bar, printError: failures.printError, warn, signal, target: sqlite }
      for await (const lines of readHistory(path, options)) {
        records += lines.filter(({ event }) => event === 'record').length
        added += database.add(lines)
      }
    } finally {
      database.close()
    }
    printJson({ reply: 'import', records, added })
    print(`${added} of ${records} records are new in ${sqlite}`)
    return failures.code()
  })
}
