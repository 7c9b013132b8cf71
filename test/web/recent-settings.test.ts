import t from 'tap'
import { RecentSettings } from '../../web/page/controls/recent-settings.ts'

t.test('maps are listed by name, whichever program was heard first', async (t) => {
  const recent = new RecentSettings()
  const listed = (...present) =>
    recent.update(present, { nodes: [], now: 0 } as never).map(({ map, key }) => `${map}/${key}`)
  const pump = [
    { map: 'pump', key: 'speed' },
    { map: 'pump', key: 'pause' },
  ]
  listed(...pump)
  t.same(listed(...pump, { map: 'door', key: 'code' }), ['door/code', 'pump/speed', 'pump/pause'])
})
