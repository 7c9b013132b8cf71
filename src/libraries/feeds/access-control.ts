// Access control for one feed, by the list of devices. Without a device key, nothing is checked.
// Spec: feeds.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { isOriginOf, originOfDevice } from '../../../protocol/feeds/device-origins.ts'
import type { FeedMessage, HeldLog } from '../../../protocol/feeds/feeds.ts'
import {
  admitMessage,
  type FeedRight,
  type Sender,
} from '../../../protocol/feeds/message-authorization.ts'
import { type Actor, type Lyre, quoted, Rights, type Scope } from '../kit.ts'
import type { FeedReports } from './problem-reports.ts'
import type { OwnOrigins } from './store/types.ts'

const ORIGINS_MAX = 256

/** Checks the rights of nodes in one feed. */
export class FeedAccessControl {
  /**
   * Creates and recognizes the origins of this device. Undefined unless the node is a machine in
   * the list of devices.
   */
  readonly origins: OwnOrigins | undefined
  readonly rights: Rights
  readonly #scope: Scope
  readonly #lyre: Lyre
  readonly #reports: FeedReports
  /**
   * This machine's device id. Kept here so that it still recognizes its origins if it is removed
   * from the list of devices.
   */
  readonly #id: string | undefined
  readonly #authors = new RecentMap<string, string>(ORIGINS_MAX)
  /** The peers that have offered entries of their own. */
  readonly #writers = new RecentMap<Uuid, true>(ORIGINS_MAX)

  constructor(scope: Scope, reports: FeedReports) {
    const { lyre } = scope
    this.rights = Rights.of(lyre)
    this.#scope = scope
    this.#lyre = lyre
    this.#reports = reports
    const id = this.rights.hasDevices ? machineOf(lyre) : undefined
    this.#id = id
    if (id === undefined) return
    this.origins = {
      make: (name) => originOfDevice(lyre.host.prove, id, name),
      has: (origin) => this.authorOf(origin) === id,
    }
  }

  /** The list of devices has changed. */
  handleChange(): void {
    this.#authors.clear()
  }

  /**
   * Whether a peer that acts as a keeper has the right `keep`. It gets the entries either way,
   * because every member may read.
   */
  isKeeper(uuid: Uuid): boolean {
    return !this.rights.hasDevices || this.tries(this.#lyre.peer(uuid) ?? {}, 'keep')
  }

  /** Whether an actor has `right` in this feed. If not, the refusal is reported. */
  tries(actor: Actor, right: FeedRight): boolean {
    return this.rights.refusal(actor, right, this.#reports.feed) === undefined
  }

  senderOf(actor: Actor): Sender {
    const { rights } = this
    return {
      hasDevice: actor.device !== undefined,
      allows: (right) => rights.allows(actor, right, this.#reports.feed),
      tries: (right) => this.tries(actor, right),
      nameOf: (name) => rights.nameOf(actor, name),
      isForeign: (origin) => this.isForeign(actor, origin),
      isVacant: (name) => this.#isVacant(name),
    }
  }

  /** The id of the device to which an origin belongs, or an empty string. */
  authorOf(origin: string): string {
    const known = this.#authors.get(origin)
    if (known !== undefined) return known
    const { prove } = this.#lyre.host
    const ids = [...(this.#id === undefined ? [] : [this.#id]), ...this.rights.deviceIds]
    const author = ids.find((id) => isOriginOf(prove, id, origin)) ?? ''
    this.#authors.set(origin, author)
    return author
  }

  /** The name of the device that has written a log, if it is revoked and was not replaced. */
  revokedAuthorOf({ origin, writer }: Pick<HeldLog, 'origin' | 'writer'>): string | undefined {
    const { rights } = this
    if (!rights.hasDevices || rights.formers.size === 0) return undefined
    const author = this.authorOf(origin)
    // An origin without a device predates the device key, or a thief has made it up, so match it by
    // the writer's name.
    const former =
      author === ''
        ? [...rights.formers.values()].find((one) => rights.wasOf(one, writer))
        : rights.formers.get(author)
    return former?.isReplaced === false && former.id !== this.#id ? former.name : undefined
  }

  /** Whether an origin belongs to a device other than the actor's. */
  isForeign(actor: Actor, origin: string): boolean {
    const author = this.rights.hasDevices ? this.authorOf(origin) : ''
    if (author === '' || author === machineOf(actor)) return false
    // A replacement device may have taken over the state folder of its predecessor.
    const former = this.rights.formers.get(author)
    const successor = machineOf(actor) && this.rights.deviceOf(actor)
    return !(former?.isReplaced && successor && former.name === successor.name)
  }

  /** @returns the part of a message that the peer is authorized to send, with verified names. */
  admit(peer: Actor & { readonly uuid: Uuid }, message: FeedMessage): FeedMessage | undefined {
    if (!this.rights.hasDevices) return message
    if (message.type === 'have' && message.logs.some((log) => log.isOwn && log.ranges.length > 0))
      this.#writers.set(peer.uuid, true)
    return admitMessage(this.senderOf(peer), message)
  }

  /** The names of the present peers whose entries wait for the right `append`. */
  get refusedWriters(): string[] {
    return this.#lyre
      .peers()
      .filter((peer) => this.#writers.get(peer.uuid) && !this.senderOf(peer).allows('append'))
      .map(({ name }) => name)
  }

  /** Warns if this node appends an entry for a name that no device may use. */
  checkRecipient(to: string): void {
    if (this.#isVacant(to)) this.#warnOfUnusableName(to, 'DEVICE')
  }

  /**
   * Warns if this node's reader skips an entry addressed to its own name without the device prefix.
   */
  checkSkip(to: string): void {
    const lyre = this.#lyre
    if (!this.rights.isEnforced || this.rights.nameOf(lyre, to) !== lyre.name) return
    if (this.#isVacant(to)) this.#warnOfUnusableName(to, lyre.device?.name ?? 'DEVICE')
  }

  /**
   * Whether the list of devices is enforced and lets no node use this name. Readers may have used
   * the name before that.
   */
  #isVacant(name: string): boolean {
    const { rights } = this
    if (!rights.isEnforced || rights.nameOf({}, name) === name) return false
    return rights.deviceIds.every(
      (id) => rights.nameOf({ device: { id, via: undefined } }, name) !== name,
    )
  }

  #warnOfUnusableName(to: string, device: string): void {
    const { feed } = this.#reports
    const text = `no reader gets the entries for ${to} in the feed ${feed}, because no device may use that name. An owner allows it with: lyre devices set ${quoted(device)} --node ${quoted(to)}`
    this.#scope.warn('feed-waiting', text, { subject: feed, topic: `${feed} for ${to}` })
  }
}

/**
 * The actor's device id. Undefined if the actor is only a browser tab or a bridge that connects
 * through the device.
 */
function machineOf({ device }: Actor): string | undefined {
  return device?.via === undefined ? device?.id : undefined
}
