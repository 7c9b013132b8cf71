/** Values, their history and dead nodes, from a simulated network to the copy of a tab. */

import t from 'tap'
import { BROWSER_HEADER } from '../../protocol/zre/zre.ts'
import { listFeeds } from '../../src/libraries/feeds/index.ts'
import { defineService, serve } from '../../src/libraries/services/index.ts'
import { formatted, label, rounded } from '../../web/page/text-formatting.ts'
import { ticksFor } from '../../web/page/values/axis-ticks.ts'
import { csvLineOf, csvOf } from '../../web/page/values/csv.ts'
import { Plots } from '../../web/page/values/plots.ts'
import { SortedTable } from '../../web/page/values/table.ts'
import { LiveView } from '../../web/server/view-models/live-view.ts'
import { pointsIn, sample, ValueHistory } from '../../web/server/view-models/value-history.ts'
import { readingsOf } from '../../web/server/view-models/value-readings.ts'
import { ValueTable } from '../../web/server/view-models/value-table.ts'
import { VIEW_QUERY } from '../../web/server/view-models/view-query.ts'
import { memory } from '../support/memory.ts'
import { startNodes } from '../support/simulation.ts'

const HOUR_MS = 3_600_000

const numbersOf = (points) => points.map(([, number]) => number)

/** A view of a network, and a tab that looks at it. */
async function watch(t) {
  const { simulation, nodes } = await startNodes(t, { name: 'host' })
  const [host] = nodes
  const view = new LiveView(host)
  t.teardown(() => view.close())
  const table = new SortedTable()
  const plots = new Plots(table)

  const look = (query = {}) => {
    const viewModel = JSON.parse(JSON.stringify(view.viewModel({ table: table.cursor, ...query })))
    table.take(viewModel.table, viewModel.nodes)
    return viewModel
  }

  const start = async (name, values = {}, options = {}) => {
    const node = simulation.createLyre({ name, ...options })
    for (const [key, value] of Object.entries(values)) node.set(key, value)
    await node.start()
    await simulation.run(2_000)
    return node
  }
  const stop = async (node) => {
    await Promise.all([node.stop(), simulation.run(5_000)])
  }

  const rows = () =>
    table.list(look().now, false).map((row) => `${table.nameOf(row)} ${row.key} ${row.text}`)
  /** Each line of a plot, without repetitions. */
  const lines = (key) => {
    const { now } = look()
    if (!plots.has(key)) plots.toggle(key)
    plots.take(look({ lines: plots.query(now) ?? [] }).lines)
    const { lines } = plots.dataOf(plots.all[0], now)
    return lines.map((line) => line.filter((number, index) => number !== line[index - 1]))
  }
  const dead = () =>
    look().nodes.flatMap(({ name, condition }) => (condition === 'gone' ? name : []))

  /** The history of the first row with a key, as seconds after an instant and numbers. */
  const points = (key, sinceAt) => {
    const { now } = look()
    const { id } = [...table.rows.values()].find((row) => row.key === key)
    return view
      .points({ row: id, fromAt: -HOUR_MS, toAt: now })
      .map(([at, ...rest]) => [Math.round((at - sinceAt) / 1_000) + 0, ...rest])
  }

  return { points, simulation, host, view, table, plots, look, start, stop, rows, lines, dead }
}

t.test('each field of a value is a row, and only changes travel', async (t) => {
  const { simulation, host, start, look, rows, table } = await watch(t)
  host.set('load', 0.5)
  const values = { air: { dry: true, at: [1, 2] }, level: '3.5', mode: 'on', raw: Uint8Array.of(1) }
  const ada = await start('ada', values)
  t.same(rows(), [
    ...['ada air.at[0] 1', 'ada air.at[1] 2', 'ada air.dry true', 'ada level 3.5', 'ada mode on'],
    ...['ada raw 1 bytes', 'host load 0.5'],
  ])
  t.strictSame(
    table.list(0, true).map(({ number }) => number),
    [1, 2, 1, 3.5, 1, undefined, 0.5],
  )
  ada.set('air', undefined)
  ada.set('mode', 'broken')
  await simulation.run(1_000)
  t.match(look().table, { rows: { length: 1 }, removed: { length: 3 } })
  t.match(table.list(0, true), { 1: { text: 'broken', number: undefined }, length: 4 })
  t.match(look().table, { rows: { length: 0 }, removed: { length: 0 } })
})

