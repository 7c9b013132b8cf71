// An invitation: a file that lets many machines pair without a person. It has a long code, and no
// network key.
// Spec: device.md 9.

import { toHex, utf8 } from '../../../protocol/base/bytes.ts'
import { checkInteger } from '../../base/argument-checks.ts'
import { refuseUnknownOptions } from '../../base/unknown-options.ts'
import { UsageError } from '../../errors.ts'
import type { Host } from '../../host/host.ts'
import { fieldsOfJson } from '../../node/devices/device-key.ts'
import { checkDeviceName, checkNodes, checkRoles } from '../../node/devices/list-editor.ts'
import { AdmissionOwner, type OwnerKeys } from '../../node/pairing/admission-owner.ts'
import { locationOf } from '../../node/security/key-file.ts'

/**
 * The terms of an invitation: how many machines it admits, and the names and roles that they get.
 */
export interface InvitationTerms {
  /** How many machines it admits, 1 to 1,000. */
  readonly count: number
  /**
   * The device name of the admitted machines. A number is appended if it is taken. Default: the
   * name that each machine asks for.
   */
  readonly as?: string | undefined
  readonly roles?: readonly string[] | undefined
  /** The names that nodes on the admitted machines may use without a prefix. */
  readonly nodes?: readonly string[] | undefined
}

/** The content of an invitation file. Only the terms in the owner's copy apply. */
export interface Invitation extends InvitationTerms {
  readonly network: string
  /** 32 hexadecimal digits. */
  readonly code: string
}

const CODE_BYTES = 16
const WARNING =
  'Whoever has this file can become a device while an owner runs lyre pair --invitation.'

/** Implements createInvitation(). */
export async function createInvitationAt(
  host: Host,
  path: string,
  options: InvitationTerms & OwnerKeys,
): Promise<void> {
  const known = {
    networkKey: true,
    deviceKey: true,
    count: true,
    as: true,
    roles: true,
    nodes: true,
  }
  refuseUnknownOptions('createInvitation()', options, known)
  const terms = checkTerms(options)

  const { network } = await AdmissionOwner.open(host, options)
  const { folder, name } = locationOf(host.storage, path)
  if (folder.read(name) !== undefined) {
    throw new UsageError(
      `${path} exists, and machines may wait with it: choose another name, or delete it`,
    )
  }

  const content = {
    lyre: 'invitation',
    warning: WARNING,
    network,
    code: toHex(host.random(CODE_BYTES)),
    ...terms,
  }
  folder.write(name, `${JSON.stringify(content, undefined, 2)}\n`, { isSecret: true })
}

/**
 * @returns undefined if the file is absent.
 * @throws UsageError if it is no invitation.
 */
export function readInvitation(host: Host, path: string): Invitation | undefined {
  const { folder, name } = locationOf(host.storage, path)
  const text = folder.read(name)
  if (text === undefined) return undefined
  const { lyre, network, code, ...terms } = fieldsOfJson(text)
  if (
    lyre !== 'invitation' ||
    !/^[\da-f]{64}$/.test(String(network)) ||
    !/^[\da-f]{32}$/.test(String(code))
  ) {
    throw new UsageError(
      `${path} is no invitation, or it is damaged: an owner makes one with lyre devices invite`,
    )
  }
  return {
    network: String(network),
    code: String(code),
    ...checkTerms(terms as unknown as InvitationTerms),
  }
}

/** The id that grants use for an invitation. It does not reveal the code. */
export function idOfInvitation({ prove }: Host, { code }: Invitation): string {
  return toHex(prove(utf8(code), utf8('LYRE-INVITATION')).subarray(0, CODE_BYTES))
}

function checkTerms({ count, as, roles = [], nodes = [] }: InvitationTerms): InvitationTerms {
  return {
    count: checkInteger('count', count, { min: 1, max: 1_000 }),
    as: as === undefined ? undefined : checkDeviceName(as),
    roles: checkRoles(roles),
    nodes: checkNodes(nodes),
  }
}
