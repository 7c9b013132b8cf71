/** What the default limit of a store deletes. */

import t from 'tap'
import { Machine } from './machine.ts'

const MIB = 2 ** 20
const photos = (count) => Array(count).fill('x'.repeat(250_000))

t.test('unread entries stay until the disk is nearly full (storage.md, section 7)', async (t) => {
  const machine = new Machine()
  const space = { freeBytes: 3_000 * MIB, totalBytes: 8_000 * MIB }
  machine.spaceOf = async () => space
  const options = { knowsReader: () => true }
  let store = await machine.open(options)
  await machine.append(...photos(190))
  t.same(store.endangered(), [])
  await machine.append(...photos(100))
  t.same([store.logs()[0].ranges, store.endangered().length], [[{ first: 1, last: 290 }], 1])

  space.freeBytes = 2_000 * MIB
  store = await machine.reopen(options)
  const [{ bytes }] = store.logs()
  await machine.append(...photos(40))
  t.ok(Math.abs(store.logs()[0].bytes - bytes) < 8 * MIB)
  t.match(machine.problems[0], { kind: 'crowded', writer: 'pi' })

  machine.read = [{ first: 1, last: 330 }]
  await machine.append('one more')
  t.ok(store.logs()[0].bytes <= 64 * MIB, 'read entries go down to the default')
})

t.test('a store that nobody has visited leaves the reserve of its disk', async (t) => {
  const machine = new Machine()
  machine.spaceOf = async () => ({ freeBytes: 2_000 * MIB, totalBytes: 8_000 * MIB })
  const store = await machine.open({ isUnvisited: () => true })
  await machine.append(...photos(300))
  t.ok(store.logs()[0].ranges[0].first > 1)
  t.match(machine.problems[0], { kind: 'crowded' })
})