t.test(
  'the table sorts names naturally and numbers as numbers, and filters by words',
  async (t) => {
    const { start, rows, table } = await watch(t)
    await start('bed-10', { level: 9, note: 'dry' })
    await start('bed-2', { level: 10, cold: -3 })
    const by = (column) => {
      table.sortBy(column)
      return rows()
        .map((row) => row.split(' ')[2])
        .join()
    }
    t.same(['value', 'value', 'node', 'key', 'age'].map(by), [
      ...['-3,9,10,dry', '10,9,-3,dry', '-3,10,9,dry', '-3,10,9,dry', '-3,10,9,dry'],
    ])
    t.equal(by('age'), '9,dry,-3,10')
    table.filter = ' LEV  bed-1'
    t.same(rows(), ['bed-10 level 9'])
  },
)

t.test('the keys and groups of libraries are not shown', async (t) => {
  const { simulation, host, start, look } = await watch(t)
  const ada = await start('ada', { 'lyre/leaders/pump': { term: 1 } })
  for (const node of [ada, host]) listFeeds(node)
  host.set('lyre/files/G/a', {})
  await simulation.run(1_000)
  for (const node of [undefined, ada.uuid, host.uuid])
    t.notMatch(JSON.stringify(look({ node })), 'lyre/')
})

t.test('a dead node keeps its last values, until a namesake continues its line', async (t) => {
  const { simulation, host, start, look, rows, lines, dead } = await watch(t)
  const first = await start('bed', { level: 1, old: 7 })
  t.same(lines('level'), [[null, 1]])
  simulation.crash(first, { by: 'power' })
  simulation.setWallClock(host, -24 * HOUR_MS)
  await simulation.run(60_000)
  const { now, nodes, details, events } = look({ node: first.uuid })
  t.ok(Math.abs(now - nodes[1].death.at - 60_000) < 2_000, 'since it was heard last')
  t.same(details['Last values'].flat(), ['level', '1', 'old', '7'])
  t.notMatch(JSON.stringify(events), 'deleted')
  t.same(rows(), ['bed level 1', 'bed old 7'])
  await start('bed', { level: 2 })
  t.same([dead(), rows(), lines('level')], [[], ['bed level 2'], [[null, 1, null, 2]]])
})

t.test('a node that is back before its exit leaves nothing dead, but a twin does', async (t) => {
  const { simulation, start, rows, lines, dead } = await watch(t)
  simulation.crash(await start('bed', { level: 1 }), { by: 'power' })
  await simulation.run(3_000)
  const second = await start('bed', { level: 2 })
  await simulation.run(60_000)
  t.same([dead(), rows(), lines('level')], [[], ['bed level 2'], [[null, 1, null, 2]]])
  await start('bed', { level: 3 })
  await simulation.run(10_000)
  simulation.crash(second, { by: 'power' })
  await simulation.run(60_000)
  t.same(dead(), ['bed'])
})

t.test(
  'a command with the name of a dead node leaves it dead, and a new name does not',
  async (t) => {
    const { simulation, start, dead } = await watch(t)
    const create = (name) => simulation.createLyre({ name, state: '/state' }, { machine: 'pi' })
    const bed = create('bed')
    await bed.start()
    await simulation.run(2_000)
    simulation.crash(bed, { by: 'power' })
    await simulation.run(60_000)
    await start('bed', {}, { headers: { 'lyre-visitor': 'yes' } })
    t.same(dead(), ['bed'])
    await create('north').start()
    await simulation.run(2_000)
    t.same(dead(), [])
  },
)

t.test('a node that dies again before it sets a value keeps the last ones', async (t) => {
  const { start, stop, rows, dead } = await watch(t)
  await stop(await start('bed', { level: 1 }))
  await stop(await start('bed'))
  t.same([dead(), rows()], [['bed'], ['bed level 1']])
})

