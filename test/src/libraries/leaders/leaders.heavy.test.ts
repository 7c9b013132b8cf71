/** `lyre/leaders` on simulated machines. */

import t from 'tap'
import { encodeVote } from '../../../../protocol/leaders/vote-format.ts'
import { Simulation } from '../../../../sim/index.ts'
import {
  listRoles,
  vote,
  watchLeader,
  whileLeader,
} from '../../../../src/libraries/leaders/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'

const VOTERS = ['a', 'b', 'c']
const FILES = [1, 2].map((copy) => `state/leaders/role-pump.${copy}.vote`)

const aborted = (signal) => new Promise((resolve) => signal.addEventListener('abort', resolve))

const problemOf = (lyre, code) => lyre.problems().find((one) => one.code === code)?.text

/** A network whose nodes contend for `pump`. `terms` has each term that was won. */
function createPlant(options = {}, settings = {}) {
  const simulation = new Simulation({ seed: 1, ...settings })
  const terms = []
  const warnings = []
  const listen = (lyre) => lyre.on('warning', (event) => warnings.push({ lyre, ...event }))
  const create = (name, more = {}) =>
    listen(simulation.createLyre({ name, state: 'state', ...more }))

  const contend = async (lyre, more = {}, work = ({ signal }) => aborted(signal)) => {
    const record = (leadership) => {
      terms.push({ lyre, ...leadership })
      return work(leadership)
    }
    const done = whileLeader(lyre, 'pump', record, { voters: VOTERS, ...options, ...more })
    await lyre.start()
    return { done }
  }

  const leaders = () => terms.filter(({ isLeader }) => isLeader()).map(({ lyre }) => lyre)
  /** @returns the milliseconds until the next term. */
  const nextTerm = async () => {
    const count = terms.length
    const beganAt = simulation.now
    await simulation.runUntil(() => terms.length > count)
    return simulation.now - beganAt
  }

  const addVoter = async (name) => {
    const lyre = create(name)
    void vote(lyre, 'pump', { voters: VOTERS, ...options })
    await lyre.start()
    return lyre
  }

  const restart = async (lyre, more = {}) => {
    const next = listen(simulation.restart(lyre))
    await contend(next, more)
    return next
  }

  const textsOf = (code) => warnings.filter((one) => one.code === code).map(({ text }) => text)
  return { simulation, terms, create, contend, addVoter, restart, leaders, nextTerm, textsOf }
}

/** Three contenders, one of which leads. */
async function createRunning(options = {}, settings = {}) {
  const plant = createPlant(options, settings)
  const nodes = VOTERS.map((name) => plant.create(name))
  for (const lyre of nodes) await plant.contend(lyre)
  await plant.nextTerm()
  await plant.simulation.run(2_000)
  const [leader] = plant.leaders()
  return { ...plant, leader, others: nodes.filter((lyre) => lyre !== leader) }
}

/** One node that is its own voter, and leads. */
async function createSingle(work = undefined, more = {}) {
  const plant = createPlant({ voters: ['a'] })
  const lyre = plant.create('a')
  const { done } = await plant.contend(lyre, more, work)
  done.catch(() => undefined)
  await plant.nextTerm()
  return { ...plant, lyre, done, disk: plant.simulation.disk(lyre) }
}

for (const [kind, voters] of [
  ['with voters', VOTERS],
  ['without voters', 'none'],
]) {
  t.test(`${kind}, a leader that stops has a successor within a second`, async (t) => {
    const { leader, leaders, nextTerm, terms } = await createRunning({ voters })
    void leader.stop()
    t.ok((await nextTerm()) < 1_000)
    t.equal(leaders().length, 1)
    t.equal(terms[1].term, voters === 'none' ? undefined : 2)
  })

  t.test(`${kind}, a power cut takes under 7 s, and joins never move the leader`, async (t) => {
    const plant = await createRunning({ voters })
    plant.simulation.crash(plant.leader)
    t.ok((await plant.nextTerm()) < 7_000)
    await plant.restart(plant.leader)
    for (const name of ['d', 'e']) await plant.contend(plant.create(name))
    await plant.simulation.run(15_000)
    t.equal(plant.terms.length, 2)
    t.ok(plant.terms[1].isLeader())
  })
}

