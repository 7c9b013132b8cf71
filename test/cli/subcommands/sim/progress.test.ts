import t from 'tap'
import { SimProgress } from '../../../../cli/subcommands/sim/progress.ts'

t.test('without a terminal, progress is a line now and then', async (t) => {
  const lines = []
  let second = 0
  const progress = new SimProgress(
    { write: (text) => lines.push({ second, text }) },
    { hasBar: false },
  )
  for (; second <= 3_600; second++)
    progress.show(1_000 * second, 0.5, ['7 of 14 seeds', '1 failed'])
  t.same(lines[0], { second: 30, text: '50 %  7 of 14 seeds  1 failed\n' })
  t.ok(lines.length < 25, 'an hour has few lines')
  t.ok(lines.every((line, index) => line.second - (lines[index - 1]?.second ?? 0) <= 300))
})
