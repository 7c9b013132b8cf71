// The rights of peers and of the node itself, for everything that checks them. Without a device
// key, everything is allowed.
// Spec: device.md 7.

import { fromHex, isUuid, toHex } from '../../../protocol/base/bytes.ts'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { type Device, isDeviceUuid } from '../../../protocol/devices/device.ts'
import {
  type EffectiveRights,
  type Former,
  type Granted,
  type KeyHolder,
  SHORT_ID_DIGITS,
} from '../../../protocol/devices/effective-rights.ts'
import { KEY_ONLY, OWNER, type Right } from '../../../protocol/devices/rights.ts'
import { NodeRegistry } from '../../base/node-registry.ts'
import { quoted } from '../../base/wording.ts'
import { LOSS_MS } from '../warnings/problems.ts'
import { type WarningNode, Warnings } from '../warnings/warnings.ts'
import type { DeviceGate } from './device-gate.ts'

/**
 * A peer, the node itself, or a signer. Rights are looked up by the device's `id` and `via`, so an
 * old snapshot gets current rights.
 */
export interface Actor {
  readonly device?: KeyHolder
  /** The address of a machine that may not join, and so has no name. */
  readonly address?: string | undefined
}

/** A signature of a device, as hexadecimal digits. */
export interface Signed {
  /** The id of the device. */
  readonly signer: string
  readonly signature: string
}

/** Something that was refused, or would be. */
interface Complaint {
  readonly holder: KeyHolder
  readonly right: Right
  readonly name: string
  readonly code: 'forbidden' | 'would-refuse'
  readonly text: string
  /** Until this time, the same refusal causes no further warning. */
  readonly quietUntil: number
}

const COMPLAINTS_MAX = 256
const QUIET_MS = 10_000
/**
 * How long a refusal stays listed as a problem. `would-refuse` stays for a day, so that
 * `lyre devices enforce` can list it.
 */
const LASTS_MS = { forbidden: 60_000, 'would-refuse': LOSS_MS }

export const RIGHTS = new NodeRegistry<Rights>()

/** The rights in the network of one node. */
export class Rights {
  /** Whether the node has a device key. */
  readonly hasDevices: boolean
  readonly #node: WarningNode
  readonly #gate: DeviceGate | undefined
  readonly #notify: () => void
  #warnings: Warnings | undefined
  #complaints: RecentMap<string, Complaint> | undefined

  /** An object that is no node, such as a mock, has all rights. */
  static of(node: WarningNode): Rights {
    return RIGHTS.get(node) ?? new Rights(node, undefined, () => {})
  }

  /** @param notify notifies a simulation that a promise may have been settled. */
  constructor(node: WarningNode, gate: DeviceGate | undefined, notify: () => void) {
    this.hasDevices = gate !== undefined
    this.#node = node
    this.#gate = gate
    this.#notify = notify
  }

  /**
   * Whether the device list is enforced: actions without the right are refused, and names are
   * verified. It never turns false again.
   */
  get isEnforced(): boolean {
    return this.#gate?.effectiveRights.isEnforced ?? false
  }

  /** The key of this node, listed or not. Undefined without a device key. */
  get holder(): KeyHolder {
    return this.#gate?.holder
  }

  /** Identifies the network of this list of devices. Undefined without a device key. */
  get network(): string | undefined {
    return this.#gate?.device.list.network
  }

  /** The ids of the listed devices, and of the revoked ones. */
  get deviceIds(): string[] {
    const effectiveRights = this.#gate?.effectiveRights
    return effectiveRights === undefined
      ? []
      : [...effectiveRights.devices.keys(), ...effectiveRights.revoked.keys()]
  }

  /** The revoked devices that were listed, by their ids. */
  get formers(): ReadonlyMap<string, Former> {
    return this.#gate?.effectiveRights.formers ?? new Map()
  }

