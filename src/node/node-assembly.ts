import { FORWARDED_GROUP, groupOfChannel, LOG_CHANNEL } from '../../protocol/channels/channels.ts'
import { DESCRIPTIONS_CHANNEL } from '../../protocol/descriptions/descriptions.ts'
import { channelOfAcknowledgement, STATUS_CHANNEL } from '../../protocol/status/status.ts'
import { EVERY_KEY, READER_GROUP } from '../../protocol/values/subscriptions.ts'
import { captureSite } from '../base/call-site.ts'
import { framesOf } from '../base/message-content.ts'
import { SOCKET_NODE_OPENERS, type SocketNode } from '../base/socket-node.ts'
import { checkTimeout } from '../base/waiters.ts'
import { noteRead } from '../base/work-observer.ts'
import type { Host, ProcessEnd } from '../host/host.ts'
import { warnOfLongQueue, warnOfOverflow } from './advice/long-queue.ts'
import { UnreadValues } from './advice/unread-values.ts'
import { BurstGuard } from './burst-guard.ts'
import { Channels } from './channels/channels.ts'
import { createSendQueues } from './channels/send-queues.ts'
import type { SendQueues } from './channels/slow-peers.ts'
import { Congestion } from './congestion.ts'
import { Describer } from './descriptions/describer.ts'
import { DESCRIPTION_OPENERS, PeerDescriptions } from './descriptions/peer-descriptions.ts'
import type { DeviceGate } from './devices/device-gate.ts'
import { createDeviceNode, DEVICE_NODES, type DeviceNode } from './devices/device-node.ts'
import { Dispatcher, type EventObserver } from './dispatcher.ts'
import { Driver } from './driver.ts'
import { SLEPT, UNSENT_CALLS } from './events/library-listeners.ts'
import { LIST_OPENERS, ListQueries } from './lists/list-queries.ts'
import { LOG_CHANNELS, LogChannel } from './log/log-channel.ts'
import { repeat } from './loops/periodic-loop.ts'
import type { MetricSource } from './metrics/library-metrics.ts'
import type { NodeCore } from './node-core.ts'
import { LIMITS, type Settings } from './options/settings.ts'
import type { PublicNode } from './public-node.ts'
import { Reunion } from './reunion.ts'
import type { Linger, Run } from './run/run.ts'
import { Sender } from './sender.ts'
import type { SiblingNode, SiblingNodes } from './siblings/sibling-nodes.ts'
import { checkAddresses } from './starting/address-changes.ts'
import { searchAtStart } from './starting/start-search.ts'
import { startRun } from './starting/startup.ts'
import { StatusReporter } from './status/status-reporter.ts'
import { StatusWatches } from './status/status-watches.ts'
import { finishLoops } from './stopping/last-messages.ts'
import { endAtExit } from './stopping/process-exit.ts'
import { Shutdown } from './stopping/shutdown.ts'
import { StopDeadlines } from './stopping/stop-deadlines.ts'
import { UnsentWarning } from './stopping/unsent-warning.ts'
import { ValueDelivery } from './stopping/value-delivery.ts'
import { awaitStart, awaitSync } from './sync-waits.ts'
import type { SimulationHooks } from './transport/simulation-hooks.ts'
import { OWN_CHANGE } from './values/own-value-listeners.ts'
import { LIBRARY_PREFIX, VALUES_CHANNEL, Values } from './values/values.ts'
import { FAILURE_LOGS } from './warnings/log-failure.ts'
import { NodeContext } from './wiring/node-context.ts'
import { NodeParts } from './wiring/node-parts.ts'
import { createSocketNode } from './wiring/socket-node.ts'

/**
 * The internals of one node. Libraries and features reach them through node-internals.ts.
 */
export class NodeAssembly {
  readonly core: NodeCore
  readonly congestion: Congestion
  readonly statusReporter: StatusReporter
  /** Undefined for a node without a state folder. */
  deliverEarlierRun: ((signal: AbortSignal) => Promise<void>) | undefined
  /**
   * Whether a stop lets running requests of peers finish. False for a sibling that stands for a
   * browser tab or an MQTT device: it stops because that is gone, so no answer will come.
   */
  awaitsRequests = true
  /** Each says whether the program awaits a result from a peer. */
  readonly resultWaits = new Set<() => boolean>()
  readonly metricSources = new Set<MetricSource>()