t.test('stopped devices stay until they are dismissed, and passers-by do not', async (t) => {
  const { simulation, view, start, stop, rows, dead } = await watch(t)
  const visitor = { headers: { 'lyre-visitor': 'yes' } }
  const pump = await start('pump')
  serve(pump, defineService('pump'), {})
  const nodes = [
    pump,
    await start('bed', { level: 1 }),
    await start('set', { level: 2 }, visitor),
    await start('peers', { 'lyre/files/G/a': 1 }, visitor),
    await start('tab', { tilt: 1 }, { headers: { [BROWSER_HEADER]: 'yes' } }),
    await start('chat'),
    await start(undefined, { trial: 1 }),
  ]
  simulation.crash(await start('call', {}, visitor), { by: 'power' })
  for (const node of nodes) await stop(node)
  await simulation.run(30_000)
  t.same([dead(), rows()], [['pump', 'bed'], ['bed level 1']])
  view.dismiss(pump.uuid)
  t.same(dead(), ['bed'])
  view.dismiss('*')
  t.same([dead(), rows()], [[], []])
})

t.test('a command that runs again continues its line, and stays if it crashes', async (t) => {
  const { simulation, start, stop, lines, dead } = await watch(t)
  const visitor = { headers: { 'lyre-visitor': 'yes' } }
  await stop(await start('set', { level: 1 }, visitor))
  const again = await start('set', { level: 2 }, visitor)
  t.same(lines('level'), [[null, 1, null, 2]])
  simulation.crash(again, { by: 'power' })
  await simulation.run(60_000)
  t.same(dead(), ['set'])
})

t.test('in a full table, a dead node stays, and gives up its rows only for new ones', async (t) => {
  const { simulation, view, start, stop, dead } = await watch(t)
  const pump = await start('pump', { level: 1 })
  const fields = (length) => Object.fromEntries(Array.from({ length }, (_, at) => [`f${at}`, 0]))
  let plc = pump
  for (let count = 0; count < 10; count++) {
    plc = await start(`plc ${count}`, {}, { want: [] })
    for (let key = 0; key < 80; key++) plc.set(`v${key}`, fields(count + key === 88 ? 24 : 25))
  }
  await stop(pump)
  const afterSetting = async (key) => {
    plc.set(key, fields(25))
    await simulation.run(1_000)
    return [dead(), view.viewModel({ node: pump.uuid }).details?.['Last values']]
  }
  t.same(await afterSetting('v0'), [['pump'], [['level', '1']]])
  t.same(await afterSetting('v79'), [['pump'], []])
})

t.test('a flood of names does not push out a dead sensor', async (t) => {
  const { simulation, host, start, stop, dead } = await watch(t)
  const sensor = await start('sensor', { level: 1 })
  await simulation.run(10_000)
  await stop(sensor)
  for (let count = 0; count < 300; count++) {
    const peer = { uuid: `${count}`, name: `n${count}`, headers: {}, groups: [], endpoint: '' }
    host.emit('enter', { type: 'enter', peer })
    host.emit('exit', { type: 'exit', peer, cause: 'link' })
  }
  t.match(dead(), { 0: 'sensor', length: 250 })
})

t.test('a value from before the span of a plot is a line across it', async (t) => {
  const { simulation, start, lines, plots } = await watch(t)
  const bed = await start('bed')
  bed.set('level', 4, { ageMs: HOUR_MS })
  await simulation.run(1_000)
  t.same(lines('level'), [[4]])
  plots.spanMs = 6 * HOUR_MS
  t.same(lines('level'), [[null, 4]])
})

t.test('each value has the time of its age, also in a plot that is open', async (t) => {
  const { simulation, start, look, lines, points } = await watch(t)
  const bed = await start('bed')
  const { now } = look()

  for (const level of [1, 2, 3]) {
    bed.set('level', level, { ageMs: 100_000 })
    await simulation.run(10_000)
    lines('level')
  }
  t.same(points('level', now), [
    [-100, 1],
    [-90, 2],
    [-80, 3],
  ])
  t.equal(lines('level')[0].at(-1), 3)

  bed.set('level', 4, { ageMs: 50_000 })
  await simulation.run(2_000)
  bed.set('level', 5)
  await simulation.run(2_000)
  t.same(lines('level'), [[null, 1, 2, 3, 4, 5]])

  bed.set('level', 6, { ageMs: HOUR_MS })
  await simulation.run(2_000)
  t.same(
    points('level', now).slice(-2),
    [
      [32, 5],
      [32, 6],
    ],
    'the order of set() stays',
  )
})

