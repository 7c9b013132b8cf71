/** The members of each group. */

import t from 'tap'
import { Groups } from '../../../protocol/peers/groups.ts'
import { peerOf } from '../../support/peers.ts'

const LIMITS = { peerGroupsMax: 2, peerGroupsTotalMax: 3 }

t.test('the status counts joins and leaves, modulo 256', async (t) => {
  const groups = new Groups(LIMITS)
  t.ok(groups.join('A'))
  t.notOk(groups.join('A'), 'it is in it already')
  t.equal(groups.ownStatus, 1)
  for (let count = 0; count < 255; count++) groups.leave('A') || groups.join('A')
  t.equal(groups.ownStatus, 0)
})

t.test('a peer is a member from JOIN to LEAVE, or until it exits', async (t) => {
  const groups = new Groups(LIMITS)
  const ada = peerOf(1)
  t.equal(groups.handleJoin(ada, 'A'), 'joined')
  t.equal(groups.handleJoin(ada, 'A'), 'known')
  t.equal(groups.handleJoin(ada, 'B'), 'joined')
  t.equal(groups.handleJoin(ada, 'C'), 'too-many')
  t.strictSame(groups.names, ['A', 'B'])
  t.ok(groups.handleLeave(ada, 'A'))
  t.notOk(groups.handleLeave(ada, 'A'))
  t.strictSame(groups.names, ['B'])
  groups.exit(ada)
  t.equal(groups.members('B'), undefined)
})

t.test('the peer in most groups is named if all are in too many', async (t) => {
  const groups = new Groups(LIMITS)
  const ada = peerOf(1)
  const bob = peerOf(2)
  for (const group of ['A', 'B']) groups.handleJoin(ada, group)
  groups.handleJoin(bob, 'A')
  t.equal(groups.inMostGroups(bob, [ada, bob]), undefined)
  groups.handleJoin(bob, 'B')
  t.equal(groups.inMostGroups(bob, [ada, bob]), bob, 'the newest of those with as many')
})

t.test('only a member can lead a group', async (t) => {
  const groups = new Groups(LIMITS)
  const ada = peerOf(1)
  groups.join('A')
  t.notOk(groups.elect('A', ada))
  groups.handleJoin(ada, 'A')
  t.ok(groups.elect('A', ada))
  t.equal(groups.leader('A'), ada.uuid)
  groups.handleLeave(ada, 'A')
  t.equal(groups.leader('A'), undefined)
})
