// The nodes of a run. Each slot has a machine, on which one node runs after the other. Workloads
// start and stop nodes, and faults crash and pause them, independently of each other.

import type { Lyre } from '../../src/node/lyre.ts'
import type { LyreOptions } from '../../src/node/options/options.ts'
import { SLOT_HEADER } from '../checker/encryption-checks.ts'
import type { Simulation } from '../simulation.ts'
import type { Random } from '../world/random.ts'

/** A machine of a run, on which one node runs at a time. */
export interface NodeSlot {
  /** From 0. */
  readonly index: number
  /** The current or last node. */
  lyre: Lyre
  /** `moving` means that start() or stop() is in progress. */
  state: 'stopped' | 'moving' | 'started' | 'crashed'
  asleep: boolean
}

/** Prepares a new node before it starts. */
export type PrepareNode = (slot: NodeSlot) => void

/** All slots of a run. */
export class RunNodes {
  readonly simulation: Simulation
  readonly slots: readonly NodeSlot[]
  readonly #prepare: PrepareNode
  readonly #started: ((slot: NodeSlot) => void) | undefined

  constructor(
    simulation: Simulation,
    {
      count,
      subnets,
      options,
      prepare,
      started,
    }: {
      readonly count: number
      /** Each machine has an interface on each of these subnets. */
      readonly subnets: readonly string[]
      readonly options: (index: number) => LyreOptions
      readonly prepare: PrepareNode
      /** The code after `await lyre.start()`. */
      readonly started?: (slot: NodeSlot) => void
    },
  ) {
    this.simulation = simulation
    this.#prepare = prepare
    this.#started = started

    const slots: NodeSlot[] = []
    for (let index = 0; index < count; index++) {
      const headers = { [SLOT_HEADER]: `${index}` }
      const place = { machine: machineOf(index), subnet: subnets }
      const lyre = simulation.createSearchingLyre({ headers, ...options(index) }, place)
      const slot: NodeSlot = { index, lyre, state: 'stopped', asleep: false }
      slots.push(slot)
      prepare(slot)
    }
    this.slots = slots
  }

  /** Slots whose node is started and not paused. */
  get awake(): NodeSlot[] {
    return this.slots.filter(({ state, asleep }) => state === 'started' && !asleep)
  }

  /** Starts the node of a slot again, or a new one in its place. */
  start(slot: NodeSlot, { asNew, keepPort = false, keepUuid = false }: RestartOptions): void {
    const { simulation } = this
    if (slot.state !== 'stopped' && slot.state !== 'crashed') return
    if (asNew || slot.state === 'crashed') {
      slot.lyre = simulation.restart(slot.lyre, { keepPort, keepUuid })
      this.#prepare(slot)
    }
    slot.state = 'moving'
    this.#settle(slot, slot.lyre.start(), 'started')
  }

  /** Stops a node. Without `lingerMs`, it waits for the recipients of its messages. */
  stop(slot: NodeSlot, lingerMs?: number): void {
    this.stopBy(slot, () => slot.lyre.stop({ lingerMs }))
  }

  /** Like stop(), for a program that stops its node in its own way. */
  stopBy(slot: NodeSlot, stop: () => Promise<void>): void {
    if (slot.state !== 'started' || slot.asleep) return
    slot.state = 'moving'
    this.#settle(slot, stop(), 'stopped')
  }

  /** Stops a node whose start() has not resolved yet. */
  interrupt(slot: NodeSlot): void {
    if (slot.lyre.state === 'starting') this.#settle(slot, slot.lyre.stop(), 'stopped')
  }

  /** Ends a node without a goodbye. */
  crash(slot: NodeSlot, by: 'power' | 'kill'): void {
    if (slot.state !== 'started') return
    this.simulation.crash(slot.lyre, { by })
    slot.state = 'crashed'
    slot.asleep = false
  }

  /**
   * Pauses a process, or its whole machine, until wake().
   * @returns false if it was not running.
   */
  sleep(slot: NodeSlot, by: 'stop' | 'suspend' = 'stop'): boolean {
    if (slot.state !== 'started' || slot.asleep) return false
    // Do not pause a node that was resumed at this instant and is not running yet.
    if (this.simulation.node(slot.lyre).state !== 'running') return false
    this.simulation.pause(slot.lyre, { by })
    slot.asleep = true
    return true
  }

  wake(slot: NodeSlot): void {
    if (!slot.asleep) return
    slot.asleep = false
    this.simulation.resume(slot.lyre)
  }

  /** Unplugs the cable between a machine and a subnet. */
  unplug({ index }: NodeSlot, subnet: string): void {
    this.simulation.unplug(machineOf(index), subnet)
  }

  plug({ index }: NodeSlot, subnet: string): void {
    this.simulation.plug(machineOf(index), subnet)
  }

  /** Chooses a random node that is started and not paused. */
  pick(random: Random): NodeSlot | undefined {
    // Draws only one number, so that a missing node does not change later choices.
    return this.awakeFrom(random.below(this.slots.length))
  }

  /** Finds the first node that is started and not paused, beginning at an index. */
  awakeFrom(first: number): NodeSlot | undefined {
    const { slots } = this
    for (let step = 0; step < slots.length; step++) {
      const slot = slots[(first + step) % slots.length] as NodeSlot
      if (slot.state === 'started' && !slot.asleep) return slot
    }
    return undefined
  }

  #settle(slot: NodeSlot, done: Promise<void>, state: 'started' | 'stopped'): void {
    const { lyre } = slot
    const settle = () => {
      if (slot.lyre !== lyre || slot.state !== 'moving' || lyre.state !== state) return
      slot.state = state
      if (state === 'started') this.#started?.(slot)
    }
    // start() fails if another program has taken the port. The node can be started again.
    done.then(settle, () => {
      if (slot.lyre === lyre) slot.state = 'stopped'
    })
  }
}

/** The name of a slot's machine. */
export function machineOf(index: number): string {
  return `seat-${index}`
}

/** The names of the machines of `count` slots. */
export function machinesOf(count: number): string[] {
  return Array.from({ length: count }, (_, index) => machineOf(index))
}

/** How to restart a node: whether as a new instance, and whether with its old port and uuid. */
export interface RestartOptions {
  readonly asNew: boolean
  readonly keepPort?: boolean
  readonly keepUuid?: boolean
}