t.test('a leader that is cut off ends before the majority has a new one', async (t) => {
  const { simulation, leader, others, terms, nextTerm, create, contend, leaders, textsOf } =
    await createRunning()
  const fourth = create('d')
  await contend(fourth)
  simulation.partition([[leader, fourth], others])
  await nextTerm()
  t.ok(terms[0].signal.aborted)
  await simulation.run(15_000)
  t.same(leaders(), [terms[1].lyre], 'two contenders are no majority')
  const missing = others.map(({ name }) => name).join(', ')
  const text = `pump can have no leader, because it needs 2 of 3 voters. Missing: ${missing}`
  t.same(textsOf('no-majority'), [text, text])
  t.has(leader.problems().at(-1), { code: 'no-majority', subject: 'pump', text })
  simulation.heal()
  await simulation.run(30_000)
  t.same(leader.problems(), [])
})

t.test('without voters each side has a leader, and one stays when they meet', async (t) => {
  const { simulation, leader, others, leaders } = await createRunning({ voters: 'none' })
  simulation.partition([[leader], others])
  await simulation.run(7_000)
  t.equal(leaders().length, 2)
  simulation.heal()
  await simulation.runUntil(() => leaders().length === 1)
})

for (const by of ['pause', 'suspend']) {
  t.test(`after a ${by}, isLeader() is false before any timer has run`, async (t) => {
    const { simulation, leader, terms, nextTerm } = await createRunning()
    simulation.pause(leader, by === 'suspend' ? { by } : {})
    await nextTerm()
    simulation.setWallClock(leader, -60_000)
    t.same([terms[0].isLeader(), terms[0].signal.aborted], [false, false])
    simulation.resume(leader)
    t.notOk(terms[0].isLeader())
    await simulation.runUntil(() => terms[0].signal.aborted, { timeoutMs: 1_100 })
  })
}

t.test('a loss of 10 % moves no leader', async (t) => {
  const { simulation, terms } = await createRunning({}, { links: { loss: 0.1 } })
  await simulation.run(60_000)
  t.same([terms.length, terms[0].isLeader()], [1, true])
})

t.test('in a sealed network, only nodes with the key vote', async (t) => {
  const { simulation, create, contend, addVoter, terms, nextTerm } = createPlant()
  const networkKey = await simulation.createNetworkKey()
  await contend(create('a', { networkKey }))
  await addVoter('b')
  await simulation.run(8_000)
  t.equal(terms.length, 0)
  await contend(create('c', { networkKey }))
  t.ok((await nextTerm()) < 7_000)
})

t.test('work that ends by itself settles the call with its result or error', async (t) => {
  const returning = await createSingle(() => 42)
  t.equal(await returning.simulation.runUntil(returning.done), 42)
  t.same([returning.terms[0].isLeader(), returning.terms[0].signal.aborted], [false, true])
  const throwing = await createSingle(() => Promise.reject(new Error('no water')))
  await t.rejects(throwing.simulation.runUntil(throwing.done), /no water/)
})

t.test('a node that has done its work still votes, until its signal is aborted', async (t) => {
  const { simulation, create, contend, terms } = createPlant()
  const ending = new AbortController()
  for (const name of VOTERS) await contend(create(name), { signal: ending.signal }, () => 1)
  await simulation.runUntil(() => terms.length === 3, { timeoutMs: 8_000 })
  await simulation.run(100)
  ending.abort()
  await simulation.run(100)
  t.same([terms[0].lyre.ownValues(), listRoles(terms[0].lyre)], [[], []])
})

