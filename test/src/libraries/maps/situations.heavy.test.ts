/** Maps when power, disks and neighbours fail. */

import t from 'tap'
import { openMap } from '../../../../src/libraries/maps/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { Building } from './building.ts'

const DAY_MS = 86_400_000

t.test('doors keep their cards through a power cut while the laptop is away', async (t) => {
  const building = new Building(t)
  const doors = await building.openAll('door-1', 'door-2')
  const laptop = await building.open('laptop', { memory: true })
  await laptop.set('card/17', 'Ada')
  await laptop.synced({ nodes: ['door-1', 'door-2'] })
  for (const node of [laptop, ...doors]) node.cut()
  const door = await building.open('door-2')
  t.match(door.map.entries(), wholeList([{ key: 'card/17', value: 'Ada', writer: 'laptop' }]))
  t.match(door.map.status(), { keys: 1, holders: { length: 0 }, isCaughtUp: false, isSaved: true })
  t.same(door.warnings, [])
})

t.test(
  'a restored door learns of a deletion before it opens, and alone shows its old state',
  async (t) => {
    const building = new Building(t)
    const [one, two] = await building.openAll('door-1', 'door-2')
    await one.set('card/9', 'Eve')
    await one.synced()
    const backup = building.disk('door-2').snapshot()
    await one.delete('card/9')
    await one.synced()
    two.cut()
    building.disk('door-2').restore(backup)
    building.simulation.setWallClock('door-2', 365 * DAY_MS)
    const heal = building.simulation.partition([['door-2']])
    const alone = await building.open('door-2')
    t.same(alone.all(), { 'card/9': 'Eve' })
    alone.cut()
    heal()
    const restored = await building.open('door-2')
    t.same(restored.all(), {})
    await building.run(5_000)
    t.same([one.all(), one.warnings, restored.warnings], [{}, [], []])
  },
)

t.test('the writes of a card and of its clone both arrive', async (t) => {
  const building = new Building(t)
  const [hall, door] = await building.openAll('hall', 'door')
  await door.set('before', 0)
  building.disk('clone').restore(building.disk('door').snapshot())
  const clone = await building.open('clone', {}, { name: 'door' })
  await door.set('original', 1)
  await clone.set('clone', 2)
  await hall.synced({ nodes: ['door'] })
  for (const node of [hall, door, clone]) t.same(node.all(), { before: 0, clone: 2, original: 1 })
})

t.test('a blank card that writes while alone loses with a conflict', async (t) => {
  const building = new Building(t)
  // So many runs push the first ones out of the list of an entry.
  for (let run = 1; run <= 10; run++) {
    const hall = await building.open('hall', { findMs: 0 })
    await hall.set('limit', run)
    await hall.stop()
  }
  const blank = await building.open('blank')
  await blank.set('limit', 'default')
  await building.open('hall')
  await t.rejects(blank.synced(), { name: 'MapError', reason: 'conflict', keys: ['limit'] })
  await building.run(0)
  t.match(
    blank.conflicts,
    wholeList([{ key: 'limit', kept: { value: 10, writer: 'hall' }, lost: { value: 'default' } }]),
  )
  t.same(
    [blank.all(), blank.warnings, blank.problems()],
    [{ limit: 10 }, ['map-conflict'], ['map-conflict']],
  )
  await t.resolves(blank.synced(), 'the loss is reported once')
})

t.test('a conflict that the opening finds reaches the handler of the program', async (t) => {
  const building = new Building(t)
  for (const machine of ['a', 'b']) {
    const node = await building.open(machine)
    await (machine === 'a' ? node.delete('card/1') : node.set('card/1', 'Eve'))
    await node.stop()
  }
  await building.open('a')
  const b = await building.open('b')
  await building.run(0)
  t.match(
    b.conflicts,
    wholeList([{ key: 'card/1', kept: { value: undefined }, lost: { value: 'Eve' } }]),
  )
})