  /** Undefined with the option `want`, and once the program has read a value. */
  #unreadValues: UnreadValues | undefined

  // Features that are created at their first use.
  /** The siblings that this node has created. */
  siblings: SiblingNodes | undefined
  /** Set if this node is a sibling: the siblings of its parent, and its own entry among them. */
  family: { readonly siblings: SiblingNodes; readonly node: SiblingNode } | undefined
  channels: Channels | undefined
  values: Values | undefined
  watches: StatusWatches | undefined
  #valueDelivery: ValueDelivery | undefined
  #describer: Describer | undefined
  #descriptions: PeerDescriptions | undefined
  #lists: ListQueries | undefined

  readonly #lyre: PublicNode
  readonly #context: NodeContext
  /** A field keeps this handler alive, because the host holds it only weakly. */
  readonly #endHandler = (end: ProcessEnd): void => this.#handleEnd(end)

  /**
   * @param lyre is still under construction: only its clock is usable.
   * @throws UsageError if a key or the state folder cannot be used.
   */
  constructor(
    lyre: PublicNode,
    settings: Settings,
    host: Host,
    hooks: SimulationHooks | undefined,
  ) {
    const context = new NodeContext(lyre, settings, host, hooks, () => this.openValues())
    const { lifecycle, usageWarnings } = context
    this.#lyre = lyre
    this.#context = context
    if (settings.want === undefined) {
      this.#unreadValues = new UnreadValues(usageWarnings, captureSite(lyre.constructor))
    }

    const parts = this.#createParts()
    const driver = this.#createDriver(parts)
    const events = new Dispatcher(lyre, context, driver, {
      observers: () => this.#observers,
      values: () => this.values?.list(undefined) ?? [],
    })
    const reunion = new Reunion(context, driver)
    this.congestion = new Congestion(context, driver)
    const guard = new BurstGuard(context, events.warnings)
    const sender = new Sender(lyre, context, driver, guard, reunion, () => this.openValues())
    this.core = { ...context, parts, driver, events, sender }
    this.statusReporter = this.#createStatusReporter()

    this.metricSources.add(parts.status.samples)
    FAILURE_LOGS.set(lyre, (failure) => parts.log.handleThrown(failure))
    LIST_OPENERS.set(lyre, () => this.openLists())
    DESCRIPTION_OPENERS.set(lyre, () => this.#openDescriptions())
    SOCKET_NODE_OPENERS.set(lyre, () => this.#openSocketNode())

    lifecycle.onStop('call', () => finishLoops(this.core))
    lifecycle.onStop('share', () => parts.log.share())
    lifecycle.onStop('share', () => this.#valueDelivery?.share() ?? [])
    lifecycle.onStop('deliver', (limits) => parts.log.deliver(limits))
    lifecycle.onStop('deliver', (limits, report) => this.#valueDelivery?.deliver(limits, report))
    lifecycle.onStop('exit', (exit) => this.#valueDelivery?.exit(exit))
    lifecycle.onStop('end', () => {
      this.values?.handleStop()
      sender.copies?.buffers.clear()
    })
    host.watchEnd?.(this.#endHandler)
  }

  /** Joins the network, after earlier calls are done. */
  start(signal: AbortSignal | undefined): Promise<void> {
    const { core, deliverEarlierRun } = this
    const search = (ending: AbortSignal): Promise<void> =>
      searchAtStart(core, this.openLists(), ending)
    if (core.settings.advertise !== undefined && core.sender.hasRoomForGroup)
      core.sender.joinAny(FORWARDED_GROUP)
    if (core.settings.want?.includes(EVERY_KEY)) this.announceReader()
    if (core.settings.want?.length || this.#wantsValuesUnasked) this.openValues()
    return this.core.lifecycle.start((run) =>
      startRun(core, run, { signal, deliverEarlierRun, search }),
    )
  }

  /** Says goodbye and closes everything, after earlier calls are done. */
  stop(linger: Linger): Promise<void> {
    return this.core.lifecycle.stop(linger, (run, readers) => {
      // Nothing announces the stop of a failed start early, so it has to stay brief.
      const isPatient = !this.core.settings.isInternal && run.network !== undefined
      return this.#createShutdown(run, linger, isPatient).stop(readers, this.awaitsRequests)
    })
  }

  /** See `Shutdown.flush()`. */
  flush(signal: AbortSignal): Promise<boolean> {
    return this.#createShutdown(
      this.core.lifecycle.current,
      { lingerMs: undefined, signal },
      true,
    ).flush()
  }

  /** See `Shutdown.handleExit()`. */
  stopAtExit(): void {
    const { lifecycle } = this.core
    if (lifecycle.state === 'stopped') return
    lifecycle.noteSignal()
    const linger = { lingerMs: undefined, signal: undefined }
    this.#createShutdown(lifecycle.current, linger, false).handleExit()
  }

  #createShutdown(run: Run, linger: Linger, isPatient: boolean): Shutdown {
    const deadlines = new StopDeadlines(linger, isPatient, () => this.core.driver.now())
    return new Shutdown(this.core, run, deadlines, this.#createUnsentWarning(run))
  }

  #createUnsentWarning(run: Run): UnsentWarning {
    const hasKeptValue = (): boolean => this.#valueDelivery?.hasKeptValue() === true
    return new UnsentWarning(run, this.core.usageWarnings, hasKeptValue)
  }

  /** The log also hears of the end of a node that does not run, so that it can save its records. */
  #handleEnd(end: ProcessEnd): void {
    this.core.parts.log.handleEnd(end)
    if (this.core.lifecycle.state === 'stopped' || end.type !== 'exit') return
    endAtExit(this.core, this.#createUnsentWarning(this.core.lifecycle.current), end)
  }

  get #observers(): (EventObserver | undefined)[] {
    const { usageWarnings, sender, events } = this.core
    return [
      events.heardEvents,
      this.siblings,
      this.core.hooks,
      this.channels,
      this.values,
      this.statusReporter,
      this.#describer,
      { handleEvent: (event) => sender.hasProgramSent && warnOfOverflow(usageWarnings, event) },
      this.watches,
    ]
  }

  /** Like every(), but a round may come up to a tenth early, when the node is awake anyway. */
  everyTick(ms: number, round: () => unknown, name: string): Promise<void> {
    return repeat(
      this.#lyre,
      ms,
      round,
      { name },
      { timers: this.core.tick, run: this.core.lifecycle.latest },
    )
  }

  sendQueuesOf(sender: string): SendQueues {
    return createSendQueues(this.core, this.core.sender.reunion, sender)
  }

  openChannels(): Channels {
    if (this.channels !== undefined) return this.channels
    const { messageBytesMax, messageFramesMax } = this.core.settings.limits
    // The prefix of a channel is one more frame of its messages.
    const limits = { messageBytesMax, messageFramesMax: messageFramesMax - 1 }
    this.channels = new Channels({
      uuid: this.core.uuid,
      frames: (content) => framesOf(content, limits),
      send: (uuid, group, frames, how) => this.core.sender.send(uuid, group, frames, how),
      releaseEvents: (uuid) => this.core.events.held.releasePeer(uuid),
      sendQueuesOf: (sender) => this.sendQueuesOf(sender),
      join: (group) => this.core.sender.joinAny(group),
      leave: (group) => this.core.sender.leaveAny(group),
      peer: (uuid) => this.core.harmony.peer(uuid),
      members: (group) => this.core.harmony.peers(group),
      surface: (error) => this.core.events.surface(error),
    })
    this.core.events.channels = this.channels
    this.core.sender.channels = this.channels
    return this.channels
  }

  /**
   * Returns the live values. The first call creates them, which makes the node exchange values with
   * its peers.
   */
  openValues(): Values {
    if (this.values !== undefined) return this.values
    const channels = this.openChannels()
    this.values = new Values({
      clock: this.core.host.clock,
      messageBytesMax: this.core.settings.limits.messageBytesMax,
      subscriptions: this.core.settings.want ?? [EVERY_KEY],
      rights: this.core.rights,
      self: this.#lyre,
      time: this.core.driver,
      channel: (name, revision) => channels.open(name, { revision }),
      revisionOf: (uuid) => channels.revisionOf(VALUES_CHANNEL, uuid),
      trackSend: (uuid, kind) => {
        if (!this.core.settings.isInternal)
          this.core.harmony.lastDeliveries.trackLastSend(uuid, kind)
      },
      join: (group) => this.core.sender.joinAny(group),
      leave: (group) => this.core.sender.leaveAny(group),
      peerGroups: () => this.core.harmony.peerGroups(),
      members: (group) => this.core.harmony.peers(group),
      peer: (uuid) => this.core.harmony.peer(uuid),
      emit: (event) => {
        this.core.hooks?.handleEvent(event)
        if (this.#unreadValues !== undefined) this.#countUnread(event.key)
        this.core.events.emit(event)
      },
      emitOwn: (change) => this.core.listeners.emit(OWN_CHANGE, change),
      warn: (warning) => this.#lyre.clock.defer(() => this.#lyre.emit('warning', warning)),
      count: (reason) => this.core.harmony.count(reason),
      addMetrics: (source) => this.#lyre.addMetrics(source),
    })
    this.core.lifecycle.onStop('flush', () => this.values?.sendLast())
    if (!this.core.settings.isInternal)
      this.#valueDelivery = new ValueDelivery(this.#lyre, this.core.harmony, channels, this.values)
    return this.values
  }

  /**
   * Whether the node gets all values without being asked for any. A node with a lowered
   * `messageBytesMax` does not, because it would drop each peer whose values are larger.
   */
  get #wantsValuesUnasked(): boolean {
    const { want, isInternal, limits } = this.core.settings
    const hasRoom =
      limits.messageBytesMax >= LIMITS.messageBytesMax && this.core.sender.hasRoomForGroup
    return want === undefined && !isInternal && hasRoom
  }

  /** Values with this key or pattern are read or asked for. Those of libraries do not count. */
  handleRead(key = EVERY_KEY): void {
    if (key.startsWith(LIBRARY_PREFIX)) return
    this.#unreadValues = undefined
    noteRead('key', key)
    this.announceReader()
  }

  /** Lets the stops of peers wait for a node that names no keys (values.md 4.8). */
  announceReader(): void {
    const { settings, sender } = this.core
    const wantsAll = settings.want?.includes(EVERY_KEY) ?? true
    if (wantsAll && sender.hasRoomForGroup) sender.joinAny(READER_GROUP)
  }

  #countUnread(key: string): void {
    if (this.core.events.followsValues) this.handleRead()
    else if (!key.startsWith(LIBRARY_PREFIX)) this.#unreadValues?.add(this.core.host.clock.now())
  }

  openLists(): ListQueries {
    const { clock } = this.core.host
    const harmony = this.core.harmony
    this.#lists ??= new ListQueries({
      clock,
      isStarted: () => this.#lyre.state === 'started',
      stateOf: (channel) => {
        const isSearching = harmony.isSearching(clock.now())
        const isAwaited = channel !== undefined && this.channels?.awaitsOpening(channel)
        const isAlone = isSearching && harmony.peerCount() === 0
        if (isAwaited || isAlone || harmony.isMeeting) return 'short'
        return isSearching ? 'early' : 'settled'
      },
      sync: async ({ signal, timeoutMs = Number.POSITIVE_INFINITY, ...options }, site) => {
        const limits = { signal, timeoutMs: checkTimeout(timeoutMs), site }
        if (!this.core.lifecycle.current.isOnline)
          limits.timeoutMs = await awaitStart(this.core, limits)
        return awaitSync(this.core, options, limits)
      },
      setMember: (group, isMember) =>
        isMember ? this.core.sender.joinAny(group) : this.core.sender.leaveAny(group),
      beforeStop: (hook) => this.core.lifecycle.onStop('flush', hook),
      warn: (warning) => this.#lyre.emit('warning', warning),
    })
    return this.#lists
  }

  openWatches(): StatusWatches {
    this.watches ??= new StatusWatches({
      now: () => this.#lyre.clock.now(),
      peers: () => this.#lyre.peers(),
      isLyre: (uuid) => this.core.harmony.isLyre(uuid),
      wall: () => this.#lyre.clock.wall(),
      openChannel: (name) => this.#lyre.channel(name),
      count: (reason) => this.core.harmony.count(reason),
      surface: (error) => this.core.host.surface(error),
    })
    return this.watches
  }

  openDescriber(): Describer {
    this.#describer ??= new Describer(
      this.#lyre.clock,
      this.core.harmony,
      () => this.openChannels(),
      this.sendQueuesOf(DESCRIPTIONS_CHANNEL),
      this.core.settings.limits.messageBytesMax,
    )
    return this.#describer
  }

