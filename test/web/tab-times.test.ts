/** The clock of the server as a tab knows it, and the ages of values on it. */

import t from 'tap'
import { PeerBook } from '../../web/client/peer-table.ts'
import { ServerClock } from '../../web/client/server-clock.ts'

function start() {
  const tab = { now: 0 }
  return { tab, clock: new ServerClock(() => tab.now) }
}

t.test('a time that a pause of the link has delayed does not set the clock back', async (t) => {
  const { tab, clock } = start()
  clock.sample(50_000)
  tab.now = 4_500
  clock.sample(50_200)
  t.equal(Math.round(clock.now() / 10), 5_450)
})

t.test('the clock catches up after the tab has slept, and follows a slower server', async (t) => {
  const { tab, clock } = start()
  clock.sample(0)
  clock.sample(3_600_000)
  t.equal(clock.now(), 3_600_000)
  for (; tab.now < 1e7; tab.now += 1_000) clock.sample(3_600_000 + 0.9999 * tab.now)
  t.ok(Math.abs(clock.now() - 3_600_000 - 0.9999 * tab.now) < 2)
})

t.test('the age of a value includes the time that its line was on the way', async (t) => {
  let now = 21_000
  const book = new PeerBook(() => now)
  book.read({ event: 'enter', uuid: 'a' })
  const line = { event: 'value', uuid: 'a', key: 'level', value: 1, ageMs: 0, setAt: 1_000 }
  t.equal(book.read(line).ageMs, 20_000)
  now += 4_000
  t.equal(book.values()[0].ageMs, 24_000)
})
