/** The stored format of maps still opens, on a real disk. */

import { cpSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { createLyre } from '../../../../src/index.ts'
import { openMap } from '../../../../src/libraries/maps/index.ts'
import { newFolder } from '../../../support/folders.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { freePort } from '../../../support/nodes.ts'

t.test('a file of version 1 opens, and another node accepts its signatures', async (t) => {
  const folder = newFolder(t)
  const copy = (sample, to) =>
    cpSync(new URL(`../../../fixtures/samples/${sample}`, import.meta.url), to, { recursive: true })
  copy('devices', folder)
  copy('maps', join(folder, 'state', 'maps'))
  const networkKey = join(folder, 'network')
  const options = { networkKey, interface: '127.0.0.1', beaconPort: await freePort() }
  const holder = createLyre({ ...options, state: join(folder, 'state') })
  const viewer = createLyre(options)
  t.teardown(() => Promise.all([holder.stop(), viewer.stop()]))
  const kept = await openMap(holder, 'doors', { findMs: 0 })
  const fetched = await openMap(viewer, 'doors', { memory: true, findMs: 60_000 })
  for (const map of [kept, fetched]) {
    t.has(
      map.entries(),
      wholeList([
        { key: 'card/17', value: 'Ada', writer: 'laptop' },
        { key: 'limit', value: 21 },
        { key: 'picture', value: Uint8Array.of(0, 255) },
      ]),
    )
    t.has(map.status(), { keys: 3, tombstones: 2, stranded: 0 })
  }
  t.ok(kept.entries('card/17')[0].expiresInMs > 0)
  t.notOk(holder.problems().some(({ code }) => code.startsWith('map-')))
})

t.test('a folder that has been in two networks shows each one its own entries', async (t) => {
  const folder = newFolder(t)
  const sample = new URL('../../../fixtures/samples/maps-moved', import.meta.url)
  cpSync(sample, folder, { recursive: true })
  const options = { interface: '127.0.0.1', beaconPort: await freePort() }
  const cardsIn = async (network) => {
    const networkKey = join(folder, network)
    const holder = createLyre({ ...options, networkKey, state: join(folder, 'state') })
    try {
      const map = await openMap(holder, 'doors', { findMs: 0 })
      return map.entries('card/*').map(({ key }) => key)
    } finally {
      await holder.stop()
    }
  }

  t.same(await cardsIn('bench'), ['card/test'])
  t.same(await cardsIn('site'), ['card/17'])
})
