/** The timers of the system host keep delays that are too long for setTimeout(). */

import { performance } from 'node:perf_hooks'
import timers from 'node:timers'
import t from 'tap'

const DAY_MS = 86_400_000

t.test('a timer of 60 days fires on day 60, and stays weak until then', async (t) => {
  let now = 0
  const waits: { callback: () => void; ms: number; isWeak?: true }[] = []
  const setTimeout = (callback: () => void, ms: number) => {
    const wait = { callback, ms, unref: () => Object.assign(wait, { isWeak: true }) }
    waits.push(wait)
    return wait
  }

  // The module keeps the functions that it finds when it is loaded.
  const fakes = [
    t.intercept(timers, 'setTimeout', { value: setTimeout }),
    t.intercept(performance, 'now', { value: () => now, configurable: true }),
  ]
  const { systemTimers } = await import('../../../../src/host/system/timers.ts?long')
  for (const fake of fakes) fake.restore()
  waits.length = 0

  const days: number[] = []
  const timer = systemTimers.timer(() => days.push(now / DAY_MS))
  timer.unref()
  timer.set(60 * DAY_MS)
  for (const { callback, ms } of waits) {
    now += ms
    callback()
  }

  t.same(days, [60])
  t.ok(waits.every(({ ms, isWeak }) => ms < 2 ** 31 && isWeak))
})
