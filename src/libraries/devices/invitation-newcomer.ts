// The newcomer's side of an invitation: it waits until an owner admits it.
// Spec: device.md 9.

import { isEqual, type Uuid } from '../../../protocol/base/bytes.ts'
import { decodePairing, PairingExchange, RANDOM_BYTES } from '../../../protocol/security/pairing.ts'
import { checkInteger, checkSignal, checkText, checkType } from '../../base/argument-checks.ts'
import { refuseUnknownOptions } from '../../base/unknown-options.ts'
import { PairingError, TimeoutError, UsageError } from '../../errors.ts'
import type { Host } from '../../host/host.ts'
import { findDevicePath, readDeviceKey } from '../../node/devices/device-key.ts'
import { OwnDevice } from '../../node/devices/own-device.ts'
import {
  AdmissionConversation,
  type PairingSide,
} from '../../node/pairing/admission-conversation.ts'
import { type Joining, joinAsDevice } from '../../node/pairing/admission-newcomer.ts'
import type { Admitted } from '../../node/pairing/admission-owner.ts'
import {
  createPairingNode,
  NETWORK_OPTIONS,
  type PairingNetwork,
  type PairingPlace,
} from '../../node/pairing/pairing.ts'
import { locationOf, readKeyFile } from '../../node/security/key-file.ts'
import { type NetworkKey, secretsOf } from '../../node/security/network-key.ts'
import { Scope } from '../kit.ts'
import type { KeyFiles } from './init-devices.ts'
import { type Invitation, readInvitation } from './invitation-file.ts'

/** Options of acceptInvitation(). */
export interface AcceptOptions extends KeyFiles, PairingNetwork {
  /** The device name that this machine asks for. A name in the invitation takes precedence. */
  readonly name: string
  /** Whether the keys of another network may be replaced. Default: false. */
  readonly replace?: boolean | undefined
  /** How long to try, in milliseconds. Default: until it is admitted. */
  readonly timeoutMs?: number | undefined
  /**
   * Called when an owner did not admit this machine, which goes on waiting, and when the file
   * cannot be deleted.
   */
  readonly onFailure?: ((error: Error) => void) | undefined
}

/** Implements acceptInvitation(). */
export async function acceptInvitationAt(
  place: PairingPlace,
  path: string,
  options: AcceptOptions,
): Promise<Admitted> {
  const own = {
    networkKey: true,
    deviceKey: true,
    name: true,
    replace: true,
    timeoutMs: true,
    onFailure: true,
  }
  refuseUnknownOptions('acceptInvitation()', options, { ...own, signal: true, ...NETWORK_OPTIONS })
  checkSignal(options.signal)?.throwIfAborted()
  checkInteger('timeoutMs', options.timeoutMs ?? 1, { min: 1, max: 86_400_000 })
  checkType('onFailure', options.onFailure, 'function')

  const { host } = place
  const invitation = readInvitation(host, path)
  const device =
    presentDevice(host, options, invitation) ??
    (invitation && (await join(place, invitation, options)))
  if (device === undefined)
    throw new UsageError(`there is no file ${path}: an owner makes it with lyre devices invite`)
  if (invitation === undefined) return device

  const { folder, name } = locationOf(host.storage, path)
  await host.disk?.unlink(`${folder.path}/${name}`).catch((error: Error) => {
    options.onFailure?.(
      new UsageError(
        `delete ${path} yourself, because its code can admit others: ${error.message}`,
      ),
    )
  })
  return device
}

/**
 * Returns this machine's device if it is already admitted, so that accepting the invitation again
 * at each boot is harmless.
 */
function presentDevice(
  host: Host,
  options: AcceptOptions,
  invitation: Invitation | undefined,
): Admitted | undefined {
  const {
    networkKey,
    deviceKey: path = findDevicePath(host.storage, networkKey),
    replace,
  } = options

  const key = readDeviceKey(host.storage, path)
  if (key?.network === undefined) return undefined
  if (invitation !== undefined && key.network !== invitation.network) {
    if (replace) return undefined
    throw new UsageError(`${path} is the key of a device of another network: --replace replaces it`)
  }

  const device = new OwnDevice(host, path, key, key.network)
  const granted = device.list.effectiveRights.devices.get(device.id)
  if (granted?.isOwner && invitation !== undefined) {
    throw new UsageError(
      'this machine is an owner: to admit the invited machines, leave out --join',
    )
  }

  // Treat a device with a damaged list as admitted, so that its programs start and repair the list.
  const isRepairable = device.doubt !== undefined && invitation === undefined
  if (!(granted || isRepairable) || readKeyFile(host, networkKey) === undefined) return undefined
  return { id: device.id, name: granted?.name ?? options.name, roles: granted?.roles ?? [] }
}

