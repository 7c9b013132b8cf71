/** saveFeed() on a simulated machine. */

import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import { saveFeed } from '../../../../src/libraries/feeds/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { Farm, numbers } from './farm.ts'

const FIRST = '/log/00000001.ndjson'

async function createLogger() {
  const farm = new Farm()
  const { lyre, feed, cut } = await farm.open('logger')
  const disk = farm.disk('logger')
  const paths = () => disk.paths().filter((path) => /^\/log\/[^.]/.test(path))
  /** Passes these entries as a feed would, which may repeat them. */
  const save = (entries, options = {}) => {
    const read = async (handler) => {
      for await (const entry of entries) await handler(entry)
    }
    return farm.until(saveFeed(lyre, { read, on() {}, off() {} }, { to: '/log', ...options }))
  }
  const lines = () => paths().flatMap((path) => disk.readFile(path, 'utf8').split(/(?<=\n)/))
  const values = () => lines().map((line) => JSON.parse(line).value)
  return { farm, lyre, feed, cut, disk, paths, save, values }
}

function entryOf(number, value = number, epoch = 'a') {
  return { id: `${epoch.repeat(16)}-${number}`, writer: 'bed', writtenAt: 7, value }
}

t.test('entries of a feed become lines of JSON, until the signal ends the call', async (t) => {
  const farm = new Farm()
  const writer = await farm.open('bed')
  const logger = await farm.open('logger')
  const ids = [await writer.append({ a: 1 }), await writer.append(Uint8Array.of(0, 255))]
  const ending = new AbortController()
  const saving = saveFeed(logger.lyre, logger.feed, { to: '/log', signal: ending.signal })
  await farm.run(5_000)
  ending.abort()
  await farm.until(saving)
  logger.cut()
  const lines = farm.disk('logger').readFile(FIRST, 'utf8').trimEnd().split('\n')
  t.match(
    lines.map((line) => JSON.parse(line)),
    wholeList([
      { id: ids[0], writer: 'bed', writtenAt: Number, value: { a: 1 } },
      { id: ids[1], value: { base64: 'AP8=' } },
    ]),
  )
})

t.test('an entry that comes again, or late, is in the files once', async (t) => {
  const { save, values } = await createLogger()
  const addressed = { ...entryOf(5), id: `${entryOf(5).id}@logger` }
  await save([entryOf(1), entryOf(3), entryOf(1), addressed])
  await save([entryOf(3), entryOf(2), addressed, entryOf(1, 'other', 'b'), entryOf(4)])
  t.same(values(), [1, 3, 5, 2, 'other', 4])
})

t.test('a line that a full disk has torn is written again as a whole', async (t) => {
  const { disk, save, values } = await createLogger()
  await save([entryOf(1)])
  const long = entryOf(2, 'x'.repeat(5_000))
  disk.isFull = true
  await t.rejects(save([long]), { code: 'ENOSPC' })
  t.throws(values, 'the line is torn')
  disk.isFull = false
  await save([long])
  t.same(values(), [1, long.value])
})

t.test('the oldest files make room, and other files stay', async (t) => {
  const { disk, paths, save } = await createLogger()
  disk.writeFile('/log/notes.txt', '')
  const entries = numbers(1, 100).map((number) => entryOf(number, 'x'.repeat(1_000)))
  await save(entries.slice(0, 70), { bytesMax: 65_536 })
  await save(entries.slice(60), { bytesMax: 65_536 })
  const text = paths().reduce((all, path) => all + disk.readFile(path, 'utf8'), '')
  t.ok(text.length > 60_000 && text.length <= 65_536)
  const kept = text.match(/(?<=-)\d+/g).map(Number)
  t.same(kept, numbers(101 - kept.length, 100))
  t.ok(paths().includes('/log/notes.txt'))
})

t.test('no name is used twice, whenever files are moved or emptied', async (t) => {
  const { farm, lyre, save, paths, values } = await createLogger()
  const move = () => lyre.disk.rename(paths()[0], '/moved.ndjson')
  async function* entries() {
    yield entryOf(1)
    await move()
    yield entryOf(2)
  }
  await save(entries())
  await farm.until(move())
  async function* more() {
    yield entryOf(3)
    await lyre.disk.truncate(paths()[0], 0)
    yield entryOf(4)
    await lyre.disk.rm('/log', { recursive: true })
    yield entryOf(5)
  }
  await save(more())
  t.same([paths(), values()], [['/log/00000005.ndjson'], [4, 5]])
})

