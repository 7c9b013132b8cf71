import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { FailingLoops } from '../../../src/fleet/laptop/failing-loops.ts'

/** The program `pi/sensor` and a stranger, each with a loop that fails on demand. */
async function begin(t) {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())
  const failing = new Set()
  const [lyre, ...programs] = ['laptop', 'pi/sensor', 'stranger'].map((name) =>
    simulation.createLyre({ name }),
  )
  for (const node of [lyre, ...programs]) await node.start()
  for (const program of programs) {
    void program.every(1_000, () => {
      if (failing.has(program.name)) throw new Error('no probe')
    })
  }

  const { signal } = new AbortController()
  const mesh = {
    lyre,
    signal,
    network: simulation,
    pause: (ms) => simulation.sleep(ms),
    print() {},
  }
  const machines = [{ name: 'pi', programs: [{ name: 'sensor' }] }]
  const loops = new FailingLoops(mesh, { machines })
  return {
    simulation,
    failing,
    async fail(name) {
      failing.add(name)
      await simulation.run(10_000)
    },
    noteFormer: () => simulation.runUntil(loops.noteFormer()),
    findBroken: () => simulation.runUntil(loops.findBroken(), { timeoutMs: 120_000 }),
  }
}

t.test('a loop of the project that begins to fail is broken', async (t) => {
  const { fail, noteFormer, findBroken } = await begin(t)
  await noteFormer()
  await fail('pi/sensor')
  await fail('stranger')
  t.same(await findBroken(), ['pi/sensor'])
})

t.test('a loop that failed before is no fault of the deploy', async (t) => {
  const { fail, noteFormer, findBroken } = await begin(t)
  await fail('pi/sensor')
  await noteFormer()
  t.same(await findBroken(), [])
})

t.test('a loop that recovers is no fault of the deploy', async (t) => {
  const { simulation, failing, fail, noteFormer, findBroken } = await begin(t)
  await noteFormer()
  await fail('pi/sensor')
  simulation.schedule(40_000, () => failing.clear())
  t.same(await findBroken(), [])
})
