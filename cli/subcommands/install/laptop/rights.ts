// Surrounds the installation of a project's machines with the steps for keys and rights.

import { saveRules } from '../../../../src/fleet/laptop/device-list.ts'
import type { DeviceListing } from '../../../../src/libraries/devices/index.ts'
import type { ProjectMachine } from '../../../../src/project/model.ts'
import { type Visit, type VisitHooks, visit } from '../../../shared/subcommand-runner.ts'
import { hasKey } from '../../devices/joining.ts'
import { networkFlags } from '../plan/admission.ts'
import { offerList } from './first-keys.ts'
import { finishList, prepareList } from './project-list.ts'
import type { Connected, FleetRun } from './rollout.ts'

interface Machines {
  readonly machines: readonly ProjectMachine[]
  /** Those of them that have answered. */
  readonly connected: readonly Connected[]
}

/**
 * @returns the exit code of the changes to the list.
 * @throws UsageError before `install`.
 */
export async function withRights(
  run: FleetRun,
  { machines, connected }: Machines,
  hooks: VisitHooks,
  install: () => Promise<void>,
): Promise<number> {
  const { project, flags, io, report } = run
  // A machine that installs itself cannot change the list.
  if (flags.local) return await install().then(() => 0)

  const isNew = !hasKey(flags)
  if (isNew) await offerList(run, connected, hooks)
  if (isNew && flags.dryRun) {
    for (const { machine } of connected) report.pass(machine, { state: 'planned' })
    return 0
  }

  const withNode = async (act: (context: Visit) => Promise<number>): Promise<number> => {
    const code = await visit(networkFlags(flags), io, act)
    io.signal.throwIfAborted()
    return code
  }
  const listRun = { project, machines, flags, io }
  let agreed: DeviceListing | undefined
  await withNode(async (context) => {
    await context.lyre.start({ signal: context.signal })
    // The offer of a new list has shown its rules.
    if (isNew) await saveRules(context, project)
    agreed = await prepareList(context, listRun)
    return 0
  })

  await install()
  const listing = agreed
  if (listing === undefined || flags.dryRun) return 0
  const installed = machines.filter((machine) => report.hasPassed(machine))
  return await withNode((context) => finishList(context, listRun, listing, installed))
}
