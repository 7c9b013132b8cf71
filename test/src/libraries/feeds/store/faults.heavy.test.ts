/**
 * The store of a feed on a disk that loses power, is damaged, full or read-only, or fails to sync.
 */

import t from 'tap'
import { utf8 } from '../../../../../protocol/base/bytes.ts'
import { recordsIn } from '../../../../../protocol/base/checksummed-records.ts'
import { wholeList } from '../../../../support/list-patterns.ts'
import { batchOf, entryOf, Machine, nameOf } from './machine.ts'

const failure = () => Object.assign(new Error('EIO: i/o error'), { code: 'EIO' })

function offsetsIn(pi, path) {
  const records = recordsIn(path.split('/').at(-1), 0, pi.disk.readFile(path))
  return [...records].map(({ offset }) => offset)
}

/** Three segments with two entries each, in two epochs. */
async function threeSegments() {
  const pi = new Machine()
  const options = { bytesMax: 65_536 }
  await pi.open(options)
  const large = (letters) => [...letters].map((letter) => letter.repeat(3_000))
  await pi.append(...large('ab'))
  await pi.reopen(options)
  await pi.append(...large('cdef'))
  const initials = async (id?) => (await pi.texts(id)).map(([letter]) => letter).join('')
  return { pi, initials }
}

t.test('a torn end is reported, and stays as it is', async (t) => {
  const pi = new Machine()
  await pi.open()
  const [, lost] = await pi.append('a', 'torn')
  const [path] = pi.files()
  const torn = pi.disk.readFile(path).slice(0, pi.store.logs()[0].bytes - 2)
  pi.crash()
  pi.disk.writeFile(path, torn)
  await pi.open()
  const [next] = await pi.append('b')
  t.same([next.number, next.epoch === lost.epoch], [2, false])
  t.same(pi.disk.readFile(path), torn)
  await pi.reopen()
  t.same(await pi.texts(), ['a', 'b'])
  t.match(pi.problems, { length: 1, 0: { kind: 'damage', text: /torn by a power cut or damaged/ } })
})

t.test('damage to an older segment is found by a read, and reported once', async (t) => {
  const { pi, initials } = await threeSegments()
  const [path] = pi.files()
  pi.flip(path, offsetsIn(pi, path)[2] + 200)
  await pi.reopen()
  t.same(pi.problems, [])
  t.same([await initials(), await initials()], ['acdef', 'acdef'])
  t.same(pi.store.logs()[0].damaged, [{ first: 2, last: 2 }])
  t.match(pi.problems, { length: 1, 0: { kind: 'damage', text: /lacks entry 2 of pi/ } })
})

t.test('a missing segment counts as damage', async (t) => {
  const { pi, initials } = await threeSegments()
  await pi.wait(pi.lyre.disk.rm(pi.files()[1]))
  await pi.reopen()
  t.equal(await initials(), 'abef')
  t.same(pi.store.logs()[0].damaged, [{ first: 3, last: 4 }])
})

t.test('damaged headers lose neither entries nor marks', async (t) => {
  const { pi, initials } = await threeSegments()
  const logs = pi.store.logs()
  for (const path of pi.files()) pi.flip(path, 20)
  t.same((await pi.reopen()).logs(), logs)
  t.equal(await initials(), 'abcdef')
})

t.test('opening reads only the last segment (storage.md 3.2)', async (t) => {
  const { pi } = await threeSegments()
  const logs = pi.store.logs()
  for (const path of pi.files().slice(0, -1))
    pi.disk.writeFile(path, pi.disk.readFile(path).fill(0))
  t.same((await pi.reopen()).logs(), logs)
})

t.test('a writer that has lost the epoch of its tip begins a new origin', async (t) => {
  const { pi, initials } = await threeSegments()
  const [{ id, origin }] = pi.store.logs()
  const [, middle, last] = pi.files()
  await pi.wait(pi.store.close())
  for (const path of pi.disk.paths())
    if (path === last || path.includes('/tips-')) pi.disk.writeFile(path, '')
  pi.flip(middle, offsetsIn(pi, middle)[2])
  await pi.reopen()
  t.match(await pi.append('g'), wholeList([{ number: 1 }]))
  t.not(pi.store.logs()[1].origin, origin)
  t.equal(await initials(id), 'abc')
})

for (const [fault, code] of [
  ['isFull', 'ENOSPC'],
  ['isReadOnly', 'EROFS'],
]) {
  for (const syncMs of [0, 30_000]) {
    t.test(
      `a disk that ${fault} rejects appends until that ends, with syncMs ${syncMs}`,
      async (t) => {
        const pi = new Machine()
        const large = 'x'.repeat(5_000)
        pi.disk[fault] = true
        await pi.open({ syncMs })
        await t.rejects(pi.append(large), { code })
        pi.disk[fault] = false
        await pi.append('a')
        pi.disk[fault] = true
        await pi.reopen({ syncMs })
        await t.rejects(pi.append(large), { code })
        await t.rejects(pi.wait(pi.store.keep(nameOf(1), 'barn', batchOf(1, [large]))), { code })
        t.same(await pi.texts(), ['a'])
        pi.disk[fault] = false
        await pi.append('b')
        await pi.reopen()
        t.same([await pi.texts(), pi.files().length, pi.problems], [['a', 'b'], 1, []])
      },
    )
  }
}

