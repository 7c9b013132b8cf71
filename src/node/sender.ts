// The work of join(), whisper(), shout() and set(), for two kinds of callers. A program calls the
// methods of `Lyre`. A stop then waits for its last messages, and its mistakes get warnings. Lyre's
// own commands and libraries use ownSenderOf(), and get neither, because advice about code is of no
// use to somebody who has not written that code.

import { isUuid, type Uuid } from '../../protocol/base/bytes.ts'
import type { Path } from '../../protocol/base/plain-data.ts'
import { channelOfGroup } from '../../protocol/channels/channels.ts'
import type { Peer } from '../../protocol/peers/peer/peer-record.ts'
import { TEXT_BYTES_MAX } from '../../protocol/zre/zre.ts'
import { checkObject } from '../base/argument-checks.ts'
import type { CalledMethod } from '../base/call-site.ts'
import { type Content, framesOf } from '../base/message-content.ts'
import { peerNamed } from '../base/peer-names.ts'
import { warnOfUnknownOptions } from '../base/unknown-options.ts'
import { UsageError } from '../errors.ts'
import type { Channels } from './channels/channels.ts'
import { type Commands, checkGroup } from './commands.ts'
import type { Rights } from './devices/rights.ts'
import type { Driver } from './driver.ts'
import type { ValueDelivery } from './ending/value-delivery.ts'
import type { Settings } from './options/settings.ts'
import type { PublicNode } from './public-node.ts'
import { LATE_WORK, type LibraryListeners } from './reporting/library-listeners.ts'
import type { SimulationHooks } from './transport/simulation-hooks.ts'
import { warnOfDates } from './usage-warnings/dates.ts'
import type { EarlyShouts } from './usage-warnings/early-shouts.ts'
import { warnOfWildcard } from './usage-warnings/group-wildcards.ts'
import type { UsageWarnings } from './usage-warnings/usage-warnings.ts'
import type { VisitorShouts } from './usage-warnings/visitor-shouts.ts'
import { isOfProgram, type ValueOptions, type Values } from './values/values.ts'

/** The public method that the program has called, or undefined if Lyre itself sends. */
export type ProgramMethod = CalledMethod | undefined

/** What a sender needs of its node. */
interface SendingNode {
  readonly settings: Settings
  readonly hooks: SimulationHooks | undefined
  readonly driver: Driver
  readonly commands: Commands
  readonly channels: Channels | undefined
  readonly rights: Rights
  readonly listeners: LibraryListeners
  readonly usageWarnings: UsageWarnings
  readonly earlyShouts: EarlyShouts
  readonly visitorShouts: VisitorShouts | undefined
  readonly valueDelivery: ValueDelivery
  openValues(): Values
}

const UUID_DIGITS = 32
const OBJECT_IN_WHISPER = ': to send an object, use JSON.stringify()'
const OBJECT_IN_SHOUT = ': to send objects, use typedGroup() or JSON.stringify()'

/**
 * Checks arguments and rights, and passes the rest to the commands. `Lyre` describes each method.
 */
export class Sender {
  readonly #lyre: PublicNode
  readonly #node: SendingNode

  constructor(lyre: PublicNode, node: SendingNode) {
    this.#lyre = lyre
    this.#node = node
  }

  join(group: string, method: ProgramMethod): boolean {
    checkGroup(group)
    const name = channelOfGroup(group)
    if (name !== undefined) throw new UsageError(`${group} is a channel: use channel('${name}')`)
    if (method !== undefined) warnOfWildcard(this.#node.usageWarnings, group, method)
    return this.#node.commands.join(group)
  }

  whisper(peer: Uuid | string | Peer, content: Content, method: ProgramMethod): number {
    const node = this.#node
    const target = typeof peer === 'string' ? peer : peer?.uuid
    // uuidOf() is inlined here, to save a call for each message.
    const uuid = target?.length === UUID_DIGITS ? target : this.uuidOf(peer)
    const frames = framesOf(content, node.settings.limits, OBJECT_IN_WHISPER)
    const wrapped = node.channels?.wrap(uuid, frames) ?? frames
    const count = node.commands.whisper(uuid, wrapped, undefined, method)
    if (count > 0) return count

    this.#noteIfLate()
    // Checking the digits takes as long as all the rest, so it is only done for an unknown uuid.
    if (!isUuid(uuid)) return this.whisper(peerNamed(this.#lyre.peers(), uuid), content, method)
    if (method !== undefined && typeof peer === 'string')
      node.earlyShouts.handleUnheard(uuid, method)
    return 0
  }

  /**
   * Any string with the length of a uuid is treated as one, because checking its digits is too
   * slow.
   */
  uuidOf(peer: Uuid | string | Peer): Uuid {
    const target = typeof peer === 'string' ? peer : peer?.uuid
    return target?.length === UUID_DIGITS ? target : peerNamed(this.#lyre.peers(), peer).uuid
  }

  shout(group: string, content: Content, method: ProgramMethod): number {
    const node = this.#node
    const { rights, earlyShouts } = node
    const frames = framesOf(content, node.settings.limits, OBJECT_IN_SHOUT)
    // Check suspicious names even if the group has members: a peer's invalid UTF-8 can decode to a
    // name that is too long or empty.
    if (group === '' || group?.length > TEXT_BYTES_MAX / 3) checkGroup(group)
    const isChecked = rights.hasDevices && typeof group === 'string'
    if (isChecked && rights.refusal(this.#lyre, 'shout', group)) {
      checkGroup(group)
      return 0
    }

    const count = node.commands.shout(group, frames, method)
    if (count > 0) {
      earlyShouts.handleHeard(group)
      if (method !== undefined) node.visitorShouts?.handleShout(group, method)
      return count
    }

    checkGroup(group)
    this.#noteIfLate()
    if (method === undefined) return 0
    warnOfWildcard(node.usageWarnings, group, method)
    earlyShouts.handleUnheard(group, method)
    return 0
  }

  set(key: string, value: unknown, options: ValueOptions, method: ProgramMethod): void {
    const node = this.#node
    if (options === null) checkObject('options', options)
    warnOfUnknownOptions(this.#lyre, 'set()', options, { group: true, keepMs: true, ageMs: true })
    if (typeof key === 'string' && isOfProgram(key)) {
      if (method !== undefined) node.valueDelivery.handleSet(method)
      this.#noteIfLate()
    }

    const dates: Path[] | undefined = typeof value === 'object' ? [] : undefined
    node.openValues().set(key, value, options, dates)
    node.hooks?.handleAction({ type: 'value', key, value })
    if (dates?.length) warnOfDates(this.#lyre, `the value of ${key}`, dates)
  }

  #noteIfLate(): void {
    if (this.#node.driver.phase !== 'started') this.#node.listeners.emit(LATE_WORK, undefined)
  }
}
