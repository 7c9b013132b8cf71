import t from 'tap'
import { DuplicateDetector } from '../../../src/log-store/duplicate-records.ts'
import { gapLine, recordLine } from '../../support/log-lines.ts'

t.test('a line is a repeat the second time, and a late record is none', async (t) => {
  const repeats = new DuplicateDetector()
  const lines = [recordLine(1), gapLine(2, 1), recordLine(2), recordLine(1, { level: 'error' })]
  t.notOk(lines.some((line) => repeats.isRepeat(line)))
  t.ok(lines.every((line) => repeats.isRepeat(line)))
})

t.test('a record counts once, and as lost only if it has never arrived', async (t) => {
  const repeats = new DuplicateDetector()
  const first = [recordLine(1), gapLine(2, 2), recordLine(4)]
  const again = [gapLine(1, 2), recordLine(3), recordLine(4)]
  for (const line of [...first, ...again]) repeats.isRepeat(line)
  t.same(repeats.countsOf(recordLine(1).node.uuid), { records: 3, lost: 1 })
})

t.test('short runs do not push out a quiet node that is still there', async (t) => {
  const quiet = recordLine(1)
  const job = { ...quiet.node, uuid: 'f'.repeat(32) }
  const repeats = new DuplicateDetector(() => [quiet.node, job])
  repeats.isRepeat(quiet)
  for (let epoch = 1; epoch <= 10_000; epoch++)
    repeats.isRepeat({ ...recordLine(1, { epoch }), node: job })

  t.ok(new DuplicateDetector(() => [], repeats.tracks).isRepeat(quiet))
})
