// Checks what nodes report about their peers: the order of events, that a fault explains each exit,
// how soon peers enter, and that all nodes agree after the calm. (I2, I3, I6, I8 to I11, I17) The
// rules of harmony.md have their own tests in test/protocol.

import type { Uuid } from '../../protocol/base/bytes.ts'
import { channelOfGroup } from '../../protocol/channels/channels.ts'
import type { Peer } from '../../protocol/peers/peer/peer-record.ts'
import { INCARNATION_HEADER } from '../../protocol/zre/zre.ts'
import type { LyreEvent } from '../../src/node/events/events.ts'
import {
  type CheckedNode,
  type CheckedNodes,
  EXPIRED_MS,
  type KnownPeer,
  NOTICED_MS,
} from './checked-nodes.ts'
import { orderBrokenBy } from './event-order.ts'
import type { Report } from './findings.ts'
import type { DisturbanceKind, RecentFaults } from './recent-faults.ts'

/**
 * How long a fault can have effects: a node waits this long for a lost peer, and then the peer may
 * wait as long for the node.
 */
const AFTERMATH_MS = 2 * EXPIRED_MS
/**
 * If data travels longer than this, answers to pings arrive late, and healthy peers may briefly
 * look silent.
 */
const LATE_ANSWER_MS = 1_000
/**
 * Extra time allowed for a peer to enter, per node beyond 30, because dials queue up in a large
 * network.
 */
const DIAL_MS = 20

/** Properties of a run that change what is allowed. */
export interface Conditions {
  /** The longest time that data usually takes from one node to another. */
  readonly travelMs: number
  /** Whether beacons may be lost or late. */
  readonly losesBeacons: boolean
  /** Whether connections are so slow that messages may take any time. */
  readonly isSlow: boolean
  /** Whether queues are so short that peers may exceed them. */
  readonly hasShortQueues: boolean
  /** Whether some programs never read their stream of events. */
  readonly hasIdleReaders: boolean
  readonly nodeCount: number
}

/** What the checks of messages know about a pair of nodes. */
interface Traffic {
  isCrawling(sender: CheckedNode, receiver: CheckedNode): boolean
}

/**
 * The warnings that a node may emit while it has peers. Any other warning is valid only for a node
 * without peers.
 */
const WARNINGS_WITH_PEERS: readonly string[] = ['outsider', 'contact-stuck']

type EventAboutPeer = Exclude<LyreEvent, { readonly type: 'stop' | 'warning' }>

/** Checks the events of all nodes. */
export class SessionChecks {
  readonly #clock: { readonly now: number }
  readonly #nodes: CheckedNodes
  readonly #recentFaults: RecentFaults
  readonly #messages: Traffic
  readonly #conditions: Conditions
  readonly #report: Report

  constructor(
    run: {
      readonly clock: { readonly now: number }
      readonly nodes: CheckedNodes
      readonly recentFaults: RecentFaults
      readonly messages: Traffic
    },
    conditions: Conditions,
    report: Report,
  ) {
    this.#clock = run.clock
    this.#nodes = run.nodes
    this.#recentFaults = run.recentFaults
    this.#messages = run.messages
    this.#conditions = conditions
    this.#report = report
  }

  /** Checks an event before the node's sessions change. */
  event(node: CheckedNode, event: LyreEvent): void {
    const { size } = node.sessions
    if (event.type === 'warning' || event.type === 'stop') {
      const fitsPeers = event.type === 'warning' && WARNINGS_WITH_PEERS.includes(event.code)
      if (size === 0 || fitsPeers) return
      const expected = event.type === 'stop' ? 'an exit of each peer before stop' : 'no peers'
      this.#report('I3', { node, expected, seen: `${event.type} with ${size} peers` })
      return
    }
    const session = node.sessions.get(event.peer.uuid)
    const peer = this.#nodes.withUuid(event.peer.uuid)
    const broken = ruleBrokenBy(node, event, session)
    if (broken !== undefined) this.#report('I3', { node, peer, expected: broken, seen: event.type })
    if (peer === undefined) return
    if (event.type === 'enter') this.#checkEnter(node, peer)
    if (session === undefined || session.isForged) return
    if (event.type === 'exit') this.#checkExit({ node, peer, session }, event)
    if (event.type === 'evasive' || event.type === 'silent') this.#checkQuiet(node, peer, event)
  }

