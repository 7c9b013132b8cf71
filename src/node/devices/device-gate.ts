// Decides for the connections of one node who the other side is, and whether the list of devices
// lets it in.
// Spec: device.md 4 and 6.

import { fromHex, toHex, type Uuid } from '../../../protocol/base/bytes.ts'
import {
  type Claim,
  type Device,
  type Identity,
  uuidOfDevice,
  type Via,
} from '../../../protocol/devices/device.ts'
import {
  BOOT_BYTES,
  DeviceMechanism,
  SALT_BYTES,
  type Side,
} from '../../../protocol/devices/device-mechanism.ts'
import type { EffectiveRights, KeyHolder } from '../../../protocol/devices/effective-rights.ts'
import type { Ciphers } from '../../../protocol/security/ciphers.ts'
import { Refusal } from '../../../protocol/zmtp/refusal.ts'
import { UsageError } from '../../errors.ts'
import type { Host } from '../../host/host.ts'
import { type Gate, type Guarded, LIST_REFUSAL, type Terms } from '../security/gate.ts'
import { type EndedKeyStore, Membership } from '../security/membership.ts'
import { copyOfKey, type NetworkKey } from '../security/network-key.ts'
import { type ListFolder, STATE_LIST } from './list-folder.ts'
import { OwnDevice } from './own-device.ts'

/** The rule of all refusals by the list. */
const GATE_RULE = 'device.md 6.1'

/**
 * For each lent copy of the network key: the lender's device, and what the borrowing node is a
 * proxy for.
 */
const loans = new WeakMap<
  NetworkKey,
  { readonly device: OwnDevice; readonly via?: Via | undefined }
>()

/**
 * Returns a copy of the network key whose nodes act as `device`, regardless of the device key on
 * their disk.
 */
export function keyOfDevice(key: NetworkKey, device: OwnDevice): NetworkKey {
  const copy = copyOfKey(key)
  loans.set(copy, { device })
  return copy
}

/**
 * The membership of a node, with a gate if its machine has a device key.
 * @param keys `deviceKey` is a path. Default: the key beside the file of the network key, if there
 *   is one.
 * @throws UsageError if a key is missing or wrong.
 */
export function membershipOf(
  host: Host,
  keys: {
    readonly networkKey?: string | NetworkKey | false | undefined
    readonly deviceKey?: string | undefined
  },
  state?: EndedKeyStore,
): Membership<DeviceGate> {
  const { deviceKey } = keys
  const networkKey = keys.networkKey === false ? undefined : keys.networkKey
  if (networkKey === undefined && deviceKey !== undefined) {
    throw new UsageError('deviceKey needs the option networkKey (--key)')
  }
  return new Membership(host, networkKey, state, (key) => {
    const loan = loans.get(key)
    const device = loan?.device ?? OwnDevice.find(host, key, deviceKey, state?.diskPath)
    return device && new DeviceGate(host, device, { via: loan?.via, state: state?.diskPath })
  })
}

/** The gate of one node with a device key. */
export class DeviceGate implements Gate {
  readonly device: OwnDevice
  readonly via: Via | undefined
  readonly holder: NonNullable<KeyHolder>
  /** The folder of the list in the state folder. */
  readonly stateFolder: ListFolder | undefined
  /**
   * Called at the end of each handshake with the other side's claim. It must not call the node
   * synchronously.
   */
  onMet: (claim: Claim | undefined) => void = () => {}
  readonly #host: Host
  #salt: Uint8Array = new Uint8Array(SALT_BYTES)
  #boot: Uint8Array | undefined

  /** @throws UsageError if the list in the state folder cannot be read. */
  constructor(
    host: Host,
    device: OwnDevice,
    { via, state }: { readonly via: Via | undefined; readonly state: string | undefined },
  ) {
    this.#host = host
    this.device = device
    this.via = via
    this.holder = { id: device.id, via }
    if (state !== undefined) this.stateFolder = device.addFolder(`${state}/${STATE_LIST}`)
  }

  get effectiveRights(): EffectiveRights {
    return this.device.list.effectiveRights
  }

  get own(): Device | undefined {
    return this.effectiveRights.deviceOf(this.holder)
  }

