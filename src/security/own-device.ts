// This machine as a device: its key, and its list of devices. A node shares it with its siblings.

import { isEqual, toHex } from '../../protocol/base/bytes.ts'
import { DeviceList } from '../../protocol/devices/list.ts'
import { Notary, type SigningPair } from '../../protocol/devices/signatures.ts'
import { UsageError } from '../errors.ts'
import type { Ciphers } from '../host.ts'
import { findDevicePath, readDeviceKey, signaturesOf } from './device-key.ts'
import { hasListFiles, ListFolder, type ListMachine, STATE_LIST } from './list-folder.ts'

/** The key and the list of this machine. */
export class OwnDevice {
  /** The public key. */
  readonly id: string
  /** The file of the key. */
  readonly path: string
  readonly list: DeviceList
  /** The folder beside the key. */
  readonly folder: ListFolder
  readonly #pair: SigningPair
  #notary: Notary | undefined
  readonly #listeners = new Set<{ readonly listener: () => void }>()

  /**
   * Finds the device key of a node.
   * @param keyPath the file of its network key. @param given the option `deviceKey`. @param state its state folder.
   * @returns undefined if the machine is no device.
   * @throws UsageError if the key cannot be read, or is missing although the machine has a list.
   */
  static find(
    machine: ListMachine,
    keyPath: string | undefined,
    given: string | undefined,
    state?: string,
  ): OwnDevice | undefined {
    const path =
      given ?? (keyPath === undefined ? undefined : findDevicePath(machine.storage, keyPath))
    const key = path === undefined ? undefined : readDeviceKey(machine.storage, path)
    if (path !== undefined && key?.network !== undefined) {
      return new OwnDevice(machine, path, key, key.network)
    }
    const advice = 'name it with deviceKey (--device-key, LYRE_DEVICE_KEY), or pair this machine'
    if (given !== undefined) {
      throw new UsageError(`${given} has no key of an admitted device: ${advice}`)
    }
    // Without its key the node would obey no rule, and accept revoked devices.
    const folders = [path && !key && listPathOf(path), state && `${state}/${STATE_LIST}`]
    const folder = folders.find((one) => one && hasListFiles(machine, one))
    if (!folder) return undefined
    throw new UsageError(
      `${folder} has a list of devices, but the device key${path ? ` ${path}` : ''} is missing: ${advice}. To run with the network key alone, delete that folder`,
    )
  }

  /** Reads the list. @throws UsageError if its folder cannot be read. */
  constructor(machine: ListMachine, path: string, pair: SigningPair, network: string) {
    this.id = toHex(pair.publicKey)
    this.path = path
    this.#pair = pair
    this.list = new DeviceList(machine.prove, network)
    this.folder = new ListFolder(machine, this.list, listPathOf(path))
    this.refresh()
    this.list.onChange = () => {
      for (const { listener } of [...this.#listeners]) listener()
    }
  }

  /** A method, so that the secret shows in no log of this object. */
  pair(): SigningPair {
    return this.#pair
  }

  /** Available after prepare(). */
  get notary(): Notary {
    if (this.#notary === undefined) throw new UsageError('this needs a node that has been started')
    return this.#notary
  }

  /** @throws UsageError if the halves of the key do not belong together. */
  prepare(ciphers: Ciphers): void {
    if (this.#notary !== undefined) return
    const signatures = signaturesOf(ciphers)
    if (!isEqual(signatures.publicKeyOf(this.#pair.secretKey), this.#pair.publicKey)) {
      throw new UsageError(
        `${this.path} is damaged: restore it, or delete it and pair this machine again`,
      )
    }
    this.#notary = new Notary(signatures, this.list.network)
  }

  /** Reads what other programs of this machine have saved. @throws UsageError if the folder cannot be read. */
  refresh(): void {
    this.list.add(this.folder.read())
  }

  /** Calls back during each change of the list. @returns a function that ends this. */
  watch(listener: () => void): () => void {
    const entry = { listener }
    this.#listeners.add(entry)
    return () => void this.#listeners.delete(entry)
  }
}

function listPathOf(devicePath: string): string {
  return `${devicePath}-list`
}
