// Decides how a machine of a project file joins the network, with the roles of its programs.

import { commandFor } from '../../../../src/fleet/common/typed-commands.ts'
import type { Findings, PublicKeys } from '../../../../src/fleet/plan/findings.ts'
import { joiningAdvice, recoveryCommand } from '../../../../src/fleet/plan/key-advice.ts'
import { listedDeviceOf, missingOf } from '../../../../src/project/list-differences.ts'
import type { Described } from '../../../../src/project/project-settings.ts'
import type { InstallFlags } from '../flags.ts'
import { type Admission, type Membership, planAdmission } from './admission.ts'

/** Like planAdmission(). It only adds roles and names, because the installation may still fail. */
export function planProjectAdmission(
  flags: InstallFlags,
  membership: Membership,
  findings: Findings,
  described: Described,
): Admission {
  const { project, machine } = described
  const { name } = machine
  const { key, devices } = membership
  const { keys } = findings
  if (flags.local) return planAdmission({ ...flags, as: name }, membership, findings, name)

  const isOfOtherNetwork = keys.network !== undefined && !key?.format().includes(keys.network)
  if (isOfOtherNetwork && !flags.replace) {
    throw new Error(
      `it is in another network than this computer: ${commandFor(project, 'install', name, '--replace')} takes it out of that one.\nIf the machines should stay as they are, this computer needs their keys. ${joiningAdvice(project, machine)}`,
    )
  }
  if (devices === undefined) {
    if (isOfOtherNetwork || keys.device === undefined)
      return planAdmission(flags, membership, findings, name)
    throw new Error(
      `it is in a list of devices, and this computer is not: first run ${recoveryCommand(project)} with the recovery key`,
    )
  }

  checkCard(described, membership, keys, flags.replace === true)
  const listed = listedDeviceOf(machine, { devices })
  const missing = missingOf(machine, { devices })
  const role = [...listed.roles, ...missing.roles]
  const node = [...listed.nodes, ...missing.nodes]
  return planAdmission({ ...flags, as: name, role, node }, membership, findings, name)
}

/** @throws Error unless the SD card with these keys may become the machine. */
function checkCard(
  { project, machine }: Described,
  { devices = [], revoked }: Membership,
  keys: PublicKeys,
  isReplacing: boolean,
): void {
  const { name } = machine
  const replace = `${commandFor(project, 'install', name, '--replace')}`
  const own =
    devices.find(({ id }) => id === keys.offered) ?? devices.find(({ id }) => id === keys.device)
  if (own?.name === name) return

  if (revoked.some(({ id }) => id === keys.device)) {
    throw new Error(`its key is revoked: write a new system to its SD card, and run ${replace}`)
  }
  const isKnown = [...devices, ...revoked].some((device) => device.name === name)
  if (isReplacing) {
    const hasMachines = devices.some((device) =>
      project.machines.some((one) => one.name === device.name),
    )
    if (isKnown || hasMachines || keys.network !== undefined) return
    const other = project.machines.find((one) => one.name !== name) ?? machine
    throw new Error(
      `the list of devices on this computer has no machine of this project: leave out --replace to add ${name} to it.\nIf the machines were installed from another computer, this one needs their keys. ${joiningAdvice(project, other)}`,
    )
  }

  if (own !== undefined) {
    throw new Error(
      `it has the key of ${own.name}: check its "ssh" in the project file.\nIf you have renamed it, first run ${commandFor(project, 'devices', 'set', own.name, '--rename', name)}\nIf its SD card is a copy, run ${replace}`,
    )
  }
  if (isKnown) {
    throw new Error(
      `the list of devices knows ${name} by another key: if it has a new SD card, run ${replace}`,
    )
  }
}