  #openDescriptions(): PeerDescriptions {
    const channel = this.#lyre.channel(DESCRIPTIONS_CHANNEL)
    this.#descriptions ??= new PeerDescriptions(channel, this.core.harmony, this.core.host, () => {
      this.#descriptions = undefined
    })
    return this.#descriptions
  }

  #openSocketNode(): SocketNode {
    return createSocketNode(this.#lyre, {
      membership: this.core.membership,
      values: () => this.openValues(),
      ownEndpoints: () => {
        const { isOnline, network } = this.core.lifecycle.current
        return isOnline ? network?.watcher.addressState.ownEndpoints : undefined
      },
      notify: this.#context.notify,
    })
  }

  #createParts(): NodeParts {
    const { gate } = this.#context.membership
    const device = gate && this.#createDevice(gate)
    DEVICE_NODES.set(this.#lyre, device)
    const exchange = this.#createLogExchange()
    LOG_CHANNELS.set(this.#lyre, exchange)
    return new NodeParts(this.#context, device?.parts ?? [], {
      now: () => this.core.driver.now(),
      run: () => this.core.driver.run(),
      rearmTimer: () => this.core.driver.armParts(),
      heardElsewhere: () => {
        this.core.lifecycle.current.network?.watcher.checkSoon()
        this.core.driver.armParts()
      },
      warn: (warning) => this.core.driver.warn(warning),
      clock: this.#lyre.clock,
      changed: (changes) => {
        this.statusReporter.handleChange()
        for (const change of changes) this.core.events.emit(change)
      },
      exchange,
      settle: () => this.core.waiters.settle(),
      write: () => this.core.lifecycle.current.network?.mesh.flush(),
    })
  }

  #createDriver(parts: NodeParts): Driver {
    return new Driver(this.#context, parts, {
      emit: (event) => this.core.events.dispatch(event),
      checkAddresses: (now) => checkAddresses(this.core, now),
      stuck: (isStuck) => this.core.events.handleStuck(isStuck),
      stoodStill: () => this.core.settings.isInternal || this.core.sender.reunion.begin(),
      clockJumped: (sleptMs) => {
        if (sleptMs > 0) this.core.listeners.emit(SLEPT, sleptMs)
        this.values?.handleJump(sleptMs)
      },
      unsentCalls: (calls) => this.core.listeners.emit(UNSENT_CALLS, calls),
      checked: () => {
        this.core.events.heardEvents.poll()
        this.core.sender.copies?.buffers.poll()
        if (this.core.sender.hasProgramSent)
          warnOfLongQueue(this.core.usageWarnings, this.core.harmony.flow.longQueue)
      },
    })
  }

  #createLogExchange(): LogChannel {
    const lyre = this.#lyre
    return new LogChannel({
      clock: lyre.clock,
      messageBytesMax: this.#context.settings.limits.messageBytesMax,
      self: () => ({
        uuid: this.#context.uuid,
        endpoint: lyre.endpoint ?? '',
        headers: lyre.headers,
      }),
      random: (count) => this.#context.host.random(count),
      channel: (how) => this.openChannels().open(LOG_CHANNEL, how),
      send: (to, message) => this.openChannels().answer(to, LOG_CHANNEL, message),
    })
  }

  #createStatusReporter(): StatusReporter {
    return new StatusReporter({
      clock: this.#lyre.clock,
      messageBytesMax: this.core.settings.limits.messageBytesMax,
      statusFor: (uuid) => this.core.parts.status.of(uuid),
      isLyre: (uuid) => this.core.harmony.isLyre(uuid),
      send: (uuid, message) => this.openChannels().answer(uuid, STATUS_CHANNEL, message),
      acknowledge: (peer, group) => {
        const channel = channelOfAcknowledgement(this.core.uuid, this.core.problems.losses())
        if (group !== groupOfChannel(channel) || !this.core.rights.mayOperate(peer)) return
        this.core.problems.endLosses()
      },
      queues: this.sendQueuesOf(STATUS_CHANNEL),
    })
  }

  #createDevice(gate: DeviceGate): DeviceNode {
    return createDeviceNode(this.#lyre, {
      host: this.#context.host,
      gate,
      givenName: this.#context.givenName,
      harmony: this.#context.harmony,
      openChannel: (channel) => this.openChannels().open(channel, { joins: false }),
      send: (to, channel, message) => this.openChannels().answer(to, channel, message),
      reconsider: () => {
        this.#context.harmony.reconsider(this.core.driver.now())
        this.core.driver.run()
        this.values?.reconsider()
      },
      notify: this.#context.notify,
    })
  }
}
