/** How `lyre pipe` and the server of the page read and change maps. */

import t from 'tap'
import { devices } from '../../../src/libraries/devices/index.ts'
import { PipeMaps } from '../../../src/pipe/maps.ts'
import { TabMaps } from '../../../web/server/maps/tab-maps.ts'
import { Building } from '../libraries/maps/building.ts'

t.test('pipes and tabs get stranded entries apart from the others', async (t) => {
  const building = new Building(t)
  const network = await building.withDevices()
  network.allow('desk', 'write', 'doors/*')
  network.admit('desk', { roles: ['desk'] })
  network.admit('door')
  const [, desk] = await building.openAll('door', 'desk')
  await desk.set('card/7', 'Di')
  await desk.synced()
  const lyre = building.node('laptop', { state: undefined })
  await building.until(lyre.start())
  await building.until(devices(lyre).revoke('desk'))
  const ask = (maps, type) => building.until(maps.run({ type, fields: { [type]: 'doors' } }))
  const pipe = new PipeMaps(lyre, { write() {} })
  const tabs = new TabMaps(lyre)
  const none = { length: 0 }
  const stranded = [{ key: 'card/7', value: 'Di', writer: 'desk' }]
  t.match(await ask(pipe, 'mapGet'), { entries: none, stranded })
  t.match(await ask(pipe, 'mapWatch'), { stranded })
  t.match(await ask(tabs, 'mapStranded'), stranded)
  t.match(await ask(tabs, 'mapChanges'), { entries: none, status: { stranded: 1 } })
})

t.test('a tab gets the entries that have lost a conflict', async (t) => {
  const building = new Building(t)
  for (const machine of ['a', 'b']) {
    const node = await building.open(machine, { findMs: 0 })
    await building.until(node.map.set('photo', Uint8Array.of(machine.charCodeAt(0))))
    await node.stop()
  }
  const [b] = await building.openAll('b', 'a')
  const command = { type: 'mapConflicts', fields: { mapConflicts: 'doors' } }
  t.match(await building.until(new TabMaps(b.lyre).run(command)), {
    count: 1,
    first: [
      {
        kept: { writer: 'b' },
        lost: { key: 'photo', value: { base64: 'YQ==' }, isBytes: true, writer: 'a' },
      },
    ],
  })
})

t.test('a late change from the page does not overwrite what its user has not seen', async (t) => {
  const building = new Building(t)
  const desk = await building.open('desk')
  await desk.set('minutes', 77)
  const tabs = new TabMaps(desk.lyre)
  const change = (type, replaces) =>
    building.until(
      tabs.run({ type, fields: { [type]: 'doors', key: 'minutes', value: 20, replaces } }),
    )
  const { entries } = await change('mapChanges', undefined)
  await t.rejects(change('mapSet', 0), /has changed meanwhile/)
  await t.rejects(change('mapDelete', entries[0].writtenAt - 1), /has changed meanwhile/)
  t.equal(desk.map.get('minutes'), 77)

  await change('mapSet', entries[0].writtenAt)
  t.equal(desk.map.get('minutes'), 20)
})
