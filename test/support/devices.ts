/**
 * A network with a key for each device, whose machines are admitted without a pairing. It works in
 * a simulation and on this machine.
 */

import { toHex } from '../../protocol/base/bytes.ts'
import type { Right } from '../../protocol/devices/rights.ts'
import type { Simulation } from '../../sim/index.ts'
import type { Host } from '../../src/host/host.ts'
import { systemHost } from '../../src/host/system/index.ts'
import { createLyre, type Lyre, type LyreOptions } from '../../src/index.ts'
import { initDevicesAt } from '../../src/libraries/devices/init-devices.ts'
import { devicePathOf, signingPairOf, writeDeviceKey } from '../../src/node/devices/device-key.ts'
import { ListEditor } from '../../src/node/devices/list-editor.ts'
import { OwnDevice } from '../../src/node/devices/own-device.ts'
import { findKey, writeKeyFile } from '../../src/node/security/key-file.ts'
import { copyOfKey } from '../../src/node/security/network-key.ts'

interface Machines {
  hostOf(machine: string): Host
  keyPathOf(machine: string): string
  createLyre(options: LyreOptions, machine: string): Lyre
}

export type DeviceNetwork = Awaited<ReturnType<typeof found>>

/** Each device is a machine of the simulation with its name. The owner is `laptop`. */
export function simulatedDevices(simulation: Simulation, { enforce = true } = {}) {
  const hosts = new Map<string, Host>()
  const hostOf = (machine: string) => {
    if (!hosts.has(machine)) hosts.set(machine, simulation.createHost({ machine }))
    return hosts.get(machine) as Host
  }
  const create = (options: LyreOptions, machine: string) =>
    simulation.createLyre(options, { machine })
  return found({ hostOf, keyPathOf: () => '/etc/lyre/network.key', createLyre: create }, enforce)
}

/**
 * Each device has a folder with its name in `folder`. Pass `interface` and `beaconPort` to its
 * nodes.
 */
export function realDevices(folder: string, { enforce = true } = {}) {
  const keyPathOf = (machine: string) => `${folder}/${machine}/network.key`
  return found(
    { hostOf: () => systemHost, keyPathOf, createLyre: (options) => createLyre(options) },
    enforce,
  )
}

async function found(machines: Machines, enforce: boolean) {
  const { hostOf, keyPathOf } = machines
  const host = hostOf('laptop')
  const ciphers = await host.ciphers()
  const { recoveryKey } = await initDevicesAt(host, {
    networkKey: keyPathOf('laptop'),
    name: 'laptop',
    enforce,
  })

  const networkKey = findKey(host, keyPathOf('laptop'))
  const owner = OwnDevice.find(host, networkKey, undefined) as OwnDevice
  owner.prepare(ciphers)
  const editor = new ListEditor(owner)
  const giveKey = (machine: string) =>
    writeKeyFile(hostOf(machine).storage, keyPathOf(machine), copyOfKey(networkKey, false))

  return {
    recoveryKey,
    keyPathOf,
    hostOf,
    /** Gives a machine only the network key. */
    giveKey,
    /**
     * Admits a machine, which gets the list as it is now.
     * @returns its id.
     */
    admit(
      name: string,
      { roles = [] as string[], nodes = [] as string[], replace = false, hasList = true } = {},
    ): string {
      const pair = signingPairOf(ciphers)
      const path = devicePathOf(keyPathOf(name))
      editor.grant(
        toHex(pair.publicKey),
        { name, roles, nodes, invitation: '' },
        replace ? editor.find(name) : undefined,
      )

      const { network, entries } = owner.list
      giveKey(name)
      if (hasList) new OwnDevice(hostOf(name), path, pair, network).folder.write(entries.values())
      writeDeviceKey(hostOf(name).storage, path, { ...pair, network })
      return toHex(pair.publicKey)
    },
    /**
     * Changes the list on the disk of the laptop. For running nodes, use devices() with a node of
     * the laptop.
     */
    allow: (role: string, right: Right, pattern = '*') => editor.allow(role, right, pattern),
    disallow: (role: string, right: Right, pattern = '*') => editor.disallow(role, right, pattern),
    /** Creates a node on a machine. By default it has the name of the machine. */
    node: (machine: string, options: LyreOptions = {}): Lyre =>
      machines.createLyre({ name: machine, networkKey: keyPathOf(machine), ...options }, machine),
  }
}
