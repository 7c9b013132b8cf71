// `lyre log query` shows saved logs, and `lyre log import` copies them into a database.

import { UsageError } from '../../../src/index.ts'
import type { Surroundings } from '../../shared/surroundings.ts'
import { perform } from '../../shared/visit.ts'
import { Bar } from '../../terminal/bar.ts'
import { ClockDoubts } from './clock-doubts.ts'
import { LogDatabase } from './database.ts'
import { judged, recall } from './history.ts'
import { filterOf, type LogSubscriptions } from './settings.ts'
import { LogWords } from './words.ts'

/** The flags of `lyre log query`. */
interface QuerySettings extends LogSubscriptions {
  readonly json?: true
}

/** The flags of `lyre log import`. */
interface ImportSettings {
  readonly sqlite?: string
  readonly json?: true
}

/** Shows the saved records that the flags choose. It ends with 0 also if there are none, and with 1 if some cannot be read. */
export function query(
  settings: QuerySettings,
  surroundings: Surroundings,
  path: string,
): Promise<number> {
  return perform(settings, surroundings, async ({ say, tell, output, complain, warn, signal }) => {
    // On a terminal, the records themselves show the progress.
    const bar = new Bar({ shown: process.stdout.isTTY !== true })
    const words = new LogWords({ dated: true })
    const verdict = judged(complain)
    const isWanted = filterOf(settings)
    const doubts = new ClockDoubts(settings)
    for await (const lines of recall(path, { bar, complain: verdict.complain, warn, signal })) {
      for (const line of lines) {
        // Other records may name this node as a peer.
        words.nameOf(line.node)
        if (!isWanted(line)) {
          doubts.add(line)
          continue
        }
        if (settings.json) tell(line)
        else say(words.describe(line))
        const ready = output.ready()
        if (ready !== undefined) await ready
        signal.throwIfAborted()
      }
    }
    doubts.report(warn)
    return verdict.code()
  })
}

/** Adds saved records to a database, except those that it has. */
export function importLogs(
  settings: ImportSettings,
  surroundings: Surroundings,
  path: string,
): Promise<number> {
  const { sqlite } = settings
  if (sqlite === undefined) throw new UsageError('name the database: --sqlite FILE')
  return perform(settings, surroundings, async ({ say, tell, complain, warn, signal }) => {
    const database = LogDatabase.open(sqlite)
    const verdict = judged(complain)
    let [records, added] = [0, 0]
    try {
      const bar = new Bar({ shown: true })
      const options = { bar, complain: verdict.complain, warn, signal, target: sqlite }
      for await (const lines of recall(path, options)) {
        records += lines.filter(({ event }) => event === 'record').length
        added += database.add(lines)
      }
    } finally {
      database.close()
    }
    tell({ reply: 'import', records, added })
    say(`${added} of ${records} records are new in ${sqlite}`)
    return verdict.code()
  })
}
