// Creates a network's list of devices, with this machine as its owner.

import { toHex } from '../../../protocol/base/bytes.ts'
import { type Statement, signEntry } from '../../../protocol/devices/list-entries.ts'
import { DEFAULT_RIGHTS, EVERYONE } from '../../../protocol/devices/rights.ts'
import { checkType } from '../../base/argument-checks.ts'
import { refuseUnknownOptions } from '../../base/unknown-options.ts'
import { UsageError } from '../../errors.ts'
import type { Host } from '../../host/host.ts'
import {
  findDevicePath,
  readDeviceKey,
  signingPairOf,
  writeDeviceKey,
} from '../../node/devices/device-key.ts'
import { checkDeviceName } from '../../node/devices/list-editor.ts'
import { OwnDevice } from '../../node/devices/own-device.ts'
import { readKeyFile, writeKeyFile } from '../../node/security/key-file.ts'
import { copyOfKey, drawNetworkKey, needsDeviceKey } from '../../node/security/network-key.ts'
import { formatRecoveryKey } from './recovery-key.ts'

/** Where a machine has its keys. */
export interface KeyFiles {
  /** The path of the file with the network key. */
  readonly networkKey: string
  /** The path of the device key. Default: `networkKey` with `.device` at its end. */
  readonly deviceKey?: string | undefined
}

/** Options of initDevices(). */
export interface InitOptions extends KeyFiles {
  /** The name of this machine in the list. */
  readonly name: string
  /**
   * Whether the list is enforced from the start. Default: true only if there is no network key yet,
   * because enforcing would lock out the machines that already run.
   */
  readonly enforce?: boolean | undefined
  /** Whether everyone may set, shout and append. Default: true. */
  readonly defaultRules?: boolean | undefined
}

/** A new list of devices. */
export interface Founded {
  /** Keep it on paper. Only it appoints and removes owners, and Lyre stores it nowhere. */
  readonly recoveryKey: string
  readonly isEnforced: boolean
  /** The path of the device key. */
  readonly deviceKey: string
}

/** Implements initDevices(). */
export async function initDevicesAt(host: Host, options: InitOptions): Promise<Founded> {
  const known = { networkKey: true, deviceKey: true, name: true, enforce: true, defaultRules: true }
  refuseUnknownOptions('initDevices()', options, known)
  const name = checkDeviceName(options.name)

  const ciphers = await host.ciphers()
  const networkKey = readKeyFile(host, options.networkKey)
  const path = options.deviceKey ?? findDevicePath(host.storage, options.networkKey)
  if (readDeviceKey(host.storage, path)?.network !== undefined) {
    throw new UsageError(
      `this machine is a device already, with the key in ${path}: lyre devices shows its list. To begin another list, delete that file, and pair all machines again`,
    )
  }

  const isEnforced = checkType('enforce', options.enforce, 'boolean') ?? networkKey === undefined
  const recovery = signingPairOf(ciphers)
  const pair = signingPairOf(ciphers)
  const network = toHex(recovery.publicKey)
  const device = new OwnDevice(host, path, pair, network)
  device.prepare(ciphers)
  const { id, networkSignatures, list } = device

  const hasDefaults = checkType('defaultRules', options.defaultRules, 'boolean') ?? true
  const rules = (hasDefaults ? DEFAULT_RIGHTS : []).map((right) => ({ right, pattern: '*' }))
  const first: Statement[] = [
    { type: 'grant', device: id, name, roles: [], nodes: [], invitation: '', replaces: [] },
    { type: 'role', name: EVERYONE, rules, replaces: [] },
  ]
  const base: Statement = { type: 'base', generation: 1, isEnforced, owners: [id], kept: [] }
  const signed = [
    signEntry(networkSignatures, recovery, base),
    ...first.map((one) => signEntry(networkSignatures, pair, one)),
  ]

  if (networkKey === undefined || needsDeviceKey(networkKey) !== isEnforced) {
    const key = copyOfKey(networkKey ?? drawNetworkKey(ciphers), isEnforced)
    writeKeyFile(host.storage, options.networkKey, key)
  }

  // Write the key without its network first: nodes ignore such a key, so the list takes effect only
  // once it is completely on disk.
  writeDeviceKey(host.storage, path, { ...pair, network: undefined }, options.networkKey)
  device.folder.write(signed.map((bytes) => list.decode(bytes)))
  writeDeviceKey(host.storage, path, { ...pair, network })

  return {
    recoveryKey: formatRecoveryKey(ciphers, recovery.secretKey),
    isEnforced,
    deviceKey: path,
  }
}