t.test('a node that has done its work can contend with other options', async (t) => {
  const { simulation, lyre, done } = await createSingle(() => 1)
  await simulation.runUntil(done)
  const again = whileLeader(lyre, 'pump', ({ term }) => term, { voters: ['a'], leaseMs: 1_000 })
  t.equal(await simulation.runUntil(again), 2)
})

t.test('a leader keeps the role until its work has ended', async (t) => {
  const ending = new AbortController()
  const ends = []
  const work = ({ onRenew }) =>
    new Promise((resolve) => onRenew((lease) => ends.push(lease) === 10 && resolve(1)))
  const { simulation, lyre, terms, done } = await createSingle(work, { signal: ending.signal })
  ending.abort()
  await simulation.run(8_000)
  t.same([terms[0].signal.aborted, terms[0].isLeader()], [true, true])
  t.same(terms[0].lease(), ends.at(-1))
  t.equal(Math.round(ends.at(-1).promisesEndAt - ends.at(-1).endsAt), 1_000)
  t.ok(ends.at(-1).endsAt > lyre.clock.uptime() + 2_900)
  t.equal(await simulation.runUntil(done), undefined)
})

t.test('work that outlasts its node does not lead', async (t) => {
  const { simulation, lyre, terms } = await createSingle(() => new Promise(() => undefined))
  await simulation.runUntil(lyre.stop())
  t.same([terms[0].signal.aborted, terms[0].isLeader()], [true, false])
})

t.test('after a lost lease the work runs again, once it has ended', async (t) => {
  let fail = (_error) => undefined
  const plant = await createSingle(() => new Promise((_, reject) => (fail = reject)))
  plant.simulation.pause(plant.lyre)
  await plant.simulation.run(5_000)
  plant.simulation.resume(plant.lyre)
  await plant.simulation.run(20_000)
  t.equal(plant.terms.length, 1)
  fail(new Error('stuck'))
  await plant.nextTerm()
  t.match(plant.textsOf('work-failed').at(-1), /stuck/)
  t.same(plant.lyre.metrics().lyre_leader_terms_total.samples, [
    { labels: { role: 'pump' }, value: 2 },
  ])
})

t.test('terms rise over a power cut, also if one file is damaged', async (t) => {
  const { simulation, lyre, disk, terms, restart, nextTerm } = await createSingle()
  let node = lyre
  for (const damaged of [[], [FILES[0]], [FILES[1]]]) {
    simulation.crash(node)
    for (const path of damaged) disk.damage(path)
    node = await restart(node)
    t.ok((await nextTerm()) >= 5_000, 'it waits for its earlier promises')
  }
  t.same(
    terms.map(({ term }) => term),
    [1, 2, 3, 4],
  )
})

t.test('a voter that restarts with a shorter lease waits for the longer one', async (t) => {
  const { simulation, lyre, restart, nextTerm } = await createSingle(undefined, { leaseMs: 20_000 })
  simulation.crash(lyre)
  await restart(lyre)
  t.ok((await nextTerm()) >= 20_000)
})

t.test('a voter whose files are both damaged warns, and begins again', async (t) => {
  const { simulation, lyre, disk, restart, nextTerm, textsOf } = await createSingle()
  simulation.crash(lyre)
  for (const path of FILES) disk.damage(path)
  await restart(lyre)
  t.ok((await nextTerm()) >= 5_000, 'it waits for the promises that it has forgotten')
  t.match(textsOf('vote-unsaved'), wholeList([/damaged, so a term may repeat/]))
})

t.test('the file of a later version stays as it is, and its voter does not vote', async (t) => {
  const { simulation, lyre, disk, restart, terms, textsOf } = await createSingle()
  simulation.crash(lyre)
  const later = disk.readFile(FILES[0], 'utf8').replaceAll('"version":1', '"version":2')
  disk.writeFile(FILES[0], later)
  await restart(lyre)
  await simulation.run(12_000)
  t.same([terms.length, disk.readFile(FILES[0], 'utf8')], [1, later])
  t.match(textsOf('vote-unsaved'), wholeList([/later version/]))
})

