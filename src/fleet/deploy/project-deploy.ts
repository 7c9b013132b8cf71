// The deploy of a project: it looks, plans, brings settings and code, looks again, and judges.

import { existsSync } from 'node:fs'
import { basename, join } from 'node:path'
import { listNames, sanitize } from '../../base/wording.ts'
import { type Peer, UsageError } from '../../index.ts'
import type {
  DeployOptions,
  Installation,
  Rollout,
  RolloutOptions,
  VersionFacts,
} from '../../libraries/files/index.ts'
import { runDeploy } from '../../libraries/updates/deploy/deploy.ts'
import { withFolderName } from '../../libraries/updates/deploy/folder-name.ts'
import type { Project } from '../../project/model.ts'
import { findUnrunnable } from '../../project/typescript-needs.ts'
import { localStore } from '../common/versions.ts'
import { confirmCheckout } from '../laptop/checkout.ts'
import { readList } from '../laptop/device-list.ts'
import { awaitVerdict, lookAtFleet, type Subject, subjectOf } from '../laptop/fleet-look.ts'
import { findMachines } from '../laptop/installed-machines.ts'
import type { Mesh, Operator } from '../laptop/operator.ts'
import { describeRemark } from '../laptop/remarks.ts'
import type { Outcome } from '../laptop/run.ts'
import { SecretRecord } from '../laptop/secret-record.ts'
import { describeDifferences } from '../plan/comparison.ts'
import { mayServe, rankOf } from '../plan/machine-order.ts'
import { type Answers, machineSecretsOf, replacedOn } from '../plan/wanted.ts'
import { assess } from '../verdict/assess.ts'
import type { Finding } from '../verdict/findings.ts'
import { RECOVERY_MS } from '../verdict/node-findings.ts'
import type { Sight } from '../verdict/sight.ts'
import { type DeployOrder, type DeployPlan, planDeploy } from './deploy-plan.ts'
import { addRules, refuseWithoutRules } from './deploy-rules.ts'
import { decideSecrets } from './deploy-secrets.ts'
import { describeFailures, errorOf, showWarnings } from './deploy-verdict.ts'
import { ProjectRollback } from './project-rollback.ts'

/** How long a machine may take to appear before the deploy goes on without it. */
const SEARCH_MS = 4_000

/** What the command gives to a deploy. */
export interface DeployContext {
  readonly mesh: Mesh
  readonly operator: Operator
  readonly order: DeployOrder
  /** The same for ssh and for the rollout, so that both bring one version. */
  readonly facts: VersionFacts
  /** Installs machines over ssh. */
  install(names: readonly string[], answers: Answers): Promise<Outcome>
  /**
   * Starts a program as `lyre restart` does, which also prints a failure.
   * @returns whether it runs.
   */
  restart(machine: string, program: string): Promise<boolean>
  /** Runs compareSecrets() on machines. */
  compareSecrets(
    names: readonly string[],
    record: SecretRecord,
  ): Promise<ReadonlyMap<string, Installation['secretIds']>>
}

/**
 * The deploy has ended because of a machine that it has installed, or a program that it started.
 */
export class SettingsError extends Error {}

export class ProjectDeploy {
  readonly #context: DeployContext
  readonly #project: Project
  readonly #subject: Subject
  /** Undefined in a rollback, which sends no secrets. */
  readonly #record: SecretRecord | undefined
  /** The findings of the first look. */
  #before: readonly Finding[] = []
  /** What the machines announced then. */
  #installations: readonly Installation[] = []
  /** The machines whose programs this deploy starts again. */
  readonly #restarted = new Set<string>()
  /** What going back would not undo, such as `the secret TOKEN`. */
  readonly #lasting: string[] = []

  constructor(project: Project, context: DeployContext) {
    this.#context = context
    this.#project = project
    this.#record = context.order.back ? undefined : new SecretRecord(project, context.operator)
    this.#subject = subjectOf(project, this.#record)
  }

