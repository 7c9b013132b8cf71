/** Contenders, with scripted voters and rivals. Each random pause takes 150 ms. */

import t from 'tap'
import { TERM_MAX } from '../../../protocol/leaders/leaders.ts'
import { MajorityContender } from '../../../protocol/leaders/majority-contender.ts'
import { VoterlessContender } from '../../../protocol/leaders/voterless-contender.ts'
import { wholeList } from '../../support/list-patterns.ts'

/** `at()` and `hear()` return what the machine has sent. */
function script(machine) {
  const sent = () => {
    const effect = machine.pollEffect()
    return effect === undefined ? [] : [{ to: effect.to, ...effect.message }, ...sent()]
  }
  const at = (now) => {
    machine.handleTimeout(now)
    return sent()
  }
  const hear = (now, name, message) => {
    machine.handleMessage({ name, uuid: name }, message, now)
    return sent()
  }
  const resign = (now) => {
    machine.resign(now)
    return sent()
  }
  return { machine, at, hear, resign }
}

const state = (term, waitMs = 0) => ({ type: 'state', term, waitMs })
const constraints = (more) => ({ term: 0, isBarred: false, hasRival: false, ...more })

/** It has sent PROBE at 0. */
function probing() {
  const config = { voters: ['a', 'b', 'c'], leaseMs: 5_000 }
  const contender = script(new MajorityContender(config, () => 0.5, -150))
  contender.at(0)
  return contender
}

/** It has sent ASK at 0. */
function asking() {
  const contender = probing()
  contender.hear(0, 'a', state(0))
  const [{ claim }] = contender.hear(0, 'b', state(0))
  const grant = (now, round, names = 'ab') =>
    [...names].flatMap((name) => contender.hear(now, name, { type: 'grant', claim, round }))
  return { ...contender, claim, grant }
}

t.test('without a majority it only probes (leaders.md 4.1)', async (t) => {
  const { machine, at, hear } = probing()
  t.same(hear(1, 'a', state(3)), [])
  t.same(at(1_149), [])
  t.same(at(machine.pollTimeout()), [{ to: 'voters', type: 'probe' }])
  t.same(hear(1_200, 'b', state(3)), [], 'the answer of a is too old')
})

t.test('a free majority is asked for the term after its highest (leaders.md 4.2)', async (t) => {
  const { hear } = probing()
  hear(1, 'a', state(7))
  t.match(hear(1, 'b', state(3)), wholeList([{ to: 'voters', type: 'ask', claim: { term: 8 } }]))
  t.same(hear(1, 'c', state(3)), [])
})

t.test('it waits until a majority is free, or until a release (leaders.md 4.1)', async (t) => {
  const { machine, hear } = probing()
  hear(0, 'a', state(1, 0))
  hear(0, 'b', state(1, 4_000))
  t.equal(machine.pollTimeout(), 4_150)
  hear(1_000, 'other', { type: 'release', claim: { id: 1, term: 1 } })
  t.equal(machine.pollTimeout(), 1_150)
})

t.test('only named voters count, each once, for this claim (leaders.md 4.3)', async (t) => {
  const { machine, hear, claim, grant } = asking()
  grant(1, 0, 'aaxy')
  hear(1, 'b', { type: 'grant', claim: { ...claim, id: 1 }, round: 0 })
  grant(1, 5, 'b')
  t.equal(machine.lease, undefined)
  t.match(grant(1, 0, 'c'), wholeList([{ to: 'voters', type: 'renew', claim, round: 1 }]))
  t.same(machine.lease, { term: 1, endsAt: 4_000 })
})

t.test('a lease starts at the request, however late the answer is (leaders.md 4.4)', async (t) => {
  const { machine, at, grant } = asking()
  grant(2_000, 0)
  t.equal(machine.lease.endsAt, 4_000)
  t.match(at(3_000), wholeList([{ type: 'renew', round: 2 }]))
  grant(3_900, 1)
  t.equal(machine.lease.endsAt, 6_000)
  grant(3_950, 2, 'a')
  t.equal(machine.lease.endsAt, 6_000, 'one voter extends nothing')
})

t.test('grants that come after the lease win nothing (leaders.md 4.4, 4.6)', async (t) => {
  const { machine, at, claim, grant } = asking()
  grant(4_000, 0)
  t.equal(machine.lease, undefined)
  t.same(at(4_000), [{ to: 'all', type: 'release', claim }])
})

t.test('a lease never revives, and is released after the work (leaders.md 4.5, 4.7)', async (t) => {
  const { machine, at, resign, claim, grant } = asking()
  grant(0, 0)
  at(3_000)
  grant(4_000, 2)
  t.equal(machine.lease, undefined)
  t.same([at(9_000), machine.pollTimeout()], [[], Number.POSITIVE_INFINITY])
  t.same(resign(9_000), [{ to: 'all', type: 'release', claim }])
  t.match(at(9_150), wholeList([{ type: 'probe' }]))
})

t.test('it gives up when the voters that answer are too few (leaders.md 4.6)', async (t) => {
  const split = asking()
  const refusal = { type: 'refuse', claim: split.claim }
  t.match(split.hear(1, 'b', refusal), wholeList([{ type: 'release' }]))
  const open = asking()
  open.hear(1, 'c', state(0))
  t.same(open.hear(1, 'b', refusal), [])
})

