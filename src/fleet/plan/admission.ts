// Decides how a machine joins the network: it keeps its existing keys, receives the network key, or
// is admitted as a device.

import type { ListedDevice } from '../../libraries/devices/index.ts'
import { listedDeviceOf, missingOf } from '../../project/list-differences.ts'
import { KEYS, NETWORK_KEY } from '../../project/machine-paths.ts'
import type { ProjectMachine } from '../../project/model.ts'
import type { Described } from '../../project/project-settings.ts'
import { commandFor } from '../common/typed-commands.ts'
import type { Findings, PublicKeys } from './findings.ts'
import { joiningAdvice, recoveryCommand } from './key-advice.ts'
import type { Membership, SeenMachine } from './seen.ts'
import type { Order, WantedMachine } from './wanted.ts'

/** The step that lets one machine join the network. */
export type Admission = {
  /** The description of the step that is printed. */
  readonly what: string
  /** The machine's name in the device list. */
  readonly name?: string
} & (
  | { readonly kind: 'keep' }
  | { readonly kind: 'key'; readonly isOfOtherNetwork: boolean }
  | { readonly kind: 'invitation'; readonly path: string }
  | (Rights & Pairing)
)

interface Pairing {
  readonly kind: 'pair'
  readonly name: string
  /** Whether another device has had that name. */
  readonly isReplacement: boolean
  /** Whether the SD card has the state of another device, whose identities its nodes give up. */
  readonly isCopy: boolean
}

type Rights = Pick<WantedMachine, 'roles' | 'nodes'>

const KEEP = { kind: 'keep', what: `keep the keys in ${KEYS}` } as const

/**
 * Plans how a machine joins the network.
 * @param name its name, unless it is already a listed device.
 * @throws Error if it cannot join.
 */
export function planAdmission(
  order: Order,
  membership: Membership,
  { machine, findings }: Pick<SeenMachine, 'machine' | 'findings'>,
  name: string,
): Admission {
  const { key, devices } = membership
  const { keys } = findings
  if (order.invitation !== undefined) return planInvitation(order.invitation, findings)
  if (key === undefined && devices === undefined) {
    if (keys.network !== undefined) return KEEP
    throw new Error(
      `there is no ${NETWORK_KEY}: name the network key with --key, or give an image an --invitation`,
    )
  }

  // A machine that installs itself can change neither the list nor the keys of this computer.
  const described = order.local ? undefined : machine.described
  // Search the whole key text, because after a rotation it also contains the former key.
  const isOfOtherNetwork = keys.network !== undefined && !key?.format().includes(keys.network)
  if (isOfOtherNetwork && !order.replace) throw new Error(describeOtherNetwork(described))

  if (devices !== undefined) {
    if (described) checkCard(described, membership, keys, order.replace === true)
    const rights = described ? rightsOf(described.machine, devices) : machine
    return planDevice(order, membership, keys, { ...rights, as: machine.stated.name, name })
  }

  if (described && keys.device !== undefined && !isOfOtherNetwork) {
    throw new Error(
      `it is in a list of devices, and this computer is not: first run ${recoveryCommand(described.project)} with the recovery key`,
    )
  }
  if (keys.network === key?.publicKey) return KEEP
  return { kind: 'key', what: 'hand over the network key', isOfOtherNetwork }
}

/** The device that the list knows by the keys of an SD card. */
export function deviceWith(
  { offered, device }: PublicKeys,
  listed: readonly ListedDevice[],
): ListedDevice | undefined {
  return listed.find(({ id }) => id === offered) ?? listed.find(({ id }) => id === device)
}

function planDevice(
  order: Order,
  { key, devices: listed = [] }: Membership,
  keys: PublicKeys,
  wanted: Rights & { readonly as: string | undefined; readonly name: string },
): Admission {
  const device = deviceWith(keys, listed)
  const { as = device?.name ?? wanted.name, roles, nodes } = wanted
  const isSame = (stated: readonly string[] | undefined, given: readonly string[] = []): boolean =>
    stated === undefined || stated.join() === given.join()

  const isAdmitted =
    keys.network === key?.publicKey && as === device?.name && keys.device === device.id
  if (isAdmitted && isSame(roles, device.roles) && isSame(nodes, device.nodes))
    return { ...KEEP, name: as }
  if (order.local) {
    throw new Error(
      `this network has a key for each device: give an image an --invitation, or first run lyre pair --join --key ${NETWORK_KEY}`,
    )
  }

  const replaced = as === device?.name ? undefined : listed.find((one) => one.name === as)
  if (replaced !== undefined && !order.replace) {
    throw new Error(
      `another device is called ${as}: choose a name with --as, add --replace if that one has broken, or first run lyre revoke ${as}`,
    )
  }

  const given = (roles ?? (replaced ?? device)?.roles)?.join(', ') || 'no role'
  const isCopy = order.replace === true && device !== undefined && device.name !== as
  const renewal = isCopy ? `, and give its nodes other identities than those of ${device.name}` : ''
  const what = `admit it ${replaced ? 'in place of' : 'as'} the device ${as} (${given})${renewal}`
  const isReplacement = replaced !== undefined
  return { kind: 'pair', what, name: as, roles, nodes, isReplacement, isCopy }
}

function planInvitation(path: string, { isBooted, keys }: Findings): Admission {
  if (isBooted) {
    throw new Error(
      `--invitation is for images. Here, first run lyre pair --join --invitation ${path} --key ${NETWORK_KEY}`,
    )
  }
  if (keys.device !== undefined)
    throw new Error(`all copies of the image would be one device: delete ${KEYS}`)
  return { kind: 'invitation', what: 'copy the invitation', path }
}

/** It only adds roles and names, because the installation may still fail. */
function rightsOf(machine: ProjectMachine, devices: readonly ListedDevice[]): Rights {
  const listed = listedDeviceOf(machine, { devices })
  const missing = missingOf(machine, { devices })
  return { roles: [...listed.roles, ...missing.roles], nodes: [...listed.nodes, ...missing.nodes] }
}

function describeOtherNetwork(described: Described | undefined): string {
  if (described === undefined)
    return `${NETWORK_KEY} is the key of another network: --replace replaces it`
  const { project, machine } = described
  return `it is in another network than this computer: ${commandFor(project, 'install', machine.name, '--replace')} takes it out of that one.\nIf the machines should stay as they are, this computer needs their keys. ${joiningAdvice(project, machine)}`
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
  const own = deviceWith(keys, devices)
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