for (const pauseMs of [2_500, 12_000]) {
  t.test(`a line keeps each reading from a pause of the server of ${pauseMs} ms`, async (t) => {
    const { simulation, host, start, look, points } = await watch(t)
    const bed = await start('bed', { level: 0 })
    await simulation.run(1_000)
    bed.set('level', 1)
    await simulation.run(1_000)
    const { now } = look()
    simulation.pause(host, { by: 'stop' })
    for (const level of [2, 3, 4, 5, 6]) {
      await simulation.run(pauseMs / 5)
      bed.set('level', level)
    }
    simulation.resume(host)
    await simulation.run(30_000)
    const readings = points('level', now).filter(([, number]) => number !== null)
    t.same(
      readings.map(([, number]) => number),
      [0, 1, 2, 3, 4, 5, 6],
    )
    t.ok(Math.abs(readings[3][0] - (2 * pauseMs) / 5_000) <= 1, 'each has its own time')
  })
}

for (const [by, ms] of [
  ['stop', 90_000],
  ['suspend', 90_000],
]) {
  t.test(`lines have a gap while the server sleeps for ${ms} ms by ${by}`, async (t) => {
    const { simulation, host, start, look, points } = await watch(t)
    const bed = await start('bed', { level: 1, steady: 7 })
    const { now } = look()
    simulation.pause(host, { by })
    for (const level of [2, 3]) {
      await simulation.run(ms / 3)
      bed.set('level', level)
    }
    await simulation.run(ms / 3)
    simulation.resume(host)
    await simulation.run(30_000)
    const level = points('level', now)
    const steady = points('steady', now)
    t.same(
      [level, steady].map((line) => line.map(([, number]) => number)),
      [
        [1, null, 3],
        [7, null, 7],
      ],
    )
    t.ok(Math.abs(level[1][0]) <= 1 && level[2][0] >= ms / 1_500 && steady[2][0] >= ms / 1_000)
  })
}

t.test('a line has a gap from when its node was heard last, also if it is back soon', async (t) => {
  const { simulation, start, look, lines, points } = await watch(t)
  const bed = await start('bed', { level: 1 })
  const { now } = look()
  simulation.pause(bed, { by: 'suspend' })
  await simulation.run(15_000)
  simulation.resume(bed)
  await simulation.run(10_000)
  t.same(lines('level'), [[null, 1, null, 1]])
  simulation.crash(bed, { by: 'power' })
  await simulation.run(24_000)
  const [, [sleptAt], , [cutAt, number]] = points('level', now)
  t.ok(Math.abs(sleptAt) <= 3 && Math.abs(cutAt - 25) <= 3 && number === null)
})

t.test('a new tab has the line of a sensor whose value is no number now', async (t) => {
  const { simulation, start, lines, rows } = await watch(t)
  const bed = await start('bed', { level: 1, air: { warmth: 2, note: 'dry' } })
  bed.set('level', null)
  bed.set('air', 'unavailable')
  await simulation.run(3_000)
  t.same(rows(), ['bed air unavailable', 'bed air.warmth unavailable', 'bed level null'])
  t.same([lines('level'), lines('air.warmth')], [[[null, 1, null]], [[null, 2, null]]])
  t.same(lines('air'), [])
})

t.test('a crowded history keeps a day with its peaks, gaps and last values', async (t) => {
  const history = new ValueHistory(4_000)
  const all = Array.from({ length: 10 }, () => ({ points: [] }))
  const switched = { points: [] }
  for (let at = 0; at < 24 * HOUR_MS; at += 10_000) {
    const isAway = at >= 14 * HOUR_MS && at < 20 * HOUR_MS
    const number = at === 3 * HOUR_MS ? 99 : isAway ? Number.NaN : Math.sin(at)
    for (const series of all) history.add(series, at, number)
    history.add(switched, at, Number(at < HOUR_MS && at % 20_000 === 0))
  }
  t.ok([...all, switched].flatMap(({ points }) => points).length <= 2 * 4_000)
  const hours = { stepMs: HOUR_MS, first: 0, last: 23 }
  const { numbers } = sample(all[0], hours)
  t.equal(numbers.indexOf(99) >> 1, 3)
  t.same(numbers.slice(2 * 15, 2 * 20), Array(10).fill(null))
  t.same(sample(switched, hours).numbers.slice(2), Array(46).fill(0))
})

