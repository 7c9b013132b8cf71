// The deploy of a project: brings the settings that differ before the rollout, and checks after it
// that nothing is left to do.

import { existsSync } from 'node:fs'
import { basename, join } from 'node:path'
import { listNames, sanitize } from '../../../src/base/wording.ts'
import { listingOf } from '../../../src/fleet/common/device-listing.ts'
import { commandFor } from '../../../src/fleet/common/typed-commands.ts'
import { confirmCheckout, projectFactsOf } from '../../../src/fleet/laptop/checkout.ts'
import { readList } from '../../../src/fleet/laptop/device-list.ts'
import { FailingLoops } from '../../../src/fleet/laptop/failing-loops.ts'
import { findMachines, findManualChanges } from '../../../src/fleet/laptop/installed-machines.ts'
import type { Operator } from '../../../src/fleet/laptop/operator.ts'
import { askAboutSecrets } from '../../../src/fleet/laptop/questions.ts'
import { SecretRecord } from '../../../src/fleet/laptop/secret-record.ts'
import type { MachineComparison } from '../../../src/fleet/plan/comparison.ts'
import {
  adviseInstall,
  compareMachines,
  describeDifferences,
  describeUnlisted,
  namesWith,
  needsSettings,
} from '../../../src/fleet/plan/comparison.ts'
import { announcedProgramsOf, findWaiting } from '../../../src/fleet/plan/moves.ts'
import type { Answers, MachineSecret } from '../../../src/fleet/plan/wanted.ts'
import { machineSecretsOf, replacedOn } from '../../../src/fleet/plan/wanted.ts'
import { TimeoutError, UsageError } from '../../../src/index.ts'
import type { Installation, Rollout, VersionFacts } from '../../../src/libraries/files/index.ts'
import { RolloutError } from '../../../src/libraries/files/index.ts'
import type { Project, ProjectMachine } from '../../../src/project/model.ts'
import { findUnrunnable } from '../../../src/project/typescript-needs.ts'
import type { NodeSettings } from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Visit } from '../../shared/subcommand-runner.ts'
import { defaultName } from '../../shared/user-identity.ts'
import { addRulesForDeploy, refuseWithoutRules } from '../devices/project-rules.ts'
import type { InstallFlags } from '../install/flags.ts'
import { createOperator, runOverSsh } from '../install/terminal-operator.ts'
import { wantedByProject } from '../install/wanted-state.ts'

/** How long a machine may take to appear before the deploy goes on without it. */
const SEARCH_MS = 4_000

/** The flags of `lyre deploy` that concern a project. */
export interface ProjectFlags extends NodeSettings, Answers {
  readonly back?: true
  readonly codeOnly?: true
  readonly apply?: true
  readonly yes?: true
  readonly expect?: readonly string[]
  readonly withoutNode?: true
  readonly withoutPackages?: boolean
  /** Patterns as in .gitignore. */
  readonly exclude?: readonly string[]
  readonly data?: readonly string[]
  readonly replace?: true
  /** In milliseconds. */
  readonly probation?: number
  /** In milliseconds. */
  readonly wait?: number
}

/** A machine has not got its settings. The lines above this message say why. */
export class SettingsError extends Error {}

export class ProjectDeploy {
  /** The same for ssh and for the rollout, so that both bring one version. */
  readonly facts: VersionFacts
  readonly #visit: Visit
  readonly #project: Project
  readonly #flags: ProjectFlags
  readonly #io: ProcessIo
  readonly #operator: Operator
  readonly #record: SecretRecord
  readonly #loops: FailingLoops
  #installations: readonly Installation[] = []

  constructor(visit: Visit, project: Project, flags: ProjectFlags, io: ProcessIo) {
    const { origin, needs } = projectFactsOf(project, flags.name ?? defaultName())
    this.facts = {
      origin,
      needs: flags.codeOnly ? undefined : needs,
      withoutNode: flags.withoutNode,
    }
    this.#visit = visit
    this.#project = project
    this.#flags = flags
    this.#io = io
    this.#operator = createOperator(installFlagsOf(flags), io, visit)
    this.#record = new SecretRecord(project, this.#operator)
    this.#loops = new FailingLoops(visit)
  }

