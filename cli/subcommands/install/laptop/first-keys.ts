// Offers to create a list of devices if neither this computer nor a machine has a key.

import { listNames } from '../../../../src/base/wording.ts'
import { commandFor } from '../../../../src/fleet/common/typed-commands.ts'
import { showChanges } from '../../../../src/fleet/laptop/device-list.ts'
import type { Findings } from '../../../../src/fleet/plan/findings.ts'
import { joiningAdvice } from '../../../../src/fleet/plan/key-advice.ts'
import { UsageError } from '../../../../src/index.ts'
import type { ProjectMachine } from '../../../../src/project/model.ts'
import { formatRule, rulesOf } from '../../../../src/project/rights.ts'
import type { VisitHooks } from '../../../shared/subcommand-runner.ts'
import { machineName } from '../../device-list/flags.ts'
import { createList } from '../../devices/create-list.ts'
import { requireConsent } from '../../devices/project-rules.ts'
import type { Connected, FleetRun } from './rollout.ts'

/** @throws UsageError if the machines have a network already, or the user does not agree. */
export async function offerList(
  run: FleetRun,
  connected: readonly Connected[],
  hooks: VisitHooks,
): Promise<void> {
  const { project, flags, io } = run
  const unreached = await refuseExistingNetwork(run, connected)
  if (flags.replace) {
    throw new UsageError(
      '--replace needs the keys of the network, and no machine that answers has them: switch on one that has, or leave out --replace to begin a new network',
    )
  }

  const except = unreached.length === 0 ? '' : `, but ${listNames(unreached)} did not answer`
  hooks.print(`Neither this computer nor a machine has a key${except}.`)
  hooks.print(
    `A list of devices gives each machine its own key and rights. For one shared key, first run ${commandFor(project, 'secure')}`,
  )
  showChanges(hooks, project, { added: rulesOf(project).map(formatRule) })
  await requireConsent(hooks, 'create a list of devices', flags, io)
  if (flags.dryRun) return hooks.print('would create a list of devices, and install the machines')

  const own = machineName()
  const name = project.machines.some((machine) => machine.name === own) ? `${own}-owner` : own
  await createList(hooks, { ...flags, name }, io, project)
}

/**
 * Also looks at the machines that this run does not install, because a new SD card has no key.
 * @returns the machines that did not answer.
 */
async function refuseExistingNetwork(
  { project, io, open }: FleetRun,
  connected: readonly Connected[],
): Promise<string[]> {
  const check = (machine: ProjectMachine, { keys }: Findings): void => {
    if (keys.network === undefined) return
    throw new UsageError(
      `${machine.name} has keys, and this computer has none. ${joiningAdvice(project, machine)}`,
    )
  }
  for (const { machine, findings } of connected) check(machine, findings)

  const unreached: string[] = []
  for (const machine of project.machines) {
    if (connected.some((one) => one.machine === machine)) continue
    const findings = await open(machine)
      .then((target) => target.look())
      .catch(() => undefined)
    io.signal.throwIfAborted()
    if (findings === undefined) unreached.push(machine.name)
    else check(machine, findings)
  }
  return unreached
}
