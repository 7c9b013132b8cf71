// The way from the methods of `Lyre` and of channels to the peer machine. It checks arguments and
// rights, gives the command to Harmony, and has the driver carry out what follows.

import { isUuid, type Uuid, utf8 } from '../../protocol/base/bytes.ts'
import type { Path } from '../../protocol/base/plain-data.ts'
import { channelOfGroup, STOPPING_GROUP, TILDE } from '../../protocol/channels/channels.ts'
import type { Harmony } from '../../protocol/peers/harmony.ts'
import type { Peer } from '../../protocol/peers/peer/peer-record.ts'
import type { MessageCounts } from '../../protocol/peers/peer/queued-message.ts'
import { type Frames, fits, HELLO_BYTES_MAX, TEXT_BYTES_MAX } from '../../protocol/zre/zre.ts'
import { checkObject } from '../base/argument-checks.ts'
import { type Content, framesOf } from '../base/message-content.ts'
import { peerNamed } from '../base/peer-names.ts'
import { refuseUnknownOptions } from '../base/unknown-options.ts'
import { UsageError } from '../errors.ts'
import { warnOfDates } from './advice/dates.ts'
import { warnOfWildcard } from './advice/group-wildcards.ts'
import type { BurstGuard } from './burst-guard.ts'
import type { Channels, SendOptions } from './channels/channels.ts'
import { ContentCopies } from './content-copies.ts'
import type { Driver } from './driver.ts'
import { LATE_WORK } from './events/library-listeners.ts'
import type { PublicNode } from './public-node.ts'
import type { Reunion } from './reunion.ts'
import { isOfProgram, type ValueOptions, type Values } from './values/values.ts'
import type { NodeContext } from './wiring/node-context.ts'

const UUID_DIGITS = 32
const OBJECT_IN_WHISPER = ': to send an object, use JSON.stringify()'
const OBJECT_IN_SHOUT = ': to send objects, use typedGroup() or JSON.stringify()'

/** `Lyre` describes the methods that it shares with this class. */
export class Sender {
  /** Whether the program has sent a message, and not only its libraries. */
  hasProgramSent = false
  /** Undefined until the first channel opens. */
  channels: Channels | undefined
  readonly reunion: Reunion
  /** Undefined with the option `zeroCopy`. */
  readonly copies: ContentCopies | undefined
  readonly #lyre: PublicNode
  readonly #node: NodeContext
  readonly #guard: BurstGuard
  readonly #openValues: () => Values
  readonly #harmony: Harmony
  readonly #driver: Driver
  readonly #messages: Readonly<MessageCounts>
  /** False for Lyre's own nodes. */
  readonly #hasProgram: boolean
  /** How many bytes our group names take up in a HELLO. */
  #groupBytes = 0

  constructor(
    lyre: PublicNode,
    node: NodeContext,
    driver: Driver,
    guard: BurstGuard,
    reunion: Reunion,
    openValues: () => Values,
  ) {
    this.#lyre = lyre
    this.#node = node
    this.#harmony = node.harmony
    this.#driver = driver
    this.#guard = guard
    this.reunion = reunion
    this.#openValues = openValues
    this.#messages = node.harmony.liveMessages
    const { isInternal, zeroCopy, wire } = node.settings
    this.#hasProgram = !isInternal
    this.copies = zeroCopy ? undefined : new ContentCopies((node.hooks ?? wire) !== undefined)
  }

  // Groups and peers.

