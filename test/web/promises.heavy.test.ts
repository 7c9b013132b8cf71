/** One table of the promises of services, values and maps, for a node, a tab and `lyre pipe`. */

import { once } from 'node:events'
import t, { type Test } from 'tap'
import { z } from 'zod'
import { openMap } from '../../src/libraries/maps/index.ts'
import { callContext, defineService, serve, use } from '../../src/libraries/services/index.ts'
import * as browser from '../../web/client/index.ts'
import { CLIENTS, type Client, joinTab } from '../support/clients.ts'
import { newFolder } from '../support/folders.ts'
import { eventually } from '../support/heard.ts'
import { wholeList } from '../support/list-patterns.ts'
import { createNodes, freePort } from '../support/nodes.ts'

const TIMEOUT = { code: /timeout/i }
const DOOR = defineService('door', {
  move: { oneAtATime: true },
  lock: { arguments: z.tuple([z.string()]) },
})

async function startDoor(t: Test) {
  const beaconPort = await freePort()
  const [{ lyre }] = await createNodes(t, ['door'], { beaconPort, state: newFolder(t) })
  const started: string[] = []
  const signals: AbortSignal[] = []
  const motor = new EventTarget()
  const handlers = {
    echo: (value: unknown) => value,
    lock: (name: string) => void started.push(name),
    jam: () => Promise.reject(Object.assign(new Error('it is stuck'), { code: 'jammed' })),
    async *count() {
      yield* [1, 2, 3]
    },
    async move(name: string) {
      started.push(name)
      signals.push(callContext().signal)
      if (name === 'slow') await once(motor, 'stop')
    },
    stop: () => void motor.dispatchEvent(new Event('stop')),
  }
  serve(lyre, DOOR, handlers, { onError() {} })
  lyre.on('value', () => {}).on('warning', () => {})
  return { beaconPort, lyre, started, signals, map: await openMap(lyre, 'doors', { findMs: 0 }) }
}

type Door = Awaited<ReturnType<typeof startDoor>>

const PROMISES: Record<string, (t: Test, client: Client, door: Door) => Promise<void>> = {
  async 'a call returns its result, or its stream in order'(t, client) {
    t.same(await client.call('door.echo', [{ a: ['ü', null] }]), [{ a: ['ü', null] }])
    t.same(await client.call('door.count'), [1, 2, 3])
  },
  async 'a failed call has its code'(t, client) {
    await t.rejects(client.call('door.jam'), { code: 'jammed', reason: 'it is stuck' })
    await t.rejects(client.call('door.fly'), { code: 'method' })
    await t.rejects(client.call('door.lock', [5]), { code: 'arguments' })
  },
  async 'a timeout aborts a running call, and a waiting call never starts'(t, client, door) {
    // On a busy machine, the time can be up before the call has started.
    for (let timeoutMs = 100; door.started.length === 0; timeoutMs *= 2) {
      await t.rejects(client.call('door.move', ['slow'], timeoutMs), TIMEOUT)
    }
    await t.rejects(client.call('door.move', ['late'], 50), TIMEOUT)
    await client.call('door.stop')
    await client.call('door.move', ['next'])
    t.same(door.started, ['slow', 'next'])
    t.ok(door.signals[0].aborted)
  },
  async 'a value arrives with its age, and can be deleted'(t, client, { lyre }) {
    await client.set('level', 1, { ageMs: 60_000 })
    await eventually('the value arrives', () => lyre.values('level').length === 1)
    t.ok(lyre.values('level')[0].ageMs >= 60_000)
    await client.set('level', undefined)
    await eventually('the value is gone', () => lyre.values('level').length === 0)
  },
  async 'a pattern selects values'(t, client, { lyre }) {
    lyre.set('hall/temp', 18)
    lyre.set('room/temp', 21)
    await eventually('the value arrives', async () => (await client.values('room/temp')).length > 0)
    t.match(await client.values('room/*'), { length: 1, 0: { value: 21, isOld: false } })
  },
  async 'a holder and the writer have a change once it has resolved'(t, client, { map }) {
    await client.mapSet('card/1', 'ada', { expiresMs: 600_000 })
    t.equal(map.get('card/1'), 'ada')
    t.match(await client.mapEntries('card/*'), wholeList([{ value: 'ada', expiresInMs: Number }]))
    await client.mapDelete('card/1')
    t.same([map.entries(), await client.mapEntries('*')], [[], []])
  },
  async 'a map refuses a large value, and names a missing holder'(t, client) {
    await t.rejects(client.mapSet('plan', 'x'.repeat(100_000)), { keys: ['plan'] })
    const synced = client.mapSynced({ nodes: ['gate'], timeoutMs: 20 })
    await t.rejects(synced, { ...TIMEOUT, missing: ['gate'] })
  },
}

for (const [kind, start] of Object.entries(CLIENTS)) {
  t.test(`${kind} keeps the promises`, async (t) => {
    const door = await startDoor(t)
    const client = await start(t, door.beaconPort)
    for (const [promise, check] of Object.entries(PROMISES)) {
      t.comment(promise)
      await check(t, client, door)
    }
  })
}

t.test('a tab keeps its timeouts while its posts wait in a buffer', async (t) => {
  const { beaconPort, lyre, started, signals } = await startDoor(t)
  const tab = await joinTab(t, beaconPort)
  const map = await browser.openMap(tab, 'doors')
  const bell = defineService('bell')
  browser.serve(tab, bell, { ring: (name: string) => void started.push(name) })
  await use(lyre, bell).ring('before')
  const moving = t.rejects(browser.use(tab, DOOR, { timeoutMs: 3_000 }).move('slow'), TIMEOUT)
  await browser.use(tab, DOOR).echo()

  const { fetch } = globalThis
  const wifi = new EventTarget()
  const back = once(wifi, 'back')
  globalThis.fetch = (url, init) => back.then(() => fetch(url, init))
  const soon = { timeoutMs: 50 }
  await Promise.all([
    t.rejects(browser.use(tab, DOOR, soon).lock('late'), TIMEOUT),
    t.rejects(browser.all(tab, DOOR, soon).lock('late for all'), TIMEOUT),
    t.rejects(tab.waitForPeers(9, soon), TIMEOUT),
    t.rejects(map.synced(soon), TIMEOUT),
    t.rejects(use(lyre, bell, soon).ring('late at the tab'), TIMEOUT),
    moving,
  ])
  await eventually('the paused node cancels its call', () => signals.every((one) => one.aborted))
  await t.rejects(use(lyre, bell, soon).ring('late at the paused node'), TIMEOUT)

  globalThis.fetch = fetch
  wifi.dispatchEvent(new Event('back'))
  await browser.use(tab, DOOR).lock('locked')
  await use(lyre, bell).ring('rung')
  t.same(
    started.filter((name) => name !== 'slow'),
    ['before', 'locked', 'rung'],
  )
})
