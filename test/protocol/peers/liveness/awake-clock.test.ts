/** The clock that stops while a node sleeps. */

import t from 'tap'
import { AwakeClock } from '../../../../protocol/peers/liveness/awake-clock.ts'

t.test('a node that is more than a second late has slept (harmony.md 4.7)', async (t) => {
  const clock = new AwakeClock()
  t.notOk(clock.advance(2_000, 1_000))
  t.equal(clock.now, 2_000)
  t.equal(clock.peek(63_000, 3_000), 3_000)
  t.equal(clock.toCaller(4_000), 4_000, 'a look changes nothing')
  t.ok(clock.advance(63_000, 3_000))
  t.equal(clock.now, 3_000)
  t.equal(clock.toCaller(4_000), 64_000)
})

t.test('a timer that fires on time finds its instant reached', async (t) => {
  const clock = new AwakeClock()
  clock.advance(1e9 + 0.1, 0.3)
  const instants = Array.from({ length: 100 }, (_, index) => index + index / 7)
  t.ok(instants.every((at) => clock.peek(clock.toCaller(at), at) >= at))
})
