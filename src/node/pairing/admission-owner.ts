// The owner's side of an admission: it grants the key of a newcomer, and gives it the network key
// and the list.
// Spec: device.md 9.

import type { Granted } from '../../../protocol/devices/effective-rights.ts'
import { packEntries } from '../../../protocol/devices/list-entries.ts'
import { PairingError, UsageError } from '../../errors.ts'
import type { Host } from '../../host/host.ts'
import { type Description, ListEditor } from '../devices/list-editor.ts'
import { OwnDevice } from '../devices/own-device.ts'
import { asOfNow, findKey } from '../security/key-file.ts'
import { formatForNewcomer, NetworkKey } from '../security/network-key.ts'
import type { AdmissionConversation } from './admission-conversation.ts'

/** The keys of a machine that admits others. */
export interface OwnerKeys {
  /**
   * The key of the network, the text of its file, or its path. A former key that the network still
   * accepts is not passed on.
   */
  readonly networkKey: NetworkKey | string
  /** The path of the owner's device key, as in the options of a node. */
  readonly deviceKey?: string | undefined
}

/** A machine that is a device now. */
export interface Admitted {
  /** Its public key: 64 hexadecimal digits. */
  readonly id: string
  readonly name: string
  readonly roles: readonly string[]
}

/**
 * Chooses the entry that a newcomer gets in the device list.
 * @param listed the newcomer's current entry, if any.
 * @param requestedName the name that the newcomer asks for.
 * @returns undefined if the newcomer needs a new key.
 * @throws UsageError if it cannot be admitted.
 */
export type Describe = (
  listed: Granted | undefined,
  requestedName: string,
) => (Description & { readonly replaced?: Granted | undefined }) | undefined

/** @throws UsageError if there is no key. */
export function networkKeyOf(host: Host, { networkKey }: OwnerKeys): NetworkKey {
  const key = typeof networkKey === 'string' ? findKey(host, networkKey) : networkKey
  if (key instanceof NetworkKey) return asOfNow(host, key)
  throw new UsageError('networkKey has to be a NetworkKey, or the path or text of a key file')
}

/** An owner that admits machines. */
export class AdmissionOwner {
  readonly editor: ListEditor
  /** The public half of the recovery key. */
  readonly network: string
  readonly #device: OwnDevice
  readonly #keyText: string

  /** @throws UsageError unless this machine is an owner. */
  static async open(host: Host, keys: OwnerKeys): Promise<AdmissionOwner> {
    const key = networkKeyOf(host, keys)
    const device = OwnDevice.find(host, key, keys.deviceKey)
    if (device === undefined) {
      throw new UsageError('this machine has no list of devices: begin one with lyre devices init')
    }
    device.prepare(await host.ciphers())
    return new AdmissionOwner(device, formatForNewcomer(key))
  }

  private constructor(device: OwnDevice, keyText: string) {
    this.editor = new ListEditor(device)
    this.editor.checkOwner()
    this.network = device.list.network
    this.#device = device
    this.#keyText = keyText
  }

  /**
   * Resolves when the newcomer has saved everything.
   * @param granted called when the grant is on our disk.
   * @throws PairingError or TimeoutError if the newcomer fails; UsageError if this side does.
   */
  async admit(
    conversation: AdmissionConversation,
    describe: Describe,
    granted?: (id: string) => void,
  ): Promise<Admitted> {
    const { networkSignatures, list } = this.#device
    // Up to two renewals, because the newcomer's first replacement key may be left over from an
    // earlier admission.
    for (const isRenewal of [false, true, true]) {
      conversation.send({ type: 'ask', network: this.network, isRenewal })
      const { id, signature, name: requestedName } = await conversation.receive('device')
      if (!networkSignatures.verify(id, 'ADMISSION', conversation.challenge, signature)) break

      const { devices, revoked } = this.editor.effectiveRights
      const description = revoked.has(id) ? undefined : describe(devices.get(id), requestedName)
      if (description === undefined) continue

      this.editor.grant(id, description, description.replaced)
      granted?.(id)
      conversation.send({
        type: 'grant',
        keyText: this.#keyText,
        entries: packEntries(list.entries.values()),
      })
      await conversation.receive('saved')
      return { id, name: description.name, roles: description.roles }
    }

    throw new PairingError('failed', 'the other machine has no device key of its own')
  }
}
