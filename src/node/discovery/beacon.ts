// Discovery by UDP beacons: sends a beacon at each interval, and receives those of other nodes.
// harmony.ts decides what to believe.
// Spec: beacon.md.

import { formatNetwork, isLinkLocal, isLoopback } from '../../../protocol/base/addresses.ts'
import type { Uuid } from '../../../protocol/base/bytes.ts'
import { formatEndpoint } from '../../../protocol/base/endpoints.ts'
import { WireError } from '../../../protocol/base/errors.ts'
import { EARLY_SHARE } from '../../../protocol/base/time.ts'
import {
  BEACON_MULTICAST,
  type Beacon,
  decodeBeacon,
  encodeBeacon,
  isBeaconOf,
} from '../../../protocol/discovery/beacon.ts'
import type {
  BeaconCounts,
  BeaconKind,
  HeardBeacon,
} from '../../../protocol/discovery/beacon-kinds.ts'
import { BeaconReplies, type BeaconSource } from '../../../protocol/discovery/beacon-replies.ts'
import { isScanPort } from '../../../protocol/discovery/scan-ranges.ts'
import { PortSharers } from '../../../protocol/discovery/shared-beacon-port.ts'
import { networkOf, onNetwork } from '../../../protocol/discovery/subnets.ts'
import type { Harmony } from '../../../protocol/peers/harmony.ts'
import { NetworkError } from '../../errors.ts'
import type {
  Address,
  DatagramHandlers,
  DatagramSocket,
  Host,
  NetworkInterface,
} from '../../host/host.ts'
import type { ChosenInterface, Place, Whereabouts } from '../lifecycle/node-addresses.ts'
import type { Membership, OutsiderKind } from '../security/membership.ts'
import type { BeaconDiagnostics, SendFailure } from './beacon-diagnostics.ts'
import type { Discovery } from './discovery.ts'
import { failureCodeOf } from './failure-codes.ts'
import { isSame } from './interfaces.ts'

/** The settings of the beacons. */
export interface BeaconOptions {
  readonly uuid: Uuid
  /** The UDP port. Nodes with another port are another network. */
  readonly port: number
  readonly intervalMs: number
  readonly membership: Membership
}

/** The callbacks for beacons of other nodes. Any program on the network can forge a beacon. */
export interface BeaconHandlers {
  /** A node announced its inbox at this endpoint. */
  alive(uuid: Uuid, endpoint: string): void
  /** A node leaves. */
  goodbye(uuid: Uuid): void
  /** heardAddresses() has a new address. */
  heardElsewhere?(): void
  /** A neighbour cannot talk with this node because of the network key. */
  outsider?(kind: OutsiderKind, address: string): void
  /** A beacon from this address is part of a scan. */
  scanned?(address: string): void
  /** Decides which beacons get a reply. */
  readonly reachability?: Harmony['reachability']
  /** Asks the node to reset its timer, because pollTimeout() may have moved earlier. */
  sooner?(): void
}

/** The result of decoding and classifying a datagram. */
interface Verdict {
  readonly kind: BeaconKind
  readonly uuid: Uuid | null
  readonly reason: string | null
  /** The port of the inbox. */
  readonly port: number
  /** The key in it. Undefined if its node does not encrypt. */
  readonly publicKey: Uint8Array | undefined
  /** The address of the sender. */
  readonly address: string
  /**
   * Whether the sender is another node at one of this node's own addresses, other than loopback.
   */
  readonly isSharer: boolean
  readonly endpoint: string
  /**
   * The interface on which the beacon arrived, if that interface is unused, or is used only because
   * a neighbour was heard there.
   */
  readonly elsewhere: NetworkInterface | undefined
  readonly counts: BeaconCounter
  /**
   * When this beacon last arrived, or -1. In whole milliseconds, because V8 stores small integers
   * without an allocation.
   */
  heardAt: number
  /** The estimated interval of the sender. */
  gapMs: number
}

