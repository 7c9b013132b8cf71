/** A voter, with scripted contenders. */

import t from 'tap'
import { Voter } from '../../../protocol/leaders/voter.ts'

const [ADA, BOB, CAROL] = [1, 2, 3].map((term) => ({ id: 10 * term, term }))

/** A voter that has started at -5,000, so that it is free from 0 on. `hear()` returns its answer. */
function createVoter(saved = { claim: { id: 0, term: 0 }, leaseMs: 5_000 }) {
  const voter = new Voter(5_000, saved, -5_000)
  const hear = (now, type, claim = undefined) => {
    voter.handleMessage('peer', { type, claim, round: 1 }, now)
    let effect = voter.pollEffect()
    if (effect?.type === 'save') {
      voter.handleSaved()
      effect = voter.pollEffect()
    }
    return type === 'probe' ? effect.message : effect?.message.type
  }
  return { voter, hear }
}

t.test('a probe gets the term and the wait, and no promise (leaders.md 3.1)', async (t) => {
  const { hear } = createVoter()
  t.same(hear(0, 'probe'), { type: 'state', term: 0, waitMs: 0 })
  t.equal(hear(0, 'ask', BOB), 'grant')
  t.same(hear(1_000, 'probe'), { type: 'state', term: 2, waitMs: 4_000 })
})

t.test('a promise lasts a lease from the last request (leaders.md 3.2, 3.4)', async (t) => {
  const { hear } = createVoter()
  hear(0, 'ask', ADA)
  t.equal(hear(4_999, 'ask', BOB), 'refuse')
  t.equal(hear(4_999, 'renew', BOB), undefined)
  t.equal(hear(4_999, 'renew', ADA), 'grant')
  t.equal(hear(9_998, 'ask', BOB), 'refuse')
  t.equal(hear(9_999, 'ask', BOB), 'grant')
})

t.test('a used term is refused, also after a restart (leaders.md 3.2)', async (t) => {
  const { hear } = createVoter({ claim: ADA, leaseMs: 5_000 })
  t.equal(hear(0, 'ask', { id: 99, term: 1 }), 'refuse')
  t.equal(hear(0, 'ask', BOB), 'grant')
  t.equal(hear(9_000, 'ask', { id: 99, term: 2 }), 'refuse')
})

t.test('a vote is granted only when it is saved, one at a time (leaders.md 3.3)', async (t) => {
  const { voter, hear } = createVoter()
  voter.handleMessage('ada', { type: 'ask', claim: ADA }, 0)
  t.same(voter.pollEffect(), { type: 'save', vote: { claim: ADA, leaseMs: 5_000 } })
  t.equal(voter.pollEffect(), undefined)
  t.equal(hear(9_000, 'ask', BOB), 'refuse')
  voter.handleSaved()
  t.match(voter.pollEffect(), { to: 'ada', message: { type: 'grant', claim: ADA, round: 0 } })
  voter.handleSaved()
  t.equal(voter.pollEffect(), undefined)
})

t.test('a leader is renewed after a failed rival, not a later one (leaders.md 3.4)', async (t) => {
  const { hear } = createVoter()
  hear(0, 'ask', BOB)
  hear(1, 'release', BOB)
  t.equal(hear(2, 'renew', ADA), 'grant')
  t.equal(hear(6_000, 'renew', CAROL), 'grant')
  t.equal(hear(12_000, 'renew', ADA), undefined)
})

t.test('only the claim that has the promise can release it (leaders.md 3.5)', async (t) => {
  const { hear } = createVoter()
  hear(0, 'ask', ADA)
  hear(1, 'release', { ...ADA, id: 99 })
  t.equal(hear(2, 'ask', BOB), 'refuse')
  hear(3, 'release', ADA)
  t.equal(hear(4, 'ask', BOB), 'grant')
})

t.test('after a start it backs only its saved claim for a lease (leaders.md 3.6)', async (t) => {
  const { hear } = createVoter({ claim: ADA, leaseMs: 5_000 })
  t.equal(hear(-2, 'ask', BOB), 'refuse')
  t.equal(hear(-2, 'renew', BOB), undefined)
  t.equal(hear(-2, 'renew', ADA), 'grant')
  hear(-1, 'release', ADA)
  t.equal(hear(-1, 'ask', BOB), 'refuse', 'it may have renewed another claim before the start')
  t.equal(hear(0, 'ask', BOB), 'grant')
})

t.test('after a start it waits for a longer lease from before (leaders.md 3.6)', async (t) => {
  const { hear } = createVoter({ claim: ADA, leaseMs: 60_000 })
  t.equal(hear(54_999, 'ask', BOB), 'refuse')
  t.equal(hear(55_000, 'ask', BOB), 'grant')
})