t.test('after a failed sync, a new epoch replaces the rejected entry', async (t) => {
  const pi = new Machine()
  await pi.open()
  const [first] = await pi.append('a')
  pi.intercept = (call) => {
    if (call !== 'write') throw failure()
  }
  await t.rejects(pi.append('rejected'.repeat(100)), { code: 'EIO' })
  t.same(await pi.texts(), ['a'])
  pi.intercept = () => {}
  const [second] = await pi.append('b')
  t.same([second.number, second.epoch === first.epoch], [2, false])
  pi.crash()
  await pi.open()
  t.same([await pi.texts(), pi.problems], [['a', 'b'], []])
})

t.test('entries whose later sync fails stay readable, and are written again', async (t) => {
  const pi = new Machine()
  await pi.open({ syncMs: 1_000 })
  await pi.append('a', 'b')
  pi.intercept = (call) => {
    if (call === 'datasync') throw failure()
  }
  await pi.simulation.run(20_000)
  t.match(pi.problems, { length: 1, 0: { kind: 'disk', text: /farm cannot save.*EIO/ } })
  await t.rejects(pi.append('rejected'), { code: 'EIO' })
  t.same(await pi.texts(), ['a', 'b'])
  pi.intercept = () => {}
  await pi.simulation.run(6_000)
  pi.crash()
  await pi.open()
  t.same(await pi.texts(), ['a', 'b'])
})

t.test(
  'a journal works on a full disk, and damage leaves the state before (storage.md 6.1)',
  async (t) => {
    const pi = new Machine()
    const journal = () => pi.store.journal('positions')
    await pi.open()
    t.equal(await pi.wait(journal().load()), undefined)
    for (const text of ['one', 'two']) await pi.wait(journal().save(utf8(text)))
    await pi.reopen()
    pi.disk.isFull = true
    await pi.wait(journal().save(utf8('three')))
    pi.crash()
    await pi.open()
    t.same(await pi.wait(journal().load()), utf8('three'))
    pi.flip(pi.files()[0], 15)
    await pi.reopen()
    t.same(await pi.wait(journal().load()), utf8('two'))
    t.match(pi.problems, wholeList([{ kind: 'damage', text: /positions-0.v1 is torn or damaged/ }]))
  },
)

t.test(
  'an entry that contains its own segment is not taken for batches (storage.md 2.1)',
  async (t) => {
    const pi = new Machine()
    await pi.open()
    await pi.append('a')
    const [path] = pi.files()
    await pi.wait(pi.store.append({ ...entryOf(''), value: pi.disk.readFile(path) }))
    await pi.append('c')
    pi.flip(path, offsetsIn(pi, path)[2])
    await pi.reopen()
    t.same([offsetsIn(pi, path).length, await pi.texts()], [3, ['a', 'c']])
  },
)

t.test('a block that cannot be read is damage, and its return hides no later entry', async (t) => {
  const pi = new Machine()
  await pi.open()
  await pi.append('a', 'b'.repeat(5_000))
  pi.intercept = (call, _, __, length, position) => {
    if (call === 'read' && position + length > 4_096) throw failure()
  }
  await pi.reopen()
  await pi.append('c')
  t.match(
    pi.problems,
    wholeList([{ kind: 'damage' }, { kind: 'damage', text: /lacks entry 2 of pi/ }]),
  )
  pi.intercept = () => {}
  await pi.reopen()
  t.same(await pi.texts(), ['a', 'b'.repeat(5_000), 'c'])
})

t.test('a disk that fails as a whole is not taken for damage', async (t) => {
  const { pi, initials } = await threeSegments()
  let readsLeft = 0
  pi.intercept = () => {
    if (readsLeft-- !== 0) throw failure()
  }
  for (readsLeft of [-1, 1]) await t.rejects(initials(), { code: 'EIO' })
  pi.intercept = () => {}
  t.same([await initials(), pi.problems], ['abcdef', []])
})

t.test('keepMs on a read-only disk warns once, and the numbers go on afterwards', async (t) => {
  const pi = new Machine()
  await pi.open({ keepMs: 1_000 })
  await pi.append('a')
  pi.disk.isReadOnly = true
  await pi.simulation.run(5_000)
  t.match(pi.problems, { length: 1, 0: { kind: 'disk', text: /cannot delete old entries.*EROFS/ } })
  pi.disk.isReadOnly = false
  t.match(await pi.append('b'), wholeList([{ number: 2 }]))
  await pi.simulation.run(500)
  t.same(await pi.texts(), ['b'])
})

t.test('a store goes on after its folder was deleted', async (t) => {
  const { pi, initials } = await threeSegments()
  await pi.wait(pi.lyre.disk.rm('/state/feeds', { recursive: true }))
  await pi.append('g'.repeat(3_000))
  await pi.reopen()
  t.equal(await initials(), 'g')
})

t.test('entries do not go into a segment that was deleted while it was open', async (t) => {
  const pi = new Machine()
  await pi.open()
  await pi.append('a', 'a')
  await pi.wait(pi.lyre.disk.rm('/state/feeds', { recursive: true }))
  await pi.simulation.run(100)
  await pi.append('b', 'c')
  await pi.reopen()
  t.same(await pi.texts(), ['b', 'c'])
  t.match(pi.problems, wholeList([{ kind: 'damage', text: /lacks entries 1 to 2 of pi/ }]))
})
