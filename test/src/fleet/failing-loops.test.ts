import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { FailingLoops } from '../../../src/fleet/laptop/failing-loops.ts'

const CLEAN = { broken: [], silent: [] }

/** A program on the machine `pi` and a stranger, each with two loops that fail on demand. */
async function begin(t) {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())
  const failing = new Set()
  const lyre = simulation.createLyre({ name: 'laptop' })
  const updater = simulation.createLyre({ name: 'pi' }, { machine: 'pi' })
  const sensor = simulation.createLyre({ name: 'sensor' }, { machine: 'pi' })
  const stranger = simulation.createLyre({ name: 'stranger' })
  for (const node of [lyre, updater, sensor, stranger]) await node.start()
  for (const program of [sensor, stranger]) {
    for (const name of ['read', 'write']) {
      const round = () => {
        if (failing.has(`${program.name} ${name}`)) throw new Error('no probe')
      }
      void program.every(1_000, round, { name })
    }
  }

  const { signal } = new AbortController()
  const mesh = {
    lyre,
    signal,
    network: simulation,
    pause: (ms) => simulation.sleep(ms),
    print() {},
  }
  const loops = new FailingLoops(mesh)
  await simulation.runUntil(lyre.synced())
  const updaters = lyre.peers().filter(({ name }) => name === 'pi')
  return {
    simulation,
    sensor,
    failing,
    async fail(loop) {
      failing.add(loop)
      await simulation.run(10_000)
    },
    noteFormer: () => simulation.runUntil(loops.noteFormer()),
    check: () => simulation.runUntil(loops.check(updaters), { timeoutMs: 120_000 }),
  }
}

t.test('a loop on an updated machine that begins to fail is broken', async (t) => {
  const { fail, noteFormer, check } = await begin(t)
  await noteFormer()
  await fail('sensor read')
  await fail('stranger read')
  t.same(await check(), { broken: ['sensor'], silent: [] })
})

t.test('a loop that failed before is no fault of the deploy, and excuses no other', async (t) => {
  const { fail, noteFormer, check } = await begin(t)
  await fail('sensor read')
  await noteFormer()
  t.same(await check(), CLEAN)
  await fail('sensor write')
  t.same(await check(), { broken: ['sensor'], silent: [] })
})

t.test('a loop that recovers is no fault of the deploy', async (t) => {
  const { simulation, failing, fail, noteFormer, check } = await begin(t)
  await noteFormer()
  await fail('sensor read')
  simulation.schedule(40_000, () => failing.clear())
  t.same(await check(), CLEAN)
})

t.test('a program that tells no status is named', async (t) => {
  const { simulation, sensor, noteFormer, check } = await begin(t)
  await noteFormer()
  simulation.pause(sensor)
  t.same(await check(), { broken: [], silent: ['sensor'] })
})

t.test('silence before the deploy excuses no loop', async (t) => {
  const { simulation, sensor, fail, noteFormer, check } = await begin(t)
  simulation.pause(sensor)
  await noteFormer()
  simulation.resume(sensor)
  await fail('sensor read')
  t.same(await check(), { broken: ['sensor'], silent: [] })
})
