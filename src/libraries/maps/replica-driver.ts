// Connects the state machine of a map (Replica) with its channel, its timer and the list of
// devices.
// Spec: maps.md 4.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { WireError } from '../../../protocol/base/errors.ts'
import type { TableEvent } from '../../../protocol/maps/entry-table.ts'
import type { Replica } from '../../../protocol/maps/replica.ts'
import type { Channel, ChannelMessage, ResettableTimer, SlowPeers, StallDetector } from '../kit.ts'
import type { MapContext } from './context.ts'

/**
 * The longest timer delay. It is capped because timers pause while the machine sleeps, and cannot
 * wait for months.
 */
const SLEEP_MAX_MS = 60_000

export interface ReplicaDriverHandlers {
  /**
   * Called for each event of the table.
   * @param from the name of the peer whose message caused the event.
   */
  readonly event: (event: TableEvent, from: string | undefined) => void
  /** Called after each input to the replica, whose state may have changed. */
  readonly settled: () => void
}

export class ReplicaDriver {
  readonly #context: MapContext
  readonly #replica: Replica
  readonly #handlers: ReplicaDriverHandlers
  readonly #channel: Channel
  readonly #timer: ResettableTimer
  readonly #slow: SlowPeers
  readonly #progress: StallDetector
  #isBehind = false

  constructor(context: MapContext, replica: Replica, handlers: ReplicaDriverHandlers) {
    const { scope, earlyChannel, reports } = context
    this.#context = context
    this.#replica = replica
    this.#handlers = handlers
    this.#timer = scope.timer(() => this.run((now) => replica.handleTimeout(now)), 'uptime')
    this.#progress = reports.watchPeers()
    this.#channel = earlyChannel.channel
    this.#slow = scope.slowPeers(this.#channel, (uuid) => this.run(() => replica.handleDrain(uuid)))
  }

  start(): void {
    const { scope, accessControl } = this.#context
    const channel = this.#channel
    const replica = this.#replica
    scope.on(channel, 'enter', ({ peer }) => this.run(() => replica.handleEnter(peer.uuid)))
    scope.on(channel, 'exit', ({ peer }) => this.run((now) => replica.handleExit(peer.uuid, now)))
    scope.on(channel, 'message', (message) => this.#read(message))
    scope.own(accessControl.rights.watch(() => this.run((now) => replica.handleRights(now))))
    this.run((now) => {
      // Recheck the rights, because the list of devices may have changed while the file was read.
      if (accessControl.rights.hasDevices) replica.handleRights(now)
      for (const { uuid } of channel.peers()) replica.handleEnter(uuid)
    })
    for (const message of this.#context.earlyChannel.leave()) this.#read(message)
  }

  /**
   * Passes an input to the replica, then sends its messages, emits its events and resets its timer.
   */
  run(input: (now: number) => void, from?: string): void {
    const { scope, table, clock } = this.#context
    if (scope.isClosed) return
    const replica = this.#replica
    const now = clock.now()
    const { progressCount } = replica
    input(now)
    for (const { to, frame, isPush } of replica.takeOutgoing()) {
      for (const uuid of to)
        if (!isPush || !this.#slow.mustWait(uuid)) this.#channel.send(uuid, frame)
    }
    for (const event of table.takeEvents()) this.#handlers.event(event, from)
    const at = replica.pollTimeout()
    if (!Number.isFinite(at)) this.#timer.clear()
    else this.#timer.by(clock.uptimeAt(Math.min(at, now + SLEEP_MAX_MS)))
    this.#followProgress(replica.progressCount > progressCount)
    this.#handlers.settled()
  }

  nameOf(uuid: Uuid): string {
    return this.#context.scope.lyre.peer(uuid)?.name ?? uuid
  }

  #read({ peer, content }: ChannelMessage): void {
    try {
      this.run((now) => this.#replica.handleMessage(peer.uuid, content, now), peer.name)
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      this.#context.reports.handleUnreadable(peer.name, error)
    }
  }

  #followProgress(hasAdvanced: boolean): void {
    const { isBehind } = this.#replica
    if (isBehind && !this.#isBehind) this.#progress.begin()
    else if (!isBehind && this.#isBehind) this.#progress.end()
    else if (hasAdvanced) this.#progress.advance()
    this.#isBehind = isBehind
  }
}
