/** A query that reads only some saved records shows what one that reads all shows. */

import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import fc from 'fast-check'
import t from 'tap'
import { ClockMismatches } from '../../../cli/subcommands/log/clock-mismatches.ts'
import { LogFormatter } from '../../../cli/subcommands/log/log-formatter.ts'
import { selectionOf } from '../../../cli/subcommands/log/query.ts'
import { filterOf, type LogFilter } from '../../../cli/subcommands/log/settings.ts'
import { withUnknownGap } from '../../../cli/subcommands/log/unknown-gaps.ts'
import { ProgressLine } from '../../../cli/terminal/progress-line.ts'
import type { LogLine } from '../../../src/index.ts'
import { LogDatabase } from '../../../src/log-store/database.ts'
import { readHistory } from '../../../src/log-store/history-reader.ts'
import type { Selection } from '../../../src/log-store/selection.ts'
import type { Database } from '../../../src/log-store/sqlite.ts'
import { newFolder } from '../../support/folders.ts'
import { EPOCH } from '../../support/log.ts'
import { recordLine } from '../../support/log-lines.ts'

type Sqlite = { readonly DatabaseSync: new (path: string) => Database }

const sqlite = process.getBuiltinModule?.('node:sqlite') as Sqlite | undefined
const NEEDS_SQLITE = { skip: sqlite === undefined && 'this Node.js has no SQLite' }
const UUIDS = ['a', 'b', 'c'].map((digit) => digit.repeat(32))
const DAMAGES = [
  "fields = '{'",
  "fields = '[]'",
  "text = x'00'",
  "sent = 'soon'",
  'offset_ms = 0.5',
  "peer = x'00'",
  "name = printf('%.5000c', 'n')",
  'version = 1',
]

/** Mostly `usual`. */
function rarely<Value>(usual: Value, ...others: Value[]): fc.Arbitrary<Value> {
  return fc.oneof(
    { weight: 20, arbitrary: fc.constant(usual) },
    { weight: 1, arbitrary: fc.constantFrom(...others) },
  )
}

const STEP = fc.record({
  uuid: fc.constantFrom(...UUIDS),
  level: fc.constantFrom('error', 'info'),
  kind: rarely('text', 'gap', 'restart', 'start', 'warning', 'new run'),
  name: rarely('pump', ''),
  lostCount: rarely(0, 1, 3),
  earlierMs: rarely(0, 1, 7, 40),
  offsetMs: rarely(0, 70_000, -60_000, 100),
  copy: rarely('none', 'again', 'late'),
  peer: fc.constantFrom(...UUIDS),
})
type Step = typeof STEP extends fc.Arbitrary<infer Value> ? Value : never

const TIME = fc.option(fc.integer({ min: EPOCH + 1, max: EPOCH + 80 }), { nil: undefined })
const STEPS = fc.array(STEP, { minLength: 20, maxLength: 160, size: 'max' })
const FILTER = fc.tuple(TIME, TIME, fc.constantFrom('error', 'debug')).map(
  ([since, until, level]): LogFilter => ({
    level,
    ...(since && { since }),
    ...(until && until > (since ?? 0) && { until }),
  }),
)

function linesOf(steps: readonly Step[]): LogLine[] {
  const epochs = new Map<string, number>()
  const sequences = new Map<string, number>()
  const lines = steps.map(
    ({ uuid, level, kind, name, lostCount, earlierMs, offsetMs, peer }, index): LogLine => {
      if (kind === 'new run') epochs.set(uuid, EPOCH + index)
      const epoch = epochs.get(uuid) ?? EPOCH
      const track = `${uuid} ${epoch} ${level}`
      const sequence = (sequences.get(track) ?? 0) + 1 + lostCount
      sequences.set(track, sequence)

      const time = EPOCH + (index >> 1) - earlierMs
      const isRenamed = uuid === UUIDS[2] && index % 50 === 49
      const node = {
        uuid,
        name: isRenamed ? 'valve' : name,
        address: '127.0.0.1',
        ...(uuid === UUIDS[0] && { stableId: 'one' }),
      }
      if (kind === 'restart') return { event: kind, time, node, epoch }
      if (kind === 'gap') return { event: kind, time, node, level, epoch, sequence, count: 2 }
      const event = kind === 'new run' ? 'text' : kind
      const fields = { stableId: 'one', cutRun: 1 }
      return recordLine(sequence, { level, event, epoch, peer, fields }, { time, node, offsetMs })
    },
  )
  const linesWith = (...copies: string[]) =>
    lines.filter((_, at) => copies.includes(`${steps[at]?.copy}`))
  return [...linesWith('none', 'again'), ...linesWith('again', 'late')]
}