t.test('a voter that waits for its disk says so, and does not miss itself', async (t) => {
  const { simulation, create, contend, textsOf } = createPlant()
  const lyre = create('a')
  lyre.stateFolder = () => new Promise(() => {})
  await contend(lyre)
  await simulation.run(7_000)
  t.match(textsOf('no-majority'), wholeList([/Missing: b, c$/]))
  t.same(textsOf('vote-unsaved'), ['a does not vote for pump until its disk answers'])
})

for (const fault of ['isFull', 'isReadOnly', 'isBroken']) {
  t.test(`a voter does not vote while its disk ${fault}`, async (t) => {
    const { simulation, create, contend, addVoter, terms, nextTerm, textsOf } = createPlant()
    const lyre = create('a')
    await contend(lyre)
    const disk = simulation.disk(await addVoter('b'))
    if (fault !== 'isFull') await simulation.run(2_000)
    disk[fault] = true
    await simulation.run(15_000)
    t.equal(terms.length, 0)
    t.match(listRoles(lyre), wholeList([{ missing: wholeList(['b', 'c']) }]))
    t.equal(textsOf('vote-unsaved').length, 1)
    disk[fault] = false
    await nextTerm()
  })
}

t.test('nodes with different lists give no votes, and warn', async (t) => {
  const { simulation, create, contend, terms, textsOf } = createPlant()
  const lyre = create('a')
  await contend(lyre)
  await contend(create('b'), { voters: ['a', 'b', 'd'] })
  await simulation.run(10_000)
  t.equal(terms.length, 0)
  t.match(textsOf('voters-differ').sort()[1], /^b has the voters a, b, d and a lease of 5000 ms/)
  t.match(listRoles(lyre), wholeList([{ voters: VOTERS, disagreeing: wholeList(['b']) }]))
})

t.test('a newcomer with a list of its own does not lead beside the leader', async (t) => {
  const { simulation, create, contend, terms } = await createRunning()
  await contend(create('d'), { voters: ['d'] })
  await contend(create('e'), { voters: 'none' })
  await simulation.run(10_000)
  t.same([terms.length, terms[0].isLeader()], [1, true])
})

t.test('of two lists that start together, only the longer one gets a leader', async (t) => {
  for (let seed = 1; seed <= 6; seed++) {
    const { simulation, create, contend, terms } = createPlant({}, { seed })
    for (const name of VOTERS) await contend(create(name), name === 'a' ? { voters: ['a'] } : {})
    await simulation.run(8_000)
    t.match([terms.length, terms[0].lyre.name], [1, /b|c/])
  }
})

t.test('when the leaders of two lists meet, one leader remains', async (t) => {
  const { simulation, create, contend, leader, others, leaders, nextTerm } = await createRunning()
  const stranger = create('d')
  simulation.partition([[stranger], [leader, ...others]])
  await contend(stranger, { voters: ['d'] })
  await nextTerm()
  simulation.heal()
  await simulation.runUntil(() => leaders().length < 2)
  await simulation.run(5_000)
  t.equal(leaders().length, 1)
})

t.test('terms go on rising when other voters take over', async (t) => {
  const { simulation, lyre, create, contend, terms, nextTerm } = await createSingle()
  await contend(create('b'), { voters: ['b'] })
  await simulation.run(8_000)
  await simulation.runUntil(lyre.stop())
  t.ok((await nextTerm()) >= 1_000, 'the work of a has a fifth of its lease to end')
  t.equal(terms[1].term, 2)
})

