// Keeps the project file of a second site from taking over a machine of the first.

import { readdirSync, statSync } from 'node:fs'
import { basename, join } from 'node:path'
import { sanitize } from '../../base/wording.ts'
import { UsageError } from '../../index.ts'
import type { Project } from '../../project/model.ts'
import type { SeenMachine } from '../plan/seen.ts'
import type { Wanted } from '../plan/wanted.ts'
import type { Operator } from './operator.ts'

/**
 * Asks before a machine leaves its group. A script goes on, unless another project file has the
 * machine in that group.
 * @throws UsageError
 */
export async function confirmGroupChanges(
  operator: Pick<Operator, 'ask'>,
  { project, order }: Pick<Wanted, 'project' | 'order'>,
  machines: readonly SeenMachine[],
): Promise<void> {
  if (order.yes || order.dryRun || order.remove) return
  const leaving = machines.filter(({ machine: { stated }, findings: { settings } }) => {
    return stated.group && settings.group && stated.group !== settings.group
  })
  const group = leaving[0]?.machine.stated.group
  if (group === undefined) return

  const others = project ? await readOtherProjects(project) : []
  const owners = leaving.map((one) => others.find((other) => hasMachine(other, one)))
  const states = leaving.map(({ machine, findings }, index) => {
    const owner = owners[index]
    const source = owner ? ` of ${basename(owner.file)}` : ''
    return `${machine.name} is in the group ${findings.settings.group}${source}`
  })

  const them = leaving.length === 1 ? 'it' : 'them'
  const question = `${states.join(', ')}. Do you want to move ${them} to ${group}?`
  const answer = await operator.ask(question, false)
  if (answer ?? !owners.some(Boolean)) return

  const staying = project ? `take ${them} out of ${basename(project.file)}` : 'leave out --group'
  throw new UsageError(
    sanitize(
      `nothing is installed, because ${states.join(', ')}. To move ${them} to ${group}, add --yes. Otherwise ${staying}`,
    ),
  )
}

/** The files may call a machine by different names, or reach it at different addresses. */
function hasMachine({ group, machines }: Project, { machine, findings }: SeenMachine): boolean {
  const { name = findings.hostName, group: present } = findings.settings
  return group === present && machines.some((one) => one.name === name || one.ssh === machine.host)
}

/** The files beside this one that describe the same application. */
async function readOtherProjects({ root, file, name }: Project): Promise<Project[]> {
  // It imports the parser, which an install without a project does not need.
  const { readProject } = await import('../../project/read.ts')
  return readdirSync(root)
    .filter((entry) => /\.json[c5]?$/i.test(entry) && entry !== basename(file))
    .flatMap((entry) => {
      try {
        const path = join(root, entry)
        return statSync(path).isFile() ? readProject(path) : []
      } catch {
        // Most such files belong to other tools.
        return []
      }
    })
    .filter((other) => other.name === name)
}
