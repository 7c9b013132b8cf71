/** A stop lets the work of a leader finish. */

import { once } from 'node:events'
import t from 'tap'
import { whileLeader } from '../../../../src/libraries/leaders/index.ts'
import { startNodes } from '../../../support/simulation.ts'

/** @returns how long the stop of a leader with this work takes, and what a peer has heard. */
async function stopLeader(t, work) {
  const { simulation, nodes } = await startNodes(t, {}, { group: 'PUMP' })
  const [leader, pump] = nodes
  let shoutCount = 0
  pump.on('shout', () => shoutCount++)
  leader.on('warning', () => {})
  const lead = (leadership) => work(leadership, leader, simulation)
  void whileLeader(leader, 'water', lead, { voters: 'none' })
  await simulation.run(20_000)

  const beganAt = simulation.now
  await simulation.runUntil(leader.stop())
  return { seconds: Math.round((simulation.now - beganAt) / 1_000), shoutCount }
}

t.test('work that has read its signal can clean up with its node', async (t) => {
  const result = await stopLeader(t, async ({ signal }, lyre, simulation) => {
    await once(signal, 'abort')
    await simulation.sleep(5_000)
    lyre.shout('PUMP', 'off')
  })
  t.strictSame(result, { seconds: 5, shoutCount: 1 })
})

t.test('such work gets at most 30 s', async (t) => {
  const { seconds } = await stopLeader(t, ({ signal }) => new Promise(() => signal))
  t.ok(seconds >= 30 && seconds <= 32)
})

t.test('work that never reads its signal holds no stop up', async (t) => {
  t.ok((await stopLeader(t, () => new Promise(() => {}))).seconds <= 1)
})

t.test('work that awaits stop() is not awaited', async (t) => {
  const { seconds } = await stopLeader(t, async ({ signal }, lyre) => {
    await once(signal, 'abort')
    await lyre.stop()
  })
  t.ok(seconds <= 1)
})
