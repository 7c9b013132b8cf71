/** What a feed with syncMs writes to its card. */

import t from 'tap'
import { Farm } from './farm.ts'

t.test('with syncMs, receipts and the position are written only with the entries', async (t) => {
  const farm = new Farm()
  const sensor = await farm.reader('sensor', { syncMs: 30_000 })
  await farm.reader()
  const disk = farm.disk('sensor')
  const contentOf = (kind) =>
    disk
      .paths()
      .flatMap((path) => (kind.test(path) ? Buffer.from(disk.readFile(path)).toString('hex') : []))
      .join()
  const look = () => ({ entries: contentOf(/own-/), states: contentOf(/(peers|position)-\d/) })
  const alone = []
  for (let second = 0; second < 400; second++) {
    const before = look()
    await sensor.append(second)
    await farm.run(700 + (second % 7) * 100)
    const after = look()
    if (after.states !== before.states && after.entries === before.entries) alone.push(second)
  }
  t.same(alone, [])
  t.equal(disk.paths().filter((path) => /peers-\d/.test(path)).length, 2)
})
