// Decides for the connections of one node who the other side is, and whether the list of devices lets it in.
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
import type { KeyHolder, Standing } from '../../../protocol/devices/standing.ts'
import type { CurveOptions } from '../../../protocol/security/curve.ts'
import { Refusal } from '../../../protocol/zmtp/mechanism.ts'
import type { Host } from '../../host/host.ts'
import { type ListFolder, STATE_LIST } from './list-folder.ts'
import type { OwnDevice } from './own-device.ts'

/** What the owner of a connection adds to its handshake. Only nodes with a device key use it. */
export interface Terms {
  /** Whether the other side names the uuid of its node. */
  readonly isContact?: boolean
  /** Whether the other side has the rights for this connection. It is asked again after each change of the list. */
  permits?(holder: KeyHolder): boolean
  handleAccepted?(claim: Claim | undefined): void
}

/** The rule of all refusals by the list. */
const GATE_RULE = 'device.md 6.1'

/** The ERROR of a refusal is not encrypted, so it names nobody. */
const REASON = 'the list of devices refuses this connection'

/** Whether the reason for the end of a connection is that either side has refused it by the list. */
export function isRefusalOfList(reason: string | null): boolean {
  return reason?.includes(REASON) ?? false
}

/** For how long a refusal is a problem. Refused nodes dial at least once a minute. */
export const REFUSED_MS = 150_000

type Guarded = Pick<CurveOptions, 'inner' | 'isValid' | 'bind'>

/** The door of one node with a device key. */
export class Gate {
  readonly device: OwnDevice
  readonly via: Via | undefined
  readonly holder: NonNullable<KeyHolder>
  /** The folder of the list in the state folder. */
  readonly stateFolder: ListFolder | undefined
  /** Called at the end of each handshake with the other side. It must not call the node at once. */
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

  get standing(): Standing {
    return this.device.list.standing
  }

  /** This machine, if it is listed. */
  get own(): Device | undefined {
    return this.standing.deviceOf(this.holder)
  }

  /** The same for all nodes of this machine until it boots again. */
  get boot(): string {
    return toHex(this.#bootBytes())
  }

  /** @param salt the uuid that the node would have without a device key. @returns its uuid. */
  takeSalt(salt: Uuid): Uuid {
    this.#salt = fromHex(salt)
    return uuidOfDevice(this.#host.prove, fromHex(this.device.id), this.#salt, this.via)
  }

  /** The name by which peers know this node. It has no peers while the list refuses it. */
  ownName(given: string): string {
    return this.standing.admits(this.holder) ? this.#nameOf(this.holder, given) : given
  }

  /** @returns undefined if the peer is refused. */
  readonly identify = (claim: Claim | undefined, given: string): Identity | undefined => {
    if (!this.#admits(claim)) return undefined
    return { name: this.#nameOf(claim, given), device: this.standing.deviceOf(claim) }
  }

  /** Calls back soon after each change of the list, in a turn of its own. @returns a function that ends this. */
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

  /** Adds the proofs of both devices to the options of CURVE. */
  guard({ inner, isValid }: Guarded, side: Side, terms: Terms = {}): Guarded {
    const { list, notary } = this.device
    const own = {
      pair: this.device.pair(),
      salt: this.#salt,
      via: this.via,
      boot: this.#bootBytes(),
      isInDoubt: this.device.doubt !== undefined,
    }
    const prover = { prove: this.#host.prove, notary, list, ...own }
    const pass = new Pass(this, (claim) => this.#admits(claim) && (terms.permits?.(claim) ?? true))
    const mechanism = new DeviceMechanism({
      inner,
      side,
      prover,
      isContact: terms.isContact ?? false,
      judge: (claim) => {
        this.#handleMet(claim)
        if (!pass.issue(claim)) throw new Refusal(GATE_RULE, REASON, REASON)
        terms.handleAccepted?.(claim)
      },
    })
    return {
      inner: mechanism,
      bind: (transientKeys) => mechanism.bind(transientKeys),
      isValid: () => pass.isValid && (isValid?.() ?? true),
    }
  }

  /** The result of a handshake with another node. Simulations need that without a handshake. */
  meet(other: Gate | undefined): {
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
    // The other side gets no answer, and would have judged too.
    if (other !== undefined) other.#handleMet(claim && { ...own, toldHash: list.hash })
    return { refusal: new Refusal(GATE_RULE, REASON, REASON) }
  }

  #claimFor(toldHash: string): Claim {
    return { ...this.holder, boot: this.boot, toldHash, isInDoubt: this.device.doubt !== undefined }
  }

  #handleMet(claim: Claim | undefined): void {
    if (claim?.isInDoubt === false) this.device.handleCompared(claim.id)
    this.onMet(claim)
  }

  /** A refused machine also refuses, so that both sides of a handshake come to the same result. */
  #admits(holder: KeyHolder): boolean {
    if (holder?.id !== this.holder.id && this.device.doubt !== undefined) return false
    return this.standing.admits(holder) && this.standing.admits(this.holder)
  }

  #nameOf(holder: KeyHolder, given: string): string {
    return this.standing.isEnforced ? this.standing.nameOf(holder, given) : given
  }

  #bootBytes(): Uint8Array {
    this.#boot ??= fromHex((this.#host.clock.bootId?.() ?? '').padEnd(32, '0')).slice(0, BOOT_BYTES)
    return this.#boot
  }
}

/** The permission of one connection. It is checked for each read and write, and so is decided only once for each list. */
class Pass {
  readonly #gate: Gate
  readonly #permits: (claim: Claim | undefined) => boolean
  #claim: Claim | undefined
  /** The list that has permitted the connection. Undefined during the handshake. */
  #hash: string | undefined

  constructor(gate: Gate, permits: (claim: Claim | undefined) => boolean) {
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

  /** @returns false if the other side is refused. */
  issue(claim: Claim | undefined): boolean {
    if (!this.#permits(claim)) return false
    this.#claim = claim
    this.#hash = this.#gate.device.list.hash
    return true
  }
}