t.test('a voter that returns with a higher term makes the terms rise again', async (t) => {
  const { simulation, create, contend, addVoter, restart, terms, nextTerm } = createPlant()
  const a = create('a')
  const b = await addVoter('b')
  for (const count of [1, 2]) {
    await contend(a, {}, () => 1)
    await simulation.runUntil(() => terms.length === count)
    await simulation.run(100)
  }
  for (const lyre of [a, b]) simulation.crash(lyre)
  await contend(simulation.createLyre({ name: 'a', state: 'state' }, { machine: 'new' }))
  await addVoter('c')
  await nextTerm()
  await restart(b)
  await nextTerm()
  t.same(
    terms.map(({ term }) => term),
    [1, 2, 1, 3],
  )
})

t.test('a new machine takes the place of a dead voter', async (t) => {
  const { simulation, leader, others, contend, terms, nextTerm } = await createRunning()
  simulation.crash(others[0])
  const { name } = others[0]
  await contend(simulation.createLyre({ name, state: 'state' }, { machine: 'new' }))
  await simulation.run(40_000)
  t.same([terms.length, leader.problems()], [1, []])
  simulation.crash(leader)
  t.ok((await nextTerm()) < 7_000)
})

t.test('voters whose disks are slower than the lease elect a leader, and warn', async (t) => {
  const { simulation, create, contend, terms, nextTerm, textsOf } = createPlant({ leaseMs: 2_000 })
  const nodes = VOTERS.map((name) => create(name))
  for (const lyre of nodes) await contend(lyre)
  await simulation.run(1_000)
  for (const [index, lyre] of nodes.entries())
    simulation.setMachine(lyre, { syncMs: 2_000 << index })
  await nextTerm()
  await simulation.run(40_000)
  t.same([terms.length, terms[0].isLeader(), nodes[0].problems()], [1, true, []])
  t.match(textsOf('vote-unsaved')[0], /the disk of . needs more than 1000 ms to save a vote/)
})

t.test('two voters with one name have no vote, and a mere namesake does no harm', async (t) => {
  const { simulation, create, contend, addVoter, terms, nextTerm, textsOf } = createPlant()
  await contend(create('a'))
  await create('b').start()
  await addVoter('b')
  const twin = await addVoter('b')
  await simulation.run(10_000)
  t.equal(terms.length, 0)
  t.match(textsOf('voters-differ')[0], /several voters of pump have the name b/)
  void twin.stop()
  await nextTerm()
})

t.test('two voters elect a leader, and warn that they have no failover', async (t) => {
  const { create, contend, addVoter, nextTerm, textsOf } = createPlant({ voters: ['b', 'a'] })
  await contend(create('a'), { voters: ['a', 'b'] })
  await addVoter('b')
  await nextTerm()
  t.equal(textsOf('no-failover').length, 2)
})

for (const [fate, end, codes] of [
  ['has stopped', (_, lyre) => void lyre.stop(), ['voter-absent']],
  ['has crashed', (simulation, lyre) => simulation.crash(lyre), ['peer-missing']],
]) {
  t.test(`a voter that ${fate} is one problem after two minutes`, async (t) => {
    const { simulation, leader, others } = await createRunning()
    end(simulation, others[0])
    await simulation.run(180_000)
    t.same(
      leader.problems().map(({ code }) => code),
      codes,
    )
  })
}

t.test('a latecomer learns of the leader, its successor, and the end of both', async (t) => {
  const { simulation, create, leader, terms, nextTerm } = await createRunning()
  const watcher = create('w', { want: [] })
  const seen = []
  watchLeader(watcher, 'pump', (now) => seen.push(now))
  await watcher.start()
  await simulation.runUntil(() => seen.length === 1)
  t.same(seen, [{ name: leader.name, uuid: leader.uuid, term: 1 }])
  t.match(
    listRoles(watcher),
    wholeList([{ role: 'pump', leader: seen[0], voters: VOTERS, leaseMs: 5_000 }]),
  )
  simulation.crash(leader)
  await nextTerm()
  await simulation.run(100)
  t.equal(seen.at(-1).term, 2)
  simulation.crash(terms[1].lyre)
  await simulation.runUntil(() => seen.at(-1) === undefined, { timeoutMs: 8_000 })
})