t.test('the room of a file that was moved away is free', async (t) => {
  const { lyre, save, paths } = await createLogger()
  async function* entries() {
    for (const number of numbers(1, 100)) {
      for (const path of number === 50 ? paths().slice(1) : [])
        await lyre.disk.rename(path, path.replace('/log/', '/'))
      yield entryOf(number, String(number).padEnd(1_000))
    }
  }
  await save(entries(), { bytesMax: 65_536 })
  t.equal(paths()[0], FIRST)
})

t.test('entries that are fetched together share a sync', async (t) => {
  const { farm, lyre, feed, values, cut } = await createLogger()
  await farm.cron('bed', numbers(1, 20))
  const writer = await farm.open('bed')
  await farm.until(Promise.all(numbers(21, 200).map((value) => writer.feed.append(value))))
  const { open } = lyre.disk
  let writes = 0
  lyre.disk.open = (path, ...rest) => {
    if (path === FIRST) writes++
    return open(path, ...rest)
  }
  void saveFeed(lyre, feed, { to: '/log' })
  await writer.fetched()
  cut()
  t.same(values(), numbers(1, 200))
  t.ok(writes > 0 && writes < 10, `${writes} writes`)
})

t.test('gaps are recorded in a file of their own', async (t) => {
  const { farm, lyre, feed, disk, cut } = await createLogger()
  const writer = await farm.open('bed', { bytesMax: 65_536 })
  await writer.appendEach(numbers(1, 100).map(() => 'x'.repeat(1_000)))
  void saveFeed(lyre, feed, { to: '/log' })
  await t.rejects(writer.fetched(), { name: 'DeliveryError' })
  cut()
  const count = 101 - disk.readFile(FIRST, 'utf8').split('\n').length
  const gap = JSON.parse(disk.readFile('/log/gaps-00000001.ndjson', 'utf8'))
  t.match(gap, { version: 1, writer: 'bed', count, cause: 'retention', noticedAt: Number })
})

t.test('a folder takes one call at a time, and is free after an error', async (t) => {
  const { farm, lyre, save, values } = await createLogger()
  const first = saveFeed(
    lyre,
    { on() {}, off() {}, read: () => Promise.reject(new Error('no')) },
    { to: '/log/' },
  )
  const failing = t.rejects(first, /no/)
  await t.rejects(save([entryOf(1)]), /already writes to \/log/)
  await farm.until(failing)
  await save([entryOf(2)])
  t.same(values(), [2])
})

t.test('the sample of a saved feed is continued, and is what Lyre writes', async (t) => {
  const url = new URL('../../../fixtures/samples/saved-feed/00000001.ndjson', import.meta.url)
  const sample = readFileSync(url, 'utf8')
  const entries = [
    entryOf(1, { moisture: 41.5 }),
    entryOf(2, Uint8Array.of(0, 255)),
    { ...entryOf(1, 'für dich'), id: `${'b'.repeat(16)}-1@logger`, writer: 'panel' },
  ]
  const { lyre, farm, disk, save, values } = await createLogger()
  await save(entries)
  t.equal(disk.readFile(FIRST, 'utf8').replaceAll(/,"savedAt":\d+/g, ''), sample)
  await farm.until(lyre.disk.writeFile(FIRST, sample))
  await save([...entries, entryOf(3)])
  t.same(values(), [{ moisture: 41.5 }, { base64: 'AP8=' }, 'für dich', 3])
})

t.test('wrong options of saveFeed() are refused', async (t) => {
  const { save } = await createLogger()
  await t.rejects(save([], { to: '' }), /needs a folder/)
  await t.rejects(save([], { bytesMax: 5 }), /bytesMax has to be/)
  await t.rejects(save([], { folder: 'x' }), /no option folder/)
})

t.test('saveFeed() passes its options for reading on', async (t) => {
  const { farm, lyre } = await createLogger()
  const options = { from: 'now', orderWaitMs: 5, idleMs: 7 }
  let given: unknown
  const read = async (_, passed) => {
    given = passed
  }
  await farm.until(saveFeed(lyre, { read, on() {}, off() {} }, { to: '/log', ...options }))
  t.has(given, options)
})

t.test('a limit holds until a call gives another', async (t) => {
  const { disk, save, values } = await createLogger()
  const entries = numbers(1, 300).map((number) => entryOf(number, 'x'.repeat(1_000)))
  await save(entries.slice(0, 1), { bytesMax: 65_536 })
  await save(entries.slice(0, 100))
  const count = values().length
  t.ok(count < 65, `${count} lines`)
  await save([], { bytesMax: 2 ** 30 })
  await save(entries.slice(100))
  t.equal(values().length, count + 200)
  t.equal(disk.paths().filter((path) => path.endsWith('.limit')).length, 1)
})

