/** `lyre devices`, `allow`, `revoke` and the pairing of devices, on loopback. */

import { copyFileSync, cpSync, existsSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { openMap } from '../../../src/libraries/maps/index.ts'
import { callCommand, ended, lyre } from '../../support/command.ts'
import { realDevices } from '../../support/devices.ts'
import { newFolder } from '../../support/folders.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { freePort } from '../../support/nodes.ts'
import { assertPrivate } from '../../support/platform.ts'

async function begin(t: Test) {
  const folder = newFolder(t)
  const beaconPort = await freePort()
  const flags = ['--interface', '127.0.0.1', '--port', String(beaconPort)]
  const key = (machine: string) => ['--key', join(folder, machine, 'network.key')]
  const on = (machine: string, words: string, input = '') =>
    lyre([...words.split(' '), ...key(machine), ...flags], { input })

  const found = async (enforce = true) => {
    const network = await realDevices(folder, { enforce })
    const start = async (machine: string, name = machine) => {
      const node = network.node(machine, {
        name,
        interface: '127.0.0.1',
        beaconPort,
        state: join(folder, 'state', name),
      })
      t.teardown(() => node.stop())
      await node.start()
      return node
    }
    const hold = async (machine: string) => openMap(await start(machine), 'doors', { findMs: 0 })
    return { ...network, start, hold }
  }

  return { folder, flags, key, on, found }
}

t.test(
  'an owner begins a list, gives rules, and admits by a code and by an invitation',
  async (t) => {
    const { folder, flags, key, on } = await begin(t)
    const init = () => lyre(['devices', 'init', '--name', 'laptop', ...key('laptop')])
    t.match(await init(), { code: 0, text: /(\w{4}-){13}\w{4}/ })
    assertPrivate(t, join(folder, 'laptop', 'network.key.device'))
    t.match(await init(), { code: 2, errors: 'is a device already' })

    t.match(await on('laptop', 'allow door serve,keep door,gate'), { code: 0 })
    const owner = callCommand(t, [
      'pair',
      '--as',
      'door-1',
      '--role',
      'door,light',
      '--json',
      ...key('laptop'),
      ...flags,
    ])
    const { code } = JSON.parse(await owner.next('code'))
    t.match(await on('door', 'pair --join', `${code}\n`), {
      code: 0,
      text: 'the device door-1 (door, light)',
    })
    t.match(await ended(owner), { code: 0, lines: { length: 2 } })

    const file = join(folder, 'cards.invite')
    const copy = join(folder, 'copy')
    await lyre(['devices', 'invite', file, '--as', 'bed', ...key('laptop')])
    copyFileSync(file, copy)
    const both = await Promise.all([
      lyre(['pair', '--invitation', file, ...key('laptop'), ...flags]),
      lyre(['pair', '--join', '--invitation', copy, ...key('bed'), ...flags]),
    ])
    t.match(
      both,
      wholeList([
        { code: 0, text: '1 of 1 places' },
        { code: 0, text: 'the device bed (no role)' },
      ]),
    )
    t.notOk(existsSync(copy))

    t.match(await on('bed', 'devices --wait 10ms'), {
      code: 0,
      text: /door-1 +\w{8} +door, light +not here[^$]*door +keep +door/,
    })
  },
)

t.test('a change succeeds only once another device has saved it', async (t) => {
  const { on, found } = await begin(t)
  const network = await found()
  for (const name of ['door', 'reader', 'hall']) network.admit(name)
  t.match(await on('laptop', 'revoke reader --wait 10ms'), {
    code: 1,
    errors: 'saved on this machine only, and not on door, hall',
  })
  const door = await network.start('door')
  t.match(await on('laptop', 'revoke reader'), {
    code: 0,
    text: /Saved on door\.\nNot here.*: hall\./,
    errors: /no present node keeps a map.*map review/,
  })
  t.match(await on('laptop', 'devices set door --role a,b --node front'), { code: 0 })
  t.match(await on('laptop', 'devices set door --role a --remove'), { code: 0 })
  t.same(door.device?.roles, ['b'])
})

t.test('a role without rules, and a name that two devices can use, are pointed out', async (t) => {
  const { on, found } = await begin(t)
  const network = await found()
  for (const name of ['door', 'reader']) network.admit(name)
  await network.start('door')
  t.match(await on('laptop', 'devices set reader --role raeder --node door'), {
    code: 0,
    errors: /The role raeder has no rules.*\n.*can pass for the node door: door, reader/,
  })
})

t.test('enforce lists what would break, and changes nothing without --force', async (t) => {
  const { on, found } = await begin(t)
  const network = await found(false)
  network.admit('door')
  network.giveKey('old')
  const [door] = await Promise.all([network.start('door', 'front'), network.start('old')])
  const map = await openMap(door, 'doors', { findMs: 0 })
  await map.set('limit', 20)
  await door.waitForPeers(1)
  const refused = await on('laptop', 'devices enforce')
  t.match(refused, { code: 1, text: 'lyre devices set door --node front' })
  t.match(refused.text, 'old has only the network key, and would be locked out')
  t.equal(door.name, 'front')
  t.match(await on('laptop', 'devices enforce --force --keep-entries all'), { code: 0 })
  t.match([map.get('limit'), map.status()], [20, { stranded: 0 }])
  t.equal(door.name, 'door/front')
})

t.test('enforce names a node with only the network key that has stopped', async (t) => {
  const { on, found } = await begin(t)
  const network = await found(false)
  network.admit('door')
  network.giveKey('timer')
  const [door, timer] = await Promise.all([network.start('door'), network.start('timer')])
  await Promise.all([door.waitForPeers(1), timer.waitForPeers(1)])
  await timer.stop()
  t.match(await on('laptop', 'devices enforce'), { code: 1, text: 'would be locked out: timer.' })
})

t.test('an owner gets the changes of others before it admits a machine', async (t) => {
  const { folder, flags, key, on, found } = await begin(t)
  const network = await found()
  network.admit('door')
  cpSync(join(folder, 'laptop'), join(folder, 'stale'), { recursive: true })
  network.admit('gate')
  const gate = await network.start('gate')
  const words = ['pair', '--as', 'pi', '--wait', '10ms', ...key('stale'), ...flags]
  await lyre(words, { variables: { LYRE_PORT: flags[3] } })
  await gate.stop()
  t.match(await on('stale', 'devices --wait 10ms'), { text: 'gate' })
})

t.test('recover shows the changes of the lost owner, and needs a decision', async (t) => {
  const { on, found } = await begin(t)
  const network = await found()
  network.admit('thief')
  network.admit('door')
  network.giveKey('new')

  const door = await network.start('door')
  const map = await openMap(door, 'doors', { findMs: 0 })
  await on('laptop', 'map set doors eve 1')

  const recover = (more: string) =>
    on(
      'new',
      `devices recover --without laptop --name new --wait 2s${more}`,
      `${network.recoveryKey}\n`,
    )

  const undecided = await recover('')
  t.match(undecided, { code: 1, text: 'Not reached: thief.', errors: 'nothing has changed' })
  const [, id] = /(\w{8}) {2}admits thief/.exec(undecided.text) ?? []

  t.match(await on('new', 'devices recover --drop all'), { code: 2, errors: 'with --without' })
  t.match(await recover(` --drop ${id},door --keep door --drop-entries all`), {
    code: 0,
    text: /Saved on door.*eve +1 +laptop/s,
  })
  t.same(map.entries(), [])

  await door.stop()
  const { devices, revoked } = JSON.parse((await on('door', 'devices --json --wait 10ms')).text)
  t.match(
    [devices, revoked],
    [
      wholeList([{ name: 'door' }, { name: 'new', roles: wholeList(['owner']) }]),
      wholeList([{ name: 'laptop' }]),
    ],
  )
})

t.test('the entries of a writer that loses its right are shown, and then decided', async (t) => {
  const { on, found } = await begin(t)
  const network = await found()
  network.allow('clerk', 'write', 'doors/*')
  for (const name of ['desk', 'till']) network.admit(name, { roles: ['clerk'] })
  network.admit('door')

  const [door, desk, till] = await Promise.all(['door', 'desk', 'till'].map(network.hold))
  await Promise.all([
    desk.set('ada', 1, { expiresMs: 1e6 }),
    desk.set('eve', 2),
    till.set('bob', 3),
  ])
  await Promise.all(
    [desk, till].map((map) => map.synced({ nodes: ['door'] }).then(() => map.close())),
  )

  t.match(await on('door', 'map set doors eve 1'), {
    code: 1,
    errors: /^lyre: door may not write doors\/eve.*\n$/,
  })
  t.match(await on('laptop', 'revoke desk'), {
    code: 1,
    text: /desk is revoked.*\nada +1 +desk .*\neve +2 +desk [^\n]*$/s,
    errors: 'still has 2 such keys',
  })

  t.match(await on('laptop', 'map get doors'), { text: /bob +3 .*\nStranded.*\neve +2 +desk /s })
  t.match(await on('laptop', 'map get doors eve'), { code: 1, text: /^$/, errors: 'stranded' })
  t.match(await on('laptop', 'map review --json'), {
    text: /"key":"eve","value":2,"writer":"desk"/,
  })

  t.match(await on('laptop', 'map review --keep-entries doors/aad --drop-entries all'), {
    code: 1,
    errors: 'doors/aad names no key, so the map doors is unchanged',
  })
  t.match(await on('laptop', 'map review --keep-entries doors/ada --drop-entries all'), {
    code: 0,
    text: 'Written again: 1. Deleted: 1. Saved on door.',
  })

  t.match(await on('laptop', 'allow clerk write doors/* --remove --keep-entries all'), {
    code: 0,
    text: /bob +3 +till/,
  })
  t.match(
    door.entries(),
    wholeList([
      { key: 'ada', writer: /^laptop/, expiresInMs: Number },
      { key: 'bob', writer: /^laptop/ },
    ]),
  )
  t.match(door.status(), { keys: 2, stranded: 0 })
})

t.test('one pairing replaces a broken device, and signs its entries in maps again', async (t) => {
  const { flags, key, on, found } = await begin(t)
  const network = await found()
  network.allow('desk', 'write', 'doors/*')
  network.admit('desk', { roles: ['desk'] })
  network.admit('door')
  const door = await network.hold('door')
  const broken = await network.start('desk')
  const written = await openMap(broken, 'doors')
  await Promise.all([written.set('ada', 1), written.delete('eve')])
  await written.synced({ nodes: ['door'] })
  await broken.stop()
  const words = ['pair', '--as', 'desk', '--replace', '--json', ...key('laptop'), ...flags]
  const owner = callCommand(t, words, { variables: { LYRE_PORT: flags.at(-1) } })
  const { code } = JSON.parse(await owner.next('code'))
  t.match(await on('card', 'pair --join', `${code}\n`), { code: 0, text: 'the device desk (desk)' })
  t.match(await ended(owner), { code: 0, text: /"inherited".*"keys":\["ada","eve"\]/ })
  t.match([door.get('ada'), door.status()], [1, { stranded: 0, tombstones: 1 }])
})
