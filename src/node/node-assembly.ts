// Wires up the parts of a node. Plain Zyre needs only the peer state machine (Harmony), its driver,
// the sender and the dispatcher.

import { v4 } from 'uuid'
import { bytesToUuid, type Uuid } from '../../protocol/base/bytes.ts'
import { groupOfChannel, LOG_CHANNEL } from '../../protocol/channels/channels.ts'
import { Harmony } from '../../protocol/peers/harmony.ts'
import { channelOfAcknowledgement, STATUS_CHANNEL } from '../../protocol/status/status.ts'
import { EVERY_KEY } from '../../protocol/values/subscriptions.ts'
import { captureSite } from '../base/call-site.ts'
import { Credentials } from '../base/credentials.ts'
import { setInternals } from '../base/internals.ts'
import { framesOf } from '../base/message-content.ts'
import type { SocketNode } from '../base/socket-node.ts'
import { checkTimeout, Waiters } from '../base/waiters.ts'
import { noteRead } from '../base/work-observer.ts'
import type { Host } from '../host/host.ts'
import { Channels } from './channels/channels.ts'
import { createSendQueues } from './channels/send-queues.ts'
import type { SendQueues } from './channels/slow-peers.ts'
import { Congestion } from './congestion.ts'
import type { Describer } from './descriptions/describer.ts'
import type { PeerDescriptions } from './descriptions/peer-descriptions.ts'
import { type DeviceGate, membershipOf } from './devices/device-gate.ts'
import { createDeviceNode, type DeviceNode } from './devices/device-node.ts'
import { Rights } from './devices/rights.ts'
import { Dispatcher, type EventObserver } from './dispatcher.ts'
import { Driver } from './driver.ts'
import type { Shutdown } from './ending/shutdown.ts'
import { announceStop } from './ending/stop-announcement.ts'
import { ValueDelivery } from './ending/value-delivery.ts'
import { repeat } from './lifecycle/periodic-loop.ts'
import { SharedTick } from './lifecycle/shared-tick.ts'
import { searchAtStart } from './lifecycle/start-search.ts'
import { WorkContext } from './lifecycle/work-context.ts'
import { ListQueries } from './lists/list-queries.ts'
import { awaitStart, awaitSync } from './lists/sync-waits.ts'
import { LogChannel } from './log/log-channel.ts'
import { LIMITS, type Settings } from './options/settings.ts'
import type { NodeContext } from './parts/context.ts'
import { createSocketNode } from './parts/socket-node.ts'
import type { PublicNode } from './public-node.ts'
import { LibraryListeners } from './reporting/library-listeners.ts'
import { Problems } from './reporting/problems.ts'
import type { Membership } from './security/membership.ts'
import { Sender } from './sender.ts'
import type { SiblingNode, SiblingNodes } from './siblings/sibling-nodes.ts'
import { StateFolder } from './state/state-folder.ts'
import { HeardEvents } from './status/heard-events.ts'
import type { MetricSource } from './status/library-metrics.ts'
import { StatusReporter } from './status/status-reporter.ts'
import { StatusWatches } from './status/status-watches.ts'
import { VolatileFolders } from './status/volatile-folders.ts'
import type { SimulationHooks } from './transport/simulation-hooks.ts'
import { warnOfLongQueue, warnOfOverflow } from './usage-warnings/long-queue.ts'
import { UnreadValues } from './usage-warnings/unread-values.ts'
import { UsageWarnings } from './usage-warnings/usage-warnings.ts'
import { OWN_CHANGE } from './values/own-value-listeners.ts'
import { LIBRARY_PREFIX, VALUES_CHANNEL, Values } from './values/values.ts'

/**
 * The internals of one node. Libraries and features reach them with internalsOf().
 */
export class NodeAssembly {
  readonly host: Host
  readonly hooks: SimulationHooks | undefined
  readonly settings: Settings
  readonly uuid: Uuid
  /**
   * The option `name`, or its default. Peers may see a different name if the device list renames
   * the node.
   */
  readonly givenName: string
  readonly harmony: Harmony
  readonly driver: Driver
  readonly shutdown: Shutdown
  readonly congestion: Congestion
  readonly sender: Sender
  readonly events: Dispatcher
  readonly listeners: LibraryListeners
  readonly waiters: Waiters
  readonly work: WorkContext