  /**
   * Whether a node name belonged to the revoked device `former`, and no listed device other than
   * its replacement has that name too.
   */
  wasOf(former: Former, name: string): boolean {
    const isOf = (device: Pick<Former, 'name' | 'nodes'>): boolean =>
      name.split('/', 1)[0] === device.name || device.nodes.includes(name)
    const listed = [...(this.#gate?.effectiveRights.devices.values() ?? [])]
    const isSuccessor = (device: Granted): boolean =>
      former.isReplaced && device.name === former.name
    return isOf(former) && listed.every((device) => !isOf(device) || isSuccessor(device))
  }

  /**
   * Whether an actor has a right. Until the list is enforced, every actor that is not revoked has
   * all rights. It never warns.
   */
  allows({ device }: Actor, right: Right, name: string): boolean {
    const effectiveRights = this.#gate?.effectiveRights
    if (effectiveRights === undefined) return true
    return effectiveRights.isEnforced
      ? effectiveRights.allows(device, right, name)
      : !effectiveRights.isRevoked(device)
  }

  /** Like allows(), with the text of refusal() in place of false. It never warns. */
  objection(actor: Actor, right: Right, name: string): string | undefined {
    const effectiveRights = this.#gate?.effectiveRights
    if (effectiveRights === undefined || this.allows(actor, right, name)) return undefined
    return explain(effectiveRights, actor, right, name)
  }

  /** Whether an actor will be allowed something once the list is enforced. */
  hasRule({ device }: Actor, right: Right, name: string): boolean {
    return this.#gate?.effectiveRights.allows(device, right, name) ?? true
  }

  /**
   * Like allows(), but for an actual attempt: a missing right raises the warning and problem
   * `forbidden`, or `would-refuse` until the list is enforced.
   * @returns undefined if the action is allowed; otherwise a text that names the missing rule, and
   *   the command that adds it.
   */
  refusal(actor: Actor, right: Right, name: string): string | undefined {
    const effectiveRights = this.#gate?.effectiveRights
    const own = this.#gate?.holder
    // A revoked node has no device, and no peers.
    const holder = actor.device ?? (effectiveRights?.isRevoked(own) ? own : undefined)
    if (effectiveRights === undefined || effectiveRights.allows(holder, right, name))
      return undefined
    const code = this.allows({ device: holder }, right, name) ? 'would-refuse' : 'forbidden'
    const topic = `${holder?.id.slice(0, SHORT_ID_DIGITS)} ${holder?.via} ${right} ${actor.address ?? name}`
    const now = this.#node.clock.now()
    this.#complaints ??= new RecentMap(COMPLAINTS_MAX)
    let complaint = this.#complaints.get(topic)
    if (complaint?.code !== code || now >= complaint.quietUntil) {
      const text = explain(effectiveRights, { device: holder, address: actor.address }, right, name)
      complaint = { holder, right, name, code, text, quietUntil: now + QUIET_MS }
      this.#complaints.set(topic, complaint)
      this.#complain(topic, complaint)
    }
    return code === 'forbidden' ? complaint.text : undefined
  }

  /** Whether a peer may act for the operator. Until the list is enforced, each peer may. */
  mayOperate({ device }: { readonly device?: Device | undefined }): boolean {
    return !this.isEnforced || (device?.via === undefined && device?.roles.includes(OWNER) === true)
  }

  /**
   * Whether a stable id can be trusted to identify the peers that claim it. With an enforced list,
   * they must all be on one device.
   */
  trustsId(id: string, claimants: readonly Actor[]): boolean {
    if (!this.isEnforced) return true
    const holders = new Set(claimants.map(({ device }) => `${device?.id} ${device?.via}`))
    // Callers accept a name, a uuid or a stable id in the same argument, so an id must not look
    // like a name or a device's uuid.
    return isUuid(id) && !isDeviceUuid(id) && holders.size <= 1
  }

  /** The present entry of an actor in the list. Undefined if it has no listed key. */
  deviceOf({ device }: Actor): Device | undefined {
    return this.#gate?.effectiveRights.deviceOf(device)
  }

  /**
   * The name under which peers see an actor's node that calls itself `name`. Unchanged if the list
   * lets the actor use that name.
   */
  nameOf({ device }: Actor, name: string): string {
    const effectiveRights = this.#gate?.effectiveRights
    return effectiveRights?.isEnforced ? effectiveRights.nameOf(device, name) : name
  }

  /** See `EffectiveRights.withoutFormerName()`. */
  withoutFormerName(name: string): string {
    return this.#gate?.effectiveRights.withoutFormerName(name) ?? name
  }

  /**
   * Calls back soon after each change of the list.
   * @returns a function that ends this.
   */
  watch(listener: () => void): () => void {
    const unwatch = this.#gate?.watch(() => {
      listener()
      this.#notify()
    })
    return unwatch ?? (() => {})
  }

  /**
   * Signs with the key of this machine, for this network. The node has to be started.
   * @param label upper-case letters that name the purpose.
   * @returns undefined without a device key, and for a tab or a proxy.
   */
  sign(label: string, data: Uint8Array): Signed | undefined {
    return this.#gate?.via === undefined ? this.signAsHolder(label, data) : undefined
  }

