// Searches for the number of copies of a program at which WiFi airtime reaches a given load. Large
// runs take long, so it interpolates, and extrapolates beyond the largest run.

import type { ScenarioVerdict } from '../scenarios/plan-and-result-types.ts'
import { COUNT_MAX } from '../scenarios/scenario-definition.ts'
import { STANDARDS } from '../world/wifi/frame-timing.ts'
import type { WifiSettings } from '../world/wifi/settings.ts'
import { counted } from './result-formatting.ts'

export { COUNT_MAX }

/** The mean airtime with a number of copies. */
interface Load {
  readonly count: number
  readonly mean: number
}

/**
 * The most copies in a run. Run time grows with the fourth power of the count, and few access
 * points admit more stations.
 */
export const PLAYED_MAX = 128
/** The search ends when a measured load is this close to the target. */
const CLOSE = 0.01
/** The search also ends when the count is known to within this fraction. */
const PRECISION = 0.02
/**
 * Above this load the channel is saturated, so the load does not show how far demand exceeds
 * capacity.
 */
const FULL = 0.95
/**
 * The largest factors by which the count grows between runs. Overshooting is costly, because
 * saturated runs are the slowest.
 */
const GROWTH = { small: 4, large: 2 }
const SMALL_COUNT_MAX = 16

/** Remembers the loads of all runs, so that a second search begins with them. */
export class CapacitySearch {
  readonly #measure: (count: number) => Promise<number>
  /** Ordered by count. */
  readonly #loads: Load[] = []

  /** @param measure plays a run with this many copies, and returns its mean airtime. */
  constructor(measure: (count: number) => Promise<number>) {
    this.#measure = measure
  }

  /**
   * The smallest count whose airtime reaches `share`. Undefined if COUNT_MAX copies stay below it.
   */
  async find(share: number): Promise<number | undefined> {
    if (this.#loads.length === 0) await this.#add(1)
    for (;;) {
      const index = this.#loads.findIndex(({ mean }) => mean >= share)
      if (index === 0) return 1
      const above = this.#loads[index]
      const below = this.#loads.at(index < 0 ? -1 : index - 1) as Load
      if (above === undefined && below.count === PLAYED_MAX) return this.#estimate(share)
      if (above?.count === below.count + 1) return above.count
      if (above !== undefined && above.count - below.count <= 2 * PRECISION * below.count) {
        return between(below, above, share)
      }
      const count = above === undefined ? this.#grow(share) : between(below, above, share)
      const near = [below, above].find((load) => load && Math.abs(load.mean - share) <= CLOSE)
      if (near !== undefined && Math.abs(count - near.count) <= PRECISION * count) return count
      await this.#add(count === above?.count ? count - 1 : count)
    }
  }

  /**
   * Extrapolates a parabola through three runs, because load consists of a constant, a part per
   * node, and a part per pair.
   */
  #estimate(share: number): number | undefined {
    const halfOf = (load: Load) =>
      this.#loads.findLast(({ count }) => 2 * count <= load.count) as Load
    const large = this.#loads.at(-1) as Load
    const middle = halfOf(large)
    const small = halfOf(middle)
    const slope = slopeOf(middle, large)
    const bend = Math.max(0, (slope - slopeOf(small, middle)) / (large.count - small.count))
    for (let count = large.count + 1; count <= COUNT_MAX; count++) {
      const growth = (count - large.count) * (slope + bend * (count - middle.count))
      if (large.mean + growth >= share) return count
    }
    return undefined
  }

  #grow(share: number): number {
    const before = this.#loads.at(-2)
    const last = this.#loads.at(-1) as Load
    const growth = last.count <= SMALL_COUNT_MAX ? GROWTH.small : GROWTH.large
    const countMax = Math.min(growth * last.count, PLAYED_MAX)
    if (before === undefined || before.mean >= last.mean) return countMax
    // Linear extrapolation would overshoot far into saturation if the load grows quadratically.
    const onCurve = last.count > SMALL_COUNT_MAX ? this.#estimate(share) : undefined
    return Math.min(countMax, onCurve ?? countMax, onLine(before, last, share))
  }

  async #add(count: number): Promise<void> {
    this.#loads.push({ count, mean: await this.#measure(count) })
    this.#loads.sort((one, other) => one.count - other.count)
  }
}

/** Describes the assumptions behind a run's airtime figures, such as the WiFi settings. */
export function assumptionsOf({ plan, nodes }: ScenarioVerdict): string[] {
  const { standard, basicRateMbps, broadcastLoss, isolation } = plan.wifi as WifiSettings
  const lostPercent = Number((100 * broadcastLoss).toFixed(2))
  const others = counted(nodes - (plan.capacity?.count ?? 0), 'other node')
  return [
    `one access point with 802.11${standard}; all stations are awake, and send at ${STANDARDS[standard].rateMbps} Mb/s`,
    `broadcasts go at ${basicRateMbps} Mb/s, and ${lostPercent} % of them are lost`,
    ...(isolation ? ['client isolation, so the nodes do not reach each other'] : []),
    `${others} in the scenario, including a project's updaters, and a machine for each copy`,
    `nodes start one after the other; then ${plan.stormMs / 1_000} s without faults are measured`,
    'no other traffic, neighbours or weak signals: this is a model, and real WiFi carries less',
  ]
}

function between(below: Load, above: Load, share: number): number {
  if (above.mean > FULL) return Math.ceil((below.count + above.count) / 2)
  return onLine(below, above, share)
}

function slopeOf(one: Load, other: Load): number {
  return (other.mean - one.mean) / (other.count - one.count)
}

/**
 * Linear interpolation: the smallest count at which the line through two measurements reaches
 * `share`.
 */
function onLine(one: Load, other: Load, share: number): number {
  const base = other.mean < share ? other : one
  const count = base.count + Math.ceil((share - base.mean) / slopeOf(one, other))
  return base === one ? Math.min(count, other.count) : count
}
