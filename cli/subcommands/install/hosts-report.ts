// Prints the outcomes of `lyre install --app`, in the order in which the hosts were typed.

import { sanitize } from '../../../src/base/wording.ts'
import type { Progress, Result } from '../../../src/fleet/laptop/run.ts'
import type { WantedMachine } from '../../../src/fleet/plan/wanted.ts'
import { MachineLines } from './machine-lines.ts'

const UNTOUCHED = 'left as it was, because an earlier machine has failed'

export class HostsReport extends MachineLines implements Progress {
  readonly #outcomes = new Map<WantedMachine, Result | Error>()
  #printedCount = 0

  begin(): void {
    for (const machine of this.machines) this.print(machine, 'connecting')
  }

  pass(machine: WantedMachine, result: Result): void {
    this.#add(machine, result)
  }

  fail(machine: WantedMachine, error: Error): void {
    if (!this.hooks.signal.aborted) this.#add(machine, error)
  }

  end(): void {
    const { machines, hooks } = this
    const failed = machines.filter((machine) => this.#outcomes.get(machine) instanceof Error)
    for (const machine of machines)
      if (!this.#outcomes.has(machine)) this.#add(machine, new Error(UNTOUCHED))

    if (machines.length === 1 || failed.length === 0) return
    const hosts = sanitize(failed.map(({ host }) => host).join(' '))
    hooks.warn(`${failed.length} of ${machines.length} machines have failed: ${hosts}`)
  }

  #add(added: WantedMachine, given: Result | Error): void {
    this.#outcomes.set(added, given)
    for (const machine of this.machines.slice(this.#printedCount)) {
      const { host } = machine
      const outcome = this.#outcomes.get(machine)
      if (outcome === undefined) return
      this.#printedCount++

      if (outcome instanceof Error) {
        const [why, ...details] = outcome.message.split('\n').map((line) => sanitize(line))
        this.hooks.printError(`${host}: ${why}`, details, { host, details })
      } else this.hooks.printJson({ event: 'install', time: Date.now(), host, ...outcome })
    }
  }
}
