/** Programs that never wait. Each takes a moment to reach its limit. */

import t from 'tap'
import { playProgram } from '../../support/scenarios.ts'

t.test('a program that lets no virtual time pass is told so', async (t) => {
  const again = (later) => later(() => again(later))
  const wait = () => {
    for (const endAt = Date.now() + 1; Date.now() < endAt; );
  }
  for (const main of [() => again(setImmediate), () => again(process.nextTick), wait]) {
    await t.rejects(playProgram(main), { name: 'UsageError', message: /^ada .* again and again/ })
  }
})
