/**
 * Applications that misbehave: their nodes go on, errors surface, and slow readers get what the
 * guide promises.
 */

import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { ApplicationFaults, IntendedError } from '../../../sim/runs/application-faults.ts'
import { NO_FAULTS } from '../../../sim/runs/faults/fault-list-parser.ts'
import { planRun, type RunOptions, run } from '../../../sim/runs/run.ts'
import { Random } from '../../../sim/world/random.ts'
import { FIDELITIES } from '../../support/simulation.ts'

for (const fidelity of FIDELITIES) {
  const options: RunOptions = { seed: 4, nodes: 6, ms: 120_000, fidelity }
  t.test(`handlers that throw do not change a run, ${fidelity}`, async (t) => {
    const quiet = await run(planRun({ ...options, faults: 'loss' }))
    t.equal(quiet.verdict, 'passed')
    for (const faults of ['throws=0.5', 'throws=1']) {
      const bad = await run(planRun({ ...options, faults: `loss,${faults}` }))
      t.equal(bad.verdict, 'passed', `${faults}: ${bad.finding?.expected}`)
      t.equal(bad.digest, quiet.digest, faults)
    }
  })

  t.test(`a run passes with readers that are slow or never read, ${fidelity}`, async (t) => {
    for (const faults of ['reader', 'reader=slow', 'reader=never']) {
      const { verdict, finding } = await run(planRun({ ...options, faults: `loss,${faults}` }))
      t.equal(verdict, 'passed', `${faults}: ${finding?.expected}`)
    }
  })

  t.test(`a flood passes, and slow peers exit, ${fidelity}`, async (t) => {
    const trace: string[] = []
    // On a slow link, messages wait in the connection and not in a queue.
    const faults = fidelity === 'wire' ? 'bandwidth=20000' : 'none'
    const plan = planRun({ ...options, workload: 'flood', faults })
    const { verdict, finding } = await run(plan, { trace: (line) => trace.push(line) })
    t.equal(verdict, 'passed', `${finding?.expected}`)
    t.ok(
      trace.some((line) => line.includes('"limit lost')),
      'a mailbox was full',
    )
    t.ok(
      trace.some((line) => line.includes('FLOOD999')),
      'a thousand groups were joined',
    )
  })
}

function village(faults: Partial<typeof NO_FAULTS>): {
  simulation: Simulation
  applicationFaults: ApplicationFaults
  blamed: string[]
} {
  const simulation = new Simulation({ seed: 7 })
  const blamed: string[] = []
  const applicationFaults = new ApplicationFaults(simulation, {
    faults: { ...NO_FAULTS, ...faults },
    random: new Random(7),
    blame: (_node, { expected, seen }) => blamed.push(`${expected}: ${seen}`),
  })
  return { simulation, applicationFaults, blamed }
}

t.test(
  'errors that are thrown on purpose surface once, and are told apart from real ones',
  async (t) => {
    const { simulation, applicationFaults } = village({ throws: 1 })
    const ada = simulation.createLyre()
    const bob = simulation.createLyre()
    applicationFaults.prepare(ada)
    await ada.start()
    await bob.start()
    await simulation.run(500)

    applicationFaults.begin()
    bob.join('CHAT')
    await bob.start()
    const errors: unknown[] = []
    for (let count = 0; count < 20; count++) {
      await simulation.run(500).catch((error) => errors.push(error))
    }

    t.ok(errors.length > 0)
    for (const error of errors) {
      t.type(error, IntendedError)
      t.ok(applicationFaults.takes(error))
      t.notOk(applicationFaults.takes(error), 'only once')
    }
    t.equal(applicationFaults.hiddenCount, 0)
    t.notOk(applicationFaults.takes(new IntendedError('of somebody else')))
    t.equal(ada.peers().length, 1)

    applicationFaults.end()
    await simulation.stop()
  },
)

t.test('a reader that misses events without an overrun is found', async (t) => {
  const { simulation, applicationFaults, blamed } = village({ readers: ['never'] })
  const ada = simulation.createLyre(applicationFaults.options({}))
  const bob = simulation.createLyre()

  const events = ada.events.bind(ada)
  // It drops each third event without an `overrun`.
  ada.events = () => {
    const stream = events()
    let count = 0
    const next = stream.next.bind(stream)
    stream.next = async () => {
      if (++count % 3 === 0) await next()
      return next()
    }
    return stream
  }

  applicationFaults.prepare(ada)
  await ada.start()
  await bob.start()
  await simulation.run(2_000)

  for (let count = 0; count < 200; count++) bob.whisper(ada.uuid, `${count}`)
  await simulation.run(2_000)

  await simulation.stop()
  await applicationFaults.finish()
  t.match(blamed[0], /^event 3 of 20\d of its stream: event 4$/)
})

t.test('a reader that reports dropped events passes', async (t) => {
  const { simulation, applicationFaults, blamed } = village({ readers: ['never'] })
  const ada = simulation.createLyre(applicationFaults.options({}))
  const bob = simulation.createLyre()
  applicationFaults.prepare(ada)
  await ada.start()
  await bob.start()
  await simulation.run(2_000)
  // The second burst ignores the report of the reader.
  for (let burst = 0; burst < 2; burst++) {
    for (let count = 0; count < 200; count++) bob.whisper(ada.uuid, `${count}`)
    await simulation.run(2_000)
  }
  await simulation.stop()
  t.equal(await applicationFaults.finish(), 1, 'overruns that were read')
  t.same(blamed, [])
})