function write(path: string, lines: readonly LogLine[]): void {
  writeFileSync(path, lines.map((line) => `${JSON.stringify(line)}\n`).join(''))
}

function save(path: string, lines: readonly LogLine[]): void {
  const database = LogDatabase.open(path)
  database.add(lines)
  database.close()
}

/** What `lyre log show` prints, and how many lines it has read for that. */
async function show(path: string, filter: LogFilter, selection?: Selection) {
  const printed: string[] = []
  const print = (text: string) => void printed.push(text)
  const formatter = new LogFormatter()
  const mismatches = new ClockMismatches(filter)
  const isWanted = filterOf(filter)
  const bar = new ProgressLine({ shown: false })
  const { signal } = new AbortController()

  let readCount = 0
  const options = { signal, bar, printError: print, warn: print, selection }
  for await (const lines of readHistory(path, options)) {
    readCount += lines.length
    for (const line of lines.flatMap(withUnknownGap)) {
      formatter.nameOf(line.node)
      if (isWanted(line)) printed.push(formatter.describe(line), JSON.stringify(line))
      else mismatches.add(line)
    }
  }
  mismatches.report(print)
  return { printed, readCount }
}

t.test(
  'in a database, a selection changes no record, gap, restart, name or warning',
  NEEDS_SQLITE,
  async (t) => {
    const folder = newFolder(t)
    let count = 0
    const property = fc.asyncProperty(
      STEPS,
      fc.array(fc.tuple(fc.nat(160), fc.constantFrom(...DAMAGES)), { maxLength: 3 }),
      FILTER,
      async (steps, damages, filter) => {
        const path = join(folder, `${count++}.db`)
        save(path, linesOf(steps))
        const database = new (sqlite as Sqlite).DatabaseSync(path)
        for (const [id, damage] of damages)
          database.exec(`UPDATE records SET ${damage} WHERE id = ${id}`)
        database.close()

        const some = await show(path, filter, selectionOf(filter))
        assert.deepEqual(some.printed, (await show(path, filter)).printed)
      },
    )
    await t.resolves(fc.assert(property))
  },
)

t.test('in a file, a selection changes no record, gap, restart, name or warning', async (t) => {
  const path = join(newFolder(t), 'logs.ndjson')
  const property = fc.asyncProperty(STEPS, FILTER, async (steps, filter) => {
    write(path, linesOf(steps))
    const some = await show(path, filter, selectionOf(filter))
    assert.deepEqual(some.printed, (await show(path, filter)).printed)
  })
  await t.resolves(fc.assert(property))
})

t.test('a file is read again if the query needs much of it', async (t) => {
  const path = join(newFolder(t), 'logs.ndjson')
  const text = 'x'.repeat(100_000)
  write(
    path,
    Array.from({ length: 100 }, (_, index) => recordLine(index + 1, { text })),
  )
  const filter = { since: EPOCH + 5 }
  t.equal((await show(path, filter, selectionOf(filter))).readCount, 100)
})

for (const [store, fill, options] of [
  ['file', write, {}],
  ['database', save, NEEDS_SQLITE],
] as const)
  t.test(
    `a query passes over the hidden records of a long run in a ${store}`,
    options,
    async (t) => {
      const path = join(newFolder(t), 'logs')
      const lines = Array.from({ length: 20_000 }, (_, index) => recordLine(index + 1))
      fill(path, lines)
      const filter = { since: EPOCH + 19_999 }
      const { printed, readCount } = await show(path, filter, selectionOf(filter))
      t.same(printed, (await show(path, filter)).printed)
      t.ok(readCount < 10)
    },
  )
