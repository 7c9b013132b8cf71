/** exportFeed() on simulated machines. */

import { text as textOf } from 'node:stream/consumers'
import t from 'tap'
import { loadServices } from '../../../../src/libraries/feeds/archive/archive-service.ts'
import { exportFeed, saveFeed } from '../../../../src/libraries/feeds/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { Farm } from './farm.ts'

const FIRST = '/log/00000001.ndjson'
const DAY_MS = 86_400_000

// A simulation does not wait until a module is loaded.
await loadServices()

async function begin(values, options = { serve: true }, clockMs = 0) {
  const farm = new Farm()
  const bed = await farm.open('bed')
  const logger = await farm.open('logger')
  farm.simulation.setWallClock(bed.lyre, clockMs)
  const saving = saveFeed(logger.lyre, logger.feed, { to: '/log', ...options }).catch(
    (error) => error,
  )
  await bed.appendEach(values)
  await bed.fetched()

  const collect = async (items) => {
    const all = []
    for await (const item of items) all.push(item)
    return all
  }
  const get = (more = {}) => farm.until(collect(exportFeed(bed.lyre, { feed: 'farm', ...more })))
  const csv = async (more) =>
    (await farm.until(collect(exportFeed(logger.lyre, { folder: '/log', ...more }).csv()))).join('')
  const setClock = (ms) => farm.simulation.setWallClock(logger.lyre, ms)
  return { farm, bed, setClock, saving, get, csv, disk: farm.disk('logger') }
}

t.test('a logger answers for a range whose end is exclusive', async (t) => {
  const { farm, bed, get } = await begin([1])
  for (const value of [2, 3]) {
    await bed.append('skipped', { to: 'valve' })
    await bed.append(value)
    await farm.run(5_000)
  }
  const [, second, third] = await get()
  t.same(await get({ since: second.time, until: new Date(third.time) }), [second])
})

t.test('without the option, nothing is served', async (t) => {
  await t.rejects((await begin([1], {})).get(), /no logger serves.*serve: true/)
})

t.test('a logger with a full disk still answers, and says that it does not save', async (t) => {
  const { farm, bed, saving, disk, get } = await begin([1])
  disk.isFull = true
  await bed.append('x'.repeat(9_000))
  t.has(await farm.until(saving), { code: 'ENOSPC' })
  t.has(await get({ onGap() {} }), { length: 1 })
  await t.rejects(get(), /not saving/)
})

t.test('fields become columns, text stays text, and times have their offset', async (t) => {
  const { csv } = await begin([{ probe: { celsius: -18.5 }, time: '=1+"a"' }, { tags: [1, -2] }])
  const text = await csv({ timeZone: 'America/St_Johns' })
  t.same(text.replaceAll(/[-\d]{10}T[:\d]{8}\.\d{3}-0[23]:30/g, 'T').split('\n'), [
    '\ufefftime,writtenAt,writer,probe.celsius,value.time,tags',
    `T,T,"bed",-18.5,"'=1+""a""",`,
    'T,T,"bed",,,"[1,-2]"',
    '',
  ])
})

t.test('a wrong clock is named, on both days that an entry may belong to', async (t) => {
  const { get } = await begin([1], undefined, -3 * 86_400_000)
  const said = []
  const onWarning = (text) => said.push(text)
  const [{ time }] = await get({ onWarning })
  t.same(await get({ until: time, onWarning }), [])
  t.match(said, wholeList([/bed was up to 3 days behind.*1 entry of this export/, /1 entry more/]))
})

t.test('a repeated line comes once, and a gap fails only the ranges that it touches', async (t) => {
  const { disk, get } = await begin([1])
  disk.writeFile('/log/00000002.ndjson', disk.readFile(FIRST))
  disk.writeFile('/log/.00000003.used', '')
  await t.rejects(get(), { name: 'IncompleteExportError', message: /00000003.ndjson is missing/ })
  const entries = await get({ onGap() {} })
  t.equal(entries.length, 1)
  t.same(await get({ until: entries[0].time }), [])
})

t.test('wrong options of an export are refused', async (t) => {
  const { csv } = await begin([1])
  await t.rejects(csv({ feed: 'farm' }), /either feed or folder/)
  await t.rejects(csv({ since: '2026-02-30' }), /since has to be/)
  await t.rejects(csv({ since: 5, until: 5 }), /exclusive/)
  await t.rejects(csv({ folder: '/state' }), /no files of saveFeed/)
})

