// A row is a series of small messages of the program to one peer or group, which passes the layers
// once. It takes only messages that would go straight to the wire and cause nothing else: no write,
// no PING and no wait. So it changes no byte and no answer, as long as it is closed before each
// input, and before anything reads a count (docs/adr/0007).

import type { Uuid } from '../../base/bytes.ts'
import { OVERHEAD_BYTES } from '../../links/bytes-in-flight.ts'
import type { Frames } from '../../zre/zre.ts'
import { POLICY_SHARE, sizeOf } from '../delivery/mailbox-limiter.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import { ROW_BYTES_MAX, Row } from '../peer/row.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { roomBeforeWait } from './wait-reason.ts'

/** Larger messages gain nothing from a row, because it copies them once more. */
const CONTENT_BYTES_MAX = 2_048
/** A row opens after this many messages to one target, with no other input between them. */
const STREAK_MIN = 4

/** The public members are fields, because each message or input reads them. */
export class OpenRow {
  isOpen = false
  /** The inputs since the last call of handleSent(), which the peer machine counts up to 2. */
  inputCount = 0
  /** The peer of an open row of whispers. */
  uuid: Uuid | undefined = undefined
  /** The group of an open row of shouts. */
  group: string | undefined = undefined
  /** What whisper() or shout() returns for each of its messages. */
  recipientCount = 0
  readonly #state: PeerMachineState
  #row: Row | undefined = undefined
  #peers: readonly PeerRecord[] = []
  #isOfProgram = false
  /** What further messages may cost. */
  #roomBytes = 0
  /** The cost of a message without its content. */
  #overheadBytes = 0
  #lastTarget: string | undefined = undefined
  #streak = 0

  constructor(state: PeerMachineState) {
    this.#state = state
  }

  /** The encoded bytes that wait here. */
  get encodedBytes(): number {
    return this.#row?.encodedBytes ?? 0
  }

  /** @returns false if the message has to take the usual way, which closes the row. */
  add(content: Frames): boolean {
    const bytes = sizeOf(content)
    const roomBytes = this.#roomBytes - bytes - this.#overheadBytes
    if (roomBytes <= 0 || bytes > CONTENT_BYTES_MAX) return false
    this.#roomBytes = roomBytes
    ;(this.#row as Row).add(content, bytes)
    return true
  }

  /**
   * The program has sent a message the usual way, and its effects are carried out. A row opens if
   * more such messages are likely.
   */
  handleSent(
    uuid: Uuid | undefined,
    group: string | undefined,
    content: Frames,
    isOfProgram: boolean,
  ): void {
    const target = uuid ?? group
    const isNext = this.inputCount === 1 && target === this.#lastTarget
    this.inputCount = 0
    this.#lastTarget = target
    this.#streak = isNext && sizeOf(content) <= CONTENT_BYTES_MAX ? this.#streak + 1 : 1
    if (this.#streak < STREAK_MIN) return

    this.#isOfProgram = isOfProgram
    if (!this.#open(uuid, group)) this.#streak = -4 * STREAK_MIN
  }

  /** Gives the messages to the mailboxes. That has no effects, because a write is pending. */
  close(): void {
    const row = this.#row
    if (row === undefined) return
    for (const peer of row.count === 0 ? [] : this.#peers) {
      const isTracked = this.#isOfProgram && (this.uuid !== undefined || !peer.isObserver)
      peer.mailbox.pushRow(row, isTracked)
    }

    row.release()
    this.isOpen = false
    this.#row = undefined
    this.#peers = []
    this.uuid = undefined
    this.group = undefined
  }

  #open(uuid: Uuid | undefined, group: string | undefined): boolean {
    const state = this.#state
    const { mailboxLimiter, slowPrograms } = state
    if (slowPrograms.behind.size > 0 || !mailboxLimiter.isHarmless(ROW_BYTES_MAX)) return false
    if (group !== undefined && mailboxLimiter.policyOf(group) !== undefined) return false

    const members =
      uuid === undefined ? state.groups.members(group as string) : [state.peers.get(uuid)]
    const peers = [...(members ?? [])]
    let roomBytes = ROW_BYTES_MAX
    for (const peer of peers) {
      if (!peer?.present || peer.mailbox.full(POLICY_SHARE)) return false
      roomBytes = Math.min(roomBytes, peer.mailbox.rowBytesMax, roomBeforeWait(state, peer))
      if (roomBytes <= 0) return false
    }

    const command = group === undefined ? WHISPER : ({ type: 'shout', group, content: [] } as const)
    const row = Row.of(command)
    if (row === undefined) return false
    this.isOpen = true
    this.#row = row
    this.#peers = peers as PeerRecord[]
    this.#roomBytes = Math.floor(roomBytes)
    this.#overheadBytes = OVERHEAD_BYTES + row.headerBytes
    this.uuid = uuid
    this.group = group
    this.recipientCount = this.#peers.filter(
      (peer) => uuid !== undefined || !peer.isObserver,
    ).length
    return true
  }
}

const WHISPER = { type: 'whisper', content: [] } as const
