/** What several nodes report about one cause. */

import t from 'tap'
import { describeNoticers, sharedCausesOf } from '../../../protocol/status/shared-causes.ts'

const report = (code, subject, text = 'is wrong', severity = 'warning') => ({
  code,
  subject,
  text,
  severity,
})

t.test('a fault of another node is one cause, with its worst report and all who noticed', (t) => {
  const worst = report('no-majority', 'pump', 'has 1 of 3 votes', 'problem')
  const causes = sharedCausesOf([
    { name: 'shed', problems: [report('no-majority', 'pump'), report('feed-gap', 'pump')] },
    { name: 'door', problems: [worst, report('outsider', '')] },
    { name: 'roof', problems: [report('no-majority', 'pump', 'has 2 of 5 votes', 'problem')] },
  ])
  t.same(causes, [{ problem: worst, noticedBy: ['door', 'roof', 'shed'] }])
  t.end()
})

t.test('each forbidden act of a device is a cause of its own', (t) => {
  const problems = ['may not join a', 'may not join b'].map((text) =>
    report('forbidden', 'guest', text),
  )
  t.equal(sharedCausesOf([{ name: 'door', problems }]).length, 2)
  t.end()
})

t.test('five of those who noticed are named, and the others are counted', (t) => {
  t.equal(describeNoticers({ noticedBy: [...'ab'] }), 'noticed by a, b')
  t.equal(describeNoticers({ noticedBy: [...'abcdefg'] }), 'noticed by a, b, c, d, e and 2 more')
  t.end()
})
