import t from 'tap'
import { ClockOffset } from '../../../protocol/log/clock-offset.ts'

t.test('the lowest sample counts for its minute and the next one', async (t) => {
  const startAt = 1_000_000
  const offset = new ClockOffset(startAt)
  offset.sample(5, startAt)
  const estimates = [1, 59_999, 60_000, 119_999, 120_000].map((ms) => {
    offset.sample(9, startAt + ms)
    return offset.ms
  })
  t.same(estimates, [5, 5, 5, 5, 9])
})