t.test('nodes that got a change spread it when its writer dies', async (t) => {
  const building = new Building(t)
  const [writer, first, ...others] = await building.openAll('writer', 'a', 'b', 'c', 'd')
  await building.run(2_000)
  building.simulation.partition([['writer'], ['b', 'c', 'd']])
  await writer.set('limit', 20)
  await building.until(() => first.map.get('limit') === 20)
  writer.cut()
  await t.resolves(building.until(() => others.every(({ map }) => map.get('limit') === 20), 15_000))
})

for (const fault of ['isFull', 'isReadOnly']) {
  t.test(
    `with a disk that ${fault}, own writes reject, and foreign ones apply unconfirmed`,
    async (t) => {
      const building = new Building(t)
      const [hall, door] = await building.openAll('hall', 'door')
      building.disk('door')[fault] = true
      await t.rejects(door.set('own', 1), { code: fault === 'isFull' ? 'ENOSPC' : 'EROFS' })
      await hall.set('foreign', 2)
      await t.rejects(hall.synced(), { name: 'TimeoutError', missing: ['door'] })
      t.same([door.all(), hall.all()], [{ foreign: 2 }, { foreign: 2 }])
      t.same([door.warnings, door.problems()], [['map-unwritten'], ['map-unwritten']])
      building.disk('door')[fault] = false
      await hall.synced({ timeoutMs: 70_000 })
      t.same(door.problems(), [])
      for (const node of [hall, door]) node.cut()
      t.same((await building.open('door')).all(), { foreign: 2 })
    },
  )

  t.test(`a map opens on a disk that ${fault}`, async (t) => {
    const building = new Building(t)
    const before = await building.open('door')
    await before.set('card/1', 'Ada')
    await before.stop()
    building.disk('door')[fault] = true
    const door = await building.open('door')
    t.same([door.all(), door.problems()], [{ 'card/1': 'Ada' }, ['map-unwritten']])
  })
}

t.test('a damaged record is reported, and a peer supplies it', async (t) => {
  const building = new Building(t)
  const [hall, door] = await building.openAll('hall', 'door')
  for (const holder of ['Ada', 'Bob']) {
    await hall.set('card/1', holder)
    await hall.synced()
  }
  for (const node of [hall, door]) await node.stop()
  const disk = building.disk('door')
  const path = building.fileOf('door')
  const bytes = disk.readFile(path)
  bytes[Buffer.from(bytes).indexOf('Bob')] ^= 1
  disk.writeFile(path, bytes)
  const damaged = await building.open('door')
  t.same([damaged.all(), damaged.warnings], [{ 'card/1': 'Ada' }, ['map-damaged']])
  t.same(damaged.problems(), ['map-damaged'])
  await building.open('hall')
  await building.until(() => damaged.map.get('card/1') === 'Bob')
  await damaged.stop()
  t.same((await building.open('door')).warnings, [], 'the file has been replaced')
})

t.test('a value that fails its validator is stored and passed on, but hidden', async (t) => {
  const building = new Building(t)
  const validate = (value) =>
    typeof value === 'number' ? { value: 2 * value } : { issues: [{ message: 'no number' }] }
  const keys = { limit: { '~standard': { version: 1, vendor: 'test', validate } } }
  const hall = await building.open('hall')
  const door = await building.open('door', { keys })
  const seen = []
  door.map.watch('*', ({ value }) => seen.push(value))
  await t.rejects(door.set('limit', 'high'), { name: 'UsageError', message: /limit is invalid/ })
  t.throws(() => door.map.get('limt'), /there is no key "limt"/)
  await door.set('limit', 10)
  await door.synced()
  await hall.set('other', 'is meant for another program')
  await hall.set('limit', 'high')
  await hall.synced()
  t.same([door.all(), seen], [{}, [20, undefined]])
  t.same([door.warnings, door.problems()], [['map-invalid'], ['map-invalid']])
  await hall.stop()
  const late = await building.open('late')
  t.equal(late.map.get('limit'), 'high')
  await late.set('limit', 11)
  await late.synced()
  t.same([door.all(), door.problems()], [{ limit: 22 }, []])
})