/** The datagrams of one kind from one network, either from this machine or from others. */
interface BeaconCounter {
  readonly kind: BeaconKind
  readonly isLocal: boolean
  count: number
  verdict: Verdict | undefined
  port: number
  at: number
}

/** Sends beacons on one interface. */
interface BeaconSender extends Place {
  readonly socket: DatagramSocket
  /** Only for IPv6. All IPv4 interfaces share one listener. */
  readonly listener: DatagramSocket | undefined
  readonly beacon: Uint8Array
}

const NOTHING_HEARD: BeaconDiagnostics['heard'] = {
  alive: 0,
  goodbye: 0,
  own: 0,
  impostor: 0,
  secure: 0,
  foreign: 0,
  otherVersion: 0,
  noise: 0,
}
/**
 * If more beacons than this are missing in a row, the sender was away, and they do not count as
 * lost.
 */
const GAPS_MAX = 10
/** Beacons of further networks are counted together. */
const NETWORKS_MAX = 32
/**
 * How long an interface stays in use after the last beacon of a neighbour that the node receives
 * only there.
 */
const HEARD_MS = 30_000
/**
 * An interface on which a neighbour was heard also stays in use for at least this many beacon
 * intervals.
 */
const MISSED_MAX = 5
/** The shortest time between two answers, because many neighbours can appear at once. */
const ANSWER_INTERVAL_MS = 100
/**
 * Reopen the sockets after this many of our own beacons fail to loop back. The second limit applies
 * after a reopening.
 */
const ECHOES_MISSED_MAX = 3
const ECHOES_MISSED_AGAIN_MAX = 60
/** The size of the cache of decoded beacons. */
const VERDICTS_MAX = 4_096

/** Sends and receives the beacons of one node. */
export class BeaconDiscovery implements Discovery {
  readonly #host: Host
  readonly #options: BeaconOptions
  readonly #handlers: BeaconHandlers
  /**
   * The last beacon of each neighbour, by keyOf(). Neighbours repeat the same beacon, and comparing
   * it takes a fifth of the time of decoding it.
   */
  readonly #verdicts = new Map<number, Verdict>()
  readonly #networks = new Map<string, BeaconCounter[]>()
  readonly #sharers = new PortSharers()
  readonly #replies = new BeaconReplies()
  #listener: { readonly socket: DatagramSocket; readonly multicast: string | null } | undefined
  #places: readonly Place[] = []
  #unused: readonly NetworkInterface[] = []
  /** The addresses of heardAddresses(), with the time of the last beacon. */
  readonly #heardElsewhereAt = new Map<string, number>()
  #senders: readonly BeaconSender[] = []
  #beaconAt = Number.POSITIVE_INFINITY
  #prunedAt = 0
  #answeredAt = Number.NEGATIVE_INFINITY
  #sentCount = 0
  #errorCount = 0
  #expectedCount = 0
  #arrivedCount = 0
  #lastError: string | null = null
  /** Failures to send, by the address of this node. */
  readonly #failures = new Map<string, Omit<SendFailure, 'msAgo'> & { readonly at: number }>()
  /**
   * For each own address, how many more of our beacons may fail to loop back. If an interface is
   * recreated with the same address, the sockets stop receiving without an error.
   */
  readonly #echoCredits = new Map<string, number>()
  /** The last error when opening a sender. */
  #failure: NetworkError | undefined

  constructor(host: Host, options: BeaconOptions, handlers: BeaconHandlers) {
    this.#host = host
    this.#options = options
    this.#handlers = handlers
  }

