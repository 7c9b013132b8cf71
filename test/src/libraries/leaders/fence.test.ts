/** fence() on simulated machines. */

import { readFileSync } from 'node:fs'
import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { fence, openFence, whileLeader } from '../../../../src/libraries/leaders/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'

/** A receiver, and a single voter that wins a new term with each call of `elect`. */
async function createPlant(options = {}) {
  const simulation = new Simulation({ seed: 1 })
  const [leader, pump] = ['a', 'pump'].map((name) =>
    simulation.createLyre({ name, state: 'state', ...options }),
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
  const pass = (term, lyre = pump, options = {}) =>
    simulation.runUntil(fence(lyre, 'role', term, options))
  return { simulation, leader, pump, elect, pass }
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

t.test('if it may warn, a fence on a read-only card goes on refusing former terms', async (t) => {
  const { simulation, pump, elect, pass } = await createPlant()
  const options = { ifUnsaved: 'warn' }
  const warnings = []
  pump.on('warning', (warning) => warning.code === 'state-unwritten' || warnings.push(warning))

  const first = await elect()
  await pass(first)

  simulation.disk(pump).isReadOnly = true
  const second = await elect()
  await pass(second, pump, options)
  await pass(second, pump, options)
  await t.rejects(pass(first, pump, options), /is over/)
  await t.rejects(pass(second), { code: 'EROFS' }, 'other calls still need the disk')
  t.match(
    warnings,
    wholeList([{ code: 'vote-unsaved', text: /cannot save term 2 of role.*EROFS/ }]),
  )
  t.equal(warnings.length, 1)

  simulation.crash(pump)
  const again = simulation.restart(pump)
  await again.start()
  await t.rejects(pass(first, again, options), /no node leads/)
  await pass(second, again, options)

  simulation.disk(again).isReadOnly = false
  await simulation.run(6_000)
  t.match(
    await simulation.runUntil(again.disk.readFile('state/fences/role-role.1.vote', 'utf8')),
    '"term":2',
  )
})

t.test('no term passes after the node has stopped', async (t) => {
  const { simulation, pump, elect, pass } = await createPlant()
  const term = await elect()
  await pass(term)
  simulation.crash(pump)
  const again = simulation.restart(pump)
  await again.start()
  const folder = await simulation.runUntil(again.stateFolder('fences'))
  again.stateFolder = () => again.stop().then(() => folder)
  await t.rejects(pass(term, again), /has stopped/, 'also if the call has begun before')
  await t.rejects(pass(term, again, { ifUnsaved: 'warn' }), /has stopped/)
})

t.test('the sample of a fence refuses the terms before its own', async (t) => {
  const { simulation, pump, pass } = await createPlant()
  const folder = await simulation.runUntil(pump.stateFolder('fences'))
  for (const name of ['role-role.1.vote', 'role-role.2.vote']) {
    const sample = new URL(`../../../fixtures/samples/fences/${name}`, import.meta.url)
    await simulation.runUntil(pump.disk.writeFile(`${folder}/${name}`, readFileSync(sample)))
  }
  await t.rejects(pass(2), /term 3 has begun/)
  await t.resolves(pass(3))
})

t.test('a leader whose voters have lost their terms gets one that passes', async (t) => {
  const { simulation, leader, pump, elect, pass } = await createPlant()
  await elect()
  await pass(await elect())
  for (const lyre of [leader, pump]) simulation.crash(lyre)
  const again = simulation.restart(pump)
  const next = simulation.createLyre({ name: 'a', state: 'state' }, { machine: 'new' })
  const terms = []
  const work = ({ term, signal }) => next.every(100, () => terms.push(term), { signal })
  void whileLeader(next, 'role', work, { voters: ['a'] })
  await Promise.all([again.start(), next.start()])
  await simulation.runUntil(() => terms.includes(1))
  await t.rejects(pass(1, again), /is over/)
  await simulation.runUntil(() => terms.includes(3), { timeoutMs: 1_000 })
  await t.resolves(pass(3, again))
})

t.test('a fence whose files are both damaged reports the loss', async (t) => {
  const { simulation, pump, elect, pass } = await createPlant()
  const term = await elect()
  await pass(term)
  simulation.crash(pump)
  for (const copy of [1, 2]) simulation.disk(pump).damage(`state/fences/role-role.${copy}.vote`)
  const again = simulation.restart(pump)
  await again.start()
  await pass(term, again)
  t.match(again.problems(), wholeList([{ code: 'votes-damaged', count: 1, text: /former leader/ }]))
})

t.test('a fence on a read-only card refuses the terms before the one that it reads', async (t) => {
  const { simulation, pump, elect, pass } = await createPlant()
  await elect()
  await pass(await elect())
  simulation.crash(pump)
  simulation.disk(pump).isReadOnly = true
  const again = simulation.restart(pump)
  await again.start()
  await t.rejects(pass(1, again, { ifUnsaved: 'warn' }), /term 2 has begun/)
})

t.test('a fence does not wait without end for a disk that hangs', async (t) => {
  const { simulation, pump, elect, pass } = await createPlant()
  const term = await elect()
  const folder = await simulation.runUntil(pump.stateFolder('fences'))
  let answer = (_folder) => undefined
  pump.stateFolder = () => new Promise((resolve) => (answer = resolve))
  await t.rejects(pass(term), { name: 'TimeoutError', message: /check the disk/ })
  t.match(pump.problems(), wholeList([{ code: 'vote-stuck', subject: 'role' }]))
  await t.resolves(pass(term, pump, { ifUnsaved: 'warn' }))
  answer(folder)
  await simulation.run(1_000)
  await pass(term)
  t.same(pump.problems(), [])
})

t.test('the first term passes although the network pauses before its value comes', async (t) => {
  const { simulation, leader, pump, elect } = await createPlant({ want: [] })
  const term = await elect()
  simulation.partition([[leader], [pump]])
  const passing = fence(pump, 'role', term)
  passing.catch(() => undefined)
  await simulation.run(6_000)
  simulation.heal()
  await t.resolves(simulation.runUntil(passing))
})

t.test('a neighbour that claims a huge term locks out no leader', async (t) => {
  const { simulation, elect, pass } = await createPlant()
  const term = await elect()
  const faulty = simulation.createLyre({ name: 'faulty' })
  faulty.set('lyre/leaders/role', { voters: ['a'], leaseMs: 5_000, leads: 9e15 })
  await faulty.start()
  await t.rejects(pass(9e15), /no node leads/)
  await t.resolves(pass(term))
})

t.test('a fence needs a term and a state folder', async (t) => {
  const { simulation, pass } = await createPlant()
  for (const term of [undefined, 0, 1.5, '2']) await t.rejects(pass(term), /a term is an integer/)
  await t.rejects(pass('2'), /not the text "2"/)
  const stateless = simulation.createLyre()
  await stateless.start()
  await t.rejects(pass(1, stateless), /set the option state/)
  await t.rejects(pass(1, stateless, { ifUnsaved: 'warn' }), /set the option state/)
  await t.rejects(pass(1, undefined, { ifUnsaved: true }), /ifUnsaved is/)
})

t.test('calls do not queue up behind a card that fails slowly', async (t) => {
  const { simulation, pump, elect } = await createPlant()
  const term = await elect()
  pump.stateFolder = () =>
    new Promise((_, reject) => pump.clock.schedule(1_000, () => reject(new Error('EIO'))))
  const durationOf = async (ifUnsaved) => {
    const before = simulation.now
    const calls = Array.from({ length: 10 }, () => fence(pump, 'role', term, { ifUnsaved }))
    await simulation.runUntil(Promise.allSettled(calls))
    return Math.round((simulation.now - before) / 1_000)
  }
  t.equal(await durationOf('warn'), 1, 'they share one try')
  t.equal(await durationOf('warn'), 0, 'a call that may warn does not wait for a further one')
  t.equal(await durationOf('throw'), 1)
})

t.test('a node that starts again reads what another has fenced meanwhile', async (t) => {
  const { simulation, elect, pass } = await createPlant()
  const create = () => simulation.createLyre({ state: 'state' }, { machine: 'valve' })
  const one = create()
  const other = create()
  for (const lyre of [one, other]) {
    await simulation.runUntil(lyre.start())
    await pass(await elect(), lyre)
    await simulation.runUntil(lyre.stop())
  }
  await simulation.runUntil(one.start())
  await t.rejects(pass(1, one), /is over/)
})

t.test('if it may warn, a fence goes on while its folder is moved away', async (t) => {
  const { simulation, pump, elect, pass } = await createPlant()
  const term = await elect()
  await simulation.runUntil(pump.disk.rename('state', 'away'))
  await t.resolves(pass(term, pump, { ifUnsaved: 'warn' }))
  await t.rejects(pass(term), /was moved/)
})

t.test('after openFence(), voters that have lost their terms begin above it', async (t) => {
  const { simulation, leader, pump, elect, pass } = await createPlant()
  await elect()
  await pass(await elect())
  for (const lyre of [leader, pump]) simulation.crash(lyre)
  const again = simulation.restart(pump)
  openFence(again, 'role')
  const next = simulation.createLyre({ name: 'a', state: 'state' }, { machine: 'new' })
  const first = whileLeader(next, 'role', ({ term }) => term, { voters: ['a'] })
  await Promise.all([again.start(), next.start()])
  t.equal(await simulation.runUntil(first), 3)
})

t.test('a fence with one empty file and no other reports the loss', async (t) => {
  for (const [missing, empty] of [
    [1, 2],
    [2, 1],
  ]) {
    const { simulation, pump, elect, pass } = await createPlant()
    const term = await elect()
    await pass(term)
    await simulation.runUntil(pump.disk.unlink(`state/fences/role-role.${missing}.vote`))
    await simulation.runUntil(pump.disk.truncate(`state/fences/role-role.${empty}.vote`, 0))
    await simulation.runUntil(pump.stop().then(() => pump.start()))
    await pass(term)
    t.match(pump.problems(), wholeList([{ code: 'votes-damaged' }]))
  }
})

t.test('a power cut during the first write of a fence is no loss', async (t) => {
  for (let ms = 10; ms < 70; ms += 3) {
    const simulation = new Simulation({ seed: ms })
    const pump = simulation.createLyre({ state: 'state' })
    await pump.start()
    openFence(pump, 'role')
    await simulation.run(ms)
    simulation.crash(pump)
    const again = simulation.restart(pump)
    await again.start()
    openFence(again, 'role')
    await simulation.run(200)
    t.same(again.problems(), [])
  }
})
