/** Roles in a network with a key for each device. */

import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { devices } from '../../../../src/libraries/devices/index.ts'
import { fence, listRoles, vote, whileLeader } from '../../../../src/libraries/leaders/index.ts'
import { simulatedDevices } from '../../../support/devices.ts'
import { wholeList } from '../../../support/list-patterns.ts'

const leaseMs = 1_000

async function plant(t, { enforce = true } = {}) {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())
  const network = await simulatedDevices(simulation, { enforce })
  network.allow('controller', 'lead', 'pump')
  const until = (what) => simulation.runUntil(what, { timeoutMs: 30_000 })
  const start = async (machine, options = {}) => {
    const lyre = network.node(machine, { state: '/state', ...options })
    const texts = (code) => lyre.problems().flatMap((it) => (it.code === code ? it.text : []))
    const node = { lyre, texts, term: undefined, termCount: 0 }
    await until(lyre.start())
    const work = async ({ term = 1, signal }) => {
      Object.assign(node, { term, termCount: node.termCount + 1 })
      await new Promise((end) => signal.addEventListener('abort', end))
      node.term = undefined
    }
    const contend = (voters) => void whileLeader(lyre, 'pump', work, { voters, leaseMs })
    return Object.assign(node, { contend })
  }
  const owner = devices((await start('laptop')).lyre)
  const admit = (name) => network.admit(name, { roles: ['controller'] })
  return { network, owner, admit, start, until, run: (ms) => simulation.run(ms) }
}

t.test('a device without the right moves no election and no fence', async (t) => {
  const { network, admit, start, until, run } = await plant(t)
  network.admit('reader', { roles: ['reader'] })
  for (const name of ['a', 'door']) admit(name)
  const a = await start('a')
  const door = await start('door')
  const reader = await start('reader', { name: 'a' })
  const claim = { voters: ['a'], leaseMs, votes: true, contends: true, leads: 99, term: 99 }
  reader.lyre.set('lyre/leaders/pump', claim)
  const twin = await start('reader', { name: 'b', state: '/twin' })
  twin.contend('none')
  a.contend(['a'])
  await until(() => a.term)
  await t.rejects(until(fence(door.lyre, 'pump', 99)), { name: 'TermError' })
  await until(fence(door.lyre, 'pump', 1))
  await run(3_000)
  t.same([a.term, a.termCount, twin.termCount], [1, 1, 0])
  t.match(listRoles(door.lyre), wholeList([{ leader: { name: 'a' }, contenders: { length: 1 } }]))
  for (const node of [a, twin])
    t.match(node.texts('forbidden'), wholeList([/lyre allow reader lead pump/]))
})

t.test('a fence without the right is no problem on any node', async (t) => {
  const { network, admit, start, until, run } = await plant(t)
  network.admit('valve', { roles: [] })
  admit('a')
  const a = await start('a')
  const valve = await start('valve')
  a.contend(['a'])
  await until(() => a.term)
  await until(fence(valve.lyre, 'pump', a.term))
  await run(3_000)
  t.same([a.lyre.problems(), valve.lyre.problems()], [[], []])
})

for (const voters of [['a'], 'none']) {
  t.test(`with the voters ${voters}, a leader needs its right`, async (t) => {
    const { owner, admit, start, until, run } = await plant(t)
    admit('a')
    const a = await start('a')
    a.contend(voters)
    await until(() => a.term)
    await until(owner.disallow('controller', 'lead', 'pump'))
    await run(100)
    t.equal(a.term, undefined)
    await run(5_000)
    t.equal(a.termCount, 1)
    await until(owner.allow('controller', 'lead', 'pump'))
    await until(() => a.term)
    t.same(a.texts('forbidden'), [])
  })
}

t.test('a revoked leader has a successor, and names with a slash can vote', async (t) => {
  const { owner, admit, start, until } = await plant(t)
  const voters = ['a/pump', 'b/pump', 'c/pump']
  const nodes = []
  for (const name of ['a', 'b', 'c']) admit(name)
  for (const name of ['a', 'b', 'c']) nodes.push(await start(name, { name: 'pump' }))
  for (const node of nodes) node.contend(voters)
  await until(() => nodes.some(({ term }) => term))
  const leader = nodes.find(({ term }) => term)
  await until(owner.revoke(leader.lyre.device.name))
  await until(() => nodes.some((node) => node !== leader && node.term))
  t.equal(leader.term, undefined)
})

t.test('a voter waits until its machine may use its name', async (t) => {
  const { owner, admit, start, until, run } = await plant(t)
  for (const name of ['pi', 'a']) admit(name)
  const pi = await start('pi', { name: 'nas' })
  const a = await start('a')
  void vote(pi.lyre, 'pump', { voters: ['nas'], leaseMs })
  a.contend(['nas'])
  await run(4_000)
  t.equal(a.termCount, 0)
  t.match(pi.texts('forbidden'), wholeList([/lyre devices set pi --node nas$/]))
  await until(owner.set('pi', { nodes: ['nas'] }))
  await until(() => a.term)
  t.same(pi.texts('forbidden'), [])
})

t.test('a node without the right leads with a warning, until the list is enforced', async (t) => {
  const { network, owner, start, until } = await plant(t, { enforce: false })
  network.admit('a', { roles: ['sensor'] })
  const a = await start('a')
  a.contend('none')
  await until(() => a.term)
  t.match(a.texts('would-refuse'), wholeList([/may not lead pump/]))
  await until(owner.enforce())
  await until(() => a.term === undefined)
})