  /**
   * Whether an entering peer is a hostile program that uses another node's uuid. Where no forgery
   * is possible, a wrong name or wrong headers are reported as a finding.
   */
  isForged(node: CheckedNode, { uuid, name, headers }: Peer): boolean {
    const peer = this.#nodes.withUuid(uuid)
    const lyre = peer?.simulated.lyre
    if (peer === undefined || lyre === undefined) return false
    // Accept a lower incarnation number, because the peer may have restarted since it sent this
    // HELLO.
    const { [INCARNATION_HEADER]: count } = lyre.headers
    const isEarlier = count !== undefined && Number(headers[INCARNATION_HEADER]) < Number(count)
    const claimed = isEarlier ? { ...headers, [INCARNATION_HEADER]: count } : headers
    if (name === lyre.name && isSame(claimed, lyre.headers)) return false
    if (this.#nodes.isExposed(node)) {
      this.#recentFaults.add('impostor', node.simulated, peer.simulated)
      return true
    }
    const expected = JSON.stringify([lyre.name, lyre.headers])
    this.#report('I2', { node, peer, expected, seen: JSON.stringify([name, headers]) })
    return false
  }

  #checkEnter(node: CheckedNode, peer: CheckedNode): void {
    const { losesBeacons, travelMs, nodeCount } = this.#conditions
    if (losesBeacons || this.#nodes.isHostile || peer.state !== 'started') return
    const startedAt = Math.max(node.startedAt, peer.startedAt)
    const limitMs = NOTICED_MS + 3 * travelMs + DIAL_MS * Math.max(0, nodeCount - 30)
    const tookMs = this.#clock.now - startedAt
    if (tookMs <= limitMs) return
    if (this.#isDisturbed(node, peer, startedAt - AFTERMATH_MS, 'start')) return
    const seen = `${Math.round(tookMs)} ms`
    this.#report('I11', { node, peer, expected: `enter within ${Math.round(limitMs)} ms`, seen })
  }

  #checkQuiet(node: CheckedNode, peer: CheckedNode, { type }: EventAboutPeer): void {
    const { isSlow, travelMs } = this.#conditions
    // Over a slow network, answers to pings may arrive too late.
    if (isSlow || travelMs > LATE_ANSWER_MS || this.#explains(node, peer)) return
    this.#report('I10', { node, peer, expected: 'a fault before it', seen: type })
  }

  #checkExit(
    { node, peer, session }: { node: CheckedNode; peer: CheckedNode; session: KnownPeer },
    { cause, lost }: Extract<LyreEvent, { type: 'exit' }>,
  ): void {
    const seen = `exit with cause ${cause}, lost ${lost}`
    if (cause === 'stop' || node.state === 'stopping') {
      if (cause === 'stop' && node.state === 'stopping') return
      this.#report('I9', { node, peer, expected: 'cause stop during stop() only', seen })
      return
    }

    if (cause === 'limit' && this.#conditions.hasShortQueues) {
      this.#recentFaults.add('overflow', node.simulated, peer.simulated)
    }
    const isBreach = cause === 'sequence' || cause === 'refused'
    if (isBreach || !this.#explainsExit(node, peer)) {
      this.#report('I9', { node, peer, expected: 'a fault that explains the exit', seen })
    }
    if (peer.state === 'crashed') this.#checkLateness(node, peer, session)

    const hasStopped = peer.state === 'stopping' || peer.state === 'stopped'
    if (!hasStopped || session.at > peer.stoppingAt - NOTICED_MS) return
    const isLate = this.#clock.now > peer.endedAt + NOTICED_MS + 3 * this.#conditions.travelMs
    if (cause === 'goodbye' && (peer.state === 'stopping' || !isLate)) return
    if (this.#isDisturbed(node, peer, peer.stoppingAt - AFTERMATH_MS, 'start', 'stop')) return
    // The goodbye waits behind earlier messages, and is dropped with them when `lingerMs` is over.
    if (this.#messages.isCrawling(peer, node)) return
    this.#report('I17', { node, peer, expected: 'cause goodbye, soon after stop()', seen })
  }

  /** Checks that a crashed peer expires in time, if nothing else is wrong. */
  #checkLateness(node: CheckedNode, peer: CheckedNode, { at }: KnownPeer): void {
    const tookMs = this.#clock.now - Math.max(peer.endedAt, at)
    const limitMs = EXPIRED_MS + NOTICED_MS
    if (tookMs <= limitMs) return
    if (this.#isDisturbed(node, peer, peer.endedAt, 'crash')) return
    const seen = `${Math.round(tookMs)} ms`
    this.#report('I10', { node, peer, expected: `an exit within ${limitMs} ms of a crash`, seen })
  }

  /**
   * Whether a fault explains that one node lost the other. Any recent fault does. To be stricter,
   * exclude kinds of faults here.
   */
  #explains(node: CheckedNode, peer: CheckedNode): boolean {
    return this.#isDisturbed(node, peer, this.#clock.now - AFTERMATH_MS)
  }

  /**
   * Whether a recent fault explains an exit. Broken connections and short interruptions do not,
   * because the session resumes. Nor does an address change unless beacons are lost, because nodes
   * find each other again by their beacons.
   */
  #explainsExit(node: CheckedNode, peer: CheckedNode): boolean {
    const since = this.#clock.now - AFTERMATH_MS
    const harmless: DisturbanceKind[] = [
      'reset',
      'loss',
      'stall',
      'partition',
      'unplugged',
      'pause',
    ]
    if (!this.#conditions.losesBeacons) harmless.push('move')
    return this.#isDisturbed(node, peer, since, ...harmless)
  }

  #isDisturbed(
    node: CheckedNode,
    peer: CheckedNode,
    since: number,
    ...except: readonly DisturbanceKind[]
  ): boolean {
    return this.#recentFaults.has([node.simulated, peer.simulated], since, ...except)
  }

