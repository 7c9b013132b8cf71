/** The view models of a real network and of a recorded run. */

import t from 'tap'
import { Simulation } from '../../sim/index.ts'
import { Narrator } from '../../sim/runs/event-narrator.ts'
import { planRun, run } from '../../sim/runs/run.ts'
import { LiveView } from '../../web/server/view-models/live-view.ts'
import { Recording } from '../../web/server/view-models/run-recording.ts'
import { wholeList } from '../support/list-patterns.ts'
import { memory } from '../support/memory.ts'
import { startNodes } from '../support/simulation.ts'

t.test('a flood hides no other event, and whispers stay private', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'host', group: 'G' }, { name: 'ada' })
  const [host, ada] = nodes
  const view = new LiveView(host)
  await simulation.run(2_000)
  for (let count = 0; count < 2_000; count++) ada.shout('G', Uint8Array.of(255, 0))
  ada.whisper(host.uuid, 'secret')
  await simulation.run(1_000)
  const { events } = view.viewModel({})
  t.match(events, [{ text: 'whispered to host' }, { quote: '2 bytes' }])
  t.match(events.at(-1), { who: 'ada', text: 'is here' })
  t.notMatch(JSON.stringify(events), 'secret')
})

t.test('a recording has the contacts and faults of any time, in any order', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  const recording = new Recording('')
  const narrator = new Narrator((moment) => recording.add(moment))
  simulation.observe(narrator)
  const nodes = [simulation.createLyre(), simulation.createLyre()]
  await Promise.all(nodes.map((node) => node.start()))

  simulation.schedule(10_000, () => simulation.schedule(10_000, simulation.partition([[nodes[0]]])))
  await simulation.run(50_000)
  narrator.poll(simulation.now)
  await simulation.run(10_000)
  simulation.crash(nodes[0], { by: 'power' })
  await simulation.run(60_000)

  const at = (seconds) => {
    const { nodes, links, run } = recording.viewModel({ at: 1_000 * seconds })
    return [nodes[0].condition, ...links.map((link) => link[2]), ...run.faults].join()
  }
  t.same([120, 15, 55, 5, 61].map(at), [
    'unpowered',
    'here,cut,The network separates n0 from all others',
    'here,up',
    'here,up',
    'unpowered,weak',
  ])
})

/** Records a simulation whose nodes are named after their machines. */
async function record(...machines) {
  const simulation = new Simulation({ seed: 1 })
  const recording = new Recording('')
  const name = ({ machine }) => machine
  simulation.observe(new Narrator((moment) => recording.add(moment), name))
  const nodes = machines.map((machine) => simulation.createLyre({}, { machine }))
  await Promise.all(nodes.map((node) => node.start()))
  return { simulation, recording, nodes }
}

t.test('a recording tells a power cut from a crash', async (t) => {
  const { simulation, recording, nodes } = await record('a', 'b', 'c')
  simulation.crash(nodes[0], { by: 'kill' })
  simulation.crash(nodes[1], { by: 'power' })
  simulation.cutPower('c')
  const { events } = recording.viewModel({ at: simulation.now })
  t.strictSame(
    events.filter(({ kind }) => kind === 'fault').map(({ who, text }) => `${who} ${text}`),
    ['c loses power', 'b loses power', 'a crashes'],
  )
})

t.test('a recording has the sides of all partitions of a time, but not of stalls', async (t) => {
  const { simulation, recording } = await record('a', 'b', 'c', 'd')
  const during = (at, ms, sides) =>
    simulation.schedule(at, () => simulation.schedule(ms, simulation.partition(sides)))
  simulation.stall('a', 'b', { ms: 1_000 })
  during(1_000, 1_500, [['a'], ['b', 'c']])
  during(2_000, 3_000, [['a'], ['b', 'c']])
  during(4_000, 2_000, [['c']])
  await simulation.run(7_000)
  const at = (ms) => recording.viewModel({ at: ms }).run.sides.map((side) => side.join(''))
  t.same([500, 1_000, 3_000, 4_000, 5_000, 6_000].map(at), [
    [],
    ['a', 'bc'],
    ['a', 'bc'],
    ['a', 'b', 'c', 'd'],
    ['abd', 'c'],
    [],
  ])
})

