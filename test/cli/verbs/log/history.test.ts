/** Saved records as one history: in order, each once, with gaps. */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import fc from 'fast-check'
import t from 'tap'
import { Bar } from '../../../../cli/terminal/bar.ts'
import { recall } from '../../../../cli/verbs/log/history.ts'
import type { LogLine } from '../../../../src/index.ts'
import { newFolder } from '../../../support/folders.ts'
import { EPOCH, PEER } from '../../../support/log.ts'
import { recordLine } from '../../../support/log-lines.ts'
import { recalled } from '../../../support/recall.ts'

const bar = new Bar({ shown: false })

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

t.test('a changed clock estimate keeps the order within a node', async (t) => {
  const lines = [recordLine(1), recordLine(2, {}, { time: EPOCH - 50 }), recordLine(3)]
  const all = await recalled(t, lines)
  t.same(all.map(plain), ['1', '2', '3'])
  t.same(
    all.map(({ time }) => time - EPOCH),
    [1, 1, 3],
  )
})

t.test('saved gaps are replaced by gaps in what was saved', async (t) => {
  const { node } = recordLine(1)
  const gap: LogLine = { event: 'gap', time: EPOCH, node, level: 'info', sequence: 2, count: 1 }
  t.same((await recalled(t, [recordLine(1), gap, recordLine(3), recordLine(2)])).map(plain), [
    ...['1', '2', '3'],
  ])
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
  t.match(complaints, [/has lines that are not log records: 1$/])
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
  const complain = (why: string) => complaints.push(why)
  for await (const _ of recall(file, { signal, bar, complain }));
  t.match(complaints, [/not log records: 2, the first because this line is not UTF-8$/])
})

t.test('a file without a record causes an error with the reason', async (t) => {
  const folder = newFolder(t)
  const file = join(folder, 'it.ndjson')
  const { signal } = new AbortController()
  const read = async () => {
    for await (const _ of recall(file, { signal, bar, complain: () => {} }));
  }
  const record = JSON.stringify(recordLine(1), undefined, 2)
  for (const [text, message] of [
    ['', /it\.ndjson is empty/],
    ['\n\n', /is not a log/],
    ['hello', /is not a log/],
    ['Date;Text\n1;2\n', /is not a log/],
    [record, /is not a log: .* with jq, use -c/],
    ['PK\x03\x04', /it\.ndjson is a ZIP archive/],
  ] as const) {
    writeFileSync(file, text)
    await t.rejects(read(), { message }, text)
  }
})
