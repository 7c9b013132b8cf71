/** What the default limit of a store deletes. */

import t from 'tap'
import { LOGS_MAX } from '../../../../../protocol/feeds/retention.ts'
import { batchOf, Machine, nameOf } from './machine.ts'

const MIB = 2 ** 20
const photos = (count) => Array(count).fill('x'.repeat(250_000))

t.test('unread entries stay until the disk is nearly full (storage.md, section 7)', async (t) => {
  const machine = new Machine()
  const space = { freeBytes: 3_000 * MIB, totalBytes: 8_000 * MIB }
  machine.spaceOf = async () => space
  const had = []
  const options = { knowsReader: () => true, progressOf: () => [{ finished: had, handled: had }] }
  let store = await machine.open(options)
  await machine.append(...photos(190))
  t.same(store.endangered(), [])
  await machine.append(...photos(100))
  t.same([store.logs()[0].ranges, store.endangered().length], [[{ first: 1, last: 290 }], 1])

  space.freeBytes = 2_000 * MIB
  store = await machine.reopen(options)
  const [{ bytes }] = store.logs()
  await t.rejects(machine.append('more'), { name: 'FeedFullError', message: /nearly full/ })

  had.push({ first: 1, last: 290 })
  await machine.append(...photos(40))
  t.ok(Math.abs(store.logs()[0].bytes - bytes) < 8 * MIB)
  t.match(machine.problems[0], { kind: 'crowded', writer: 'pi' })

  machine.read = [{ first: 1, last: 330 }]
  await machine.append('one more')
  t.ok(store.logs()[0].bytes <= 64 * MIB, 'read entries go down to the default')
})

t.test('a store without a reader refuses entries and copies until its disk has room', async (t) => {
  const machine = new Machine()
  const space = { freeBytes: 2_000 * MIB, totalBytes: 8_000 * MIB }
  machine.spaceOf = async () => space
  const store = await machine.open()
  await t.rejects(machine.append(...photos(300)), /knows no reader/)
  await t.rejects(machine.wait(store.keep(nameOf(1), 'barn', batchOf(1, ['a']))), /nearly full/)

  space.freeBytes = 3_000 * MIB
  await machine.append('more')
  t.same([store.logs()[0].ranges[0].first, machine.problems], [1, []])
})

for (const isVolatile of [true, false]) {
  const disk = isVolatile ? 'a RAM disk deletes' : 'a disk of unknown size keeps'
  t.test(`${disk} unread entries beyond 64 MiB`, async (t) => {
    const machine = new Machine()
    machine.isVolatile = isVolatile
    const store = await machine.open({ knowsReader: () => true })
    await machine.append(...photos(280))
    t.equal(store.logs()[0].ranges[0].first > 1, isVolatile)
  })
}

t.test('a keeper takes no further writer in place of one that is unread', async (t) => {
  const machine = new Machine()
  const store = await machine.open({ knowsReader: () => true })
  const keep = (at) => machine.wait(store.keep(nameOf(at), `w${at}`, batchOf(1, ['a'])))
  for (let at = 1; at <= LOGS_MAX; at++) await keep(at)
  await t.rejects(keep(LOGS_MAX + 1), /no room for more than 1900 writers/)

  machine.read = [{ first: 1, last: 1 }]
  await keep(LOGS_MAX + 1)
  t.same([store.logs().length, machine.problems], [LOGS_MAX, []])
})
