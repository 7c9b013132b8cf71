/** Accepted connections that have not said HELLO. */

import t from 'tap'
import { PendingConnections, refusalOf } from '../../../protocol/peers/pending-connections.ts'
import { helloOf, uuidOf } from '../../support/harmony.ts'

function open(arrivals: PendingConnections, connection: number, address = '10.0.0.1') {
  return arrivals.add(connection, { uuid: uuidOf(-connection), address }, 0)
}

t.test('without a free place, the busiest address loses its oldest connection', async (t) => {
  const arrivals = new PendingConnections(2, 5_000)
  for (const connection of [-1, -2]) open(arrivals, connection)
  const { pending, evicted } = open(arrivals, -3, '10.0.0.2')
  t.equal(pending, arrivals.at(-3))
  t.equal(evicted, arrivals.at(-1))
  if (evicted !== undefined) arrivals.remove(evicted)
  t.strictSame(open(arrivals, -4, '10.0.0.2'), { pending: undefined, evicted: undefined })
  t.equal(arrivals.count, 2)
})

t.test('a HELLO has five seconds', async (t) => {
  const arrivals = new PendingConnections(2, 5_000)
  const { pending } = open(arrivals, -1)
  t.strictSame(arrivals.late(4_999), [])
  t.strictSame(arrivals.late(5_000), [pending])
})

t.test('a connection that waits for its peer to fail has no deadline', async (t) => {
  const arrivals = new PendingConnections(1, 5_000)
  const { pending } = open(arrivals, -1)
  if (pending !== undefined) pending.hello = helloOf(1)
  t.strictSame(arrivals.late(5_000), [])
})

t.test('64 messages may come before the HELLO', async (t) => {
  const arrivals = new PendingConnections(1, 5_000)
  const { pending } = open(arrivals, -1)
  if (pending === undefined) throw new Error('there was a place')
  t.notOk(Array.from({ length: 64 }, () => arrivals.ignore(pending)).includes(true))
  t.ok(arrivals.ignore(pending))
})

t.test('a HELLO that no peer can have sent is refused with the reason', async (t) => {
  const hello = { ...helloOf(1), sequence: 1 }
  t.equal(refusalOf(hello, 1), undefined)
  t.match(refusalOf({ ...hello, sequence: 2 }, 1), /sequence 2/)
  t.match(refusalOf({ ...hello, endpoint: 'x' }, 1), /has no tcp endpoint/)
  t.match(refusalOf({ ...hello, groups: ['A', 'B'] }, 1), /too many groups/)
})