  /**
   * Sends a beacon at once, and uses only these places from now on.
   * @throws NetworkError if the port cannot be opened at the first call. If only sending fails at a
   *   place, diagnostics() reports that.
   */
  async start({ places, unused = [] }: Whereabouts): Promise<void> {
    const isFirst = this.#isNew
    this.#places = places.filter(({ chosen }) => chosen.quiet === undefined)
    for (const { chosen } of this.#places) this.#networkFor(networkOf(chosen))
    await this.overhear(unused)
    if (this.#missesEchoes) await this.renew()
    else await this.#openSenders(this.#senders)
    const isDeaf = this.#listener === undefined && this.#senders.length === 0
    if (isFirst && isDeaf && this.#failure !== undefined) throw this.#failure
  }

  /** Also listens on these interfaces, although the node does not use them. */
  async overhear(unused: readonly NetworkInterface[]): Promise<void> {
    this.#unused = unused.filter(({ family }) => family === 'IPv4')
    await this.#listenOnIpv4(this.#places.filter(isIpv4))
    // The same beacon may now come from a network that the node uses.
    this.#verdicts.clear()
  }

  get isPartial(): boolean {
    const isDeaf = this.#listener === undefined && this.#places.some(isIpv4)
    return isDeaf || this.#senders.length < this.#places.length || this.#missesEchoes
  }

  get #missesEchoes(): boolean {
    return this.#places.some(({ chosen }) => (this.#echoCredits.get(chosen.address) ?? 1) <= 0)
  }

  /** Opens new sockets, because the old ones may have lost their multicast groups. */
  async renew(): Promise<void> {
    if (this.#places.length === 0) return
    for (const address of this.#echoCredits.keys())
      this.#echoCredits.set(address, ECHOES_MISSED_AGAIN_MAX)
    if (this.#listener !== undefined) await this.#listen(this.#listener.multicast)
    await this.#openSenders([])
  }

  /**
   * Addresses of this machine that the node should use, because some neighbour's beacons arrive
   * only there. Neighbours that are also heard on another interface are ignored: otherwise, two
   * nodes that use an interface to reach a third would keep each other on it after the third is
   * gone.
   */
  heardAddresses(): readonly string[] {
    const heard = this.#heardElsewhereAt
    const since = this.#host.clock.now() - Math.max(HEARD_MS, MISSED_MAX * this.#options.intervalMs)
    for (const [address, at] of heard) if (at < since) heard.delete(address)
    return [...heard.keys()].sort()
  }

  /** Whether no beacon was sent yet. */
  get #isNew(): boolean {
    return this.#beaconAt === Number.POSITIVE_INFINITY
  }

  /** Opens, replaces or closes the one listener for IPv4. */
  async #listenOnIpv4(places: readonly Place[]): Promise<void> {
    const all = [...places.map(({ chosen }) => chosen), ...this.#unused]
    const multicast = all.every(({ broadcasts }) => broadcasts) ? null : BEACON_MULTICAST
    const before = this.#listener
    if (places.length > 0) {
      if (before?.multicast !== multicast) await this.#listen(multicast)
      return
    }
    this.#listener = undefined
    await before?.socket.close()
  }

  /** Opens a new listener. If that fails while the node runs, it keeps the old one. */
  async #listen(multicast: string | null): Promise<void> {
    const before = this.#listener
    const { port } = this.#options
    try {
      const socket = await this.#host.datagrams.open(
        { address: '0.0.0.0', port, shared: true, broadcast: false, multicast },
        this.#listenerHandlers(undefined),
      )
      this.#listener = { socket, multicast }
    } catch (error) {
      // Only an interface that the node does not use needs the multicast group, so listen without
      // it.
      if (multicast !== null && this.#places.every(({ chosen }) => chosen.broadcasts)) {
        await this.#listen(null)
        return
      }
      if (this.#isNew || !(error instanceof NetworkError)) throw error
      this.#fail(error)
      return
    }
    await before?.socket.close()
  }

  /** @param at the interface of the listener, if it has only one. */
  #listenerHandlers(at: ChosenInterface | undefined): DatagramHandlers {
    return {
      receive: (bytes, from) => this.receive(bytes, from, at),
      fail: (error) => this.#fail(error),
    }
  }

  /**
   * Opens a sender at each place and sends a beacon.
   * @param reusable existing senders that may stay open.
   */
  async #openSenders(reusable: readonly BeaconSender[]): Promise<void> {
    const opened = await Promise.all(this.#places.map((place) => this.#openSender(place, reusable)))
    const old = this.#senders.filter((sender) => !opened.includes(sender))
    this.#senders = opened.filter((sender) => sender !== undefined)
    const addresses = this.#places.map(({ chosen }) => chosen.address)
    for (const byAddress of [this.#failures, this.#echoCredits]) {
      for (const address of byAddress.keys()) {
        if (!addresses.includes(address)) byAddress.delete(address)
      }
    }
    this.#send()
    await Promise.all(old.flatMap(({ socket, listener }) => [socket.close(), listener?.close()]))
  }

  async stop(): Promise<void> {
    this.#beaconAt = Number.POSITIVE_INFINITY
    const beacon = this.encode(0)
    for (const sender of this.#senders) this.#transmit({ ...sender, beacon })
    const sockets = this.#senders.flatMap(({ socket, listener }) => [socket, listener])
    sockets.push(this.#listener?.socket)
    this.#senders = []
    this.#places = []
    this.#listener = undefined
    await Promise.all(sockets.map((socket) => socket?.close()))
  }

  async #openSender(
    { chosen, inboxPort }: Place,
    reusable: readonly BeaconSender[],
  ): Promise<BeaconSender | undefined> {
    const isForThis = (sender: BeaconSender) =>
      isSame(sender.chosen, chosen) && sender.inboxPort === inboxPort
    const same = reusable.find(isForThis)
    if (same !== undefined) return same

    const { address, family, broadcasts, beaconsTo } = chosen
    const { datagrams } = this.#host
    const broadcast = family === 'IPv4' && broadcasts
    const multicast = broadcast ? null : beaconsTo
    const { port } = this.#options

    let listener: DatagramSocket | undefined
    try {
      if (family === 'IPv6') {
        const options = { address: '::', port, shared: true, broadcast: false, multicast }
        listener = await datagrams.open(options, this.#listenerHandlers(chosen))
      }

      // The listener is bound to all addresses, so sending from this one needs a socket of its own.
      const socket = await datagrams.open(
        { address, port: 0, shared: false, broadcast, multicast },
        {
          receive: (bytes, from) => this.#receiveReply(bytes, from, chosen),
          fail: (error) => this.#fail(error, chosen),
        },
      )
      const beacon = this.encode(inboxPort)
      return { socket, listener, chosen, inboxPort, beacon }
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      await listener?.close()
      this.#failure = error
      this.#fail(error, chosen)
      // An old sender may still work.
      return this.#senders.find(isForThis)
    }
  }

  handleTimeout(now: number): void {
    if (now >= this.#beaconAt) this.#send()
    if (now - this.#prunedAt >= HEARD_MS) this.#forgetSilent(now)
    for (const source of this.#replies.takeDue(now)) this.#reply(source, now)
  }

  pollTimeout(): number {
    return Math.min(this.#beaconAt, this.#replies.pollTimeout())
  }

  handleEnter(uuid: Uuid): void {
    this.#replies.handleEnter(uuid)
  }

  diagnostics(): BeaconDiagnostics {
    const now = this.#host.clock.now()
    const networks: Record<string, BeaconCounts> = {}
    for (const [network, counters] of this.#networks) networks[network] = countsOf(counters)
    const counters = [...this.#networks.values()].flat()
    const failures = [...this.#failures.values()].map(({ at, ...failure }) => {
      return { ...failure, msAgo: Math.round(now - at) }
    })

    return {
      port: this.#options.port,
      intervalMs: this.#options.intervalMs,
      to: this.#senders.map(({ chosen }) => chosen.beaconsTo),
      sent: this.#sentCount,
      sendErrors: this.#errorCount,
      lastError: this.#lastError,
      failures,
      expected: this.#expectedCount,
      arrived: this.#arrivedCount,
      ...this.#summarize(counters, now),
      remote: this.#summarize(
        counters.filter(({ isLocal }) => !isLocal),
        now,
      ),
      networks,
    }
  }

  #summarize(
    counters: readonly BeaconCounter[],
    now: number,
  ): Pick<BeaconDiagnostics, 'heard' | 'last'> {
    const last: Partial<Record<BeaconKind, HeardBeacon>> = {}
    for (const { kind, verdict, port, at } of counters.toSorted(
      (one, other) => one.at - other.at,
    )) {
      if (verdict === undefined) continue
      const { address, uuid, reason } = verdict
      const found = kind === 'elsewhere' ? this.#unusedFor(address) : undefined
      const by = found === undefined ? {} : { interface: found.name }
      last[kind] = { address, port, uuid, reason, msAgo: Math.round(now - at), ...by }
    }
    return { heard: { ...NOTHING_HEARD, ...countsOf(counters) }, last }
  }

  /** The beacon of this node for an inbox at this port. */
  encode(port: number): Uint8Array {
    const { uuid, membership } = this.#options
    return encodeBeacon({ uuid, port, publicKey: membership.publicKeyBytes })
  }

  #send(): void {
    for (const sender of this.#senders) this.#transmit(sender)
    // A random part of the interval is left out, so that nodes that started together do not always
    // send together.
    const jitter = ((this.#host.random(1)[0] ?? 0) / 0xff) * EARLY_SHARE
    this.#beaconAt = this.#host.clock.now() + this.#options.intervalMs * (1 - jitter)
  }

  #transmit({ socket, beacon, chosen }: BeaconSender): void {
    this.#sentCount++
    const credit = this.#echoCredits.get(chosen.address)
    if (credit !== undefined) this.#echoCredits.set(chosen.address, credit - 1)
    socket.send(beacon, { address: chosen.beaconsTo, port: this.#options.port })
  }

  /**
   * Reads a datagram.
   * @param at the interface on which it arrived, if that is known.
   */
  receive(bytes: Uint8Array, from: Address, at?: ChosenInterface): void {
    const { address, port } = from
    const verdict = this.#findCached(bytes, address) ?? this.#classify(bytes, address, at)
    this.#count(verdict, port)
    const { kind, uuid, counts } = verdict
    if (uuid === null) return
    if (verdict.isSharer) this.#sharers.handleBeacon(uuid, verdict, counts.at)
    else if (isScanPort(port, this.#options.port)) this.#handleScan(from, counts.at)
    if (verdict.elsewhere !== undefined) this.#handleElsewhere(uuid, verdict.elsewhere)
    if (kind === 'alive') {
      this.#estimateLoss(verdict, counts.at)
      this.#handlers.alive(uuid, verdict.endpoint)
      if (!counts.isLocal && this.#handlers.reachability?.(uuid) !== 'connected') {
        this.#scheduleReply({ uuid, address, port }, counts.at)
      }
    } else if (kind === 'own') this.#echoCredits.set(address, ECHOES_MISSED_MAX + 1)
    else if (kind === 'goodbye') this.#handlers.goodbye(uuid)
    else if (kind === 'open') this.#handlers.outsider?.('open', address)
    else if (kind === 'secure') {
      const { isSealed } = this.#options.membership
      this.#handlers.outsider?.(isSealed ? 'other-key' : 'sealed', address)
    }
  }

  /** Schedules a reply to a beacon, if beacon.md 3.1 allows one. */
  #scheduleReply(source: BeaconSource, now: number): void {
    const chosen = this.#senderFor(source.address)?.chosen
    if (chosen === undefined || source.address === chosen.beaconsTo) return
    if (source.port === 0 || source.port === this.#options.port) return
    this.#replies.handleBeacon(source, now)
    this.#handlers.sooner?.()
  }

  #reply({ uuid, address, port }: BeaconSource, now: number): void {
    const sender = this.#senderFor(address)
    if (sender === undefined || this.#handlers.reachability?.(uuid) !== 'unreached') return

    // A strict firewall expects the port to which the beacon went. But the system chooses the
    // source address for the listener, and might choose one at which this node has no inbox.
    const canUseListener = isIpv4(sender) && this.#unusedFor(address) === undefined
    const { socket } = canUseListener ? (this.#listener ?? sender) : sender
    socket.send(sender.beacon, { address, port })
    this.#replies.handleSent(uuid, now)
  }

  /** Reads a datagram at the socket of a sender. Unlike a broadcast, it may come from anywhere. */
  #receiveReply(bytes: Uint8Array, { address, port }: Address, at: ChosenInterface): void {
    if (!onNetwork(address, at)) return
    const verdict = this.#findCached(bytes, address) ?? this.#classify(bytes, address, at)
    if (verdict.kind !== 'alive' || verdict.uuid === null) return
    this.#count(verdict, port)
    this.#handlers.alive(verdict.uuid, verdict.endpoint)
  }

  /**
   * Answers a scan on behalf of the other nodes on this machine, which have not received its
   * datagram (scan.md 3.2).
   */
  #handleScan(from: Address, now: number): void {
    const chosen = this.#senderFor(from.address)?.chosen
    if (chosen?.family !== 'IPv4') return
    this.#handlers.scanned?.(from.address)
    // A firewall lets the answer in only if it comes from the port to which the scan went.
    for (const beacon of this.#sharers.answer(chosen.address, now)) {
      this.#listener?.socket.send(beacon, from)
    }
  }

  /**
   * Adds the interface on which a neighbour's beacon arrived to heardAddresses(), unless the
   * neighbour is also heard on a regular one.
   */
  #handleElsewhere(uuid: Uuid, { address }: NetworkInterface): void {
    const now = this.#host.clock.now()
    const since = Math.max(0, (now & 0x7fffffff) - HEARD_MS)
    const isHeardHere = (verdict: Verdict) =>
      verdict.uuid === uuid && verdict.elsewhere === undefined && verdict.heardAt >= since
    for (const verdict of this.#verdicts.values()) if (isHeardHere(verdict)) return
    const isNew = !this.heardAddresses().includes(address)
    this.#heardElsewhereAt.set(address, now)
    if (isNew) this.#handlers.heardElsewhere?.()
  }

  /**
   * Counts how many beacons of a neighbour should have arrived since its last one. Beacons do not
   * contain their interval, so it is estimated. The estimate starts with our own interval, and
   * approaches a low percentile of the gaps between beacons. A single lost beacon hardly changes
   * it. If delayed beacons arrive together, they count as those that were missing before.
   */
  #estimateLoss(verdict: Verdict, now: number): void {
    // 31 bits of milliseconds are 24 days, which is enough.
    const at = now & 0x7fffffff
    const { heardAt, gapMs } = verdict
    const ms = at - heardAt
    verdict.heardAt = at
    if (heardAt < 0 || ms < 0) return
    if (ms >= gapMs) verdict.gapMs = gapMs + 1 + (gapMs >> 8)
    else verdict.gapMs = Math.max(1, gapMs - 1 - (ms < gapMs >> 2 ? 0 : gapMs >> 5))
    if (ms > GAPS_MAX * gapMs) return
    this.#expectedCount += Math.round(ms / gapMs)
    this.#arrivedCount++
  }

  /** Finds the cached result for the same bytes from the same address. */
  #findCached(bytes: Uint8Array, address: string): Verdict | undefined {
    const verdict = this.#verdicts.get(keyOf(bytes, address))
    if (verdict === undefined || verdict.address !== address || verdict.uuid === null) {
      return undefined
    }
    const { uuid, port, publicKey } = verdict
    // Check the key again, because a former network key may have expired since the verdict was
    // cached.
    if (publicKey !== undefined && !this.#options.membership.accepts(publicKey)) return undefined
    return isBeaconOf(bytes, { uuid, port, publicKey }) ? verdict : undefined
  }

  #classify(bytes: Uint8Array, address: string, at: ChosenInterface | undefined): Verdict {
    const heardAt = -1
    const { intervalMs: gapMs } = this.#options

    let beacon: Beacon
    try {
      beacon = decodeBeacon(bytes)
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      const kind = error.rule === 'beacon.md 2.1' ? 'noise' : 'otherVersion'
      const reason = error.message
      const counts = this.#counterOf(address, kind)
      const none = {
        uuid: null,
        port: 0,
        publicKey: undefined,
        isSharer: false,
        endpoint: '',
        elsewhere: undefined,
      }
      return { ...none, kind, reason, address, counts, heardAt, gapMs }
    }

    const { uuid, port } = beacon
    // Copy the key, so that it does not keep the larger buffer of the datagram alive.
    const publicKey = beacon.version === 3 ? beacon.publicKey.slice() : undefined
    const { membership } = this.#options
    const isOurs = membership.accepts(publicKey)

    const chosen = at ?? this.#senderFor(address)?.chosen
    const unused = chosen === undefined ? this.#unusedFor(address) : undefined
    const isNeighbour = isOurs && port > 0 && uuid !== this.#options.uuid
    const isElsewhere = isNeighbour && (chosen === undefined || chosen.heard === true)
    const elsewhere = isElsewhere ? (chosen ?? unused) : undefined
    const isSharer = chosen?.address === address && !chosen.loopback && uuid !== this.#options.uuid

    const as = (kind: BeaconKind, reason: string | null = null): Verdict => {
      const endpoint = kind === 'alive' ? formatEndpoint(address, port) : ''
      const counts = this.#counterOf(address, kind)
      const place = { port, publicKey, address, isSharer, endpoint, elsewhere }
      return { kind, uuid, reason, ...place, counts, heardAt, gapMs }
    }

    if (uuid === this.#options.uuid) {
      const used = this.#senders.map(({ chosen }) => chosen)
      const ours = [...used, ...this.#unused].map((one) => one.address)
      if (ours.includes(address)) return this.#remember(bytes, as('own'))
      return as('impostor', `it has our uuid, but our address is ${ours.join(', ')}`)
    }

    // `chosen` is always set for IPv6, because each IPv6 listener receives from one link only.
    if (unused !== undefined) return as('elsewhere', `we do not use ${unused.name}`)
    if (chosen === undefined) {
      const ours = this.#senders.map(({ chosen }) => networkOf(chosen)).join(', ')
      return as('foreign', `it is on another network: ours is ${ours}`)
    }

    if (!isOurs) {
      if (publicKey === undefined) return as('open', 'it does not encrypt, and this node does')
      return as(
        'secure',
        membership.isSealed
          ? 'it is in another sealed network'
          : 'it encrypts, and this node does not',
      )
    }

    if (port === 0) return as('goodbye')
    if (at !== undefined && isLinkLocal(address)) this.#answer(at)
    return this.#remember(bytes, as('alive'))
  }

  /**
   * Sends a beacon at once to a new neighbour with a link-local address. C Zyre can dial such an
   * address only if it learns it from a beacon before our HELLO arrives (beacon.md, Deviations).
   */
  #answer(at: ChosenInterface): void {
    const now = this.#host.clock.now()
    if (now - this.#answeredAt < ANSWER_INTERVAL_MS) return
    this.#answeredAt = now
    for (const sender of this.#senders) if (sender.chosen === at) this.#transmit(sender)
  }

  #remember(bytes: Uint8Array, verdict: Verdict): Verdict {
    if (verdict.port === 0) return verdict
    if (this.#verdicts.size >= VERDICTS_MAX) this.#verdicts.clear()
    this.#verdicts.set(keyOf(bytes, verdict.address), verdict)
    return verdict
  }

  /** Keeps the cache from growing with each visitor. A goodbye would not do, as it can be lost. */
  #forgetSilent(now: number): void {
    this.#prunedAt = now
    for (const [key, { heardAt, gapMs }] of this.#verdicts) {
      const silentMs = (now - heardAt) & 0x7fffffff
      if (silentMs > Math.max(HEARD_MS, GAPS_MAX * gapMs)) this.#verdicts.delete(key)
    }
  }

  /** Remembers a beacon for diagnostics(). This runs for each beacon, so it has to be cheap. */
  #count(verdict: Verdict, port: number): void {
    const { counts } = verdict
    counts.count++
    counts.verdict = verdict
    counts.port = port
    counts.at = this.#host.clock.now()
  }

  #counterOf(address: string, kind: BeaconKind): BeaconCounter {
    const network = this.#networkNameOf(address)
    const isKnown = this.#networks.has(network) || this.#networks.size < NETWORKS_MAX
    const counters = this.#networkFor(isKnown ? network : 'other')
    const isLocal = this.#isLocal(address)
    let counter = counters.find((one) => one.kind === kind && one.isLocal === isLocal)
    if (counter === undefined) {
      counter = { kind, isLocal, count: 0, verdict: undefined, port: 0, at: 0 }
      counters.push(counter)
    }
    return counter
  }

  /** Whether an address belongs to this machine. */
  #isLocal(address: string): boolean {
    const isAt = (own: NetworkInterface) => own.address === address
    return (
      isLoopback(address) ||
      this.#places.some(({ chosen }) => isAt(chosen)) ||
      this.#unused.some(isAt)
    )
  }

  #networkFor(name: string): BeaconCounter[] {
    const counters = this.#networks.get(name) ?? []
    this.#networks.set(name, counters)
    return counters
  }

  /** The sender on the network of an address. */
  #senderFor(address: string): BeaconSender | undefined {
    return this.#senders.find(({ chosen }) => onNetwork(address, chosen))
  }

  #unusedFor(address: string): NetworkInterface | undefined {
    return this.#unused.find((found) => onNetwork(address, found))
  }

  #networkNameOf(address: string): string {
    const found = this.#senderFor(address)?.chosen ?? this.#unusedFor(address)
    if (found !== undefined) return networkOf(found)
    return formatNetwork(address, address.includes(':') ? 64 : 24)
  }

  #fail(error: Error, chosen?: ChosenInterface): void {
    this.#errorCount++
    this.#lastError = error.message
    if (chosen === undefined) return
    const { name, address, beaconsTo: to } = chosen
    const count = (this.#failures.get(address)?.count ?? 0) + 1
    const at = this.#host.clock.now()
    const code = failureCodeOf(error)
    this.#failures.set(address, { name, address, to, count, error: error.message, code, at })
  }
}

function countsOf(counters: readonly BeaconCounter[]): BeaconCounts {
  const counts: Partial<Record<BeaconKind, number>> = {}
  for (const { kind, count } of counters) counts[kind] = (counts[kind] ?? 0) + count
  return counts
}

function isIpv4({ chosen }: Place): boolean {
  return chosen.family === 'IPv4'
}

/**
 * The cache key of a beacon: some bytes of its uuid, and a hash of the address, because a node can
 * send from several addresses. It has 30 bits, because V8 stores such small integers without an
 * allocation.
 */
function keyOf(bytes: Uint8Array, address: string): number {
  let key = 0
  for (let index = 4; index < 8; index++) key = ((key << 8) | (bytes[index] ?? 0)) & 0x3fffffff
  let hash = 0
  for (let index = 0; index < address.length; index++) {
    hash = (31 * hash + address.charCodeAt(index)) & 0x3fffffff
  }
  return key ^ hash
}
