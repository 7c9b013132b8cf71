// The peer machine: one node's view of its peers and groups. Its inputs are events of connections
// and the messages on them; its outputs are effects. It has no clock, no randomness and no socket:
// the same inputs give the same effects. This file has the inputs, the commands of the application
// and the outputs. The procedures in rules/ and sending/ decide, and peer-machine-state.ts has the
// state.
// Spec: harmony.md, after 36/ZRE and the Harmony pattern of the ZeroMQ guide, chapter 8.

import { isAddress } from '../base/addresses.ts'
import type { Uuid } from '../base/bytes.ts'
import { type OwnEndpoint, parseEndpoint } from '../base/endpoints.ts'
import { isAlmostDue } from '../base/time.ts'
import { STOPPING_GROUP } from '../channels/channels.ts'
import type { Claim } from '../devices/device.ts'
import { LITTLE_BYTES } from '../links/links.ts'
import type { HeartbeatList, HeartbeatListRequest } from '../zmtp/indirect-heartbeat-commands.ts'
import type { KnownSession } from '../zmtp/session-mechanism.ts'
import type { Frames, ZreMessage } from '../zre/zre.ts'
import { isAccepted } from './dialling/connection-table.ts'
import type { ConnectionChange, Effect } from './effects.ts'
import { LastDeliveries } from './last-deliveries.ts'
import type { StalledSession } from './liveness/stalled-sessions.ts'
import type { HarmonyOptions } from './options.ts'
import type { ConnectionId } from './peer/connection-states.ts'
import { sweepIntervalMs } from './peer/liveness.ts'
import type { Mailbox } from './peer/mailbox.ts'
import {
  diagnose,
  type Peer,
  type PeerDiagnostics,
  type PeerRecord,
  type Source,
} from './peer/peer-record.ts'
import type { MessageCounts, Withdrawal } from './peer/queued-message.ts'
import { PeerMachineState } from './peer-machine-state.ts'
import {
  accept,
  enter,
  handleInbound,
  handlePendingMessage,
  handleReached,
  handleRestart,
} from './rules/connection-setup.ts'
import { receiveOverOutbound } from './rules/connection-sharing.ts'
import { reconsider } from './rules/device-identity.ts'
import { abortOutbound, dial } from './rules/dial-rules.ts'
import { end, handleLoss, leave } from './rules/exit-rules.ts'
import {
  handleForeignConfirmation,
  handleNoAnswer,
  handleReport,
  sweep,
} from './rules/failure-detection.ts'
import { advertisedEndpoint } from './rules/hello-exchange.ts'
import { addToGroup, handleCommand } from './rules/incoming-messages.ts'
import { handleHeartbeatCommand } from './rules/indirect-heartbeats.ts'
import { isEntering } from './rules/member-list-responder.ts'
import { discardMessages, forget } from './rules/peer-cleanup.ts'
import { handleAnswer, startProbe } from './rules/probe-rules.ts'
import { pingSuspects } from './rules/quiet-peer-pings.ts'
import { notesFor } from './rules/session-notes.ts'
import { Flow } from './sending/flow.ts'
import { sendAllLatest, sendLatest, shoutLatest, timeLatest } from './sending/keep-latest.ts'
import { OpenRow } from './sending/open-row.ts'
import {
  estimateLink,
  requestZreConfirmation,
  sendGoodbye,
  sendGroupChange,
  sendZmtpPing,
  sendZrePing,
  shout,
  whisper,
} from './sending/outgoing-messages.ts'
import { noteInFlight } from './sending/wait-reason.ts'
import {
  MemberSync,
  type SyncContacts,
  type SyncOptions,
  type SyncState,
} from './sync/member-sync.ts'

/** A Sync in progress, which waits until this node has met all nodes. Always call close(). */
export interface RunningSync {
  /**
   * Sends what is due. Call it several times a second, and whenever a peer has entered or answered.
   */
  step(contacts: SyncContacts, now: number): SyncState
  close(): void
}

