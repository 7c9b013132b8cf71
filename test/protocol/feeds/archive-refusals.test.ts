/** The runs of entries that a logger has refused. */

import t from 'tap'
import { readRunLine, refusedGaps } from '../../../protocol/feeds/archive-refusals.ts'

function runOf(epoch: string, first: number, last = first) {
  return { writer: 'bed', epoch, first, last, firstAt: 10 * first, lastAt: 10 * last }
}

t.test('a run that was saved later is no gap', async (t) => {
  const outline = { files: [{ stretches: [runOf('a', 1, 3)] }] }
  t.same(refusedGaps(outline, [runOf('a', 2, 3)], []), [])
})

t.test('a run is no second gap if the numbers show it', async (t) => {
  const outline = { files: [{ stretches: [{ writer: 'bed', last: 4 }] }] }
  const found = [{ writer: 'bed', since: 10, until: 50 }]
  const gaps = refusedGaps(outline, [runOf('a', 2, 3), runOf('b', 5)], found)
  t.same(gaps, [
    { cause: 'unsaved', isRefused: true, writer: 'bed', count: 1, since: 49, until: 51 },
  ])
})

t.test('a damaged line is no run', async (t) => {
  const run = runOf('a', 1)
  const lines = [run, { ...run, last: '1' }, null].map((one) => JSON.stringify(one))
  t.same(lines.map(readRunLine), [run, undefined, undefined])
})
