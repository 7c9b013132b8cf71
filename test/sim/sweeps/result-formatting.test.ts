import t from 'tap'
import { storyOf } from '../../../sim/sweeps/result-formatting.ts'

const failedBy = (text) => ({
  verdict: 'failed',
  seed: 4,
  checks: ['kept'],
  failure: { check: 'kept', at: 0, text },
  plan: { schedule: [] },
})

t.test('the whole story of a shrunk failure is about the smaller run', async (t) => {
  const shrunk = { verdict: failedBy('job 2 is lost'), faultsBefore: 0 }
  t.same(storyOf({ type: 'ended', verdict: failedBy('job 1 is lost'), shrunk }), [
    'FAILED  seed 4: job 2 is lost',
    '  no fault had happened',
    '  at 0.0 s job 2 is lost',
  ])
})

t.test('the story of a failure names the problems that were open', async (t) => {
  const verdict = failedBy('job 1 is lost')
  verdict.failure.problems = [{ name: 'till-1', code: 'dry', text: 'no water' }]
  t.equal(storyOf({ type: 'ended', verdict }).at(-1), '  till-1 had the problem dry: no water')
})
