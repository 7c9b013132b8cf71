/** The store of a feed on a healthy disk, and in memory. */

import t from 'tap'
import { utf8 } from '../../../../../protocol/base/bytes.ts'
import { EPOCH_RANGES_MAX } from '../../../../../protocol/feeds/epoch-ranges.ts'
import { countOf } from '../../../../../protocol/feeds/ranges.ts'
import { wholeList } from '../../../../support/list-patterns.ts'
import { batchOf, entryOf, Machine, nameOf } from './machine.ts'

const ORIGIN = nameOf(0xa)
const SMALL = { bytesMax: 65_536 }
const numbered = (count, bytes = 1) =>
  Array.from({ length: count }, (_, index) => String(index + 1).padEnd(bytes, '.'))

for (const options of [{}, { syncMs: 30_000 }, { memory: true }]) {
  t.test(`entries are read as they were appended, with ${JSON.stringify(options)}`, async (t) => {
    const pi = new Machine()
    const store = await pi.open(options)
    await pi.append('first')
    const entry = { value: utf8('"open"'), isJson: true, to: 'välve', expiresMs: 600_000 }
    const { epoch, number } = await pi.wait(store.append(entry))
    await pi.append('', 'x'.repeat(2 ** 18), 'last')
    const [log] = store.logs()
    t.match(log, {
      writer: 'pi',
      isOwn: true,
      since: 1,
      ranges: wholeList([{ first: 1, last: 5 }]),
    })
    const { epochRange, batches } = await pi.wait(store.read(log.id, number, 0))
    t.same(epochRange, { epoch, first: 1, last: 5 })
    t.same(
      batches.flatMap(({ entries }) => entries),
      [entry],
    )
    t.same(
      (await pi.texts()).map(({ length }) => length),
      [5, 6, 0, 2 ** 18, 4],
    )
    t.same(await pi.wait(store.read(log.id, 6, 100)), { epochRange: undefined, batches: [] })
    t.equal(pi.files().length, options.memory ? 0 : 3)
  })
}

t.test('concurrent appends share one write and one sync', async (t) => {
  const pi = new Machine()
  const store = await pi.open()
  await pi.append('first')
  await pi.simulation.run(100)
  pi.calls.length = 0
  const appendThrice = async () => {
    for (const text of numbered(3, 50)) await store.append(entryOf(text))
  }
  await pi.wait(Promise.all(Array.from({ length: 256 }, appendThrice)))
  t.same(pi.calls, ['write', 'datasync', 'write', 'datasync', 'write', 'datasync'])
})

t.test('with syncMs, entries and states are written once in that time', async (t) => {
  const pi = new Machine()
  const store = await pi.open({ syncMs: 30_000 })
  await pi.append('first')
  await pi.simulation.run(100)
  pi.calls.length = 0
  for (const text of numbered(29)) {
    await pi.append(text)
    store.journal('done').saveLater(utf8(text))
    await pi.simulation.run(1_000)
  }
  t.same(pi.calls, [])
  await pi.simulation.run(2_000)
  t.equal(pi.calls.filter((call) => call === 'write').length, 2)
  pi.crash()
  await pi.open()
  t.same(await pi.texts(), ['first', ...numbered(29)])
  t.same(await pi.wait(pi.store.journal('done').load()), utf8('29'))
})

t.test('close() saves what has been handed in, and later calls are refused', async (t) => {
  const pi = new Machine()
  const store = await pi.open({ syncMs: 30_000 })
  await pi.append('a', 'b')
  void store.append(entryOf('c'))
  await pi.wait(store.close())
  await t.rejects(store.append(entryOf('d')), { name: 'UsageError', message: /farm is closed/ })
  pi.crash()
  await pi.open()
  t.same(await pi.texts(), ['a', 'b', 'c'])
})

