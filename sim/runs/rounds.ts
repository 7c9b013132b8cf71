// The rounds of a workload: a period with faults (storm), then a recovery period (calm). Their
// times depend on the seed alone, so that each fault stays in its storm when a schedule is shrunk.

import type { Random } from '../world/random.ts'
import type { Faults } from './faults/fault-options.ts'
import { endOf } from './faults/schedule.ts'
import type { Schedule } from './faults/scheduled-fault.ts'
import { WHOLE_RUN_MS } from './faults/value-ranges.ts'
import { drawFaults } from './schedule-generator.ts'

/** The part of a plan that determines its rounds. */
export interface RoundsPlan {
  readonly ms: number
  readonly stormMs: number
  readonly calmMs: number
  readonly faults: Faults
  readonly schedule?: Schedule
}

/** A storm and its calm. */
export interface Round {
  /** The faults that begin in this round. */
  readonly schedule: Schedule
  /** The end of the storm. */
  readonly calmAt: number
  /** The time when the last fault is over. */
  readonly stillAt: number
  /** The time by which all nodes have to agree. */
  readonly agreedAt: number
  readonly endAt: number
}

/** Extra time after the nodes agree, in which they forget former peers and stop dialling them. */
const SETTLE_MS = 12_000

/** Draws one round after the other, because the faults of a long run would fill the memory. */
export function* roundsOf(
  { ms, stormMs, calmMs, faults, schedule: given }: RoundsPlan,
  { machines, random }: { readonly machines: readonly string[]; readonly random: Random },
): Generator<Round> {
  let conditions = drawFaults('always', faults, { machines, random, ms: WHOLE_RUN_MS })
  for (let from = 0; from < ms; ) {
    const storm = drawFaults('storm', faults, { machines, random, from, ms: stormMs })
    const calmAt = from + stormMs
    const stillAt = Math.max(calmAt + faults.powerSaveMs, endOf(storm))
    // Nodes with slow clocks need more time.
    const agreedAt = stillAt + Math.ceil(calmMs * (1 + faults.driftPpm / 1e6))
    const endAt = agreedAt + SETTLE_MS
    const schedule = given?.filter(({ at }) => at >= from && at < calmAt)
    yield { schedule: schedule ?? [...conditions, ...storm], calmAt, stillAt, agreedAt, endAt }
    conditions = []
    from = endAt
  }
}
