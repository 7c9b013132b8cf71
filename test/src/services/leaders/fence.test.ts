/** fence() on simulated machines. */

import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { fence, whileLeader } from '../../../../src/services/leaders/index.ts'

/** A receiver, and a single voter that wins a new term with each call of `elect`. */
async function createPlant() {
  const simulation = new Simulation({ seed: 1 })
  const [leader, pump] = ['a', 'pump'].map((name) =>
    simulation.createLyre({ name, state: 'state' }),
  )
  await Promise.all([leader.start(), pump.start()])
  let resign = async () => {}
  const elect = async () => {
    await simulation.runUntil(resign())
    const ending = new AbortController()
    const won = new Promise((resolve) => {
      const work = ({ term, signal }) => leader.every(1_000, () => resolve(term), { signal })
      const done = whileLeader(leader, 'role', work, { voters: ['a'], signal: ending.signal })
      resign = () => ending.abort() ?? done
    })
    return await simulation.runUntil(won)
  }
  const pass = (term, lyre = pump) => simulation.runUntil(fence(lyre, 'role', term))
  return { simulation, pump, elect, pass }
}

t.test('a lower term is refused, also after a power cut', async (t) => {
  const { simulation, pump, elect, pass } = await createPlant()
  const first = await elect()
  await pass(first)
  const second = await elect()
  await t.resolves(pass(first), 'a term passes until a later one has')
  await pass(second)
  await t.rejects(pass(first), { name: 'TermError', code: 'ERR_LYRE_TERM', message: /is over/ })
  simulation.crash(pump)
  const again = simulation.restart(pump)
  await again.start()
  await t.rejects(pass(first, again), /is over/)
  await t.resolves(pass(second, again))
})

t.test('a term in which no node leads locks out no leader', async (t) => {
  const { elect, pass } = await createPlant()
  const term = await elect()
  await t.rejects(pass(999), { code: 'ERR_LYRE_TERM', message: 'no node leads role in term 999' })
  await t.resolves(pass(term))
})

t.test('a new term passes only when it is on the disk', async (t) => {
  const { simulation, pump, elect, pass } = await createPlant()
  await pass(await elect())
  const term = await elect()
  simulation.disk(pump).isReadOnly = true
  await t.rejects(pass(term), { code: 'EROFS' })
  simulation.disk(pump).isReadOnly = false
  await t.resolves(pass(term))
})

t.test('a fence needs a term and a state folder', async (t) => {
  const { simulation, pass } = await createPlant()
  for (const term of [undefined, 0, 1.5, '2']) await t.rejects(pass(term), /a term is an integer/)
  await t.rejects(pass(1, simulation.createLyre()), /set the option state/)
})
