/** The limits of a store, its small disks, and the files that it misses. */

import t from 'tap'
import { countOf } from '../../../../../protocol/feeds/ranges.ts'
import { wholeList } from '../../../../support/list-patterns.ts'
import { batchOf, entryOf, Machine, nameOf } from './machine.ts'

const texts = (count, bytes) => Array.from({ length: count }, (_, at) => `${at + 1}`.padEnd(bytes))
const countIn = (pi) => countOf(pi.store.logs().flatMap(({ ranges }) => ranges))
const kindsOf = (pi) => [...new Set(pi.problems.map(({ kind }) => kind))]

t.test('limits hold until others are given, also after damage (storage.md 8.1)', async (t) => {
  const pi = new Machine()
  await pi.open({ bytesMax: 65_536, keepMs: 10_000 })
  await pi.reopen({ bytesMax: 2 ** 30 })
  await pi.append('old')
  pi.flip(
    pi.disk.paths().find((path) => path.includes('settings-')),
    20,
  )
  t.equal((await pi.reopen()).bytesMax, 2 ** 30)
  await pi.simulation.run(20_000)
  t.equal(countIn(pi), 0)
  await pi.append('young')
  await pi.reopen({ keepMs: Number.POSITIVE_INFINITY })
  await pi.reopen()
  await pi.simulation.run(20_000)
  t.equal(countIn(pi), 1)
})

t.test('limits that a read-only disk refuses are saved later', async (t) => {
  const pi = new Machine()
  pi.disk.isReadOnly = true
  await pi.open({ bytesMax: 65_536 })
  pi.disk.isReadOnly = false
  await pi.simulation.run(6_000)
  pi.crash()
  t.same([(await pi.open()).bytesMax, kindsOf(pi)], [65_536, ['disk', 'mended']])
})

t.test('a store that keeps unread entries refuses new ones (storage.md 7.3)', async (t) => {
  const pi = new Machine()
  await pi.open({ bytesMax: 65_536, keepMs: 1_000, whenFull: 'refuse' })
  await pi.reopen()
  await t.rejects(pi.append(...texts(100, 1_000)), { code: 'ERR_LYRE_FEED_FULL' })
  await pi.simulation.run(5_000)
  const count = countIn(pi)
  t.same([count > 45, await pi.texts()], [true, texts(count, 1_000)])
  pi.read = [{ first: 1, last: 20 }]
  await pi.append('x'.repeat(2_000))
  t.ok(pi.store.logs()[0].ranges[0].first <= 21)
})

for (const syncMs of [0, 1_000]) {
  t.test(`a small disk limits what is read, with syncMs ${syncMs} (storage.md 7.4)`, async (t) => {
    const pi = new Machine()
    pi.read = [{ first: 1, last: 100 }]
    pi.disk.bytesMax = 300_000
    await pi.open({ syncMs })
    const all = texts(100, 10_000)
    for (const text of all) {
      await pi.append(text)
      await pi.simulation.run(300)
    }
    await pi.reopen()
    t.same(await pi.texts(), all.slice(-Math.max(15, countIn(pi))))
    t.same(kindsOf(pi), ['shrunk'])
  })
}

t.test(
  'a RAM disk that others fill costs at most half of the unread entries (storage.md 7.4)',
  async (t) => {
    const pi = new Machine()
    pi.isVolatile = true
    await pi.open()
    await pi.append(...texts(100, 10_000))
    pi.disk.isFull = true
    for (const text of texts(20, 10_000)) await t.rejects(pi.append(text), { code: 'ENOSPC' })
    t.ok(countIn(pi) >= 50 && countIn(pi) < 100, `${countIn(pi)} are left`)
  },
)

for (const bytesMax of [undefined, 2 ** 24]) {
  t.test(
    `a full disk costs only read entries, with bytesMax ${bytesMax} (storage.md 7.4)`,
    async (t) => {
      const pi = new Machine()
      await pi.open({ bytesMax })
      await pi.append(...texts(100, 10_000))
      pi.read = [{ first: 1, last: 40 }]
      pi.disk.isFull = true
      await t.rejects(pi.append('x'.repeat(10_000)), { code: 'ENOSPC' })
      t.ok(countIn(pi) >= 60 && countIn(pi) < 75, `${countIn(pi)} are left`)
      pi.disk.isFull = false
      t.has(await pi.append('next'), [{ number: 101 }])
    },
  )
}

t.test('a copy that ends with unread entries is reported (storage.md 7.2)', async (t) => {
  const pi = new Machine()
  const store = await pi.open({ bytesMax: 65_536 })
  for (let at = 1; at <= 17; at++)
    await pi.wait(store.keep(nameOf(at), `w${at}`, batchOf(1, ['a'])))
  t.has(pi.problems, wholeList([{ kind: 'dropped', writer: 'w1', count: 1 }]))
})