  // Features beyond Zyre that each node has.
  readonly membership: Membership
  readonly rights: Rights
  readonly credentials: Credentials
  readonly problems: Problems
  readonly statusReporter: StatusReporter
  readonly heardEvents: HeardEvents
  readonly logExchange: LogChannel
  readonly usageWarnings: UsageWarnings
  readonly valueDelivery: ValueDelivery
  /** Undefined for a node without a state folder. */
  deliverEarlierRun: ((signal: AbortSignal) => Promise<void>) | undefined
  readonly metricSources = new Set<MetricSource>()

  // Features that depend on options.
  /** The state folder. */
  readonly identity: StateFolder | undefined
  /**
   * Undefined without a state folder, with `allowVolatile`, or if the disk cannot detect volatile
   * folders.
   */
  readonly volatile: VolatileFolders | undefined
  readonly device: DeviceNode | undefined
  /** Undefined with the option `want`, and once the program has read a value. */
  #unreadValues: UnreadValues | undefined
  /** The live values while only the start has opened them. */
  #trialValues: Values | undefined

  // Features that are created at their first use.
  /** The siblings that this node has created. */
  siblings: SiblingNodes | undefined
  /** Set if this node is a sibling: the siblings of its parent, and its own entry among them. */
  family: { readonly siblings: SiblingNodes; readonly node: SiblingNode } | undefined
  channels: Channels | undefined
  values: Values | undefined
  watches: StatusWatches | undefined
  describer: Describer | undefined
  descriptions: PeerDescriptions | undefined
  #lists: ListQueries | undefined

