/** What `lyre log show` costs if it shows a small part of many records. */

import { closeSync, mkdirSync, openSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import type { LogLine } from 'lyre'
import { usOfProgram } from './commands.ts'
import type { Door } from './door.ts'

const RECORDS = 500_000
const NODES = 20
const BATCH = 10_000
const START_MS = Date.UTC(2026, 0, 1)
const STEP_MS = 100
/** The last hundredth of the records. */
const SINCE_MS = START_MS + 0.99 * RECORDS * STEP_MS
const SINCE = ['--since', new Date(SINCE_MS).toISOString()]
const HAS_SQLITE = process.getBuiltinModule?.('node:sqlite') !== undefined

const SELECT = `const { DatabaseSync } = require('node:sqlite')
const [, path, condition] = process.argv
const sql = 'SELECT * FROM records WHERE ' + condition + ' ORDER BY time, id'
for (const row of new DatabaseSync(path).prepare(sql).all()) console.log(JSON.stringify(row))`
const PARSE = `const input = require('node:fs').createReadStream(process.argv[1])
require('node:readline').createInterface({ input }).on('line', JSON.parse)`

/** Writes records of which a hundredth are errors, and one in 10,000 is lost. */
function writeLog(folder: string, celsius: number): string {
  mkdirSync(folder)
  const path = join(folder, '00000001-20260101T000000Z.ndjson')
  const file = openSync(path, 'w')
  const sequences = new Map<string, number>()

  const lineAt = (index: number): LogLine => {
    const time = START_MS + index * STEP_MS
    const name = `sensor-${index % NODES}`
    const uuid = `${index % NODES}`.padEnd(2, 'a').padEnd(32, 'b')
    const level = index % 101 === 0 ? 'error' : 'info'
    const sequence = (sequences.get(name + level) ?? 0) + (index % 10_007 === 0 ? 2 : 1)
    sequences.set(name + level, sequence)
    const head = { version: 2, level, event: 'text', time, epoch: START_MS, sequence } as const
    const record = { ...head, text: 'a reading', fields: { room: 'cellar', celsius } }
    const node = { uuid, name, address: '127.0.0.1' }
    return { event: 'record', time, offsetMs: 0, node, record }
  }

  for (let first = 0; first < RECORDS; first += BATCH) {
    const lines = Array.from({ length: BATCH }, (_, at) => JSON.stringify(lineAt(first + at)))
    writeSync(file, `${lines.join('\n')}\n`)
  }
  closeSync(file)
  return path
}

function databaseDoorOf(flags: readonly string[], condition: string): Door {
  return {
    name: `lyre log show ${flags[0]}, a database`,
    baseline: 'a query with node:sqlite',
    async measure({ build, folder, isBaseline }) {
      const log = [join(build.dist, 'src/cli/main.js'), 'log']
      const database = join(folder, 'logs.db')
      const file = writeLog(join(folder, 'logs'), 18.5)
      await usOfProgram(folder, [...log, 'import', file, '--sqlite', database])
      const select = ['--no-warnings', '--eval', SELECT, database, condition]
      return usOfProgram(folder, isBaseline ? select : [...log, 'show', database, ...flags])
    },
  }
}

function folderDoorOf(about: string, celsius: number): Door {
  return {
    name: `lyre log show --since, ${about}`,
    baseline: 'parsing each line',
    measure({ build, folder, isBaseline }) {
      const logs = join(folder, 'logs')
      const file = writeLog(logs, celsius)
      const show = [join(build.dist, 'src/cli/main.js'), 'log', 'show', logs, ...SINCE]
      return usOfProgram(folder, isBaseline ? ['--eval', PARSE, file] : show)
    },
  }
}

const DATABASES = [
  databaseDoorOf(SINCE, `time >= ${SINCE_MS}`),
  databaseDoorOf(['--level', 'error'], "level = 'error'"),
]

export const SAVED_LOGS: readonly Door[] = [
  ...(HAS_SQLITE ? DATABASES : []),
  folderDoorOf('a folder', 18.5),
  folderDoorOf('long decimals', 0.1 + 0.2),
]
