// The faults of clocks.

import { describeLength, describeStep } from './descriptions.ts'
import { type Kind, type NamedKind, recurring } from './fault-kind.ts'
import { onMachines } from './processes.ts'
import { DAY_MS, GAP, HOUR_MS } from './value-ranges.ts'

export const drift: NamedKind = {
  limits: { driftPpm: { min: 1, max: 10_000, isWhole: true, usual: 500 } },
  swarm: (random) => ({ driftPpm: random.between(10, 500) }),
  always(span) {
    const random = span.random.fork('drift')
    return span.machines.flatMap((name) => {
      const driftPpm = random.between(-span.faults.driftPpm, span.faults.driftPpm)
      return driftPpm === 0 ? [] : onMachines(span, [name], { driftPpm })
    })
  },
}

/** Steps of seconds are as frequent as steps of hours, because they break different programs. */
export const clock: Kind<'clock'> = {
  limits: { clockMs: { min: 1, max: 1_000_000 * HOUR_MS, usual: DAY_MS }, clockGapMs: GAP },
  implies: ({ clockMs }) => ({ clockGapMs: clockMs && 20_000 }),
  storm: recurring('clockGapMs', ({ faults: { clockMs }, machines: all, random, at }) => {
    if (clockMs === 0) return []
    const machines = [random.pick(all)]
    const sizeMs = Math.min(clockMs, random.pick([10_000, 120_000, clockMs]))
    const byMs = random.between(Math.ceil(sizeMs / 10), sizeMs) * (random.chance(0.5) ? 1 : -1)
    return [{ kind: 'clock', at, ms: random.between(1_000, 30_000), machines, byMs }]
  }),
  fields: { byMs: (value) => (Number.isFinite(value) ? undefined : 'a number') },
  cause: ({ machines, byMs }, { simulation }) =>
    machines.map((machine) => {
      simulation.setWallClock(machine, byMs)
      return () => simulation.setWallClock(machine, -byMs)
    }),
  describe: ({ byMs, ms }, { who }) =>
    `the clock of ${who} jumped ${describeStep(byMs)}, and was corrected ${describeLength(ms)} later`,
  sparedBy: () => ['clock'],
}
