import { mock } from 'node:test'
import t from 'tap'
import { Simulation } from '../../sim/index.ts'
import { catchWarnings } from '../support/warnings.ts'

t.test('a simulation runs while a test runner has replaced the timers', async (t) => {
  // Node.js 20 and 22 warn that these timers are experimental.
  catchWarnings(t)
  mock.timers.enable()
  t.teardown(() => mock.timers.reset())
  const simulation = new Simulation({ seed: 1 })
  const nodes = [simulation.createLyre(), simulation.createLyre()]
  for (const node of nodes) await node.start()
  await simulation.runUntil(() => nodes[0].peers().length === 1)
  t.equal(nodes[1].state, 'started')
})