t.test(
  'keys without end take bounded memory, and a tab that missed them starts over',
  async (t) => {
    const values = new ValueTable()
    const table = new SortedTable()
    const set = (key, value, at) => values.set('ada', { key, value, ageMs: 0 }, at)
    set('early', 1, 0)
    table.take(values.changes(table.cursor), [])
    set('early', undefined, 0)
    const before = memory('heapUsed')
    for (let count = 1; count <= 40_000; count++) {
      set(`key ${count}`, count, count)
      set(`key ${count - 1}`, undefined, count)
    }
    t.ok(memory('heapUsed') - before < 5_000_000)
    table.take(values.changes(table.cursor), [])
    t.match([...table.rows.values()], { 0: { key: 'key 40000' }, length: 1 })
  },
)

t.test('a large table arrives in parts, also while all of it changes', async (t) => {
  const values = new ValueTable()
  const table = new SortedTable()
  const setAll = (value) => {
    for (let index = 0; index < 5_000; index++)
      values.set(`n${index % 2}`, { key: `k${index}`, value, ageMs: 0 }, value)
  }
  const sizes = [1, 2, 3].map((value) => {
    setAll(value)
    table.take(values.changes(table.cursor), [])
    return table.rows.size
  })
  t.ok(sizes[0] < 4_000)
  t.same([sizes[2], table.isFull], [4_000, true])
  for (const _ of [1, 2, 3]) table.take(values.changes(table.cursor), [])
  t.ok([...table.rows.values()].every(({ number }) => number === 3))
})

t.test('a query for lines cannot ask for steps without end', async (t) => {
  const values = new ValueTable()
  values.set('ada', { key: 'k', value: 1, ageMs: 0 }, 0)
  t.ok(JSON.stringify(values.lines(Array(1_024).fill([1, 1, -1e15]), 1e9)).length < 100_000)
  t.throws(() => VIEW_QUERY({ lines: [[1, 0, 0]] }, 'scene'), { name: 'UsageError' })
})

t.test('an axis has round ticks around numbers of any size', async (t) => {
  t.same(ticksFor(0.1, 0.3).labels, ['0.1', '0.15', '0.2', '0.25', '0.3'])
  const ranges = [
    [0, 0],
    [-7, -7],
    [1e8 - 4e-8, 1e8 + 4e-8],
    [-1.3e-11, 4e-12],
    [-1e308, 1e308],
    [5e-324, 1e-323],
  ]
  for (const [least, most] of ranges) {
    const { labels, heightOf } = ticksFor(least, most)
    const isInside = heightOf(least) >= 0 && heightOf(most) <= labels.length - 1
    t.ok(isInside && labels.length <= 6 && new Set(labels).size === labels.length, `${labels}`)
  }
})

t.test('no two fields share a row, however long or dotted their names are', async (t) => {
  const long = 'x'.repeat(5_000)
  const names = [`${long}a`, `${long}b`, `${long}a${long}`, `${long}b${long}`, 'a.b', 'c[0]']
  const value = { ...Object.fromEntries(names.map((name) => [name, 1])), a: { b: 2 }, c: [3] }
  const paths = [...readingsOf(value).keys()]
  t.same(paths.slice(4), ['["a.b"]', '["c[0]"]', '.a.b', '.c[0]'])
  t.ok(paths.every(({ length }) => length < 200))
  t.equal(label('greenhouse-north-sensor-12', 20), 'greenhouse-n…nsor-12')
})

t.test('a number loses only the noise of floating point', async (t) => {
  const kept = ['52.52040012', '52.520000001', '0.000012345678', '52.5200000000000000', '1e+21']
  t.same(kept.map(rounded), kept)
  t.same([0.1 + 0.2, 1.1e-20 * 3].map(String).map(rounded), ['0.3', '3.3e-20'])
})

t.test('a hint gives a unit to a value or a field, and has no row itself', async (t) => {
  const { simulation, start, look, table } = await watch(t)
  const ada = await start('ada', {
    level: 3,
    air: { warmth: 21.44, note: 'dry' },
    'homeassistant/air/warmth': { unit_of_measurement: '°C', suggested_display_precision: 1 },
    'homeassistant/air/note': { unit_of_measurement: '%' },
    'homeassistant/level': { unit_of_measurement: {}, suggested_display_precision: 500 },
  })
  const shown = () => table.list(look().now, false).map((row) => formatted(row.text, row).join(''))
  t.same(shown(), ['dry', '21.4°C', '3'])
  ada.set('homeassistant/level', { unit_of_measurement: 'm' })
  ada.set('homeassistant/air/warmth', undefined)
  await simulation.run(1_000)
  t.same(shown(), ['dry', '21.44', '3m'])
})