t.test('conflicts and review() show only the keys and the values that are valid', async (t) => {
  const building = new Building(t)
  const validate = (value) => (value === 'bad' ? { issues: [{ message: 'bad' }] } : { value })
  const keys = { 'card/*': { '~standard': { version: 1, vendor: 'test', validate } } }
  for (const [machine, value] of Object.entries({ door: 'good', hall: 'bad' })) {
    const node = await building.open(machine)
    for (const key of ['card/1', 'foreign']) await node.set(key, value)
    await node.delete(`card/${machine}`)
    await node.stop()
  }
  await building.open('hall')
  const door = await building.open('door', { keys })
  await building.run(0)
  t.same(
    door.conflicts.map(({ key, kept, lost }) => [key, kept.value, lost.value]),
    [['card/1', undefined, 'good']],
  )
  t.same(
    (await door.map.review()).map(({ key }) => key),
    ['card/door', 'card/hall'],
  )
})

t.test('a Date can hold the time of an entry, whatever the clock of its writer says', async (t) => {
  const building = new Building(t)
  const [hall, door] = await building.openAll('hall', 'door')
  const restore = t.capture(hall.lyre.clock, 'wall', () => Number.MAX_SAFE_INTEGER).restore
  const writing = hall.set('limit', 20)
  restore()
  await writing
  await hall.synced()
  t.match(new Date(door.map.entries()[0].writtenAt).toISOString(), /^\+275760/)
})

t.test('synced() lists a named node that has no maps as missing', async (t) => {
  const building = new Building(t)
  const [hall] = await building.openAll('hall', 'door-1')
  await building.node('door-2').start()
  await t.rejects(hall.synced({ nodes: ['hall', 'door-1', 'door-2'] }), {
    name: 'TimeoutError',
    missing: ['door-2'],
    message:
      /door-2 has not confirmed the map doors within 30000 ms: no present holder has the name door-2/,
  })
})

t.test('synced() waits for a first holder', async (t) => {
  const building = new Building(t)
  const hall = await building.open('hall')
  await t.rejects(hall.synced({ timeoutMs: 1_000 }), {
    message: /no other node has kept/,
    missing: { length: 0 },
  })
  void hall.map.set('limit', 20)
  const syncing = hall.map.synced()
  const door = await building.open('door')
  await building.until(syncing)
  for (const node of [hall, door]) node.cut()
  t.same((await building.open('door')).all(), { limit: 20 })
})

t.test('an entry expires by uptime, never early, and its expiry spreads', async (t) => {
  const building = new Building(t)
  const [hall, door] = await building.openAll('hall', 'door')
  await hall.set('guest', 'Ada', { expiresMs: 300_000 })
  await hall.synced()
  building.simulation.setWallClock('hall', DAY_MS)
  await building.run(130_000)
  door.cut()
  await building.run(100_000)
  const heal = building.simulation.partition([['door']])
  const rebooted = await building.open('door')
  const seen = []
  rebooted.map.watch('guest', ({ value }) => seen.push(value))
  const [{ expiresInMs }] = rebooted.map.entries()
  t.ok(expiresInMs > 60_000 && expiresInMs <= 70_000, 'the door counts the time that it was off')
  heal()
  await building.run(65_000)
  t.same([hall.all(), rebooted.all()], [{ guest: 'Ada' }, { guest: 'Ada' }])
  await building.run(5_000)
  t.same([hall.all(), rebooted.all(), seen], [{}, {}, ['Ada', undefined]])
})

