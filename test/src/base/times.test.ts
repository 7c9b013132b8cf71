/** Dates in a time zone. */

import t from 'tap'
import { parseDate } from '../../../src/base/times.ts'

t.test('a skipped time moves forward, and a repeated one is the first', async (t) => {
  for (const [text, zone, expected] of [
    ['2026-09-06', 'America/Santiago', '2026-09-06T01:00-03:00'],
    ['2026-03-29T02:30', 'Europe/Berlin', '2026-03-29T03:30+02:00'],
    ['2026-10-25T02:30', 'Europe/Berlin', '2026-10-25T02:30+02:00'],
    ['2026-10-25T03:00', 'Europe/Berlin', '2026-10-25T03:00+01:00'],
    ['2026-11-01', 'America/Havana', '2026-11-01T00:00-04:00'],
  ])
    t.equal(parseDate(text, zone), Date.parse(expected), `${text} in ${zone}`)
})
