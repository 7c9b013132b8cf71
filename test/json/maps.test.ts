/** How `lyre pipe` and the server of the page show stranded entries. */

import t from 'tap'
import { PipeMaps } from '../../cli/subcommands/pipe/maps.ts'
import { devices } from '../../src/libraries/devices/index.ts'
import { TabMaps } from '../../web/server/maps/tab-maps.ts'
import { Building } from '../src/libraries/maps/building.ts'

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
  const ask = (maps, verb) => building.until(maps.run({ verb, fields: { [verb]: 'doors' } }))
  const [pipe, tabs] = [new PipeMaps(lyre, { write() {} }), new TabMaps(lyre)]
  const [none, stranded] = [{ length: 0 }, [{ key: 'card/7', value: 'Di', writer: 'desk' }]]
  t.match(await ask(pipe, 'mapGet'), { entries: none, stranded })
  t.match(await ask(pipe, 'mapWatch'), { stranded })
  t.match(await ask(tabs, 'mapStranded'), stranded)
  t.match(await ask(tabs, 'mapChanges'), { entries: none, status: { stranded: 1 } })
})