  /**
   * Brings settings, rules and code to the machines.
   * @throws UsageError if nothing may change; TimeoutError if no machine is here; SettingsError;
   *   RolloutError.
   */
  async run(stages: RolloutOptions, version: DeployOptions): Promise<Rollout> {
    const project = this.#project
    const { mesh, operator, order, facts } = this.#context
    const { lyre } = mesh
    const { name, group, app: folder } = project

    const sight = await this.#lookFirst()
    const plan = planDeploy(project, order, sight, this.#findLackingFiles())
    const expect = plan.expected
    const store = localStore(lyre.disk)
    const shared = { ...stages, group, expect, rankOf: (peer: Peer) => rankIn(project, peer) }
    if (this.#record === undefined) {
      await this.#confirmStopped(this.#installations)
      let isTold = false
      const onRollout = (rollout: Rollout): void => {
        if (!isTold) this.#warnOfChangesSince(rollout.id)
        isTold = true
        stages.onRollout?.(rollout)
      }
      return await new ProjectRollback({
        rollOut: (step) =>
          runDeploy(store, lyre, {
            ...shared,
            ...step,
            name,
            folder: undefined,
            expect: step.only ?? expect,
          }),
        isServer: (peer) => isServerIn(project, peer),
        onRollout,
        print: mesh.print,
      }).run()
    }

    await this.#checkCode()
    for (const warning of plan.warnings) mesh.warn(sanitize(warning))
    if (!order.codeOnly) await this.#bringSettings(plan, this.#record)
    await addRules(mesh, operator, project)

    const rollout = await runDeploy(withFolderName(store, folder, name), lyre, {
      ...shared,
      ...version,
      folder,
      facts: { ...facts, exclude: project.exclude },
      hasAbsent: project.machines.some((machine) => !expect.includes(machine.name)),
      beforeOffer: (machines) => this.#confirmStopped(machines),
    })
    await this.#startStopped(expect)
    return rollout
  }

  /**
   * @returns why `lyre status` fails although the deploy does not, as for an earlier problem.
   * @throws RolloutError if a finding fails the deploy.
   */
  async verify(rollout: Rollout): Promise<string[]> {
    const project = this.#project
    const { mesh, order } = this.#context
    const verdict = await awaitVerdict(mesh, this.#subject, {
      command: order.back ? 'back' : order.codeOnly ? 'codeOnly' : 'deploy',
      before: this.#before,
      longMs: RECOVERY_MS,
      onWait: () => mesh.print('something is wrong: waiting up to a minute for it to clear'),
    })
    if (verdict.failures.length === 0) {
      showWarnings(mesh, project, verdict, verdict.tolerated)
      const isIdle = rollout.isUnchanged && this.#restarted.size === 0
      if (isIdle) mesh.print('nothing to do, so no program has restarted')
      return verdict.tolerated.map((one) => describeRemark(one, verdict, project))
    }

    showWarnings(mesh, project, verdict)
    // An install of this deploy may have brought the code before the rollout.
    const { isUnchanged, ...changed } = rollout
    const isCodeNew = isUnchanged && (await this.#hasCodeChanged())
    throw errorOf(project, verdict.failures, isCodeNew ? changed : rollout, this.#lasting)
  }

  async #hasCodeChanged(): Promise<boolean> {
    const now = await findMachines(this.#context.mesh, this.#project)
    return now.some(({ peer, content }) =>
      this.#installations.some((one) => one.peer.name === peer.name && one.content !== content),
    )
  }

  async #lookFirst(): Promise<Pick<Sight, 'installations' | 'listing'>> {
    const { mesh, order } = this.#context
    const listing = await readList(mesh, this.#project)
    this.#installations = await findMachines(mesh, this.#project, SEARCH_MS)
    // Nothing fails a rollback only because it is new, so it need not wait for any status.
    if (order.back) return { listing, installations: this.#installations }

    const sight = await lookAtFleet(mesh, subjectOf(this.#project), SEARCH_MS)
    this.#before = assess(this.#subject, sight)
    this.#installations = sight.installations
    return sight
  }

  #findLackingFiles(): string[] {
    return this.#installations
      .flatMap(({ programs = [] }) => programs)
      .filter(
        (file) => !file.startsWith('node_modules/') && !existsSync(join(this.#project.app, file)),
      )
  }

  /** @throws UsageError if a machine cannot run it, or the user will not undo a running commit. */
  async #checkCode(): Promise<void> {
    const project = this.#project
    const { operator, order, facts } = this.#context
    const runtimes = new Map(this.#installations.map(({ peer, platform }) => [peer.name, platform]))
    const unrunnable = findUnrunnable(project, runtimes)
    if (unrunnable !== undefined) throw new UsageError(`nothing is deployed, because ${unrunnable}`)
    await confirmCheckout(operator, project, this.#installations, order, facts.origin?.sender)
  }

  async #bringSettings(plan: DeployPlan, record: SecretRecord): Promise<void> {
    const { mesh, operator, order } = this.#context
    refuseWithoutRules(mesh.lyre, this.#project)
    if (plan.differing.length > 0) await this.#askToApply(plan)

    const differing = plan.differing.map(({ name }) => name)
    const installations = this.#installations
    const compare = (names: readonly string[]) => this.#compareSecrets(names, record)
    const context = { operator, record, installations, compare }
    const { answers, lacking } = await decideSecrets(context, order, plan.ready, differing)

    const names = [...new Set([...differing, ...lacking])]
    const sent = machineSecretsOf(plan.ready).filter(
      ({ machine, name }) => names.includes(machine) && replacedOn(machine, answers).includes(name),
    )
    if (differing.length > 0) this.#lasting.push('the new settings')
    this.#lasting.push(...new Set(sent.map(({ name }) => `the new value of the secret ${name}`)))
    if (names.length > 0) await this.#install(names, answers)
    const all = machineSecretsOf(this.#project.machines)
    record.decline(all.filter(({ name }) => answers.keepSecret?.includes(name)))
  }

  async #askToApply({ differing: machines, refusal }: DeployPlan): Promise<void> {
    const { mesh, operator, order } = this.#context
    const file = basename(this.#project.file)
    const lines = machines.map((one) => `  ${sanitize(describeDifferences(one))}`)
    mesh.print([`These machines differ from ${file}:`, ...lines].join('\n'))
    mesh.printJson({ event: 'plan', time: Date.now(), machines })

    const question = `Do you want to apply ${file} there over ssh, together with the code?`
    if (!order.apply && !(await operator.ask(question, false))) throw refusal
  }

  async #compareSecrets(names: readonly string[], record: SecretRecord): Promise<Installation[]> {
    const ids = await this.#context.compareSecrets(names, record)
    const compared = this.#installations.filter(({ peer }) => ids.has(peer.name))

    // The last look has to see the new ids, which an updater reads within a second.
    const isAnnounced = ({ peer, secretIds }: Installation): boolean =>
      !ids.has(peer.name) || JSON.stringify(secretIds) === JSON.stringify(ids.get(peer.name))
    await findMachines(this.#context.mesh, this.#project, SEARCH_MS, undefined, (all) =>
      all.every(isAnnounced),
    )
    return compared.map((one) => ({ ...one, secretIds: ids.get(one.peer.name) }))
  }

  async #install(names: readonly string[], answers: Answers): Promise<void> {
    const { mesh, install } = this.#context
    await this.#confirmStopped(this.#installations.filter(({ peer }) => names.includes(peer.name)))
    const { exitCode, installed } = await install(names, answers)
    const stopped = 'the deploy has stopped, and no further machine gets this version'
    if (exitCode !== 0) throw new SettingsError(stopped)

    // The updaters have restarted, and the rollout has to see their new installations.
    await mesh.lyre.synced({ signal: mesh.signal })

    // Each machine has passed its turn, and the rollout may mend what is wrong on the others.
    const scope = { machines: [], hasCrashes: true, hasFleet: false }
    const wait = { command: 'turn', before: this.#before, longMs: 0 } as const
    const { failures } = await awaitVerdict(mesh, { ...this.#subject, installed, scope }, wait)
    if (failures.length > 0)
      throw new SettingsError(
        sanitize(`${stopped}: ${describeFailures(this.#project, failures, {}, this.#lasting)}`),
      )
  }

  /** Unchanged code restarts nothing, but the project file says that its programs run. */
  async #startStopped(names: readonly string[]): Promise<void> {
    const machines = this.#installations.filter(
      (one) =>
        names.includes(one.peer.name) &&
        !this.#restarted.has(one.peer.name) &&
        stoppedOn(one).length > 0,
    )
    await this.#confirmStopped(machines)

    for (const machine of machines) {
      const { name } = machine.peer
      for (const program of stoppedOn(machine)) {
        if (!(await this.#context.restart(name, program)))
          throw new SettingsError(
            sanitize(`the code is deployed, but ${program} does not run on ${name}`),
          )
        this.#before = this.#before.filter(
          (one) =>
            one.kind !== 'machine-problem' ||
            one.machine !== name ||
            one.problem.subject !== program,
        )
      }
    }
  }

  /** @throws UsageError if the user wants the programs that somebody has stopped to stay so. */
  async #confirmStopped(machines: readonly Installation[]): Promise<void> {
    const { mesh, operator, order } = this.#context
    for (const { peer } of machines) this.#restarted.add(peer.name)
    const stopped = machines.flatMap((one) =>
      stoppedOn(one).map((program) => `${program} on ${one.peer.name}`),
    )
    if (stopped.length === 0) return

    mesh.warn(
      sanitize(`this deploy starts what somebody has stopped by hand: ${listNames(stopped)}`),
    )
    if (order.yes || order.back) return
    if ((await operator.ask('Do you want to go on?', false)) === false)
      throw new UsageError('the deploy has ended, and has started nothing that was stopped')
  }

  #warnOfChangesSince(id: string): void {
    for (const { peer, versions } of this.#installations) {
      const { differences = [] } = versions?.find((one) => one.id === id) ?? {}
      if (differences.length === 0) continue
      this.#context.mesh.warn(
        sanitize(
          `settings have changed since that version, and stay: ${peer.name} ${differences.join(', ')}. If it needs the settings of its first deploy, deploy the earlier ${basename(this.#project.file)}`,
        ),
      )
    }
  }
}

function rankIn(project: Project, updater: Peer): number {
  return rankOf({ isServer: isServerIn(project, updater) })
}

function isServerIn({ machines }: Project, updater: Peer): boolean {
  return mayServe(machines.find(({ name }) => name === updater.name))
}

function stoppedOn({ runs = [] }: Installation): string[] {
  return runs.filter(({ state }) => state === 'stopped').map(({ program }) => program)
}
