/** The padding at the end of a segment: storage.md, section 11. */

import t from 'tap'
import { wholeList } from '../../../../support/list-patterns.ts'
import { batchOf, Machine, nameOf } from './machine.ts'

const SECTOR_BYTES = 512

/** A machine whose only segment has two entries and padding. */
async function padded() {
  const pi = new Machine()
  await pi.open()
  await pi.append('a', 'b')
  return { pi, path: pi.files()[0], end: pi.store.logs()[0].bytes }
}

t.test('small appends leave the size of the file as it is', async (t) => {
  const { pi } = await padded()
  pi.calls.length = 0
  t.equal(pi.bytes(), 4_096)
  await pi.append('c')
  t.same([pi.bytes(), pi.calls], [4_096, ['write', 'datasync']])
  await pi.wait(pi.store.close())
  t.equal(pi.bytes(), pi.store.logs()[0].bytes, 'a closed feed has no padding')
})

t.test('a torn write over padding loses no confirmed entry, and is no damage', async (t) => {
  const pi = new Machine()
  const texts = ['a', 'b', ...[...'cde'].map((letter) => letter.repeat(220))]
  const keep = (...numbers: number[]) => {
    const batches = numbers.map((number) => batchOf(number, [texts[number - 1]]))
    return pi.wait(Promise.all(batches.map((batch) => pi.store.keep(nameOf(1), 'barn', batch))))
  }
  await pi.open()
  await keep(1)
  await keep(2)
  const [path] = pi.files()
  const before = pi.disk.readFile(path)
  await keep(3, 4, 5)
  const after = pi.disk.readFile(path)

  for (const [lostSector, count] of [2, 2, 4, 5].entries()) {
    const start = lostSector * SECTOR_BYTES
    const torn = after.slice()
    torn.set(before.subarray(start, start + SECTOR_BYTES), start)
    pi.crash()
    pi.disk.writeFile(path, torn)
    await pi.open()
    t.same(await pi.texts(), texts.slice(0, count))
    await keep(...[1, 2, 3, 4, 5].slice(count))
    t.same([await pi.texts(), pi.files(), pi.problems], [texts, [path], []])
  }
})

t.test('padding does not hide damage to the last entry (storage.md 11.3)', async (t) => {
  const { pi, path, end } = await padded()
  pi.crash()
  pi.flip(path, end - 1)
  await pi.open()
  t.same([await pi.texts(), pi.bytes()], [['a'], 4_096])
  t.match(pi.problems, wholeList([{ kind: 'damage' }]))
})

t.test('after a power cut, no segment counts its padding', async (t) => {
  const pi = new Machine()
  await pi.open({ bytesMax: 65_536 })
  await pi.append(...Array(30).fill('x'.repeat(800)))
  const logs = pi.store.logs()
  t.ok(pi.files().length > 2 && pi.bytes() > logs[0].bytes)
  pi.crash()
  t.same((await pi.open()).logs(), logs)
  t.equal(pi.bytes(), logs[0].bytes)
})

t.test('padding that a read-only disk keeps is cut off by the next append', async (t) => {
  const { pi, end } = await padded()
  pi.crash()
  pi.disk.isReadOnly = true
  t.equal((await pi.open()).logs()[0].bytes, end)
  pi.disk.isReadOnly = false
  await pi.append('c')
  t.equal(pi.bytes(), pi.store.logs()[0].bytes)
  pi.crash()
  await pi.open()
  t.same([await pi.texts(), pi.problems], [['a', 'b', 'c'], []])
})
