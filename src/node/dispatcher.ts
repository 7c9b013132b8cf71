// Routes the events of a node: first to its features and libraries, then to the streams and
// handlers of the program.

import { EventEmitter } from 'eventemitter3'
import { channelOfGroup, STARTING_GROUP } from '../../protocol/channels/channels.ts'
import type { PeerValue } from '../../protocol/values/peer-values.ts'
import type { CallSite } from '../base/call-site.ts'
import { BurstError } from './burst-error.ts'
import type { Channels } from './channels/channels.ts'
import type { Driver } from './driver.ts'
import { Backlog, type BacklogNode } from './events/backlog.ts'
import { EventStream } from './events/event-stream.ts'
import type { HandlerEvent, LyreEvent, ReceivedMessage } from './events/events.ts'
import { HeardEvents } from './events/heard-events.ts'
import { HeldEvents, type ProgramEvent } from './events/held-events.ts'
import { LateReaders, STREAM } from './events/late-readers.ts'
import { describeState } from './events/present-state.ts'
import { WatchedListeners } from './events/watched-listeners.ts'
import type { PublicNode } from './public-node.ts'
import type { WarningEvent } from './warnings/warning-event.ts'
import { Warnings } from './warnings/warnings.ts'
import type { NodeContext } from './wiring/node-context.ts'

/** A feature that follows the events of its node. */
export interface EventObserver {
  /** Gets each event that is no message, also those of channel groups, before the program does. */
  handleEvent(event: LyreEvent): void
}

const SLOW_LOOP =
  'a loop over events() reads too slowly, and has missed events. Let its senders await drained(), ' +
  'move slow work out of the loop, raise limits.eventBytesMax, or use a feed for data that must ' +
  'not get lost. If you no longer read the events, abort their signal'

const STUCK =
  'this program has handled none of its waiting messages for 30 s, so only a sender without other recipients still waits for it, for up to 5 minutes: give each wait in its listeners and in its loops over events() a time limit'

/** A handler of a message or value could switch on again what that of `stop` has switched off. */
const WITHHELD_AFTER_STOP: ReadonlySet<string> = new Set(['whisper', 'shout', 'value'])

/** It reaches only the program's handlers, while `Lyre.emit()` reaches libraries too. */
const { emit: emitToProgram } = EventEmitter.prototype

