/** A narrow link that all its connections share, and the fault `slow`. */

import t from 'tap'
import { Random, Simulation } from '../../sim/index.ts'
import { FaultPlayer } from '../../sim/runs/fault-player.ts'
import { readFaults } from '../../sim/runs/faults/fault-list-parser.ts'
import { checkSchedule, describeFault } from '../../sim/runs/faults/schedule.ts'
import { planRun, readRepro, run } from '../../sim/runs/run.ts'
import { shrink } from '../../sim/runs/schedule-shrinker.ts'
import { planScenario } from '../../sim/scenarios/run.ts'
import { scenario } from '../../sim/scenarios/scenario.ts'
import { fault } from '../support/scenarios.ts'
import { transfer } from '../support/transfers.ts'

/** What 1 Mbit/s carries in a second. */
const SECOND_BYTES = 125_000
const MACHINES = ['ada', 'bob', 'eve']

function slow(at, ms, rateMbps = 1) {
  return fault('slow', at, ms, { machines: ['ada', 'bob'], rateMbps })
}

/** Plays faults on three machines without nodes. */
function createNetwork(schedule, wifi?) {
  const simulation = new Simulation({ seed: 1, wifi })
  const hosts = new Map(MACHINES.map((machine) => [machine, simulation.createHost({ machine })]))
  new FaultPlayer({ simulation }).play(schedule)
  const send = (from, to, bytes) => {
    const address = `10.0.0.${MACHINES.indexOf(to) + 1}`
    const ends = { sender: hosts.get(from), receiver: hosts.get(to), address }
    return transfer(simulation, ends, bytes)
  }
  return { simulation, send }
}

function secondsOf(...transfers) {
  return transfers.map(({ receivedAt }) => Math.round(receivedAt / 1_000))
}

for (const wifi of [undefined, { standard: 'n' }]) {
  const medium = wifi ? 'WiFi' : 'cables'

  t.test(`connections share each direction of a slow link on ${medium}`, async (t) => {
    const { simulation, send } = createNetwork([slow(0, 60_000)], wifi)
    const one = await send('ada', 'bob', 4 * SECOND_BYTES)
    const other = await send('ada', 'bob', 4 * SECOND_BYTES)
    const back = await send('bob', 'ada', 4 * SECOND_BYTES)
    const elsewhere = await send('ada', 'eve', SECOND_BYTES)
    await simulation.run(20_000)
    t.same(secondsOf(one, other, back, elsewhere), [8, 8, 4, 0])
    t.equal(one.receivedBytes, 4 * SECOND_BYTES)
  })

  t.test(`a small message does not wait for a download on ${medium}`, async (t) => {
    const { simulation, send } = createNetwork([slow(0, 60_000)], wifi)
    await send('ada', 'bob', 10 * SECOND_BYTES)
    await simulation.run(1_000)
    const small = await send('ada', 'bob', 10)
    await simulation.run(200)
    t.equal(small.receivedBytes, 10)
  })

  t.test(`waiting data is fast again after the repair on ${medium}`, async (t) => {
    const { simulation, send } = createNetwork([slow(0, 1_000, 0.5)], wifi)
    const download = await send('ada', 'bob', 3 * SECOND_BYTES)
    await simulation.run(10_000)
    t.same([download.receivedBytes, ...secondsOf(download)], [3 * SECOND_BYTES, 1])
  })
}

t.test('a broken connection frees its share', async (t) => {
  const { simulation, send } = createNetwork([slow(0, 60_000)])
  await send('ada', 'bob', 10 * SECOND_BYTES)
  await simulation.run(100)
  simulation.reset('ada', 'bob')
  const next = await send('ada', 'bob', 2 * SECOND_BYTES)
  await simulation.run(10_000)
  t.same(secondsOf(next), [2])
})

t.test('a slow link outlasts other faults of the same link', async (t) => {
  const { simulation, send } = createNetwork([
    slow(0, 60_000),
    slow(0, 1_000, 2),
    fault('deaf', 0, 2_000, { machines: ['ada', 'bob'] }),
    fault('links', 0, 3_000, { machines: [], settings: { latencyMs: 2 } }),
  ])
  const download = await send('ada', 'bob', 6 * SECOND_BYTES)
  await simulation.run(10_000)
  t.same(secondsOf(download), [5])
})

t.test('neither everyday nor swarm draws slow or firewall', async (t) => {
  const drawn = Array.from({ length: 50 }, (_, seed) =>
    readFaults('everyday,swarm', new Random(seed)),
  )
  t.notOk(drawn.some(({ slowMs, firewall }) => slowMs || firewall))
})

t.test('a scenario gets slow links, except to a spared program', async (t) => {
  const shop = scenario(({ program, always }) => {
    program('till', () => {}, { count: 2 })
    program('store', () => {}, { spare: ['network'] })
    always('nothing', () => true)
  })
  const { schedule } = planScenario(shop, { seed: 1, faults: 'slow', stormMs: 600_000 })
  t.ok(schedule.length > 0)
  for (const text of schedule.map(describeFault)) {
    t.match(text, /s the link between till-\d and till-\d carried only [\d.]+ Mbit\/s for /)
  }
})

t.test('a repro file repeats a slow link, and the narrator tells of it', async (t) => {
  const plan = {
    ...planRun({ seed: 1, nodes: 2, ms: 70_000, faults: 'slow' }),
    schedule: [{ ...slow(5_000, 5_000, 0.5), machines: ['seat-0', 'seat-1'] }],
  }
  const texts = []
  const { verdict, digest } = await run(plan, { moment: ({ text }) => texts.push(text) })
  t.equal(verdict, 'passed')
  t.match(texts.join('\n'), /The link from .* carries only 0.5 Mbit\/s.*is fast again/s)
  t.equal((await run(readRepro(JSON.parse(JSON.stringify({ plan }))))).digest, digest)
})

t.test('the shrinker shortens a slow link, and keeps both its machines', async (t) => {
  const failure = { check: 'late', at: 60_000 }
  const play = async (some) => (some.some(({ ms }) => ms >= 4_000) ? failure : undefined)
  const { schedule } = await shrink({ schedule: [slow(0, 500), slow(9, 16_000)], failure }, play)
  t.same(schedule, [slow(9, 4_000)])
})

t.test('a rate outside its range is refused', async (t) => {
  for (const rateMbps of [0, 11, '1']) {
    t.throws(() => checkSchedule([slow(0, 1, rateMbps)]), { message: /a number from 0.5 to 10,/ })
  }
  t.throws(() => new Simulation({ seed: 1, links: { sharedBandwidthBytes: 0 } }), {
    message: /links.sharedBandwidthBytes/,
  })
})