t.test(
  'each opening begins an epoch in the same file, and thinned marks are found again',
  async (t) => {
    const pi = new Machine()
    await pi.open()
    await pi.reopen()
    t.same(pi.files(), [], 'an empty epoch leaves nothing')
    const epochRanges = []
    for (let first = 1; epochRanges.length < EPOCH_RANGES_MAX + 10; first += 2) {
      const [{ epoch }] = await pi.append('a', 'b')
      epochRanges.push({ epoch, first, last: first + 1 })
      await pi.reopen()
    }
    const [{ id, epochRanges: kept }] = pi.store.logs()
    t.same([pi.files().length, kept.length], [1, EPOCH_RANGES_MAX])
    t.equal(new Set(epochRanges.map(({ epoch }) => epoch)).size, epochRanges.length)
    t.same(
      await pi.wait(Promise.all(epochRanges.map(({ first }) => pi.store.epochRangeAt(id, first)))),
      epochRanges,
    )
    const { batches } = await pi.wait(pi.store.read(id, 4, 0))
    t.match(
      batches,
      wholeList([
        { epoch: epochRanges[1].epoch, epochFirst: 3, parent: epochRanges[0].epoch, first: 4 },
      ]),
    )
  },
)

t.test('a read begins and ends within a batch, and stays within its bytes', async (t) => {
  const pi = new Machine()
  const store = await pi.open()
  const texts = numbered(3_000, 100)
  await pi.wait(Promise.all(texts.map((text) => store.append(entryOf(text)))))
  const { id } = (await pi.reopen()).logs()[0]
  const { batches } = await pi.wait(pi.store.read(id, 2_500, 1_500))
  t.same(
    batches.map(({ first, entries }) => [first, entries.length]),
    [[2_500, 10]],
  )
  t.same(
    (await pi.readAll(id, 20_000)).map(({ text }) => text),
    texts,
  )
})

t.test(
  'a copy continues the log whose tip precedes it, or begins one (storage.md 4.1)',
  async (t) => {
    const pi = new Machine()
    const store = await pi.open()
    const child = (epoch) => ({ epoch: nameOf(epoch), epochFirst: 3, parent: nameOf(0xe1) })
    const batches = [
      batchOf(1, ['a']),
      batchOf(2, ['b']),
      batchOf(3, ['c'], child(0xe2)),
      batchOf(3, ['clone'], child(0xe3)),
      batchOf(9, ['late'], child(0xe2)),
      batchOf(4, ['d'], child(0xe2)),
    ]
    await pi.wait(Promise.all(batches.map((batch) => store.keep(ORIGIN, 'barn', batch))))
    const logs = [...(await pi.reopen()).logs()].sort((one, other) => one.since - other.since)
    t.match(
      logs,
      [1, 3, 9].map((since) => ({ origin: ORIGIN, writer: 'barn', isOwn: false, since })),
    )
    t.same(await pi.texts(logs[0].id), ['a', 'b', 'c', 'd'])
    t.same(await pi.texts(logs[1].id), ['clone'])
  },
)

t.test('feeds with similar names have their own folders (storage.md 1.1)', async (t) => {
  const pi = new Machine()
  const names = ['farm', 'Farm', '../a:b', '../a/b', 'CON', 'é'.repeat(127)]
  for (const name of names) {
    await pi.open({ name })
    await pi.append(name)
  }
  const folders = pi.files().map((path) => path.split('/')[3])
  t.equal(new Set(folders).size, names.length)
  for (const folder of folders) t.match(folder, /^[\da-z_]{1,32}-[\da-f]{16}$/)
})

t.test(
  'ages are exact within a boot, and add up over boots (storage.md 5.1, storage.md 5.2)',
  async (t) => {
    const pi = new Machine()
    await pi.open()
    await pi.wait(
      pi.store.keep(ORIGIN, 'barn', batchOf(1, ['a'], { age: { ms: 5_000, isExact: true } })),
    )
    const [{ id }] = pi.store.logs()
    const age = async () => {
      const [{ age }] = (await pi.wait(pi.store.read(id, 1, 0))).batches
      return [Math.floor(age.ms / 1_000), age.isExact]
    }
    pi.crash('kill')
    pi.simulation.setWallClock('pi', -86_400_000)
    await pi.simulation.run(10_000)
    await pi.open()
    t.same(await age(), [15, true])
    await pi.append('proves that time has passed')
    pi.crash()
    await pi.simulation.run(100_000)
    await pi.open()
    await pi.simulation.run(2_000)
    t.same(await age(), [17, false])
  },
)

