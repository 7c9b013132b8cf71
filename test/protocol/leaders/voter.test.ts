/** A voter, with scripted contenders. */

import t from 'tap'
import { TERM_STEP_MAX } from '../../../protocol/leaders/leaders.ts'
import { Voter } from '../../../protocol/leaders/voter.ts'
import { wholeList } from '../../support/list-patterns.ts'

const [ADA, BOB, CAROL] = [1, 2, 3].map((term) => ({ id: 10 * term, term }))

/**
 * A voter that has started at -5,000, so that it is free from 0 on. `hear()` returns its answer.
 */
function createVoter(saved = { claim: { id: 0, term: 0 }, leaseMs: 5_000 }) {
  const voter = new Voter(5_000, saved, -5_000)
  const hear = (now, type, claim = undefined) => {
    voter.handleMessage('peer', type === 'probe' ? { type } : { type, claim, round: 1 }, now)
    const sent = []
    for (let next = voter.pollEffect(); next; next = voter.pollEffect()) {
      if (next.type === 'save') voter.handleSaved()
      else sent.push(next)
    }
    const [effect] = sent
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
  t.equal(hear(9_000, 'probe').waitMs, 1_000)
  voter.handleSaved()
  t.match(voter.pollEffect(), { to: 'ada', message: { type: 'grant', claim: ADA, round: 0 } })
  voter.handleSaved()
  t.equal(voter.pollEffect(), undefined)
})

t.test(
  'a term below one that any node knows gets nothing (leaders.md 3.1, 3.2, 3.4)',
  async (t) => {
    const { voter, hear } = createVoter()
    voter.handleTerm(2)
    t.same([voter.term, hear(0, 'probe').term], [2, 2])
    t.same([hear(0, 'ask', ADA), hear(0, 'renew', ADA)], ['refuse', undefined])
    t.equal(hear(0, 'ask', BOB), 'grant')
  },
)

t.test('a voter that has missed the election saves the term once (leaders.md 3.7)', async (t) => {
  const { voter } = createVoter()
  const renew = () => {
    voter.handleMessage('carol', { type: 'renew', claim: CAROL, round: 7 }, 0)
    return [voter.pollEffect(), voter.pollEffect()]
  }
  t.match(renew(), wholeList([{ message: { round: 7 } }, { type: 'save', vote: { claim: CAROL } }]))
  voter.handleSaved()
  t.match(voter.pollEffect(), { message: { type: 'grant', round: 0 } })
  t.equal(renew()[1], undefined)
})

t.test('a request far above all known terms changes nothing (leaders.md 3.8)', async (t) => {
  const { voter, hear } = createVoter()
  const far = { id: 1, term: TERM_STEP_MAX + 1 }
  t.same([hear(0, 'ask', far), hear(0, 'renew', far)], [undefined, undefined])
  t.same(hear(0, 'probe'), { type: 'state', term: 0, waitMs: 0 })
  voter.handleTerm(TERM_STEP_MAX)
  t.equal(hear(0, 'ask', far), 'grant')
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
  const { voter, hear } = createVoter({ claim: ADA, leaseMs: 60_000 })
  t.equal(voter.waitEndsAt, 55_000)
  t.equal(hear(54_999, 'ask', BOB), 'refuse')
  t.equal(hear(55_000, 'ask', BOB), 'grant')
})
