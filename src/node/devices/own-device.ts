// This machine as a device: its key, and its list of devices. A node shares it with its proxy
// nodes.

import { isEqual, toHex } from '../../../protocol/base/bytes.ts'
import { DeviceList } from '../../../protocol/devices/device-list.ts'
import { NetworkSignatures, type SigningPair } from '../../../protocol/devices/signatures.ts'
import { UsageError } from '../../errors.ts'
import type { Ciphers } from '../../host/host.ts'
import { pathOfKey } from '../security/key-file.ts'
import { type NetworkKey, needsDeviceKey } from '../security/network-key.ts'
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
  #networkSignatures: NetworkSignatures | undefined
  readonly #listeners = new Set<{ readonly listener: () => void }>()
  readonly #machine: ListMachine
  /** The folder beside the key, and those in the state folders of nodes. */
  readonly #folders: ListFolder[]
  /**
   * The other devices whose lists were merged into ours. `doubt` ends once they include an owner or
   * form a majority.
   */
  readonly #witnesses = new Set<string>()
  #isVouchedFor = false

  /**
   * Finds the device key of a node.
   * @param networkKey its network key.
   * @param given the option `deviceKey`.
   * @param state its state folder.
   * @returns undefined if the machine is no device.
   * @throws UsageError if the key cannot be read, or is missing although the network key or a list
   *   shows that it is needed.
   */
  static find(
    machine: ListMachine,
    networkKey: NetworkKey,
    given: string | undefined,
    state?: string,
  ): OwnDevice | undefined {
    const keyPath = pathOfKey(networkKey)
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
    const missing = `but the device key${path ? ` ${path}` : ''} is missing: ${advice}. To run with the network key alone`
    if (needsDeviceKey(networkKey)) {
      throw new UsageError(
        `this network has a key for each device, ${missing}, get that by lyre pair without --as`,
      )
    }
    if (!folder) return undefined
    throw new UsageError(`${folder} has a list of devices, ${missing}, delete that folder`)
  }

  /**
   * Reads the list.
   * @throws UsageError if its folder cannot be read.
   */
  constructor(machine: ListMachine, path: string, pair: SigningPair, network: string) {
    this.id = toHex(pair.publicKey)
    this.path = path
    this.#pair = pair
    this.list = new DeviceList(machine.prove, network)
    this.folder = new ListFolder(machine, this.list, listPathOf(path))
    this.#machine = machine
    this.#folders = [this.folder]
    this.refresh()
    this.list.onChange = () => this.#notify()
  }

  /**
   * Why the list may lack a revocation that this machine once had, and what to do. A minority of
   * devices cannot end that doubt, because they may be the revoked ones.
   */
  get doubt(): string | undefined {
    if (this.#isVouchedFor) return undefined
    const [damaged] = this.#folders.flatMap((folder) => [...folder.damaged])
    const wait =
      'so this machine accepts nobody until it has compared the list with an owner or with most devices. Run lyre devices on an owner'
    if (damaged !== undefined) {
      return `${damaged} is damaged and may have had a revocation, ${wait}, or delete that file and its twin to go on without them`
    }
    if (this.#folders.some(({ hasBase }) => hasBase)) return undefined
    return `${this.folder.path} has no list of devices, ${wait}, copy that folder from another device, or pair this machine again`
  }

  /**
   * Records that our list was merged with the list of device `id`, which is not in doubt itself.
   */
  handleCompared(id: string): void {
    const { devices } = this.list.effectiveRights
    if (this.#isVouchedFor || id === this.id || !devices.has(id)) return
    this.#witnesses.add(id)
    const count = [...this.#witnesses].filter((witness) => devices.has(witness)).length
    const otherCount = devices.size - Number(devices.has(this.id))
    if (devices.get(id)?.isOwner || 2 * count > otherCount) this.vouch()
  }

  /** Marks the list as complete, even if files on the disk are damaged. */
  vouch(): void {
    const hadDoubt = this.doubt !== undefined
    this.#isVouchedFor = true
    if (hadDoubt) this.#notify()
  }

  /**
   * Reads the list in a state folder too.
   * @throws UsageError if a folder cannot be read.
   */
  addFolder(path: string): ListFolder {
    const folder = new ListFolder(this.#machine, this.list, path)
    this.#folders.push(folder)
    // Read both folders together, because entries in one may only be valid with the `base` entry in
    // the other.
    const beside = new ListFolder(this.#machine, this.list, this.folder.path)
    this.list.add([...beside.read(), ...folder.read()])
    return folder
  }

  /** The key pair. This is a method, so that logging the object does not print the secret key. */
  pair(): SigningPair {
    return this.#pair
  }

  /** Available after prepare(). */
  get networkSignatures(): NetworkSignatures {
    if (this.#networkSignatures === undefined)
      throw new UsageError('this needs a node that has been started')
    return this.#networkSignatures
  }

  /** @throws UsageError if the halves of the key do not belong together. */
  prepare(ciphers: Ciphers): void {
    if (this.#networkSignatures !== undefined) return
    const signatures = signaturesOf(ciphers)
    if (!isEqual(signatures.publicKeyOf(this.#pair.secretKey), this.#pair.publicKey)) {
      throw new UsageError(
        `${this.path} is damaged: restore it, or delete it and pair this machine again`,
      )
    }
    this.#networkSignatures = new NetworkSignatures(signatures, this.list.network)
  }

  /**
   * Reads what other programs of this machine have saved.
   * @throws UsageError if the folder cannot be read.
   */
  refresh(folders: readonly ListFolder[] = [this.folder]): void {
    const hadDoubt = this.doubt !== undefined
    this.list.add(folders.flatMap((folder) => folder.read()))
    if (hadDoubt !== (this.doubt !== undefined)) this.#notify()
  }

  /**
   * Calls back during each change of the list, and when a doubt begins or ends.
   * @returns a function that ends this.
   */
  watch(listener: () => void): () => void {
    const entry = { listener }
    this.#listeners.add(entry)
    return () => void this.#listeners.delete(entry)
  }

  #notify(): void {
    for (const { listener } of [...this.#listeners]) listener()
  }
}

function listPathOf(devicePath: string): string {
  return `${devicePath}-list`
}