  readonly #lyre: PublicNode
  readonly #tick: SharedTick
  /** Tells a simulation that a promise may have been settled. */
  readonly #notify: () => void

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
    setInternals(lyre, this)
    this.#lyre = lyre
    this.#notify = () => hooks?.handleWake()
    this.#tick = new SharedTick(lyre.clock)
    this.host = host
    this.hooks = hooks
    this.settings = settings
    this.waiters = new Waiters(host.clock, this.#notify)
    this.credentials = new Credentials(settings.log.readable)
    this.problems = new Problems(() => host.clock.now(), this.credentials)
    this.work = new WorkContext(host)
    this.events = new Dispatcher(lyre, this)
    this.listeners = new LibraryListeners({
      added: (type) => type === 'value' && this.openValues(),
      surface: (error) => host.surface(error),
    })

    this.usageWarnings = new UsageWarnings(lyre, !settings.isInternal, (error) =>
      host.surface(error),
    )
    if (settings.want === undefined) {
      this.#unreadValues = new UnreadValues(this.usageWarnings, captureSite(lyre.constructor))
    }

    const drawUuid = (): Uuid => bytesToUuid(v4({ random: host.random(16) }, new Uint8Array(16)))
    const drawn = drawUuid()
    const { state: path, keepUuid, remember } = settings
    if (path !== undefined) {
      const fresh = { id: drawUuid(), uuid: drawn }
      const isSealed = settings.networkKey !== undefined
      this.identity = new StateFolder(host.storage, { path, remember, keepUuid, isSealed, fresh })
    }
    const { identity, problems } = this
    const membership = membershipOf(host, settings, identity)
    const { gate } = membership
    const plainUuid = keepUuid ? (identity?.uuid ?? drawn) : drawn
    const uuid = gate?.takeSalt(plainUuid) ?? plainUuid
    const givenName = settings.name ?? uuid.slice(0, 6)
    const harmony = new Harmony({ ...settings, uuid, name: givenName, identify: gate?.identify })
    this.membership = membership
    this.uuid = uuid
    this.givenName = givenName
    this.harmony = harmony

    const name = gate?.ownName(givenName) ?? givenName
    const tick = this.#tick
    const context = { host, settings, uuid, name, identity, membership, harmony, problems, tick }
    this.rights = new Rights(lyre, gate, this.#notify)
    this.device = gate && this.#createDevice(gate)
    this.volatile = identity && VolatileFolders.of(lyre, context)
    this.heardEvents = new HeardEvents(
      (uuid) => harmony.peer(uuid),
      (event) => this.events.emit(event),
    )
    this.logExchange = this.#createLogExchange()
    this.driver = this.#createDriver({
      ...context,
      deviceParts: this.device?.parts,
      volatile: this.volatile,
    })
    this.shutdown = this.driver.shutdown
    this.valueDelivery = new ValueDelivery(lyre, this)
    if (!settings.isInternal) this.shutdown.join(this.valueDelivery)
    this.congestion = new Congestion(harmony, host.clock, this.waiters)
    this.sender = new Sender(lyre, this)
    this.shutdown.join({ stop: () => this.sender.copies?.buffers.clear() })
    this.shutdown.join({ stop: () => this.values?.handleStop() })
    this.metricSources.add(this.driver.status.samples)
    this.statusReporter = this.#createStatusReporter()
  }

  /** The features that follow the events of the node, in the order in which they get each. */
  get observers(): readonly (EventObserver | undefined)[] {
    return [
      this.heardEvents,
      this.siblings,
      this.hooks,
      this.channels,
      this.values,
      this.statusReporter,
      this.describer,
      { handleEvent: (event) => warnOfOverflow(this, event) },
      this.watches,
    ]
  }

  /** Like every(), but a round may come up to a tenth early, when the node is awake anyway. */
  everyTick(ms: number, round: () => unknown, name: string): Promise<void> {
    return repeat(this.#lyre, ms, round, { name }, { timers: this.#tick })
  }

  sendQueuesOf(sender: string): SendQueues {
    return createSendQueues(this, sender)
  }

  openChannels(): Channels {
    if (this.channels !== undefined) return this.channels
    const { messageBytesMax, messageFramesMax } = this.settings.limits
    // The prefix of a channel is one more frame of its messages.
    const limits = { messageBytesMax, messageFramesMax: messageFramesMax - 1 }
    this.channels = new Channels({
      uuid: this.uuid,
      frames: (content) => framesOf(content, limits),
      send: (uuid, group, frames, how) => this.sender.send(uuid, group, frames, how),
      releaseEvents: (uuid) => this.events.held.releasePeer(uuid),
      sendQueuesOf: (sender) => this.sendQueuesOf(sender),
      join: (group) => this.sender.joinAny(group),
      leave: (group) => this.sender.leaveAny(group),
      peer: (uuid) => this.harmony.peer(uuid),
      members: (group) => this.harmony.peers(group),
      surface: (error) => this.events.surface(error),
    })
    return this.channels
  }

  /**
   * Returns the live values. The first call creates them, which makes the node exchange values with
   * its peers.
   */
  openValues(): Values {
    this.#trialValues = undefined
    this.values ??= new Values({
      clock: this.host.clock,
      messageBytesMax: this.settings.limits.messageBytesMax,
      subscriptions: this.settings.want ?? [EVERY_KEY],
      rights: this.rights,
      self: this.#lyre,
      channel: (name) => this.#lyre.channel(name),
      trackSend: (uuid) => {
        if (!this.settings.isInternal) this.harmony.lastDeliveries.trackLastSend(uuid, 'value')
      },
      join: (group) => this.sender.joinAny(group),
      leave: (group) => this.sender.leaveAny(group),
      peerGroups: () => this.harmony.peerGroups(),
      members: (group) => this.harmony.peers(group),
      peer: (uuid) => this.harmony.peer(uuid),
      emit: (event) => {
        this.hooks?.handleEvent(event)
        if (this.#unreadValues !== undefined && this.#trialValues === undefined)
          this.#countUnread(event.key)
        this.events.emit(event)
      },
      emitOwn: (change) => this.listeners.emit(OWN_CHANGE, change),
      warn: (warning) => this.#lyre.clock.defer(() => this.#lyre.emit('warning', warning)),
      count: (reason) => this.harmony.count(reason),
      beforeStop: (hook) => this.#lyre.beforeStop(hook),
      addMetrics: (source) => this.#lyre.addMetrics(source),
    })
    return this.values
  }

  /**
   * Whether the node gets all values without being asked for any. A node with a lowered
   * `messageBytesMax` does not, because it would drop each peer whose values are larger.
   */
  get wantsValuesUnasked(): boolean {
    const { want, isInternal, limits } = this.settings
    const hasRoom = limits.messageBytesMax >= LIMITS.messageBytesMax && this.sender.hasRoomForGroup
    return want === undefined && !isInternal && hasRoom
  }

  openValuesOnTrial(): () => void {
    if (this.values !== this.#trialValues || !this.wantsValuesUnasked) return () => {}
    const values = this.openValues()
    this.#trialValues = values
    return () => {
      if (this.#trialValues !== values || this.driver.phase !== 'started') return
      values.close()
      // An unconfirmed farewell would count as a lost message if the node stopped right away.
      for (const { uuid } of this.harmony.peers(groupOfChannel(VALUES_CHANNEL)))
        this.harmony.lastDeliveries.trackLastSend(uuid, 'latest')
      this.values = undefined
      this.#trialValues = undefined
      this.events.held.dropValues()
    }
  }

  /** Values with this key or pattern are read or asked for. Those of libraries do not count. */
  handleRead(key = EVERY_KEY): void {
    if (key.startsWith(LIBRARY_PREFIX)) return
    this.#unreadValues = undefined
    noteRead('key', key)
  }

  #countUnread(key: string): void {
    if (this.events.followsValues) this.handleRead()
    else if (!key.startsWith(LIBRARY_PREFIX)) this.#unreadValues?.add(this.host.clock.now())
  }

  openLists(): ListQueries {
    const { clock } = this.host
    const harmony = this.harmony
    const driver = this.driver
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
        if (driver.phase !== 'started') limits.timeoutMs = await awaitStart(this, limits)
        return awaitSync({ clock, harmony, driver, waiters: this.waiters }, options, limits)
      },
      setMember: (group, isMember) =>
        isMember ? this.sender.joinAny(group) : this.sender.leaveAny(group),
      beforeStop: (hook) => this.#lyre.beforeStop(hook),
      warn: (warning) => this.#lyre.emit('warning', warning),
    })
    return this.#lists
  }

  openWatches(): StatusWatches {
    this.watches ??= new StatusWatches({
      now: () => this.#lyre.clock.now(),
      peers: () => this.#lyre.peers(),
      isLyre: (uuid) => this.harmony.isLyre(uuid),
      wall: () => this.#lyre.clock.wall(),
      openChannel: (name) => this.#lyre.channel(name),
      count: (reason) => this.harmony.count(reason),
      surface: (error) => this.host.surface(error),
    })
    return this.watches
  }

  openSocketNode(): SocketNode {
    return createSocketNode(this.#lyre, {
      membership: this.membership,
      values: () => this.openValues(),
      ownEndpoints: () => this.driver.ownEndpoints,
      notify: this.#notify,
    })
  }

  #createDriver(context: NodeContext): Driver {
    const { hooks, waiters, events, logExchange } = this
    return new Driver(context, {
      hooks,
      waiters,
      logExchange,
      clock: this.#lyre.clock,
      emit: (event) => events.dispatch(event),
      search: (signal) => searchAtStart(this, signal),
      announceStop: () => announceStop(this),
      hasKeptValue: () => this.valueDelivery.hasKeptValue(),
      started: () => events.emit({ type: 'start' }),
      checked: () => {
        this.heardEvents.poll()
        events.backlogs.poll()
        this.sender.copies?.buffers.poll()
        warnOfLongQueue(this)
      },
      usageWarnings: this.usageWarnings,
      deliverEarlierRun: async (signal) => this.deliverEarlierRun?.(signal),
      problemsChanged: (changes) => {
        this.statusReporter.handleChange()
        for (const change of changes) events.emit(change)
      },
    })
  }

  #createLogExchange(): LogChannel {
    const lyre = this.#lyre
    return new LogChannel({
      clock: lyre.clock,
      messageBytesMax: this.settings.limits.messageBytesMax,
      self: () => ({ uuid: this.uuid, endpoint: lyre.endpoint ?? '', headers: lyre.headers }),
      random: (count) => this.host.random(count),
      channel: (how) => this.openChannels().open(LOG_CHANNEL, how),
      send: (to, message) => this.openChannels().answer(to, LOG_CHANNEL, message),
    })
  }

  #createStatusReporter(): StatusReporter {
    return new StatusReporter({
      clock: this.#lyre.clock,
      messageBytesMax: this.settings.limits.messageBytesMax,
      statusFor: (uuid) => this.driver.status.of(uuid),
      isLyre: (uuid) => this.harmony.isLyre(uuid),
      send: (uuid, message) => this.openChannels().answer(uuid, STATUS_CHANNEL, message),
      acknowledge: (peer, group) => {
        const channel = channelOfAcknowledgement(this.uuid, this.problems.losses())
        if (group !== groupOfChannel(channel) || !this.rights.mayOperate(peer)) return
        this.problems.endLosses()
      },
      queues: this.sendQueuesOf(STATUS_CHANNEL),
    })
  }

  #createDevice(gate: DeviceGate): DeviceNode {
    return createDeviceNode(this.#lyre, {
      host: this.host,
      gate,
      givenName: this.givenName,
      harmony: this.harmony,
      openChannel: (channel) => this.openChannels().open(channel, { joins: false }),
      send: (to, channel, message) => this.openChannels().answer(to, channel, message),
      reconsider: () => {
        this.harmony.reconsider(this.driver.now())
        this.driver.run()
        this.values?.reconsider()
      },
      notify: this.#notify,
    })
  }
}