t.test('an export waits for a short backlog, and names a long one', async (t) => {
  const { farm, bed, get } = await begin([1])
  farm.simulation.setMachine('logger', { syncMs: 1_000 })
  await bed.append(2)
  await farm.run(100)
  t.has(await get(), { length: 2 })

  farm.simulation.setMachine('logger', { syncMs: 20_000 })
  await bed.appendEach([3, 4])
  await t.rejects(get(), /not yet saved the entries of bed/)
})

t.test('entries of unknown age and a late beginning are named', async (t) => {
  const { disk, csv } = await begin([1])
  disk.writeFile(
    '/copy/00000001.ndjson',
    '{"id":"aaaaaaaaaaaaaaaa-7","writer":"bed","writtenAt":5,"savedAt":9e11,"value":1}\n',
  )
  const said = []
  for (const since of [0, 8e11])
    await csv({ folder: '/copy', since, onWarning: (text) => said.push(text) })
  t.match(said, wholeList([/archive begins at/, /hidden the age of 1 entry of bed/]))
})

t.test('a writer that is offline is named, until it counts as retired', async (t) => {
  const { farm, get } = await begin([1])
  const shed = await farm.open('shed')
  await shed.append(2)
  await shed.fetched()
  await shed.stop()
  await farm.run(5_000)
  const warnings = []
  const onWarning = (text) => warnings.push(text)
  const [{ time }] = await get({ onWarning })
  await get({ onWarning, since: time + 40 * 86_400_000 })
  t.match(warnings, { length: 1, 0: /^shed is offline/ })
})

t.test('dates are in the chosen zone', async (t) => {
  const { get } = await begin([1])
  const since = new Date((await get())[0].time).toISOString().slice(0, 16)
  t.has(await get({ since, timeZone: 'Asia/Tokyo' }), { length: 1 })
  t.same(await get({ since, timeZone: 'America/New_York' }), [])
})

t.test('a logger sums up each local day, also for a writer that was silent', async (t) => {
  const { setClock, get, csv } = await begin(
    [1, 2].map((warmth) => ({ warmth, isOpen: warmth > 1 })),
  )
  setClock(2 * DAY_MS)
  const days = { every: 'day', timeZone: 'Asia/Tokyo' }
  const [first, ...rest] = await get(days)
  t.has(first, { count: 2, fields: { warmth: { min: 1, mean: 1.5, max: 2, sum: 3 } } })
  t.same(
    rest.map(({ count }) => count),
    [0, 0],
  )
  t.same(
    (await csv(days))
      .replaceAll(/[-\d]{10}T/g, '')
      .split('\n')
      .slice(0, 3),
    [
      '\ufefftime,writer,count,warmth.min,warmth.mean,warmth.max,warmth.sum,isOpen.share',
      '00:00:00.000+09:00,"bed",2,1,1.5,2,3,0.5',
      '00:00:00.000+09:00,"bed",0,,,,,',
    ],
  )

  const said = []
  await get({ since: first.until, onCoverage: ({ text }) => said.push(text) })
  t.match(said, wholeList([/^bed: no entry from /]))
  t.throws(() => get({ every: 'week' }), /hour, day or month/)
})

t.test('a summary names the fields that it has only in part', async (t) => {
  const wide = Object.fromEntries(Array.from({ length: 300 }, (_, index) => [`r${index}`, 'text']))
  const { get } = await begin([{ warmth: 1 }, { warmth: null }, wide])
  const said = []
  const say = (it) => said.push(it.text ?? it)
  await get({ every: 'day', onCoverage: say, onWarning: say })
  t.match(said, wholeList([/3 entries .*; only 1 with a number in warmth$/, /over 256 fields/]))
})

t.test('a renamed writer is not offline, and its rows go on under the new name', async (t) => {
  const { farm, setClock, get } = await begin([1])
  const shed = await farm.open('shed')
  await shed.append(2)
  await shed.fetched()
  await shed.stop()
  await farm.open('shed', {}, { name: 'barn' })
  await farm.run(5_000)
  setClock(DAY_MS)
  const rows = await get({ every: 'day', onWarning: (text) => t.fail(text) })
  t.same(
    rows.map(({ writer }) => writer),
    ['barn', 'bed', 'shed', 'barn', 'bed'],
  )
})

