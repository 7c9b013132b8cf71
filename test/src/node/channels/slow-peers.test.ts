import t from 'tap'
import { SlowPeers } from '../../../../src/node/channels/slow-peers.ts'

t.test('a sender waits once for a slow peer, until its turn has come', async (t) => {
  const long = new Map([
    ['ada', undefined],
    ['bob', undefined],
  ])
  const queues = {
    mustWait: (uuid) => long.has(uuid),
    turn: (uuid) => new Promise((resolve) => long.set(uuid, resolve)),
  }
  const freed = []
  const slow = new SlowPeers(queues, (uuid) => freed.push(uuid))
  const waits = ['ada', 'ada', 'bob', 'cyd'].map((uuid) => slow.mustWait(uuid))
  t.strictSame(waits, [true, true, true, false])
  for (const resolve of long.values()) resolve()
  await slow.allFree()
  t.strictSame([freed, slow.isAwaited('ada')], [['ada', 'bob'], false])
})
