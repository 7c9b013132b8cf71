// Connects the deploy of a project to the flags, the terminal and ssh.

import type { DeployOrder } from '../../../src/fleet/deploy/deploy-plan.ts'
import { ProjectDeploy } from '../../../src/fleet/deploy/project-deploy.ts'
import { changeMachines } from '../../../src/fleet/laptop/change-machines.ts'
import { projectFactsOf } from '../../../src/fleet/laptop/checkout.ts'
import { compareSecrets } from '../../../src/fleet/laptop/secret-exchange.ts'
import { UsageError } from '../../../src/index.ts'
import type { Project } from '../../../src/project/model.ts'
import type { NodeSettings } from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Visit } from '../../shared/subcommand-runner.ts'
import { defaultName } from '../../shared/user-identity.ts'
import type { InstallFlags } from '../install/flags.ts'
import { createOperator, runOverSsh } from '../install/terminal-operator.ts'
import { wantedByProject } from '../install/wanted-state.ts'
import { WAIT_MS } from '../programs/program-visit.ts'
import { restartProgram } from '../programs/restart.ts'

/** The flags of `lyre deploy` that concern a project. */
export interface ProjectFlags extends NodeSettings, DeployOrder {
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

export function createProjectDeploy(
  visit: Visit,
  project: Project,
  flags: ProjectFlags,
  io: ProcessIo,
): ProjectDeploy {
  const { origin, needs } = projectFactsOf(project, flags.name ?? defaultName())
  const facts = {
    origin,
    needs: flags.codeOnly ? undefined : needs,
    withoutNode: flags.withoutNode,
  }
  const shared = installFlagsOf(flags)

  return new ProjectDeploy(project, {
    mesh: visit,
    operator: createOperator(shared, io, visit),
    order: flags,
    facts,

    install(names, answers) {
      const { exclude, withoutPackages, data = project.data } = flags
      if (exclude || withoutPackages)
        throw new UsageError(
          `settings travel with the whole project: leave out ${exclude ? '--exclude, and set "exclude" in its file' : '--without-packages'}`,
        )
      const answered = installFlagsOf({ ...flags, ...answers })
      const wanted = { ...wantedByProject({ ...project, data }, answered, names), facts }
      return runOverSsh(wanted, answered, io, visit, changeMachines)
    },

    async restart(machine, program) {
      const { group, name, state, mailboxPort, ...settings } = flags
      return (
        (await restartProgram({ ...settings, wait: WAIT_MS }, io, `${machine}/${program}`)) === 0
      )
    },

    compareSecrets: (names, record) =>
      runOverSsh(wantedByProject(project, shared, names), shared, io, visit, (run) =>
        compareSecrets(run, record),
      ),
  })
}

/** Leaves out the flags that mean something else to `lyre install`, or belong to one node. */
function installFlagsOf(flags: ProjectFlags): InstallFlags {
  const { group, name, state, mailboxPort, exclude, data, replace, wait, ...shared } = flags
  return { ...shared, isPartOfDeploy: true }
}