async function join(
  place: PairingPlace,
  invitation: Invitation,
  options: AcceptOptions,
): Promise<Admitted> {
  const { timeoutMs, signal, onFailure } = options
  const joining = joiningOf(place.host, invitation, options)
  const node = await createPairingNode(place, options, { awaitInterface: true })
  const scope = Scope.overRestarts(node.lyre, signal)

  const conversations = new Map<Uuid, AdmissionConversation>()
  let failure = 'no owner has opened the invitation: run lyre pair --invitation there'
  try {
    return await new Promise<Admitted>((resolve, reject) => {
      scope.own(() => reject(signal?.aborted ? signal.reason : new TimeoutError(failure)))
      if (timeoutMs !== undefined) scope.after(timeoutMs, () => scope.close())
      scope.on(node.lyre, 'exit', ({ peer }) => void conversations.delete(peer.uuid))

      scope.on(node.lyre, 'whisper', ({ peer: { uuid }, content }) => {
        const { type, parts: [invited] = [] } = decodePairing(content) ?? {}
        if (type !== 'invitation' || invited === undefined) return
        conversations.get(uuid)?.close()
        // Defer, so that the new conversation does not receive this same message.
        scope.defer(() => {
          const conversation = new AdmissionConversation(node, uuid, 'newcomer')
          conversations.set(uuid, conversation)
          const steps = async (): Promise<Admitted> => {
            await prove(node, conversation, { code: invitation.code, member: uuid, invited })
            return (await joinAsDevice(node, conversation, joining)).device
          }
          conversation.run(steps).then(resolve, (error: Error) => {
            if (!(error instanceof PairingError || error instanceof TimeoutError))
              return reject(error)
            failure = error.message
            return scope.isClosed || onFailure?.(error)
          })
        })
      })

      node.lyre.start({ signal }).catch(reject)
    })
  } finally {
    scope.close()
    await node.lyre.stop()
  }
}

function joiningOf(host: Host, invitation: Invitation, options: AcceptOptions): Joining {
  const { networkKey: keyPath, deviceKey, replace } = options
  const formerKey = readKeyFile(host, keyPath)
  const isOurs = (key: NetworkKey): boolean =>
    formerKey === undefined || key.publicKey === formerKey.publicKey || secretsOf(key).length > 1
  return {
    keyPath,
    deviceKey,
    formerKey,
    name: checkText('name', options.name),
    check(network, key) {
      if (network !== invitation.network) {
        throw new PairingError(
          'failed',
          'a machine that knows the code is of another network than the invitation',
        )
      }
      if (key === undefined || replace || isOurs(key)) return
      throw new UsageError(`${keyPath} has the key of another network: --replace replaces it`)
    },
  }
}

/** @throws PairingError unless the member knows the code. */
async function prove(
  { ciphers, lyre }: PairingSide,
  conversation: AdmissionConversation,
  inputs: { readonly code: string; readonly member: Uuid; readonly invited: Uint8Array },
): Promise<void> {
  const offered = ciphers.random(RANDOM_BYTES)
  const exchange = new PairingExchange(ciphers, { ...inputs, newcomer: lyre.uuid, offered })
  conversation.sendPairing('offer', offered, exchange.share)
  const secrets = exchange.finish((await conversation.receivePairing('answer'))[0], 'newcomer')
  if (secrets !== undefined) conversation.sendPairing('proof', secrets.newcomerTag)
  if (
    secrets === undefined ||
    !isEqual((await conversation.receivePairing('admit'))[0], secrets.memberTag)
  ) {
    throw new PairingError('wrong-code', 'another machine does not know the code of the invitation')
  }
  conversation.useKey(secrets.admissionKey)
}
