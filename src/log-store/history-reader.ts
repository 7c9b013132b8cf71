// Reads saved logs as one history: the records of all nodes in the order of their time, each once,
// with the gaps between them. It reads in batches, so the logs can be larger than the memory.

import { statSync } from 'node:fs'
import { type LogLine, UsageError } from '../index.ts'
import { describeDamage } from '../json-lines/ndjson-reader.ts'
import { isDatabase, LogDatabase } from './database.ts'
import { Excerpt } from './excerpt.ts'
import { filesOf, readFiles, readingOf } from './file-reader.ts'
import { HistorySorter } from './history-sorter.ts'
import type { SavedRange } from './row-choice.ts'
import type { Selection } from './selection.ts'

const REMEDY =
  'each record has to be one line of JSON, as lyre log --save writes it; with jq, use -c'

/** Shows how much has been read. */
interface Progress {
  draw(share: number, facts: readonly string[]): void
  clear(): void
}

/** A folder, a file or a database. */
interface Source {
  isEmpty(): boolean
  /** False for a pipe. */
  readonly isRepeatable: boolean
  /** Lets lines() leave out records that a query does not need. */
  select?(selection: Selection, onSaved: (saved: SavedRange) => void): void
  /** Reads from the beginning. The other methods describe the latest reading. */
  lines(): AsyncIterable<LogLine[]> | Iterable<LogLine[]>
  share(count: number): number
  /** The lines that could not be read. */
  unreadable(): { readonly count: number; readonly reason: string | undefined }
  /** Names each file that could not be read. */
  failures(): readonly string[]
  /** A message for each file that was skipped because it is not a log. */
  skipped(): readonly string[]
  /** Names the first line that is damaged, if there is one. */
  damage(): string | undefined
  close(): void
}

/**
 * Reads a folder of logs, a file in it, or a database.
 * @param options `printError` reports unreadable files and lines. `warn` reports an incomplete last
 *   line, files that are not logs, and records that are out of order.
 * @throws UsageError if there is no record; the signal's reason on abort.
 */
export async function* readHistory(
  path: string,
  options: {
    readonly signal: AbortSignal
    readonly bar: Progress
    readonly printError: (why: string) => void
    readonly warn?: (what: string) => void
    /** The database being imported into. It is skipped if it is in the folder. */
    readonly target?: string
    /** Records outside it may be left out. Gaps and restarts stay the same. */
    readonly selection?: Selection | undefined
  },
): AsyncGenerator<LogLine[], void> {
  const { signal, bar, printError, warn, selection } = options
  const source = open(path, options.target)
  const sorter = new HistorySorter()

  let count = 0
  const advance = (lines: readonly LogLine[], half: 0 | 1) => {
    signal.throwIfAborted()
    count += lines.length
    bar.draw((half + source.share(count)) / 2, [`${count} records`])
  }

  try {
    if (selection !== undefined) source.select?.(selection, (saved) => sorter.presume(saved))
    const excerpt =
      selection && source.isRepeatable && !source.select ? new Excerpt(selection) : undefined
    for await (const lines of source.isRepeatable ? source.lines() : []) {
      advance(lines, 0)
      sorter.survey(lines, excerpt)
    }

    const kept = excerpt?.lines()
    if (kept === undefined) count = 0
    for await (const lines of kept === undefined ? source.lines() : [kept]) {
      if (kept === undefined) advance(lines, 1)
      const given = sorter.take(lines)
      if (given.length > 0) yield given
    }
    bar.clear()
    yield sorter.end()

    for (const skipped of source.skipped()) warn?.(skipped)
    const failures = source.failures()
    const [only, ...others] = failures
    const isOnlyFile =
      others.length === 0 && !statSync(path, { throwIfNoEntry: false })?.isDirectory()
    if (count === 0 && only !== undefined && isOnlyFile) throw new UsageError(only)
    for (const failure of failures) printError(`records are left out: ${failure}`)

    const { count: unreadable, reason } = source.unreadable()
    if (count === 0 && only === undefined) {
      const why = source.isEmpty() ? 'empty: it has no records' : `not a log: ${reason ?? REMEDY}`
      throw new UsageError(`${path} is ${why}`)
    }
    const why = reason === undefined ? '' : `, the first because ${reason}`
    if (unreadable > 0)
      printError(`${path} has lines that are not log records: ${unreadable}${why}`)

    const damage = source.damage()
    if (damage !== undefined) warn?.(damage)
    if (sorter.misplacedCount > 0) {
      warn?.(
        `${sorter.misplacedCount} records are not in the order of their time, because they were saved much later; a database from lyre log import has all in order`,
      )
    }
  } finally {
    bar.clear()
    source.close()
  }
}

function open(path: string, target: string | undefined): Source {
  if (isDatabase(path)) {
    const database = LogDatabase.read(path)
    let total = database.count
    return {
      isEmpty: () => total === 0,
      isRepeatable: true,
      select(selection, onSaved) {
        database.select(selection, onSaved)
        total = database.count
      },
      lines: () => database.lines(),
      share: (count) => Math.min(1, count / Math.max(1, total)),
      unreadable: () => ({ count: database.unreadableCount, reason: undefined }),
      failures: () => [],
      skipped: () => [],
      damage: () => undefined,
      close: () => database.close(),
    }
  }

  const found = statSync(path, { throwIfNoEntry: false })
  let reading = readingOf(filesOf(path, target))
  return {
    isEmpty: () => (reading.hasRemarks ? reading.damage === undefined : reading.bytesTotal === 0),
    isRepeatable: found?.isFile() === true || found?.isDirectory() === true,
    lines() {
      const files = filesOf(path, target)
      reading = readingOf(files)
      return readFiles(files, reading)
    },
    share: () => reading.bytes / Math.max(1, reading.bytesTotal),
    unreadable: () => ({ count: reading.unreadable, reason: reading.reason }),
    failures: () => reading.failures,
    skipped: () => reading.skipped,
    damage: () => reading.damage && describeDamage(reading.damage.first, reading.damage.count),
    close: () => {},
  }
}

/**
 * Wraps `printError` to track the exit code, which is 1 if readHistory() had to leave something
 * out.
 */
export function trackFailures(printError: (why: string) => void): {
  readonly printError: (why: string) => void
  code(): number
} {
  let code = 0
  return {
    printError(why) {
      code = 1
      printError(why)
    },
    code: () => code,
  }
}
