// Changes the list of devices for `lyre install` with a project file. Rules are added before the
// first machine, and nothing is removed until the machines run their new programs.

import { UsageError } from '../../index.ts'
import { devices } from '../../libraries/devices/index.ts'
import {
  movingNames,
  surplusRoles,
  surplusRules,
  unusedRoles,
} from '../../project/list-differences.ts'
import type { ProjectMachine } from '../../project/model.ts'
import type { DeviceDescription } from '../../project/rights.ts'
import { commandFor } from '../common/typed-commands.ts'
import type { ListPlan } from '../plan/list-plan.ts'
import { losesWrites } from '../plan/list-plan.ts'
import { ignoreTimeout, isOwner, saveRules, showChanges, spreadList } from './device-list.ts'
import type { Mesh, Operator, OperatorMesh } from './operator.ts'

/**
 * Shows the changes, and asks.
 * @throws UsageError unless this computer may make them, and the user agrees.
 */
export async function showList(operator: Operator, plan: ListPlan): Promise<void> {
  const { project, listing, added, removed, refusal } = plan
  showChanges(operator, project, plan)
  if (refusal !== undefined) throw new UsageError(refusal)
  if (listing === undefined) await operator.consent('create a list of devices')
  else if (added.length + removed.length > 0) await operator.consent('change the list of devices')
}

/** Creates the list if there is none, and adds the rules. */
export async function beginList(
  operator: Operator,
  { project, listing, added }: ListPlan,
): Promise<void> {
  if (listing === undefined) await operator.createList(project)
  if (added.length === 0) return
  await operator.visit(async (mesh) => {
    const { lyre, signal } = mesh
    await lyre.start({ signal })
    if (listing !== undefined) await lyre.synced({ signal })
    await saveRules(mesh, project)
  })
}

/**
 * Takes the names and roles of moved programs from their former machines, and does --prune.
 * @returns the exit code.
 */
export async function finishList(
  context: OperatorMesh,
  run: ListPlan,
  installed: readonly ProjectMachine[],
): Promise<number> {
  const { project, machines, order, listing: agreed, removed } = run
  if (agreed === undefined) return 0
  const { lyre, signal, print, warn } = context
  const isPruning = order.prune === true && installed.length === machines.length
  if (order.prune && !isPruning)
    warn('--prune has removed nothing, because a machine that has failed may still need it')
  await lyre.start({ signal })
  if (!isOwner(lyre)) return 0
  await lyre.synced({ signal })

  let hasChanged = false
  for (const device of devices(lyre).list().devices) {
    const machine = installed.find(({ name }) => name === device.name)
    const surplus = machine ? surplusRoles(project, machine, agreed) : []
    const roles = machine && !isPruning ? unusedRoles(project, machine, agreed) : surplus
    const nodes = installed.flatMap((to) => movingNames(project, device, to))
    for (const role of surplus.filter((one) => !roles.includes(one))) {
      print(
        `${device.name}: keeps the role ${role}, which its stored entries or earlier code may need: ${commandFor(project, 'install', '--prune')} removes it`,
      )
    }
    if (roles.length + nodes.length === 0) continue
    await takeFrom(context, device.id, { roles, nodes })
    hasChanged = true
  }
  if (hasChanged) await spreadList(context)

  if (!isPruning || removed.length === 0) return 0
  await saveRules(context, project, surplusRules(project, agreed))
  print('Removed the surplus from the list of devices.')
  return losesWrites(run, agreed) ? context.reviewMaps() : 0
}

async function takeFrom(
  { lyre, signal, print }: Mesh,
  id: string,
  taken: DeviceDescription,
): Promise<void> {
  const list = devices(lyre)
  const device = list.device(id)
  const roles = device.roles.filter((role) => role !== 'owner' && !taken.roles.includes(role))
  const nodes = device.nodes.filter((node) => !taken.nodes.includes(node))
  await list.set(id, { roles, nodes }, { timeoutMs: 0, signal }).catch(ignoreTimeout)

  for (const role of taken.roles) print(`${device.name}: no longer has the role ${role}`)
  for (const node of new Set(taken.nodes)) print(`${device.name}: no longer has the name ${node}`)
}
