/** The page tells nodes that it has not heard yet from nodes that are not there. */

import t from 'tap'
import { z } from 'zod'
import { openMap } from '../../src/libraries/maps/index.ts'
import { NodeDescriptions } from '../../web/server/node-descriptions.ts'
import { Overviews } from '../../web/server/operations/overview.ts'
import { LiveView } from '../../web/server/view-models/live-view.ts'
import { startDoors } from '../support/fleet.ts'

async function start(t, settings = {}) {
  const { simulation, doors } = await startDoors(t, 3, settings)
  const host = simulation.createLyre({ name: 'host' })
  const warnings = []
  host.on('warning', ({ code }) => warnings.push(code))
  const open = async () => {
    await simulation.runUntil(host.start())
    const view = new LiveView(host)
    t.teardown(() => view.close())
    return view
  }
  return { simulation, doors, host, warnings, open }
}

t.test('on a slow link, the page is early until all nodes have answered', async (t) => {
  const { simulation, host, open } = await start(t, { links: { latencyMs: 400 } })
  const view = await open()
  const overviews = new Overviews(host, new NodeDescriptions(host))
  for (let step = 0; step < 30; step++) {
    const { answers, nodes } = view.viewModel({})
    const { isEarly, services } = overviews.get()
    if (!answers.isEarly) t.equal(nodes.length, 4)
    if (!isEarly) t.equal(services[0].nodes.length, 3)
    await simulation.run(500)
  }
  t.same(
    [view.viewModel({}).answers, overviews.get().isEarly],
    [{ isEarly: false, missing: [] }, false],
  )
})

t.test('the page names a node that the server cannot reach, until it can', async (t) => {
  const { simulation, doors, host, open } = await start(t)
  simulation.partition([[host], [doors[0]]])
  const view = await open()
  await simulation.run(15_000)
  t.same(view.viewModel({}).answers.missing, [{ id: doors[0].uuid, name: 'door-1' }])
  simulation.heal()
  await simulation.run(30_000)
  view.viewModel({})
  await simulation.run(3_000)
  t.same(view.viewModel({}).answers.missing, [])
})

t.test('one early look of the page causes no warning for the program of its node', async (t) => {
  const { simulation, host, warnings, open } = await start(t)
  await open()
  new Overviews(host, new NodeDescriptions(host)).get()
  await simulation.run(10_000)
  t.same(warnings, [])
})

t.test('the settings of a program that is off stay known while a keeper has the map', async (t) => {
  const { simulation, host, open } = await start(t)
  await open()
  const [room, keeper] = ['room', 'keeper'].map((name) =>
    simulation.createLyre({ name, state: '/state' }),
  )
  await simulation.runUntil(openMap(room, 'game', { keys: { minutes: z.int().max(120) } }))
  await simulation.runUntil(openMap(keeper, 'game'))
  const descriptions = new NodeDescriptions(host)
  descriptions.rows()
  const declarers = async () => {
    await simulation.run(5_000)
    return descriptions.rows().flatMap(({ nodes, settings }) => settings.map(() => nodes))
  }

  t.same(await declarers(), [[room.uuid]])
  await simulation.runUntil(room.stop())
  t.same(await declarers(), [[]])
  await simulation.runUntil(keeper.stop())
  t.same(await declarers(), [])
})
