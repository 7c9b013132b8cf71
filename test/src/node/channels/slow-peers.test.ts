import t from 'tap'
import { SlowPeers } from '../../../../src/node/channels/slow-peers.ts'

t.test('a sender waits once for a slow peer, until it has room or the node stops', async (t) => {
  const long = new Map([
    ['ada', undefined],
    ['bob', undefined],
  ])
  const queues = {
    congested: ({ peer }) => long.has(peer),
    drained: ({ peer }) => new Promise((resolve, reject) => long.set(peer, { resolve, reject })),
  }
  const freed = []
  const slow = new SlowPeers(queues, (uuid) => freed.push(uuid))
  const waits = ['ada', 'ada', 'bob', 'cyd'].map((uuid) => slow.mustWait(uuid))
  t.same(waits, [true, true, true, false])
  long.get('ada').resolve()
  long.get('bob').reject(new Error('the node stopped'))
  await slow.allFree()
  t.same([freed, slow.isAwaited('ada')], [['ada', 'bob'], false])
})
