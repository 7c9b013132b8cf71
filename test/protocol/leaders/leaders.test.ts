/** The messages, the files of votes and the live values of roles. */

import { readFileSync } from 'node:fs'
import t from 'tap'
import { ConstraintTracker } from '../../../protocol/leaders/election-constraints.ts'
import {
  decodeLeaderMessage,
  encodeLeaderMessage,
  isSameConfig,
} from '../../../protocol/leaders/leaders.ts'
import {
  commonConfig,
  leaderAmong,
  readMemberStatus,
  takeCensus,
  termIn,
  vouchedTerm,
} from '../../../protocol/leaders/members.ts'
import { decodeVote, encodeVote, voteFilesOf } from '../../../protocol/leaders/vote-format.ts'

const config = { voters: ['a', 'bc'], leaseMs: 5_000 }
const claim = { id: 0xabcd, term: 7 }
const CONFIG = '00001388 02 0161 026263'
const CLAIM = '000000000000abcd 0000000000000007'
const bytesOf = (hex) => Uint8Array.from(Buffer.from(hex.replaceAll(' ', ''), 'hex'))
const VECTORS = [
  [{ type: 'probe' }, `01 ${CONFIG}`],
  [{ type: 'state', term: 7, waitMs: 256 }, `02 ${CONFIG} 0000000000000007 00000100`],
  [{ type: 'ask', claim }, `03 ${CONFIG} ${CLAIM}`],
  [{ type: 'renew', claim, round: 2 }, `04 ${CONFIG} ${CLAIM} 0000000000000002`],
  [{ type: 'grant', claim, round: 0 }, `05 ${CONFIG} ${CLAIM} 0000000000000000`],
  [{ type: 'refuse', claim }, `06 ${CONFIG} ${CLAIM}`],
  [{ type: 'release', claim }, `07 ${CONFIG} ${CLAIM}`],
  [{ type: 'lead', claim }, `08 ${CONFIG} ${CLAIM}`],
]

t.test('messages have the bytes of the grammar, and may grow (leaders.md 2.1)', async (t) => {
  for (const [message, hex] of VECTORS) {
    t.same(encodeLeaderMessage(config, message), bytesOf(hex))
    t.same(decodeLeaderMessage(bytesOf(`${hex} ff`)), { config, message })
    t.throws(() => decodeLeaderMessage(bytesOf(hex).slice(0, -1)), { name: 'WireError' })
  }
  t.throws(() => decodeLeaderMessage(bytesOf(`09 ${CONFIG}`)), { name: 'WireError' })
})

t.test('configurations differ in their lease or in any voter (leaders.md 2.2)', async (t) => {
  t.ok(isSameConfig(config, structuredClone(config)))
  for (const change of [{ leaseMs: 5_001 }, { voters: ['a', 'bc', 'd'] }, { voters: ['a', 'b'] }]) {
    t.notOk(isSameConfig(config, { ...config, ...change }))
  }
})

const SAMPLE = Uint8Array.from(
  readFileSync(new URL('../../fixtures/samples/leaders/role-pump.1.vote', import.meta.url)),
)
const VOTE = { claim: { id: 123_456_789_012, term: 41 }, leaseMs: 5_000 }

t.test('the sample of a vote is read and written (leaders.md 7.1)', async (t) => {
  t.same(decodeVote(SAMPLE), VOTE)
  t.same(encodeVote(VOTE), SAMPLE)
  const most = Number.MAX_SAFE_INTEGER
  t.equal(encodeVote({ claim: { id: most, term: most }, leaseMs: 3_600_000 }).length, SAMPLE.length)
})

t.test('a torn or damaged file is never another vote (leaders.md 7.2)', async (t) => {
  const next = { claim: { id: 9, term: 100 }, leaseMs: 5_000 }
  const seen = new Set()
  for (let at = 0; at <= SAMPLE.length; at++) {
    const torn = Uint8Array.from([...encodeVote(next).subarray(0, at), ...SAMPLE.subarray(at)])
    const damaged = SAMPLE.map((byte, index) => (index === at ? byte ^ 1 : byte))
    for (const bytes of [torn, damaged, SAMPLE.subarray(0, at)]) {
      seen.add(JSON.stringify(decodeVote(bytes)))
    }
  }
  t.same([...seen].sort(), ['damaged', VOTE, next].map((read) => JSON.stringify(read)).sort())
})

t.test('a later version is told from other content (leaders.md 7.3)', async (t) => {
  const changed = (from, to) => Buffer.from(Buffer.from(SAMPLE).toString().replaceAll(from, to))
  t.equal(decodeVote(changed('"version":1', '"version":2')), 'later')
  t.equal(decodeVote(changed('"term":41', '"term":-1')), 'damaged')
  t.equal(decodeVote(changed('"vote"', '"note"')), 'damaged')
})

t.test('each role has its own files on each system (leaders.md 7.1)', async (t) => {
  t.same(voteFilesOf('a/B_ä'), ['role-a_2f_42_5f_c3_a4.1.vote', 'role-a_2f_42_5f_c3_a4.2.vote'])
})

const standing = { ...config, votes: true, contends: false, leads: 0 }
const member = (name, more = {}) => ({ name, uuid: name, ...standing, ...more })