/**
 * One node's view of its peers and groups. It does no I/O: the caller owns the connections, the
 * clock and the timer.
 *
 * Call start() first. Then report what happens with the `handle...` methods, and give commands such
 * as join() and whisper(). After each input or command:
 *
 * 1. Call pollEffect() until it returns undefined, and handle the effects in order. The state is
 *    settled by then, so a handler may give further commands.
 * 2. Report the outcome of each `dial` with handleConnection(). For `write`, send the messages
 *    of mailbox(), and then call handleWritten().
 * 3. Set one timer to pollTimeout(), and call handleTimeout() when it fires. It may fire early or
 *    late.
 *
 * Each `now` is in milliseconds, from one clock that never goes back.
 *
 * To leave, call `lastDeliveries.requestConfirmations()`, and wait for them as long as you can.
 * Then call stop(), write what is left in the mailboxes, close all connections, and call finish().
 */
export class Harmony {
  /** Says whether a sender has to wait. Its `handle...` methods are inputs of this machine. */
  readonly flow: Flow
  /** Takes further small messages of the program, without an input for each. */
  readonly row: OpenRow
  readonly #state: PeerMachineState
  #lastDeliveries: LastDeliveries | undefined

  constructor(options: HarmonyOptions) {
    this.#state = new PeerMachineState(options)
    this.row = new OpenRow(this.#state)
    this.flow = new Flow(this.#state, this.row, (now, act) => {
      this.#begin(now)
      act()
      this.#applyExitsAndEntries()
    })
  }

  /**
   * Starts the node, which others can dial now.
   * @param ownEndpoints all endpoints of the node, if it has several.
   * @param headers replaces those of the options.
   */
  start(
    endpoint: string,
    ownEndpoints: readonly OwnEndpoint[] = [],
    headers = this.#state.headers,
  ): void {
    const state = this.#state
    state.headers = headers
    state.connections.finish()
    state.handleEndpoints(endpoint, ownEndpoints)
  }

  /**
   * The node has new endpoints. A peer that got our HELLO and has not entered may dial the old one,
   * so it gets a new HELLO (harmony.md 2.11). Other peers learn the new endpoint from our beacons.
   */
  move(endpoint: string, ownEndpoints: readonly OwnEndpoint[], now: number): void {
    const state = this.#state
    const greeted = [...state.peers.values()].filter(({ session }) => session === 'hello-sent')
    const before = greeted.map((peer) => advertisedEndpoint(state, peer))
    this.#begin(now)
    state.handleEndpoints(endpoint, ownEndpoints)
    for (const [index, peer] of greeted.entries()) {
      if (advertisedEndpoint(state, peer) === before[index]) continue
      abortOutbound(state, peer, 'it knows only an old endpoint of this node')
      peer.mailbox.endSession()
      state.dials.retrySoon(peer)
    }
    this.#applyExitsAndEntries()
  }

  /**
   * The node has slept. Asks all connected peers whether they are there, and dials the others
   * (harmony.md 4.10).
   */
  handleWake(now: number): void {
    const state = this.#begin(now)
    state.probes.renew(state.now)
    for (const peer of state.peers.values()) {
      if (peer.isUp && !peer.canAnswerPing) sendZrePing(state, peer)
      else if (peer.isUp) sendZmtpPing(state, peer)
      else if (peer.outbound.state === 'dialling') {
        abortOutbound(state, peer, 'this node slept, and a new dial is faster than the old one')
        state.dials.retrySoon(peer)
      } else {
        state.dials.hurry(peer)
      }
    }
    this.#applyExitsAndEntries()
  }

  // Inputs.

  /** A node was reported at an endpoint. A beacon is also a sign of life. */
  handleDiscovered(
    node: { readonly uuid: Uuid; readonly endpoint: string; readonly source: Source },
    now: number,
  ): void {
    const state = this.#begin(now)
    if (state.endpoint === undefined || node.uuid === state.options.uuid) return
    handleReport(state, node)
    this.#applyExitsAndEntries()
  }

  /**
   * Discovery begins, or begins again in another place (members.md 2.1).
   * @param search `ways`: the discovery mechanisms in use. `ms`: how long they need to find all
   *   nodes.
   */
  handleSearch(
    { ways, ms }: { readonly ways: readonly string[]; readonly ms: number },
    now: number,
  ): void {
    const state = this.#begin(now)
    state.discoveryProgress.ways = ways
    state.discoveryProgress.endAt = state.now + ms
  }

