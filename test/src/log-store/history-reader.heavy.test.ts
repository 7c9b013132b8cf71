/** Saved records as one history: in order, each once, with gaps. */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import fc from 'fast-check'
import t from 'tap'
import { ProgressLine } from '../../../cli/terminal/progress-line.ts'
import type { LogLine } from '../../../src/index.ts'
import { readHistory } from '../../../src/log-store/history-reader.ts'
import { newFolder } from '../../support/folders.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { EPOCH, PEER } from '../../support/log.ts'
import { gapLine, recordLine } from '../../support/log-lines.ts'
import { recalled } from '../../support/recall.ts'

const bar = new ProgressLine({ shown: false })

/** A line as text: `1`, `gap 2+3`, `restart`. */
function plain(line: LogLine): string {
  if (line.event === 'record') return line.record.text
  return line.event === 'gap'
    ? `gap ${line.sequence}+${line.count}`
    : `restart ${line.epoch - EPOCH}`
}

t.test('records of several nodes are in order of time', async (t) => {
  const other = { node: { uuid: PEER.uuid, name: 'cellar', address: '127.0.0.1' } }
  const lines = [
    recordLine(1),
    recordLine(2),
    recordLine(3),
    recordLine(1, { text: 'a' }, { ...other, time: EPOCH + 1 }),
    recordLine(2, { text: 'b' }, { ...other, time: EPOCH + 2 }),
  ]
  t.same((await recalled(t, lines)).map(plain), ['1', 'a', '2', 'b', '3'])
})

t.test('a record that was saved twice is shown once', async (t) => {
  const lines = [1, 2, 3, 1, 2, 3, 4].map((sequence) => recordLine(sequence))
  t.same((await recalled(t, lines)).map(plain), ['1', '2', '3', '4'])
})

t.test('gaps are shown in their place, without records that came late', async (t) => {
  const lines = [1, 3, 2, 7, 9].map((sequence) => recordLine(sequence))
  t.same((await recalled(t, lines)).map(plain), ['1', '2', '3', 'gap 4+3', '7', 'gap 8+1', '9'])
})

t.test('each level and each start of a node has its own sequence', async (t) => {
  const lines = [
    recordLine(5),
    recordLine(1, { level: 'error', text: 'e1' }, { time: EPOCH + 6 }),
    recordLine(3, { level: 'error', text: 'e3' }, { time: EPOCH + 7 }),
    recordLine(1, { epoch: EPOCH + 8, text: 'new' }, { time: EPOCH + 8 }),
    recordLine(6, {}, { time: EPOCH + 9 }),
  ]
  const wanted = ['5', 'e1', 'gap 2+1', 'e3', 'restart 8', 'new', '6']
  t.same((await recalled(t, lines)).map(plain), wanted)
})

t.test('a changed clock estimate keeps the order within a node, and the saved times', async (t) => {
  const lines = [recordLine(1), recordLine(2, {}, { time: EPOCH - 50 }), recordLine(3)]
  const all = await recalled(t, lines)
  t.same(all.map(plain), ['1', '2', '3'])
  t.same(
    all.map(({ time }) => time - EPOCH),
    [1, -50, 3],
  )
})

t.test('saved gaps are replaced by gaps in what was saved', async (t) => {
  const { node } = recordLine(1)
  const gap: LogLine = { event: 'gap', time: EPOCH, node, level: 'info', sequence: 2, count: 1 }
  t.same((await recalled(t, [recordLine(1), gap, recordLine(3), recordLine(2)])).map(plain), [
    ...['1', '2', '3'],
  ])
})

t.test('a clock that was set back changes no time, and makes no gap', async (t) => {
  const lines = [1, 2, 3, 4].map((sequence) =>
    recordLine(sequence, {}, { time: EPOCH + sequence - (sequence > 2 ? 86_400_000 : 0) }),
  )
  t.strictSame(await recalled(t, lines), [...lines.slice(2), ...lines.slice(0, 2)])
})

t.test('gaps before the first record and after the last one are shown once', async (t) => {
  const lines = [gapLine(1, 30), recordLine(31), gapLine(32, 2)]
  const again = [gapLine(1, 31), recordLine(5), ...lines]
  const wanted = ['gap 1+4', 'gap 6+25', '5', '31', 'gap 32+2']
  t.same((await recalled(t, [...lines, ...again])).map(plain), wanted)
})

