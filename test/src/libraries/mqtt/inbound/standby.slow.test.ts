import t from 'tap'
import { shoutThroughFailovers } from './standby.ts'

t.test('three sites with two bridges each lose shouts only in a failover', async (t) => {
  const sites = ['a', 'b', 'c']
  const result = await shoutThroughFailovers(t, {
    sites,
    count: 10_000,
    pauseMs: 8,
    crashing: sites,
  })
  t.has(result, { duplicates: 0, lostOutside: 0 })
  t.ok(result.failoverMs > 0 && result.failoverMs < 10_000, `failover in ${result.failoverMs} ms`)
  t.same(result.proxies[2], ['a/node', 'b/node'], 'the proxies of the dead bridge have exited')
  t.comment(JSON.stringify(result))
})
