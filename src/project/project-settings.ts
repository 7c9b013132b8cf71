// Turns a machine of the project file into the settings of its installation.

import { merge, type Program, type Settings } from './installed-settings.ts'
import { pickMachineSettings } from './machine-settings.ts'
import { nodeNameOf, type Project, type ProjectMachine } from './model.ts'

/** A machine that the project file describes. */
export interface Described {
  readonly project: Project
  readonly machine: ProjectMachine
}

/** The settings that the file states. They lack what only the machine knows, such as secrets. */
export function settingsOf(project: Project, machine: ProjectMachine): Settings {
  const programs = machine.programs.map(
    (program): Program => ({
      name: program.name,
      kind: program.kind,
      command: program.command,
      variables: [['LYRE_DEFAULT_NAME', nodeNameOf(machine, program)], ...program.env],
      secrets: program.secrets,
    }),
  )

  const variables = [...project.network, ...machine.env]
  return merge({
    name: machine.name,
    group: project.group,
    exclude: project.exclude,
    programs,
    variables,
    publicVariables: variables,
    ...pickMachineSettings(machine),
  })
}
