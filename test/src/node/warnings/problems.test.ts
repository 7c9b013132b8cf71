/** The list of problems of a node. */

import t from 'tap'
import { LOSS_MS, Problems } from '../../../../src/node/warnings/problems.ts'
import { wholeList } from '../../../support/list-patterns.ts'

function create() {
  const time = { now: 0 }
  const problems = new Problems(() => time.now)
  const events = () =>
    problems.takeEvents().map(({ problem, isOver }) => `${problem.text}${isOver ? ' over' : ''}`)
  return { time, problems, events, texts: () => problems.list().map(({ text }) => text) }
}

t.test('a problem begins, changes and ends, and keeps its age meanwhile', async (t) => {
  const { time, problems, events } = create()
  problems.raise(t, 'probe', 'no answer', { subject: 'i2c' })
  t.strictSame(events(), ['no answer'])

  time.now = 700
  problems.raise(t, 'probe', 'no answer', { subject: 'i2c' })
  t.strictSame(events(), [])

  const end = problems.raise(t, 'probe', 'unplugged', { subject: 'i2c' })
  t.strictSame(problems.list(), [
    {
      code: 'probe',
      subject: 'i2c',
      text: 'unplugged',
      severity: 'problem',
      ageMs: 700,
      count: null,
    },
  ])
  t.strictSame(events(), ['unplugged'])

  end()
  t.strictSame(events(), ['unplugged over'])

  problems.raise(t, 'probe', 'again', { subject: 'i2c' })
  end()
  t.strictSame(events(), ['again'], 'an old function ends no new problem')
})

t.test('a problem that ends by itself in time is never seen', async (t) => {
  const { time, problems, events, texts } = create()
  problems.raise(t, 'a', 'brief', { afterMs: 1_000 })()
  problems.raise(t, 'b', 'lasting', { afterMs: 1_000, lastsMs: 3_000 })
  t.strictSame([events(), texts(), problems.pollTimeout()], [[], [], 1_000])
  time.now = 1_000
  t.strictSame([events(), problems.pollTimeout()], [['lasting'], 3_000])
  time.now = 3_000
  t.strictSame(
    [texts(), events(), problems.pollTimeout()],
    [[], ['lasting over'], Number.POSITIVE_INFINITY],
  )
})

t.test('an owner clears only its own problems, and the worst come first', async (t) => {
  const { time, problems, texts } = create()
  const other = {}
  problems.raise(other, 'a', 'mild', { severity: 'warning' })
  problems.raise(other, 'b', 'old')
  time.now = 1
  problems.raise(t, 'b', 'new')
  t.strictSame(texts(), ['old', 'new', 'mild'])
  problems.clear(other)
  t.strictSame(texts(), ['new'])
})

t.test('a loss adds up, and lasts for a day after the last one', async (t) => {
  const { time, problems, texts } = create()
  const lose = (count: number) => problems.lose('gap', count, (sum) => `${sum} lost`, {})
  lose(100)
  time.now = 5_000
  lose(47)
  time.now = LOSS_MS
  t.has(problems.list(), wholeList([{ text: '147 lost', count: 147, ageMs: LOSS_MS - 5_000 }]))
  time.now = LOSS_MS + 5_000
  t.strictSame(texts(), [])
  lose(1)
  t.strictSame(texts(), ['1 lost'])
})

t.test(
  'a flood of one kind hides no other kind, and each of its problems has its own end',
  async (t) => {
    const { problems, texts } = create()
    const ends = Array.from({ length: 200 }, (_, n) =>
      problems.raise(t, 'a', `${n}`, { subject: `${n}` }),
    )
    problems.raise(t, 'b', 'other')
    t.equal(texts().indexOf('other'), 16)
    for (const end of ends.slice(0, 199)) end()
    t.strictSame(texts(), ['199', 'other'])
  },
)

t.test('problems that find no room are a problem for a day, as bad as the worst', async (t) => {
  const { time, problems } = create()
  for (let n = 0; n < 1_100; n++)
    problems.raise(t, 'a', 'low', { subject: `${n}`, severity: 'warning' })
  problems.raise(t, 'a', 'empty')
  problems.clear(t)
  t.has(
    problems.list(),
    wholeList([
      { code: 'problems-omitted', severity: 'problem' },
      { code: 'problems-omitted', severity: 'warning' },
    ]),
  )
  time.now = LOSS_MS
  t.strictSame(problems.list(), [])
})

t.test('a second report can shorten the wait of the first', async (t) => {
  const { problems, texts } = create()
  problems.raise(t, 'door', 'open', { afterMs: 600_000 })
  problems.raise(t, 'door', 'open, and it freezes')
  t.strictSame(texts(), ['open, and it freezes'])
})
