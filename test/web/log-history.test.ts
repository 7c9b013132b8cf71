/**
 * The history of the log at the server, the list that a tab makes of it, and the fields of a row.
 */

import t from 'tap'
import { LogList } from '../../web/page/log/log-list.ts'
import { LogHistory } from '../../web/server/log/log-history.ts'
import { rowOf } from '../../web/server/log/log-rows.ts'
import type { LogQuery, LogRow } from '../../web/shared/log.ts'
import { partsOf, summaryOf } from '../../web/shared/log-fields.ts'
import { recordLine } from '../support/log-lines.ts'

const ALL = { level: 'info', search: '' } as const
const ROW = { node: 'ada', address: '', level: 'info', event: 'text', text: '', fields: '' }

function start() {
  const history = new LogHistory()
  let lastId = 0
  const add = (row: Partial<LogRow> = {}, count = 1) => {
    for (let index = 0; index < count; index++)
      history.add({ ...ROW, id: ++lastId, at: lastId, ...row })
  }
  const find = (query: Partial<LogQuery> = {}) => ({
    ...history.find({ ...ALL, ...query }),
    lastId,
  })
  const texts = (query: Partial<LogQuery>) => find(query).rows.map(({ text }) => text)
  const list = new LogList(ALL)
  const refresh = (id = 'first') => list.take({ ...find(list.next), history: id }, list.next)
  const times = () => list.rows.map(({ at }) => at)
  return { add, find, texts, list, refresh, times }
}

const range = (from, to) => Array.from({ length: to - from + 1 }, (_, index) => from + index)

t.test('a search finds the level and the fields as a row shows them', async (t) => {
  const { add, texts } = start()
  const error = { message: 'jam', code: 'E7' }
  add({ text: 'dry', level: 'warning', fields: JSON.stringify({ bed: 3, error }) })
  add({ text: 'wet', fields: JSON.stringify({ bed: 4, depth: 3 }) })
  for (const search of ['bed=3', 'error=jam', 'error.code', 'warning'])
    t.strictSame(texts({ search }), ['dry'], search)
})

t.test('chatter pushes out neither an error nor another node, and the cut is told', async (t) => {
  const { add, find, texts } = start()
  add({ level: 'error', text: 'dry' })
  add({ node: 'bob', text: 'quiet' })
  add({ text: 'x'.repeat(1_000) }, 30_000)
  const { counts, cutAt } = find({ node: 'ada' })
  t.ok(counts.info > 10_000 && counts.info < 12_000, `${counts.info} rows`)
  t.equal(cutAt, 30_002 - counts.info)
  t.same(texts({ level: 'error' }), ['dry'])
  t.same(texts({ node: 'bob' }), ['quiet'])
  t.same([find({ level: 'error' }).cutAt, find({ node: 'bob' }).cutAt], [undefined, undefined])
})

t.test('of more than 1,000 nodes, the one that was quiet for longest goes', async (t) => {
  const { add, find } = start()
  for (const index of range(1, 1_001)) add({ node: `job-${index}` })
  t.match(find(), { nodes: { 0: 'job-2', length: 1_000 }, cutAt: 1 })
})

t.test(
  'a search finds all its words in texts, fields and names of the whole history',
  async (t) => {
    const { add, texts } = start()
    add({ text: 'Pump (2) is dry', fields: JSON.stringify({ path: 'C:\\beds' }) })
    add({ text: 'pump runs', event: 'crash' })
    add({}, 1_000)
    t.same(texts({ search: 'pump' }), ['Pump (2) is dry', 'pump runs'])
    t.same(texts({ search: ' (2 c:\\beds ADA' }), ['Pump (2) is dry'])
    t.same(texts({ search: 'crash' }), ['pump runs'])
    t.same(texts({ search: '.*' }), [])
  },
)

t.test('a reply has fewer rows if they are large', async (t) => {
  const { add, find } = start()
  add({ text: 'x'.repeat(16_000) }, 20)
  t.match(find(), { rows: { length: 9, 8: { id: 20 } }, hasEarlier: true })
})

t.test('a list sorts late rows in, and has no holes after a flood', async (t) => {
  const { add, list, refresh, times } = start()
  add({ at: 5 })
  refresh()
  add({ node: 'bob', at: 1 })
  refresh()
  t.same([times(), list.hasEarlier], [[1, 5], false])
  add({ text: 'x'.repeat(16_000) }, 98)
  refresh()
  add({ node: 'bob', at: 2 })
  refresh()
  t.same([times(), list.hasEarlier], [range(92, 100), true])
})

t.test('a held list takes only earlier rows, until it follows again', async (t) => {
  const { add, find, list, refresh, times } = start()
  add({}, 300)
  refresh()
  list.isHeld = true
  list.takeEarlier(find(list.earlier))
  refresh()
  t.match(list, { hasEarlier: false, hasLater: false })
  add()
  refresh()
  t.same([times(), list.hasLater], [range(1, 300), true])
  list.release()
  refresh()
  t.same(times(), range(102, 301))
})

t.test('a list begins again when the server has a new history', async (t) => {
  const { add, refresh, times } = start()
  add()
  refresh()
  add()
  refresh('second')
  refresh('second')
  t.same(times(), [1, 2])
})

t.test('an error shows its stack and its causes apart from the other fields', async (t) => {
  const cause = { message: 'no water', code: 'EDRY' }
  const error = { name: 'Error', message: 'jam', stack: 'Error: jam\n    at pump', cause }
  const json = JSON.stringify({ bed: 3, error })
  t.same(partsOf(json), {
    values: [
      ['bed', '3'],
      ['error.cause.code', 'EDRY'],
    ],
    stacks: ['Error: jam\n    at pump', 'Caused by Error: no water'],
  })
  t.equal(summaryOf(json, 'failed'), 'bed=3  error=jam')
  t.equal(summaryOf(json, 'uncaught exception: jam'), 'bed=3')
})

t.test('a row has the words of coloured output, without its escape sequences', async (t) => {
  const line = recordLine(1, { text: '\x1b[31mERROR\x1b[0m disk', fields: { why: '\x1b[1mfull' } })
  const row = rowOf(line, { at: 0, id: 1 }, () => undefined)
  t.has(row, { text: 'ERROR disk', fields: '{"why":"full"}' })
})