t.test('a watcher does not return to a leader that has had a successor', async (t) => {
  const { simulation, leader, others, terms, nextTerm } = await createRunning({ leaseMs: 1_000 })
  const seen = []
  for (const lyre of others) watchLeader(lyre, 'pump', (now) => seen.push(now?.term))
  simulation.crash(leader)
  await nextTerm()
  await simulation.run(100)
  await simulation.runUntil(terms[1].lyre.stop())
  await simulation.run(100)
  t.same(seen, [1, 1, 2, 2, undefined, undefined])
})

t.test('metrics show who leads, and how many voters are missing', async (t) => {
  const { simulation, leader, others } = await createRunning()
  await simulation.runUntil(others[0].stop())
  await simulation.run(100)
  const valuesOf = (lyre, name) => lyre.metrics()[name].samples.map(({ value }) => value)
  t.same([valuesOf(leader, 'lyre_leading'), valuesOf(others[1], 'lyre_leading')], [[1], [0]])
  t.same(valuesOf(leader, 'lyre_leader_voters'), [2, 1])
})

t.test('work that hangs after a lost lease is a problem, and so is the empty role', async (t) => {
  const { simulation, create, contend, addVoter, nextTerm } = createPlant()
  const lyre = create('a')
  const voter = await addVoter('b')
  let end = (_result) => undefined
  await contend(lyre, {}, () => new Promise((resolve) => (end = resolve)))
  await nextTerm()
  simulation.partition([[lyre], [voter]])
  await simulation.run(4_500)
  simulation.heal()
  await simulation.run(40_000)
  t.match(problemOf(lyre, 'work-failed'), /still runs although its term is lost/)
  t.match(problemOf(lyre, 'no-leader'), /the work of its last term still runs on a/)
  t.match(problemOf(voter, 'no-leader'), /see the problems of a, b/)
  end(1)
  await nextTerm()
  await simulation.run(3_000)
  t.same([lyre.problems(), voter.problems()], [[], []])
})

t.test('a contender that cannot reach the leader says that this may be the cause', async (t) => {
  const { simulation, create, contend, addVoter, nextTerm, leaders } = createPlant()
  const leader = create('a')
  const other = create('b')
  simulation.partition([[leader], [other]])
  await Promise.all([contend(leader), addVoter('c')])
  await nextTerm()
  await contend(other)
  await simulation.run(40_000)
  t.ok(leaders()[0] === leader)
  t.match(problemOf(other, 'no-leader'), /If a node leads, b cannot reach it/)
})

t.test('a voter that waits for a long lease from before says so', async (t) => {
  const { simulation, lyre, restart, nextTerm } = await createSingle(undefined, { leaseMs: 50_000 })
  simulation.crash(lyre)
  const again = await restart(lyre, { leaseMs: 2_000 })
  await simulation.run(25_000)
  t.match(problemOf(again, 'no-leader'), /a had a lease of 50000 ms before its start/)
  await nextTerm()
  await simulation.run(3_000)
  t.equal(problemOf(again, 'no-leader'), undefined)
})

t.test('a role with short jobs, or without contenders, is no problem', async (t) => {
  const { simulation, create, addVoter } = createPlant()
  const nodes = [create('a'), await addVoter('b'), await addVoter('c')]
  await nodes[0].start()
  const problems = []
  const endsAt = simulation.now + 40_000
  while (simulation.now < endsAt) {
    await simulation.runUntil(whileLeader(nodes[0], 'pump', () => 1, { voters: VOTERS }))
    problems.push(...nodes.flatMap((lyre) => lyre.problems()))
  }
  await simulation.run(40_000)
  t.same([...problems, ...nodes.flatMap((lyre) => lyre.problems())], [])
})

