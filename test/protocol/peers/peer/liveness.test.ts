/** What the silence of a peer means. */

import t from 'tap'
import {
  classifySilence,
  Liveness,
  sweepIntervalMs,
} from '../../../../protocol/peers/peer/liveness.ts'

const TIMEOUTS = { evasiveTimeoutMs: 5_000, silentTimeoutMs: 10_000, expiredTimeoutMs: 30_000 }

t.test('a peer is pinged, then becomes evasive, silent and expired', async (t) => {
  for (const [ms, silence] of [
    [2_999, 'none'],
    [3_000, 'quiet'],
    [5_000, 'evasive'],
    [10_000, 'silent'],
    [30_000, 'expired'],
  ] as const) {
    t.equal(classifySilence(ms, TIMEOUTS), silence, `${ms} ms`)
  }
})

t.test('beacons keep a peer alive for half of the expired timeout', async (t) => {
  const liveness = new Liveness(0)
  const silenceAt = (now: number) => {
    liveness.handleBeacon(TIMEOUTS, now)
    return liveness.silenceMs(TIMEOUTS, now)
  }
  const seconds = (from: number, to: number) =>
    Array.from({ length: to - from + 1 }, (_, index) => silenceAt(1_000 * (from + index))).at(-1)
  t.equal(seconds(1, 15), 0)
  t.equal(seconds(16, 20), 5_000)
  t.equal(seconds(25, 40), 0, 'after a pause, that time begins again (harmony.md 4.4)')
  t.equal(seconds(45, 45), 5_000, 'but only once')
})

t.test('short timeouts cause frequent sweeps', async (t) => {
  t.equal(sweepIntervalMs(TIMEOUTS), 1_000)
  t.equal(sweepIntervalMs({ ...TIMEOUTS, evasiveTimeoutMs: 100 }), 40)
})
