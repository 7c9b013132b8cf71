// Decides how a machine joins the network: it keeps its existing keys, receives the network key, or
// is admitted as a device.

import { readFileSync } from 'node:fs'
import { ownCommand } from '../../../../src/fleet/common/typed-commands.ts'
import { PAIRING_MS } from '../../../../src/fleet/installer/keys.ts'
import type { Findings } from '../../../../src/fleet/plan/findings.ts'
import {
  looksLikeKey,
  NetworkKey,
  openPairing,
  readNetworkKey,
  UsageError,
} from '../../../../src/index.ts'
import {
  type DeviceListing,
  devices,
  hasDevices,
  type ListedDevice,
} from '../../../../src/libraries/devices/index.ts'
import type { Settings } from '../../../../src/project/installed-settings.ts'
import { KEYS, NETWORK_KEY } from '../../../../src/project/machine-paths.ts'
import type { ProcessIo } from '../../../shared/process-io.ts'
import { visit } from '../../../shared/subcommand-runner.ts'
import type { InstallFlags } from '../flags.ts'
import type { Target } from '../laptop/ssh.ts'

/** The network key and the device list, as known to the computer that runs `lyre install`. */
export interface Membership {
  readonly key: NetworkKey | undefined
  /** Undefined in a network with one shared key. */
  readonly devices: readonly ListedDevice[] | undefined
  readonly revoked: DeviceListing['revoked']
}

/** The planned step that lets one machine join the network. */
export interface Admission {
  /** The description of the step that is printed. */
  readonly what: string
  /** The machine's name in the device list. */
  readonly name?: string
  /** Whether the machine replaces another device with the same name. */
  readonly isReplacement?: boolean
  perform?(target: Target, settings: Settings, signal: AbortSignal): Promise<void>
}

/** @throws UsageError if the flags do not fit the network. */
export async function readMembership(flags: InstallFlags, io: ProcessIo): Promise<Membership> {
  const { key: given, local } = flags
  const key =
    given === undefined
      ? undefined
      : looksLikeKey(given)
        ? NetworkKey.parse(given)
        : readNetworkKey(given)

  let listed: DeviceListing | undefined
  if (given !== undefined) {
    await visit(networkFlags(flags), io, async ({ lyre, signal }) => {
      if (!hasDevices(lyre)) return 0
      // Sync the device list first, because another owner may have assigned a name or revoked a
      // key.
      if (!local && !flags.dryRun) await lyre.start({ signal }).then(() => lyre.synced({ signal }))
      listed = devices(lyre).list()
      return 0
    })
  } else if (!local) {
    throw new UsageError(`updates need a sealed network: first run ${ownCommand()} secure`)
  }

  if ((flags.role ?? flags.node) !== undefined && (listed === undefined || local)) {
    throw new UsageError(
      `--${flags.role ? 'role' : 'node'} is for a device that an owner admits over ssh: ${local ? 'leave it out' : `first run ${ownCommand()} devices init`}`,
    )
  }
  return { key, devices: listed?.devices, revoked: listed?.revoked ?? [] }
}

/**
 * The flags for this command's own node. --group is removed, because it applies only to the
 * installed machines.
 */
export function networkFlags(flags: InstallFlags): Omit<InstallFlags, 'group'> {
  const { group: _, ...others } = flags
  return others
}

/**
 * Plans how a machine joins the network.
 * @param name its name, unless it is already a listed device.
 * @throws Error if it cannot join.
 */
export function planAdmission(
  flags: InstallFlags,
  membership: Membership,
  findings: Findings,
  name: string,
): Admission {
  const { key, devices: listed } = membership
  const { network, device: id, offered } = findings.keys
  const keeping = { what: `keep the keys in ${KEYS}` }

  if (flags.invitation !== undefined) return planInvitation(flags.invitation, findings)
  if (key === undefined) {
    if (network !== undefined) return keeping
    throw new Error(
      `there is no ${NETWORK_KEY}: name the network key with --key, or give an image an --invitation`,
    )
  }

  // Search the whole key text, because after a rotation it also contains the former key.
  const isOfOtherNetwork = network !== undefined && !key.format().includes(network)
  if (isOfOtherNetwork && !flags.replace) {
    throw new Error(`${NETWORK_KEY} is the key of another network: --replace replaces it`)
  }

  const isCurrent = network === key.publicKey
  if (listed === undefined) {
    if (isCurrent) return keeping
    return {
      what: 'hand over the network key',
      perform: (target) => target.saveKey(key.format(), isOfOtherNetwork),
    }
  }

  const device = listed.find((one) => one.id === offered) ?? listed.find((one) => one.id === id)
  const { as = device?.name ?? name, role: roles, node: nodes } = flags
  const isSame = (wanted: readonly string[] | undefined, given: readonly string[] = []): boolean =>
    wanted === undefined || wanted.join() === given.join()
  if (
    isCurrent &&
    as === device?.name &&
    id === device.id &&
    isSame(roles, device.roles) &&
    isSame(nodes, device.nodes)
  ) {
    return { ...keeping, name: as }
  }

  if (flags.local) {
    throw new Error(
      `this network has a key for each device: give an image an --invitation, or first run lyre pair --join --key ${NETWORK_KEY}`,
    )
  }
  const replaced = as === device?.name ? undefined : listed.find((one) => one.name === as)
  if (replaced !== undefined && !flags.replace) {
    throw new Error(
      `another device is called ${as}: choose a name with --as, add --replace if that one has broken, or first run lyre revoke ${as}`,
    )
  }

  const given = (roles ?? (replaced ?? device)?.roles)?.join(', ') || 'no role'
  return {
    name: as,
    isReplacement: replaced !== undefined,
    what: `admit it ${replaced ? 'in place of' : 'as'} the device ${as} (${given})`,
    async perform(target, settings, signal) {
      const { deviceKey, interface: wanted, scan } = flags
      const pairing = await openPairing({
        networkKey: key,
        deviceKey,
        as,
        roles,
        nodes,
        replace: replaced !== undefined,
        interface: wanted,
        scan,
        signal,
        forMs: 2 * PAIRING_MS,
      })

      try {
        await Promise.all([
          pairing.done,
          target.join({ code: pairing.code, from: pairing.name }, settings),
        ])
      } catch (error) {
        throw new Error(`it was not admitted over the local network: ${(error as Error).message}`)
      } finally {
        await pairing.close()
      }
    },
  }
}

function planInvitation(path: string, { isBooted, keys }: Findings): Admission {
  if (isBooted) {
    throw new Error(
      `--invitation is for images. Here, first run lyre pair --join --invitation ${path} --key ${NETWORK_KEY}`,
    )
  }
  if (keys.device !== undefined)
    throw new Error(`all copies of the image would be one device: delete ${KEYS}`)
  const text = readFileSync(path, 'utf8')
  return { what: 'copy the invitation', perform: (target) => target.saveInvitation(text) }
}