  /** The boot id, which all nodes of this machine share until it reboots. */
  get boot(): string {
    return toHex(this.#bootBytes())
  }

  takeSalt(salt: Uuid): Uuid {
    this.#salt = fromHex(salt)
    return uuidOfDevice(this.#host.prove, fromHex(this.device.id), this.#salt, this.via)
  }

  ownName(given: string): string {
    return this.effectiveRights.admits(this.holder) ? this.#nameOf(this.holder, given) : given
  }

  readonly identify = (claim: Claim | undefined, given: string): Identity | undefined => {
    if (!this.#admits(claim)) return undefined
    return { name: this.#nameOf(claim, given), device: this.effectiveRights.deviceOf(claim) }
  }

  isRevoked(device: string): boolean {
    return this.effectiveRights.revoked.has(device)
  }

  prepare(ciphers: Ciphers): void {
    this.device.prepare(ciphers)
  }

  lend(key: NetworkKey, via: Via | undefined): void {
    loans.set(key, { device: this.device, via: this.via ?? via })
  }

  watch(listener: () => void): () => void {
    let state: 'idle' | 'due' | 'over' = 'idle'
    const unwatch = this.device.watch(() => {
      if (state !== 'idle') return
      state = 'due'
      this.#host.clock.defer(() => {
        if (state === 'over') return
        state = 'idle'
        listener()
      })
    })
    return () => {
      state = 'over'
      unwatch()
    }
  }

  guard({ inner, isValid }: Guarded, side: Side, terms: Terms = {}): Guarded {
    const { list, networkSignatures } = this.device
    const own = {
      pair: this.device.pair(),
      salt: this.#salt,
      via: this.via,
      boot: this.#bootBytes(),
      isInDoubt: this.device.doubt !== undefined,
    }
    const prover = { prove: this.#host.prove, networkSignatures, list, ...own }

    const pass = new Pass(this, (claim) => this.#admits(claim) && (terms.permits?.(claim) ?? true))
    const mechanism = new DeviceMechanism({
      inner,
      side,
      prover,
      isContact: terms.isPeerSession ?? false,
      authorize: (claim) => {
        this.#handleMet(claim)
        if (!pass.issue(claim)) throw new Refusal(GATE_RULE, LIST_REFUSAL, LIST_REFUSAL)
        terms.handleAccepted?.(claim)
      },
    })

    return {
      inner: mechanism,
      bind: (transientKeys) => mechanism.bind(transientKeys),
      isValid: () => pass.isValid && (isValid?.() ?? true),
    }
  }

  meet(other: DeviceGate | undefined): {
    readonly claim?: Claim | undefined
    readonly refusal?: Refusal
  } {
    const { list } = this.device
    const theirs = other?.device.list
    const own = this.#claimFor('')
    let claim: Claim | undefined
    if (other !== undefined && theirs?.network === list.network) {
      claim = other.#claimFor(list.hash)
      if (theirs.hash !== list.hash) list.add(theirs.entries.values())
      if (theirs.hash !== list.hash) theirs.add(list.entries.values())
    }
    this.#handleMet(claim)
    if (this.#admits(claim)) return { claim }
    // The other side gets no answer, but in a real handshake it would have seen our claim too.
    if (other !== undefined) other.#handleMet(claim && { ...own, toldHash: list.hash })
    return { refusal: new Refusal(GATE_RULE, LIST_REFUSAL, LIST_REFUSAL) }
  }

  #claimFor(toldHash: string): Claim {
    return { ...this.holder, boot: this.boot, toldHash, isInDoubt: this.device.doubt !== undefined }
  }

  #handleMet(claim: Claim | undefined): void {
    if (claim?.isInDoubt === false) this.device.handleCompared(claim.id)
    this.onMet(claim)
  }

  /**
   * Whether the list admits both `holder` and this machine. Checking both makes the two sides of a
   * handshake agree.
   */
  #admits(holder: KeyHolder): boolean {
    if (holder?.id !== this.holder.id && this.device.doubt !== undefined) return false
    return this.effectiveRights.admits(holder) && this.effectiveRights.admits(this.holder)
  }

  #nameOf(holder: KeyHolder, given: string): string {
    return this.effectiveRights.isEnforced ? this.effectiveRights.nameOf(holder, given) : given
  }

  #bootBytes(): Uint8Array {
    this.#boot ??= fromHex((this.#host.clock.bootId?.() ?? '').padEnd(32, '0')).slice(0, BOOT_BYTES)
    return this.#boot
  }
}

/**
 * The permission of one connection. It is checked for each read and write, so the result is cached
 * until the list changes.
 */
class Pass {
  readonly #gate: DeviceGate
  readonly #permits: (claim: Claim | undefined) => boolean
  #claim: Claim | undefined
  /** The list that has permitted the connection. Undefined during the handshake. */
  #hash: string | undefined

  constructor(gate: DeviceGate, permits: (claim: Claim | undefined) => boolean) {
    this.#gate = gate
    this.#permits = permits
  }

  get isValid(): boolean {
    return (
      this.#hash === undefined ||
      this.#hash === this.#gate.device.list.hash ||
      this.issue(this.#claim)
    )
  }

  /**
   * Grants the pass if the list permits the other side's claim.
   * @returns false if the other side is refused.
   */
  issue(claim: Claim | undefined): boolean {
    if (!this.#permits(claim)) return false
    this.#claim = claim
    this.#hash = this.#gate.device.list.hash
    return true
  }
}
