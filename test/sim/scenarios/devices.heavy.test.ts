/** Devices with roles and rules, in scenarios and in a Simulation. */

import t from 'tap'
import { devices } from '../../../src/libraries/devices/index.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { fault, play } from '../../support/scenarios.ts'
import { startNodes } from '../../support/simulation.ts'

const namesOf = (lyre) =>
  lyre
    .peers()
    .map(({ name }) => name)
    .sort()

t.test('a program keeps its device over a power cut, and a rule limits its role', async (t) => {
  const ids = []
  const heard = new Set()
  const define = ({ program, allow, disallow, always, networkKey }) => {
    disallow('everyone', 'shout', '*')
    allow('sensor', 'shout', 'SOIL')
    const shout = ({ lyre }) => lyre.every(1_000, () => lyre.shout('SOIL', 'dry'))
    const listen = ({ lyre }) => {
      ids.push(lyre.device.id)
      lyre.join('SOIL')
      lyre.on('shout', ({ peer }) => heard.add(`${peer.name} ${peer.device.roles}`))
    }
    program('ada', listen, { node: { networkKey } })
    program('bed', shout, { roles: ['sensor'], nodes: ['soil'], node: { name: 'soil' } })
    program('eve', shout, { roles: [] })
    always('nothing', () => true)
  }
  t.has(await play(define, [fault('power', 1, 500)]), { verdict: 'passed' })
  t.same([ids.length, ids[0]], [2, ids[1]])
  t.same([...heard], ['soil sensor'])
})

t.test('an owner revokes during a run, and a machine that was off learns it', async (t) => {
  const seen = { lives: [], before: [] }
  const define = ({ program, allow, always }) => {
    allow('key-only', 'join')
    program('ada', ({ lyre }) => void seen.lives.push(lyre), { roles: ['door'] })
    for (const name of ['bob', 'eve']) program(name, () => {}, { roles: ['reader'] })
    program('zyre', () => {}, { roles: ['key-only'] })
    const revoke = async ({ lyre, index }) => {
      await new Promise((resolve) => setTimeout(resolve, 3_000))
      if (index === 1) await devices(lyre).revoke('eve')
    }
    program('owner', revoke, { roles: ['owner'], count: 2 })
    setTimeout(() => seen.before.push(...namesOf(seen.lives[0])), 1_900)
    always('nothing', () => true)
  }
  t.has(await play(define, [fault('power', 2_000, 3_000)]), { verdict: 'passed' })
  t.same(seen.before, ['bob', 'eve', 'key-only/zyre', 'owner-1', 'owner-2'])
  t.same(namesOf(seen.lives[1]), ['bob', 'key-only/zyre', 'owner-1', 'owner-2'])
})

t.test('a wrong role, rule or key refuses the scenario', async (t) => {
  const playWith = (options, right = 'call') =>
    play(({ program, allow, always }) => {
      allow('door', right, '*')
      program('ada', () => {}, options)
      always('nothing', () => true)
    })
  await t.rejects(playWith({ roles: 'door' }), /is wrong.*roles has to be a list/)
  await t.rejects(
    playWith({ roles: [], node: { networkKey: '/key' } }),
    /networkKey of the scenario/,
  )
  await t.rejects(playWith({}, 'open'), /the scenario is wrong: there is no right/)
})

t.test('a Simulation admits machines as devices', async (t) => {
  const { simulation } = await startNodes(t)
  const { networkKey, admit } = await simulation.createDevices()
  const id = admit('door', { roles: ['door'] })
  const nodes = ['laptop', 'door'].map((machine) =>
    simulation.createLyre({ name: 'main', networkKey }, { machine }),
  )
  await Promise.all(nodes.map((node) => node.start()))
  await simulation.run(2_000)
  t.has(
    nodes[0].peers(),
    wholeList([{ name: 'door/main', device: { id, roles: wholeList(['door']) } }]),
  )
  await t.rejects(simulation.createDevices(), /is a device already/)
})