t.test('exactly the numbers that are known to exist and have no record are lost', async (t) => {
  const number = fc.integer({ min: 1, max: 40 })
  const line = fc.oneof(
    fc.tuple(number, number).map(([sequence, at]) => recordLine(sequence, {}, { time: at * 700 })),
    fc.tuple(number, fc.integer({ min: 1, max: 9 })).map(([from, count]) => gapLine(from, count)),
  )
  const named = (lines: readonly LogLine[]) =>
    lines.flatMap((gap) =>
      gap.event === 'gap' ? Array.from({ length: gap.count }, (_, at) => gap.sequence + at) : [],
    )
  await fc.assert(
    fc.asyncProperty(fc.array(line, { minLength: 1, maxLength: 20 }), async (lines) => {
      const saved = lines.flatMap((each) => (each.event === 'record' ? [each.record.sequence] : []))
      const isBetween = (at: number) => at > Math.min(...saved) && at < Math.max(...saved)
      const wanted = named([gapLine(1, 50)]).filter(
        (at) => !saved.includes(at) && (isBetween(at) || named(lines).includes(at)),
      )
      const lost = named(await recalled(t, lines)).sort((one, other) => one - other)
      t.same(lost, wanted)
    }),
    { numRuns: 50 },
  )
})

t.test('a restart between two uuids with one stable id is shown once', async (t) => {
  const [old, next] = ['1', '2'].map((digit) => ({ ...recordLine(1).node, uuid: digit.repeat(32) }))
  const [one, other] = [old, next].map((node) => ({ ...node, stableId: 'pi' }))
  const restart = { event: 'restart', time: EPOCH + 9, node: other, epoch: EPOCH + 9 } as const
  const start = { event: 'start', fields: { stableId: 'pi' } }
  const last = recordLine(1, { text: 'last' }, { node: one })
  const first = recordLine(10, { epoch: EPOCH + 9 }, { node: other })
  const released = [
    recordLine(1, { ...start, text: 'last' }, { node: old }),
    recordLine(10, { ...start, epoch: EPOCH + 9 }, { node: next }),
  ]
  for (const [lines, wanted] of [
    [[last, first], 'last,restart 9,10'],
    [released, 'last,restart 9,10'],
    [[restart, first, last, restart, first], 'last,restart 9,10'],
    [[last, restart], 'last,restart 9'],
    [[restart, first], 'restart 9,10'],
    [[{ ...last, time: EPOCH + 86_400_000 }, restart, first], 'restart 9,10,last'],
  ] as const) {
    t.equal((await recalled(t, lines)).map(plain).join(), wanted)
  }
})

t.test('records of version 1 are shown as they are', async (t) => {
  const node = { hash: 0x1234, name: '', address: '127.0.0.1' }
  const { epoch: _, sequence: __, ...record } = recordLine(1).record
  const line: LogLine = { ...recordLine(1), node, record: { ...record, version: 1, peer: 7 } }
  t.strictSame(await recalled(t, [line, line]), [line, line])
})

t.test('records saved in any order are shown once and in order', async (t) => {
  const some = fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1, maxLength: 80 })
  await fc.assert(
    fc.asyncProperty(some, async (sequences) => {
      const all = await recalled(
        t,
        sequences.map((sequence) => recordLine(sequence)),
      )
      const came = [...new Set(sequences)].sort((one, other) => one - other)
      const records = all.filter(({ event }) => event === 'record').map(plain)
      const lost = all.reduce((sum, line) => sum + (line.event === 'gap' ? line.count : 0), 0)
      t.same(records, came.map(String))
      t.equal(lost, (came.at(-1) ?? 0) - (came[0] ?? 0) + 1 - came.length)
    }),
    { numRuns: 50 },
  )
})

t.test('unreadable lines are reported at the end', async (t) => {
  const complaints: string[] = []
  await recalled(t, [{ ...recordLine(1), time: 1.5 }, recordLine(2)], complaints)
  t.match(complaints, wholeList([/has lines that are not log records: 1$/]))
})

t.test('a line in another encoding is reported', async (t) => {
  const file = join(newFolder(t), 'it.ndjson')
  const lines = [1, 2, 3].map((sequence) => JSON.stringify(recordLine(sequence, { text: 'ä' })))
  writeFileSync(
    file,
    Buffer.concat([Buffer.from(`${lines[0]}\n`), Buffer.from(lines.join('\n'), 'latin1')]),
  )
  const complaints: string[] = []
  const { signal } = new AbortController()
  const printError = (why: string) => complaints.push(why)
  for await (const _ of readHistory(file, { signal, bar, printError }));
  t.match(
    complaints,
    wholeList([/not log records: 2, the first because this line is not UTF-8: save it as UTF-8$/]),
  )
})

t.test('a file without a record causes an error with the reason', async (t) => {
  const folder = newFolder(t)
  const file = join(folder, 'it.ndjson')
  const { signal } = new AbortController()
  const read = async () => {
    for await (const _ of readHistory(file, { signal, bar, printError: () => {} }));
  }
  const record = JSON.stringify(recordLine(1), undefined, 2)
  for (const [text, message] of [
    ['', /it\.ndjson is empty/],
    ['\n\n', /is not a log/],
    ['hello', /is not a log/],
    ['Date;Text\n1;2\n', /is not a log/],
    [record, /is not a log: .* with jq, use -c/],
    ['PK\x03\x04', /it\.ndjson is not a log/],
  ] as const) {
    writeFileSync(file, text)
    await t.rejects(read(), { message }, text)
  }
})
