// Gives each machine of a plan its turn, and hands moved programs over.

import type { Settings } from '../../project/installed-settings.ts'
import { planMachine } from '../plan/machine-plan.ts'
import type { Job, Plan } from '../plan/plan.ts'
import { withKept } from '../plan/plan.ts'
import type { WantedMachine } from '../plan/wanted.ts'
import { entriesOf, machineSecretsOf } from '../plan/wanted.ts'
import { Admissions } from './admissions.ts'
import type { Verdict } from './batches.ts'
import { BATCH, runInBatches } from './batches.ts'
import type { OldCopy } from './handover.ts'
import { Handover, removeOldCopy } from './handover.ts'
import type { HealthCheck } from './health-check.ts'
import { LocalCode } from './local-code.ts'
import { lookAtMachine } from './look.ts'
import type { Setup } from './machine-setup.ts'
import { install, remove } from './machine-setup.ts'
import { readMembership } from './network-look.ts'
import type { Look, Result, Run } from './run.ts'
import type { Target } from './ssh.ts'

export class Turns {
  /** The machines that have passed. */
  readonly results = new Map<WantedMachine, Result>()
  readonly #run: Run
  readonly #look: Look
  readonly #plan: Plan
  readonly #health: HealthCheck
  readonly #admissions: Admissions
  readonly #oldCopies: readonly (OldCopy & { readonly machine: WantedMachine })[]
  /** The last job that each machine has begun. */
  readonly #latest = new Map<WantedMachine, Job>()
  /** The names of the machines that run their new programs. */
  readonly #receivers = new Set<string>()

  constructor(run: Run, look: Look, plan: Plan, health: HealthCheck) {
    this.#health = health
    this.#run = run
    this.#look = look
    this.#plan = plan
    this.#admissions = new Admissions(run.operator)
    this.#oldCopies = plan.moves.flatMap((move) => {
      const machine = plan.jobs.find((job) => job.machine.name === move.from)?.machine
      return machine ? { ...move, machine, source: look.targets.get(machine) as Target } : []
    })
  }

  async takeAll(): Promise<void> {
    const { project, order } = this.#run.wanted
    // Hosts that flags name take their turns in order, unless that adds up their probations.
    const isSlow = project !== undefined || this.#plan.jobs.some(({ isRunning }) => isRunning)
    const batch = isSlow && !order.remove ? BATCH : 1
    await runInBatches(this.#plan.jobs, (job, isRetry) => this.#take(job, isRetry), batch)
    if (!order.dryRun) await this.#endBrokenMoves()
  }

  pass(machine: WantedMachine, result: Result): void {
    this.results.set(machine, result)
    this.#run.progress.pass(machine, result)
  }

  async #take(job: Job, isRetry: boolean): Promise<Verdict> {
    const { wanted, operator, progress } = this.#run
    const { machine, kept } = job
    let hasSwitched = false
    if (isRetry) progress.print(machine, 'trying again, because it may have needed a later machine')
    for (const { name } of kept)
      progress.print(machine, `${name} stays until its new machine runs it`)

    try {
      const result = await this.#apply(job, () => {
        hasSwitched = true
      })
      this.#receivers.add(machine.name)
      if (kept.length === 0) this.pass(machine, result)
      return 'passed'
    } catch (error) {
      progress.fail(machine, error as Error)
      // After a failed move, the former machine has to keep its copy.
      if (job.moves.length > 0 || operator.signal.aborted) return 'harmful'
      if (hasSwitched && job.isRunning) return 'harmful'
      return hasSwitched && wanted.project ? 'unhealthy' : 'failed'
    }
  }

  async #apply(job: Job, onSwitch: () => void): Promise<Result> {
    const { wanted, operator, progress } = this.#run
    const { machine } = job
    const { target, plan } = await this.#prepare(job)
    if (plan instanceof Error) throw plan

    const setup: Setup = {
      wanted,
      operator,
      target,
      admissions: this.#admissions,
      isReplacement: this.#health.isReplacement(machine),
      checkHealth: (installed, settings) => this.#health.checkTurn(machine, installed, settings),
      beforeSwitch: () => handover.stopOldCopies().then(onSwitch),
      print: (line) => progress.print(machine, line),
      warn: (line) => progress.warn(machine, line),
    }
    const copies = this.#oldCopies.filter(
      ({ to }) => to === machine.name && !this.#receivers.has(to),
    )
    const handover = new Handover(setup, copies)

    try {
      if (plan.kind === 'remove') return await remove(setup, plan)
      const result = await install(setup, plan)
      if (result.state !== 'planned') this.#recordSecrets(machine, plan.settings)
      return result
    } catch (error) {
      await handover.undo()
      throw error
    }
  }

  #recordSecrets(machine: WantedMachine, settings: Settings): void {
    const { secretRecord: record } = this.#look
    const { keepSecret = [] } = this.#run.wanted.order
    record?.learn(machine.name, settings)
    record?.decline(
      machineSecretsOf(entriesOf([machine])).filter(({ name }) => keepSecret.includes(name)),
    )
  }

  /** A machine that this run has changed already needs a new installer, look and plan. */
  async #prepare(job: Job): Promise<{ readonly target: Target; readonly plan: Job['plan'] }> {
    const { wanted, operator, open } = this.#run
    const { machine, kept, plan } = job
    const isRepeated = this.#latest.has(machine)
    this.#latest.set(machine, job)
    if (!isRepeated) return { target: this.#look.targets.get(machine) as Target, plan }

    const target = await open(machine.host)
    const seen = { ...this.#look, membership: await readMembership(operator, wanted) }
    const code = new LocalCode(wanted, operator)
    const one = await lookAtMachine(wanted, code, seen.membership, withKept(machine, kept), target)
    return { target, plan: planMachine(wanted, seen, one) }
  }

  /** A failure has left these machines in the middle of their moves. */
  async #endBrokenMoves(): Promise<void> {
    const { progress } = this.#run
    for (const copy of this.#oldCopies.filter(({ machine }) => !this.results.has(machine))) {
      const moves = this.#plan.moves.filter(({ program }) => program.name === copy.program.name)
      if (moves.every(({ to }) => this.#receivers.has(to)))
        await removeOldCopy(copy, (line) => progress.warn(copy.machine, line))
    }

    for (const [machine, { kept }] of this.#latest) {
      if (kept.length > 0 && this.#receivers.has(machine.name))
        progress.fail(machine, new Error('it has its new programs, but another machine has failed'))
    }
  }
}
