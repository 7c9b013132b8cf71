// The owner's side of an invitation: it admits all machines that know the code, until their places
// are taken.
// Spec: device.md 9.

import { isEqual, type Uuid } from '../../../protocol/base/bytes.ts'
import type { Granted } from '../../../protocol/devices/effective-rights.ts'
import { PairingExchange, RANDOM_BYTES } from '../../../protocol/security/pairing.ts'
import { checkInteger, checkSignal, checkType } from '../../base/argument-checks.ts'
import { refuseUnknownOptions } from '../../base/unknown-options.ts'
import { PairingError, TimeoutError, UsageError } from '../../errors.ts'
import { type Description, deviceNameFrom } from '../../node/devices/list-editor.ts'
import {
  AdmissionConversation,
  type PairingSide,
} from '../../node/pairing/admission-conversation.ts'
import {
  AdmissionOwner,
  type Admitted,
  type OwnerKeys,
} from '../../node/pairing/admission-owner.ts'
import {
  createPairingNode,
  NETWORK_OPTIONS,
  type PairingNetwork,
  type PairingPlace,
} from '../../node/pairing/pairing.ts'
import { Scope } from '../kit.ts'
import { type Invitation, idOfInvitation, readInvitation } from './invitation-file.ts'

/** Options of admitInvited(). */
export interface AdmitOptions extends OwnerKeys, PairingNetwork {
  /**
   * How long to wait for machines, in milliseconds, up to a day. Default: 3,600,000, which is an
   * hour.
   */
  readonly forMs?: number | undefined
  /** Called at the start, and after each machine, with how many places are taken. */
  readonly onProgress?: ((places: Places, device?: Admitted) => void) | undefined
  /** Called when a machine that knows the code was not admitted. */
  readonly onFailure?: ((error: Error) => void) | undefined
}

/** How many machines an invitation admits ("places"), and how many of them have joined. */
export interface Places {
  readonly count: number
  /** Includes earlier runs, and devices that are revoked now. */
  readonly takenCount: number
  /**
   * The devices that took a place in this run but have not confirmed saving their admission. If
   * they retry, they get the same place.
   */
  readonly unconfirmed: readonly string[]
}

/** Implements admitInvited(). */
export async function admitInvitedAt(
  place: PairingPlace,
  path: string,
  options: AdmitOptions,
): Promise<Places> {
  const own = {
    networkKey: true,
    deviceKey: true,
    forMs: true,
    onProgress: true,
    onFailure: true,
    signal: true,
  }
  refuseUnknownOptions('admitInvited()', options, { ...own, ...NETWORK_OPTIONS })

  const { forMs = 3_600_000, signal } = options
  checkSignal(signal)?.throwIfAborted()
  checkInteger('forMs', forMs, { min: 1, max: 86_400_000 })
  checkType('onProgress', options.onProgress, 'function')
  checkType('onFailure', options.onFailure, 'function')

  const invitation = readInvitation(place.host, path)
  if (invitation === undefined)
    throw new UsageError(`there is no file ${path}: make it with lyre devices invite`)
  const admissionOwner = await AdmissionOwner.open(place.host, options)
  if (admissionOwner.network !== invitation.network)
    throw new UsageError(`${path} is an invitation of another network`)

  const node = await createPairingNode(place, options)
  const scope = Scope.overRestarts(node.lyre, signal)
  const invitationOwner = new InvitationOwner(
    { ...node, admissionOwner, invitation, id: idOfInvitation(place.host, invitation) },
    scope,
    options,
  )

  try {
    await node.lyre.start({ signal })
    options.onProgress?.(invitationOwner.places)
    scope.after(forMs, () => scope.close())
    await new Promise<void>((resolve) => scope.own(resolve))
  } finally {
    scope.close()
    await node.lyre.stop()
  }

  signal?.throwIfAborted()
  return invitationOwner.places
}

interface Setting extends PairingSide {
  readonly admissionOwner: AdmissionOwner
  readonly invitation: Invitation
  readonly id: string
}

