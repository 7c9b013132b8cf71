/** `lyre status`, `lyre peers` and `--peer` in a network with a list of devices. */

import t from 'tap'
import { devices } from '../../../src/libraries/devices/index.ts'
import { lyre } from '../../support/command.ts'
import { simulatedDevices } from '../../support/devices.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { startNodes } from '../../support/simulation.ts'

/** The door and the reader run. Commands run on the laptop, or on the machine that `on` names. */
async function house(t) {
  const { simulation } = await startNodes(t)
  const network = await simulatedDevices(simulation)
  network.admit('door', { roles: ['door'], nodes: ['lock'] })
  network.admit('reader', { roles: ['reader'] })

  const start = async (machine, options = {}) => {
    const node = network.node(machine, options)
    await node.start()
    await simulation.run(2_000)
    return node
  }

  const on =
    (machine) =>
    (...args) => {
      const there = {
        get now() {
          return simulation.now
        },
        schedule: (ms, callback) => simulation.schedule(ms, callback),
        runUntil: (promise, options) => simulation.runUntil(promise, options),
        createLyre: (options) =>
          simulation.createLyre(
            { ...options, networkKey: network.keyPathOf(machine) },
            { machine },
          ),
      }
      return lyre(args, { simulation: there as never })
    }

  const lock = await start('door', { name: 'lock', state: '/state' })
  await start('reader')
  return { simulation, network, start, lock, on, command: on('laptop') }
}

t.test('status names a listed device without a node, unless it may be away', async (t) => {
  const { network, start, on, command } = await house(t)
  await start('laptop', { name: undefined, headers: { 'lyre-visitor': 'yes' } }).then(
    async (visitor) => {
      t.match(await command('status'), { code: 0, lines: { length: 3 } }, 'a visitor has no row')
      void visitor.stop()
    },
  )
  t.match(await on('reader')('status'), { code: 0, text: /^NODE +DEVICE +LYRE +UP.*\nlock +door / })
  network.admit('shed', { roles: ['sensor'] })
  t.match(await command('status'), {
    code: 1,
    text: /\n- +shed +- +- +- +missing: .*pair --as shed --replace.*revoke shed$/,
  })
  t.has(JSON.parse((await command('status', '--json')).text), {
    isWell: false,
    nodes: wholeList([
      { name: 'lock', device: { name: 'door', roles: wholeList(['door']) } },
      { name: 'reader' },
    ]),
    devices: ['here', 'here', 'here', 'missing'].map((state) => ({ state })),
  })
  t.match(await command('status', '--optional', 'sensor,barn'), { code: 0, errors: /names barn/ })
})

t.test('no device can stand in for a missing node, and a revoked one is not missed', async (t) => {
  const { simulation, start, lock, command } = await house(t)
  const id = lock.stableId as string
  simulation.crash(lock, { by: 'kill' })
  await simulation.run(40_000)
  for (const path of simulation
    .disk('door')
    .paths()
    .filter((one) => one.startsWith('/state/')))
    simulation.disk('reader').writeFile(path, simulation.disk('door').readFile(path) as Uint8Array)
  t.has(await start('reader', { name: 'lock', state: '/state' }), { stableId: id })
  const { code, text } = await command('status', '--expect', id)
  t.equal(code, 1)
  t.match(text, /\nlock +door +- +- +- +missing: lock has/)
  t.match(text, new RegExp(`\\n${id} .* missing\\n`))
  t.match(await command('send', '--peer', id, 'open'), { code: 1, errors: /any device can claim/ })
  t.match(await command('send', '--peer', 'reader/lock', 'hello'), { code: 0 })
  const laptop = await start('laptop')
  await simulation.runUntil(devices(laptop).revoke('door'))
  t.match(await command('status'), { code: 0 })
})

t.test('a revoked device that still runs is only a warning', async (t) => {
  const { simulation, start, command } = await house(t)
  await simulation.runUntil(devices(await start('laptop')).revoke('reader'))
  await simulation.run(3_000)
  t.match(await command('status'), { code: 0, text: /warning: reader is revoked/ })
})

t.test('status says nothing about devices if it has heard no peer', async (t) => {
  const { simulation, command } = await house(t)
  simulation.unplug('door')
  simulation.unplug('reader')
  t.match(await command('status'), { code: 1, text: /^$/, errors: /no peer has answered/ })
})

t.test('status suggests no revocation if it has heard only its own machine', async (t) => {
  const { simulation, on } = await house(t)
  simulation.unplug('reader')
  await simulation.run(120_000)
  const { code, text } = await on('door')('status')
  t.equal(code, 1)
  t.match(text, /\n- +reader +- +- +- +missing: no node of this device is here(\n|$)/)
})

t.test('peers shows devices and roles', async (t) => {
  const { command } = await house(t)
  t.match(
    (await command('peers')).lines,
    wholeList([
      /^NAME +DEVICE +ROLES +UUID/,
      /^lock +door +door +\w/,
      /^reader +reader +reader +\w/,
    ]),
  )
})

t.test('a machine that is off is one line, however many programs it had', async (t) => {
  const { simulation, start, lock, command } = await house(t)
  const other = await start('door', { name: 'door', state: '/other' })
  await simulation.run(200_000)
  for (const node of [lock, other]) simulation.crash(node, { by: 'kill' })
  await simulation.run(60_000)
  const { lines } = await command('status')
  t.match(
    lines.filter((line) => /missing/.test(line)),
    { length: 1, 0: /^- +door .* \(door, lock\)/ },
  )
})
