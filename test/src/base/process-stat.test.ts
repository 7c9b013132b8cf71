import t from 'tap'
import { parseProcessStat } from '../../../src/base/process-stat.ts'

t.test('the fields of a process are found behind any name', async (t) => {
  const text = '42 (a) Z 1\n(b) S 7 8 9 0 -1 4194304 85 0 0 0 1 2 0 0 20 0 11 0 12345 5574656 224\n'
  t.strictSame(parseProcessStat(text), {
    state: 'S',
    parent: 7,
    group: 8,
    session: 9,
    threadCount: 11,
    startTicks: 12_345,
  })
  t.equal(parseProcessStat(''), undefined)
})