  /** Dials a seed, of which only the endpoint is known. The effect `seed` reports the result. */
  handleSeed(endpoint: string, now: number): void {
    const state = this.#begin(now)
    if (state.endpoint === undefined || state.peers.has(endpoint)) return
    state.discoveryProgress.handleSeed(endpoint)
    const isOurs = [state.endpoint, ...state.ownEndpoints.map((own) => own.endpoint)].includes(
      endpoint,
    )
    if (!isOurs) handleReport(state, { uuid: endpoint, endpoint, source: 'seed', isSeed: true })
    if (!state.peers.has(endpoint)) {
      const uuid = isOurs ? state.options.uuid : undefined
      const reason = isOurs ? '' : 'we know too many peers'
      state.effects.push({ type: 'seed', endpoint, uuid, greeted: false, reason })
    }
    this.#applyExitsAndEntries()
  }

  /**
   * A present peer's endpoint or, if we share its connection and that comes from another host, the
   * remote address of that connection.
   */
  locationOf(uuid: Uuid): string | undefined {
    const peer = this.#state.peers.get(uuid)
    if (!peer?.present) return undefined
    const { outbound, endpoint, addressBook } = peer
    const isAway = outbound.state === 'shared' && !addressBook.isOnReporterHost(endpoint)
    return isAway ? addressBook.reportedBy : endpoint
  }

  /**
   * `connected`: there is a connection in either direction. `unreached`: there is none,
   * although it was dialled (beacon.md 3). `untried`: it is unknown, or waits for its dial.
   */
  reachability(uuid: Uuid): 'connected' | 'unreached' | 'untried' {
    const peer = this.#state.peers.get(uuid)
    if (peer === undefined) return 'untried'
    if (peer.isUp || peer.inboundId !== undefined) return 'connected'
    return peer.outbound.state === 'dialling' || peer.backoff.failureCount > 0
      ? 'unreached'
      : 'untried'
  }

  /**
   * A beacon says that a node stops. Anybody can send one, so it is only a hint (harmony.md 5.3).
   */
  handleGoodbyeHint(uuid: Uuid, now: number): void {
    const state = this.#begin(now)
    const peer = state.peers.get(uuid)
    if (peer === undefined) return
    // Keep a peer that has waiting messages, because the datagram may be forged.
    if (peer.present) startProbe(state, peer, 'goodbye')
    else if (!peer.hasValidHello && peer.mailbox.waiting.messages === 0)
      forget(state, peer, 'said goodbye')
    this.#applyExitsAndEntries()
  }

  /** Checks all peers again, because the option `identify` may now give other results. */
  reconsider(now: number): void {
    reconsider(this.#begin(now))
    this.#applyExitsAndEntries()
  }

  /** Something happened to a connection. */
  handleConnection(connection: ConnectionId, change: ConnectionChange, now: number): void {
    const state = this.#begin(now)
    if (state.endpoint === undefined) {
      if (change.type === 'up' && isAccepted(connection))
        state.connections.close(connection, 'we stop')
      return
    }
    const peer = state.connections.peerAt(connection)
    if (peer !== undefined) this.#handlePeerConnection(peer, connection, change)
    else if (change.type === 'up' && isAccepted(connection))
      handleInbound(state, connection, change)
    else if (change.type !== 'up' && change.type !== 'pong')
      this.#handlePendingLoss(connection, change)
    this.#applyExitsAndEntries()
  }

  #handlePeerConnection(
    peer: PeerRecord,
    connection: ConnectionId,
    change: ConnectionChange,
  ): void {
    const state = this.#state
    if (change.type === 'up') {
      if (peer.outbound.state === 'dialling')
        handleReached(state, peer, peer.outbound.connection, change)
    } else if (change.type === 'pong') {
      if (connection === peer.outboundId) this.#handlePong(peer, change)
    } else {
      handleLoss(state, peer, connection, change)
    }
  }