/** Talks with all machines that enter, until the scope closes. */
class InvitationOwner {
  readonly #setting: Setting
  readonly #scope: Scope
  readonly #handlers: Pick<AdmitOptions, 'onProgress' | 'onFailure'>
  /** The ids of the admitted devices that have not yet confirmed saving their admission. */
  readonly #unconfirmed = new Set<string>()

  constructor(
    setting: Setting,
    scope: Scope,
    handlers: Pick<AdmitOptions, 'onProgress' | 'onFailure'>,
  ) {
    this.#setting = setting
    this.#scope = scope
    this.#handlers = handlers
    scope.on(setting.lyre, 'enter', ({ peer }) => void this.#serve(peer.uuid))
  }

  get places(): Places {
    const { admissionOwner, invitation, id } = this.#setting
    const { invited, devices } = admissionOwner.editor.effectiveRights
    const unconfirmed = [...this.#unconfirmed].flatMap((device) => devices.get(device)?.name ?? [])
    return { count: invitation.count, takenCount: invited.get(id) ?? 0, unconfirmed }
  }

  async #serve(newcomer: Uuid): Promise<void> {
    const { admissionOwner, lyre } = this.#setting
    const conversation = new AdmissionConversation(this.#setting, newcomer, 'owner')

    let isProved = false
    try {
      const device = await conversation.run(async () => {
        isProved = await this.#prove(conversation, newcomer)
        if (!isProved) return undefined
        const describe = (listed: Granted | undefined, requestedName: string): Description =>
          listed ?? this.#describe(requestedName)
        return admissionOwner.admit(conversation, describe, (id) => this.#unconfirmed.add(id))
      })
      if (device === undefined) return

      this.#unconfirmed.delete(device.id)
      const { places } = this
      this.#handlers.onProgress?.(places, device)
      if (places.takenCount >= places.count && this.#unconfirmed.size === 0) this.#scope.close()
    } catch (error) {
      if (this.#scope.isClosed) return
      if (isProved) this.#handlers.onFailure?.(error as Error)
      // The newcomer timed out but is still connected, so invite it again.
      if (error instanceof TimeoutError && lyre.peer(newcomer) !== undefined)
        void this.#serve(newcomer)
    }
  }

  /** @returns whether the newcomer knows the code. */
  async #prove(conversation: AdmissionConversation, newcomer: Uuid): Promise<boolean> {
    const { ciphers, lyre, invitation } = this.#setting
    const invited = ciphers.random(RANDOM_BYTES)
    conversation.sendPairing('invitation', invited)
    const [offered, share] = await conversation.receivePairing('offer')

    const exchange = new PairingExchange(ciphers, {
      code: invitation.code,
      newcomer,
      member: lyre.uuid,
      invited,
      offered,
    })
    const secrets = exchange.finish(share, 'member')
    if (secrets === undefined)
      throw new PairingError('ended', 'the other machine sent a weak point')

    conversation.sendPairing('answer', exchange.share)
    const [tag] = await conversation.receivePairing('proof')
    if (!isEqual(tag, secrets.newcomerTag)) {
      conversation.sendPairing('refusal', Uint8Array.of(0))
      return false
    }

    conversation.sendPairing('admit', secrets.memberTag)
    conversation.useKey(secrets.admissionKey)
    return true
  }

  #describe(requestedName: string): Description {
    const { admissionOwner, invitation, id } = this.#setting
    const { count, as: first = deviceNameFrom(requestedName), roles = [], nodes = [] } = invitation
    if (this.places.takenCount >= count) {
      throw new UsageError(
        `all ${count} places of the invitation are taken, so ${deviceNameFrom(requestedName)} needs another one`,
      )
    }
    let name = first
    for (let number = 2; admissionOwner.editor.isUsed(name); number++)
      name = `${deviceNameFrom(first)}-${number}`
    return { name, roles, nodes, invitation: id }
  }
}
