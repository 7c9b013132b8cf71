/** Maps in a tab. The client runs in Node.js here, beside a real server. */

import t from 'tap'
import { z } from 'zod'
import { Simulation } from '../../sim/index.ts'
import { join, openMap } from '../../web/client/index.ts'
import { serveWeb } from '../../web/server/index.ts'
import { TabMaps } from '../../web/server/maps/tab-maps.ts'
import { startHolder } from '../support/holders.ts'
import { wholeList } from '../support/list-patterns.ts'
import { createNodes, freePort } from '../support/nodes.ts'
import { pretendBrowser } from '../support/pretended-browser.ts'

const NUMBER = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (value) =>
      Number.isFinite(value) ? { value } : { issues: [{ message: 'no number' }] },
  },
} as const

async function start(t, options = {}, mapOptions = {}) {
  const beaconPort = await freePort()
  const [{ lyre }] = await createNodes(t, ['host'], { beaconPort })
  const door = await startHolder(t, beaconPort, 'doors', mapOptions)
  await door.set('limit', 20)
  await lyre.waitForPeers(1)
  pretendBrowser(t, await serveWeb(lyre, { port: 0, ...options }))
  const tab = await join({ name: 'panel' })
  t.teardown(() => tab.stop())
  return { door, tab }
}

function changeOf(map, key, value) {
  return new Promise((resolve) =>
    map.watch(key, (entry) => entry.value === value && resolve(entry)),
  )
}

t.test('a tab reads, follows and changes a map that needs several replies', async (t) => {
  const { door, tab } = await start(t)
  const large = 'x'.repeat(60_000)
  await Promise.all([1, 2, 3, 4, 5, 6].map((number) => door.set(`plan/${number}`, large)))
  const map = await openMap(tab, 'doors')
  t.equal(map.entries('plan/*').length, 6)
  t.match(map.status(), { holders: wholeList(['door']), isCaughtUp: true })
  await map.set('card/1', Uint8Array.of(255), { expiresMs: 60_000 })
  t.strictSame([door.get('card/1'), map.get('card/1')], [Uint8Array.of(255), Uint8Array.of(255)])
  t.match(door.entries('card/*'), wholeList([{ writer: 'page', expiresInMs: Number }]))
  for (const base64 of ['aGk=', 'no base64', large]) {
    await map.set('object', { base64 })
    t.strictSame([door.get('object'), map.get('object')], [{ base64 }, { base64 }])
  }
  await map.delete('plan/1')
  t.equal(door.get('plan/1'), undefined)
  await Promise.all([changeOf(map, 'limit', undefined), door.delete('limit')])
  await t.rejects(map.set('plan/2', large + large), { name: 'MapError', reason: 'too-large' })
  await t.rejects(map.synced({ nodes: ['hall'], timeoutMs: 1 }), { missing: ['hall'] })
  await t.rejects(map.delete('card/*'), { name: 'UsageError' })
  await tab.stop()
  t.throws(() => map.get('limit'), /closed/)
})

t.test('the server opens a limited number of maps, and has room again after a rest', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())
  const lyre = simulation.createLyre()
  await lyre.start()
  const maps = new TabMaps(lyre)
  const read = (name) =>
    simulation.runUntil(maps.run({ type: 'mapChanges', fields: { mapChanges: name } }))
  const opening = Array.from({ length: 32 }, (_, number) =>
    maps.run({ type: 'mapChanges', fields: { mapChanges: `map-${number}` } }),
  )
  await simulation.runUntil(Promise.all(opening))
  await t.rejects(read('doors'), /no room for the map doors/)
  await simulation.run(15_000)
  t.same(lyre.peers(), [], 'its node has left')
  t.match(await read('doors'), { status: { isCaughtUp: false } })
})

t.test('a tab that stops does not warn that its maps are old', async (t) => {
  const { tab } = await start(t)
  await openMap(tab, 'doors')
  const warned = t.capture(console, 'warn')
  await tab.stop()
  t.same(warned.args(), [])
})

t.test('validators hide and refuse values in a tab', async (t) => {
  const { door, tab } = await start(t)
  const warnings = []
  tab.on('warning', ({ code }) => warnings.push(code))
  const map = await openMap(tab, 'doors', { keys: { limit: NUMBER } })
  await t.rejects(map.set('limit', '30'), /no number/)
  await Promise.all([changeOf(map, 'limit', undefined), door.set('limit', 'high')])
  t.same([map.entries(), warnings], [[], ['map-invalid']])
})

t.test('a tab asks the holders with check(), while its set() does not', async (t) => {
  const { door, tab } = await start(t, {}, { keys: { limit: NUMBER } })
  const map = await openMap(tab, 'doors')
  t.strictSame(await map.check([{ key: 'limit', value: 5 }]), { refusals: [], unknown: [] })
  const { refusals } = await map.check([{ key: 'limit', value: 'high' }])
  t.match(refusals, wholeList([{ node: 'door', key: 'limit', reason: /no number/ }]))
  t.equal(door.get('limit'), 20)
  await map.set('limit', 'high')
  t.equal(door.get('limit'), undefined)
})

t.test('a tab with the option defaults gets them for unset and deleted keys', async (t) => {
  const { door, tab } = await start(t)
  const keys = { limit: z.number().default(5), mode: z.string().default('open') }
  const map = await openMap(tab, 'doors', { keys, defaults: true })
  t.strictSame([map.get('limit'), map.get('mode')], [20, 'open'])
  t.match(await changeOf(map, 'mode', 'open'), { isDefault: true })
  await Promise.all([changeOf(map, 'limit', 5), door.delete('limit')])
})

t.test('a server with readOnly refuses changes, also from a changed client', async (t) => {
  const { door, tab } = await start(t, { readOnly: true })
  const map = await openMap(tab, 'doors')
  await t.rejects(map.set('limit', 0), /can only read/)
  Object.defineProperty(tab, 'isReadOnly', { value: false })
  await t.rejects(map.delete('limit'), /only shows/)
  t.same([map.get('limit'), door.get('limit')], [20, 20])
})