  /**
   * Like sign(), but also for a tab or a proxy. `data` must therefore include `holder.via`, and
   * receivers must check rights with it.
   */
  signAsHolder(label: string, data: Uint8Array): Signed | undefined {
    if (this.#gate === undefined) return undefined
    const { device } = this.#gate
    return {
      signer: device.id,
      signature: toHex(device.networkSignatures.sign(device.pair(), label, data)),
    }
  }

  /**
   * Verifies an untrusted result of sign().
   * @returns the signer, whatever its rights are; undefined if the signature is invalid.
   */
  signerOf(label: string, data: Uint8Array, { signer, signature }: Signed): Actor | undefined {
    const isWellFormed = /^[\da-f]{64}$/.test(signer) && /^[\da-f]{128}$/.test(signature)
    const isGenuine =
      isWellFormed &&
      this.#gate?.device.networkSignatures.verify(signer, label, data, fromHex(signature))
    return isGenuine ? { device: { id: signer, via: undefined } } : undefined
  }

  /** The list has changed: ends the problems that it has solved. */
  reconsider(): void {
    const effectiveRights = this.#gate?.effectiveRights
    for (const [topic, { holder, right, name, code }] of this.#complaints ?? []) {
      const isOutdated = code === 'would-refuse' && effectiveRights?.isEnforced
      if (
        !isOutdated &&
        !effectiveRights?.isRevoked(holder) &&
        !effectiveRights?.allows(holder, right, name)
      )
        continue
      this.#forget(topic, code)
    }
  }

  /**
   * Ends the `would-refuse` problems about nodes without a device key. Call it once all of them
   * have got a key.
   */
  forgetKeyOnly(): void {
    for (const [topic, { holder, code }] of this.#complaints ?? []) {
      if (code === 'would-refuse' && this.#gate?.effectiveRights.deviceOf(holder) === undefined)
        this.#forget(topic, code)
    }
  }

  #forget(topic: string, code: Complaint['code']): void {
    this.#complaints?.delete(topic)
    this.#warnings?.clear(code, topic)
  }

  #complain(topic: string, { holder, right, name, code, text }: Complaint): void {
    const subject = this.#gate?.effectiveRights.deviceOf(holder)?.name ?? KEY_ONLY
    const severity = code === 'forbidden' ? 'problem' : 'warning'
    const message = code === 'forbidden' ? text : `after lyre devices enforce, ${text}`
    const cause = code === 'would-refuse' && right === 'join' ? 'no-device-key' : `${right} ${name}`
    this.#warnings ??= new Warnings(this.#node)
    this.#warnings.note(code, message, { cause, subject, topic, severity, lastsMs: LASTS_MS[code] })
    this.#warnings.emit(code, message, { topic, quietMs: LASTS_MS[code] })
  }
}

function explain(
  effectiveRights: EffectiveRights,
  actor: Actor,
  right: Right,
  name: string,
): string {
  const { device: holder, address } = actor
  const granted = holder && effectiveRights.devices.get(holder.id)
  const act = right === 'join' ? right : `${right} ${quoted(name)}`
  const allow = (role: string): string => `lyre allow ${quoted(role)} ${act}`
  if (effectiveRights.isRevoked(holder)) {
    return `${effectiveRights.revoked.get(holder?.id ?? '')} may not ${act}, because it is revoked`
  }
  if (granted === undefined && right === 'join') {
    const who = address === undefined ? 'a node' : `the machine at ${address}`
    return `${who} without a listed device key may not join. If it belongs to you, an owner admits it with: lyre pair --as NAME`
  }
  if (granted === undefined) {
    return `a node without a listed device key may not ${act}. An owner pairs its machine, or allows it for all such nodes with: ${allow(KEY_ONLY)}`
  }

  const addTo = (place: string): string =>
    `Add "${right}": [${JSON.stringify(name)}] to ${place} in the project file`
  const via = holder?.via
  if (via !== undefined && !effectiveRights.has(via, right, name)) {
    const hasProject = [...effectiveRights.devices.values()].some(({ roles }) =>
      roles.some(isProgramRole),
    )
    const advice = hasProject ? addTo(`the role ${via}`) : `An owner adds it with: ${allow(via)}`
    return `a ${via} of ${granted.name} may not ${act}: the role ${via} lacks that rule. ${advice}`
  }
  const [role] = granted.roles
  if (role === undefined) {
    return `${granted.name} may not ${act}: it has no role. An owner adds both with: lyre devices set ${quoted(granted.name)} --role ROLE, and ${allow('ROLE')}`
  }
  const advice = granted.roles.some(isProgramRole)
    ? addTo(`the program's "may"`)
    : `An owner adds it with: ${allow(role)}`
  return `${granted.name} may not ${act}: none of its roles (${granted.roles.join(', ')}) has that rule. ${advice}`
}

/** A project file gives each program the role APP@PROGRAM, and prunes rules that it lacks. */
function isProgramRole(role: string): boolean {
  return role.includes('@')
}
