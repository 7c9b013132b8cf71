// The public class of a node. It checks the arguments of a program, and passes them to the parts
// that node-assembly.ts has put together.

import { EventEmitter } from 'eventemitter3'
import { isUuid, type Uuid } from '../../protocol/base/bytes.ts'
import { canonicalEndpoint } from '../../protocol/base/endpoints.ts'
import { publicGroups } from '../../protocol/channels/channels.ts'
import type { Device } from '../../protocol/devices/device.ts'
import type { LogFields, LogLevel } from '../../protocol/log/log.ts'
import type { Harmony } from '../../protocol/peers/harmony.ts'
import type { Peer } from '../../protocol/peers/peer/peer-record.ts'
import type { Synced } from '../../protocol/peers/sync/member-sync.ts'
import type { Problem } from '../../protocol/status/status.ts'
import type { PeerValue } from '../../protocol/values/peer-values.ts'
import {
  type Headers,
  ID_HEADER,
  INCARNATION_HEADER,
  isObserver,
  isVisitor,
} from '../../protocol/zre/zre.ts'
import { checkObject, checkSignal, checkType } from '../base/argument-checks.ts'
import type { AsJson } from '../base/as-json.ts'
import { captureSite } from '../base/call-site.ts'
import { noteLogged } from '../base/failure-observer.ts'
import type { Content } from '../base/message-content.ts'
import { clockOf, lendClock, type NodeClock } from '../base/node-clock.ts'
import { refuseUnknownOptions, warnOfUnknownEvent } from '../base/unknown-options.ts'
import { noteStandby } from '../base/work-observer.ts'
import { UsageError } from '../errors.ts'
import type { Disk, Host } from '../host/host.ts'
import type { Channel } from './channels/channel.ts'
import type { Diagnostics } from './diagnostics/diagnostics.ts'
import type { Dispatcher } from './dispatcher.ts'
import type { LyreEvents } from './events/events.ts'
import { EVENT_NAMES, type LyreEvent, type OverrunEvent } from './events/events.ts'
import { type ReportOptions, reportOwn } from './health/application-problems.ts'
import { VolatileFolders } from './health/volatile-folders.ts'
import type { FindOptions, Found, List } from './lists/list-queries.ts'
import { recordedLevelOf } from './log/foreign-levels.ts'
import { readLogArguments } from './log/log-arguments.ts'
import { type Round, repeat } from './loops/periodic-loop.ts'
import { type MetricSource, withSources } from './metrics/library-metrics.ts'
import type { Metrics } from './metrics/metrics.ts'
import { NodeAssembly } from './node-assembly.ts'
import type { NodeCore } from './node-core.ts'
import { INTERNALS } from './node-internals.ts'
import type { LyreLimits, LyreOptions } from './options/options.ts'
import { checkLogLevel, copyNodeOptions, resolveOptions } from './options/settings.ts'
import type { StopHook, StopStep, StopTask } from './run/stop-tasks.ts'
import { checkGroup, type Sender } from './sender.ts'
import { createSibling } from './sibling-creation.ts'
import { deliverEarlierRun, isDeliveryVisitor } from './siblings/earlier-run-delivery.ts'
import { hooksOfSibling, type SiblingOptions } from './siblings/sibling-nodes.ts'
import { createSubfolder } from './state/subfolders.ts'
import type { StatusWatch } from './status/status-watches.ts'
import { awaitStart } from './sync-waits.ts'
import type { SimulationHooks } from './transport/simulation-hooks.ts'
import { checkSubscriptions, refuseForeignWildcards } from './values/own-subscriptions.ts'
import type { OwnValue, ValueOptions } from './values/values.ts'
import { VALUES_CHANNEL } from './values/values.ts'
import type { WarningEvent } from './warnings/warning-event.ts'

type Handler<Type extends keyof LyreEvents> = EventEmitter.EventListener<LyreEvents, Type>

/**
 * A node of a local network. Create it with createLyre(), or in a test with
 * `simulation.createLyre()`. It emits {@link LyreEvents}:
 * `lyre.on('shout', ({ peer, group, content }) => ...)`.
 */
export class Lyre extends EventEmitter<LyreEvents> {
  /**
   * Time and timers of this node. In a simulation they are virtual, so a program that uses them can
   * be tested there.
   */
  readonly clock: NodeClock
  readonly #node: NodeAssembly
  readonly #core: NodeCore
  readonly #harmony: Harmony
  readonly #sender: Sender
  readonly #events: Dispatcher

