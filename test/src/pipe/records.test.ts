/** A program behind `lyre pipe` logs, appends, and shouts to a typed group. */

import t from 'tap'
import * as z from 'zod'
import { typedGroup, watchLogs } from '../../../src/index.ts'
import { MemoryLimit } from '../../../src/json-lines/memory-limit.ts'
import { openFeed } from '../../../src/libraries/feeds/index.ts'
import { readLogArguments } from '../../../src/node/log/log-arguments.ts'
import { log } from '../../../src/pipe/records.ts'
import { PipeSession } from '../../../src/pipe/session.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { startNodes } from '../../support/simulation.ts'

async function start(t) {
  const options = { name: 'pipe', state: 'pipe', log: { level: 'info' } }
  const { simulation, nodes } = await startNodes(t, options, { name: 'ada', state: 'ada' })
  nodes[0].on('warning', () => {})
  const lines = []
  const output = { replies: new MemoryLimit(1e6), write: (line) => lines.push(line) }
  const session = new PipeSession(nodes[0], output, new AbortController().signal)
  const send = async (command) => {
    await simulation.run(500)
    const outcome = session.handleLine(Buffer.from(JSON.stringify(command)))
    if (outcome !== undefined) await simulation.runUntil(outcome)
    await simulation.run(500)
    return lines.splice(0)
  }
  const write = (command) => session.handleLine(Buffer.from(JSON.stringify(command)))
  return { simulation, ada: nodes[1], send, write, session, lines }
}

t.test('a value reaches a typed group', async (t) => {
  const { ada, send } = await start(t)
  const heard = []
  typedGroup(ada, 'BELL', z.object({ door: z.string() })).subscribe(({ value }) =>
    heard.push(value),
  )
  await send({ shout: 'BELL', value: { door: 'front' } })
  t.same(heard, [{ door: 'front' }])
  t.match(await send({ shout: 'BELL' }), wholeList([{ message: /content or value/ }]))
})

t.test('an entry reaches a reader', async (t) => {
  const { simulation, ada, send } = await start(t)
  const read = []
  const feed = await simulation.runUntil(openFeed(ada, 'scans'))
  void feed.read(({ id, value }) => read.push({ id, value }))
  const [{ id }] = await send({ append: 'scans', value: { code: 7 } })
  t.same(await send({ fetched: 'scans' }), [{ reply: 'fetched', feed: 'scans' }])
  t.same(read, [{ id, value: { code: 7 } }])
})

t.test('a text is logged as it is, with its level and its fields', async (t) => {
  const records = []
  const lyre = { log: (level, ...values) => records.push(readLogArguments(level, values)) }
  log(lyre, { log: '5%% of %s', level: 'warning', fields: { shelf: 3 } }, 60)
  t.same(records, [{ level: 'warning', text: '5%% of %s', fields: { shelf: 3 } }])
})

t.test('appends do not wait for each other, and all replies keep their order', async (t) => {
  const { simulation, send, write, lines } = await start(t)
  await send({ append: 'scans', value: 1 })
  for (const value of [2, 'x'.repeat(300_000), 3])
    t.equal(write({ append: 'scans', value }), undefined)
  await simulation.runUntil(write({ problems: true }))
  const replies = [{ id: /-2$/ }, { error: Object }, { id: /-3$/ }, { reply: 'problems' }]
  t.match(lines, wholeList(replies))
})

t.test('the input ends only when its appends are saved', async (t) => {
  const { simulation, send, write, session, lines } = await start(t)
  await send({ append: 'scans', value: 1 })
  write({ append: 'scans', value: 2 })
  await simulation.runUntil(session.finish())
  t.match(lines, wholeList([{ id: /-2$/ }]))
})

async function watch(simulation, node) {
  const records = []
  watchLogs(node, { level: 'info' }).on('line', ({ record }) => {
    if (record?.event === 'text') records.push(record)
  })
  await simulation.run(2_000)
  return records
}

t.test('the names of levels in Python are understood, and numbers are refused', async (t) => {
  const { simulation, ada, send } = await start(t)
  const records = await watch(simulation, ada)
  await send({ log: 'hot', level: 'WARNING' })
  await send({ log: 'fire', level: 'CRITICAL' })
  t.match(records, wholeList([{ level: 'warning' }, { level: 'error' }]))
  t.match(await send({ log: 'fire', level: 40 }), wholeList([{ message: /level has to be/ }]))
})

t.test('a burst of records reaches a collector complete', async (t) => {
  const { simulation, ada, write, session } = await start(t)
  const records = await watch(simulation, ada)
  for (let row = 0; row < 5_000; row++) write({ log: `row ${row}` })
  await simulation.runUntil(session.finish())
  await simulation.run(1_000)
  t.equal(records.length, 5_000)
})