/** The events of one node. */
export class Dispatcher {
  readonly held = new HeldEvents((event) => this.#deliver(event))
  readonly lateReaders: LateReaders
  readonly warnings: Warnings
  readonly heardEvents: HeardEvents
  readonly watchedListeners: WatchedListeners
  /** Undefined until the first channel opens. */
  channels: Channels | undefined
  readonly #lyre: PublicNode
  readonly #node: NodeContext
  readonly #driver: Driver
  readonly #observers: () => readonly (EventObserver | undefined)[]
  readonly #backlogNode: BacklogNode
  readonly #streams = new Set<EventStream>()

  /**
   * @param features `observers` follow the events, in the order in which they get each. `values`
   *   lists the present values of peers.
   */
  constructor(
    lyre: PublicNode,
    node: NodeContext,
    driver: Driver,
    {
      observers,
      values,
    }: { observers(): readonly (EventObserver | undefined)[]; values(): PeerValue[] },
  ) {
    this.#lyre = lyre
    this.#node = node
    this.#driver = driver
    this.#observers = observers
    this.heardEvents = new HeardEvents(
      (uuid) => node.harmony.peer(uuid),
      (event) => this.emit(event),
    )
    this.lateReaders = new LateReaders(this.held, !node.settings.isInternal, {
      describeState: () => describeState(node.harmony.peers(), values(), this.held.waiting),
      defer: (catchUp) =>
        node.host.clock.defer(() => {
          node.work.outside(catchUp)
          this.#settle()
        }),
      surface: (error) => this.surface(error),
    })
    this.warnings = new Warnings(lyre, node.problems)
    this.#backlogNode = {
      flow: node.harmony.flow,
      now: () => driver.now(),
      run: () => driver.run(),
      defer: (callback) => node.host.clock.defer(callback),
    }
    const ofListeners = new Backlog(this.#backlogNode, node.settings.limits, 'listeners')
    this.watchedListeners = new WatchedListeners(ofListeners, (error) => this.#takeError(error))
  }

  /** Whether the program gets the events of values. */
  get followsValues(): boolean {
    return this.#streams.size > 0 || this.#lyre.listenerCount('value') > 0
  }

  /** The streams of events() that something is known to read. */
  get loops(): EventStream[] {
    return [...this.#streams].filter(({ backlog }) => backlog?.isRead)
  }

  /**
   * See `Lyre.events()`.
   * @param site the program's call of that method. Undefined if Lyre passes the events on to
   *   another process, which may ignore them.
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

    const { limits } = this.#node.settings
    const backlog = new Backlog(this.#backlogNode, limits, site === undefined ? 'pipe' : 'loop')
    const stream = new EventStream(limits, backlog, ended, overran)
    if (signal?.aborted) {
      stream.end()
    } else {
      this.#streams.add(stream)
      signal?.addEventListener('abort', end)
      if (site !== undefined)
        this.lateReaders.add(STREAM, (event) => this.#streams.has(stream) && stream.push(event))
    }
    return stream
  }

  /** A reader of the program is stuck, or none is any more. */
  handleStuck(isStuck: boolean): void {
    if (isStuck) this.warnings.raise('events-unhandled', STUCK, { severity: 'warning' })
    else this.warnings.end('events-unhandled')
  }

  /** A warning that a library has emitted also reaches the streams and the log. */
  handleWarning(warning: WarningEvent): void {
    const { hooks } = this.#node
    this.#driver.parts.log.handleWarning(warning)
    // A stream has its `overrun` instead, whose count this warning must not raise.
    if (warning.code !== 'events-missed') for (const stream of this.#streams) stream.push(warning)
    hooks?.handleWake()
    hooks?.handleEmitted(warning)
  }

  /** Passes an event of the driver to the features first, and then to the program. */
  dispatch(event: LyreEvent): void {
    const { work } = this.#node
    // The socket or the timer that has brought the event may have been created during some work.
    if (work.isInUse && work.current !== undefined) this.#dispatchOutside(event)
    else if (event.type === 'whisper' || event.type === 'shout') this.#dispatchMessage(event)
    else this.#dispatchChange(event)
  }

  /** Inside dispatch(), this closure would cost an allocation for each message. */
  #dispatchOutside(event: LyreEvent): void {
    this.#node.work.outside(() => this.dispatch(event))
  }

  #dispatchChange(event: LyreEvent): void {
    const { harmony } = this.#node
    if (event.type === 'enter' && harmony.hasJoined(event.peer.uuid, STARTING_GROUP))
      this.held.holdPeer(event.peer.uuid)

    for (const observer of this.#observers()) observer?.handleEvent(event)
    if (event.type === 'leave' && event.group === STARTING_GROUP)
      this.held.releasePeer(event.peer.uuid)
    // The groups of channels are not the program's.
    if ('group' in event && channelOfGroup(event.group) !== undefined) this.#settle()
    else this.emit(event)
  }

  /** Each message passes here, so it meets only the few features that need it, and no list. */
  #dispatchMessage(given: ReceivedMessage): void {
    const { hooks, rights } = this.#node
    const { heardEvents, channels } = this
    heardEvents.handleEvent(given)
    hooks?.handleEvent(given)

    const event = channels === undefined ? given : channels.take(given)
    if (event === undefined || (rights.hasDevices && this.#isForbidden(event))) this.#settle()
    else this.emit(event)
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

  /** Gives an event to the libraries, and then to the program. */
  emit(event: ProgramEvent): void {
    if (this.#node.listeners.emit(event.type, event)) this.#node.hooks?.handleWake()
    const run = this.#node.lifecycle.current
    if (run.stage !== 'running' && run.isAnnounced && WITHHELD_AFTER_STOP.has(event.type))
      this.#withhold(event)
    else if (this.held.isActive && event.type !== 'start') this.held.add(event)
    else this.#deliver(event)
    if (this.held.isActive) this.#node.waiters.settle()
  }

  #withhold(event: ProgramEvent): void {
    if ('content' in event) this.#node.harmony.lastDeliveries.countUnhandled(event.peer.uuid)
    this.#settle()
  }

  /** Gives the program the event `stop`. A long stop does that while it is still under way. */
  emitStop(): void {
    this.#node.work.outside(() => {
      this.lateReaders.catchUp()
      this.held.add({ type: 'stop' })
    })
  }

  /** Gives features and libraries the event `stop`, at the end of a run. */
  dispatchEnd(): void {
    const event = { type: 'stop' } as const
    this.#node.work.outside(() => {
      for (const observer of this.#observers()) observer?.handleEvent(event)
      this.#node.listeners.emit(event.type, event)
    })
    this.#settle()
  }

  /** Reports an error that a listener has thrown. */
  surface(error: unknown): void {
    if (!this.#takeError(error)) this.#node.host.surface(error)
  }

  /** A peer can cause a burst, so that error must not end the process. */
  #takeError(error: unknown): boolean {
    if (!(error instanceof BurstError)) return false
    const text = `a listener has failed: ${error.message}`
    this.warnings.warn('burst-refused', text, { topic: '', error })
    return true
  }

  #deliver(event: ProgramEvent): void {
    const { hooks, waiters } = this.#node
    if (isForHandlersOnly(event)) {
      if (this.#callHandlers(event)) hooks?.handleWake()
      return
    }

    // A stream that a handler of `stop` opens is for the next start, so it must not end here.
    const ending = event.type === 'stop' ? [...this.#streams] : undefined
    const hasStreams = this.#streams.size > 0
    if (hasStreams) for (const stream of this.#streams) stream.push(event)
    // A simulation has to wake up for an exit if there are channels, whose handlers have run.
    const isHeard = this.#callHandlers(event) || hasStreams
    if (isHeard || (this.channels !== undefined && event.type === 'exit')) hooks?.handleWake()
    hooks?.handleEmitted(event)
    waiters.settle()
    if (ending !== undefined) for (const stream of ending) stream.end()
  }

  /** @returns whether the event has a handler. */
  #callHandlers(event: ProgramEvent): boolean {
    try {
      return emitToProgram.call(this.#lyre, event.type, event)
    } catch (error) {
      this.surface(error)
      return false
    }
  }
}

function isForHandlersOnly(event: ProgramEvent): event is HandlerEvent {
  return event.type === 'start' || event.type === 'heard' || event.type === 'problem'
}
