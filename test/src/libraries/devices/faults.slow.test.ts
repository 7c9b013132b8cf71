/** The list of devices under random faults, and in a crowd. */

import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { Random } from '../../../../sim/world/random.ts'
import { type Lyre, text } from '../../../../src/index.ts'
import { type Devices, devices } from '../../../../src/libraries/devices/index.ts'
import { createInvitationAt } from '../../../../src/libraries/devices/invitation-file.ts'
import { acceptInvitationAt } from '../../../../src/libraries/devices/invitation-newcomer.ts'
import { admitInvitedAt } from '../../../../src/libraries/devices/invitation-owner.ts'
import { openRecoveryAt } from '../../../../src/libraries/devices/recovery.ts'
import { type DeviceNetwork, simulatedDevices } from '../../../support/devices.ts'
import { type Field, playInField, VISITORS } from '../../../support/field.ts'
import { chooseSeeds } from '../../../support/seeds.ts'

const KEY = '/etc/lyre/network.key'
const PIS = ['a', 'b', 'c', 'd', 'e']
const numbered = (count: number) => Array.from({ length: count }, (_, index) => `pi-${index}`)

function placeOf(simulation: Simulation, machine: string) {
  return {
    host: simulation.createHost({ machine }),
    createLyre: (options = {}) => simulation.createLyre(options, { machine }),
  }
}

/** Makes a machine an owner, and drops all revocations of the lost ones. */
async function recover(
  simulation: Simulation,
  { recoveryKey }: DeviceNetwork,
  name: string,
  without: string[] = [],
) {
  const options = { networkKey: KEY, recoveryKey, name, without, gatherMs: 3_000 }
  const recovery = await simulation.runUntil(openRecoveryAt(placeOf(simulation, name), options))
  const drop = recovery.changes.filter(({ kind }) => kind === 'revocation').map(({ id }) => id)
  await simulation.runUntil(recovery.commit({ drop }).catch(() => {}))
  await simulation.runUntil(recovery.close())
}

/** A visitor brings the list that it had at its last visit. */
async function visit(simulation: Simulation, lyre: Lyre): Promise<boolean> {
  const before = JSON.stringify(devices(lyre).list())
  await lyre.start()
  await simulation.sleep(1_000)
  return JSON.stringify(devices(lyre).list()) !== before
}

/** The rules of one role that owners have added, and that none has removed. */
class Rules {
  readonly #wanted = new Set<string>()
  #count = 0

