// The default fault mix: faults that a correct program has to survive, about 15 per minute. Most
// runs focus on one theme of faults, because faults mask each other: for example, a wrong clock
// does no harm on a machine that is cut off.

import type { Random } from '../../world/random.ts'
import type { Faults } from './fault-options.ts'
import { FETCH_FAULTS } from './fetch.ts'
import { DAY_MS } from './value-ranges.ts'

type Theme = 'crashes' | 'network' | 'pauses' | 'clocks'

/** One kind of fault. */
interface EverydayFault {
  /** Runs with this theme always include the fault, at a higher rate. */
  readonly theme?: Theme
  /** The probability that a run without a theme includes the fault. */
  readonly share: number
  /**
   * Draws the fault's settings.
   * @param gap converts the usual mean interval in seconds to this run's interval in milliseconds.
   */
  draw(random: Random, gap: (seconds: number) => number): Partial<Faults>
}

/**
 * Weighted towards crashes, which expose the most bugs. Runs without a theme find the bugs that
 * need faults of several themes.
 */
const THEMES: readonly (Theme | undefined)[] = [
  ...(['crashes', 'crashes', 'crashes', 'crashes', 'network', 'network'] as const),
  ...(['clocks', 'clocks', 'pauses', undefined, undefined] as const),
]
/**
 * In a run with a theme, faults of that theme are this many times as frequent, and other faults
 * this many times less likely.
 */
const EMPHASIS = 2.5

const FAULTS: Readonly<Record<string, EverydayFault>> = {
  crash: {
    theme: 'crashes',
    share: 0.9,
    draw: (_, gap) => ({ crashes: ['power', 'kill'], crashGapMs: gap(18) }),
  },
  brownout: { theme: 'crashes', share: 0.6, draw: (_, gap) => ({ brownoutGapMs: gap(40) }) },
  blackout: { theme: 'crashes', share: 0.5, draw: (_, gap) => ({ blackoutGapMs: gap(200) }) },
  portreuse: { share: 0.3, draw: () => ({ portReuse: true }) },
  partition: {
    theme: 'network',
    share: 0.8,
    draw: (random, gap) => ({
      partitions: ['halves', 'coin', 'isolate', 'bridge', 'oneway'],
      // Includes long partitions, because nodes drop a peer only after 30 seconds.
      partitionMs: random.pick([5_000, 30_000, 60_000]),
      partitionGapMs: gap(30),
    }),
  },
  stall: {
    theme: 'network',
    share: 0.5,
    draw: (_, gap) => ({ stallMs: 10_000, stallGapMs: gap(40) }),
  },
  reset: {
    theme: 'network',
    share: 0.5,
    draw: (_, gap) => ({ resetBytes: 1_024, resetGapMs: gap(40) }),
  },
  pause: {
    theme: 'pauses',
    share: 0.5,
    draw: (random, gap) => ({ pauseMs: random.pick([3_000, 15_000, 50_000]), pauseGapMs: gap(25) }),
  },
  sleep: {
    theme: 'pauses',
    share: 0.5,
    draw: (random, gap) => ({ sleepMs: random.pick([10_000, 50_000]), sleepGapMs: gap(30) }),
  },
  clock: {
    theme: 'clocks',
    share: 0.7,
    draw: (_, gap) => ({ clockMs: DAY_MS, clockGapMs: gap(12) }),
  },
  move: { share: 0.3, draw: (_, gap) => ({ moveGapMs: gap(60) }) },
  loss: { share: 0.3, draw: (random) => ({ loss: random.between(1, 15) / 100 }) },
  latency: {
    share: 0.6,
    draw: (random) => {
      const latencyMs = random.pick([5, 20, 100])
      return { latencyMs, jitterMs: latencyMs / 4 }
    },
  },
  // External servers fail more often than machines do, so most runs of each theme have this fault.
  fetch: { share: 2, draw: (_, gap) => ({ fetches: FETCH_FAULTS, fetchGapMs: gap(12) }) },
}

/** Draws the faults of one run. */
export function drawEveryday(random: Random): Partial<Faults> {
  const theme = random.fork('theme').pick(THEMES)
  let faults: Partial<Faults> = { downMs: random.fork('down').pick([300, 2_000, 6_000]) }
  for (const [name, fault] of Object.entries(FAULTS)) {
    const stream = random.fork(name)
    const isTheme = theme !== undefined && fault.theme === theme
    if (!isTheme && !stream.chance(fault.share / (theme === undefined ? 1 : EMPHASIS))) continue
    const gap = (seconds: number): number =>
      Math.round((1_000 * seconds) / (isTheme ? EMPHASIS : 1))
    faults = { ...faults, ...fault.draw(stream, gap) }
  }
  return faults
}
