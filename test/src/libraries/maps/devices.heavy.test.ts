/** Maps in a network with a key for each device. */

import t from 'tap'
import { devices } from '../../../../src/libraries/devices/index.ts'
import { openMap } from '../../../../src/libraries/maps/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { Building } from './building.ts'

async function office(t, options) {
  const building = new Building(t)
  const network = await building.withDevices(options)
  network.allow('desk', 'write', 'doors/card/*')
  const deskId = network.admit('desk', { roles: ['desk'] })
  for (const door of ['door-1', 'door-2']) network.admit(door)
  return { building, network, deskId }
}

t.test('only a device with the right writes, and one without it carries', async (t) => {
  const { building } = await office(t)
  const door = await building.open('door-1')
  const desk = await building.open('desk', {}, { name: 'laptop' })
  await desk.set('card/1', 'Ada', { expiresMs: 60_000 })
  await desk.set('card/2', 'Bob', { expiresMs: 1 })
  await t.rejects(desk.set('limit', 1), {
    reason: 'forbidden',
    message: /lyre allow desk write doors\/limit/,
  })
  await t.rejects(door.delete('card/1'), { reason: 'forbidden' })
  await desk.synced()
  await desk.stop()
  const late = await building.open('door-2')
  t.match(late.map.entries(), wholeList([{ key: 'card/1', writer: 'desk/laptop' }]))
  t.match(late.map.status(), { keys: 1, tombstones: 1 })
})

t.test('a tab has only the rights of its role', async (t) => {
  const { building, network } = await office(t)
  network.allow('tab', 'write', 'doors/limit')
  const laptop = await building.open('laptop')
  const tab = laptop.lyre.createSibling({ name: 'page', via: 'tab' })
  const map = await building.until(openMap(tab, 'doors', { memory: true }))
  await t.rejects(map.set('card/1', 'Eve'), { reason: 'forbidden' })
  await building.until(map.set('limit', 20))
  t.match(
    await laptop.map.review(),
    wholeList([{ writer: 'laptop/tab/page', signer: { via: 'tab' } }]),
  )
})

t.test(
  'entries of a revoked signer stay but do not spread, until an owner writes them again',
  async (t) => {
    const { building, deskId } = await office(t)
    const [door, desk] = await building.openAll('door-1', 'desk')
    await desk.set('card/1', 'Ada')
    await desk.set('card/2', 'Eve')
    await desk.synced()

    const owner = building.node('laptop', { state: undefined })
    await building.until(owner.start())
    await building.until(devices(owner).revoke('desk'))
    const late = await building.open('door-2')
    t.same([door.all(), late.all()], [{ 'card/1': 'Ada', 'card/2': 'Eve' }, {}])
    t.same([door.map.status().stranded, door.problems()], [2, ['map-invalid']])

    const map = await building.until(openMap(owner, 'doors', { memory: true }))
    t.match(
      await building.until(map.review()),
      wholeList([
        { key: 'card/1', value: 'Ada', signer: { id: deskId }, isAllowed: false },
        { key: 'card/2', value: 'Eve', signer: { id: deskId }, isAllowed: false },
      ]),
    )

    await building.until(
      Promise.all([map.set('card/1', 'Ada'), map.delete('card/2'), map.synced()]),
    )
    t.same(
      [door.all(), late.all(), door.problems()],
      [{ 'card/1': 'Ada' }, { 'card/1': 'Ada' }, []],
    )
  },
)

t.test(
  'a card stays deleted when its deleter is revoked and a restored door comes back',
  async (t) => {
    const { building } = await office(t)
    const [laptop, one, two, desk] = await building.openAll('laptop', 'door-1', 'door-2', 'desk')
    await laptop.set('card/9', 'Eve')
    await laptop.synced()
    two.cut()
    await desk.delete('card/9')
    await desk.synced({ nodes: ['door-1', 'laptop'] })
    await building.until(devices(laptop.lyre).revoke('desk'))
    const old = await building.open('door-2')
    await building.run(5_000)
    t.same([one.all(), one.problems().sort()], [{}, ['map-conflict', 'map-invalid']])
    await t.resolves(old.synced({ nodes: ['door-1'] }), 'other keys are still confirmed')
    await laptop.delete('card/9')
    await laptop.synced()
    t.same(old.all(), {})
  },
)