  change(list: Devices, random: Random): void {
    const [known] = random.shuffle(this.#heldIn(list))
    if (known !== undefined && random.chance(0.3)) {
      this.#wanted.delete(known)
      list.disallow('pump', 'set', known).catch(() => {})
    } else {
      this.#wanted.add(`key-${++this.#count}`)
      list.allow('pump', 'set', `key-${this.#count}`).catch(() => {})
    }
  }

  faultsIn(list: Devices): string[] {
    const [held, wanted] = [this.#heldIn(list), [...this.#wanted]].map((all) => all.sort().join())
    return held === wanted ? [] : [`the rules are ${held}, and not ${wanted}`]
  }

  #heldIn(list: Devices): string[] {
    const { rules = [] } = list.list().roles.find(({ name }) => name === 'pump') ?? {}
    return rules.map(({ pattern }) => pattern)
  }
}

/**
 * Two owners change the list during partitions, power cuts and restored backups. The laptop may be
 * stolen.
 * @returns what is wrong.
 */
async function play(seed: number, field: Field): Promise<string[]> {
  const random = new Random(seed)
  const simulation = new Simulation({ seed, fidelity: seed % 4 === 0 ? 'wire' : 'message' })
  const network = await simulatedDevices(simulation)
  for (const name of [...PIS, ...VISITORS]) network.admit(name)
  for (const name of ['desktop', 'new']) network.giveKey(name)

  const nodes = new Map<string, Lyre>()
  const boot = (name: string) =>
    simulation.runUntil((nodes.set(name, network.node(name)).get(name) as Lyre).start())
  field.begin(simulation, {
    machines: [...PIS, 'laptop', 'desktop'],
    stormMs: 20_000,
    visitor: (name) => ({ name, networkKey: KEY }),
    visit: (lyre) => visit(simulation, lyre),
  })

  for (const name of [...PIS, 'laptop']) await boot(name)
  await recover(simulation, network, 'desktop')
  await boot('desktop')

  const backups = new Map(PIS.map((name) => [name, simulation.disk(name).snapshot()]))
  const confirmed: string[] = []
  const rules = new Rules()
  const isStolen = random.chance(0.6)

  for (let step = 0; step < 14; step++) {
    const pi = random.pick(PIS)
    const owner = random.pick(['laptop', 'desktop'])
    const list = devices(nodes.get(owner) as Lyre)
    const action = random.pick([
      'revoke',
      'set',
      'allow',
      'allow',
      'split',
      'heal',
      'cut',
      'restore',
    ])

    const stays = owner === 'desktop' || !isStolen
    if (action === 'revoke')
      list.revoke(pi).then(
        () => stays && confirmed.push(pi),
        () => {},
      )
    else if (action === 'set') list.set(pi, { roles: [`role-${step}`] }).catch(() => {})
    else if (action === 'allow') rules.change(list, random)
    else if (action === 'heal') simulation.heal()
    else if (action === 'split') {
      const side = [...nodes.keys()].filter(() => random.chance(0.5))
      simulation.partition([side, [...nodes.keys()].filter((name) => !side.includes(name))])
    } else {
      const machine = action === 'cut' ? random.pick([pi, owner]) : pi
      simulation.cutPower(machine)
      if (action === 'restore') simulation.disk(pi).restore(backups.get(pi) as never)
      await boot(machine)
    }
    await simulation.run(random.pick([0, 5, 300, 4_000]))
  }

  if (isStolen) {
    // A partition may hide all devices.
    await recover(simulation, network, 'new', ['laptop']).catch(async () => {
      simulation.heal()
      await recover(simulation, network, 'new', ['laptop'])
    })
    await boot('new')
  }

  simulation.heal()
  field.calm()

  // Nodes that have refused each other dial at least once a minute.
  let wrong = ['nothing was checked']
  for (let waitedMs = 0; wrong.length > 0 && waitedMs < 120_000; waitedMs += 4_000) {
    await simulation.run(4_000)
    wrong = faultsOf(nodes, confirmed, field)
    // A recovery drops the changes that it has not met.
    if (!isStolen) wrong.push(...rules.faultsIn(devices(nodes.get('desktop') as Lyre)))
  }

  await simulation.stop()
  return wrong
}

function faultsOf(
  nodes: ReadonlyMap<string, Lyre>,
  confirmed: readonly string[],
  field: Field,
): string[] {
  const lists = [...nodes.values()].map((node) => devices(node).list())
  const { revoked = [], devices: listed = [] } = lists[0] ?? {}
  const admitted = [...nodes].filter(([name]) => listed.some((device) => device.name === name))
  const peerCountOf = (node: Lyre) =>
    admitted.filter(([, other]) => other !== node && !field.separates(node, other)).length
  return [
    ...(new Set(lists.map((list) => JSON.stringify(list))).size > 1 ? ['the lists differ'] : []),
    ...confirmed
      .filter((pi) => !revoked.some(({ name }) => name === pi))
      .map((pi) => `${pi} is back`),
    ...admitted
      .filter(([, node]) => node.peers().length !== peerCountOf(node))
      .map(([name]) => `${name} has other peers`),
  ]
}

t.test(
  'lists agree after the faults, and keep the rules and revocations of remaining owners',
  (t) => playInField(t, chooseSeeds(12), play),
)

t.test('a revoked device is out at 100 nodes within two seconds', async (t) => {
  const simulation = new Simulation({ seed: 1, fidelity: 'message' })
  t.teardown(() => simulation.stop())
  const network = await simulatedDevices(simulation)
  for (const name of numbered(99)) network.admit(name)
  const nodes = ['laptop', ...numbered(99)].map((name) => network.node(name))
  const [laptop, lost, ...others] = nodes as [Lyre, Lyre, ...Lyre[]]
  for (const node of nodes) await node.start()
  await simulation.runUntil(() => nodes.every((node) => node.peers().length === 99))
  await simulation.run(12_000)
  const revoking = devices(laptop).revoke('pi-0', { timeoutMs: 2_000 })
  const beganAt = simulation.now
  await simulation.runUntil(() => others.every((node) => node.peer(lost.uuid) === undefined), {
    timeoutMs: 2_000,
  })
  t.comment(`out after ${simulation.now - beganAt} ms`)
  t.equal((await simulation.runUntil(revoking)).saved.length, 98)
})

t.test('fifty cards join within two minutes', async (t) => {
  const simulation = new Simulation({ seed: 1, fidelity: 'message' })
  t.teardown(() => simulation.stop())
  await simulatedDevices(simulation)
  const laptop = placeOf(simulation, 'laptop')
  await createInvitationAt(laptop.host, '/invite', { networkKey: KEY, count: 50 })
  const accepting = numbered(50).map((name) => {
    simulation.disk(name).writeFile('/invite', simulation.disk('laptop').readFile('/invite') ?? '')
    return acceptInvitationAt(placeOf(simulation, name), '/invite', { networkKey: KEY, name: 'pi' })
  })
  const all = Promise.all([
    Promise.all(accepting),
    admitInvitedAt(laptop, '/invite', { networkKey: KEY }),
  ])
  const [admitted] = await simulation.runUntil(all, { timeoutMs: 120_000 })
  t.comment(`all joined after ${simulation.now} ms`)
  t.equal(new Set(admitted.map(({ name }) => name)).size, 50)
})

t.test('300 broken connections lose and double nothing', async (t) => {
  const simulation = new Simulation({ seed: 1, fidelity: 'wire' })
  t.teardown(() => simulation.stop())
  const network = await simulatedDevices(simulation)
  network.admit('door')
  const laptop = network.node('laptop')
  const door = network.node('door')
  const heard: number[] = []
  door.on('whisper', ({ content }) => heard.push(Number(text(content))))
  for (const node of [laptop, door]) await node.start()
  await simulation.runUntil(laptop.waitForPeers(1))
  for (let number = 0; number < 3_000; number++) {
    laptop.whisper(door.uuid, String(number))
    if (number % 10 === 0) simulation.reset(laptop, door)
    if (number % 250 === 0)
      devices(laptop)
        .allow('door', 'set', String(number))
        .catch(() => {})
    await simulation.run(30)
  }
  await simulation.run(10_000)
  t.ok(heard.length === 3_000 && heard.every((number, index) => number === index))
  t.equal(devices(door).list().roles[0]?.rules.length, 12)
})
