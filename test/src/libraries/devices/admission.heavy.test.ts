/** Machines become devices, by a code or by an invitation, in a simulation. */

import t, { type Test } from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { devices } from '../../../../src/libraries/devices/index.ts'
import { createInvitationAt } from '../../../../src/libraries/devices/invitation-file.ts'
import { acceptInvitationAt } from '../../../../src/libraries/devices/invitation-newcomer.ts'
import { admitInvitedAt } from '../../../../src/libraries/devices/invitation-owner.ts'
import {
  openPairingAt,
  type PairingOptions,
  type PairWithOptions,
  pairAt,
} from '../../../../src/node/pairing/pairing.ts'
import { findKey } from '../../../../src/node/security/key-file.ts'
import { simulatedDevices } from '../../../support/devices.ts'
import { wholeList } from '../../../support/list-patterns.ts'

const KEY = '/etc/lyre/network.key'
const FILE = '/boot/cards.invite'

async function begin(t: Test, fidelity: 'wire' | 'message' = 'wire') {
  const simulation = new Simulation({ seed: 1, fidelity })
  t.teardown(() => simulation.stop())
  const network = await simulatedDevices(simulation)

  const at = (machine: string) => ({
    host: simulation.createHost({ machine }),
    createLyre: (options = {}) => simulation.createLyre(options, { machine }),
  })

  const pair = async (
    machine: string,
    owner: Partial<PairingOptions>,
    newcomer: PairWithOptions = { saveTo: KEY },
  ) => {
    const pairing = await openPairingAt(at('laptop'), { networkKey: KEY, ...owner })
    pairing.on('code', () => t.fail('a new code was drawn'))
    return simulation.runUntil(
      Promise.allSettled([pairing.done, pairAt(at(machine), pairing.code, newcomer)]),
    )
  }

  const invite = async (count: number, machines: readonly string[]) => {
    await createInvitationAt(at('laptop').host, FILE, { networkKey: KEY, count, roles: ['sensor'] })
    for (const machine of machines)
      simulation.disk(machine).writeFile(FILE, simulation.disk('laptop').readFile(FILE) ?? '')
  }
  const accept = (machine: string, more = {}) =>
    acceptInvitationAt(at(machine), FILE, { networkKey: KEY, name: 'raspberrypi', ...more })
  const admit = (forMs?: number) => admitInvitedAt(at('laptop'), FILE, { networkKey: KEY, forMs })
  const listed = () =>
    devices(network.node('laptop'))
      .list()
      .devices.map(({ name }) => name)

  return { simulation, network, at, pair, invite, accept, admit, listed }
}

t.test('a pairing admits a device, and the same one when it is repeated', async (t) => {
  const { simulation, network, pair, listed } = await begin(t)
  t.match(
    await pair('pi', { as: 'pi-1', roles: ['pump'] }),
    wholeList([{ value: { device: { name: 'pi-1' } } }, { status: 'fulfilled' }]),
  )
  simulation.cutPower('pi')
  const { device } = network.node('pi')
  t.match(device, { name: 'pi-1', roles: wholeList(['pump']) })
  await pair('pi', { as: 'pi-1' })
  t.same([network.node('pi').device, listed()], [device, ['laptop', 'pi-1']])
})

t.test('a clone, and a revoked machine, get new keys', async (t) => {
  const { simulation, network, pair, listed } = await begin(t)
  const id = network.admit('pi-1')
  simulation.disk('clone').restore(simulation.disk('pi-1').snapshot())
  await pair('clone', { as: 'pi-2' })
  t.same(listed(), ['laptop', 'pi-1', 'pi-2'])
  const laptop = network.node('laptop')
  await laptop.start()
  await t.rejects(simulation.runUntil(devices(laptop).revoke('pi-1')))
  await pair('pi-1', { as: 'pi-1' })
  t.match(network.node('pi-1').device, { name: 'pi-1' })
  t.not(network.node('pi-1').device?.id, id)
})

t.test('a device that is refused under another name keeps its key', async (t) => {
  const { network, pair } = await begin(t)
  const id = network.admit('pi')
  network.admit('door')
  t.match(
    await pair('pi', { as: 'door' }),
    wholeList([{ status: 'rejected' }, { status: 'rejected' }]),
  )
  t.equal(network.node('pi').device?.id, id)
})

t.test('the key file of a device still needs the device key after a plain pairing', async (t) => {
  const { network, at, pair } = await begin(t)
  await pair('pi', { as: 'pi' })
  await pair('pi', {}, { saveTo: KEY, formerKey: findKey(at('pi').host, KEY) })
  const networkKey = findKey(at('pi').host, KEY).format()
  t.throws(() => network.node('other', { networkKey }), /a key for each device/)
})

t.test('a card that has lost its list gets through its boot, to repair it', async (t) => {
  const { simulation, network, accept } = await begin(t)
  const id = network.admit('a')
  await simulation.runUntil(network.hostOf('a').disk.rm(`${KEY}.device-list`, { recursive: true }))
  t.match(await accept('a'), { id })
})