  /** @throws UsageError if an option is wrong. */
  constructor(options: LyreOptions, host: Host)
  /** @internal */
  constructor(options: LyreOptions, host: Host, hooks?: SimulationHooks, stableId?: string)
  constructor(options: LyreOptions, host: Host, hooks?: SimulationHooks, stableId?: string) {
    super()
    this.clock = lendClock(clockOf(host), () => hooks?.handleWake())
    this.#node = new NodeAssembly(this, resolveOptions(options, stableId), host, hooks)
    this.#core = this.#node.core
    this.#harmony = this.#core.harmony
    this.#sender = this.#core.sender
    this.#events = this.#core.events
    INTERNALS.set(this, this.#node)
    if (options.state === undefined) return

    const create = (all: LyreOptions): Lyre => new Lyre(all, host, hooks && hooksOfSibling(hooks))
    this.#node.deliverEarlierRun = (signal) =>
      deliverEarlierRun(
        create,
        { ...copyNodeOptions(options), name: this.name },
        (warning) => this.emit('warning', warning),
        signal,
      )
  }

  /**
   * The identity of this node: 32 lower-case hexadecimal digits. It is random for each object,
   * unless `keepUuid` is set.
   */
  get uuid(): Uuid {
    return this.#core.uuid
  }

  /**
   * The name that peers see: the option `name`, or the first six digits of the uuid. In a network
   * that enforces its list of devices, a name that the list does not give to this machine has
   * `DEVICE/` before it.
   */
  get name(): string {
    return this.#core.membership.gate?.ownName(this.#core.givenName) ?? this.#core.givenName
  }

  /**
   * This machine in the list of devices. Undefined without a device key, or if that is not listed.
   */
  get device(): Device | undefined {
    return this.#core.membership.gate?.own
  }

  /**
   * The headers that peers see. With the option `state`, they include `X-LYRE-ID`, the stable id,
   * and `X-LYRE-INCARNATION`, the number of starts.
   */
  get headers(): Headers {
    return this.#core.parts.headers
  }

  /**
   * A 32-digit hexadecimal id that is the same for all starts with one `state` folder, or one
   * sibling `identity`. Else undefined.
   */
  get stableId(): string | undefined {
    return this.#core.identity?.id ?? this.#core.settings.headers[ID_HEADER]
  }

  /**
   * The files of this machine. In a simulation they are virtual and can lose power, so a program
   * that uses them can be tested there.
   * @throws UsageError if the host of this node has no disk.
   */
  get disk(): Disk {
    const { disk } = this.#core.host
    if (disk === undefined) throw new UsageError('the host of this node has no disk')
    return disk
  }

  /**
   * Creates a folder for a library or program in the state folder, so that it survives a power cut.
   * It may exist already.
   * @param name 1 to 100 lower-case letters, digits, `_` and `-`, such as `acme-scores`.
   * @returns its absolute path on {@link Lyre.disk}.
   * @throws UsageError if the name is wrong or the node has no option `state`; the errors of the
   *   disk.
   */
  async stateFolder(name: string): Promise<string> {
    if (typeof name !== 'string' || !/^[\da-z_-]{1,100}$/.test(name)) {
      throw new UsageError(
        `the name of a folder has 1 to 100 lower-case letters, digits, _ and -, not ${String(name)}`,
      )
    }
    return createSubfolder(this, this.#core, name)
  }

  /**
   * A random number from 0 to below 1, like that of `Math`. In a simulation it depends on the seed.
   */
  random(): number {
    const fractionOf = (fraction: number, byte: number) => (fraction + byte) / 256
    return this.#core.host.random(6).reduce(fractionOf, 0)
  }

  /**
   * Random bytes that cannot be guessed. In a simulation they depend on the seed.
   * @throws UsageError unless `count` is an integer from 0 to 2^31 - 1.
   */
  randomBytes(count: number): Uint8Array {
    if (!Number.isInteger(count) || count < 0 || count >= 2 ** 31) {
      throw new UsageError(`count has to be an integer from 0 to 2^31 - 1, not ${String(count)}`)
    }
    return this.#core.host.random(count)
  }

  /** The option `limits`, with all defaults. Libraries on this node keep to them. */
  get limits(): LyreLimits {
    return { ...this.#core.settings.limits }
  }

  /**
   * The options `evasiveTimeoutMs`, `silentTimeoutMs` and `expiredTimeoutMs`, with their defaults.
   */
  get timeouts(): Readonly<
    Record<'evasiveTimeoutMs' | 'silentTimeoutMs' | 'expiredTimeoutMs', number>
  > {
    const { evasiveTimeoutMs, silentTimeoutMs, expiredTimeoutMs } = this.#core.settings
    return { evasiveTimeoutMs, silentTimeoutMs, expiredTimeoutMs }
  }

  /**
   * The machine as this node sees it: its clock, sockets and storage. In a simulation they are
   * virtual.
   */
  get host(): Host {
    return this.#core.host
  }

  /**
   * Whether the node runs. The value reflects the last start() or stop() call at once: after
   * `stop(); start()` it is `starting`.
   */
  get state(): 'stopped' | 'starting' | 'started' | 'stopping' {
    return this.#core.lifecycle.state
  }

  /** Whether the node has a network key, and so encrypts all its connections. */
  get isSealed(): boolean {
    return this.#core.membership.isSealed
  }

  /**
   * The endpoint that peers connect to, `tcp://HOST:PORT`. Undefined unless started, and
   * `tcp://0.0.0.0:0` until the machine has an interface.
   */
  get endpoint(): string | undefined {
    return this.#core.lifecycle.current.network?.watcher.addressState.endpoint
  }

  /**
   * Joins the network. Resolves once the node has met all running nodes, or has searched for
   * `searchMs`. A started node stays as it is.
   * If the machine has no interface, the node starts with the warning `no-interface`, and joins
   * when one comes up.
   * @param options if `signal` is aborted, the node stops again and start() rejects with the
   *   signal's reason. But once the sockets are open, a timeout only ends the search.
   * @throws UsageError if no interface fits the option `interface` or `scan`, or if this is a
   *   sibling whose parent does not run; NetworkError if a port is in use.
   */
  async start(options: { readonly signal?: AbortSignal | undefined } = {}): Promise<void> {
    refuseUnknownOptions('start()', options, { signal: true })
    const { signal } = options
    checkSignal(signal)?.throwIfAborted()
    const { family } = this.#node
    family?.siblings.add(family.node)
    try {
      await this.#node.start(signal)
      family?.siblings.dialAll(family.node)
    } catch (error) {
      this.#leaveFamily()
      throw error
    }
    // A time limit is for the wait for an interface, and is no reason to fail after it.
    if (!signal?.aborted || signal.reason?.name === 'TimeoutError') return
    await this.stop()
    signal.throwIfAborted()
  }

  /**
   * Waits until peers have confirmed the program's messages and kept data or have exited, says
   * goodbye and leaves the network. Running calls, rounds of every(), the work of a leader and
   * handlers of feeds get 30 seconds to return.
   * Without `lingerMs`, the event `stop` does not wait for confirmations, calls or rounds.
   * Afterwards the node no longer keeps the process alive. You can start it again; it is then in
   * the same groups. Its siblings stop with it. It also ends the waits of a start().
   * @param options `lingerMs`: the longest time for the whole stop, in milliseconds. An aborted
   *   `signal` ends all waiting at once.
   * @throws UsageError if an option is wrong, and the node then runs on. For an unknown option, it
   *   stops first.
   */
  async stop(
    options: {
      readonly lingerMs?: number | undefined
      readonly signal?: AbortSignal | undefined
    } = {},
  ): Promise<void> {
    const { lingerMs } = options
    const signal = checkSignal(options.signal ?? undefined)
    if (lingerMs !== undefined && !(lingerMs >= 0))
      throw new UsageError(`lingerMs has to be a number from 0, not ${lingerMs}`)
    const stopped = this.#node.stop({ lingerMs, signal })
    await (this.#node.siblings?.stopWith(stopped, { lingerMs, signal }) ?? stopped)
    this.#leaveFamily()
    refuseUnknownOptions('stop()', options, { lingerMs: true, signal: true })
  }

  /** Detaches a sibling from its parent, unless start() was called again meanwhile. */
  #leaveFamily(): void {
    const { family } = this.#node
    if (this.state === 'stopped') family?.siblings.delete(family.node)
  }

  /**
   * Creates another node in this process and this network, to stand for something that cannot run
   * Lyre, such as a browser tab or a device. Call its start() while this node runs. It then meets
   * this node and all its peers, also later ones, and stops with it.
   * @throws UsageError if an option is wrong.
   */
  createSibling(options: SiblingOptions = {}): Lyre {
    checkObject('options', options)
    return createSibling<Lyre>(this, options, Lyre)
  }

  /**
   * Lets a library send what it has queued. Each stop() of a started or starting node calls all
   * hooks while the peers are still here, and waits for their promises before it says goodbye. If a
   * hook throws or takes 900 ms, or nine tenths of a given `lingerMs`, the node emits the warning
   * `stop-hook-failed` and stops all the same.
   * @returns a function that removes the hook.
   * @throws UsageError if `hook` is no function.
   */
  beforeStop(hook: StopHook): () => void {
    if (typeof hook !== 'function') throw new UsageError('beforeStop() takes a function')
    return this.onStop('hooks', (context) => hook(context))
  }

  /**
   * Like beforeStop(), for any step of a stop. The adapters of documents need it, because they
   * are bundles of their own, and cannot reach the internals of a node.
   * @internal
   */
  onStop<Step extends StopStep>(step: Step, task: StopTask<Step>): () => void {
    return this.#core.lifecycle.onStop(step, task)
  }

  /**
   * Calls `round` now, and then every `ms` milliseconds, until `signal` is aborted or the node
   * stops. Rounds never overlap, and stop() lets the last one end before it closes libraries such
   * as feeds. If a round throws, the node emits the warning `round-failed`, and the next round
   * comes as usual. A loop that the work of whileLeader() starts also ends with its term.
   * @param options `name`: the loop's name in problem reports. Default: a name such as
   *   `every(5000)`.
   * @returns a promise that resolves when the loop has ended, and never rejects.
   * @throws UsageError if an argument is wrong.
   */
  every(
    ms: number,
    round: Round,
    options: { readonly signal?: AbortSignal | undefined; readonly name?: string | undefined } = {},
  ): Promise<void> {
    refuseUnknownOptions('every()', options, { signal: true, name: true })
    const { hooks, work, lifecycle } = this.#core
    const onError = hooks?.handleFailedRound
    return repeat(this, ms, round, options, { onError, work, run: lifecycle.latest })
  }

  /** Calls stop() at the end of the block: `await using lyre = createLyre()`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop()
  }

  /**
   * Joins a group, to receive what others shout to it. This also works before start().
   * @param group a name of 1 to 255 bytes of UTF-8.
   * @returns false if the node is already in the group.
   * @throws UsageError if the name is wrong, or if the node is in too many groups.
   */
  join(group: string): boolean {
    return this.#sender.join(group)
  }

  /**
   * Leaves a group.
   * @returns false if the node is not in it.
   * @throws UsageError if the name is wrong.
   */
  leave(group: string): boolean {
    return this.#sender.leave(group)
  }

  /**
   * Sends a message to one peer.
   * @param peer the peer, its uuid or its name.
   * @returns 1 if the message was queued. 0 if the peer is not here, or if its queue has reached a
   *   limit such as `limits.queueBytesMax`. The message is then refused, which is the problem
   *   `burst-refused`. A peer that no longer confirms exits with cause `limit` instead.
   * @throws UsageError if no peer or several have that name, or if the content exceeds
   *   `limits.messageBytesMax` or `messageFramesMax`; also if the program sends a burst that the
   *   queue cannot hold, instead of awaiting drained().
   */
  whisper(peer: Uuid | string | Peer, content: Content): number {
    return this.#sender.whisper(peer, content)
  }

  /**
   * Sends a message to all peers in a group. The node itself need not be in the group.
   * @returns the number of peers for which the message was queued. Peers that miss it because of
   *   the option `overflow` do not count, nor does an open dashboard. 0 if this device lacks the
   *   right `shout` for the group, which is also the warning `forbidden`. Also 0 if the message is
   *   refused, because all members are congested and a queue is full.
   * @throws UsageError if the name of the group is wrong, or if the content exceeds a limit, as in
   *   whisper().
   */
  shout(group: string, content: Content): number {
    return this.#sender.shout(group, content)
  }

  /**
   * Opens a protocol of your own among the peers that open it too, apart from the groups and
   * messages of the application. The same name returns the same channel until it is closed. This
   * also works before start().
   * @param name 1 to 200 bytes of UTF-8 without control characters, such as `acme/scores`.
   * @throws UsageError if the name is wrong, or if the node is in too many groups.
   */
  channel(name: string): Channel {
    return this.#node.openChannels().open(name)
  }

  /**
   * Publishes a value about this node to all present and future peers, until the node stops. This
   * also works before start(), and the values are published again after the next start.
   * @param value a Uint8Array, or data that JSON can hold. Undefined deletes the value.
   * @throws UsageError if an argument is wrong, or above 256 values or 64 KiB for all of them with
   *   their keys.
   */
  set(key: string, value: unknown, options: ValueOptions = {}): void {
    this.#sender.set(key, value, options)
  }

  /**
   * The peers' values that this node has now: those of a key, of a pattern such as `room/*`, or all
   * that it subscribes to. From the end of start() on, the list has the values of all nodes that
   * have answered. findValues() also names those that have not.
   */
  values<Value = unknown>(key?: string): PeerValue<AsJson<Value>>[] {
    return this.#node.openLists().snapshot(this.#listOfValues<AsJson<Value>>(key))
  }

  /**
   * Like values(), but waits until all nodes have answered. The result names those that have not.
   * @throws as synced() does.
   */
  findValues<Value = unknown>(
    key?: string,
    options: FindOptions = {},
  ): Promise<Found<PeerValue<AsJson<Value>>>> {
    return this.#node.openLists().find(this.#listOfValues<AsJson<Value>>(key), options)
  }

  #listOfValues<Value>(key: string | undefined): List<PeerValue<Value>> {
    checkType('the key or pattern', key, 'string')
    if (key !== undefined) refuseForeignWildcards(key)
    this.#node.handleRead(key)
    return {
      snapshotName: 'values()',
      findName: 'findValues()',
      channel: VALUES_CHANNEL,
      read: () => this.#node.openValues().list(key) as PeerValue<Value>[],
      isFollowed: () => this.#events.followsValues,
    }
  }

  /**
   * Asks peers for more values than the option `want` names. Their present values follow a moment
   * later. Subscriptions add up, so a library can call this for its own keys without affecting
   * those of the application.
   * @param keys a key, a pattern such as `room/*` in which `*` stands for any text, or a list of
   *   these.
   * @returns a function that withdraws the subscription. Values that no other subscription matches
   *   are then gone for this node.
   * @throws UsageError if a key is wrong, or above 128 different subscriptions.
   */
  want(keys: string | readonly string[]): () => void {
    const subscriptions = checkSubscriptions(keys)
    for (const key of subscriptions) this.#node.handleRead(key)
    return this.#node.openValues().want(subscriptions)
  }

  /** The values that this node has published with set(). */
  ownValues(): OwnValue[] {
    return this.#node.openValues().own()
  }

  /**
   * Calls the handlers of an event. A `warning` that a library emits also reaches events() and the
   * log.
   */
  override emit<Type extends keyof LyreEvents>(
    type: Type,
    ...args: EventEmitter.EventArgs<LyreEvents, Type>
  ): boolean {
    if (type === 'warning') this.#events.handleWarning(args[0] as WarningEvent)
    const isHeard = this.#core.listeners.emit(type, args[0])
    return super.emit(type, ...args) || isHeard
  }

  override on<Type extends keyof LyreEvents>(
    type: Type,
    handler: Handler<Type>,
    context?: unknown,
  ): this {
    this.#handleListener(type, handler)
    const listener = this.#events.watchedListeners.wrap(handler) as (event: unknown) => void
    const read = (event: unknown): void => {
      if (super.listeners(type).includes(listener)) listener.call(context ?? this, event)
    }
    this.#events.lateReaders.add(type, read, context)
    return super.on(type, listener, context)
  }

  override once<Type extends keyof LyreEvents>(
    type: Type,
    handler: Handler<Type>,
    context?: unknown,
  ): this {
    this.#handleListener(type, handler)
    this.#events.lateReaders.add(type, undefined)
    return super.once(type, this.#events.watchedListeners.wrap(handler), context)
  }

  override addListener<Type extends keyof LyreEvents>(
    type: Type,
    handler: Handler<Type>,
    context?: unknown,
  ): this {
    return this.on(type, handler, context)
  }

  override removeListener<Type extends keyof LyreEvents>(
    type: Type,
    handler?: Handler<Type>,
    context?: unknown,
    once?: boolean,
  ): this {
    const held = handler && this.#events.watchedListeners.wrapperOf(handler)
    return super.removeListener(type, held, context, once)
  }

  override off<Type extends keyof LyreEvents>(
    type: Type,
    handler?: Handler<Type>,
    context?: unknown,
    once?: boolean,
  ): this {
    return this.removeListener(type, handler, context, once)
  }

  override listeners<Type extends keyof LyreEvents>(type: Type): Handler<Type>[] {
    return super.listeners(type).map((held) => this.#events.watchedListeners.originalOf(held))
  }

  #handleListener(type: keyof LyreEvents, handler: unknown): void {
    if (typeof handler !== 'function') throw new UsageError('on() takes an event and a function')
    warnOfUnknownEvent(this, 'a node', type, EVENT_NAMES)
    if (type !== 'value') return
    this.#node.openValues()
    this.#node.announceReader()
  }

  /**
   * Connects to a node that cannot be found by beacons. The node tries again until the peer enters
   * or `expiredTimeoutMs` have passed. If you do not know the uuid, use the option `seeds`.
   * @throws UsageError if the uuid or the endpoint is malformed, or if this node is not started.
   */
  requirePeer(input: { readonly uuid: Uuid; readonly endpoint: string }): void {
    const { uuid, endpoint: given } = checkObject('the argument of requirePeer()', input)
    if (!isUuid(uuid)) throw new UsageError(`${String(uuid)} is not a uuid`)
    const endpoint = canonicalEndpoint(given)
    if (endpoint === undefined) {
      throw new UsageError(`endpoint has to be tcp://HOST:PORT, not ${given}`)
    }
    if (!this.#core.lifecycle.current.isOnline)
      throw new UsageError('call start() before requirePeer()')
    this.#sender.dial(uuid, endpoint)
  }

  /** All peers that are here: they have entered and not exited. */
  peers(): Peer[] {
    return this.#harmony.peers()
  }

  /** The peer with this uuid, or undefined if it is not here. */
  peer(uuid: Uuid): Peer | undefined {
    return this.#harmony.peer(uuid)
  }

  /** All peers with this name. Names need not be unique. */
  peersByName(name: string): Peer[] {
    return this.#harmony.peers().filter((peer) => peer.name === name)
  }

  /** All peers with this header, and with this value if you pass one. Keys are case-sensitive. */
  peersByHeader(key: string, value?: string): Peer[] {
    const has = ({ headers }: Peer) =>
      Object.hasOwn(headers, key) && (value === undefined || headers[key] === value)
    return this.#harmony.peers().filter(has)
  }

  /**
   * The peer with this stable id, which stays the same when the peer restarts with another uuid. If
   * several peers claim the id, this returns the one with the most starts. An id is no proof of
   * identity: any node can claim it. With an enforced list of devices, an id that several devices
   * claim finds no peer.
   */
  peerByStableId(id: string): Peer | undefined {
    const startsOf = ({ headers }: Peer) => Number(headers[INCARNATION_HEADER]) || 0
    const peers = this.peersByHeader(ID_HEADER, id)
    if (!this.#core.rights.trustsId(id, peers)) return undefined
    // On a tie the later peer wins, because a node on a read-only SD card cannot count its starts.
    return peers
      .sort((a, b) => startsOf(a) - startsOf(b))
      .findLast((peer) => !isDeliveryVisitor(peer))
  }

  /** All peers in this group. The node itself need not be in it. */
  peersInGroup(group: string): Peer[] {
    return this.#harmony.peers(group)
  }

  /** The groups that this node is in. */
  ownGroups(): string[] {
    return publicGroups(this.#harmony.ownGroups())
  }

  /** All groups that peers are in. */
  peerGroups(): string[] {
    return publicGroups(this.#harmony.peerGroups())
  }

  /**
   * The elected leader of a group that this node is in. Only C Zyre nodes become leaders. To elect
   * one of your own nodes, use whileLeader() of `lyre/leaders`.
   * @returns undefined while the group has no leader.
   */
  leader(group: string): Peer | undefined {
    return this.#harmony.leader(group)
  }

  /**
   * Waits until at least `count` peers are here, or in `group` if you pass one.
   * @param options `visitors`: whether commands such as `lyre web` and `lyre watch` count. By
   *   default, a command counts only in a group that its user has named. `timeoutMs`: how long to
   *   wait, in milliseconds. Default: forever.
   * @returns these peers.
   * @throws TimeoutError after `timeoutMs`, or if the node stops; UsageError if start() is not
   *   called within 10 seconds; the signal's reason if it is aborted.
   */
  async waitForPeers(
    count: number,
    options: {
      readonly group?: string | undefined
      readonly signal?: AbortSignal | undefined
      readonly timeoutMs?: number | undefined
      readonly visitors?: boolean | undefined
    } = {},
  ): Promise<Peer[]> {
    checkObject('options', options)
    refuseUnknownOptions('waitForPeers()', options, {
      group: true,
      signal: true,
      timeoutMs: true,
      visitors: true,
    })

    const { group, signal, timeoutMs = Number.POSITIVE_INFINITY, visitors } = options
    if (!Number.isInteger(count) || count < 0) {
      throw new UsageError(`count has to be an integer from 0, not ${String(count)}`)
    }

    const counts = (peer: Peer): boolean => {
      if (this.#events.held.hides(peer.uuid)) return false
      return !isVisitor(peer) || (visitors ?? (group !== undefined && !isObserver(peer)))
    }
    const counted = (): Peer[] => this.#harmony.peers(group).filter(counts)
    const find = (): Peer[] | undefined => {
      if (this.#harmony.peerCount(group) < count) return undefined
      const peers = counted()
      return peers.length >= count ? peers : undefined
    }

    const site = captureSite()
    const leftMs = find() ? timeoutMs : await awaitStart(this.#core, { signal, timeoutMs, site })
    return this.#core.waiters.wait(
      { signal, timeoutMs: leftMs, site },
      {
        poll: find,
        isForPeers: true,
        late: () => {
          const found = counted().length
          const where = group === undefined ? '' : ` in group ${group}`
          const text = `${found} of ${count} peers were there${where} after ${timeoutMs} ms`
          return `${text}; diagnostics() shows which nodes were heard`
        },
      },
    )
  }

  /**
   * Waits until this node has met all nodes that its peers know, and they have answered all that it
   * has sent. After that, peers() and shout() leave out only the nodes that the result names. A
   * timeout is no error, because the result says who is missing.
   * @param options `group`: wait only for the members of this group. `name`: wait only for nodes
   *   with this name.
   * @throws UsageError if an option is wrong, or if start() is not called within 10 seconds;
   *   TimeoutError if the node stops; the signal's reason if it is aborted.
   */
  async synced(
    options: FindOptions & {
      readonly group?: string | undefined
      readonly name?: string | undefined
    } = {},
  ): Promise<Synced> {
    checkObject('options', options)
    refuseUnknownOptions('synced()', options, {
      group: true,
      name: true,
      signal: true,
      timeoutMs: true,
    })
    const { group, signal, timeoutMs } = options
    const name = checkType('name', options.name, 'string')
    if (group !== undefined) checkGroup(group)

    // With `once`, only the first call for a group waits until discovery has had its full time.
    return this.#node
      .openLists()
      .sync({ group: group ?? '', name, listens: 'once', signal, timeoutMs })
  }

  /**
   * Whether lists such as peers() and values() are still filling: discovery has just begun, or a
   * node that it found has yet to connect or answer. Unlike synced(), it asks no peer.
   */
  isSearching(): boolean {
    if (this.#harmony.isSearching(this.clock.now()) || this.#harmony.isMeeting) return true
    return this.#node.channels?.awaitsAnyOpening === true
  }

  /**
   * Whether a long queue waits for `peer`, for a peer in `group`, or for any peer. If so, await
   * drained() before you send more. The queue to a Lyre peer is long from about 500 ms. Any queue
   * is long from a quarter of `limits.queueBytesMax` (at most 1 MiB) or of
   * `limits.queueMessagesMax` (at most 4,096 messages). If a queue is long only because of files,
   * feeds or other libraries, and few of your own messages are in flight, this returns false. The
   * call is cheap enough to make after each message. It also returns true while the program of
   * such a peer is behind with its messages, and once a second in a loop that never awaits.
   * @param options `everyMember`: also count the peers that do not answer. By default, they count
   *   only when their queues are nearly full.
   * @throws UsageError if `peer` is a name that no peer or several have.
   */
  congested(
    options: {
      readonly peer?: Uuid | Peer | undefined
      readonly group?: string | undefined
      readonly everyMember?: boolean | undefined
    } = {},
  ): boolean {
    const { peer, group, everyMember } = options ?? {}
    const { congestion } = this.#node
    if (peer !== undefined) return congestion.isCongested(this.#sender.uuidOf(peer), group)

    // Loops call this for each message, so check for misspelt options only if neither `peer` nor
    // `group` is set.
    if (group === undefined) refuseUnknownOptions('congested()', options, QUEUE_OPTIONS)
    return congestion.isCongested(undefined, group, everyMember)
  }

  /**
   * Waits until congested() is false for the same options. Await this after every few messages of a
   * loop, so that no peer exceeds `limits.queueBytesMax` and is dropped. Also resolves if the peer
   * exits or the node stops. Waits end one at a time, so send right after yours.
   * @param options `everyMember`: as for congested(). `timeoutMs`: how long to wait, in
   *   milliseconds, while no other task gets a turn either. Default: forever.
   * @throws TimeoutError after `timeoutMs`; the signal's reason if it is aborted.
   */
  async drained(
    options: {
      readonly peer?: Uuid | Peer | undefined
      readonly group?: string | undefined
      readonly everyMember?: boolean | undefined
      readonly signal?: AbortSignal | undefined
      readonly timeoutMs?: number | undefined
    } = {},
  ): Promise<void> {
    checkObject('options', options)
    refuseUnknownOptions('drained()', options, QUEUE_OPTIONS)
    const { group, everyMember, signal, timeoutMs = Number.POSITIVE_INFINITY } = options
    const uuid = options.peer === undefined ? undefined : this.#sender.uuidOf(options.peer)
    await this.#node.congestion.drained({ uuid, group, everyMember }, { signal, timeoutMs })
  }

  /**
   * All events from now on, and at the first call also the present peers, groups and values:
   * `for await (const event of lyre.events({ signal }))`. The loop ends
   * after `stop`, or when the signal is aborted. If the loop falls behind, congested() becomes true
   * at its senders. If they go on, it misses events and gets an `overrun` with their number, and
   * the node warns once.
   */
  events(
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): AsyncIterableIterator<LyreEvent | OverrunEvent> {
    checkObject('options', options)
    refuseUnknownOptions('events()', options, { signal: true })
    noteStandby(true)
    this.#node.announceReader()
    return this.#events.openStream(checkSignal(options.signal), captureSite(this.events))
  }

  /**
   * Logs a text for the collectors on the network, if {@link Lyre.logLevel} includes `level`.
   * Before start() and after stop(), records are kept and sent after the next start().
   * It never throws: it also takes an `Error` or any other value as the text, and levels such as
   * `warn`.
   * @param fields an object, which may hold errors. Above 16,384 bytes of JSON, the largest fields
   *   are shortened.
   */
  log(level: LogLevel, text: string, fields?: LogFields): void
  log(level: string, ...values: unknown[]): void
  log(given: unknown, ...values: unknown[]): void {
    const {
      level: known,
      text,
      fields,
    } = readLogArguments(given, values, this.#core.parts.log.hide)
    const level = known ?? recordedLevelOf(this)
    if (known === undefined) {
      const advice = `log() got no known level, and logs the record as ${level}: pass error, warning, info or debug first`
      this.#core.usageWarnings.warnSoon('level-unknown', advice)
    }
    this.#core.parts.log.logText(level, text, fields)
    if (level === 'error' || level === 'warning') noteLogged(text, fields)
  }

  /** The least severe level that is logged. You can change it at any time. Default: `off`. */
  get logLevel(): LogLevel | 'off' {
    return this.#core.parts.log.level
  }
  set logLevel(level: LogLevel | 'off') {
    this.#core.parts.log.level = checkLogLevel(level)
  }

  /**
   * What is wrong with this node right now, the worst first. The event `problem` reports each
   * change.
   */
  problems(): Problem[] {
    return this.#core.problems.list()
  }

  /**
   * Begins a problem of your program, which `lyre status`, the page and the metrics show. Another
   * call with the same code and subject only changes its text.
   * @param code 1 to 100 lower-case letters, digits and `-`, such as `probe-unplugged`.
   * @param text the cause and the remedy.
   * @returns a function that ends the problem.
   * @throws UsageError if an argument is wrong.
   */
  report(code: string, text: string, options: ReportOptions = {}): () => void {
    return reportOwn(this.#core.problems, this, { code, text, options })
  }

  /**
   * Reports the problem `disk-volatile` if a reboot would lose what is saved at this path, unless
   * `allowVolatile` is set. Lyre does this for the state folder and for updates.
   * @returns a function that ends the problem.
   * @throws UsageError if the path is no string.
   */
  reportVolatile(path: string): () => void {
    if (typeof path !== 'string') throw new UsageError('reportVolatile() takes a path')
    const folders = VolatileFolders.of(this, this.#core)
    return folders?.add(path) ?? (() => {})
  }

  /**
   * Asks all peers, also later ones, what is wrong with them, until the watch is closed. This also
   * works before start().
   * @throws UsageError if the node is in too many groups.
   */
  watchStatus(): StatusWatch {
    return this.#node.openWatches().open()
  }

  /** The current state of this node and of its peers, as plain JSON. */
  diagnostics(): Diagnostics {
    return this.#core.parts.diagnostics()
  }

  /**
   * The current counters, gauges and histograms of this node by name, as plain JSON. Per-peer
   * histograms are only recorded from the first call on.
   */
  metrics(): Metrics {
    return withSources(this.#core.parts.meter.metrics(this.diagnostics()), this.#node.metricSources)
  }

  /**
   * For libraries: metrics() asks `source` for samples of the metrics in METRICS.
   * @returns a function that ends this.
   */
  addMetrics(source: MetricSource): () => void {
    this.#node.metricSources.add(source)
    return () => void this.#node.metricSources.delete(source)
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'Lyre'
  }
}

/**
 * The options that both congested() and drained() accept, because loops pass one object to both.
 */
const QUEUE_OPTIONS = { peer: true, group: true, everyMember: true, signal: true, timeoutMs: true }
