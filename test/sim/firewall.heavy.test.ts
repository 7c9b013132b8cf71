/** A machine that can dial out, but cannot be dialled. */

import t from 'tap'
import { Simulation } from '../../sim/index.ts'
import { describeFault } from '../../sim/runs/faults/schedule.ts'
import { planRun, run } from '../../sim/runs/run.ts'
import { planScenario } from '../../sim/scenarios/run.ts'
import { scenario } from '../../sim/scenarios/scenario.ts'
import { fault, play } from '../support/scenarios.ts'
import { transfer } from '../support/transfers.ts'

const LAPTOP = '10.0.0.1'
const PI = '10.0.0.2'

function createMachines(wifi?) {
  const simulation = new Simulation({ seed: 1, wifi })
  const laptop = simulation.createHost({ machine: 'laptop' })
  const pi = simulation.createHost({ machine: 'pi' })
  const send = (sender, receiver, address) => transfer(simulation, { sender, receiver, address }, 5)
  return { simulation, laptop, pi, send }
}

for (const wifi of [undefined, { standard: 'n' }]) {
  t.test(`only dials from other machines time out, on ${wifi ? 'WiFi' : 'cables'}`, async (t) => {
    const { simulation, laptop, pi, send } = createMachines(wifi)
    simulation.setMachine('laptop', { firewall: true })
    const inbound = await send(pi, laptop, LAPTOP)
    const toClosedPort = await send(pi, pi, LAPTOP)
    const passing = [
      await send(laptop, pi, PI),
      await send(laptop, laptop, '127.0.0.1'),
      await send(laptop, laptop, LAPTOP),
    ]

    await simulation.run(120_000)
    t.equal(inbound.reason, undefined, 'the dial gets no answer')
    await simulation.run(10_000)
    t.match([inbound, toClosedPort], Array(2).fill({ reason: 'ETIMEDOUT', receivedBytes: 0 }))
    t.same(
      passing.map(({ receivedBytes }) => receivedBytes),
      [5, 5, 5],
    )
  })
}

t.test('a firewall keeps open connections, and a waiting dial passes after it', async (t) => {
  const { simulation, laptop, pi, send } = createMachines()
  const earlier = await send(pi, laptop, LAPTOP)
  await simulation.run(100)
  simulation.setMachine('laptop', { firewall: true })
  earlier.stream.write(new Uint8Array(5))
  const later = await send(pi, laptop, LAPTOP)
  await simulation.run(2_000)
  t.same([earlier.receivedBytes, later.receivedBytes], [10, 0])

  simulation.setMachine('laptop', {})
  await simulation.run(2_000)
  t.equal(later.receivedBytes, 5)
})

/** The peers that two programs have after ten seconds. Bob is always behind a firewall. */
async function peerCountsOf(firewall, schedule = []) {
  const counts = []
  const main = ({ lyre }) => {
    setTimeout(() => counts.push(lyre.peers().length), 9_000)
  }
  const define = ({ program, always }) => {
    program('ada', main, { firewall })
    program('bob', main, { firewall: true })
    always('nothing', () => true)
  }
  await play(define, schedule)
  return counts
}

t.test('a program behind a firewall meets an open machine, but none like itself', async (t) => {
  t.same(await peerCountsOf(false), [1, 1])
  t.same(await peerCountsOf(true), [0, 0])
})

t.test('the firewall of a program outlasts the faults of its machine', async (t) => {
  const schedule = [fault('machine', 0, 1_000, { settings: { syncMs: 5 } })]
  t.same(await peerCountsOf(true, schedule), [0, 0])
})

t.test('the fault firewall is there before the first dial', async (t) => {
  const schedule = [fault('machine', 0, 10_000, { settings: { firewall: true } })]
  t.same(await peerCountsOf(false, schedule), [0, 0])
})

t.test('the fault firewall hits one machine, unless that is spared', async (t) => {
  const faultsOf = (spare) => {
    const shop = scenario(({ program, always }) => {
      program('till', () => {}, { count: 3, spare })
      always('nothing', () => true)
    })
    return planScenario(shop, { seed: 1, faults: 'firewall' }).schedule.map(describeFault)
  }
  t.match(faultsOf(false).join(), /^at \S+ s till-\d could not be dialled through a .* 60.0 s$/)
  t.same(faultsOf(['network']), [])
})

t.test('a workload passes with a machine behind a firewall', async (t) => {
  const plan = planRun({ seed: 1, nodes: 3, ms: 70_000, faults: 'firewall' })
  const texts = []
  t.match(await run(plan, { moment: ({ text }) => texts.push(text) }), { verdict: 'passed' })
  t.match(texts.join(), /runs with firewall=true/)
})

t.test('firewall has to be a boolean', async (t) => {
  const message = /firewall has to be a boolean/
  t.throws(() => createMachines().simulation.setMachine('pi', { firewall: 1 }), { message })
  await t.rejects(peerCountsOf('yes'), { message })
})
