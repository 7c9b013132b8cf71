import t from 'tap'
import { shoutThroughFailovers } from './standby.ts'

t.test('two bridges on each of two sites deliver each shout once', async (t) => {
  const options = { sites: ['a', 'b'], count: 10, pauseMs: 10, crashing: [] }
  t.has(await shoutThroughFailovers(t, options), { received: 10, duplicates: 0 })
})
