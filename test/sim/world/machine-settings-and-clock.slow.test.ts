/** Whole runs on machines with wrong clocks, few sockets, WiFi power saving or busy processors. */

import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { planRun, run } from '../../../sim/runs/run.ts'
import { FIDELITIES, Told } from '../../support/simulation.ts'

for (const fidelity of FIDELITIES) {
  for (const faults of ['drift', 'descriptors', 'powersave=3s', 'stutter=10s', 'stutter=100ms']) {
    t.test(`a run with ${faults} passes, ${fidelity}`, async (t) => {
      const plan = planRun({ seed: 2, nodes: 8, ms: 150_000, faults, fidelity })
      const { verdict, finding } = await run(plan)
      t.equal(verdict, 'passed', `${finding?.expected}`)
    })
  }

  t.test(
    `pauses of 1 to 10 s on a quarter of the machines cause no exit, ${fidelity}`,
    async (t) => {
      const simulation = new Simulation({ seed: 5, fidelity })
      const told = new Told(simulation)
      const lyres = Array.from({ length: 8 }, (_, index) =>
        simulation.createLyre({ name: `n${index}` }),
      )
      for (const lyre of lyres) await lyre.start()
      await simulation.run(5_000)

      const random = simulation.random.fork('stalls')
      for (const lyre of lyres.slice(0, 2)) {
        const stall = () => {
          simulation.pause(lyre)
          simulation.schedule(random.between(1_000, 10_000), () => {
            simulation.resume(lyre)
            simulation.schedule(random.between(500, 5_000), stall)
          })
        }
        stall()
      }

      await simulation.run(1_800_000)
      t.same(
        told.all.filter((line) => line.includes('exit')),
        [],
      )
      await simulation.stop()
    },
  )
}