t.test('a value without a reading shows a dash, and the string null does not', async (t) => {
  const { start, look, table } = await watch(t)
  await start('ada', { driver: 'null', level: null })
  const shown = table.list(look().now, false).map((row) => formatted(row.text, row).join(''))
  t.same(shown, ['null', '–'])
})

t.test('a zoomed plot shows a past time in finer steps, and stays there', async (t) => {
  const { simulation, view, start, look, plots, lines } = await watch(t)
  const ada = await start('ada', { level: 0 })
  const { now } = look()
  for (const level of [1, 5, 3, 4, 2]) {
    await simulation.run(100)
    ada.set('level', level)
  }
  await simulation.run(HOUR_MS)
  t.same(lines('level'), [[2]])
  const period = { fromAt: now - 1_000, toAt: now + 2_000 }
  plots.zoomTo(period, look().now)
  t.same(lines('level'), [[0, 1, 5, 3, 4, 2]])
  await simulation.run(5_000)
  t.equal(plots.query(look().now), undefined)
  const points = view.points({ row: plots.all[0].rows[0].id, fromAt: now + 250, toAt: now + 450 })
  t.same(
    points.map(([, number]) => number),
    [5, 3, 4],
  )
  plots.zoomTo(undefined, look().now)
  t.same(lines('level'), [[2]])
})

t.test('zooming in keeps the latest data in view, or else the middle', async (t) => {
  const plots = new Plots(new SortedTable())
  for (const now of [300_000, 301_000, 302_000]) plots.zoomIn(now)
  t.strictSame(plots.zoom, { fromAt: 262_500, toAt: 300_000 })
  plots.zoomTo({ fromAt: 0, toAt: 40_000 }, 303_000)
  plots.zoomIn(303_000)
  t.strictSame(plots.zoom, { fromAt: 10_000, toAt: 30_000 })
})

t.test('each reading is a point, even if it equals the one before', async (t) => {
  const { simulation, start, points } = await watch(t)
  const bed = await start('bed')
  const levels = Array.from({ length: 60 }, (_, second) => Math.floor(second / 25))
  for (const level of levels) {
    bed.set('level', level)
    await simulation.run(1_000)
  }
  t.strictSame(numbersOf(points('level', 0)), levels)
})

t.test('a full history drops repeated readings before any change, and says so', async (t) => {
  const history = new ValueHistory(100)
  const series = { points: [] }
  const changes = [100, 101, 102, 103, 104, 105]
  for (let at = 0; at < 10_000; at++)
    history.add(series, 1_000 * at, changes.filter((each) => each <= at).length % 2)
  const points = pointsIn(series, { fromAt: 0, toAt: 1e7 })
  t.strictSame(
    points.slice(1, 7),
    changes.map((at, index) => [1_000 * at, (index + 1) % 2, '', true]),
  )
  t.strictSame(points.at(-1), [9_999_000, 0])
})

t.test('an open plot keeps the unit of each point', async (t) => {
  const { simulation, start, look, plots, lines } = await watch(t)
  const bed = await start('bed')
  for (const [unit, warmth] of Object.entries({ '°C': 20, '°F': 68, K: 293 })) {
    bed.set('homeassistant/warmth', { unit_of_measurement: unit })
    bed.set('warmth', warmth)
    for (let count = 0; count < 3; count++) {
      await simulation.run(2_000)
      lines('warmth')
    }
  }
  const {
    lines: [numbers],
    units: [units],
  } = plots.dataOf(plots.all[0], look().now)
  const labelled = numbers.flatMap((number, index) =>
    number === null ? [] : number + units[index],
  )
  t.strictSame([...new Set(labelled)], ['20°C', '68°F', '293K'])
})

t.test('a number that rounds to zero has no minus sign', async (t) => {
  t.strictSame(
    ['-0.04', '-0.06', '-10.04'].map((text) => formatted(text, { decimals: 1 })[0]),
    ['0.0', '-0.1', '-10.0'],
  )
})