t.test(
  'entries from before the list count until it is enforced, and again with a rule',
  async (t) => {
    const { building, network } = await office(t, { enforce: false })
    network.giveKey('old')
    const [old, laptop] = await building.openAll('old', 'laptop')
    await old.set('limit', 20)
    await laptop.set('card/1', 'Ada')
    await old.synced()
    t.same([laptop.all(), old.all()], Array(2).fill({ 'card/1': 'Ada', limit: 20 }))
    t.match(
      await laptop.map.review(),
      wholeList([{ isAllowed: true }, { signer: undefined, isAllowed: false }]),
    )
    await old.stop()
    const owner = devices(laptop.lyre)
    const keeper = building.node('desk')
    await building.until(keeper.start())
    await building.until(owner.enforce())
    const door = await building.open('door-1')
    t.same(door.all(), { 'card/1': 'Ada' })
    await building.until(owner.allow('key-only', 'join'))
    await building.until(owner.allow('key-only', 'write', 'doors/*'))
    await t.resolves(building.until(() => door.map.get('limit') === 20))
  },
)

t.test('a signature counts for one map only', async (t) => {
  const { building } = await office(t)
  const [laptop, door] = await building.openAll('laptop', 'door-1')
  const carrier = building.node('door-2')
  const from = carrier.channel('lyre/maps/lockers')
  const to = carrier.channel('lyre/maps/doors')
  from.on('message', ({ content }) => content[0][1] === 2 && to.shout(content))
  await building.until(carrier.start())
  const lockers = await building.until(openMap(laptop.lyre, 'lockers'))
  await building.until(lockers.set('card/1', 'Eve'))
  await building.run(1_000)
  t.same([door.all(), door.warnings], [{}, ['map-invalid']])
})

/**
 * The desk has written `card/9` last, and has lost its right. Door 2 is off, and has the card as
 * the owner had written it.
 */
async function afterDesk(t) {
  const { building } = await office(t)
  const [laptop, one, two, desk] = await building.openAll('laptop', 'door-1', 'door-2', 'desk')
  await laptop.delete('card/9')
  await laptop.set('card/9', 'Bob')
  await laptop.synced()
  two.cut()
  await desk.set('card/9', 'Di')
  await desk.synced({ nodes: ['door-1'] })
  await building.until(devices(laptop.lyre).disallow('desk', 'write', 'doors/card/*'))
  for (const node of [desk, laptop]) await node.stop()
  return { building, one }
}

t.test(
  'maps.md 7.5: a writer that never had a stranded entry still beats all before it',
  async (t) => {
    const { building, one } = await afterDesk(t)
    const laptop = await building.open('laptop', { memory: true })
    t.same(laptop.all(), {})
    await laptop.delete('card/9')
    const two = await building.open('door-2')
    await building.run(5_000)
    t.same([one.all(), two.all()], [{}, {}])
  },
)

t.test('a replaced entry does not return from the file with the right of its signer', async (t) => {
  const { building, one } = await afterDesk(t)
  await one.stop()
  const laptop = await building.open('laptop', {}, { state: '/blank' })
  await laptop.delete('card/9')
  const door = await building.open('door-1')
  await laptop.synced({ nodes: ['door-1'] })
  await building.until(devices(laptop.lyre).allow('desk', 'write', 'doors/card/*'))
  for (const node of [door, laptop]) await node.stop()
  t.same((await building.open('door-1')).all(), {})
})

t.test('only review() shows what it has fetched, until the signer has the right', async (t) => {
  const { building } = await office(t)
  const [laptop, desk] = await building.openAll('laptop', 'desk')
  await laptop.set('card/1', 'Ada')
  await laptop.synced()
  await building.until(laptop.map.close())
  const panel = await building.open('door-1', { memory: true })

  await building.until(desk.map.close())
  await desk.stop()
  const alone = await building.open('desk', {}, { beaconPort: 5679 })
  await alone.set('card/1', 'Eve')
  await alone.set('card/2', 'Eve')
  await alone.stop()

  const owner = devices(laptop.lyre)
  await building.until(owner.disallow('desk', 'write', 'doors/card/*'))
  await building.open('desk')

  const seen = []
  panel.map.watch('*', ({ value }) => seen.push(value))
  await building.run(5_000)
  t.match(
    await building.until(panel.map.review()),
    Array(2).fill({ value: 'Eve', isStranded: true }),
  )
  await building.run(1)
  t.same([panel.all(), panel.map.get('card/2'), seen], [{ 'card/1': 'Ada' }, undefined, ['Ada']])

  await building.until(owner.allow('desk', 'write', 'doors/card/*'))
  await building.run(5_000)
  t.same([panel.map.get('card/2'), seen], ['Eve', ['Ada', 'Eve', 'Eve']])
})
