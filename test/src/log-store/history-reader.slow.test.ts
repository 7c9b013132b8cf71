/** Histories that do not fit into memory. */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { ProgressLine } from '../../../cli/terminal/progress-line.ts'
import type { LogLine } from '../../../src/index.ts'
import { readHistory } from '../../../src/log-store/history-reader.ts'
import { ended, startCommand } from '../../support/command.ts'
import { newFolder } from '../../support/folders.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { gapLine, recordLine } from '../../support/log-lines.ts'
import { recalled } from '../../support/recall.ts'

const bar = new ProgressLine({ shown: false })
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
  const printError = () => t.fail('nothing is wrong')
  let next = 1
  let most = 0
  for await (const some of readHistory(folder, { signal, bar, printError })) {
    most = Math.max(most, some.length)
    for (const line of some) if (plain(line) !== String(next++)) t.fail(plain(line))
  }
  t.equal(next, count + 1)
  t.ok(most < count / 2, `${most} at a time`)
})

t.test('records that were saved hours late are not lost, and are no restart', async (t) => {
  const next = Array.from({ length: 70_000 }, (_, index) => recordLine(index + 10, { epoch: 9 }))
  const late = [recordLine(2), recordLine(4)]
  const all = await recalled(t, [recordLine(1), recordLine(3), gapLine(4, 2), ...next, ...late])
  t.match(
    all.filter(({ event }) => event !== 'record'),
    wholeList([
      { event: 'gap', sequence: 5, count: 1 },
      { event: 'restart', epoch: 9 },
    ]),
  )
  t.equal(all.length, next.length + 6)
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

  for (const [subcommand, count, lineOf] of [
    ['log', 10_000, (number: number) => recordLine(number, { fields })],
    ['trace', 120_000, (time: number) => ({ time, ...message, sequence: time % 65_536 })],
  ] as const) {
    const file = join(folder, subcommand)
    writeFileSync(
      file,
      Array.from({ length: count }, (_, index) => JSON.stringify(lineOf(index + 1))).join('\n'),
    )
    const args = [subcommand, 'show', file, '--group', 'NONE']
    const command = startCommand(t, args, ['--max-old-space-size=128'])
    t.match(await ended(command), { code: 0, errors: /^$/ }, subcommand)
  }
})

t.test('last words that were saved much later are shown in their place', async (t) => {
  const chatter = Array.from({ length: 70_000 }, (_, index) => recordLine(index + 10))
  const words = recordLine(1, { level: 'error', text: 'last words' })
  const all = await recalled(t, [...chatter, words, ...chatter.slice(0, 9)])
  t.same([all.map(plain).indexOf('last words'), all.length], [0, chatter.length + 1])
})

t.test('a notice counts the records that came too late to be sorted', async (t) => {
  const lines = Array.from({ length: 100_000 }, (_, index) => recordLine(100_000 - index))
  const file = join(newFolder(t), 'logs')
  writeFileSync(file, lines.map((line) => `${JSON.stringify(line)}\n`).join(''))
  const { signal } = new AbortController()
  const said: string[] = []
  const warn = (text: string) => void said.push(text)
  let count = 0
  for await (const some of readHistory(file, { signal, bar, printError: warn, warn }))
    count += some.length
  t.equal(count, lines.length)
  t.match(said, wholeList([/^\d+ records are not in the order of their time/]))
})

t.test('stats joins 60,000 runs of a job with a state folder, in a small heap', async (t) => {
  const count = 60_000
  const lines = Array.from({ length: count }, (_, index) => {
    const uuid = index.toString(16).padStart(32, '0')
    const node = { uuid, stableId: 'a'.repeat(32), name: 'cron', address: '127.0.0.1' }
    return `${JSON.stringify(recordLine(1, {}, { node, time: 60_000 * index }))}\n`
  })
  const file = join(newFolder(t), 'cron.ndjson')
  writeFileSync(file, lines.join(''))
  const stats = startCommand(t, ['log', 'stats', file, '--json'], ['--max-old-space-size=256'])
  const { nodes } = JSON.parse((await ended(stats)).text)
  t.match(nodes, { length: 1, 0: { id: '0'.repeat(32), records: count, restarts: count - 1 } })
})