  join(group: string): boolean {
    checkGroup(group)
    const name = channelOfGroup(group)
    if (name !== undefined) throw new UsageError(`${group} is a channel: use channel('${name}')`)
    warnOfWildcard(this.#node.usageWarnings, group)
    const isNew = this.joinAny(group)
    if (isNew) this.#driver.parts.log.handleGroup('join', group)
    return isNew
  }

  leave(group: string): boolean {
    checkGroup(group)
    const hasLeft = channelOfGroup(group) === undefined && this.leaveAny(group)
    if (hasLeft) this.#driver.parts.log.handleGroup('leave', group)
    return hasLeft
  }

  /** Whether the node can join another group. */
  get hasRoomForGroup(): boolean {
    const { peerGroupsMax } = this.#node.settings.limits
    return this.#harmony.ownGroupCount < peerGroupsMax && this.#groupBytes <= HELLO_BYTES_MAX / 2
  }

  /** Like join(), but it also takes the group of a channel, and neither advises nor logs. */
  joinAny(group: string): boolean {
    if (this.#harmony.isIn(group)) return false
    if (!this.hasRoomForGroup) {
      throw new UsageError(
        `this node is in ${this.#harmony.ownGroupCount} groups and cannot join another: leave() one first`,
      )
    }

    this.#harmony.join(group, this.#driver.now())
    this.#groupBytes += bytesInHello(group)
    this.#handleGroup('join', group)
    return true
  }

  /** It also takes the group of a channel. */
  leaveAny(group: string): boolean {
    if (!this.#harmony.leave(group, this.#driver.now())) return false
    this.#groupBytes -= bytesInHello(group)
    this.#handleGroup('leave', group)
    return true
  }

  #handleGroup(type: 'join' | 'leave', group: string): void {
    this.#node.hooks?.handleAction({ type, group })
    this.#driver.run()
  }

  dial(uuid: Uuid, endpoint: string): void {
    this.#harmony.handleDiscovered({ uuid, endpoint, source: 'manual' }, this.#driver.now())
    this.#driver.run()
  }

  /**
   * Any string with the length of a uuid is treated as one, because checking its digits is too
   * slow.
   */
  uuidOf(peer: Uuid | string | Peer): Uuid {
    const target = typeof peer === 'string' ? peer : peer?.uuid
    return target?.length === UUID_DIGITS ? target : peerNamed(this.#namedPeers(), peer).uuid
  }

  /** After a long block, a peer is gone for a moment before it enters again. */
  #namedPeers(): Peer[] {
    const absent = this.reunion.peers?.filter(({ uuid }) => this.#harmony.peer(uuid) === undefined)
    return [...this.#lyre.peers(), ...(absent ?? [])]
  }

  // Messages.

  whisper(peer: Uuid | string | Peer, content: Content): number {
    const node = this.#node
    const target = typeof peer === 'string' ? peer : peer?.uuid
    // uuidOf() is inlined here, to save a call for each message.
    const uuid = target?.length === UUID_DIGITS ? target : this.uuidOf(peer)
    const frames = framesOf(content, node.settings.limits, OBJECT_IN_WHISPER)
    const harmony = this.#harmony
    // A channel has to escape a whisper that begins with a tilde.
    const isInRow = harmony.row.uuid === uuid && frames[0]?.[0] !== TILDE
    if (isInRow && this.#addToRow(frames, content)) return 1
    if (harmony.peerCount(STOPPING_GROUP) > 0 && harmony.hasJoined(uuid, STOPPING_GROUP)) return 0

    const wrapped = this.channels?.wrap(uuid, frames) ?? frames
    const count = this.send(uuid, undefined, wrapped, {
      content,
      library: undefined,
      signal: undefined,
    })
    if (count > 0) {
      harmony.row.handleSent(uuid, undefined, frames, this.#hasProgram)
      return count
    }

    this.#noteIfLate()
    // Checking the digits takes as long as all the rest, so it is only done for an unknown uuid.
    return isUuid(uuid) ? 0 : this.whisper(peerNamed(this.#lyre.peers(), uuid), content)
  }

  shout(group: string, content: Content): number {
    const { rights, settings, usageWarnings } = this.#node
    const frames = framesOf(content, settings.limits, OBJECT_IN_SHOUT)
    const { row } = this.#harmony
    if (group !== undefined && row.group === group && this.#addToRow(frames, content))
      return row.recipientCount

    // Check suspicious names even if the group has members: a peer's invalid UTF-8 can decode to a
    // name that is too long or empty.
    if (group === '' || group?.length > TEXT_BYTES_MAX / 3) checkGroup(group)
    const isChecked = rights.hasDevices && typeof group === 'string'
    if (isChecked && rights.refusal(this.#lyre, 'shout', group)) {
      checkGroup(group)
      return 0
    }

    const count = this.send(undefined, group, frames, {
      content,
      library: undefined,
      signal: undefined,
    })
    if (count > 0) {
      row.handleSent(undefined, group, frames, this.#hasProgram)
      return count
    }

    checkGroup(group)
    this.#noteIfLate()
    warnOfWildcard(usageWarnings, group)
    return 0
  }

  /** @returns false if the message has to take the way of send(). */
  #addToRow(frames: Frames, content: Content): boolean {
    const { row } = this.#harmony
    // The time shows a long block, after which messages have to be held.
    this.#driver.commandTime()
    if (this.reunion.peers !== undefined || !row.add(frames)) return false
    if (this.#node.hooks !== undefined) this.#showRow(frames, content)
    return true
  }

  #showRow(frames: Frames, content: Content): void {
    const { uuid, group, recipientCount: count } = this.#harmony.row
    this.copies?.beforeSending(frames as Uint8Array[], content, count)
    this.#showSent(uuid, group, frames, count)
  }

  /** Tells a simulation of a message. */
  #showSent(
    uuid: Uuid | undefined,
    group: string | undefined,
    content: Frames,
    count: number,
    signal?: SendOptions['signal'],
  ): void {
    this.#node.hooks?.handleAction(
      uuid === undefined
        ? { type: 'shout', group: group as string, content, count }
        : { type: 'whisper', uuid, content, count, signal },
    )
  }

  /**
   * Sends checked frames to the peer `uuid`, or else to `group`. Each message outside a row passes
   * here.
   * @throws BurstError if the program sends more at once than a queue can hold.
   */
  send(
    uuid: Uuid | undefined,
    group: string | undefined,
    frames: Frames,
    how: SendOptions,
  ): number {
    const { hooks } = this.#node
    const guard = this.#guard
    const harmony = this.#harmony
    const messages = this.#messages
    const { content, library } = how
    const isTracked = content !== undefined && this.#hasProgram
    const now = this.#driver.commandTime()
    if (isTracked && this.reunion.peers !== undefined) return this.#hold(uuid, group, frames, how)

    const copies = isTracked ? this.copies : undefined
    const wasIdle = messages.waiting === 0
    if (isTracked) {
      this.hasProgramSent = true
      if (!wasIdle && !guard.admit(frames, uuid, group, now)) return 0
      harmony.flow.handleSent(frames)
    }
    if (copies?.isNeededBefore(frames)) {
      const recipientCount = group === undefined ? 1 : harmony.peerCount(group)
      copies.beforeSending(frames as Uint8Array[], content as Content, recipientCount)
    }

    // A message that waits raises this sum, also if it replaces another one.
    const unsentCount = messages.waiting + messages.dropped + messages.lost
    const count =
      uuid === undefined
        ? harmony.shout(group as string, frames, now, isTracked, library)
        : harmony.whisper(uuid, frames, now, how.signal, isTracked, library)
    if (hooks !== undefined) this.#showSent(uuid, group, frames, count, how.signal)

    if (isTracked && messages.waiting + messages.dropped + messages.lost > unsentCount) {
      copies?.afterQueueing(frames as Uint8Array[], content)
      if (wasIdle) guard.handleFirstWaiting()
    }
    if (!harmony.idle) this.#driver.run()
    return count
  }

  /** Inside send(), this closure would cost an allocation for each message. */
  #hold(
    uuid: Uuid | undefined,
    group: string | undefined,
    frames: Frames,
    how: SendOptions,
  ): number {
    const send = (content: Frames): number => this.send(uuid, group, content, { ...how, content })
    return this.reunion.hold(uuid, group, frames, send)
  }

  // Live values.

  set(key: string, value: unknown, options: ValueOptions): void {
    const node = this.#node
    if (options === null) checkObject('options', options)
    refuseUnknownOptions('set()', options, { group: true, keepMs: true, ageMs: true })
    if (typeof key === 'string' && isOfProgram(key)) this.#noteIfLate()

    const dates: Path[] | undefined = typeof value === 'object' ? [] : undefined
    this.#openValues().set(key, value, options, dates)
    node.hooks?.handleAction({ type: 'value', key, value })
    if (dates?.length) warnOfDates(this.#lyre, `the value of ${key}`, dates)
  }

  #noteIfLate(): void {
    if (!this.#node.lifecycle.current.isOnline) this.#node.listeners.emit(LATE_WORK, undefined)
  }
}

function bytesInHello(group: string): number {
  return 4 + utf8(group).length
}

export function checkGroup(group: string): void {
  if (typeof group === 'string' && group !== '' && fits(group, TEXT_BYTES_MAX)) return
  throw new UsageError(`a group is a string of 1 to ${TEXT_BYTES_MAX} bytes of UTF-8`)
}
