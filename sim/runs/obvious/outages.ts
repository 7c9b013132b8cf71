// The daily outages of obvious programs: they are killed and restarted, block, and sleep.

import type { Random } from '../../world/random.ts'
import type { NodeSlot, RunNodes } from '../run-nodes.ts'
import type { ObviousProgram } from './obvious-program.ts'

const GAP_MS_MAX = 15_000
/** A process manager starts a killed program again within this time. */
const RESTART_MS_MAX = 2_000
/** Peers have forgotten a node that has not run for this long. */
const LONG_MS = 35_000

export class Outages {
  readonly #random: Random
  readonly #runNodes: RunNodes
  readonly #programOf: (slot: NodeSlot) => ObviousProgram | undefined
  /** Each function ends one outage. */
  readonly #repairs = new Set<() => void>()
  #cancelNext: (() => void) | undefined

  /** Begins with the outages. */
  constructor(
    random: Random,
    runNodes: RunNodes,
    programOf: (slot: NodeSlot) => ObviousProgram | undefined,
  ) {
    this.#random = random
    this.#runNodes = runNodes
    this.#programOf = programOf
    this.#planNext()
  }

  end(): void {
    this.#cancelNext?.()
    for (const repair of this.#repairs) repair()
  }

  #planNext(): void {
    const random = this.#random
    this.#cancelNext = this.#runNodes.simulation.schedule(random.below(GAP_MS_MAX), () => {
      this.#planNext()
      const slot = this.#runNodes.pick(random)
      const program = slot && this.#programOf(slot)
      if (slot === undefined || !program?.isActing) return
      if (random.chance(0.5)) this.#kill(slot)
      else this.#pause(slot, program)
    })
  }

  #kill(slot: NodeSlot): void {
    this.#runNodes.crash(slot, 'kill')
    this.#repairAfter(this.#random.below(RESTART_MS_MAX), slot, () => {
      if (slot.state === 'crashed') this.#runNodes.start(slot, { asNew: true })
    })
  }

  #pause(slot: NodeSlot, program: ObviousProgram): void {
    const random = this.#random
    const by = random.pick(['stop', 'suspend'] as const)
    const isLong = random.chance(0.6)
    const ms = isLong ? LONG_MS + random.below(10_000) : random.below(20_000)

    const afterPause = program.beforePause(isLong)
    this.#runNodes.sleep(slot, by)
    this.#repairAfter(ms, slot, () => {
      this.#runNodes.wake(slot)
      this.#runNodes.simulation.schedule(0, afterPause)
    })
  }

  /** A fault may replace the program meanwhile, which then needs no repair. */
  #repairAfter(ms: number, slot: NodeSlot, repair: () => void): void {
    const { lyre } = slot
    const once = (): void => {
      cancel()
      this.#repairs.delete(once)
      if (slot.lyre === lyre) repair()
    }
    const cancel = this.#runNodes.simulation.schedule(ms, once)
    this.#repairs.add(once)
  }
}
