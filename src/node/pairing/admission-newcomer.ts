// The newcomer's side of an admission: it proves a device key, and saves what the owner sends.
// Spec: device.md 9.

import { cut } from '../../../protocol/base/bytes.ts'
import { IncomingEntries } from '../../../protocol/devices/device-list.ts'
import { unpackEntries } from '../../../protocol/devices/list-entries.ts'
import { TEXT_BYTES_MAX } from '../../../protocol/zre/zre.ts'
import { UsageError } from '../../errors.ts'
import type { Ciphers, Host } from '../../host/host.ts'
import {
  type DeviceKey,
  findDevicePath,
  readDeviceKey,
  signingPairOf,
  writeDeviceKey,
} from '../devices/device-key.ts'
import { OwnDevice } from '../devices/own-device.ts'
import { locationOf, readKeyFile, writeKeyFile } from '../security/key-file.ts'
import { copyOfKey, type NetworkKey, parseAsNewcomer } from '../security/network-key.ts'
import type { AdmissionConversation } from './admission-conversation.ts'
import type { Admitted } from './admission-owner.ts'

/** The newcomer's options for an admission. */
export interface Joining {
  /** The path of the file for the network key. */
  readonly keyPath: string
  /** The path of the device key. Default: beside that file. */
  readonly deviceKey: string | undefined
  /** The device name that the newcomer asks for. */
  readonly name: string
  /** The network key that it had before. */
  readonly formerKey: NetworkKey | undefined
  /**
   * Called to check the network's public recovery key, and later again with the network key.
   * @throws UsageError to refuse either.
   */
  check?(network: string, key?: NetworkKey): void
}

/** A machine that has been admitted, and its network key. */
export interface Joined {
  readonly key: NetworkKey
  readonly device: Admitted
}

/**
 * Resolves when everything is on the disk.
 * @throws PairingError or TimeoutError if the owner fails; UsageError if this side does.
 */
export async function joinAsDevice(
  { host, ciphers }: { readonly host: Host; readonly ciphers: Ciphers },
  conversation: AdmissionConversation,
  joining: Joining,
): Promise<Joined> {
  const { keyPath, deviceKey: path = findDevicePath(host.storage, keyPath) } = joining
  let message: Awaited<ReturnType<typeof conversation.receive<'ask' | 'grant'>>> =
    await conversation.receive('ask')
  const { network } = message
  joining.check?.(network)

  let device: OwnDevice
  let renewalCount = 0
  do {
    if (message.isRenewal) renewalCount++
    device = new OwnDevice(
      host,
      path,
      keyFor({ host, ciphers }, { path, keyPath }, renewalCount),
      network,
    )
    device.prepare(ciphers)
    const signature = device.networkSignatures.sign(
      device.pair(),
      'ADMISSION',
      conversation.challenge,
    )
    conversation.send({
      type: 'device',
      id: device.id,
      signature,
      name: cut(joining.name, TEXT_BYTES_MAX),
    })
    message = await conversation.receive('ask', 'grant')
  } while (message.type === 'ask')

  const key = parseAsNewcomer(message.keyText, joining.formerKey)
  joining.check?.(network, key)

  const incoming = new IncomingEntries(device.list, device.networkSignatures)
  for (const bytes of unpackEntries(message.entries)) incoming.take(bytes)
  incoming.finish()
  const granted = device.list.effectiveRights.devices.get(device.id)
  if (granted === undefined) {
    throw new UsageError('the other machine is no owner any more, so its grant does not count')
  }

  // Write the network key last, because with it alone the programs of this machine would obey no
  // rule.
  device.folder.write(device.list.entries.values())
  if (device.folder.damaged.size > 0) await device.folder.save()
  writeDeviceKey(host.storage, path, { ...device.pair(), network })
  writeKeyFile(host.storage, keyPath, copyOfKey(key, device.list.effectiveRights.isEnforced))
  const { folder, name: next } = locationOf(host.storage, nextPathOf(path))
  await host.disk?.rm(`${folder.path}/${next}`, { force: true }).catch(() => {})

  conversation.send({ type: 'saved' })
  const { id, name, roles } = granted
  return { key: readKeyFile(host, keyPath) ?? key, device: { id, name, roles } }
}

/**
 * Loads or creates the device key. It is saved before it is sent, so that a pairing repeated after
 * a power cut yields the same device. A renewed key goes into a separate file, because the current
 * key must keep working if the owner refuses.
 */
function keyFor(
  { host, ciphers }: { readonly host: Host; readonly ciphers: Ciphers },
  { path, keyPath }: { readonly path: string; readonly keyPath: string },
  renewalCount: number,
): DeviceKey {
  const place = renewalCount === 0 ? path : nextPathOf(path)
  const saved = renewalCount < 2 ? readDeviceKey(host.storage, place) : undefined
  if (saved !== undefined) return saved
  const key = { ...signingPairOf(ciphers), network: undefined }
  writeDeviceKey(host.storage, place, key, keyPath)
  return key
}

function nextPathOf(path: string): string {
  return `${path}-next`
}