t.test('an entry expires on time although its only holder is often off', async (t) => {
  const building = new Building(t)
  let door = await building.open('door', { findMs: 0 })
  await door.set('guest', 'Ada', { expiresMs: 3_000_000 })
  for (const _ of [1, 2, 3]) {
    await building.run(100_000)
    door.cut()
    await building.run(850_000)
    door = await building.open('door', { findMs: 0 })
  }
  const seen = []
  door.map.watch('guest', ({ value }) => seen.push(value))
  await building.run(140_000)
  t.strictSame(seen, ['Ada'])
  await building.run(20_000)
  t.strictSame(seen, ['Ada', undefined])
})

t.test('a holder that learns the time while it runs keeps its own entries', async (t) => {
  const building = new Building(t)
  const before = await building.open('door', { findMs: 0 })
  await before.set('guest', 'Ada', { expiresMs: DAY_MS })
  before.cut()
  await building.run(60_000)
  const door = await building.open('door', { findMs: 0 })
  building.simulation.setWallClock('door', 10 * DAY_MS)
  await building.run(120_000)
  t.same(door.all(), { guest: 'Ada' })
})

t.test('a holder that learns after its boot how long it was off counts that time', async (t) => {
  const building = new Building(t)
  const office = await building.open('office')
  let door = await building.open('door')
  await office.set('guest', 'Ada', { expiresMs: DAY_MS })
  await building.run(1_000)
  office.cut()

  const values = []
  for (const _night of [1, 2]) {
    door.cut()
    building.simulation.setWallClock('door', -3_600_000)
    door = await building.open('door', { findMs: 0 })
    building.simulation.setWallClock('door', 0.6 * DAY_MS)
    await building.run(180_000)
    values.push(door.all())
  }
  t.same(values, [{ guest: 'Ada' }, {}])
})

t.test('a program that cron starts each minute counts the time between its runs', async (t) => {
  const building = new Building(t)
  await building.node('pi', { state: undefined }).start()
  const first = await building.open('pi')
  await first.set('guest', 'Ada', { expiresMs: 50_000 })
  await first.stop()
  await building.run(60_000)
  t.same((await building.open('pi')).all(), {})
})

t.test(
  'a node in the middle passes changes between nodes that cannot reach each other',
  async (t) => {
    const building = new Building(t)
    const leaves = ['a', 'b', 'c', 'd', 'e', 'f', 'g']
    for (const leaf of leaves) building.disk(leaf)
    building.simulation.partition(leaves.map((leaf) => [leaf]))
    const alone = await building.open('a')
    await alone.set('repaired', 1)
    await alone.stop()
    const [, first, ...others] = await building.openAll('hub', ...leaves.slice(1))
    await first.set('pushed', 2)
    await building.open('a')
    await building.run(5_000)
    for (const node of others) t.same(node.all(), { pushed: 2, repaired: 1 })
  },
)

t.test('the file stays small, and comes back after somebody has removed it', async (t) => {
  const building = new Building(t)
  const door = await building.open('door')
  await door.set('card/1', 'Ada')
  for (let count = 0; count < 40; count++) await door.set('picture', new Uint8Array(10_000))
  const path = building.fileOf('door')
  t.ok(building.disk('door').readFile(path).length < 130_000)
  await building.until(door.lyre.disk.rm('/state/maps', { recursive: true }))
  await door.delete('picture')
  door.cut()
  t.same((await building.open('door')).all(), { 'card/1': 'Ada' })
})

t.test(
  'a disk without room for a second copy still takes writes, also behind a torn end',
  async (t) => {
    const building = new Building(t)
    const door = await building.open('door')
    await door.setMany(4, () => new Uint8Array(60_000))
    building.disk('door').bytesMax = 260_000
    await t.rejects(door.set('large', new Uint8Array(60_000)), { code: 'ENOSPC' })
    await door.delete('card/0')
    await door.stop()
    const path = building.fileOf('door')
    const torn = Uint8Array.from([...building.disk('door').readFile(path), 1, 2, 3])
    building.disk('door').writeFile(path, torn)
    const after = await building.open('door')
    await after.delete('card/1')
    after.cut()
    const last = await building.open('door')
    t.same([Object.keys(last.all()), after.warnings, last.warnings], [['card/2', 'card/3'], [], []])
  },
)

