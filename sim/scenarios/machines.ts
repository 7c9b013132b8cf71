// The machines of a scenario, and how faults reach the programs that share one.

import type { Lyre } from '../../src/node/lyre.ts'
import type { FaultTarget } from '../runs/fault-target.ts'
import type { Schedule, ScheduledFault, SparedFault } from '../runs/faults/scheduled-fault.ts'
import type { Simulation } from '../simulation.ts'
import type { MachineSettings } from '../world/machine-settings-and-clock.ts'
import type { Random } from '../world/random.ts'
import type { AnyCopy } from './create-copy.ts'
import { isDiskTriggered } from './disk-triggered-crashes.ts'
import type { SharedByCopies } from './program-instance.ts'
import { UPDATER } from './project/airtime.ts'

/** A fault names machines or single copies. A copy of program() has the name of its machine. */
export class Machines {
  readonly names: readonly string[]
  /** The copies that each name in a fault stands for. */
  readonly #copies = new Map<string, readonly AnyCopy[]>()
  /** The settings that the options of programs give to their machines. */
  readonly #usualSettings = new Map<string, Partial<MachineSettings>>()

  constructor(copies: readonly AnyCopy[]) {
    this.names = [...new Set(copies.map(({ settings }) => settings.machine))]
    for (const copy of copies) {
      const { machine, hasFirewall } = copy.settings
      if (hasFirewall) this.#usualSettings.set(machine, { firewall: true })
      this.#copies.set(machine, [...this.#copiesOf(machine), copy])
      this.#copies.set(copy.name, [copy])
    }
  }

  /** All names that a fault can have. */
  get targets(): string[] {
    return [...this.#copies.keys()]
  }

  /** The faults that never hit each target. A machine is spared if one of its programs is. */
  get spared(): Map<string, SparedFault[]> {
    const sparedOf = (name: string): SparedFault[] =>
      this.#copiesOf(name).flatMap(({ settings }) => settings.spared)
    return new Map(this.targets.map((name) => [name, sparedOf(name)]))
  }

  /** The machines whose power may fail. */
  get withoutSparedPower(): string[] {
    const { spared } = this
    return this.names.filter(
      (name) => !spared.get(name)?.some((one) => one === 'crash' || one === 'power'),
    )
  }

  /** Gives the machines their settings. Call it before their programs start. */
  setUp(simulation: Simulation): void {
    if (this.#usualSettings.size === 0) return
    // disk() creates a machine. Create all in order, so that a setting changes no address.
    for (const name of this.names) simulation.disk(name)
    for (const [name, settings] of this.#usualSettings) simulation.setMachine(name, settings)
  }

  /** Lets the faults of processes name copies in place of their machines. */
  aim(schedule: Schedule, random: Random): Schedule {
    return schedule.map((fault) => {
      const names = fault.machines.map((one) => this.#copiesOf(one).map(({ name }) => name))
      if (fault.kind === 'fetch') return { ...fault, machines: names.flat() }
      if (!hitsOneProcess(fault)) return fault
      return {
        ...fault,
        machines: names.map((some) =>
          random.pick(some.length > 1 ? some.filter((name) => !name.endsWith(UPDATER)) : some),
        ),
      }
    })
  }

  faultTarget({ simulation, outages }: SharedByCopies): FaultTarget {
    const aliveOf = (name: string): AnyCopy[] =>
      this.#copiesOf(name).filter(({ lyre }) => lyre !== undefined)
    const beginOutage = (name: string): (() => void) | undefined =>
      this.#copiesOf(name).length > 1 ? outages.begin(name) : undefined

    return {
      simulation,
      usualSettings: this.#usualSettings,
      nodeOf: (name) => aliveOf(name)[0]?.lyre,

      crash(name, by, kept) {
        const endOutage = by === 'power' ? beginOutage(name) : undefined
        const restarts = aliveOf(name).map((copy) => copy.crash(by, kept))
        return () => {
          endOutage?.()
          for (const restart of restarts) restart()
        }
      },

      pause(name, by) {
        const endOutage = by === 'suspend' ? beginOutage(name) : undefined
        const nodes = aliveOf(name).map(({ lyre }) => simulation.node(lyre as Lyre))
        simulation.pause(nodes[0]?.lyre as Lyre, { by })
        return () => {
          // Any process that has survived the sleep wakes its whole machine.
          const sleeper = nodes.find(({ state }) => state === 'asleep')
          if (sleeper !== undefined) simulation.resume(sleeper.lyre as Lyre)
          endOutage?.()
        }
      },
    }
  }

  #copiesOf(name: string): readonly AnyCopy[] {
    return this.#copies.get(name) ?? []
  }
}

/** A disk does not know its caller, so a kill that it triggers ends all programs of the machine. */
function hitsOneProcess(fault: ScheduledFault): boolean {
  if (fault.kind === 'crash') return fault.by === 'kill' && !isDiskTriggered(fault)
  return fault.kind === 'pause' || fault.kind === 'stutter'
}
