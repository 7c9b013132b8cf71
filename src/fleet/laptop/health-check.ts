// Judges the machines of an install over the network: each in its turn, and all at the end.

import { sanitize } from '../../base/wording.ts'
import type { Settings } from '../../project/installed-settings.ts'
import { NETWORK_KEY } from '../../project/machine-paths.ts'
import type { ProgramCrashes } from '../installer/replacement-mark.ts'
import { isReplacement } from '../plan/replacements.ts'
import type { SeenMachine } from '../plan/seen.ts'
import type { Wanted, WantedMachine } from '../plan/wanted.ts'
import type { Finding } from '../verdict/findings.ts'
import { describeFinding } from '../verdict/sentences.ts'
import type { Installed } from '../verdict/sight.ts'
import { awaitVerdict, type FinalVerdict, type Subject } from './fleet-look.ts'
import type { MeshOptions, Operator, OperatorMesh } from './operator.ts'
import { describeRemark, remarksOf } from './remarks.ts'
import type { Look, Run } from './run.ts'

/** A failing loop needs up to this time to become a problem. */
const WATCH_MS_MIN = 5_000

/** The sentences of a verdict. */
export interface Health {
  readonly faults: readonly string[]
  readonly warnings: readonly string[]
}

export interface Arrival extends Omit<Installed, 'isFirst' | 'isReplacement'> {
  /** Set if this run repeats a failed replacement: the crashes of the earlier attempts. */
  readonly earlierCrashes: readonly ProgramCrashes[] | undefined
}

export class HealthCheck {
  readonly #wanted: Wanted
  readonly #operator: Operator
  readonly #look: Look
  readonly #installed = new Map<WantedMachine, Installed>()
  #group = ''
  /** The findings that this run is not to blame for. */
  #before: readonly Finding[]

  constructor({ wanted, operator }: Pick<Run, 'wanted' | 'operator'>, look: Look) {
    this.#wanted = wanted
    this.#operator = operator
    this.#look = look
    this.#before = look.before
  }

