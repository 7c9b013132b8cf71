/** What a library gets from its node: a folder, randomness, the uptime and the id of the boot. */

import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { createNetworkKey } from '../../../src/index.ts'
import { instantNode } from '../../support/instant-node.ts'
import { recordsOf } from '../../support/log-records.ts'
import { PORT, receiverOf } from '../../support/log-world.ts'
import { World } from '../../support/world.ts'

t.test('a library gets a folder in the state folder, which survives a power cut', async (t) => {
  for (let seed = 1; seed <= 8; seed++) {
    const simulation = new Simulation({ seed })
    const lyre = simulation.createLyre({ state: '~/robot' })
    const folder = await simulation.runUntil(lyre.stateFolder('scores'))
    t.equal(folder, '/home/robot/scores')
    simulation.crash(lyre)
    t.strictSame(await simulation.runUntil(simulation.restart(lyre).disk.readdir(folder)), [])
  }
})

t.test('a folder needs the option state and a plain name', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  await t.rejects(simulation.createLyre().stateFolder('scores'), /scores needs a state folder/)
  for (const name of ['', '..', 'a/b', 'lyre.lock', undefined]) {
    await t.rejects(simulation.createLyre({ state: '/s' }).stateFolder(name), /name of a folder/)
  }
})

t.test('randomness follows the seed, and differs after a restart', async (t) => {
  const draw = (seed) => {
    const simulation = new Simulation({ seed })
    const lyre = simulation.createLyre()
    simulation.crash(lyre)
    return [lyre, simulation.restart(lyre)].map((node) => `${node.random()} ${node.randomBytes(4)}`)
  }
  t.strictSame(draw(1), draw(1))
  t.equal(new Set([...draw(1), ...draw(2)]).size, 4)
  const lyre = new Simulation({ seed: 1 }).createLyre()
  const tenths = Array.from({ length: 200 }, () => Math.floor(10 * lyre.random()))
  t.strictSame([...new Set(tenths)].sort(), [0, 1, 2, 3, 4, 5, 6, 7, 8, 9])
  t.throws(() => lyre.randomBytes(-1), /count has to be an integer/)
})

t.test('the uptime counts sleep, whatever the wall clock does', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  await simulation.run(500)
  const lyre = simulation.createLyre()
  await simulation.run(1_000)
  simulation.pause(lyre, { by: 'suspend' })
  simulation.setWallClock(lyre, -60_000)
  await simulation.run(60_000)
  simulation.resume(lyre)
  t.strictSame([lyre.clock.uptime(), lyre.clock.now()], [61_000, 1_500])
})

t.test('a power cut begins a new boot, and a kill does not', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  let lyre = simulation.createLyre()
  const first = lyre.clock.bootId()
  const boots = []
  for (const by of ['kill', 'power']) {
    simulation.crash(lyre, { by })
    await simulation.run(1_000)
    lyre = simulation.restart(lyre)
    boots.push([lyre.clock.bootId() === first, lyre.clock.uptime()])
  }
  t.strictSame(boots, [
    [true, 1_000],
    [false, 0],
  ])
  t.not(simulation.createLyre().clock.bootId(), first)
})

t.test('a host with storage, but without a disk and a boot, runs a node', async (t) => {
  const { disk, clock, ...host } = new Simulation({ seed: 1 }).createHost()
  const { uptime, bootId, ...plainClock } = clock
  const lyre = instantNode({ state: '/state' }, { ...host, clock: plainClock })
  await lyre.start()
  t.match(lyre.diagnostics().identity, { incarnation: 1 })
  t.equal(lyre.clock.uptime(), lyre.clock.now())
  t.equal(lyre.clock.bootId(), lyre.clock.bootId())
  t.throws(() => lyre.disk, /the host of this node has no disk/)
})

t.test(
  'a library gets its folder on a disk that has turned read-only and refuses syncs',
  async (t) => {
    const simulation = new Simulation({ seed: 1 })
    const host = simulation.createHost()
    const sync = () => Promise.reject(Object.assign(new Error('EROFS'), { code: 'EROFS' }))
    const lyre = instantNode({ state: '/s' }, { ...host, disk: { ...host.disk, sync } })
    t.equal(await simulation.runUntil(lyre.stateFolder('scores')), '/s/scores')
  },
)

t.test('the warning of a library reaches handlers, events() and the log, once each', async (t) => {
  const world = new World()
  const { events } = await receiverOf(world)
  const collector = instantNode({ headers: { 'X-ZRELOG': `tcp://*:${PORT}` } }, world.host())
  const lyre = instantNode({ log: { level: 'warning' } }, world.host())
  await Promise.all([collector.start(), lyre.start()])
  await world.advance(1_000)
  const stream = lyre.events()
  const heard = []
  const warning = { type: 'warning', code: 'no-majority', text: 'no leader', causes: [] } as const
  lyre.on('warning', ({ code }) => heard.push(code))
  lyre.emit('warning', warning)
  lyre.beforeStop(() => Promise.reject(new Error('broken')))
  await world.advance(1_000)
  const stopped = Promise.all([lyre.stop(), world.advance(2_000)])
  const read = []
  for await (const event of stream) if (event.type === 'warning') read.push(event.code)
  await stopped
  t.strictSame(heard, ['no-majority', 'stop-hook-failed'])
  t.strictSame(read, heard)
  t.equal(recordsOf(events).filter(({ text }) => text === warning.text).length, 1)
  t.equal(lyre.off('warning').emit('warning', warning), false, 'says that no handler has heard it')
})

t.test('a node says whether it runs, and only handlers get the event start', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  const lyre = simulation.createLyre()
  const stream = lyre.events()
  const states = [lyre.state]
  lyre.on('start', ({ type }) => states.push(`${type} ${lyre.state}`))
  lyre.on('stop', ({ type }) => states.push(`${type} ${lyre.state}`))
  for (const step of ['start', 'start', 'stop', 'start', 'stop']) {
    await simulation.runUntil(lyre[step]())
  }
  t.strictSame(states, [
    'stopped',
    'start started',
    'stop stopped',
    'start started',
    'stop stopped',
  ])
  t.strictSame((await stream.next()).value, { type: 'stop' })
})

t.test('a node says whether it is sealed, also before its start', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  const options = [{}, { networkKey: await createNetworkKey() }]
  t.strictSame(
    options.map((given) => simulation.createLyre(given).isSealed),
    [false, true],
  )
})