t.test('a file that cannot be read, or is of a later version, is left alone', async (t) => {
  const building = new Building(t)
  const before = await building.open('door')
  await building.until(before.map.close())
  const disk = building.disk('door')
  const path = building.fileOf('door')
  disk.isBroken = true
  await t.rejects(building.until(openMap(before.lyre, 'doors')), { code: 'EIO' })
  disk.isBroken = false
  disk.writeFile(path.replace(/1$/, '2'), 'later')
  await t.rejects(
    building.until(openMap(before.lyre, 'doors')),
    /a later version of Lyre has written/,
  )
})

t.test('a file that somebody removes is written again', async (t) => {
  const building = new Building(t)
  const door = await building.open('door-1')
  await door.set('card/1', 'Ada')
  const remove = () => building.until(door.lyre.disk.unlink(building.fileOf('door-1')))
  await remove()
  await building.run(61_000)
  await remove()
  await door.stop()
  t.same((await building.open('door-1')).all(), { 'card/1': 'Ada' })
})

t.test('a viewer says that the restored holder lacks what it shows', async (t) => {
  const building = new Building(t)
  const door = await building.open('door')
  const viewer = await building.open('page', { memory: true })
  await door.set('card/9', 'Eve')
  await building.run(15_000)
  t.same(viewer.warnings, [])
  await door.stop()
  await building.open('door', {}, { state: '/restored' })
  await building.run(15_000)
  t.same([viewer.problems(), viewer.map.status().isCaughtUp], [['map-behind'], false])
  await viewer.synced()
  t.same([viewer.problems(), viewer.map.status().isCaughtUp], [[], true])
})

t.test('a restored door waits for a holder that still reads its file', async (t) => {
  const building = new Building(t)
  const [one, two] = await building.openAll('door-1', 'door-2')
  await two.set('card/9', 'Eve')
  await two.synced()
  await two.stop()
  await one.delete('card/9')
  await one.stop()
  const slow = building.node('door-1')
  const { readFile } = slow.disk
  const disk = {
    ...slow.disk,
    readFile: async (...args) => {
      await new Promise((resolve) => slow.clock.schedule(6_000, resolve))
      return readFile(...args)
    },
  }
  Object.defineProperty(slow, 'disk', { value: disk })
  void openMap(slow, 'doors')
  t.same((await building.open('door-2')).all(), {})
})

t.test('all conflicts of the opening reach the handler', async (t) => {
  const building = new Building(t, { fidelity: 'message' })
  const desk = await building.open('desk')
  await desk.setMany(300, () => 'desk')
  await desk.stop()
  await (await building.open('door')).setMany(300, () => 'door')
  const { conflicts } = await building.open('desk')
  await building.run(1_000)
  t.equal(conflicts.length, 300)
})

t.test('a wait without a limit is a problem that names the missing node', async (t) => {
  const building = new Building(t)
  const door = await building.open('door-1')
  const waiting = door.map.synced({ nodes: ['door-2'], timeoutMs: Number.POSITIVE_INFINITY })
  await building.run(65_000)
  t.match(
    door.lyre.problems(),
    wholeList([{ code: 'map-waiting', text: /for door-2 to confirm/ }, { code: 'nobody-heard' }]),
  )
  await building.open('door-2')
  await building.until(waiting)
  t.same(door.problems(), [])
})

t.test('a holder with a full disk delays only one write', async (t) => {
  const building = new Building(t)
  await building.openAll('door-1', 'door-2')
  const laptop = await building.open('laptop', { memory: true })
  for (const full of ['door-1', 'door-2']) {
    building.disk(full).isFull = true
    const beganAt = building.simulation.now
    for (let card = 0; card < 5; card++) await laptop.set(`${full}/${card}`, 'x'.repeat(5_000))
    t.ok(building.simulation.now - beganAt < 4_000, full)
    building.disk(full).isFull = false
    await building.run(70_000)
  }
})