t.test('only a whole standing is read (leaders.md 6.1)', async (t) => {
  t.same(readMemberStatus({ ...standing, later: 1 }), standing)
  for (const change of [{ voters: 'a' }, { voters: [1] }, { leaseMs: '1' }, { leads: 0.5 }]) {
    t.equal(readMemberStatus({ ...standing, ...change }), undefined)
  }
  t.equal(readMemberStatus(null), undefined)
})

t.test('the leader has the highest term, then the lowest uuid (leaders.md 6.4)', async (t) => {
  const members = [member('a', { leads: 1 }), member('c', { leads: 2 }), member('b', { leads: 2 })]
  t.equal(leaderAmong(members).name, 'b')
  t.equal(leaderAmong(members.reverse()).name, 'b')
  t.equal(leaderAmong([member('a')]), undefined)
})

t.test('a census finds missing and doubled voters, and strangers (leaders.md 6.2)', async (t) => {
  const stranger = member('bc', { leaseMs: 9_000 })
  const members = [stranger, member('a'), member('a'), member('bc', { votes: false })]
  t.same(takeCensus(config, members), { missing: ['bc'], doubled: ['a'], mismatched: [stranger] })
  t.match(commonConfig(members), config)
})

t.test('a number that leaves no room is no term (leaders.md 2.1, 6.1, 7.2)', async (t) => {
  const term = Number.MAX_SAFE_INTEGER - 1
  for (const message of [
    { type: 'state', term, waitMs: 0 },
    { type: 'lead', claim: { id: 1, term } },
  ]) {
    t.throws(() => decodeLeaderMessage(encodeLeaderMessage(config, message)), /too high/)
  }
  t.equal(decodeVote(encodeVote({ ...VOTE, claim: { id: 1, term } })), 'damaged')
  t.equal(termIn({ ...standing, leads: term, term }), 0)
})

t.test('fences and leaders with voters name terms (leaders.md 6.6)', async (t) => {
  const values = [{ term: 4 }, { ...standing, leads: 5 }, { ...standing, voters: [], leads: 6 }]
  t.same(values.map(termIn), [4, 5, 0])
  const constraintTracker = new ConstraintTracker(config)
  for (const term of [5, 4]) constraintTracker.handleTerm(term)
  t.equal(constraintTracker.constraintsAt(0).term, 5)
})

t.test('only its own voter raises a node to a term out of reach (leaders.md 6.6)', async (t) => {
  const constraintTracker = new ConstraintTracker(config)
  constraintTracker.handleTerm(2 ** 32 + 1)
  t.equal(constraintTracker.constraintsAt(0).term, 0)
  constraintTracker.handleOwnTerm(2 ** 40)
  constraintTracker.handleTerm(2 ** 40 + 2 ** 32)
  t.equal(constraintTracker.constraintsAt(0).term, 2 ** 40 + 2 ** 32)
})

t.test('most of the voters that have a term vouch for a huge one (leaders.md 6.8)', async (t) => {
  const three = { ...config, voters: ['a', 'b', 'c'] }
  const far = 2 ** 40
  const vouched = (terms, names = 'abc') =>
    vouchedTerm(
      three,
      terms.map((term, at) => member(names[at], { ...three, votes: true, term })),
    )
  t.same([vouched([5, far, far]), vouched([0, far])], [far, far])
  t.same([vouched([5, 5, far]), vouched([5, far])], [5, 5])
  t.same([vouched([far]), vouched([0, 0]), vouched([0, 9e15])], [0, 0, 0])
  t.same([vouched([0, far], 'ax'), vouched([0, far, far], 'abb')], [0, 0])
})

t.test('a rival bars until a fifth of its lease after its term (leaders.md 6.3)', async (t) => {
  const constraintTracker = new ConstraintTracker(config)
  constraintTracker.handleMembers([member('x', { leaseMs: 10_000, leads: 1 })], 0)
  t.match(constraintTracker.constraintsAt(50_000), { isBarred: true, hasRival: true })
  for (const now of [50_000, 51_000]) constraintTracker.handleMembers([], now)
  t.match(constraintTracker.constraintsAt(51_999), { isBarred: true, hasRival: false })
  t.notOk(constraintTracker.constraintsAt(52_000).isBarred)
})

t.test('only a higher configuration that can elect a leader bars (leaders.md 6.3)', async (t) => {
  const isBarredBy = (names, more, own = config) => {
    const constraintTracker = new ConstraintTracker(own)
    const members = names.map((name) => member(name, { contends: true, ...more }))
    constraintTracker.handleMembers(members, 0)
    return constraintTracker.constraintsAt(0).isBarred
  }
  const longer = { voters: ['x', 'y', 'z'] }
  t.ok(isBarredBy(['x', 'y'], longer))
  t.ok(isBarredBy(['a', 'b'], { voters: ['a', 'b'] }))
  t.ok(isBarredBy(['a', 'bc'], { leaseMs: 6_000 }))
  t.notOk(isBarredBy(['x'], longer))
  t.notOk(isBarredBy(['x', 'y'], { ...longer, contends: false }))
  t.notOk(isBarredBy(['x'], { voters: ['x'] }))
  t.notOk(isBarredBy(['x'], { voters: [], leads: 1 }, { voters: [], leaseMs: 1_000 }))
})
