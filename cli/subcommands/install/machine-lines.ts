// Prints the lines of `lyre install` that are about one machine.

import { sanitize } from '../../../src/base/wording.ts'
import type { WantedMachine } from '../../../src/fleet/plan/wanted.ts'
import type { VisitHooks } from '../../shared/subcommand-runner.ts'

export class MachineLines {
  protected readonly hooks: VisitHooks
  protected readonly machines: readonly WantedMachine[]

  constructor(hooks: VisitHooks, machines: readonly WantedMachine[]) {
    this.hooks = hooks
    this.machines = machines
  }

  print({ name }: WantedMachine, line: string): void {
    this.hooks.print(sanitize(`${name}: ${line}`))
  }

  warn({ name }: WantedMachine, line: string): void {
    this.hooks.warn(sanitize(`${name}: ${line}`))
  }
}
