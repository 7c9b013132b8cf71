// Prints the progress of `lyre install` for a project, and its summary.

import { sanitize } from '../../../src/base/wording.ts'
import { commandFor } from '../../../src/fleet/common/typed-commands.ts'
import type { Progress, Result } from '../../../src/fleet/laptop/run.ts'
import { ReinstallError } from '../../../src/fleet/laptop/run.ts'
import { LoginError } from '../../../src/fleet/laptop/ssh.ts'
import type { WantedMachine } from '../../../src/fleet/plan/wanted.ts'
import type { Project } from '../../../src/project/model.ts'
import type { VisitHooks } from '../../shared/subcommand-runner.ts'
import { tableOf } from '../../terminal/table.ts'
import { MachineLines } from './machine-lines.ts'

interface Outcome extends Pick<Result, 'links'> {
  readonly state: Result['state'] | 'failed' | 'unreachable' | 'untouched'
  /** Why the machine is not installed. */
  readonly reason?: string
}

const UNTOUCHED: Outcome = { state: 'untouched', reason: 'another machine has failed' }

export class ProjectReport extends MachineLines implements Progress {
  readonly #project: Project
  readonly #flags: readonly string[]
  readonly #outcomes = new Map<WantedMachine, Outcome>()
  #hasFailedTrial = false

  /** @param flags those that a further run needs again. */
  constructor(
    hooks: VisitHooks,
    machines: readonly WantedMachine[],
    project: Project,
    flags: readonly string[],
  ) {
    super(hooks, machines)
    this.#project = project
    this.#flags = flags
  }

  begin(): void {
    this.hooks.print(`connecting to ${this.machines.map(({ host }) => host).join(', ')}`)
  }

  pass(machine: WantedMachine, result: Result): void {
    this.hooks.printJson({ event: 'install', time: Date.now(), host: machine.host, ...result })
    this.#outcomes.set(machine, result)
    const count = [...this.#outcomes.values()].filter(({ reason }) => reason === undefined).length
    if (this.machines.length > 1) this.print(machine, `done (${count} of ${this.machines.length})`)
  }

  fail(machine: WantedMachine, error: Error): void {
    if (this.hooks.signal.aborted) return
    this.#hasFailedTrial ||= error instanceof ReinstallError
    const { name, host } = machine
    const [reason = '', ...details] = error.message.split('\n').map((line) => sanitize(line))
    this.hooks.printError(`${name}: ${reason}`, details, { host, name, details })
    this.#outcomes.set(
      machine,
      error instanceof LoginError && error.kind === 'unreachable'
        ? { state: 'unreachable', reason: `check its power and network, and ssh to ${host}` }
        : { state: 'failed', reason },
    )
  }

  end(): void {
    const { print, printJson, warn } = this.hooks
    const machines = this.machines.map((machine) => ({
      ...(this.#outcomes.get(machine) ?? UNTOUCHED),
      name: machine.name,
      programs: (machine.stated.programs ?? []).map(({ name }) => name),
    }))
    const left = machines.filter(({ reason }) => reason !== undefined).map(({ name }) => name)
    printJson({ event: 'summary', time: Date.now(), ok: left.length === 0, machines })

    const rows = machines.map(({ name, programs, state, reason }) => [
      name,
      programs.join(', '),
      reason === undefined ? state : `${state}: ${reason}`,
    ])
    const layout = { widthMax: Number.POSITIVE_INFINITY }
    print(`\n${tableOf(['MACHINE', 'PROGRAMS', 'STATE'], rows, layout)}`)
    for (const { name, links = [] } of machines)
      for (const link of links) print(sanitize(`The dashboard of ${name}: ${link}`))
    if (left.length === 0) return

    const command = commandFor(this.#project, 'install', ...left, ...this.#flags)
    const advice = `Follow the advice above, or try again with: ${command}`
    warn(`not done on ${left.length} of ${machines.length} machines. ${advice}`)
    if (this.#hasFailedTrial && left.length > 1)
      warn('if a machine needs the new programs of another one, install that one alone first')
  }
}