t.test('entries that a logger saved before its clock was set get their true times', async (t) => {
  const { farm, bed, disk, setClock, get } = await begin([1])
  const jump = async (ms, value) => {
    setClock(ms)
    await farm.run(11_000)
    await bed.append(value)
    await farm.run(1_000)
  }
  await jump(-400 * DAY_MS, 2)
  const saved = disk.readFile(FIRST, 'utf8')
  await jump(400 * DAY_MS, 3)

  const entries = await get({
    since: bed.lyre.clock.wall() - 60_000,
    onWarning: (text) => t.fail(text),
  })
  t.same(
    entries.map(({ time, writtenAt }) => Math.abs(time - writtenAt) < 100),
    [true, true, true],
  )
  t.ok(disk.readFile(FIRST, 'utf8').startsWith(saved))
})

t.test('entries are named if the clocks of writer and logger were both set later', async (t) => {
  const { farm, bed, setClock, get } = await begin([1, 2])
  farm.simulation.setWallClock(bed.lyre, DAY_MS)
  setClock(DAY_MS)
  await farm.run(11_000)
  const said = []
  await get({ since: bed.lyre.clock.wall() - 60_000, onWarning: (text) => said.push(text) })
  t.match(said, wholeList([/has probably dated 2 entries before that 24 hours too early/]))
})

t.test('a logger fills in missing totals, and a summary then needs no line', async (t) => {
  const farm = new Farm()
  const disk = farm.disk('logger')
  const line = '{"id":"aaaaaaaaaaaaaaaa-1","writer":"bed","writtenAt":5,"value":7}'
  disk.writeFile(FIRST, `${line.padEnd(2 ** 20)}\n`)
  disk.writeFile('/log/00000002.ndjson', '')
  const { lyre, feed } = await farm.open('logger')
  await farm.until(saveFeed(lyre, feed, { to: '/log', idleMs: 5_000 }))

  disk.writeFile(FIRST, `${line.replace('7', '8').padEnd(2 ** 20)}\n`)
  await farm.until(lyre.disk.utimes(FIRST, 0, 0))
  const rows = exportFeed(lyre, { folder: '/log', until: DAY_MS, every: 'month', timeZone: 'UTC' })
  const { value } = await farm.until(rows[Symbol.asyncIterator]().next())
  t.equal(value.fields.value.sum, 7)
})

/** Exports a folder whose files, by their numbers, have entries as [writer, day, value]. */
async function exportFiles(files, range) {
  const farm = new Farm()
  const { lyre } = await farm.open('logger')
  const counts = { a: 0, b: 0 }
  for (const [number, entries] of Object.entries(files)) {
    const lines = entries.map(([writer, day, value = 0]) => {
      const id = `${writer.repeat(16)}-${++counts[writer]}`
      return `${JSON.stringify({ id, writer, writtenAt: day * DAY_MS, value })}\n`
    })
    farm.disk('logger').writeFile(`/log/0000000${number}.ndjson`, lines.join(''))
  }
  const silentDays = []
  const onCoverage = ({ silence }) => silentDays.push((silence.until - silence.since) / DAY_MS)
  const options = { folder: '/log', ...range, onCoverage, onGap() {}, onWarning() {} }
  return { csv: await farm.until(textOf(exportFeed(lyre, options).csv())), silentDays }
}

t.test(
  'columns keep the order of the whole archive, without the fields of other times',
  async (t) => {
    const files = {
      1: [['a', 1, { old: 1, level: 1, bar: 1 }]],
      2: [['b', 40, { bar: 1, level: 1 }]],
    }
    t.match((await exportFiles(files, { since: 30 * DAY_MS })).csv, /writer,level,bar\n/)
  },
)

t.test(
  'the time before the first entry is a silence only if earlier files are missing',
  async (t) => {
    const entries = [20, 23].map((day) => ['a', day])
    const range = { since: 0, until: 24 * DAY_MS }
    t.same((await exportFiles({ 1: entries }, range)).silentDays, [3])
    t.same((await exportFiles({ 2: entries }, range)).silentDays, [20])
  },
)
