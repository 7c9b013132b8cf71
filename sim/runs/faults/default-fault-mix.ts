// The faults that every program meets sooner or later, and that a correct one survives: about 15 in a minute. Most runs have many
// faults of one theme and few others, because faults hide each other: a wrong clock does no harm on a machine that is cut off.

import type { Random } from '../../world/random.ts'
import type { Faults } from './fault-options.ts'
import { FETCH_FAULTS } from './fetch.ts'
import { DAY_MS } from './value-ranges.ts'

type Theme = 'crashes' | 'network' | 'pauses' | 'clocks'

/** One kind of fault. */
interface EverydayFault {
  /** All runs with this theme have it, and more often. */
  readonly theme?: Theme
  /** The probability that a run without a theme has it. */
  readonly share: number
  /** @param gap turns the mean seconds between faults in a run without a theme into the milliseconds for this run. */
  draw(random: Random, gap: (seconds: number) => number): Partial<Faults>
}

/** Weighted towards crashes, which expose the most bugs. Runs without a theme find the bugs that need faults of several themes. */
const THEMES: readonly (Theme | undefined)[] = [
  ...(['crashes', 'crashes', 'crashes', 'crashes', 'network', 'network'] as const),
  ...(['clocks', 'clocks', 'pauses', undefined, undefined] as const),
]
/** How much more frequent the faults of the theme are, and how much rarer the others. */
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
      // Nodes only lose a peer after half a minute.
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
