/** A cron job opens its feed so often that most epoch ranges are thinned away. */

import t from 'tap'
import { Farm, numbers } from './farm.ts'

t.test('a reader that was away and a keeper that lags cause no repeat', async (t) => {
  const farm = new Farm()
  const values = []
  const meet = async (last, isKeeperHere) => {
    await farm.cron('sensor', numbers(values.length + 1, last))
    const keeper = isKeeperHere ? [await farm.open('barn', { keeper: true })] : []
    const sensor = await farm.open('sensor')
    const logger = await farm.reader()
    await farm.run(10_000)
    values.push(...logger.values)
    for (const node of [...keeper, sensor, logger]) await node.stop()
  }
  await meet(133, true)
  await meet(600, false)
  t.same(values, numbers(1, 600))
  const barn = await farm.open('barn', { keeper: true })
  const logger = await farm.reader()
  await farm.run(60_000)
  await farm.open('sensor')
  await farm.run(120_000)
  t.same([logger.values, barn.feed.status().entries], [[], 600])
  t.ok(farm.bytesOn('logger') < 20_000)
})