t.test('a failed check stands among the events at its time', async (t) => {
  const { simulation, recording } = await record('store', 'till')
  simulation.schedule(3_000, () => simulation.heal())
  await simulation.run(4_000)
  const failure = { check: { name: 'kept', at: 2_000 }, faults: [{ at: 1, text: 'a fault' }] }
  recording.end({ verdict: 'failed', ...failure })
  const { events, nodes, run } = recording.viewModel({ at: 2_000 })
  t.match(events[0], { at: 2_000, text: 'The check “kept” fails' })
  t.match(nodes, wholeList([{ name: 'store' }, { name: 'till' }]))
  t.match(run.result, failure)
})

t.test('a recording tells live values as values', async (t) => {
  const { simulation, recording, nodes } = await record('store', 'till')
  nodes[0].set('open', true)
  nodes[1].values()
  await simulation.run(2_000)
  const { events } = recording.viewModel({ at: 2_000 })
  t.same(
    events.filter(({ kind }) => kind === 'message').map(({ who, text }) => `${who} ${text}`),
    ['till gets the value open of store', 'store sets the value open'],
  )
})

t.test('a run is the same with and without moments', async (t) => {
  const plan = planRun({ seed: 5, nodes: 4, ms: 70_000, workload: 'roam' })
  const moments = []
  const { digest } = await run(plan, { moment: (moment) => moments.push(moment) })
  t.equal(digest, (await run(plan)).digest)
  t.ok(moments.some(({ kind }) => kind === 'fault'))
})

t.test('a long run keeps its end, and the nodes of its beginning', async (t) => {
  const recording = new Recording('')
  recording.add({ at: 0, kind: 'change', text: '', node: 'a', facts: { name: 'n0', groups: [] } })
  for (let at = 1; at <= 500_000; at++) recording.add({ at, kind: 'change', text: '' })
  t.match(recording.viewModel({ at: 0 }), {
    nodes: wholeList([{ name: 'n0' }]),
    timeline: { fromAt: 50_000, toAt: 500_000 },
  })
})

t.test('the list of events keeps only the beginning of each value', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'host' }, { name: 'ada' })
  const view = new LiveView(nodes[0])
  const before = memory('heapUsed')
  for (let count = 0; count < 500; count++) {
    nodes[1].set('text', `${count}${'x'.repeat(60_000)}`)
    await simulation.run(10)
  }
  t.ok(memory('heapUsed') - before < 10_000_000)
  t.match(view.viewModel({}).events[0], { text: /^set text to "499x+…$/ })
})

t.test('the page shows values, also if the program of its node wants none', async (t) => {
  const { simulation, nodes } = await startNodes(t, { want: [] }, { name: 'ada' })
  const [host, ada] = nodes
  const view = new LiveView(host)
  ada.set('door', 'open')
  await simulation.run(2_000)
  t.match(view.viewModel({}).events[0], { who: 'ada', text: 'set door to "open"' })
  view.close()
  await simulation.run(1)
  t.same(host.values(), [])
})

t.test('a value is an event only if it changes, and values hide no shout', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'host', group: 'G' }, { name: 'ada' })
  const view = new LiveView(nodes[0])
  await simulation.run(2_000)
  nodes[1].shout('G', 'hello')
  for (let count = 0; count < 60; count++) {
    nodes[1].set('pump', { isOn: true })
    nodes[1].set('level', count)
    await simulation.run(1_000)
    if (count === 1)
      t.equal(view.viewModel({}).events.filter(({ text }) => /pump/.test(text)).length, 1)
  }
  t.ok(view.viewModel({}).events.some(({ quote }) => quote === 'hello'))
})

t.test('events from before the clock was set have their true time', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'host' }, { name: 'ada' })
  const [{ clock }, ada] = nodes
  const view = new LiveView(nodes[0])
  ada.set('door', 'open')
  await simulation.run(2_000)
  const [{ at }] = view.viewModel({}).events
  const { wall } = clock
  clock.wall = () => wall() + 1e12
  const { events, timeline } = view.viewModel({})
  t.ok(Math.abs(events[0].at - at - 1e12) <= 1)
  t.ok(timeline.fromAt < events[0].at && events[0].at < timeline.toAt)
  t.ok(timeline.bars.some(([count]) => count > 0))
})
