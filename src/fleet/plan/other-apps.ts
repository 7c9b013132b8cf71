// Compares a project with the other applications on its machine. They share a network unless their
// ports differ, so a forgotten one would feed its values and settings into the new one.

import { beaconPortOf, type Changes } from '../../project/installed-settings.ts'

/** The nodes of an application on one machine. */
export interface AppNodes {
  /** Only those that the settings name. */
  readonly names: readonly string[]
  readonly port: number
}

export function appNodesOf(settings: Changes): AppNodes {
  const { programs = [] } = settings
  const names = programs.flatMap((program) => {
    const own = new Map(program.variables)
    return own.get('LYRE_NAME') ?? own.get('LYRE_DEFAULT_NAME') ?? []
  })
  return { names, port: beaconPortOf(settings) }
}

/**
 * Judges only what this run changes, so that a site that runs two applications is not told again.
 * @param nodesByApp what the machine has now. It lacks `app` before its first installation.
 * @returns warnings.
 * @throws Error if a new node would have the name of another application's node.
 */
export function checkOtherApps(
  app: string,
  settings: Changes,
  nodesByApp: Readonly<Record<string, AppNodes>>,
): string[] {
  const { names, port } = appNodesOf(settings)
  const former = Object.hasOwn(nodesByApp, app) ? nodesByApp[app] : undefined
  const added = names.filter((name) => !former?.names.includes(name))
  const others = Object.entries(nodesByApp).filter(
    ([name, one]) => name !== app && one.port === port,
  )

  for (const [other, nodes] of others) {
    const taken = added.filter((name) => nodes.names.includes(name))
    if (taken.length === 0) continue
    const lines = [
      `nothing is installed, because its application ${other} already runs ${taken.join(', ')}`,
      `If you no longer need ${other}, first run ${removalOf(other)}.`,
      'To run both, rename the programs, or set another "port" in "network".',
    ]
    throw new Error(lines.join('\n'))
  }

  if (former !== undefined) return []
  return others.map(
    ([other]) =>
      `it also runs ${other}, which will share its values, maps and services with ${app}. If you no longer need it, run ${removalOf(other)}`,
  )
}

function removalOf(app: string): string {
  return `lyre install HOST --app ${app} --remove`
}
