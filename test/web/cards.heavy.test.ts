/** The cards of the overview, as a tab makes them from the view model of a simulated network. */

import t from 'tap'
import * as z from 'zod'
import { jsonSchemaOf } from '../../src/base/json-schema.ts'
import { typedValues } from '../../src/index.ts'
import { cardsOf } from '../../web/page/overview/cards.ts'
import { durationOf, troublesOf } from '../../web/page/overview/problems.ts'
import { programsOf, readingsByNode } from '../../web/page/overview/programs.ts'
import { forPeople } from '../../web/page/overview/rounding.ts'
import { SortedTable } from '../../web/page/values/table.ts'
import { LiveView } from '../../web/server/view-models/live-view.ts'
import { simulatedDevices } from '../support/devices.ts'
import { startNodes } from '../support/simulation.ts'

const titled = (title) => z.number().meta({ title })

/** The dashboard runs on the machine `office`. The machine `cellar` is off. */
async function watch(t, ...names) {
  const { simulation } = await startNodes(t)
  const network = await simulatedDevices(simulation)
  for (const name of ['cellar', 'office', 'hall', 'store']) network.admit(name)
  const [host, ...nodes] = ['office/web', ...names].map((name) =>
    network.node(name.split('/')[0], { name }),
  )
  const view = new LiveView(host)
  t.teardown(() => view.close())
  await simulation.runUntil(Promise.all([host, ...nodes].map((node) => node.start())))

  const table = new SortedTable()
  async function look(ms = 3_000) {
    view.viewModel({ table: table.cursor })
    await simulation.run(ms)
    const viewModel = view.viewModel({ table: table.cursor })
    table.take(viewModel.table, viewModel.nodes)
    const troubles = troublesOf(viewModel, undefined)
    const programs = programsOf(viewModel, { readings: readingsByNode(table.rows.values()) })
    const { cards } = cardsOf(programs, troubles, viewModel.now)
    const { now } = viewModel
    return { now, cards, troubles, byName: Object.fromEntries(cards.map((one) => [one.name, one])) }
  }
  return { simulation, view, nodes, table, look }
}

const titlesOf = ({ readings }) => readings.map(({ title }) => title)

t.test('a machine has one card, on which equal titles name their program', async (t) => {
  const { simulation, nodes, look } = await watch(t, 'store/probe', 'hall/wall', 'hall/floor')
  for (const node of nodes) typedValues(node, { warmth: titled('Warmth') }).set('warmth', 20)
  const { cards, byName } = await look()
  t.same(
    cards.map(({ name }) => name),
    ['hall', 'store', 'office'],
  )
  t.same(titlesOf(byName.hall), ['Warmth (floor)', 'Warmth (wall)'])

  await simulation.runUntil(nodes[2].stop())
  t.equal((await look(1_000)).byName.hall.gone.length, 0, 'it may be restarting')
  const { hall } = (await look(5_000)).byName
  t.same([titlesOf(hall), hall.gone.map(({ node }) => node.name)], [['Warmth'], ['hall/floor']])
})

t.test('readings come as they are declared, and a card counts the others', async (t) => {
  const { nodes, table, look } = await watch(t, 'hall/sensor')
  const air = z.object({ wet: titled('Wet'), dew: titled('Dew') })
  const live = typedValues(nodes[0], { warmth: titled('Warmth'), air, 'bed/*': titled('Bed') })
  nodes[0].set('age', 1)
  for (const key of ['bed/2', 'bed/1', 'warmth']) live.set(key, 1)
  live.set('air', { dew: 1, wet: 1 })

  const { hall } = (await look()).byName
  t.same([titlesOf(hall), hall.hiddenCount], [['Warmth', 'Wet', 'Dew', 'Bed'], 2])
  t.same(
    table.list(0, false).map(({ key }) => key),
    ['warmth', 'air.wet', 'air.dew', 'bed/1', 'bed/2', 'age'],
  )
})

