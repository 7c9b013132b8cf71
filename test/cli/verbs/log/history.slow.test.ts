/** Histories that do not fit into memory. */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { Bar } from '../../../../cli/terminal/bar.ts'
import { recall } from '../../../../cli/verbs/log/history.ts'
import type { LogLine } from '../../../../src/index.ts'
import { ended, startCommand } from '../../../support/command.ts'
import { newFolder } from '../../../support/folders.ts'
import { recordLine } from '../../../support/log-lines.ts'
import { recalled } from '../../../support/recall.ts'

const bar = new Bar({ shown: false })
/** The text of a record. */
const plain = (line: LogLine) => (line.event === 'record' ? line.record.text : line.event)

t.test('a long history is read in small parts', async (t) => {
  const count = 100_000
  const lines = Array.from({ length: count }, (_, index) => recordLine(index + 1))
  // Some records came late.
  for (let index = 0; index < count; index += 5_000) {
    lines.splice(index + 2_000, 0, ...lines.splice(index, 1_000))
  }
  const folder = newFolder(t)
  const text = lines.map((line) => `${JSON.stringify(line)}\n`).join('')
  writeFileSync(join(folder, '00000001-20231114T221320Z.ndjson'), text)
  const { signal } = new AbortController()
  const complain = () => t.fail('nothing is wrong')
  let [next, most] = [1, 0]
  for await (const some of recall(folder, { signal, bar, complain })) {
    most = Math.max(most, some.length)
    for (const line of some) if (plain(line) !== String(next++)) t.fail(plain(line))
  }
  t.equal(next, count + 1)
  t.ok(most < count / 2, `${most} at a time`)
})

t.test('a late record is shown even if its gap was forgotten', async (t) => {
  const count = 65_540
  const odd = Array.from({ length: count }, (_, index) => recordLine(2 * index + 1))
  const forwards = await recalled(t, [...odd, recordLine(2), recordLine(2 * count - 2)])
  const seen = (lines: readonly LogLine[], sequence: number) =>
    lines.filter((line) => plain(line) === String(sequence)).length
  t.equal(seen(forwards, 2), 1)
  t.equal(seen(forwards, 2 * count - 2), 1)
  odd.reverse()
  const late = [2, 2, 2 * count - 2, 2 * count - 2].map((sequence) => recordLine(sequence))
  const backwards = await recalled(t, [...odd, ...late])
  t.equal(seen(backwards, 2), 2, 'nobody knows that it came before')
  t.equal(seen(backwards, 2 * count - 2), 1)
})

t.test('large records and long captures are read with a small heap', async (t) => {
  const folder = newFolder(t)
  const [node, peer] = ['a', 'b'].map((digit) => digit.repeat(32))
  const fields = { list: Array.from({ length: 250 }, () => ({})) }
  const content = ['x'.repeat(1_000)]
  const message = {
    node,
    peer,
    connection: 1,
    type: 'message',
    direction: 'out',
    command: 'whisper',
    bytes: 9,
    frames: [9],
    content,
  }
  for (const [verb, count, lineOf] of [
    ['log', 10_000, (number: number) => recordLine(number, { fields })],
    ['trace', 120_000, (time: number) => ({ time, ...message, sequence: time % 65_536 })],
  ] as const) {
    const file = join(folder, verb)
    writeFileSync(
      file,
      Array.from({ length: count }, (_, index) => JSON.stringify(lineOf(index + 1))).join('\n'),
    )
    const args = [verb, 'show', file, '--group', 'NONE']
    const command = startCommand(t, args, ['--max-old-space-size=128'])
    t.match(await ended(command), { code: 0, errors: /^$/ }, verb)
  }
})
