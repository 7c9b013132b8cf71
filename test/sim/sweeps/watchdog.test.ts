import t from 'tap'
import { WATCH_GAP_MS, Watchdog } from '../../../sim/sweeps/watchdog.ts'

/** The hang that a watchdog with a limit of ten seconds finds within so many real seconds. */
function hangOf(seconds, intervalOf) {
  const watchdog = new Watchdog(10_000)
  for (let count = 0, ms = 0; ms < 1_000 * seconds; count++) {
    const usual = { wallMs: WATCH_GAP_MS, cpuMs: WATCH_GAP_MS, turns: 0, seconds: 0 }
    const interval = { ...usual, ...intervalOf(count) }
    const hang = watchdog.watch(interval)
    if (hang !== undefined) return hang
    ms += interval.wallMs
  }
  return undefined
}

t.test('a callback may compute until the limit', async (t) => {
  t.same(
    [9, 11].map((seconds) => hangOf(seconds, () => ({}))),
    [undefined, 'loops'],
  )
})

t.test('a thread whose event loop turns has longer to end a virtual second', async (t) => {
  const turning = (turns) => ({ turns })
  t.same([hangOf(59, turning), hangOf(61, turning)], [undefined, 'crawls'])
  t.equal(
    hangOf(3_600, (count) => ({ turns: count, seconds: count >> 7 })),
    undefined,
  )
})

t.test('an idle thread without progress waits for something real', async (t) => {
  t.equal(
    hangOf(61, () => ({ cpuMs: 0 })),
    'waits',
  )
})

t.test('time in which the machine did other work, or slept, does not count', async (t) => {
  t.equal(
    hangOf(190, () => ({ cpuMs: WATCH_GAP_MS / 20 })),
    undefined,
    'a twentieth of a core',
  )
  t.equal(
    hangOf(3_600, () => ({ wallMs: 600_000, cpuMs: 1 })),
    undefined,
    'asleep',
  )
  t.equal(
    hangOf(9, () => ({ cpuMs: 8 * WATCH_GAP_MS })),
    undefined,
    'other threads of the process',
  )
})
