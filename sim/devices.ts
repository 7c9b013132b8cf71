// Sets up a simulated network with a key for each device. It writes the files directly to the
// virtual disks, instead of pairing.

import { toHex } from '../protocol/base/bytes.ts'
import { signEntry } from '../protocol/devices/list-entries.ts'
import { OWNER, type Right } from '../protocol/devices/rights.ts'
import type { SigningPair } from '../protocol/devices/signatures.ts'
import { refuseUnknownOptions } from '../src/base/unknown-options.ts'
import type { Ciphers, Host, Storage } from '../src/host/host.ts'
import { initDevicesAt } from '../src/libraries/devices/init-devices.ts'
import { parseRecoveryKey } from '../src/libraries/devices/recovery-key.ts'
import { devicePathOf, signingPairOf, writeDeviceKey } from '../src/node/devices/device-key.ts'
import { checkRoles, ListEditor } from '../src/node/devices/list-editor.ts'
import type { ListMachine } from '../src/node/devices/list-folder.ts'
import { OwnDevice } from '../src/node/devices/own-device.ts'
import { writeKeyFile } from '../src/node/security/key-file.ts'
import type { NetworkKey } from '../src/node/security/network-key.ts'
import { createCiphers, drawSimulatedKey, mix } from './world/ciphers.ts'
import type { SimulatedDisk } from './world/disk/simulated-disk.ts'
import type { Random } from './world/random.ts'

/** Options of `simulation.createDevices()`. */
export interface SimulatedDevicesOptions {
  /** The machine of the first owner. Default: `laptop`. */
  readonly owner?: string | undefined
  /** Whether nodes refuse what no rule allows. Default: true. */
  readonly enforce?: boolean | undefined
  /** The network key. Default: a new one. */
  readonly networkKey?: NetworkKey | undefined
}

/** What the list says about a simulated device. */
export interface SimulatedDevice {
  /** Its roles, which may include `owner`. Default: none. */
  readonly roles?: readonly string[] | undefined
  /** The names that its nodes may use in addition to the device's name. Default: none. */
  readonly nodes?: readonly string[] | undefined
}

/**
 * Sets up the device list of a simulated network before its nodes start. Each device is the machine
 * with the same name. To change the list later, for example to revoke a device, pass an owner's
 * node to devices() of `lyre/devices`.
 */
export interface SimulatedDevices {
  /**
   * The path of the network key on each admitted machine. Pass it as the option `networkKey` of
   * their nodes.
   */
  readonly networkKey: string
  /**
   * Gives a machine its keys, and the list as it is now. A second call changes its roles and names.
   * @returns the id of the device.
   * @throws UsageError if a name is wrong.
   */
  admit(machine: string, device?: SimulatedDevice): string
  /**
   * Adds a rule, as `lyre allow` does.
   * @throws UsageError if it is wrong.
   */
  allow(role: string, right: Right, pattern?: string): void
  /**
   * Removes a rule, such as `set *` of the role `everyone`.
   * @throws UsageError if there is none.
   */
  disallow(role: string, right: Right, pattern?: string): void
}

const KEY_PATH = '/etc/lyre/network.key'

/**
 * Implements `simulation.createDevices()`.
 * @param diskOf creates the machine if it is new.
 */
export async function createDevices(
  diskOf: (machine: string) => SimulatedDisk,
  random: Random,
  options: SimulatedDevicesOptions,
): Promise<SimulatedDevices> {
  refuseUnknownOptions('createDevices()', options, { owner: true, enforce: true, networkKey: true })
  const { owner: name = 'laptop', enforce = true, networkKey = drawSimulatedKey(random) } = options

  const ciphers = createCiphers((count) => random.bytes(count))
  const machineOf = (machine: string): ListMachine => ({
    storage: storageOf(diskOf(machine)),
    prove: mix,
  })
  const ownerMachine = machineOf(name)

  // A partial host: a real one would count as a process, and keep its machine powered on after the
  // last node crashes.
  const host = { ...ownerMachine, ciphers: async (): Promise<Ciphers> => ciphers } as Host
  const { recoveryKey } = await initDevicesAt(host, { networkKey: KEY_PATH, name, enforce })
  writeKeyFile(ownerMachine.storage, KEY_PATH, networkKey)

  const recovery = signingPairOf(ciphers, parseRecoveryKey(ciphers, recoveryKey))
  const owner = OwnDevice.find(ownerMachine, networkKey, devicePathOf(KEY_PATH)) as OwnDevice
  owner.prepare(ciphers)
  const editor = new ListEditor(owner)
  const pairs = new Map([[name, owner.pair()]])

  return {
    networkKey: KEY_PATH,
    admit(machine, device = {}) {
      refuseUnknownOptions('a device', device, { roles: true, nodes: true })
      const { roles = [], nodes = [] } = device
      const pair = pairs.get(machine) ?? signingPairOf(ciphers)
      const id = toHex(pair.publicKey)
      editor.grant(id, { name: machine, roles: grantedRoles(roles), nodes, invitation: '' })
      if (machine !== name) appoint(owner, recovery, id, roles.includes(OWNER))
      pairs.set(machine, pair)

      const there = machineOf(machine)
      const path = devicePathOf(KEY_PATH)
      const { network, entries } = owner.list
      writeKeyFile(there.storage, KEY_PATH, networkKey)
      new OwnDevice(there, path, pair, network).folder.write(entries.values())
      writeDeviceKey(there.storage, path, { ...pair, network })
      return id
    },
    allow: (role, right, pattern = '') => editor.allow(role, right, pattern),
    disallow: (role, right, pattern = '') => editor.disallow(role, right, pattern),
  }
}

/**
 * The roles that a grant gives.
 * @throws UsageError if one is wrong.
 */
export function grantedRoles(roles: readonly string[]): string[] {
  return checkRoles(Array.isArray(roles) ? roles.filter((role) => role !== OWNER) : roles)
}

/** Adds or removes an owner, as `lyre devices recover` does. */
function appoint(owner: OwnDevice, recovery: SigningPair, id: string, isOwner: boolean): void {
  const { list, folder, networkSignatures } = owner
  const base = list.base?.content
  if (base === undefined || base.owners.includes(id) === isOwner) return
  const owners = isOwner ? [...base.owners, id] : base.owners.filter((other) => other !== id)
  const next = { ...base, generation: base.generation + 1, owners }
  list.add([list.decode(signEntry(networkSignatures, recovery, next))])
  folder.write(list.entries.values())
}

/** A Storage on a simulated disk. Its writes are durable at once, and take no virtual time. */
function storageOf(disk: SimulatedDisk): Storage {
  return {
    date: () => 0,
    folder(path) {
      const prefix = path.endsWith('/') ? path : `${path}/`
      return {
        read: (name) => disk.readFile(prefix + name, 'utf8'),
        list: () =>
          disk
            .paths()
            .flatMap((file) => (file.startsWith(prefix) ? file.slice(prefix.length) : [])),
        writtenAt: () => 0,
        write: (name, text) => disk.writeFile(prefix + name, text),
        claim: () => () => {},
      }
    },
  }
}