for (const [what, lost, end] of [
  ['the last segment', 1, 'close'],
  ['all segments', 9, 'close'],
  ['the last segment after a crash', 1, 'crash'],
]) {
  t.test(`a store that lacks ${what} knows the lost numbers (storage.md 9.1)`, async (t) => {
    const pi = new Machine()
    await pi.open({ bytesMax: 65_536 })
    await pi.append(...texts(5, 3_000))
    await pi.simulation.run(100)
    if (end === 'close') await pi.wait(pi.store.close())
    else pi.crash()
    for (const path of pi.files().slice(-lost)) await pi.wait(pi.lyre.disk.rm(path))
    const damaged = [{ first: lost === 1 ? 5 : 1, last: 5 }]
    t.same((await pi.open()).logs()[0].damaged, damaged)
    t.has(await pi.wait(pi.store.append(entryOf('next'))), { number: 6 })
    await pi.reopen()
    await pi.readAll()
    t.same([pi.store.logs()[0].damaged, kindsOf(pi)], [damaged, ['damage']])
  })
}

t.test('a keeper that lacks a copy after a clean stop says so once (storage.md 9.2)', async (t) => {
  const pi = new Machine()
  await pi.wait((await pi.open()).keep(nameOf(1), 'barn', batchOf(1, ['a'])))
  await pi.wait(pi.store.close())
  await pi.wait(pi.lyre.disk.rm(pi.files()[0]))
  await pi.open()
  await pi.reopen()
  t.match(pi.problems, { length: 1, 0: { text: /lacks the newest copies of 1 writers/ } })
})

const damageSettings = (pi, file) =>
  pi.flip(
    pi.disk.paths().find((path) => path.includes(`settings-${file}`)),
    20,
  )

t.test('a store that has lost its limits says so, and refuses', async (t) => {
  const pi = new Machine()
  await pi.open({ whenFull: 'refuse' })
  await pi.append('audit')
  for (const file of [0, 1]) damageSettings(pi, file)
  t.ok((await pi.reopen()).isPinned)
  t.ok((await pi.reopen()).isPinned)
  t.notOk((await pi.reopen({ whenFull: 'delete' })).isPinned)
  await pi.reopen()
  t.match(pi.problems, { length: 3, 0: { kind: 'damage', text: /has lost its limits/ } })
})

t.test('one damaged file of the limits is written again', async (t) => {
  const pi = new Machine()
  await pi.open({ bytesMax: 65_536 })
  for (const file of [0, 1]) {
    damageSettings(pi, file)
    t.equal((await pi.reopen()).bytesMax, 65_536)
  }
})

t.test('entries go to the copy that has replaced an open segment', async (t) => {
  const pi = new Machine()
  await pi.open()
  await pi.append('before')
  const [path] = pi.files()
  await pi.wait(pi.lyre.disk.writeFile('/copy', pi.disk.readFile(path)))
  await pi.wait(pi.lyre.disk.rename('/copy', path))
  await pi.append('after')
  await pi.reopen()
  t.same([await pi.texts(), pi.problems], [['before', 'after'], []])
})

t.test('copies give way before a store refuses an entry (storage.md 7.3)', async (t) => {
  const pi = new Machine()
  await pi.open({ bytesMax: 524_288, whenFull: 'refuse' })
  await pi.append('unread')
  for (const [index, text] of texts(100, 8_000).entries()) {
    await pi.wait(pi.store.keep(nameOf(1), 'bed', batchOf(index + 1, [text])))
  }
  await t.resolves(pi.append('x'.repeat(130_000)))
})

t.test('limits are saved again when their folder is moved away (storage.md 8.1)', async (t) => {
  const pi = new Machine()
  await pi.open({ bytesMax: 65_536 })
  await pi.append('before')
  await pi.simulation.run(100)
  await pi.wait(pi.lyre.disk.rename('/state/feeds', '/moved'))
  await pi.append('after')
  t.equal((await pi.reopen()).bytesMax, 65_536)
})

for (const act of ['truncate', 'rm']) {
  t.test(`limits count as lost after ${act} of their files (storage.md 6.2)`, async (t) => {
    const pi = new Machine()
    await pi.open({ whenFull: 'refuse' })
    await pi.append('audit')
    for (const path of pi.disk.paths().filter((it) => it.includes('/settings-')))
      await pi.wait(pi.lyre.disk[act](path))
    t.ok((await pi.reopen()).isPinned)
    t.match(pi.problems, { length: 1, 0: { text: /has lost its limits/ } })
  })
}

t.test('an empty file from the first write is no loss (storage.md 6.2)', async (t) => {
  const pi = new Machine()
  await pi.open()
  await pi.append('first')
  pi.disk.writeFile(pi.files()[0].replace(/own-.*/, 'settings-0.v1'), '')
  t.same([(await pi.reopen()).isPinned, pi.problems], [false, []])
})

t.test('a read during the deletion of its segment finds no damage', async (t) => {
  const pi = new Machine()
  const store = await pi.open({ bytesMax: 65_536 })
  pi.afterRemoval = () => store.read(store.logs()[0].id, 1, 1_000)
  await pi.append(...texts(20, 4_000))
  t.same([countIn(pi) < 20, pi.problems], [true, []])
})