  /**
   * Does all that has to come before the code.
   * @returns the machines that the rollout waits for.
   * @throws UsageError if nothing may change; TimeoutError if no machine is here; SettingsError.
   */
  async prepare(): Promise<string[]> {
    const project = this.#project
    const { back, codeOnly, expect = [] } = this.#flags
    await readList(this.#visit, project)
    const machines = await this.#compare(SEARCH_MS)
    const expected = [...new Set([...namesWith(machines, 'ok', 'differs'), ...expect])]
    if (expected.length === 0) {
      throw new TimeoutError(
        `nothing is deployed, because no machine of ${basename(project.file)} is here with ${project.name}. If they are new, or "network" or "group" has changed, run: ${commandFor(project, 'install')}`,
      )
    }
    if (back) return expected

    const runtimes = new Map(this.#installations.map(({ peer, platform }) => [peer.name, platform]))
    const unrunnable = findUnrunnable(project, runtimes)
    if (unrunnable !== undefined) throw new UsageError(`nothing is deployed, because ${unrunnable}`)
    await confirmCheckout(
      this.#operator,
      project,
      this.#installations,
      this.#flags,
      this.facts.origin?.sender,
    )

    await this.#loops.noteFormer()
    this.#reviewUnchanged(machines.filter((one) => codeOnly || !needsSettings(one)))
    if (!codeOnly) await this.#bringSettings(machines)
    await addRulesForDeploy(this.#visit, project, this.#flags, this.#io)
    return expected
  }

  /** @throws RolloutError unless all machines run the project. */
  async verify(rollout: Rollout): Promise<void> {
    const project = this.#project
    const { back, codeOnly } = this.#flags
    if (back) this.#warnOfChangesSince(rollout.id)

    const missing = project.machines
      .map(({ name }) => name)
      .filter((name) => !rollout.machines.some(({ peer }) => peer.name === name))
    if (missing.length > 0)
      throw new RolloutError(describeAbsent(project, missing), { ...rollout, missing })
    const edits = await findManualChanges(this.#visit, project)
    if (edits.length > 0) throw new RolloutError(edits.join('; '), rollout)
    if (back) return
    await this.#verifyLoops(rollout)
    if (codeOnly) return

    // A machine may have come back during the rollout.
    const left = [
      ...(await this.#compare()).filter(needsSettings).map(describeDifferences),
      ...this.#record
        .compare(machineSecretsOf(project.machines))
        .changed.filter(({ name }) => !this.#flags.keepSecret?.includes(name))
        .map(describeSecret),
    ]
    if (left.length > 0)
      throw new RolloutError(`the code is deployed, but ${left.join('; ')}: deploy again`, rollout)
  }

  async #verifyLoops(rollout: Rollout): Promise<void> {
    const { broken, silent } = await this.#loops.check(rollout.machines.map(({ peer }) => peer))
    const status = commandFor(this.#project, 'status')
    const back = commandFor(this.#project, 'deploy', '--back')
    if (broken.length > 0)
      throw new RolloutError(
        `the code is deployed, but since then a loop fails in ${listNames(broken)}, and has not recovered within a minute. To return to the previous version, run: ${back}`,
        rollout,
      )
    if (silent.length > 0)
      throw new RolloutError(
        `the code is deployed, but ${listNames(silent)} did not answer within a minute. To see whether it works, run: ${status}`,
        rollout,
      )
  }

  async #compare(waitMs = 0): Promise<MachineComparison[]> {
    this.#installations = await findMachines(this.#visit, this.#project, waitMs)
    return compareMachines(this.#project, this.#installations, listingOf(this.#visit.lyre))
  }

  /** Warns of the machines that get only code, unless they could not run it. */
  #reviewUnchanged(machines: readonly MachineComparison[]): void {
    const project = this.#project
    const differing = machines.filter(({ state }) => state === 'differs')
    const advice = adviseInstall(project, machines)
    this.#refuseObstacles(differing, advice)

    const warnings = [
      ...differing.map(describeDifferences),
      ...(differing.length > 0 ? [`this deploy brings only code there. ${advice}`] : []),
      ...namesWith(machines, 'unlisted').map((name) => describeUnlisted(project, name)),
    ]
    for (const text of warnings) this.#visit.warn(sanitize(text))
  }

  #refuseObstacles(machines: readonly MachineComparison[], advice: string): void {
    const obstacles = machines.flatMap(({ name, differences }) => {
      const files = this.#installations.find(({ peer }) => peer.name === name)?.programs ?? []
      return [
        ...differences
          .filter(({ stopsDeploy }) => stopsDeploy)
          .map(({ text }) => `${name} ${text}`),
        ...files
          .filter(
            (file) =>
              !file.startsWith('node_modules/') && !existsSync(join(this.#project.app, file)),
          )
          .map((file) => `${name} runs ${file}, which this version lacks`),
      ]
    })
    if (obstacles.length > 0)
      throw new UsageError(
        sanitize(`nothing is deployed, because ${obstacles.join('; ')}. ${advice}`),
      )
  }

  async #bringSettings(machines: readonly MachineComparison[]): Promise<void> {
    const project = this.#project
    const ready = this.#readyAmong(machines)
    const differing = machines.filter(
      (one) => needsSettings(one) && ready.some(({ name }) => name === one.name),
    )
    refuseWithoutRules(this.#visit.lyre, project)
    if (differing.length > 0) await this.#askToApply(differing)

    const all = machineSecretsOf(project.machines)
    const secrets = machineSecretsOf(ready)
    for (const [name, { overrides }] of this.#record.local) {
      if (overrides && all.some((one) => one.name === name))
        this.#visit.warn(
          sanitize(
            `${name} of your environment overrides another value in ${overrides}: to use that, unset the variable`,
          ),
        )
    }
    const answers = await askAboutSecrets(
      this.#operator,
      this.#record.compare(secrets).changed,
      this.#flags,
    )
    const replaced = secrets.filter(({ machine, name }) =>
      replacedOn(machine, answers).includes(name),
    )
    const names = [...differing.map(({ name }) => name), ...replaced.map(({ machine }) => machine)]
    if (names.length > 0) await this.#install(names, answers)

    const { unknown } = this.#record.compare(all)
    if (unknown.length > 0)
      this.#visit.warn(
        `secrets were not compared, because this computer has no record of ${[...new Set(unknown.map(({ name }) => name))].join(', ')} yet. To send a value, add --replace-secret NAME`,
      )
    this.#record.settle([
      ...unknown,
      ...all.filter(({ name }) => answers.keepSecret?.includes(name)),
    ])
  }

  /** The machines that are here, and need not keep a program for one that is off. */
  #readyAmong(machines: readonly MachineComparison[]): ProjectMachine[] {
    const here = this.#project.machines.filter(({ name }) =>
      namesWith(machines, 'ok', 'differs').includes(name),
    )
    const waiting = findWaiting(this.#project, here, announcedProgramsOf(this.#installations))
    for (const [{ name }, reason] of waiting) this.#visit.warn(sanitize(`${name}: ${reason}`))
    return here.filter((machine) => !waiting.has(machine))
  }

  async #askToApply(machines: readonly MachineComparison[]): Promise<void> {
    const { print, printJson } = this.#visit
    const file = basename(this.#project.file)
    const lines = machines.map(describeDifferences)
    print(
      [`These machines differ from ${file}:`, ...lines.map((line) => `  ${sanitize(line)}`)].join(
        '\n',
      ),
    )
    printJson({ event: 'plan', time: Date.now(), machines })

    const question = `Do you want to apply ${file} there over ssh, together with the code?`
    if (this.#flags.apply || (await this.#operator.ask(question, false))) return

    const install = commandFor(this.#project, 'install', ...machines.map(({ name }) => name))
    const advice = `If others deploy too, pull their changes first. To apply ${file} over ssh, add --apply, or run: ${install}`
    this.#refuseObstacles(machines, advice)
    throw new UsageError(
      sanitize(
        `nothing is deployed, because ${lines.join('; ')}. ${advice}. To send only the code, add --code-only`,
      ),
    )
  }

  async #install(names: readonly string[], answers: ProjectFlags): Promise<void> {
    const { exclude, withoutPackages, data = this.#project.data } = answers
    if (exclude || withoutPackages)
      throw new UsageError(
        `settings travel with the whole project: leave out ${exclude ? '--exclude, and set "exclude" in its file' : '--without-packages'}`,
      )

    const flags = installFlagsOf(answers)
    const wanted = {
      ...wantedByProject({ ...this.#project, data }, flags, names),
      facts: this.facts,
    }
    const { exitCode } = await runOverSsh(wanted, flags, this.#io, this.#visit)
    if (exitCode !== 0)
      throw new SettingsError('the deploy has stopped, and no further machine gets this version')

    // The updaters have restarted, and the rollout has to see their new installations.
    await this.#visit.lyre.synced({ signal: this.#visit.signal })
  }

  #warnOfChangesSince(id: string): void {
    for (const { peer, versions } of this.#installations) {
      const { differences = [] } = versions?.find((one) => one.id === id) ?? {}
      if (differences.length === 0) continue
      this.#visit.warn(
        sanitize(
          `settings have changed since that version, and stay: ${peer.name} ${differences.join(', ')}. To restore them too, deploy the earlier ${basename(this.#project.file)}`,
        ),
      )
    }
  }
}

/** Leaves out the flags that mean something else to `lyre install`, or belong to one node. */
function installFlagsOf(flags: ProjectFlags): InstallFlags {
  const { group, name, state, mailboxPort, exclude, data, replace, wait, ...shared } = flags
  return { ...shared, isPartOfDeploy: true }
}

function describeSecret({ machine, name }: MachineSecret): string {
  return `${machine} lacks the new value of ${name}`
}

/** Explains the end of a rollout that has passed on all machines that are here. */
function describeAbsent(project: Project, names: readonly string[]): string {
  return `the version has reached all machines except ${names.join(', ')}. A machine that is off gets code from the others later, but settings and secrets only from you: when it is back, deploy again. For a new one, run: ${commandFor(project, 'install', ...names)}`
}