t.test('only fractions are rounded, by their hint, their step, or to four digits', async (t) => {
  const { nodes, table, look } = await watch(t, 'hall/sensor')
  const values = { a: 52.6405737392, b: 123_456.7, c: 0.000_012_345_6, d: 1_234_567, e: '1.23456' }
  for (const [key, value] of Object.entries({ ...values, f: -0.04 })) nodes[0].set(key, value)
  nodes[0].set('homeassistant/f', { suggested_display_precision: 1 })
  typedValues(nodes[0], { step: z.number().multipleOf(0.25) }).set('step', 1_234.5)
  await look()
  t.same(
    table.list(0, false).map((row) => forPeople(row, 'de')[0]),
    ['1234,50', '52,64', '123456,7', '1,235E-5', '1234567', '1.23456', '0,0'],
  )
})

t.test('a meter keeps its three decimals, and no fraction loses all of them', async (t) => {
  const numbers = [
    48_400.691,
    48_400.691_000_000_006,
    48_400.691_2,
    19.999_99,
    0.1 + 0.2,
    0.012_345,
  ]
  t.same(
    numbers.map((number) => forPeople({ number, isNumber: true }, 'en')[0]),
    ['48400.691', '48400.691', '48400.7', '20.0', '0.3', '0.01235'],
  )
})

t.test('an own report about a node or machine is one alarm on its card', async (t) => {
  const { nodes, look } = await watch(t, 'hall/alarm', 'store/alarm', 'store/sensor')
  const order = (await look()).cards.map(({ name }) => name)
  for (const node of nodes.slice(0, 2)) {
    for (const subject of ['store/sensor', 'office', 'cellar/sensor'])
      node.report('too-humid', 'is too humid', { subject, severity: 'warning' })
  }
  nodes[0].report('too-humid', 'has no node', { subject: 'shelf' })
  nodes[0].report('log-unsaved', 'has a code of Lyre', { subject: 'store' })

  const { cards, troubles } = await look()
  const alarmsIn = (all) =>
    all.flatMap(({ isAlarm, kind, who }) => (isAlarm ? `${kind} ${who}` : []))
  t.same(Object.fromEntries(cards.map(({ name, troubles }) => [name, alarmsIn(troubles)])), {
    cellar: ['bad cellar/sensor'],
    hall: [],
    office: ['bad office'],
    store: ['bad store/sensor'],
  })
  t.equal(alarmsIn(troubles.slice(0, 3)).length, 3, 'they come first')
  t.same(
    cards.map(({ name }) => name),
    ['cellar', ...order],
  )
})

t.test('a dead machine keeps its alarm, and gets a card for one after its dismissal', async (t) => {
  const { simulation, view, nodes, look } = await watch(t, 'hall/alarm', 'store/alarm')
  const alarmsOn = async (name, ms) =>
    (await look(ms)).byName[name]?.troubles.flatMap(({ isAlarm, text }) => (isAlarm ? text : []))
  nodes[0].report('too-humid', 'is too humid', { subject: 'hall' })
  await simulation.run(3_000)
  simulation.crash(nodes[0], { by: 'power' })
  t.strictSame(await alarmsOn('hall', 60_000), ['is too humid (last report)'])

  view.dismiss('*')
  t.equal(await alarmsOn('hall'), undefined)
  nodes[1].report('mute', 'is mute', { subject: 'hall', severity: 'warning' })
  t.strictSame([await alarmsOn('hall'), await alarmsOn('store')], [['is mute'], []])
})

t.test('a missing machine says for how long, as far as the server knows', async (t) => {
  const { simulation, nodes, look } = await watch(t, 'hall/sensor', 'store/sensor')
  await simulation.run(600_000)
  simulation.crash(nodes[0], { by: 'power' })
  const { troubles, now } = await look(310_000)
  t.strictSame(
    troubles.map((trouble) => `${trouble.who} ${durationOf(trouble, now)}`),
    ['cellar for at least 15 min', 'hall for 5 min'],
  )
})

t.test('metadata that only the output of a validator has gives its control', async (t) => {
  const notes = { title: 'Light', call: 'room.dim' }
  const input = () => ({ title: 'Room', properties: { light: { anyOf: [{ type: 'number' }] } } })
  const output = () => ({
    title: 'Other',
    properties: { light: { anyOf: [{ ...notes, minimum: 1 }] } },
  })
  t.strictSame(jsonSchemaOf({ '~standard': { jsonSchema: { input, output } } }), {
    title: 'Room',
    properties: { light: { anyOf: [{ type: 'number', ...notes }] } },
  })
})
