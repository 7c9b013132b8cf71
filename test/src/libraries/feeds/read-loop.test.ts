/** A reader beside the rest of its program. */

import t from 'tap'
import { Farm, numbers } from './farm.ts'

t.test('a handler that blocks lets timers, peers and signals have their turn', async (t) => {
  const farm = new Farm()
  const { lyre, feed, appendEach } = await farm.open('logger')
  await appendEach(numbers(1, 20))
  // No time passes in a simulation while code runs.
  const { now } = lyre.clock
  let count = 0
  lyre.clock.now = () => now() + 1_000 * count
  const stop = new AbortController()
  const handler = () => ++count === 1 && lyre.clock.defer(() => stop.abort())
  await farm.until(feed.read(handler, { signal: stop.signal }))
  t.equal(count, 1)
})
