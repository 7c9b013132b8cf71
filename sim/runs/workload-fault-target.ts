// Lets the faults of a schedule hit the nodes of a workload, which starts and stops them on its
// own.

import type { Lyre } from '../../src/node/lyre.ts'
import type { Simulation } from '../simulation.ts'
import type { FaultTarget, KeptIdentity, Repair } from './fault-target.ts'
import type { CrashKind } from './faults/fault-options.ts'
import { kindOf } from './faults/kind-registry.ts'
import type { ScheduledFault } from './faults/scheduled-fault.ts'
import { machineOf, type NodeSlot, type RunNodes } from './run-nodes.ts'

/** How long a user waits between stopping a node and starting it again. */
const RESTART_MS = 1_500

/** The nodes of a workload, for a player. */
export class WorkloadTarget implements FaultTarget {
  readonly simulation: Simulation
  readonly #runNodes: RunNodes
  readonly #slots: ReadonlyMap<string, NodeSlot>

  constructor(runNodes: RunNodes) {
    this.simulation = runNodes.simulation
    this.#runNodes = runNodes
    this.#slots = new Map(runNodes.slots.map((slot) => [machineOf(slot.index), slot]))
  }

  /**
   * Redirects a fault to the next machine with a running node. Many nodes of a workload are
   * stopped, and a fault would miss them.
   */
  aim(fault: ScheduledFault): ScheduledFault {
    const [machine = '', other] = fault.machines
    if (!kindOf(fault).needsNode || other !== undefined) return fault
    const slot = this.#runNodes.awakeFrom(this.#slot(machine).index)
    return slot === undefined
      ? { ...fault, machines: [] }
      : { ...fault, machines: [machineOf(slot.index)] }
  }

  nodeOf(machine: string): Lyre | undefined {
    const { state, lyre } = this.#slot(machine)
    return state === 'started' ? lyre : undefined
  }

  crash(machine: string, by: CrashKind, kept: KeptIdentity): Repair {
    const slot = this.#slot(machine)
    this.#runNodes.crash(slot, by)
    return unlessReplaced(slot, () => this.#runNodes.start(slot, { asNew: true, ...kept }))
  }

  pause(machine: string, by: 'stop' | 'suspend'): Repair {
    const slot = this.#slot(machine)
    this.#runNodes.sleep(slot, by)
    return unlessReplaced(slot, () => this.#runNodes.wake(slot))
  }

  /** Returns the user's reaction to an address change: restarting the node. */
  moved(machine: string): Repair {
    const slot = this.#slot(machine)
    return unlessReplaced(slot, () => {
      this.#runNodes.wake(slot)
      this.#runNodes.stop(slot, 0)
      this.#startAgain(slot)
    })
  }

  /** Wakes and replaces the nodes that the workload has left paused or crashed. */
  recover(kept: KeptIdentity): void {
    const { slots } = this.#runNodes
    for (const slot of slots) this.#runNodes.wake(slot)
    for (const slot of slots) {
      if (slot.state === 'crashed') this.#runNodes.start(slot, { asNew: true, ...kept })
    }
  }

  #startAgain(slot: NodeSlot): void {
    const start = unlessReplaced(slot, () => {
      if (slot.state === 'stopped') this.#runNodes.start(slot, { asNew: false })
      else if (slot.state !== 'crashed') this.#startAgain(slot)
    })
    this.simulation.schedule(RESTART_MS, start)
  }

  #slot(machine: string): NodeSlot {
    return this.#slots.get(machine) as NodeSlot
  }
}

/** Wraps `act`, so that it does nothing after the slot got another node. */
function unlessReplaced(slot: NodeSlot, act: () => void): () => void {
  const { lyre } = slot
  return () => {
    if (slot.lyre === lyre) act()
  }
}
