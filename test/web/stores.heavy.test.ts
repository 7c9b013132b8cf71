/** The stores and typed values of a tab. The client runs in Node.js here, beside a real server. */

import { once } from 'node:events'
import t, { type Test } from 'tap'
import { z } from 'zod'
import {
  connectionStore,
  join,
  mapStore,
  openMap,
  type Store,
  typedValues,
  valueStore,
} from '../../web/client/index.ts'
import { serveWeb } from '../../web/server/index.ts'
import { startHolder } from '../support/holders.ts'
import { wholeList } from '../support/list-patterns.ts'
import { createNodes, freePort } from '../support/nodes.ts'
import { pretendBrowser } from '../support/pretended-browser.ts'

const KEYS = { 'room/*': z.number() }

async function start(t: Test) {
  const beaconPort = await freePort()
  const [{ lyre }] = await createNodes(t, ['host'], { beaconPort })
  pretendBrowser(t, await serveWeb(lyre, { port: 0 }))
  const tab = await join({ name: 'panel' })
  t.teardown(() => tab.stop())
  return { lyre, tab, beaconPort }
}

function until<State>(store: Store<State>, fits: (state: State) => unknown): Promise<State> {
  return new Promise((resolve) => store.subscribe((state) => fits(state) && resolve(state)))
}

t.test('a snapshot of values changes only with its keys, or when their peer exits', async (t) => {
  const { tab } = await start(t)
  const sensor = await join({ name: 'sensor' })
  const store = valueStore(tab, 'room/*')
  t.equal(valueStore(tab, 'room/*'), store)

  await sensor.set('room/a', 1, { keepMs: 60_000 })
  const first = await until(store, (values) => values.length)
  await sensor.set('other', 2)
  await until(valueStore(tab, 'other'), (values) => values.length)
  t.equal(store.getSnapshot(), first)

  await sensor.stop()
  t.match(await until(store, ([value]) => value?.isOld), wholeList([{ key: 'room/a', value: 1 }]))
})

t.test('times in snapshots run, and a page that reads them gets new snapshots', async (t) => {
  const { lyre, tab, beaconPort } = await start(t)
  await startHolder(t, beaconPort)
  const map = await openMap(tab, 'doors')
  await map.set('card/a', 1, { expiresMs: 600_000 })
  lyre.set('room/a', 1)
  const store = valueStore(tab, 'room/a')
  const [value] = await until(store, (values) => values.length)
  const [entry] = await until(mapStore(map), (entries) => entries.length)
  const { expiresInMs } = entry
  const { ageMs } = value

  await until(store, ([latest]) => latest?.ageMs > ageMs + 500)
  t.ok(value.ageMs > ageMs)
  t.ok(entry.expiresInMs < expiresInMs)
  await map.delete('card/a')
})

t.test('typed values hide and report an invalid value, and refuse to set one', async (t) => {
  const { lyre, tab } = await start(t)
  const typed = typedValues(tab, KEYS)
  t.equal(typedValues(tab, KEYS), typed)

  const warned = once(tab, 'warning')
  lyre.set('room/a', 'warm')
  lyre.set('room/b', 21)
  t.match(await until(valueStore(typed), (values) => values.length), wholeList([{ value: 21 }]))
  t.match(await warned, wholeList([{ code: 'value-invalid', text: /host is hidden/ }]))

  await t.rejects(typed.set('room/c', 'cold'), { name: 'UsageError' })
  const heard = once(lyre, 'value')
  await typed.set('room/c', 3)
  t.match(await heard, wholeList([{ key: 'room/c', value: 3 }]))
})

t.test('the store of a map follows it, and stays readable after it closes', async (t) => {
  const { tab, beaconPort } = await start(t)
  const door = await startHolder(t, beaconPort)
  await door.set('card/a', 1)
  const map = await openMap(tab, 'doors')
  const { getSnapshot } = mapStore(map, 'card/*')
  const first = getSnapshot()

  await map.set('other', 2)
  t.equal(getSnapshot(), first)
  await map.set('card/a', 3)
  t.match(getSnapshot(), wholeList([{ value: 3 }]))

  await map.delete('card/a')
  await map.close()
  t.doesNotThrow(getSnapshot)
})

t.test('the connection reports a stop to those who are still subscribed', async (t) => {
  const { tab } = await start(t)
  const { subscribe } = connectionStore(tab)
  const seen: boolean[] = []
  const listener = ({ isConnected }) => seen.push(isConnected)
  subscribe(listener)
  subscribe(listener)()

  await tab.stop()
  t.same(seen, [true, true, false])
})

t.test('a forgotten await is named', async (t) => {
  for (const create of [valueStore, mapStore, connectionStore, typedValues]) {
    t.throws(() => create(Promise.resolve()), { name: 'UsageError', message: /await/ })
  }
})
