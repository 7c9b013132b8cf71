/**
 * A new node asks an established network one question, on each kind of link. LYRE_SEEDS=1..20 gives
 * the figures of the guide.
 */

import t from 'tap'
import { equip, QUESTIONS, startDoors } from '../../../support/fleet.ts'
import { chooseSeeds, playSeeds } from '../../../support/seeds.ts'

const COUNT = 8
const NETWORKS = {
  'a cable': {},
  '1 % loss': { links: { loss: 0.01, latencyMs: 5 } },
  '5 % loss': { links: { loss: 0.05, latencyMs: 5 } },
  '150 ms': { links: { latencyMs: 150, jitterMs: 30 } },
  '400 ms': { links: { latencyMs: 400, jitterMs: 80 } },
  'sleeping stations': { links: { loss: 0.03, latencyMs: 5 }, powerSaveMs: 200 },
}

for (const [network, { powerSaveMs, ...settings }] of Object.entries(NETWORKS)) {
  t.test(`each answer is complete or says so, with ${network}`, async (t) => {
    const times = []
    let toldCount = 0
    await playSeeds(t, chooseSeeds(1), async (seed) => {
      const { simulation, doors, ask } = await startDoors(t, COUNT, { seed, ...settings })
      for (const door of powerSaveMs ? doors : []) simulation.setMachine(door, { powerSaveMs })
      await equip(simulation, doors)
      const wrong = []
      for (const [name, question] of Object.entries(QUESTIONS)) {
        const { count, isComplete, tookMs } = await ask(question)
        if (isComplete && count !== COUNT) wrong.push(`${name} found ${count} of ${COUNT}`)
        if (!isComplete) toldCount++
        times.push(Math.round(tookMs))
        await simulation.run(3_000)
      }
      await simulation.stop()
      return wrong
    })
    times.sort((one, other) => one - other)
    const median = times[times.length >> 1]
    t.comment(`${times.length} answers, ${toldCount} named missing nodes`)
    t.comment(`median ${median} ms, longest ${times.at(-1)} ms`)
    t.ok(toldCount <= times.length / 20, 'nearly all answers are complete')
  })
}

t.test('a question among 100 nodes on WiFi takes no more air than listening for 2 s', async (t) => {
  const { simulation, ask } = await startDoors(t, 100, { wifi: 'n', fidelity: 'message' })
  await simulation.run(40_000)
  const airMsOf = async (act) => {
    const endAt = simulation.now + 10_000
    simulation.airtime({ reset: true })
    await act()
    await simulation.run(endAt - simulation.now)
    return Math.round(simulation.airtime().mean * 10_000)
  }
  const listen = async (lyre) => {
    lyre.want('door')
    await simulation.sleep(2_000)
  }
  const idleMs = await airMsOf(() => {})
  const listeningMs = (await airMsOf(() => ask(listen))) - idleMs
  const asking = async () => t.has(await ask(QUESTIONS.values), { count: 100, isComplete: true })
  const askingMs = (await airMsOf(asking)) - idleMs
  t.comment(`${askingMs} ms of air for the question, ${listeningMs} ms for listening`)
  t.ok(askingMs <= 1.2 * listeningMs)
})
