/** Virtual time: the order in which things happen. */

import t from 'tap'
import { ClockTimer, VirtualClock } from '../../../sim/world/clock.ts'
import { Random } from '../../../sim/world/random.ts'

function runAll(clock: VirtualClock): void {
  while (clock.nextUs !== Number.POSITIVE_INFINITY) clock.step()
}

t.test('entries run in the order of their times, then in the order of scheduling', async (t) => {
  const clock = new VirtualClock()
  const random = new Random(1)
  const wanted: { readonly at: number; readonly order: number }[] = []
  const happened: { readonly at: number; readonly order: number }[] = []
  for (let order = 0; order < 3_000; order++) {
    const item = { at: random.below(100), order }
    wanted.push(item)
    clock.after(item.at, () => {
      happened.push({ at: clock.nowUs, order })
    })
  }
  runAll(clock)
  t.same(
    happened,
    wanted.sort((one, other) => one.at - other.at || one.order - other.order),
  )
})

t.test('a rescheduled entry runs once, at its last time', async (t) => {
  const clock = new VirtualClock()
  const heard: string[] = []
  const tell = (name: string) => new ClockTimer(() => heard.push(`${name} ${clock.nowUs}`))
  const later = tell('later')
  const sooner = tell('sooner')
  const never = tell('never')
  const both = tell('both')
  for (const timer of [later, sooner, never, both]) clock.set(timer, 50)
  clock.set(later, 80)
  clock.set(sooner, 20)
  clock.set(never, Number.POSITIVE_INFINITY)
  clock.set(both, 10)
  clock.set(both, 50)
  runAll(clock)
  t.same(heard, ['sooner 20', 'both 50', 'later 80'])
  clock.set(never, 100)
  clock.set(never, 10)
  runAll(clock)
  t.equal(heard.at(-1), 'never 80', 'an instant that has passed is now')
})

t.test('deferred functions run after everything else of the same time', async (t) => {
  const clock = new VirtualClock()
  const heard: string[] = []
  clock.after(5, () => {
    clock.defer(() => heard.push('deferred'))
    clock.after(0, () => heard.push('at once'))
  })
  clock.after(5, () => heard.push('also at 5'))
  clock.after(6, () => heard.push('at 6'))
  runAll(clock)
  t.same(heard, ['also at 5', 'at once', 'deferred', 'at 6'])
})
