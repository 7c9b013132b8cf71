/** A user goes on while a setting is being saved. */

import t from 'tap'
import { KeyChanges } from '../../web/page/operations/map-changes.ts'

t.test('a second key is saved while the first waits, whose failure stays in view', async (t) => {
  const changes = new KeyChanges(() => {})
  let fail: (error: Error) => void
  changes.start(
    'minutes',
    50,
    () =>
      new Promise((_, reject) => {
        fail = reject
      }),
  )
  changes.start('level', 'easy', async () => ({ kind: 'done', text: '' }))
  await changes.get('level').ended
  t.same(
    changes.all.map(({ outcome }) => outcome.kind),
    ['waiting', 'done'],
  )

  fail(new Error('no holder'))
  await changes.get('minutes').ended
  changes.dismiss(changes.get('level'))
  t.same(
    changes.all.map(({ outcome }) => outcome.text),
    ['Not saved: no holder'],
  )
})

t.test('the values of one key are saved in order, and a double tap only once', async (t) => {
  const changes = new KeyChanges(() => {})
  const saved = []
  for (const value of [50, 50, 55]) {
    changes.start('minutes', value, async () => {
      saved.push(value)
      return { kind: 'done', text: '' }
    })
  }
  await changes.get('minutes').ended
  t.same(saved, [50, 55])
})

t.test('a refusal that comes after the user has left the form is reported', async (t) => {
  const changes = new KeyChanges(() => {})
  changes.start('pin', 1, async () => ({ kind: 'doubt', text: 'already seen' }))
  await changes.get('pin').ended
  changes.start('level', 'easy', async () => ({ kind: 'done', text: 'saved' }))
  changes.start('minutes', 450, async () => ({ kind: 'doubt', text: 'too long' }))
  const reports = []
  changes.leave((...report) => reports.push(report))
  await changes.get('minutes').ended
  t.same(reports, [['minutes', 'too long']])
})