t.test('no text in a CSV file becomes a formula, and a negative number stays one', async (t) => {
  const lineOf = (node) =>
    csvOf([{ node, key: 'k', field: '', points: [[0, -1]] }], 1_000).split('unit\r\n')[1]
  const [time, rest] = lineOf('say "a, -5"').split(/,(.*)/s)
  t.same([Date.parse(time), rest], [1_000, '"say ""a, -5""","k","",-1,""\r\n'])
  t.match(time, /[-+]\d\d:\d\d$/, 'the time is local')
  for (const node of ['=1', '+1', '-1+1', '-1,-A1', '@a', ' =1', '\t=1', '\r=1', '"=1', '＝1'])
    t.match(lineOf(node), /\d,"'/, JSON.stringify(node))
  t.match(lineOf('a;=1'), `"a;'=1"`, 'for a spreadsheet that splits at semicolons')
})

t.test('each point keeps the unit that it had, also over a restart', async (t) => {
  const { simulation, start, stop, points } = await watch(t)
  const hint = (unit) => ({ 'homeassistant/warmth': { unit_of_measurement: unit } })
  const bed = await start('bed', { warmth: 20 })
  for (const values of [hint('°C'), { warmth: 68, ...hint('°F') }, { warmth: 70 }]) {
    for (const [key, value] of Object.entries(values)) bed.set(key, value)
    await simulation.run(1_000)
  }
  await stop(bed)
  await stop(await start('bed', { warmth: 294, ...hint('K') }))
  await start('bed', { warmth: 5 })
  t.same(
    points('warmth', 0).flatMap(([, number, unit = '']) => (number === null ? [] : number + unit)),
    ['20°C', '68°F', '70°F', '294K', '5'],
  )
})

t.test('a CSV file tells apart twins, and a dotted key from a field', async (t) => {
  const { start, look, table } = await watch(t)
  const one = await start('pi', { m: { a: { b: 1 } }, 'm.a': { b: 2 }, 'm.a.b': 3 })
  const other = await start('pi', { m: [4] })
  const { now } = look()
  const [first, second] = [one, other].map(({ uuid }) => `pi (${uuid.slice(0, 6)})`)
  t.same(
    table
      .list(now, false)
      .slice()
      .sort((one, other) => one.number - other.number)
      .map((row) => csvLineOf(row, table.nameOf(row), []))
      .map(({ node, key, field }) => [node, key, field]),
    [
      [first, 'm', 'a.b'],
      [first, 'm.a', 'b'],
      [first, 'm.a.b', ''],
      [second, 'm', '[0]'],
    ],
  )
})

t.test('a string with more digits than a number can hold stays a string', async (t) => {
  const texts = ['9007199254740991', '9007199254740993', '-12345678901234567891']
  t.strictSame(
    texts.map((text) => readingsOf(text).get('').number),
    [9_007_199_254_740_991, undefined, undefined],
  )
})

t.test('a number in a string may have a sign, an exponent and spaces around it', async (t) => {
  const texts = ['21.5\r\n', '+21.5', '1e3', ' -2.5E-1', 'ON\n', '07', '1e999', '\n']
  t.strictSame(
    texts.map((text) => readingsOf(text).get('').number),
    [21.5, 21.5, 1_000, -0.25, 1, undefined, undefined, undefined],
  )
  t.same(formatted('+21.5\n', { unit: '°C', decimals: 2 }), ['21.50', '°C'])
})

t.test('the node of the server has a point for each of its own values', async (t) => {
  const { simulation, host, points, rows } = await watch(t)
  for (const valve of [0, 1, 0, 1, { toJSON: () => 0 }]) {
    host.set('valve', valve)
    await simulation.run(100)
  }
  t.same(numbersOf(points('valve', 0)), [0, 1, 0, 1, 0])
  host.set('valve', undefined)
  t.same(rows(), [])
})

t.test('a short freeze of the server is a gap only up to the first waiting value', async (t) => {
  const { simulation, host, start, look, points } = await watch(t)
  const bed = await start('bed', { level: 0 })
  const { now } = look()
  simulation.pause(host, { by: 'stop' })
  for (let level = 1; level <= 6; level++) {
    await simulation.run(1_000)
    if (level === 4) simulation.resume(host)
    bed.set('level', level)
  }
  await simulation.run(1_000)
  t.same(points('level', now).slice(1), [[0, null], ...[1, 2, 3, 4, 5, 6].map((at) => [at, at])])
})

for (const downMs of [3_000, 60_000]) {
  t.test(`an old value erases nothing of a run that ended ${downMs} ms before`, async (t) => {
    const { simulation, start, points } = await watch(t)
    const first = await start('bed', { level: 1 })
    for (const level of [2, 3]) {
      first.set('level', level)
      await simulation.run(2_000)
    }
    simulation.crash(first, { by: 'power' })
    await simulation.run(downMs)
    const second = await start('bed')
    second.set('level', 1, { ageMs: downMs + 7_000 })
    await simulation.run(60_000)
    const line = points('level', 0)
    t.same(numbersOf(line), [1, 2, 3, null, 1])
    t.ok(line[4][0] - line[3][0] >= downMs / 1_000)
  })
}

t.test('all lines continue after a common restart of many nodes', async (t) => {
  const values = new ValueTable()
  const nodes = Array.from({ length: 12 }, (_, index) => `n${index}`)
  const setAll = (value) => {
    for (const node of nodes)
      for (let key = 0; key < 240; key++)
        values.set(node, { key: `${key}`, value, ageMs: 0 }, value)
  }
  setAll(1)
  for (const node of nodes) {
    values.end(node, 2)
    values.inherit(node, node)
  }
  setAll(3)
  const [{ id }] = values.rowsOf('n0')
  t.same(numbersOf(values.points({ row: id, fromAt: 0, toAt: 3 })), [1, null, 3])
})

for (const order of ['before', 'after']) {
  t.test(`a unit that changes often belongs to the value that it comes ${order}`, async (t) => {
    const values = new ValueTable()
    const wanted = Array.from({ length: 100 }, (_, step) => [20 * step, step >> 1, `u${step % 3}`])
    for (const [at, value, unit] of wanted) {
      const both = [
        { key: 'homeassistant/power', value: { unit_of_measurement: unit }, ageMs: 0 },
        { key: 'power', value, ageMs: 0 },
      ]
      for (const news of order === 'before' ? both : both.reverse()) values.set('ada', news, at)
    }
    t.same(values.points({ row: 1, fromAt: -1, toAt: 2_000 }), wanted)
  })
}

t.test('a point keeps its unit when the history becomes coarser', async (t) => {
  const history = new ValueHistory(100)
  const series = { points: [] }
  for (let at = 0; at < 1_000; at++) history.add(series, 1_000 * at, at, `u${at}`)
  const points = pointsIn(series, { fromAt: 0, toAt: 1e6 })
  t.ok(points.every(([, number, unit]) => unit === `u${number}`))
})

for (const [kind, names] of [
  ['twins', ['pi', 'pi']],
  ['clones', ['bed-1', 'bed-2']],
]) {
  for (const apartMs of [0, 60_000]) {
    t.test(`${kind} that lose power ${apartMs} ms apart keep their own lines`, async (t) => {
      const { simulation, view, table, stop, look, dead } = await watch(t)
      const boot = async (index, level) => {
        const options = { name: names[index], state: '/state' }
        const node = simulation.createLyre(options, { machine: `m${index}` })
        node.set('level', level)
        await Promise.all([node.start(), simulation.run(2_000)])
        return node
      }

      if (kind === 'clones') {
        await stop(await boot(0, 900))
        view.dismiss('*')
        simulation.disk('m1').restore(simulation.disk('m0').snapshot())
      }

      const one = await boot(0, 900)
      const other = await boot(1, 100)
      await simulation.run(20_000)
      simulation.crash(one, { by: 'power' })
      await simulation.run(apartMs + 2_000)
      simulation.crash(other, { by: 'power' })
      await simulation.run(10_000)

      await boot(1, 101)
      await simulation.run(60_000)
      t.same(dead(), [names[0]])
      const lines = table
        .list(look().now, false)
        .map(({ id }) => numbersOf(view.points({ row: id, fromAt: 0, toAt: 1e15 })))
      t.same(lines.sort(), [
        [100, null, 101],
        [900, null],
      ])
    })
  }
}