  #handlePendingLoss(
    connection: ConnectionId,
    change: ConnectionChange & { readonly type: 'lost' | 'refused' },
  ): void {
    const state = this.#state
    const pending = state.pendingConnections.at(connection)
    if (pending !== undefined) {
      state.count(`arrival-${change.type}`)
      state.trace({ type: 'arrival-ended', uuid: pending.uuid, reason: change.reason })
      state.pendingConnections.interrupt(pending, state.now + state.options.expiredTimeoutMs)
      state.probes.dismiss(pending)
    } else if (change.type === 'refused') {
      state.trace({ type: 'refused', reason: change.reason })
    }
  }

  /** A peer answered a PING, so it has read everything that was written before it. */
  #handlePong(
    peer: PeerRecord,
    {
      roundTripMs: measuredMs,
      mark,
      incomingBytes = 0,
    }: ConnectionChange & { readonly type: 'pong' },
  ): void {
    const state = this.#state
    const roundTripMs = Math.min(measuredMs, state.clock.awakeMs)
    const asked = mark ?? state.confirmations.requestTo(peer)
    const isBusy = peer.mailbox.inFlight.bytes > LITTLE_BYTES
    if (isBusy) noteInFlight(state, peer)
    state.confirmations.handleAnswer(peer, asked)
    if (asked !== undefined) {
      estimateLink(state, peer, { mark: asked, roundTripMs, incomingBytes })
      if (!peer.resumable) handleForeignConfirmation(state, peer, asked)
      if (peer.mailbox.pieceWindow) timeLatest(state, peer, asked.messages, roundTripMs)
    }
    if (isBusy) noteInFlight(state, peer)

    peer.liveness.handleAnswer(roundTripMs, state.now)
    state.roundTrips.add(roundTripMs, state.now)
    state.quietPeers.handleAnswer(peer, roundTripMs >= sweepIntervalMs(state.options), state.now)
    if (!peer.mailbox.settled) state.confirmations.add(peer, state.now)
    if (peer.resumable || state.probes.about(peer)?.cause === 'link') handleAnswer(state, peer)
    sendLatest(state, peer)
  }

  /**
   * Data arrived over a connection, perhaps only a part of a message. It is a sign of life.
   * @param isUnfinished whether the data continues something longer than a PING.
   */
  handleActivity(connection: ConnectionId, now: number, isUnfinished = false): void {
    const state = this.#begin(now)
    const peer = state.connections.peerAt(connection)
    if (peer === undefined) return
    if (connection === peer.outbound.connection) state.confirmations.handleProgress(peer, state.now)
    // Our connection becomes the peer's inbound one only when a whole message has come over it.
    // Until it is up, the data is a handshake, perhaps of another node at the same endpoint.
    const beginsSharing = isUnfinished && peer.resumable && peer.isUp
    if (connection === peer.inboundId || peer.detectsDeadConnections || beginsSharing)
      peer.liveness.handleData(state.now)
  }

  /** The program of a peer gets no more messages, although its stop goes on (harmony.md 6.12). */
  handleStopping(connection: ConnectionId, now: number): void {
    const state = this.#begin(now)
    const peer = state.connections.peerAt(connection)
    if (peer?.present) addToGroup(state, peer, STOPPING_GROUP)
  }

  /**
   * A peer has asked for our heartbeat list, or has sent its own. Such a list names the nodes that
   * its sender has heard recently. On the wire, these commands are ROLLCALL and ROLL.
   */
  handleHeartbeatList(
    connection: ConnectionId,
    command: HeartbeatListRequest | HeartbeatList,
    now: number,
  ): void {
    const state = this.#begin(now)
    const peer = state.connections.peerAt(connection)
    if (peer !== undefined) handleHeartbeatCommand(state, peer, connection, command)
  }

  /** A whole message arrived over a connection. */
  handleMessage(connection: ConnectionId, message: ZreMessage, now: number): void {
    const state = this.#begin(now)
    const peer = state.connections.peerAt(connection)
    if (peer === undefined) {
      const pending = state.pendingConnections.at(connection)
      if (pending !== undefined) handlePendingMessage(state, pending, message)
    } else if (
      connection === peer.inboundId ||
      receiveOverOutbound(state, peer, connection, message)
    ) {
      this.#handlePeer(peer, connection, message)
    }
    this.#applyExitsAndEntries()
  }

  #handlePeer(peer: PeerRecord, connection: ConnectionId, message: ZreMessage): void {
    const state = this.#state
    peer.liveness.handleMessage(state.now)
    if (!peer.resumption.handleMessage()) return
    if (message.type === 'hello') {
      handleRestart(state, peer, connection, message)
    } else if (!peer.followSequence(message)) {
      state.count('wrong-sequence')
      const reason = `sequence ${message.sequence} came after ${peer.wantSequence}`
      state.end(peer, { cause: 'sequence', reason })
    } else if (!peer.present) {
      state.count('message-while-held')
    } else if (message.type === 'ping-ok') {
      peer.mailbox.confirmPing()
      handleAnswer(state, peer)
      sendLatest(state, peer)
    } else {
      handleCommand(state, peer, message)
    }
  }

  /**
   * Whether the last input was a whisper or shout for the program, which handleNext() can repeat.
   */
  get expectsNext(): boolean {
    return this.#state.lastSender !== undefined
  }

  /**
   * Like handleMessage() for a message that equals the last one, except for its content and the
   * next sequence. It has no effect, so the caller emits the event.
   * @returns the sender.
   */
  handleNext(): Peer {
    const peer = this.#state.lastSender as PeerRecord
    peer.resumption.handleMessage()
    peer.handleNextSequence()
    return peer.view()
  }

  /** A connection can take no more data now, or everything was written. */
  handleWritten(connection: ConnectionId, now: number): void {
    const state = this.#begin(now)
    const peer = state.connections.peerAt(connection)
    if (peer === undefined || state.endpoint === undefined) return
    if (connection !== peer.outboundId) return
    // A held `keep-latest` shout is sent when the peer next answers a PING. So one is needed even
    // if a resumed connection has already confirmed all that was written.
    if (!peer.mailbox.settled || peer.mailbox.latest?.count)
      state.confirmations.add(peer, state.now)
  }

  /** The node is awake anyway. A check of the peers that is almost due becomes due now. */
  handleTick(now: number): void {
    const state = this.#begin(now)
    if (isAlmostDue(state.now, state.sweepAt, sweepIntervalMs(state.options)))
      state.sweepAt = Math.min(state.sweepAt, state.now)
  }

  /** Does everything that is due. Calling it too early is harmless. */
  handleTimeout(now: number): void {
    const state = this.#begin(now)
    if (now >= Math.min(state.circles.dueAt, state.slowReaders.dueAt)) this.flow.handleTimeout(now)
    if (state.now < state.wakeAt) return
    if (state.now >= state.sweepAt) sweep(state)
    for (const peer of state.probes.due(state.now)) handleNoAnswer(state, peer)
    this.#applyExitsAndEntries()
    // One at a time, because each dial can unblock a peer that is ahead in the queue.
    for (let peer = state.dials.due(); peer; peer = state.dials.due()) {
      dial(state, peer)
      this.#applyExitsAndEntries()
    }
    pingSuspects(state)
    for (const peer of state.confirmations.take(state.now)) {
      if (peer.canAnswerPing) sendZmtpPing(state, peer)
      else requestZreConfirmation(state, peer)
    }
  }

  #begin(now: number): PeerMachineState {
    const state = this.#state
    const { row } = this
    if (row.inputCount < 2) row.inputCount++
    if (row.isOpen) row.close()
    state.lastSender = undefined
    if (state.clock.advance(now, state.sweepAt)) state.probes.renew(state.now)
    return state
  }

  /**
   * Applies an input's deferred decisions in order: ends sessions, accepts the connections that
   * waited for that, and lets peers enter.
   */
  #applyExitsAndEntries(): void {
    const state = this.#state
    while (state.endings.size + state.entering.size > 0) {
      for (const [peer, ending] of state.endings) {
        state.endings.delete(peer)
        const newcomer = end(state, peer, ending)
        if (newcomer?.hello !== undefined) accept(state, newcomer, newcomer.hello)
      }
      for (const peer of state.entering) {
        if (state.endings.size > 0) break
        state.entering.delete(peer)
        enter(state, peer)
      }
    }
  }

  // Commands of the application.

  /** @returns false if the node is in the group already. `group` has at most 255 bytes of UTF-8. */
  join(group: string, now: number): boolean {
    const state = this.#begin(now)
    if (!state.groups.join(group)) return false
    sendGroupChange(state, 'join', group)
    this.#applyExitsAndEntries()
    return true
  }

  /** @returns false if the node is not in the group. */
  leave(group: string, now: number): boolean {
    const state = this.#begin(now)
    if (!state.groups.leave(group)) return false
    sendGroupChange(state, 'leave', group)
    this.#applyExitsAndEntries()
    return true
  }

  /**
   * @param signal withdraws the message while it waits in the queue.
   * @param isOfProgram whether a stop waits for it (see `lastDeliveries`).
   * @param sender names a library, which takes turns with the program on a busy link.
   * @returns how many peers get the message: 1, or 0 if there is no such peer or its queue is full.
   */
  whisper(
    uuid: Uuid,
    content: Frames,
    now: number,
    signal?: Withdrawal,
    isOfProgram?: boolean,
    sender?: string,
  ): number {
    const state = this.#begin(now)
    const count = whisper(state, state.peers.get(uuid), content, signal, isOfProgram, sender)
    if (state.endings.size > 0) this.#applyExitsAndEntries()
    return count
  }

  /**
   * `isOfProgram` and `sender` are those of whisper().
   * @returns how many peers get the message, without observers. The node need not be in the group.
   */
  shout(
    group: string,
    content: Frames,
    now: number,
    isOfProgram?: boolean,
    sender?: string,
  ): number {
    const state = this.#begin(now)
    const count =
      state.mailboxLimiter.policyOf(group) === 'keep-latest'
        ? shoutLatest(state, group, content)
        : shout(state, group, content, isOfProgram, sender)
    if (this.#state.endings.size > 0) this.#applyExitsAndEntries()
    return count
  }

  /**
   * Starts a Sync, which waits until this node has met all nodes and they have answered its
   * messages (members.md).
   */
  sync(options: SyncOptions, now: number): RunningSync {
    const state = this.#begin(now)
    const sync = new MemberSync(state, options, now)
    state.syncs.add(sync)
    return {
      step: (contacts, at) => {
        this.#begin(at)
        const state = sync.step(contacts, at)
        this.#applyExitsAndEntries()
        return state
      },
      close: () => void state.syncs.delete(sync),
    }
  }

  // Queries.

  /** Whether discovery has not had the time to hear all nodes. */
  isSearching(now: number): boolean {
    return this.#state.peek(now) < this.#state.discoveryProgress.endAt
  }

  /** Like isSearching(), but false once a Sync has searched for the members of this group. */
  isSearchingFor(group: string, now: number): boolean {
    const { discoveryProgress } = this.#state
    const search = discoveryProgress.lastFor('') ?? discoveryProgress.lastFor(group)
    return search === undefined && !discoveryProgress.hasStartSearched && this.isSearching(now)
  }

  /** Whether a peer is in a group, which may be an internal one. */
  hasJoined(uuid: Uuid, group: string): boolean {
    return this.#state.peers.get(uuid)?.groups.has(group) === true
  }

  /** Whether any peer has entered since the last stop. */
  get hasMetPeer(): boolean {
    return this.#state.hasMetPeer
  }

  /** Whether a discovered node has not entered yet. */
  get isMeeting(): boolean {
    return [...this.#state.peers.values()].some(isEntering)
  }

  /** Whether this node is in a group. */
  isIn(group: string): boolean {
    return this.#state.groups.own.has(group)
  }

  /** How many groups this node is in. */
  get ownGroupCount(): number {
    return this.#state.groups.own.size
  }

  /** The groups of this node, in the order in which it joined them. */
  ownGroups(): string[] {
    return [...this.#state.groups.own]
  }

  /**
   * The leader of a group that this node is in; undefined if none was elected (elections.md 2.5).
   */
  leader(group: string): Peer | undefined {
    const uuid = this.#state.groups.leader(group)
    return uuid === undefined ? undefined : this.peer(uuid)
  }

  /** The groups that peers are in. */
  peerGroups(): string[] {
    return this.#state.groups.names
  }

  /** Counts something that the node ignored. */
  count(reason: string): void {
    this.#state.count(reason)
  }

  /** A peer that has entered. */
  peer(uuid: Uuid): Peer | undefined {
    const peer = this.#state.peers.get(uuid)
    return peer?.present ? peer.view() : undefined
  }

  /**
   * Addresses at which a peer certainly is, the best one first: the address that we connected to,
   * if the peer identified itself there, and the address from which it connected to us
   * (log.md 5.7).
   */
  addresses(uuid: Uuid): string[] {
    const peer = this.#state.peers.get(uuid)
    if (!peer?.present) return []
    const { host } = parseEndpoint(peer.endpoint) as { readonly host: string }
    const reached = peer.hasNamedInbox && isAddress(host) ? [host] : []
    return [...reached, peer.addressBook.reportedBy].filter((address) => address !== '')
  }

  /** How long a peer has been silent; Infinity if it has not entered. */
  quietMs(uuid: Uuid, now: number): number {
    const state = this.#begin(now)
    const peer = state.peers.get(uuid)
    return peer?.present
      ? peer.liveness.silenceMs(state.options, state.now)
      : Number.POSITIVE_INFINITY
  }

  /** The peers of a group, or all, in the order in which they joined or became known. */
  peers(group?: string): Peer[] {
    const views: Peer[] = []
    for (const peer of this.#members(group)) if (peer.present) views.push(peer.view())
    return views
  }

  /** How many peers there are in a group, or in total. */
  peerCount(group?: string): number {
    const { groups, presentCount } = this.#state
    return group === undefined ? presentCount : (groups.members(group)?.size ?? 0)
  }

  /** How many peers are evasive or silent. */
  quietCount(): number {
    let count = 0
    for (const { present, liveness } of this.#state.peers.values()) {
      if (present && liveness.state !== 'entered') count++
    }
    return count
  }

  /** The peers that are not evasive, and entered at least this long ago. */
  settledPeers(ms: number, now: number): Uuid[] {
    const at = this.#state.peek(now) - ms
    return [...this.#state.peers.values()]
      .filter(
        ({ present, liveness, sinceAt }) =>
          present && liveness.state === 'entered' && sinceAt <= at,
      )
      .map(({ uuid }) => uuid)
  }

  /** The device key that a peer has proved, whether or not it is listed. */
  claimOf(uuid: Uuid): Claim | undefined {
    return this.#state.peers.get(uuid)?.claim
  }

  /** Whether a peer is a Lyre node. Only those answer status requests. */
  isLyre(uuid: Uuid): boolean {
    return this.#state.peers.get(uuid)?.resumable === true
  }

  /** The stalled sessions, whose messages do not get through (harmony.md 5.18). */
  stalledSessions(): StalledSession[] {
    return this.#state.stalledSessions.list(this.#state.now)
  }

  /** All messages so far, by outcome. */
  messages(): MessageCounts {
    this.row.close()
    return this.#state.mailboxLimiter.counts()
  }

  #members(group: string | undefined): Iterable<PeerRecord> {
    const { groups, peers } = this.#state
    return group === undefined ? peers.values() : (groups.members(group) ?? [])
  }

  /** Describes all peers, the use of limits, and how often something was refused or ignored. */
  diagnostics(now: number): {
    readonly peers: readonly PeerDiagnostics[]
    readonly connections: number
    readonly dials: number
    readonly arrivals: number
    readonly messages: MessageCounts
    readonly counters: Readonly<Record<string, number>>
  } {
    const { peers, connections, dials, pendingConnections, counters } = this.#state
    const at = this.#state.peek(now)
    this.row.close()
    return {
      peers: [...peers.values()]
        .filter((peer) => !peer.isSeed)
        .map((peer) => diagnose(peer, at, this.flow.waitReason({ uuid: peer.uuid }, now))),
      connections: connections.count + pendingConnections.count,
      dials: dials.count,
      arrivals: pendingConnections.count,
      messages: this.messages(),
      counters: Object.fromEntries(counters),
    }
  }

  /** The uuid of the node at the other end of a connection, if known. */
  uuidAt(connection: ConnectionId): Uuid | undefined {
    const { connections, pendingConnections } = this.#state
    return (connections.peerAt(connection) ?? pendingConnections.at(connection))?.uuid
  }

  /**
   * For the peer at a connection: our outbound connection to it, and the sequence of our last
   * message that it is known to have read.
   */
  readTo(
    connection: ConnectionId,
  ): { readonly connection: ConnectionId; readonly sequence: number } | undefined {
    const peer = this.#state.connections.peerAt(connection)
    if (peer?.outboundId === undefined) return undefined
    return { connection: peer.outboundId, sequence: peer.mailbox.readSequence }
  }

  /**
   * The token that a node needs to resume its session, and how many of its messages arrived here.
   */
  sessionWith(uuid: Uuid): KnownSession | undefined {
    const { peers, pendingConnections } = this.#state
    const peer = peers.get(uuid)
    // A peer that never dialled us has no token of its own, so use the token of the connection that
    // we dialled.
    const token =
      peer?.resumption.token ?? (peer?.hasValidHello ? peer.mailbox.resendable?.token : undefined)
    if (peer !== undefined && token !== undefined)
      return { token, received: peer.resumption.received, ...notesFor(this.#state, peer) }
    const unheard = pendingConnections.tokenOf(uuid)
    return unheard === undefined ? undefined : { token: unheard, received: 0 }
  }

  /** Like messages(), but the object stays current. */
  get liveMessages(): Readonly<MessageCounts> {
    return this.#state.mailboxLimiter.liveCounts
  }

  // Stopping.

  /** What has to be delivered before stop(), or before the process exits. */
  get lastDeliveries(): LastDeliveries {
    if (this.row.isOpen) this.row.close()
    this.#lastDeliveries ??= new LastDeliveries(this.#state)
    return this.#lastDeliveries
  }

  /**
   * Sends GOODBYE to all peers and forgets them, but keeps our groups. The caller writes what is
   * left in the mailboxes, closes all connections, and calls finish().
   */
  stop(): void {
    const state = this.#state
    this.row.close()
    state.lastSender = undefined
    state.endpoint = undefined
    sendAllLatest(state)

    // Stop reading first: an answer to a PING would say that messages were read, but the
    // application no longer gets them (harmony.md 6.5).
    for (const { inboundId: connection } of state.peers.values()) {
      if (connection !== undefined) state.effects.push({ type: 'hold', connection })
    }
    for (const connection of state.pendingConnections.connections)
      state.effects.push({ type: 'hold', connection })

    state.connections.stop()
    for (const peer of state.peers.values()) {
      state.greeted.handleForgotten(peer)
      // What was written to a connection may still arrive.
      const lostAtStop = peer.isUp ? peer.mailbox.unhandledCount : discardMessages(state, peer)
      if (peer.isUp) sendGoodbye(state, peer)
      if (state.change(peer, 'end')) leave(state, peer, 'stop', { lostAtStop })
    }

    state.clear()
  }

  /** All connections were closed after stop(). Counts the messages that were not sent as lost. */
  finish(): void {
    for (const peer of this.#state.connections.finish()) discardMessages(this.#state, peer)
  }

  // Outputs.

  /** Whether pollEffect() has nothing to return. */
  get idle(): boolean {
    return this.#state.effects.length === 0
  }

  /** The next effect; undefined if there is none. */
  pollEffect(): Effect | undefined {
    return this.#state.effects.shift()
  }

  /** The mailbox to write to a connection. Undefined if nothing may be written. */
  mailbox(connection: ConnectionId): Mailbox | undefined {
    const peer = this.#state.connections.peerAt(connection)
    if (this.row.isOpen) this.row.close()
    return connection === peer?.outboundId ? peer.mailbox : undefined
  }

  /** When to call handleTimeout(); Infinity if nothing waits. */
  pollTimeout(): number {
    const { clock, wakeAt, circles, slowReaders } = this.#state
    return Math.min(clock.toCaller(wakeAt), circles.dueAt, slowReaders.dueAt)
  }
}
