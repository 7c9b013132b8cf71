// Sends the status of this node to the peers that ask for it. Spec: status.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { groupOfChannel } from '../../../protocol/channels/channels.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import {
  CLOCK_SLACK_MS,
  encodeStatus,
  type NodeStatus,
  STATUS_CHANNEL,
} from '../../../protocol/status/status.ts'
import type { NodeClock } from '../../base/node-clock.ts'
import { ResettableTimer } from '../../base/resettable-timer.ts'
import { type SendQueues, SlowPeers } from '../channels/slow-peers.ts'
import type { LyreEvent } from '../events/events.ts'

/** What the reporter needs of its node. */
export interface ReporterNode {
  readonly queues: SendQueues
  readonly clock: NodeClock
  readonly messageBytesMax: number
  statusFor(uuid: Uuid): NodeStatus
  /**
   * Whether a peer has announced support for status messages. Joining the group is not enough: some
   * programs join every group.
   */
  isLyre(uuid: Uuid): boolean
  send(uuid: Uuid, message: Uint8Array): void
  /**
   * Ends the problems about lost data, if this group acknowledges them and the peer has the right
   * to do so.
   */
  acknowledge(peer: Peer, group: string): void
}

const GROUP = groupOfChannel(STATUS_CHANNEL)
const INTERVAL_MS = 1_000
/** The wall clock is polled, because no event reports that it was set. */
const CLOCK_CHECK_MS = 10_000
/** The overhead of a message: the header of a WHISPER and the channel prefix. */
const HEADER_BYTES = 64

/** Serves the status of one node to its watchers. */
export class StatusReporter {
  readonly #node: ReporterNode
  readonly #askers = new Set<Uuid>()
  readonly #slowPeers: SlowPeers
  readonly #timer: ResettableTimer
  readonly #clockTimer: ResettableTimer
  #sentAt = Number.NEGATIVE_INFINITY
  /** The wall clock minus the monotonic one, at the last check. */
  #offsetMs = 0

  constructor(node: ReporterNode) {
    this.#node = node
    this.#slowPeers = new SlowPeers(node.queues, (uuid) => this.#send(uuid))
    this.#timer = new ResettableTimer(node.clock, () => {
      this.#sentAt = node.clock.now()
      for (const uuid of this.#askers) this.#send(uuid)
    })
    this.#clockTimer = new ResettableTimer(node.clock, () => this.#watchClock(true))
  }

  /**
   * Handles any event of the node, including those about groups that the application does not see.
   */
  handleEvent(event: LyreEvent): void {
    if (event.type === 'join' && event.group === GROUP) {
      const { uuid } = event.peer
      if (this.#node.isLyre(uuid)) this.#askers.add(uuid)
      this.#send(uuid)
      this.#watchClock(this.#askers.size > 1)
    } else if (event.type === 'join' && event.group.startsWith(`${GROUP}/`)) {
      this.#node.acknowledge(event.peer, event.group)
    } else if (event.type === 'exit' || (event.type === 'leave' && event.group === GROUP)) {
      this.#askers.delete(event.peer.uuid)
      if (this.#askers.size > 0) return
      this.#timer.clear()
      this.#clockTimer.clear()
    }
  }

  /** The problems or the version have changed. */
  handleChange(): void {
    if (this.#askers.size > 0)
      this.#timer.by(Math.max(this.#node.clock.now(), this.#sentAt + INTERVAL_MS))
  }

  /**
   * Resends the status if the wall clock has jumped.
   * @param isKnown whether a peer has already received our wall clock.
   */
  #watchClock(isKnown: boolean): void {
    const { clock } = this.#node
    const offsetMs = clock.wall() - clock.now()
    if (isKnown && Math.abs(offsetMs - this.#offsetMs) >= CLOCK_SLACK_MS) this.handleChange()
    this.#offsetMs = offsetMs
    if (this.#askers.size > 0) this.#clockTimer.within(CLOCK_CHECK_MS)
  }

  #send(uuid: Uuid): void {
    if (!this.#askers.has(uuid) || this.#slowPeers.mustWait(uuid)) return
    const node = this.#node
    node.send(uuid, encodeStatus(node.statusFor(uuid), node.messageBytesMax - HEADER_BYTES))
  }
}
