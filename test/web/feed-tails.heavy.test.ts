/** The latest entries of a feed on the dashboard, in virtual time. */

import t from 'tap'
import { findFeeds, openFeed } from '../../src/libraries/feeds/index.ts'
import { tailOptions } from '../../src/libraries/feeds/options.ts'
import { FeedTails } from '../../web/server/operations/feed-tails.ts'
import { Building } from '../src/libraries/maps/building.ts'

t.test('the page gets the latest entries of all writers, and delivers none', async (t) => {
  const building = new Building(t)
  const host = building.node('host').on('warning', () => {})
  const own = await building.until(openFeed(host, 'games'))
  const room = await building.until(
    openFeed(
      building.node('room').on('warning', () => {}),
      'games',
    ),
  )
  await building.until(Promise.all(Array.from({ length: 100 }, (_, count) => room.append(count))))
  await building.run(1_000)
  await building.until(own.append('open', { to: 'door' }))

  const { entries, warnings } = await building.until(new FeedTails(host).get('games'))
  const counts = Array.from({ length: 19 }, (_, index) => String(99 - index))
  t.strictSame(
    entries.map(({ value }) => value.text),
    ['open', ...counts],
  )
  t.strictSame(warnings, [])

  await t.rejects(building.until(room.fetched({ timeoutMs: 1_000 })), { name: /Timeout/ })
  t.strictSame(room.status().readers, [])
})

t.test('the older entries of a log are not read', async (t) => {
  const building = new Building(t)
  const room = await building.until(
    openFeed(
      building.node('room').on('warning', () => {}),
      'games',
    ),
  )
  for (const count of [1, 2, 3, 4]) await building.until(room.append(count))
  const feed = await building.until(openFeed(building.node('host'), 'games', { memory: true }))
  const values = []
  await building.until(
    feed.read(({ value }) => values.push(value), { ...tailOptions(2), idleMs: 1 }),
  )
  t.strictSame(values, [3, 4])
})

t.test('a writer that has just stopped answering is named', async (t) => {
  const building = new Building(t)
  const host = building.node('host').on('warning', () => {})
  const room = await building.until(
    openFeed(
      building.node('room').on('warning', () => {}),
      'games',
    ),
  )
  await building.until(room.append(1))
  await building.until(host.start())
  await building.until(findFeeds(host))
  building.simulation.cutPower('room')

  const { warnings } = await building.until(new FeedTails(host).get('games'))
  t.match(warnings.join(), 'room did not answer')
})