t.test('the sample of a limit is obeyed, and is what Lyre writes', async (t) => {
  const { disk, save, values } = await createLogger()
  const url = new URL('../../../fixtures/samples/saved-feed-limit/', import.meta.url)
  for (const name of readdirSync(url)) disk.writeFile(`/log/${name}`, '')
  await save(numbers(1, 100).map((number) => entryOf(number, 'x'.repeat(1_000))))
  t.ok(values().length < 65)
  await save([], { to: '/new', bytesMax: 65_536 })
  t.ok(disk.paths().includes(`/new/${readdirSync(url)[0]}`))
})

t.test('a large folder without a limit keeps its files', async (t) => {
  const { disk, paths, save } = await createLogger()
  const lines = new Uint8Array(4 * 2 ** 20).fill(0x20).fill(0x0a, -1)
  lines.set(Buffer.from(JSON.stringify(entryOf(2))))
  for (const number of numbers(10, 26)) disk.writeFile(`/log/000000${number}.ndjson`, lines)
  await save([entryOf(1)])
  t.equal(paths().length, 18)
})

t.test('a whole last line stays if it only lacks its line feed', async (t) => {
  const { disk, save, values } = await createLogger()
  await save([entryOf(1), entryOf(2)])
  disk.writeFile(FIRST, disk.readFile(FIRST, 'utf8').trimEnd())
  await save([entryOf(3)])
  t.same(values(), [1, 2, 3])
})

t.test('entries that were moved away just before a crash are not saved again', async (t) => {
  const { farm, lyre, feed, cut, values } = await createLogger()
  const writer = await farm.open('bed')
  void saveFeed(lyre, feed, { to: '/log' })
  await writer.append(1)
  await writer.fetched()
  await farm.until(lyre.disk.rename(FIRST, '/moved.ndjson').then(() => lyre.disk.sync('/log')))
  cut()
  await writer.append(2)
  const again = await farm.open('logger')
  await farm.until(saveFeed(again.lyre, again.feed, { to: '/log', idleMs: 5_000 }))
  t.same(values(), [2])
})

t.test('reading again after old files were deleted leaves the newest entries', async (t) => {
  for (const count of [70, 300]) {
    const { farm, lyre, feed, values } = await createLogger()
    const texts = numbers(1, count).map((number) => `${number}`.padEnd(1_000))
    await farm.until(Promise.all(texts.map((text) => feed.append(text))))
    const options = { to: '/log', bytesMax: 65_536, idleMs: 1_000 }
    await farm.until(saveFeed(lyre, feed, options))
    await farm.until(saveFeed(lyre, feed, { ...options, from: 'start' }))
    const kept = values().map(Number)
    t.same(kept, numbers(count + 1 - Math.max(50, kept.length), count))
  }
})

t.test('files of the user stay as they are, also with names like those of Lyre', async (t) => {
  const { disk, save } = await createLogger()
  const files = {
    '/log/00000002.ndjson': '{"mine":1}\n',
    '/log/20261224.ndjson': `${JSON.stringify(entryOf(1, 'a copy', 'b'))}\n`,
    '/log/20261225.ndjson': '',
    '/log/20261226.ndjson': '{"mine":1}\n{"mi',
  }
  for (const [path, text] of Object.entries(files)) disk.writeFile(path, text)
  const entries = numbers(1, 200).map((number) => entryOf(number, 'x'.repeat(1_000)))
  await save(entries.slice(0, 10), { bytesMax: 65_536 })
  await save(entries)
  for (const [path, text] of Object.entries(files)) t.equal(disk.readFile(path, 'utf8'), text)
})

t.test('files without a mark are continued, also if the last has only a torn line', async (t) => {
  const { disk, paths, save, values } = await createLogger()
  disk.writeFile('/log/00000007.ndjson', `${JSON.stringify(entryOf(1))}\n`)
  disk.writeFile('/log/00000008.ndjson', '{"id":"aa')
  await save([entryOf(1), entryOf(2)])
  t.same([paths().length, values()], [2, [1, 2]])
})

t.test('the entry of a damaged line is saved again', async (t) => {
  const { disk, save } = await createLogger()
  const entries = [entryOf(1, 'first'), entryOf(2)]
  await save(entries)
  disk.writeFile(FIRST, disk.readFile(FIRST, 'utf8').replace('first', '\0'.repeat(5)))
  await save(entries)
  t.equal(JSON.parse(disk.readFile(FIRST, 'utf8').split('\n')[2]).value, 'first')
})

