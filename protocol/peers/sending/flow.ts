// What the node asks and tells the peer machine about programs that are behind with their messages.
// Spec: links.md 8.

import type { Uuid } from '../../base/bytes.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import {
  announceWait,
  isExcused,
  reportAwaited,
  reportBehind,
  reportCaughtUp,
} from './backlog-reports.ts'

/** The peer `uuid`, or else the members of `group`, or else all peers. */
export interface Receivers {
  readonly uuid: Uuid | undefined
  readonly group: string | undefined
}

export class SlowPrograms {
  readonly #state: PeerMachineState
  readonly #input: (now: number, act: () => void) => void

  /** @param input runs something that may send as an input of the peer machine. */
  constructor(state: PeerMachineState, input: (now: number, act: () => void) => void) {
    this.#state = state
    this.#input = input
  }

  /** Whether any peer has reported that its program is behind. */
  get isAnyBehind(): boolean {
    return this.#state.slowReceivers.behind.size > 0
  }

  /**
   * A message of this peer has arrived while the program is behind (links.md 8.1).
   * @returns whether the peer gets a report now.
   */
  reportBehind(sender: Uuid, now: number): boolean {
    const { peers, slowReceivers } = this.#state
    const peer = peers.get(sender)
    if (!peer?.present || !peer.resumable || slowReceivers.told.has(peer)) return false
    this.#input(now, () => reportBehind(this.#state, peer))
    return true
  }

  reportCaughtUp(now: number): void {
    this.#input(now, () => reportCaughtUp(this.#state))
  }

  /** See isExcused() in backlog-reports.ts. */
  isExcused(sender: Uuid, excusedBytes: number): boolean {
    return isExcused(this.#state, this.#state.peers.get(sender), excusedBytes)
  }

  /** The program has begun to wait in drained(). */
  announceWait(receivers: Receivers, now: number): void {
    const peers = this.#behindAmong(receivers)
    if (peers.length > 0) this.#input(now, () => announceWait(this.#state, peers))
  }

  /** See reportAwaited() in backlog-reports.ts. */
  reportAwaited(
    waits: readonly Receivers[],
    passed: readonly Receivers[] | undefined,
    now: number,
  ): void {
    const peersOf = (some: readonly Receivers[]): PeerRecord[] => [
      ...new Set(some.flatMap((receivers) => this.#behindAmong(receivers))),
    ]
    this.#input(now, () => reportAwaited(this.#state, peersOf(waits), passed && peersOf(passed)))
  }

  /** Whether one of these peers is known to wait for this node. */
  isInCircle(receivers: Receivers): boolean {
    const { behind } = this.#state.slowReceivers
    return this.#behindAmong(receivers).some((peer) => behind.get(peer)?.isInCircle)
  }

  /** Asks whether the program has to wait, as if the peers of a circle were not behind. */
  pastCircle(isCongested: () => boolean): boolean {
    const { slowReceivers } = this.#state
    slowReceivers.isCircleOpen = true
    const result = isCongested()
    slowReceivers.isCircleOpen = false
    return result
  }

  #behindAmong({ uuid, group }: Receivers): PeerRecord[] {
    return [...this.#state.slowReceivers.behind.keys()].filter((peer) => {
      if (uuid !== undefined) return peer.uuid === uuid
      return !peer.isObserver && (group === undefined || peer.groups.has(group))
    })
  }
}
