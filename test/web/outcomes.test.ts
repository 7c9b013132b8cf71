/** Where the page shows the outcome of an action, and when that stops reading as a fault. */

import t from 'tap'
import { isOver, Outcomes, SERVER } from '../../web/page/outcomes.ts'

t.test('an outcome without a place stays in its view, and a failure in all', async (t) => {
  const page = { view: 'operate', change() {} }
  const outcomes = new Outcomes(page)
  const leave = outcomes.place('retry')
  outcomes.set('retry', 'picks', { text: 'Retried 8 jobs.' })
  outcomes.set('tap', 'light', { text: 'pi-2 did not answer.', hasFailed: true })
  t.strictSame(outcomes.unplaced(), ['tap'])

  leave()
  t.strictSame(outcomes.unplaced(), ['retry', 'tap'])
  page.view = 'log'
  t.strictSame(outcomes.unplaced(), ['tap'])
  outcomes.dismiss('tap')
  t.strictSame(outcomes.unplaced(), [])
})

t.test('a failure is over once the node or the server that was absent answers', async (t) => {
  const isOverAfter = (ageMs, absent, condition, isConnected = true) =>
    isOver(
      { absent, at: Date.now() - ageMs },
      { isConnected, viewModel: { nodes: [{ name: 'lamp', condition }] } },
    )
  t.ok(isOverAfter(60_000, 'lamp', 'here'))
  t.ok(isOverAfter(60_000, SERVER, 'gone'))
  t.notOk(isOverAfter(0, 'lamp', 'here'), 'its absence may not have been noticed yet')
  t.notOk(isOverAfter(60_000, 'lamp', 'evasive'))
  t.notOk(isOverAfter(60_000, 'lamp', 'here', false))
  t.notOk(isOverAfter(60_000, undefined, 'here'), 'a refusal stays a failure')
})