  // After the calm.

  /** Checks that all nodes see each other, with all groups. */
  checkCalm(): void {
    const awake = [...this.#nodes].filter(({ isAwake }) => isAwake)
    for (const node of awake) {
      for (const peer of awake) {
        if (peer !== node && peer.network === node.network) this.#checkView(node, peer)
      }
      for (const session of node.sessions.values()) {
        const peer = this.#nodes.withUuid(session.uuid)
        if (peer === undefined || peer.isAwake || this.#nodes.isYetToExpire(session)) continue
        this.#report('I8', {
          node,
          peer,
          expected: 'an exit',
          seen: `none, and it is ${peer.state}`,
        })
      }
      this.#checkAnswers(node)
    }
  }

  #checkView(node: CheckedNode, peer: CheckedNode): void {
    const session = node.sessions.get(peer.uuid)
    if (session === undefined) {
      this.#report('I8', { node, peer, expected: 'it sees the peer', seen: 'it does not' })
      return
    }
    const { groups } = session
    if (groups.size === peer.groups.size && [...groups].every((group) => peer.groups.has(group))) {
      return
    }
    const expected = `groups ${sorted(peer.groups.keys())}`
    this.#report('I6', { node, peer, expected, seen: `groups ${sorted(groups)}` })
  }

  /** Checks that the methods of a node agree with its events. */
  #checkAnswers(node: CheckedNode): void {
    const { lyre } = node.simulated
    if (lyre === undefined) return
    const members = new Map<string, Uuid[]>()
    for (const { uuid, groups } of node.sessions.values()) {
      for (const group of groups) members.set(group, [...(members.get(group) ?? []), uuid])
    }
    const compare = (what: string, wanted: Iterable<string>, answered: Iterable<string>) => {
      const expected = sorted(wanted)
      const seen = sorted(answered)
      if (expected !== seen) this.#report('I6', { node, expected: `${what} ${expected}`, seen })
    }
    const uuidsOf = (peers: readonly Peer[]) => peers.map(({ uuid }) => uuid)
    compare('peers()', node.sessions.keys(), uuidsOf(lyre.peers()))
    const shown = [...members.keys()].filter((group) => channelOfGroup(group) === undefined)
    compare('peerGroups()', shown, lyre.peerGroups())
    for (const [group, uuids] of members) {
      compare(`peersInGroup(${group})`, uuids, uuidsOf(lyre.peersInGroup(group)))
    }
  }
}

/** The rule about the order of events that an event breaks, or undefined. */
function ruleBrokenBy(
  node: CheckedNode,
  event: EventAboutPeer,
  session: KnownPeer | undefined,
): string | undefined {
  if (event.type === 'enter' && event.peer.uuid === node.uuid) {
    return 'no event of a node about itself'
  }
  const broken = orderBrokenBy(event, session?.groups)
  if (broken !== undefined || session === undefined) return broken
  switch (event.type) {
    case 'shout':
      return node.groups.has(event.group) ? undefined : 'shouts only to groups of the node'
    case 'silent':
      return session.wasEvasive ? undefined : 'evasive before silent'
    default:
      return undefined
  }
}

function isSame(one: Readonly<Record<string, string>>, other: typeof one): boolean {
  const keys = Object.keys(one)
  return keys.length === Object.keys(other).length && keys.every((key) => one[key] === other[key])
}

function sorted(texts: Iterable<string>): string {
  return [...texts].sort().join(' ')
}
