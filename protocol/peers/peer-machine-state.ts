// The state that all parts of the peer machine share. A part changes records and adds effects. It
// does not end a session or let a peer enter itself: it records that decision here, and harmony.ts
// carries out all decisions in order.

import { isLoopback } from '../base/addresses.ts'
import type { Uuid } from '../base/bytes.ts'
import { type OwnEndpoint, parseEndpoint } from '../base/endpoints.ts'
import { Queue } from '../base/queue.ts'
import { NEVER } from '../base/time.ts'
import type { Headers } from '../zre/zre.ts'
import { Circles } from './delivery/circles.ts'
import { DeliveryConfirmations } from './delivery/delivery-confirmations.ts'
import { LongQueues } from './delivery/long-queues.ts'
import { MailboxLimiter } from './delivery/mailbox-limiter.ts'
import { SlowPrograms } from './delivery/slow-programs.ts'
import { SlowReaders } from './delivery/slow-readers.ts'
import { Waits } from './delivery/waits.ts'
import { ConnectionTable } from './dialling/connection-table.ts'
import { DialScheduler } from './dialling/dial-scheduler.ts'
import { DiscoveryProgress } from './dialling/discovery-progress.ts'
import { EvictionCandidates } from './dialling/eviction-candidates.ts'
import { GreetedNodes } from './dialling/greeted-nodes.ts'
import { RefusedEndpoints } from './dialling/refused-endpoints.ts'
import type { Effect, Trace } from './effects.ts'
import { Groups } from './groups.ts'
import { AwakeClock } from './liveness/awake-clock.ts'
import { FEW_PEERS } from './liveness/congestion-control.ts'
import { IndirectHeartbeatLists } from './liveness/indirect-heartbeat-lists.ts'
import { ProbeTable } from './liveness/probe-table.ts'
import { QuietPeerQueue } from './liveness/quiet-peer-queue.ts'
import { RoundTripTimes } from './liveness/round-trip-times.ts'
import { StalledSessions } from './liveness/stalled-sessions.ts'
import type { MemberList } from './members.ts'
import type { HarmonyOptions } from './options.ts'
import { handshakeMs } from './peer/liveness.ts'
import type { ExitCause, PeerRecord } from './peer/peer-record.ts'
import type { SessionEvent } from './peer/session-states.ts'
import { PendingConnections } from './pending-connections.ts'

/** Why a session ends. */
export interface Ending {
  readonly cause: ExitCause
  readonly reason: string
  /** Whether our outbound connection stays open, so that the HELLO we sent on it stays valid. */
  readonly keepsOutbound?: boolean
  /** Whether to look for the peer where it was reported last. */
  readonly isElsewhere?: boolean
  /**
   * Whether the node has restarted with another uuid. If so, the messages queued for the old uuid
   * are dropped.
   */
  readonly isReplaced?: boolean
}

/** A running Sync, which waits until this node has met all nodes. */
export interface SyncListener {
  handleList(witness: PeerRecord, list: MemberList): void
  handleGoodbye(uuid: Uuid): void
}

/** The state of one peer machine. */
export class PeerMachineState {
  readonly options: HarmonyOptions
  readonly clock = new AwakeClock()
  readonly peers = new Map<Uuid, PeerRecord>()
  readonly connections: ConnectionTable
  readonly pendingConnections: PendingConnections
  readonly confirmations = new DeliveryConfirmations()
  readonly dials: DialScheduler
  readonly greeted = new GreetedNodes()
  readonly groups: Groups
  readonly stalledSessions = new StalledSessions()
  readonly longQueues = new LongQueues(this.confirmations)
  readonly slowPrograms = new SlowPrograms(this)
  readonly slowReaders = new SlowReaders()
  readonly waits = new Waits()
  readonly circles = new Circles(this.slowPrograms, this.waits)
  readonly mailboxLimiter: MailboxLimiter
  readonly probes = new ProbeTable()
  readonly refusals: RefusedEndpoints
  readonly heartbeatLists = new IndirectHeartbeatLists()
  readonly roundTrips = new RoundTripTimes()
  readonly discoveryProgress = new DiscoveryProgress()
  readonly evictionCandidates = new EvictionCandidates()
  readonly quietPeers: QuietPeerQueue
  readonly syncs = new Set<SyncListener>()
  readonly effects = new Queue<Effect>()
  readonly counters = new Map<string, number>()
  /** Sessions that end after the current input. */
  readonly endings = new Map<PeerRecord, Ending>()
  /** Peers that enter after the current input. */
  readonly entering = new Set<PeerRecord>()
  /** Present peers that dials do not find. Each `enter` checks them, and removes the others. */
  readonly missing = new Set<PeerRecord>()
  /** The peer whose whisper or shout for the program was the last input. */
  lastSender: PeerRecord | undefined = undefined
  /** When to check all peers next. */
  sweepAt = NEVER
  /** The endpoint of this node; undefined while it is stopped. */
  endpoint: string | undefined
  ownEndpoints: readonly OwnEndpoint[] = []
  /** The hosts in these endpoints. */
  #ownHosts = new Set<string | undefined>()
  headers: Headers
  /** How many peers are present. */
  presentCount = 0
  /** Whether any peer has entered since the last stop. */
  hasMetPeer = false
  /** How many peers were found as seeds. */
  seedCount = 0

