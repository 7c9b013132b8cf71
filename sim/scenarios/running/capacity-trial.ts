// The first part of a capacity trial: it starts one copy after the other, and measures airtime when
// the network has settled.

import type { Random } from '../../world/random.ts'
import { SLICE_MS } from './virtual-time.ts'
import type { ScenarioWorld } from './world.ts'

/**
 * Each node gets this time to connect to each earlier one, so that the WiFi
 * channel does not saturate.
 */
const CONNECT_MS = 10
/**
 * The most random jitter that is added to each start, so that the timers of the programs do not
 * fire together.
 */
const START_GAP_MS = 200
/**
 * Above this airtime share, the next node's start is delayed, in steps. Once a delay reaches the
 * maximum, later nodes do not wait.
 */
const SATURATED_SHARE = 0.9
const SATURATION_STEP_MS = 200
const SATURATION_WAIT_MS_MAX = 10_000
/**
 * A trial ends early once the channel has been saturated this long, or a third of `stormMs` if
 * longer. Saturated runs are slow.
 */
const FULL_MS_MIN = 20_000
/** The time from the last start to the measurement. */
const SETTLE_MS = 30_000

export class TrialStart {
  readonly #world: ScenarioWorld
  /** The start time of each copy. */
  readonly #startsAt: readonly number[]
  /** How long the WiFi channel has been saturated. */
  #fullMs = 0

  constructor(world: ScenarioWorld) {
    const { storm, plan, copies, context } = world
    this.#world = world
    this.#startsAt = drawStarts(copies.length, context.random.fork('starts'))
    storm.lastUntil((this.#startsAt.at(-1) as number) + SETTLE_MS + plan.stormMs)
  }

  async play(): Promise<void> {
    const world = this.#world
    const { storm, time } = world
    let lateMs = 0
    let mayClear = true
    for (const [index, copy] of world.copies.entries()) {
      await time.pass((this.#startsAt[index] as number) + lateMs)
      const waitedMs: number = index > 0 && mayClear ? await this.#awaitClearAir() : 0
      mayClear &&= waitedMs < SATURATION_WAIT_MS_MAX
      lateMs += waitedMs
      storm.lastUntil(storm.calmAt + waitedMs)
      if (world.isOver) return
      copy.start()
    }

    await this.#passUnlessFull(storm.calmAt - world.plan.stormMs)
    if (!world.isOver) world.simulation.airtime({ reset: true })
    await this.#passUnlessFull(storm.calmAt)
  }

  /**
   * Advances time to `endAt`. A capacity run with several copies of a program ends early if the
   * WiFi stays saturated.
   */
  async #passUnlessFull(endAt: number): Promise<void> {
    const { simulation, time } = this.#world
    const { stormMs, capacity } = this.#world.plan
    const fullMsMax = Math.max(FULL_MS_MIN, stormMs / 3)
    const usedMs = () => {
      const { mean, ms } = simulation.airtime()
      return mean * ms
    }
    while (!this.#world.isOver && simulation.now + SLICE_MS <= endAt) {
      const beforeMs = usedMs()
      await time.pass(simulation.now + SLICE_MS)
      this.#fullMs = usedMs() - beforeMs > SATURATED_SHARE * SLICE_MS ? this.#fullMs + SLICE_MS : 0
      if (this.#fullMs < fullMsMax || capacity?.count === 1) continue
      const text = `the air has not cleared for ${this.#fullMs / 1_000} s`
      this.#world.fail({ kind: 'always', check: 'the air clears', text })
    }
    await time.pass(endAt)
  }

  /**
   * Waits until the WiFi channel is no longer saturated, at most SATURATION_WAIT_MS_MAX.
   * @returns the time waited.
   */
  async #awaitClearAir(): Promise<number> {
    const { simulation, time } = this.#world
    let waitedMs = 0
    do {
      simulation.airtime({ reset: true })
      await time.pass(simulation.now + SATURATION_STEP_MS)
      waitedMs += SATURATION_STEP_MS
    } while (
      waitedMs < SATURATION_WAIT_MS_MAX &&
      !this.#world.isOver &&
      simulation.airtime().mean > SATURATED_SHARE
    )
    return waitedMs
  }
}

function drawStarts(count: number, random: Random): number[] {
  const startsAt: number[] = []
  for (let index = 0; index < count; index++) {
    const before = startsAt.at(-1)
    startsAt.push(
      before === undefined ? 0 : before + CONNECT_MS * index + random.below(START_GAP_MS),
    )
  }
  return startsAt
}