t.test(
  'it renews while disks are slow, and leads when they are done (leaders.md 4.3)',
  async (t) => {
    const { machine, at, grant } = asking()
    for (let round = 1; round <= 6; round++) {
      t.match(at(round * 1_000), wholeList([{ type: 'renew', round }]))
      grant(round * 1_000, round)
    }
    grant(6_500, 0, 'a')
    t.equal(machine.lease, undefined)
    grant(6_500, 0, 'b')
    t.same(machine.lease, { term: 1, endsAt: 10_000 })
  },
)

t.test('each attempt waits twice as long for the disks (leaders.md 4.8)', async (t) => {
  const { machine, at, hear } = probing()
  const waits = []
  for (let now = 0, askedAt = 0; waits.length < 3; ) {
    for (const name of 'ab') if (hear(now, name, state(0)).length > 0) askedAt = now
    now = machine.pollTimeout()
    const [sent] = at(now)
    if (sent.type === 'release') waits.push(now - askedAt)
    if (sent.type === 'renew') for (const name of 'ab') hear(now, name, { ...sent, type: 'grant' })
  }
  t.same(waits, [10_000, 20_000, 40_000])
})

t.test('it asks for a term above those that other nodes know (leaders.md 4.2)', async (t) => {
  const { machine, hear } = probing()
  machine.handleConstraints(constraints({ term: 9 }))
  hear(1, 'a', state(7))
  t.match(hear(1, 'b', state(3)), wholeList([{ type: 'ask', claim: { term: 10 } }]))
})

t.test('a higher term or a bar ends an attempt (leaders.md 6.3, 6.7)', async (t) => {
  for (const change of [{ term: 2 }, { isBarred: true }]) {
    const { machine, at, grant } = asking()
    machine.handleConstraints(constraints(change))
    grant(1, 0)
    t.equal(machine.lease, undefined)
    t.match(at(1_000), wholeList([{ type: 'release' }]))
  }
})

t.test('a higher term or a rival ends a lease (leaders.md 6.5, 6.7)', async (t) => {
  for (const change of [{ term: 2 }, { hasRival: true }]) {
    const { machine, grant } = asking()
    grant(0, 0)
    machine.handleConstraints(constraints({ term: 1, isBarred: true }))
    t.ok(machine.lease)
    machine.handleConstraints(constraints(change))
    t.same([machine.lease, machine.hasWon], [undefined, true])
  }
})

function voterless() {
  const contender = script(
    new VoterlessContender({ voters: [], leaseMs: 5_000 }, () => 0.5, 0, 'm'),
  )
  const leadsAt = () => {
    for (;;) {
      const now = contender.machine.pollTimeout()
      if (contender.at(now).length > 0) return now
    }
  }
  return { ...contender, leadsAt }
}

const lead = (term) => ({ type: 'lead', claim: { id: 1, term } })

t.test('without voters it leads after a silent lease (leaders.md 5.1, 5.2)', async (t) => {
  const { machine, at, hear, leadsAt } = voterless()
  hear(500, 'z', lead(4))
  t.equal(leadsAt(), 5_650)
  t.same(machine.lease, { term: 5, endsAt: 9_650 })
  t.match(at(6_650), wholeList([{ to: 'all', type: 'lead', claim: { term: 5 } }]))
  t.same([at(10_650), machine.lease], [[], undefined])
})

t.test('without voters, the highest term can be held again (leaders.md 5.1)', async (t) => {
  const { machine, hear, leadsAt } = voterless()
  hear(0, 'z', lead(TERM_MAX))
  leadsAt()
  t.equal(machine.lease.term, TERM_MAX)
})

t.test('time in which it stood still is no silence (leaders.md 5.1)', async (t) => {
  const { at, leadsAt } = voterless()
  t.same(at(60_000), [])
  t.equal(leadsAt(), 65_150)
})

t.test('it gives way to a higher term, then to a lower uuid (leaders.md 5.3)', async (t) => {
  for (const [uuid, term, stays] of [
    ['z', 1, true],
    ['a', 0, true],
    ['a', 1, false],
    ['z', 2, false],
  ]) {
    const { machine, hear, resign, leadsAt } = voterless()
    hear(leadsAt(), uuid, lead(term))
    t.equal(machine.lease !== undefined, stays)
    t.equal(resign(5_200).length, stays ? 1 : 0, 'only a leader releases')
  }
})

t.test('only the release of its leader ends the wait (leaders.md 5.4)', async (t) => {
  const { machine, hear, leadsAt } = voterless()
  hear(0, 'z', lead(2))
  hear(1, 'y', { ...lead(1), type: 'release' })
  t.equal(machine.pollTimeout(), 1_000)
  hear(2, 'z', { ...lead(2), type: 'release' })
  t.equal(leadsAt(), 152)
})

t.test('a barred contender begins no term (leaders.md 6.3)', async (t) => {
  for (const { machine, at } of [probing(), voterless()]) {
    machine.handleConstraints(constraints({ isBarred: true }))
    for (let step = 0; step < 10; step++) t.same(at(machine.pollTimeout()), [])
  }
})

t.test('an answer far above the known term does not count (leaders.md 3.8)', async (t) => {
  const { hear } = probing()
  hear(1, 'a', state(7))
  t.same(hear(1, 'b', state(TERM_MAX - 1)), [])
  t.match(hear(1, 'c', state(3)), wholeList([{ type: 'ask', claim: { term: 8 } }]))
})

t.test('it asks for no term above the highest possible one (leaders.md 4.2)', async (t) => {
  const { machine, hear } = probing()
  machine.handleConstraints(constraints({ term: TERM_MAX }))
  t.same([...hear(1, 'a', state(7)), ...hear(1, 'b', state(7))], [])
})
