// Routes the events of a node: first to its features, then to the streams and handlers of the
// program.

import { OWNED_BYTES_MIN, ownFrame } from '../../protocol/base/frame-ownership.ts'
import { CAN_FREE } from '../../protocol/base/free-buffer.ts'
import { channelOfGroup } from '../../protocol/channels/channels.ts'
import type { Frames } from '../../protocol/zre/zre.ts'
import type { CallSite } from '../base/call-site.ts'
import type { Waiters } from '../base/waiters.ts'
import type { Host } from '../host/host.ts'
import type { Channels } from './channels/channels.ts'
import type { Rights } from './devices/rights.ts'
import type { Driver } from './driver.ts'
import type { Settings } from './options/settings.ts'
import type { PublicNode } from './public-node.ts'
import { EventStream } from './reporting/event-stream.ts'
import type { HandlerEvent, LyreEvent, ReceivedMessage } from './reporting/events.ts'
import type { LibraryListeners } from './reporting/library-listeners.ts'
import type { WarningEvent } from './reporting/warning-event.ts'
import type { HeardEvents } from './status/heard-events.ts'
import type { SimulationHooks } from './transport/simulation-hooks.ts'
import type { UsageWarnings } from './usage-warnings/usage-warnings.ts'

/** A feature that follows the events of its node. */
export interface EventObserver {
  /** Gets each event that is no message, also those of channel groups, before the program does. */
  handleEvent(event: LyreEvent): void
}

/** What the dispatcher needs of its node. A feature is undefined until its first use. */
interface DispatchingNode {
  readonly host: Host
  readonly settings: Settings
  readonly hooks: SimulationHooks | undefined
  readonly waiters: Waiters
  readonly driver: Driver
  readonly listeners: LibraryListeners
  readonly usageWarnings: UsageWarnings
  readonly observers: readonly (EventObserver | undefined)[]

  // The features on the path of a message.
  readonly rights: Rights
  readonly heardEvents: HeardEvents
  readonly channels: Channels | undefined
}

const SLOW_LOOP =
  'a loop over events() reads too slowly, and has missed events. Move slow work out of the loop, ' +
  'raise limits.eventsMax and limits.eventBytesMax, or use a feed for data that must not get ' +
  'lost. If you no longer read the events, abort their signal'

/** The events of one node. */
export class Dispatcher {
  readonly #lyre: PublicNode
  readonly #node: DispatchingNode
  readonly #streams = new Set<EventStream>()
  /**
   * The last warning that emit() dispatched. handleWarning() skips it, because the streams and the
   * log already have it.
   */
  #ownWarning: WarningEvent | undefined

  constructor(lyre: PublicNode, node: DispatchingNode) {
    this.#lyre = lyre
    this.#node = node
  }

  /** Whether the program gets the events of values. */
  get followsValues(): boolean {
    return this.#streams.size > 0 || this.#lyre.listenerCount('value') > 0
  }

  /**
   * See `Lyre.events()`.
   * @param site the program's call of that method. Undefined if Lyre itself reads the stream.
   */
  openStream(signal: AbortSignal | undefined, site: CallSite | undefined): EventStream {
    const end = () => stream.end()
    const ended = (): void => {
      this.#streams.delete(stream)
      signal?.removeEventListener('abort', end)
    }
    const overran = (): void => {
      if (site !== undefined) this.#node.usageWarnings.warnSoon('events-missed', SLOW_LOOP, site)
    }

    const stream = new EventStream(this.#node.settings.limits, ended, overran)
    if (signal?.aborted) {
      stream.end()
    } else {
      this.#streams.add(stream)
      signal?.addEventListener('abort', end)
    }
    return stream
  }

  /** A warning that a library has emitted also reaches the streams and the log. */
  handleWarning(warning: WarningEvent): void {
    if (warning === this.#ownWarning) return
    const { driver, hooks } = this.#node
    driver.log.handleWarning(warning)
    // A stream has its `overrun` instead, whose count this warning must not raise.
    if (warning.code !== 'events-missed') for (const stream of this.#streams) stream.push(warning)
    hooks?.handleWake()
    hooks?.handleEmitted(warning)
  }

  /** Passes an event of the driver to the features first, and then to the program. */
  dispatch(event: LyreEvent): void {
    if (event.type === 'whisper' || event.type === 'shout') {
      this.#dispatchMessage(event)
      return
    }

    for (const observer of this.#node.observers) observer?.handleEvent(event)
    // The groups of channels are not the program's.
    if ('group' in event && channelOfGroup(event.group) !== undefined) this.#settle()
    else this.emit(event)
  }

  /** Each message passes here, so it meets only the few features that need it, and no list. */
  #dispatchMessage(given: ReceivedMessage): void {
    const { heardEvents, hooks, channels, rights } = this.#node
    heardEvents.handleEvent(given)
    hooks?.handleEvent(given)

    const event = channels === undefined ? given : channels.take(given)
    if (event === undefined || (rights.hasDevices && this.#isForbidden(event))) {
      this.#settle()
      return
    }

    if (CAN_FREE && event.content.some(isLarge))
      this.handOver(event.content, this.#receiverCount(event.type))
    this.emit(event)
  }

  #isForbidden(event: ReceivedMessage): boolean {
    if (event.type !== 'shout') return false
    return this.#node.rights.refusal(event.peer, 'shout', event.group) !== undefined
  }

  /** A feature has consumed an event, which may have ended a wait. */
  #settle(): void {
    this.#node.hooks?.handleWake()
    this.#node.waiters.settle()
  }

  /** Lets the receiver of a message free it, unless anything else gets the same frames. */
  handOver(content: Frames, receiverCount: number): void {
    const { hooks, settings } = this.#node
    if (receiverCount !== 1 || hooks !== undefined || settings.wire !== undefined) return
    content.forEach(ownFrame)
  }

  #receiverCount(type: 'whisper' | 'shout'): number {
    return this.#lyre.listenerCount(type) + this.#node.listeners.countOf(type) + this.#streams.size
  }

  /** Emits an event that only handlers get, not the streams of events(). */
  emitToHandlers(event: HandlerEvent): void {
    try {
      if (this.#lyre.emit(event.type, event as never)) this.#node.hooks?.handleWake()
    } catch (error) {
      this.#node.host.surface(error)
    }
  }

  /** Gives an event to the streams and handlers of the program. */
  emit(event: LyreEvent): void {
    // A stream that a handler of `stop` opens is for the next start, so it must not end here.
    const ending = event.type === 'stop' ? [...this.#streams] : undefined
    if (this.#streams.size > 0) for (const stream of this.#streams) stream.push(event)
    // `heard` decides whether to wake a simulation. An exit counts if there are channels, because
    // their handlers have already run.
    let heard =
      this.#streams.size > 0 || (this.#node.channels !== undefined && event.type === 'exit')
    if (event.type === 'warning') this.#ownWarning = event
    try {
      // The cast is needed because TypeScript cannot tell that the event name and the event are the
      // same member of the union.
      if (this.#lyre.emit(event.type, event as never)) heard = true
    } catch (error) {
      this.#node.host.surface(error)
    }
    if (heard) this.#node.hooks?.handleWake()
    this.#node.hooks?.handleEmitted(event)
    this.#node.waiters.settle()
    if (ending !== undefined) for (const stream of ending) stream.end()
  }
}

function isLarge(frame: Uint8Array): boolean {
  return frame.length >= OWNED_BYTES_MIN
}