t.test('a lease that is lost because the process stood still has a warning', async (t) => {
  const { simulation, lyre, nextTerm, textsOf } = await createSingle()
  simulation.pause(lyre)
  await simulation.run(4_500)
  simulation.resume(lyre)
  await nextTerm()
  t.match(textsOf('work-failed'), wholeList([/lost the lease of pump.*stood still.*raise leaseMs/]))
})

t.test('a listener of onRenew() that fails has a warning, and the others go on', async (t) => {
  let count = 0
  const { simulation, terms, textsOf } = await createSingle(({ onRenew, signal }) => {
    onRenew(() => JSON.parse('{'))
    onRenew(() => Promise.reject(new Error('no water')))
    onRenew(() => count++)
    return aborted(signal)
  })
  await simulation.run(6_000)
  t.same([terms[0].isLeader(), count > 4], [true, true])
  t.match(textsOf('handler-failed'), wholeList([/a listener of onRenew\(\) for pump has failed/]))
})

t.test('a huge term in the value of a neighbour is ignored and reported', async (t) => {
  const { simulation, create, leader, terms, nextTerm } = await createRunning()
  const faulty = create('faulty')
  await faulty.start()
  for (const term of [9e15, 9e15 - 1, 2 ** 33]) {
    faulty.set('lyre/leaders/pump', { term })
    await simulation.run(7_000)
    t.ok(terms[0].isLeader())
    t.match(problemOf(leader, 'term-ignored'), `faulty names term ${term}`)
  }
  void leader.stop()
  await nextTerm()
  t.equal(terms[1].term, 2)
})

t.test('a new voter catches up with a huge term of the only other one', async (t) => {
  const { simulation, create, contend, addVoter, terms, nextTerm } = createPlant()
  const lyre = create('a')
  const saved = encodeVote({ claim: { id: 1, term: 2 ** 40 }, leaseMs: 5_000 })
  await simulation.runUntil(lyre.stateFolder('leaders'))
  for (const path of FILES) await simulation.runUntil(lyre.disk.writeFile(path, saved))
  await contend(lyre)
  await addVoter('b')
  await nextTerm()
  t.equal(terms[0].term, 2 ** 40 + 1)
})

t.test('wrong arguments are refused with what to do', async (t) => {
  const { simulation, lyre } = await createSingle()
  const stateless = simulation.createLyre({ name: 'a' })
  const lead = (options, node = lyre, role = 'pump') => whileLeader(node, role, () => 1, options)

  for (const [promise, message] of [
    [() => lead(undefined), /a list of node names/],
    [() => lead({ voters: 'a,b,c' }), /split it first/],
    [() => lead({ voters: [] }), /1 to 7 nodes, not 0/],
    [() => lead({ voters: [...'abcdefgh'] }), /1 to 7 nodes, not 8/],
    [() => lead({ voters: ['a', 'a'] }), /names a twice/],
    [() => lead({ voters: ['a', undefined] }), /voter 2 has to be/],
    [() => lead({ voters: ['a', ' b'] }), /remove the spaces/],
    [() => lead({ voters: ['none'] }), /write voters: 'none'/],
    [() => lead({ voters: ['a'], leaseMs: 5 }), /leaseMs has to be/],
    [() => lead({ voters: ['a'], signal: {} }), /AbortSignal/],
    [() => lead({ voters: ['a'] }, lyre, ''), /a role is a string/],
    [() => lead({ voters: ['a'] }), /already contends/],
    [() => lead({ voters: VOTERS }), /already has other voters/],
    [() => lead({ voters: ['a'] }, stateless), /set the option state/],
    [() => lead({ voters: 'none' }, stateless), /call start\(\) first/],
    [() => vote(lyre, 'pump', { voters: ['b'] }), /set the option name/],
    [() => vote(lyre, 'pump', { voters: 'none' }), /needs no votes/],
  ]) {
    await t.rejects(simulation.runUntil(promise()), { name: 'UsageError', message })
  }
})
