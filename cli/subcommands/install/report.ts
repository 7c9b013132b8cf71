// Prints the progress of `lyre install` for a project, and its summary.

import { sanitize } from '../../../src/base/wording.ts'
import { commandFor } from '../../../src/fleet/common/typed-commands.ts'
import type { Project, ProjectMachine } from '../../../src/project/model.ts'
import type { VisitHooks } from '../../shared/subcommand-runner.ts'
import { tableOf } from '../../terminal/table.ts'
import { ReinstallError, type Result } from './laptop/machine-setup.ts'
import { LoginError } from './laptop/ssh.ts'

interface Outcome extends Pick<Result, 'links'> {
  readonly state: Result['state'] | 'failed' | 'unreachable' | 'untouched'
  /** Why the machine is not installed. */
  readonly reason?: string
}

const UNTOUCHED: Outcome = { state: 'untouched', reason: 'another machine has failed' }

export class InstallReport {
  readonly #hooks: VisitHooks
  readonly #machines: readonly ProjectMachine[]
  readonly #outcomes = new Map<ProjectMachine, Outcome>()
  #hasFailedTrial = false

  constructor(hooks: VisitHooks, machines: readonly ProjectMachine[]) {
    this.#hooks = hooks
    this.#machines = machines
  }

  print({ name }: ProjectMachine, line: string): void {
    this.#hooks.print(sanitize(`${name}: ${line}`))
  }

  warn({ name }: ProjectMachine, line: string): void {
    this.#hooks.warn(sanitize(`${name}: ${line}`))
  }

  pass(machine: ProjectMachine, result: Result): void {
    this.#hooks.printJson({ event: 'install', time: Date.now(), host: machine.ssh, ...result })
    this.#outcomes.set(machine, result)
    const count = [...this.#outcomes.values()].filter(({ reason }) => reason === undefined).length
    if (this.#machines.length > 1)
      this.print(machine, `done (${count} of ${this.#machines.length})`)
  }

  hasPassed(machine: ProjectMachine): boolean {
    return (this.#outcomes.get(machine) ?? UNTOUCHED).reason === undefined
  }

  fail(machine: ProjectMachine, error: Error): void {
    if (this.#hooks.signal.aborted) return
    this.#hasFailedTrial ||= error instanceof ReinstallError
    const { name, ssh: host } = machine
    const [reason = '', ...details] = error.message.split('\n').map((line) => sanitize(line))
    this.#hooks.printError(`${name}: ${reason}`, details, { host, name, details })
    this.#outcomes.set(
      machine,
      error instanceof LoginError && error.kind === 'unreachable'
        ? { state: 'unreachable', reason: `check its power and network, and ssh to ${host}` }
        : { state: 'failed', reason: reason.replace(/\. The journal ends with:$/, '') },
    )
  }

  /**
   * @param flags those that a further run needs again.
   * @returns whether all have passed.
   */
  end(project: Project, flags: readonly string[]): boolean {
    const { print, printJson, warn } = this.#hooks
    const machines = this.#machines.map((machine) => ({
      ...(this.#outcomes.get(machine) ?? UNTOUCHED),
      name: machine.name,
      programs: machine.programs.map(({ name }) => name),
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
    if (left.length === 0) return true

    const command = commandFor(project, 'install', ...left, ...flags)
    const advice = `Follow the advice above, or try again with: ${command}`
    warn(`not done on ${left.length} of ${machines.length} machines. ${advice}`)
    if (this.#hasFailedTrial && left.length > 1)
      warn('if a machine needs the new programs of another one, install that one alone first')
    return false
  }
}
