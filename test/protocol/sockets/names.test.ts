import t from 'tap'
import { freeKeyOf, isKeyOf, parseName, readAnnouncement } from '../../../protocol/sockets/names.ts'

t.test('only bind() takes a port after a name (names.md 1.1)', async (t) => {
  t.same(parseName('küche/jobs:5556', 'bind'), { name: 'küche/jobs', port: 5556 })
  t.same([parseName('a:*', 'bind').port, parseName('a', 'connect').port], [0, 0])
  t.throws(() => parseName('jobs:5556', 'connect'), /takes no port: use lyre:\/\/jobs/)
  for (const path of ['a b', '*', 'a:b', 'a:70000', 'a\n', 'ü'.repeat(101)]) {
    t.throws(() => parseName(path, 'bind'), { code: 'EINVAL' }, path)
  }
})

t.test('each socket of a node has its own key for a name (names.md 2.1)', async (t) => {
  const keys = []
  for (const _ of 'abc') keys.push(freeKeyOf('jobs', (key) => keys.includes(key)))
  t.same(keys, ['lyre/zeromq/jobs', 'lyre/zeromq/jobs:2', 'lyre/zeromq/jobs:3'])
  t.same(
    [...keys, 'lyre/zeromq/jobs2'].map((key) => isKeyOf('jobs', key)),
    [true, true, true, false],
  )
})

t.test('an announcement needs a port, and names no machine (names.md 2.2)', async (t) => {
  t.strictSame(readAnnouncement({ port: 1, type: 'PULL', host: 'x' }), { port: 1, type: 'PULL' })
  t.strictSame(readAnnouncement({ port: 1, type: '\x1b[2J' }), { port: 1 })
  for (const value of [undefined, null, 5, { port: '1' }, { port: 0 }, { port: 65_536 }]) {
    t.equal(readAnnouncement(value), undefined)
  }
})
