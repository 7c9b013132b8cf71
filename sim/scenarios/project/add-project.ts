// Implements the tool project(): adds the machines, rights and checks of a project file to a run.

import { EVERYONE } from '../../../protocol/devices/rights.ts'
import { copyOptions } from '../../../src/base/copy-options.ts'
import { refuseUnknownOptions } from '../../../src/base/unknown-options.ts'
import { UsageError } from '../../../src/errors.ts'
import { nodeNameOf, type Project } from '../../../src/project/model.ts'
import { describeInProject } from '../../../src/project/program-description.ts'
import { deviceOf, rulesOf, withdrawnRightsOf } from '../../../src/project/rights.ts'
import type { AnyCopy, CopyRequest } from '../create-copy.ts'
import { FILE_OPTIONS } from '../files/options.ts'
import type { FileCopy } from '../files/program-file-instance.ts'
import type { CapacityTrial } from '../plan-and-result-types.ts'
import type { Programs } from '../program-types.ts'
import type { ScenarioTools } from '../scenario.ts'
import type { WorkRecord } from '../work/work-record.ts'
import { updaterOf, withCopies } from './airtime.ts'
import { addHealthChecks } from './health-checks.ts'
import { LeftOutPrograms } from './left-out.ts'
import { loadProject } from './lookup.ts'
import { installedAppOf, mainFileOf, optionsOf } from './programs.ts'
import type { ProjectOptions, ProjectProgramOptions, SimulatedProject } from './types.ts'
import { sandboxOf } from './unit-sandbox.ts'

const PROGRAM_OPTIONS = {
  ...FILE_OPTIONS,
  address: true,
  node: true,
  firewall: true,
  spare: true,
  fetch: true,
}

/** The parts of a scenario's definition that project() uses. */
export interface ProjectTarget {
  readonly tools: ScenarioTools
  readonly hasWifi: boolean
  readonly trial: CapacityTrial | undefined
  addCopy(request: CopyRequest): AnyCopy
  handleOf(program: string): Programs<unknown>
  warn(text: string): void
  unservedServiceIn(text: string): string | undefined
  readonly work: Pick<WorkRecord, 'findLeftOut'>
}

/** @throws UsageError if the project or an option is wrong. */
export function addProject(target: ProjectTarget, options: ProjectOptions = {}): SimulatedProject {
  refuseUnknownOptions('project()', options, { file: true, programs: true, tolerate: true })
  const { tools, warn, unservedServiceIn } = target
  if (!Array.isArray(options.tolerate ?? []))
    throw new UsageError("tolerate has to be like ['round-failed']")

  const stated = loadProject(options.file)
  const project = target.trial ? withCopies(stated, target.trial) : stated
  const tolerate = [...project.tolerate, ...(options.tolerate ?? [])]
  for (const text of tolerate) tools.tolerate(text)

  const used = [...new Set(project.machines.flatMap(({ programs }) => programs))]
  const leftOut = new LeftOutPrograms(project)
  target.work.findLeftOut = (lacked) => leftOut.findGiver(lacked)
  const names = used.filter(({ kind }) => kind === 'run').map(({ name }) => name)
  if (names.length === 0) {
    throw new UsageError(`no machine of ${project.file} has a program with "run" to simulate`)
  }

  const checkName = (name: string): string => {
    if (names.includes(name)) return name
    throw new UsageError(`the project has no simulated program ${name}; it has ${names.join(', ')}`)
  }
  const added = new Map(Object.entries(options.programs ?? {}))
  for (const [name, given] of added) {
    refuseUnknownOptions(`the program ${checkName(name)}`, given, PROGRAM_OPTIONS)
  }

  for (const right of withdrawnRightsOf(project)) tools.disallow(EVERYONE, right, '*')
  for (const { role, right, pattern } of rulesOf(project)) tools.allow(role, right, pattern)
  addHealthChecks(tools, {
    programs: addMachines(target, project, added),
    leftOut,
    tolerate,
    warn,
    unservedServiceIn,
  })

  const program = (name: string): Programs<unknown> => target.handleOf(checkName(name))
  return { program } as SimulatedProject
}

/** @returns the copies of each program, by its name. */
function addMachines(
  { addCopy, warn, hasWifi }: ProjectTarget,
  project: Project,
  added: ReadonlyMap<string, ProjectProgramOptions>,
): Map<string, FileCopy[]> {
  const app = installedAppOf(project)
  const copies = new Map<string, FileCopy[]>()

  for (const machine of project.machines) {
    const programs = machine.programs.filter(({ kind }) => kind === 'run')
    // The reserved names of commands stay free for the stand-ins of a scenario.
    const device = { ...deviceOf(machine), nodes: deviceOf({ ...machine, programs }).nodes }

    for (const program of programs) {
      const earlier = copies.get(program.name) ?? []
      const given = copyOptions(added.get(program.name) ?? {}, PROGRAM_OPTIONS)
      const description = describeInProject({ project, machine }, program)
      const copy = addCopy({
        program: program.name,
        name: nodeNameOf(machine, program),
        machine: machine.name,
        index: earlier.length,
        main: mainFileOf(app, description),
        options: { ...optionsOf(program, description, given, warn), ...device },
        app,
        sandbox: sandboxOf(program.name, description, warn),
      })
      copies.set(program.name, [...earlier, copy as FileCopy])
    }

    const updater = updaterOf(project, machine)
    if (hasWifi) addCopy({ ...updater, options: { ...updater.options, ...device } })
  }
  return copies
}
