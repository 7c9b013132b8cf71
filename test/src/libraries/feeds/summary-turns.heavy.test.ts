/** Several exports at once from one logger. */

import t from 'tap'
import { loadServices } from '../../../../src/libraries/feeds/archive/archive-service.ts'
import { exportFeed, saveFeed } from '../../../../src/libraries/feeds/index.ts'
import { Farm, numbers } from './farm.ts'

const HOUR_MS = 3_600_000
const HOURS = 700

await loadServices()

t.test(
  'only a large summary waits for another, and not for a reader that has paused',
  async (t) => {
    const farm = new Farm()
    const { lyre, feed } = await farm.open('logger')
    const value = Object.fromEntries(numbers(1, 200).map((number) => [`f${number}`, 1]))
    const lines = numbers(1, HOURS).map((hour) => {
      const id = `${'a'.repeat(16)}-${hour}`
      return `${JSON.stringify({ id, writer: 'bed', writtenAt: hour * HOUR_MS, value })}\n`
    })
    farm.disk('logger').writeFile('/log/00000001.ndjson', lines.join(''))
    void saveFeed(lyre, feed, { to: '/log', serve: true })
    await farm.run(60_000)

    async function begin(options) {
      const all = { feed: 'farm', until: HOURS * HOUR_MS, timeZone: 'UTC', ...options }
      const rows = exportFeed(lyre, all)[Symbol.asyncIterator]()
      const askedAt = lyre.clock.now()
      await farm.until(rows.next())
      return { rows, hasWaited: lyre.clock.now() - askedAt > 20_000 }
    }

    t.notOk((await begin({ every: 'hour' })).hasWaited)
    for (const small of [{}, { every: 'day' }, { every: 'hour', until: 24 * HOUR_MS }])
      t.notOk((await begin(small)).hasWaited)
    const second = await begin({ every: 'hour' })
    t.ok(second.hasWaited)

    await farm.until(second.rows.return())
    t.notOk((await begin({ every: 'hour' })).hasWaited, 'a reader that leaves ends its turn')
  },
)