t.test(
  'retention deletes the oldest entries, and the files stay within bytesMax (storage.md 7.1)',
  async (t) => {
    const pi = new Machine()
    await pi.open(SMALL)
    let most = 0
    pi.intercept = () => {
      most = Math.max(most, pi.bytes())
    }
    const texts = numbered(150, 1_000)
    await pi.append(...texts)
    t.ok(most <= SMALL.bytesMax && most > SMALL.bytesMax * 0.8)
    const [{ since, ranges }] = (await pi.reopen(SMALL)).logs()
    t.same(await pi.texts(), texts.slice(ranges[0].first - 1))
    t.equal(since, 1)
    await t.rejects(pi.store.append(entryOf('x'.repeat(20_000))), /bytesMax of at least 80000/)
    await pi.reopen({ bytesMax: 32_768 })
    t.ok(pi.bytes() <= 32_768, 'a lower limit holds at once')
  },
)

t.test('floods take neither own entries nor more than the limit (storage.md 7.2)', async (t) => {
  const pi = new Machine()
  const store = await pi.open(SMALL)
  const keep = (origin, batch) => pi.wait(store.keep(nameOf(origin), `w${origin}`, batch))
  const logOf = (origin) => store.logs().find((log) => log.origin === nameOf(origin))
  await pi.append(...numbered(20, 1_000))
  await keep(1, batchOf(1, ['quiet']))
  await keep(2, batchOf(1, numbered(200, 1_000)))
  await keep(3, batchOf(1, ['x'.repeat(2 ** 18)]))
  t.same(await pi.texts(logOf(1).id), ['quiet'])
  t.match(logOf(3), { since: 1, epochRanges: wholeList([{ last: 1 }]), ranges: { length: 0 } })
  t.ok(pi.bytes() <= SMALL.bytesMax)
  for (let origin = 4; origin < 50; origin++) await keep(origin, batchOf(1, ['new']))
  t.ok(pi.files().length <= SMALL.bytesMax / 4_096)
  t.same(await pi.texts(store.logs().find(({ isOwn }) => isOwn).id), numbered(20, 1_000))
})

t.test('a keeper of many writers deletes their oldest entries, not all of one', async (t) => {
  const pi = new Machine()
  const store = await pi.open({ bytesMax: 2 ** 18 })
  const origins = Array.from({ length: 12 }, (_, index) => nameOf(index + 1))
  let fewest = Number.POSITIVE_INFINITY
  for (let number = 1; number <= 30; number++) {
    const batch = batchOf(number, ['x'.repeat(1_000)])
    await pi.wait(Promise.all(origins.map((origin) => store.keep(origin, origin, batch))))
    if (number < 15) continue
    for (const { ranges } of store.logs()) fewest = Math.min(fewest, countOf(ranges))
  }
  t.ok(fewest >= 10, `each writer has kept at least ${fewest} entries`)
  t.ok(pi.bytes() <= 2 ** 18)
})

t.test('keepMs deletes old entries, and the chain outlives them', async (t) => {
  const pi = new Machine()
  await pi.open({ keepMs: 8_000 })
  const [{ epoch }] = await pi.append('old')
  await pi.simulation.run(6_000)
  await pi.append('young')
  await pi.simulation.run(4_000)
  t.same(await pi.texts(), ['young'])
  await pi.simulation.run(6_000)
  pi.crash()
  await pi.open({ keepMs: 8_000 })
  t.match(pi.store.logs(), wholeList([{ since: 1, ranges: { length: 0 } }]))
  await pi.append('next')
  const { batches } = await pi.wait(pi.store.read(pi.store.logs()[0].id, 3, 0))
  t.match(batches, wholeList([{ first: 3, epochFirst: 3, parent: epoch }]))
})

t.test('keepMs is reached on a machine that never runs that long', async (t) => {
  const pi = new Machine()
  const options = { keepMs: 3_000_000 }
  await pi.open(options)
  await pi.append('a')
  const counts = []
  for (let boot = 0; boot < 4; boot++) {
    await pi.simulation.run(1_000_000)
    counts.push((await pi.texts()).length)
    pi.crash()
    await pi.open(options)
  }
  t.same(counts, [1, 1, 1, 0])
})

t.test('a later format is refused and left as it is (storage.md 1.2)', async (t) => {
  const pi = new Machine()
  await pi.open()
  await pi.append('a')
  await pi.wait(pi.store.close())
  pi.disk.writeFile(pi.files()[0].replace(/v1$/, 'v2'), 'future')
  pi.calls.length = 0
  await t.rejects(pi.reopen(), { name: 'UsageError', message: /a later version of Lyre wrote/ })
  t.same([pi.calls, pi.files().length], [[], 2])
})