  constructor(options: HarmonyOptions) {
    const { uuid, limits, overflow } = options
    this.options = options
    this.headers = options.headers
    this.pendingConnections = new PendingConnections(limits.arrivalsMax, handshakeMs(options))
    this.dials = new DialScheduler(this.clock, { uuid, dialsMax: limits.dialsMax }, this)
    this.quietPeers = new QuietPeerQueue(this)
    this.connections = new ConnectionTable(this)
    this.groups = new Groups(limits)
    this.mailboxLimiter = new MailboxLimiter(limits, overflow)
    this.refusals = new RefusedEndpoints(limits.peersMax)
  }

  /** The time of the current input. */
  get now(): number {
    return this.clock.now
  }

  /** The time that an input would have now. */
  peek(callerNow: number): number {
    return this.clock.peek(callerNow, this.sweepAt)
  }

  /**
   * How many nodes may be dialling and pinging at the same time as this one. Seeds do not count,
   * because they do not know this node.
   */
  get crowdCount(): number {
    return this.peers.size - this.seedCount
  }

  /** Whether many nodes meet on a slow network, where each packet counts (harmony.md 7.14). */
  get isCrowded(): boolean {
    return this.crowdCount > FEW_PEERS && this.roundTrips.isSlow
  }

  /** The node has started or moved. */
  handleEndpoints(endpoint: string, ownEndpoints: readonly OwnEndpoint[]): void {
    this.endpoint = endpoint
    this.ownEndpoints = ownEndpoints
    const endpoints = [endpoint, ...ownEndpoints.map((own) => own.endpoint)]
    this.#ownHosts = new Set(endpoints.map((own) => parseEndpoint(own)?.host))
  }

  /**
   * Whether a peer is on another machine. This matters because a firewall does not block
   * connections within its own machine.
   */
  isRemote({ addressBook: { reportedBy } }: PeerRecord): boolean {
    return !this.#ownHosts.has(reportedBy) && !isLoopback(reportedBy)
  }

  /**
   * Schedules the end of a peer's session. If one input ends it several times, the first reason
   * wins.
   */
  end(peer: PeerRecord, ending: Ending): void {
    if (!this.endings.has(peer)) this.endings.set(peer, ending)
  }

  /**
   * Applies an event to a session.
   * @returns whether the caller has to emit `exit`. An `enter` is emitted later, through
   *   `entering`.
   */
  change(peer: PeerRecord, event: SessionEvent): boolean {
    const emit = peer.change(event)
    if (emit === 'enter') this.entering.add(peer)
    return emit === 'exit' && !this.entering.delete(peer)
  }

  /** The earliest deadline of all parts. */
  get wakeAt(): number {
    const { sweepAt, confirmations, dials, probes, quietPeers } = this
    const askAt = Math.min(
      confirmations.pollTimeout(),
      Math.max(quietPeers.pollTimeout(), this.now),
    )
    return Math.min(sweepAt, askAt, dials.pollTimeout(), probes.pollTimeout())
  }

  count(reason: string): void {
    this.counters.set(reason, (this.counters.get(reason) ?? 0) + 1)
  }

  trace(trace: Trace): void {
    this.effects.push({ type: 'trace', trace })
  }

  /**
   * Forgets everything except the groups of this node, and the nodes that may still have its HELLO.
   */
  clear(): void {
    for (const part of [
      this.evictionCandidates,
      this.pendingConnections,
      this.confirmations,
      this.dials,
    ]) {
      part.clear()
    }
    this.hasMetPeer = false
    this.peers.clear()
    this.endings.clear()
    this.missing.clear()
    this.entering.clear()
    this.stalledSessions.clear()
    this.probes.clear()
    this.refusals.clear()
    this.heartbeatLists.clear()
    this.discoveryProgress.clear()
    this.quietPeers.clear()
    this.seedCount = 0
    this.roundTrips.clear()
    this.sweepAt = NEVER
  }
}