  /** The machines that this run has switched. */
  get installed(): Installed[] {
    return [...this.#installed.values()]
  }

  isReplacement(machine: WantedMachine): boolean {
    return isReplacement(this.#wanted.order, this.#look.membership, this.#seen(machine))
  }

  /**
   * Waits until one machine is in order. The problems of a project's programs are left for the end,
   * because a new client may need the new server.
   */
  async checkTurn(machine: WantedMachine, arrival: Arrival, settings: Settings): Promise<Health> {
    const { app, project, order, waitMs } = this.#wanted
    const { group } = settings
    const { earlierCrashes, ...arrived } = arrival
    const installed = {
      ...arrived,
      isFirst: !this.#seen(machine).findings.isRunning || this.isReplacement(machine),
      isReplacement: this.isReplacement(machine),
    }
    if (earlierCrashes) this.#before = asForNewCard(this.#before, installed.name, earlierCrashes)
    this.#installed.set(machine, installed)
    this.#group = group

    const isAlone = project === undefined || order.local
    // Without a project there was no first look, so a crash may be an old one.
    const scope = { machines: [installed.name], hasCrashes: project !== undefined, hasFleet: false }
    const subject: Subject = isAlone
      ? { app, group, scope, installed: [installed] }
      : { app, group, scope, project, installed: this.installed }

    return await this.#visit(order.local ? localOptionsOf(settings) : {}, async (mesh) => {
      const command = isAlone ? 'install' : 'turn'
      const wait = { command, before: this.#before, longMs: waitMs } as const
      return this.#describe(await awaitVerdict(mesh, subject, wait), mesh)
    })
  }

  /**
   * Judges all machines together, after the last turn. If the run has failed already, it waits for
   * nothing.
   * @returns the faults of each machine that has some. Undefined stands for all others.
   */
  async checkAll(
    passed: readonly WantedMachine[],
  ): Promise<Map<WantedMachine | undefined, readonly string[]>> {
    const { app, project, order, machines, waitMs } = this.#wanted
    const installed = passed.flatMap((machine) => this.#installed.get(machine) ?? [])
    const failed = machines.filter((machine) => !passed.includes(machine)).map(({ name }) => name)
    const faults = new Map<WantedMachine | undefined, readonly string[]>()
    if (order.local || order.isPartOfDeploy || installed.length < (project ? 1 : 2)) return faults

    // Without a project, the turns have judged each machine.
    const names = project?.machines.map(({ name }) => name) ?? []
    const subject: Subject = {
      app,
      group: this.#group,
      project,
      record: this.#look.secretRecord,
      installed: installed.map(afterTurn),
      scope: {
        machines: names.filter((name) => !failed.includes(name)),
        hasCrashes: project !== undefined,
        hasFleet: true,
      },
    }
    await this.#visit({}, async (mesh) => {
      if (failed.length === 0) await this.#watchReplacements(mesh)

      const onWait = (): void => mesh.print('something is wrong: waiting for it to clear')
      const longMs = failed.length > 0 ? 0 : waitMs
      const wait = { command: 'install', before: this.#before, longMs, onWait } as const
      const verdict = await awaitVerdict(mesh, subject, wait)

      for (const warning of this.#describe(verdict, mesh).warnings) mesh.warn(sanitize(warning))
      for (const failure of verdict.failures) {
        // Without its time to recover, a problem takes no machine's pass away.
        const candidates = failed.length > 0 ? [] : passed
        const machine = candidates.find(
          (one) => this.#installed.get(one)?.name === machineOf(failure),
        )
        faults.set(machine, [...(faults.get(machine) ?? []), describeFinding(failure, project)])
      }
    })
    return faults
  }

  /**
   * A replacement has had no probation in which its problems could show. It gets none while a
   * machine is absent, because they would fail nothing.
   */
  async #watchReplacements(mesh: OperatorMesh): Promise<void> {
    const { project, probationMs } = this.#wanted
    const names = this.installed.filter((one) => one.isReplacement).map(({ name }) => name)
    const present = [...this.installed, ...this.#look.installations.map(({ peer }) => peer)]
    const isWhole = project?.machines.every(({ name }) => present.some((one) => one.name === name))
    if (names.length === 0 || !isWhole) return

    const ms = Math.max(probationMs, WATCH_MS_MIN)
    mesh.print(`watching the programs of ${names.join(', ')} for ${ms / 1_000} s`)
    await mesh.pause(ms)
  }

  /** A second turn finds the programs of the first one, which are no proven version. */
  #seen(machine: WantedMachine): SeenMachine {
    return this.#look.machines.find((one) => one.machine === machine) as SeenMachine
  }

  #visit<Result>(
    options: MeshOptions,
    act: (mesh: OperatorMesh) => Promise<Result>,
  ): Promise<Result> {
    const started = async (mesh: OperatorMesh): Promise<Result> => {
      await mesh.lyre.start({ signal: mesh.signal })
      return await act(mesh)
    }
    return this.#operator.visit(started, { ...options, isObserver: true })
  }

  #describe(verdict: FinalVerdict, { hints }: OperatorMesh): Health {
    const { project } = this.#wanted
    const { failures } = verdict
    const describe = (finding: Finding): string => describeFinding(finding, project)
    const isUnfound = failures.some(({ kind }) => kind === 'machine-unfound')
    return {
      faults: [...failures.map(describe), ...(isUnfound ? hints() : [])],
      warnings: remarksOf(verdict).map((one) => describeRemark(one, verdict, project)),
    }
  }
}

/** The turn has waited for the nodes, so only those that the code may hide are still expected. */
function afterTurn(installed: Installed): Installed {
  return installed.causes.length > 0 ? installed : { ...installed, programCount: 0 }
}

/**
 * The faults of a failed replacement excuse none of the next one. Only its crashes do not count,
 * and neither does what peers still report about the nodes of the card.
 */
function asForNewCard(
  before: readonly Finding[],
  machine: string,
  crashes: readonly ProgramCrashes[],
): Finding[] {
  const isFromPeers = (one: Finding): boolean =>
    one.kind === 'aftermath' && one.problem.subject === one.node
  return [
    ...before.filter((one) => machineOf(one) !== machine || isFromPeers(one)),
    ...crashes.map((crash): Finding => ({ ...crash, kind: 'crashed-earlier', machine })),
  ]
}

function machineOf(finding: Finding): string | undefined {
  return 'machine' in finding ? finding.machine : undefined
}

/** With --local, our node takes the key, port and interface of the services, to find them. */
function localOptionsOf({ variables }: Settings): MeshOptions {
  const { LYRE_PORT: port, LYRE_INTERFACE: interfaces } = Object.fromEntries(variables)
  return {
    key: NETWORK_KEY,
    ...(port && { port: Number(port) }),
    ...(interfaces && { interface: interfaces.split(',') }),
  }
}