t.test('a folder takes one node at a time, and is free after a power cut', async (t) => {
  const { farm, lyre, feed, cut, values } = await createLogger()
  const saveAsOther = async () => {
    const other = await farm.open('logger', {}, { name: 'other', state: '/other' })
    const saving = saveFeed(other.lyre, other.feed, { to: '/log', idleMs: 1_000 })
    await farm.until(saving).finally(other.stop)
  }
  await farm.until(feed.append(1))
  void saveFeed(lyre, feed, { to: '/log' })
  await farm.run(1_000)
  await t.rejects(saveAsOther(), /another node saves a feed to \/log/)
  cut()
  await saveAsOther()
  t.same(values(), [1])
})

t.test('a copy with a date as its name stays as it is, also with a leading zero', async (t) => {
  const { disk, save } = await createLogger()
  const copy = `${JSON.stringify(entryOf(1, 'a copy', 'b'))}\n`
  disk.writeFile('/log/01012026.ndjson', copy)
  await save([entryOf(1)])
  disk.writeFile('/log/00002026.ndjson', copy)
  await save([entryOf(2)])
  for (const name of ['01012026', '00002026'])
    t.equal(disk.readFile(`/log/${name}.ndjson`, 'utf8'), copy)
})

t.test('lines that a move to another disk may have missed are saved again, once', async (t) => {
  const { farm, lyre, disk, paths, save, values } = await createLogger()
  async function* entries() {
    yield entryOf(1)
    await farm.simulation.sleep(12_000)
    yield entryOf(2)
    await lyre.disk.rm(FIRST)
    await farm.simulation.sleep(2_000)
    t.same(values(), [2], 'without a further entry')
    yield entryOf(3)
    await lyre.disk.rm(paths()[0])
  }
  await save(entries())
  t.same([values(), disk.paths().filter((path) => path.endsWith('.next'))], [[3], []])
})

t.test('a logger that reads again warns when old entries push out files', async (t) => {
  const { lyre, save } = await createLogger()
  const entries = numbers(1, 100).map((number) => entryOf(number, 'x'.repeat(1_000)))
  const later = entries.map((it) => ({ ...it, id: `b${it.id.slice(1)}`, writtenAt: 8 }))
  const codes = () => lyre.problems().map(({ code }) => code)
  await save(entries, { bytesMax: 65_536 })
  await save(later, { from: 'start' })
  t.same(codes(), [])
  await save(entries, { from: 'start' })
  t.same(codes(), ['feed-dropped'])
})

const MIB = 2 ** 20
/** Each of these entries fills a file. */
const wholeFiles = (first, last) =>
  numbers(first, last).map((number) => entryOf(number, 'x'.repeat(3.9 * MIB)))
const problemOf = (lyre, wanted) => lyre.problems().find(({ code }) => code === wanted)?.text

t.test('without a limit, it grows to the reserve, and then deletes what it writes', async (t) => {
  const { lyre, disk, paths, save } = await createLogger()
  const codes = []
  lyre.on('warning', ({ code }) => code.startsWith('archive') && codes.push(code))
  disk.bytesMax = 120 * MIB
  await save(wholeFiles(1, 20))
  t.same([paths().length, codes], [20, ['archive-filling']])

  disk.writeFile('/other', new Uint8Array(30 * MIB))
  for (const number of [21, 22]) await save([entryOf(number)])
  t.equal(paths()[0], FIRST, 'neither another program nor a restart deletes a file')
  await save(wholeFiles(23, 24))
  t.same([paths().length, paths()[0]], [20, '/log/00000003.ndjson'])
  t.match(problemOf(lyre, 'archive-deleted'), /from 1970-01-01.*nearly full/)
})

t.test('on a disk of unknown size, it keeps 64 MiB, and reports what it deletes', async (t) => {
  const { lyre, paths, save } = await createLogger()
  await save(wholeFiles(1, 17))
  t.equal(paths().length, 16)
  t.match(problemOf(lyre, 'archive-deleted'), /unknown size/)
})

t.test('an entry is saved once with an index, with a torn one, and with none', async (t) => {
  const { farm, lyre, disk, paths, save } = await createLogger()
  await save(wholeFiles(1, 4))
  const [first, second] = disk.paths().filter((path) => path.includes('.index/'))
  const summary = disk.readFile(first, 'utf8')
  disk.writeFile(first, summary.slice(0, 50))
  await farm.until(lyre.disk.rm(second))
  await save(wholeFiles(1, 4))
  t.same([paths().length, disk.readFile(first, 'utf8')], [4, summary])
})
