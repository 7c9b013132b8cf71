import t from 'tap'
import { BeaconReplies } from '../../../protocol/discovery/beacon-replies.ts'

const LAPTOP = { uuid: 'a'.repeat(32), address: '10.0.0.2', port: 40_000 }

t.test('a reply is due 300 ms after its beacon (beacon.md 3.1)', async (t) => {
  const replies = new BeaconReplies()
  replies.handleBeacon(LAPTOP, 0)
  replies.handleBeacon(LAPTOP, 100)
  t.equal(replies.pollTimeout(), 300)
  t.same(replies.takeDue(299), [])
  t.same(replies.takeDue(300), [LAPTOP])
  t.equal(replies.pollTimeout(), Number.POSITIVE_INFINITY)
})

t.test('replies to a node become rare until it enters (beacon.md 3.2)', async (t) => {
  const replies = new BeaconReplies()
  const getsReply = (second: number): boolean => {
    replies.handleBeacon(LAPTOP, 1_000 * second)
    const now = 1_000 * second + 300
    const due = replies.takeDue(now)
    for (const { uuid } of due) replies.handleSent(uuid, now)
    return due.length > 0
  }
  t.same([...Array(31).keys()].filter(getsReply), [0, 1, 2, 4, 7, 12, 21, 30])
  replies.handleEnter(LAPTOP.uuid)
  t.ok(getsReply(31))
})

t.test('a flood of beacons gets eight replies at a time (beacon.md 3.2)', async (t) => {
  const replies = new BeaconReplies()
  for (let now = 0; now < 300; now++) replies.handleBeacon({ ...LAPTOP, uuid: `${now}` }, now)
  t.equal(replies.takeDue(1_000).length, 8)
})