t.test('both sides learn why an admission fails', async (t) => {
  const { simulation, network, at, pair } = await begin(t)
  network.admit('door')
  const failsWith = (message: RegExp) => [{ reason: { message } }, { reason: { message } }]
  t.match(await pair('pi', { as: 'door' }), failsWith(/another device is called door/))
  t.match(await pair('pi', { as: 'pi' }, {}), failsWith(/needs the option saveTo/))
  simulation.disk('full').isFull = true
  t.match(await pair('full', { as: 'pi' }), failsWith(/cannot write/))
  await t.rejects(openPairingAt(at('door'), { networkKey: KEY, as: 'stranger' }), /only an owner/)
})

t.test('cards wait until the invitation is opened, and take only its places', async (t) => {
  const { simulation, invite, accept, admit, listed } = await begin(t, 'message')
  const cards = ['a', 'b', 'c']
  await invite(2, cards)
  const accepting = Promise.allSettled(cards.map((card) => accept(card, { timeoutMs: 30_000 })))
  await simulation.run(10_000)
  t.same(await simulation.runUntil(admit()), { count: 2, takenCount: 2, unconfirmed: [] })
  const results = await simulation.runUntil(accepting)
  t.same(listed(), ['laptop', 'raspberrypi', 'raspberrypi-2'])
  t.match(
    results.filter(({ status }) => status === 'rejected'),
    wholeList([{ reason: { name: 'TimeoutError' } }]),
  )
  const admitted = cards.filter((card) => simulation.disk(card).readFile(FILE) === undefined)
  t.equal(admitted.length, 2, 'the admitted ones have deleted the file')
  t.match(
    await accept(admitted[0] as string),
    { roles: wholeList(['sensor']) },
    'and need none at their next boot',
  )
  await t.rejects(accept('laptop'), /leave out --join/)
})

t.test('a card with another code gets nothing', async (t) => {
  const { simulation, invite, accept, admit } = await begin(t)
  await invite(1, [])
  const text = simulation.disk('laptop').readFile(FILE, 'utf8') ?? ''
  simulation.disk('a').writeFile(FILE, text.replace(/"code": "\w+"/, `"code": "${'0'.repeat(32)}"`))
  const results = await simulation.runUntil(
    Promise.allSettled([admit(5_000), accept('a', { timeoutMs: 4_000 })]),
  )
  t.match(
    results,
    wholeList([{ value: { takenCount: 0 } }, { reason: { message: /another invitation/ } }]),
  )
  t.same(simulation.disk('a').readFile(KEY), undefined)
})

t.test('a card that loses power at any moment of its admission takes one place', async (t) => {
  for (let cutMs = 0, isDone = false; !isDone; cutMs += 2) {
    const { simulation, network, invite, accept, admit, listed } = await begin(t, 'message')
    await invite(1, ['a'])
    const admitting = admit(40_000)
    accept('a').then(() => {
      isDone = true
    })
    await simulation.run(cutMs)
    simulation.cutPower('a')
    await simulation.runUntil(Promise.all([accept('a'), admitting]))
    t.same(
      [listed(), network.node('a').device?.name],
      [['laptop', 'raspberrypi'], 'raspberrypi'],
      `after ${cutMs} ms`,
    )
  }
})

t.test('a new card takes the name and the roles of a broken one, also twice', async (t) => {
  const { network, pair } = await begin(t)
  const former = network.admit('door', { roles: ['guard'], nodes: ['lock'] })
  t.match(
    await pair('card', { as: 'door' }),
    wholeList([{ reason: { message: /add --replace/ } }, { status: 'rejected' }]),
  )
  for (const _ of [1, 2]) await pair('card', { as: 'door', replace: true })
  const list = devices(network.node('laptop'))
  t.match(list.device('door'), { roles: wholeList(['guard']), nodes: wholeList(['lock']) })
  t.same(list.list().revoked, [{ id: former, name: 'door', isReplaced: true }])
  await t.rejects(pair('card', { as: 'dor', replace: true }), /no device is called dor/)
  await t.rejects(pair('card', { as: 'laptop', replace: true }), /is an owner/)
})

t.test('a change waits until another program of its machine has made its own', async (t) => {
  const { simulation, network, at } = await begin(t)
  const laptop = network.node('laptop')
  await simulation.runUntil(laptop.start())
  const release = at('laptop').host.storage.folder(`${KEY}.device-list`).claim()
  const changing = devices(laptop).allow('door', 'set', 'mine')
  await simulation.run(1_000)
  network.allow('door', 'set', 'theirs')
  release()
  await simulation.runUntil(changing)
  const { rules } = devices(laptop)
    .list()
    .roles.find(({ name }) => name === 'door')
  t.same(
    rules.map(({ pattern }) => pattern),
    ['theirs', 'mine'],
  )
})

t.test('a rule for writes that can match no key is refused', async (t) => {
  const { network } = await begin(t)
  t.throws(() => network.allow('door', 'write', 'doors'), /such as 'doors\/\*'/)
})
