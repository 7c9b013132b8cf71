// The workload `obvious`: on each machine, one small program runs after the other.

import type { Lyre } from '../../../src/node/lyre.ts'
import type { LyreOptions } from '../../../src/node/options/options.ts'
import { OPEN_NETWORK, type RunNetwork } from '../../checker/checked-nodes.ts'
import type { ProgramLedger } from '../../checker/program-ledger.ts'
import type { Random } from '../../world/random.ts'
import type { NodeSlot, RunNodes } from '../run-nodes.ts'
import type { Workload } from '../workload.ts'
import { addCalls, drawHabits, drawLimits } from './habits.ts'
import { ObviousProgram } from './obvious-program.ts'
import { Outages } from './outages.ts'

/** The longest time between two attempts to start a program on a free machine. */
const GAP_MS_MAX = 1_500
/** This share of the programs is stopped during its start, as by Ctrl-C. */
const INTERRUPTED_SHARE = 0.1
const INTERRUPT_MS_MAX = 2_000

export class ObviousPrograms implements Workload {
  readonly subnets: readonly string[] = ['lan']
  readonly hasShortQueues = false
  readonly #random: Random
  /** Whether the readers of this run often fall behind. */
  readonly #isBusy: boolean
  /** Undefined unless the programs of this run make calls, and are killed and paused. */
  readonly #outageRandom: Random | undefined
  #outages: Outages | undefined
  readonly #bytesMax: number
  readonly #ledger: () => ProgramLedger
  readonly #programs = new WeakMap<Lyre, ObviousProgram>()
  #runNodes: RunNodes | undefined
  /** Undefined during a calm. */
  #cancelStart: (() => void) | undefined

  /** @param windowBytes of the links. Larger messages could still be on their way after a calm. */
  constructor(random: Random, ledger: () => ProgramLedger, windowBytes: number) {
    this.#bytesMax = windowBytes
    this.#random = random
    this.#isBusy = random.chance(0.4)
    const outageRandom = random.fork('outages')
    this.#outageRandom = !this.#isBusy && outageRandom.chance(0.5) ? outageRandom : undefined
    this.#ledger = ledger
  }

  options(): LyreOptions {
    return this.#isBusy ? drawLimits(this.#random) : {}
  }

  networkOf(): RunNetwork {
    return OPEN_NETWORK
  }

  prepare({ lyre }: NodeSlot): void {
    // The first node of each slot is replaced before it starts.
    if (this.#runNodes === undefined) return

    const drawn = drawHabits(this.#random, this.#isBusy, this.#bytesMax)
    const habits = this.#outageRandom === undefined ? drawn : addCalls(drawn, this.#outageRandom)
    const program = new ObviousProgram(lyre, habits, {
      simulation: this.#runNodes.simulation,
      ledger: this.#ledger(),
      isActing: () => this.#cancelStart !== undefined,
    })
    this.#programs.set(lyre, program)
  }

  handleStart(slot: NodeSlot): void {
    const { lyre } = slot
    const program = this.#programs.get(lyre)
    void program?.run().then((isDone) => {
      if (isDone && slot.lyre === lyre) this.#runNodes?.stopBy(slot, () => program.end())
    })
  }

  begin(runNodes: RunNodes): void {
    this.#runNodes = runNodes
    // These programs have stayed for the calm.
    for (const slot of runNodes.awake) runNodes.stop(slot)
    this.#startNext(runNodes)
    const random = this.#outageRandom
    this.#outages = random && new Outages(random, runNodes, ({ lyre }) => this.#programs.get(lyre))
  }

  end(): void {
    this.#cancelStart?.()
    this.#cancelStart = undefined
    this.#outages?.end()
  }

  #startNext(runNodes: RunNodes): void {
    const random = this.#random
    const { simulation, slots } = runNodes
    // Programs often start together.
    const gapMs = random.chance(0.3) ? random.below(20) : random.below(GAP_MS_MAX)

    this.#cancelStart = simulation.schedule(gapMs, () => {
      this.#startNext(runNodes)
      const slot = random.pick(slots)
      if (slot.state !== 'stopped') return

      runNodes.start(slot, { asNew: true })
      if (random.chance(INTERRUPTED_SHARE))
        simulation.schedule(random.below(INTERRUPT_MS_MAX), () => runNodes.interrupt(slot))
    })
  }
}
