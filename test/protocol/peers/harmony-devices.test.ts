/** What the peer machine does with the devices that its peers have proved. */

import t from 'tap'
import type { Claim } from '../../../protocol/devices/device.ts'
import { endpointOf, helloOf, identityOf, Machine, UP, uuidOf } from '../../support/harmony.ts'

const MARKED = `${'1'.repeat(24)}4c595245`
const OTHER = `${'2'.repeat(24)}4c595245`
const claimOf = (id: string): Claim => ({
  id,
  via: undefined,
  boot: '',
  toldHash: '',
  isInDoubt: false,
})

/** A machine whose list has the names in `names`, by the ids of their devices. */
function machineWith(names: Map<string, string>): Machine {
  return new Machine({
    identify(claim, given) {
      const name = names.get(claim?.id ?? '')
      return name === undefined
        ? undefined
        : {
            name: `${name}/${given}`,
            device: { id: claim?.id ?? '', name, roles: [], via: undefined },
          }
    },
  })
}

/** Peer `number` dials with a proof, and is dialled back over the connection of that number. */
function enter(machine: Machine, number: number, uuid: string, id: string, hello = {}): string[] {
  const up = { ...UP, uuid, address: `10.0.0.${number}`, claim: claimOf(id) }
  machine.link(-number, up)
  return [
    ...machine.say(-number, helloOf(number, hello), 1),
    ...machine.at(machine.now + 100),
    ...machine.link(number, up),
  ]
}

t.test(
  'a marked uuid is never reached over a connection without a proof (device.md 4.5)',
  async (t) => {
    const unnamed = { ...UP, address: '10.0.0.1' }
    const found = new Machine()
    found.harmony.handleDiscovered({ uuid: MARKED, endpoint: endpointOf(1), source: 'beacon' }, 0)
    found.settle()
    t.strictSame(found.link(1, unnamed).slice(0, 1), ['close 1'], 'found by a beacon')
    for (const dial of [
      (machine: Machine) => machine.discover(9, endpointOf(1)),
      (machine: Machine) => machine.seed(endpointOf(1)),
    ]) {
      const machine = new Machine()
      dial(machine)
      machine.link(1, unnamed)
      machine.link(-1, { ...unnamed, uuid: MARKED, claim: claimOf('a') })
      machine.say(-1, helloOf(1), 1)
      t.equal(machine.harmony.peer(MARKED), undefined, 'dialled for another node')
    }
  },
)

t.test('a copied stable id disturbs no node of another device (device.md 4.6)', async (t) => {
  for (const [id, count] of [
    ['thief', 0],
    ['a', 1],
  ] as const) {
    const machine = new Machine()
    enter(machine, 1, MARKED, 'a', { headers: identityOf(7, 1) })
    enter(machine, 2, OTHER, id, { headers: identityOf(7, 2) })
    t.equal(machine.count('superseded'), count)
  }
})

t.test(
  'a change of the list ends the contacts that it refuses or renames (device.md 6.3)',
  async (t) => {
    const names = new Map([
      ['a', 'door'],
      ['b', 'reader'],
    ])
    const machine = machineWith(names)

    enter(machine, 1, MARKED, 'a')
    enter(machine, 2, OTHER, 'b')
    t.match(machine.harmony.peer(MARKED), { name: 'door/p1', device: { name: 'door' } })
    t.equal(machine.harmony.claimOf(OTHER)?.id, 'b')

    const exits = () => {
      machine.harmony.reconsider(machine.now)
      return machine
        .effects()
        .flatMap((effect) =>
          effect.type === 'exit' ? [`${effect.peer.name} ${effect.cause}`] : [],
        )
    }
    t.strictSame(exits(), [])

    names.set('a', 'gate').delete('b')
    t.strictSame(exits(), ['door/p1 restart', 'reader/p2 refused'])
    exits()
    t.equal(machine.harmony.claimOf(OTHER), undefined, 'the refused one is forgotten')

    machine.link(-3, { ...UP, uuid: uuidOf(3), address: '10.0.0.3' })
    t.ok(
      machine.say(-3, helloOf(3), 1).includes('close -3'),
      'a HELLO that was under way is refused too',
    )
  },
)
