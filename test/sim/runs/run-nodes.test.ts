/** The slots of a run, whose nodes workloads and faults control independently. */

import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { RunNodes } from '../../../sim/runs/run-nodes.ts'

t.test('a node is not paused at the instant at which it is woken', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  const nodes = new RunNodes(simulation, { count: 1, options: () => ({}), prepare() {} })
  const [slot] = nodes.slots
  nodes.start(slot, { asNew: false })
  await simulation.run(2_100)
  t.equal(nodes.sleep(slot), true)

  nodes.wake(slot)
  t.equal(nodes.sleep(slot), false)
  await simulation.run(1)
  t.equal(nodes.sleep(slot), true, 'but a moment later')
})
