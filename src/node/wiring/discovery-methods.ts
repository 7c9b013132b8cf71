// Creates the discovery methods that the settings ask for (beacons, scan, mDNS, gossip, seeds), and
// connects them to Harmony.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { parseEndpoint } from '../../../protocol/base/endpoints.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import type { Seed, SeedDiagnostics } from '../../../protocol/discovery/seeds.ts'
import { LISTEN_MS, SCAN_ROUND_MS } from '../../../protocol/peers/dialling/discovery-progress.ts'
import type { SeedOutcome } from '../../../protocol/peers/effects.ts'
import { handshakeMs } from '../../../protocol/peers/peer/liveness.ts'
import type { Source } from '../../../protocol/peers/peer/peer-record.ts'
import type { SyncContacts } from '../../../protocol/peers/sync/member-sync.ts'
import { createWarning } from '../../base/warn.ts'
import type { BeaconDiagnostics } from '../discovery/beacon-diagnostics.ts'
import { BeaconDiscovery } from '../discovery/beacon-discovery.ts'
import type { Discovery, DiscoveryHandlers } from '../discovery/discovery.ts'
import { type GossipDiagnostics, GossipDiscovery } from '../discovery/gossip-discovery.ts'
import { type MdnsDiagnostics, MdnsDiscovery } from '../discovery/mdns-discovery.ts'
import { type ScanDiagnostics, ScanDiscovery } from '../discovery/scan-discovery.ts'
import { SeedDiscovery } from '../discovery/seed-discovery.ts'
import type { NodeAddresses } from '../node-addresses.ts'
import type { AddressChange, NodePart, PartHandlers, PeerChange } from '../node-part.ts'
import type { OutsiderKind } from '../security/membership.ts'
import type { WarningEvent } from '../warnings/warning-event.ts'
import { Warnings } from '../warnings/warnings.ts'
import type { NodeContext } from './node-context.ts'

/** The callbacks of discovery. */
export interface DiscoveriesHandlers extends PartHandlers {
  /**
   * A neighbour's beacon arrived on an unused interface, whose address heardAddresses() now
   * includes.
   */
  readonly heardElsewhere: () => void
  /** A neighbour cannot talk with this node because of the network key. */
  readonly outsider: (kind: OutsiderKind, address: string) => void
  readonly warn: (warning: WarningEvent) => void
}

/** The diagnostics of each discovery method. */
export interface DiscoveriesDiagnostics {
  readonly beacon: BeaconDiagnostics | null
  readonly gossip: GossipDiagnostics | null
  readonly mdns: readonly MdnsDiagnostics[] | null
  readonly scan: readonly ScanDiagnostics[] | null
  readonly seeds: readonly SeedDiagnostics[]
}

/**
 * The rate limits of the warning `not-dialled`: once an hour per node, and at most WITHHELD_MAX a
 * minute.
 */
const WITHHELD_QUIET_MS = 3_600_000
const WITHHELD_MAX = 4

/** The discovery of one node. */
export class DiscoveryMethods implements NodePart<DiscoveriesDiagnostics> {
  readonly #node: NodeContext
  readonly #handlers: DiscoveriesHandlers
  readonly #warnings: Warnings
  // Each start creates these anew, so that their diagnostics count from that start.
  #beacon: BeaconDiscovery | undefined
  #scan: ScanDiscovery | undefined
  #mdns: MdnsDiscovery | undefined
  #gossip: GossipDiscovery | undefined
  #seeds: SeedDiscovery | undefined
  #used: readonly Discovery[] = []

  constructor(node: NodeContext, handlers: DiscoveriesHandlers) {
    this.#node = node
    this.#handlers = handlers
    this.#warnings = new Warnings(
      {
        clock: node.host.clock,
        emit: (_, warning) => {
          handlers.warn(warning)
          return true
        },
      },
      node.problems,
    )
  }

  async start(at: NodeAddresses): Promise<void> {
    const { settings } = this.#node
    this.#beacon = settings.beacon ? this.#createBeacon() : undefined
    this.#scan = settings.scan && this.#beacon ? this.#createScan(this.#beacon) : undefined
    this.#mdns = settings.mdns ? this.#createMdns() : undefined
    this.#gossip = this.#createGossip()
    this.#seeds = this.#createSeeds()
    // Start the scan first: if it refuses the subnet and fails the start, the node has not
    // announced itself yet.
    const all = [this.#scan, this.#beacon, this.#mdns, this.#gossip, this.#seeds]
    this.#used = all.filter((discovery) => discovery !== undefined)
    for (const discovery of this.#used) await discovery.start(at)
    this.#beginSearch()
  }

  #beginSearch(): void {
    const { harmony, settings } = this.#node
    const { beaconPort: port } = settings
    const ways = [
      this.#beacon && `beacon:${port}`,
      this.#scan && `scan:${port}`,
      this.#mdns && `mdns:${port}`,
      this.#gossip && 'gossip',
    ].filter((way) => way !== undefined)
    const ms = this.#scan ? SCAN_ROUND_MS : LISTEN_MS
    harmony.handleSearch({ ways, ms }, this.#handlers.now())
  }

  /**
   * Whether the hubs and seeds of the options have answered or failed. Until then, more nodes may
   * turn up (members.md 5.4).
   */
  contacts(): SyncContacts {
    const isUntried = ({ remembered, state, lastReason }: SeedDiagnostics): boolean =>
      !remembered && lastReason === null && state !== 'entered' && state !== 'self'
    const seeds = this.#seeds?.diagnostics() ?? []
    if (seeds.some(isUntried)) return 'pending'
    const hubs = this.#gossip?.hubs() ?? []
    const isReached = hubs.some(({ state }) => state === 'connected' || state === 'self')
    if (isReached) return 'answered'
    if (hubs.length === 0) return this.#isCutOff(seeds) ? 'failed' : 'answered'
    return hubs.some(({ lastError }) => lastError === null) ? 'pending' : 'failed'
  }

  /** Whether the node has no peer, although the option `seeds` names another node. */
  #isCutOff(seeds: readonly SeedDiagnostics[]): boolean {
    const isOther = ({ remembered, state }: SeedDiagnostics): boolean =>
      !remembered && state !== 'self'
    return this.#node.harmony.peerCount() === 0 && seeds.some(isOther)
  }

  get isPartial(): boolean {
    return this.#used.some((discovery) => discovery.isPartial)
  }

  async follow(at: NodeAddresses, { isElsewhere, isBack }: AddressChange): Promise<void> {
    // Update the listeners on unused interfaces, such as container bridges, which may have changed
    // even if ours have not.
    if (!isElsewhere) await this.#beacon?.overhear(at.unused ?? [])
    for (const discovery of this.#used) {
      if (isElsewhere || discovery.isPartial) await discovery.start(at)
      if (isBack) await discovery.renew()
    }
    if (isElsewhere || isBack) this.#beginSearch()
  }

  /** Says goodbye, and closes all sockets. */
  async leave(): Promise<void> {
    await Promise.all(this.#used.map((discovery) => discovery.stop()))
  }

  stop(): void {
    this.#beacon = undefined
    this.#scan = undefined
    this.#mdns = undefined
    this.#gossip = undefined
    this.#seeds = undefined
    this.#used = []
  }

  handleTimeout(now: number): void {
    for (const discovery of this.#used) discovery.handleTimeout(now)
  }

  pollTimeout(): number {
    let at = Number.POSITIVE_INFINITY
    for (const discovery of this.#used) at = Math.min(at, discovery.pollTimeout())
    return at
  }

  /**
   * The local addresses of interfaces that are the only ones on which some neighbour's beacons
   * arrive.
   */
  heardAddresses(): readonly string[] {
    return this.#beacon?.heardAddresses() ?? []
  }

  /** The result of dialling a seed. */
  handleOutcome(outcome: SeedOutcome): void {
    this.#seeds?.handleOutcome(outcome)
  }

  handlePeer(event: PeerChange, now: number): void {
    const { uuid } = event.peer
    this.#scan?.handlePeer(event, now)
    for (const discovery of this.#used) {
      if (event.type === 'enter') discovery.handleEnter?.(uuid, now)
      else if (event.type === 'exit') discovery.handleExit?.({ uuid, cause: event.cause }, now)
    }
  }

  diagnostics(): DiscoveriesDiagnostics {
    return {
      beacon: this.#beacon?.diagnostics() ?? null,
      gossip: this.#gossip?.diagnostics() ?? null,
      mdns: this.#mdns?.diagnostics() ?? null,
      scan: this.#scan?.diagnostics() ?? null,
      seeds: this.#seeds?.diagnostics() ?? [],
    }
  }

  #createBeacon(): BeaconDiscovery {
    const { host, settings, uuid, harmony, membership } = this.#node
    const { beaconPort: port, beaconIntervalMs: intervalMs } = settings
    const { heardElsewhere, outsider } = this.#handlers
    const scanned = (address: string) => this.#scan?.handleOtherScan(address)
    const reachability = (other: Uuid) => harmony.reachability(other)
    const handlers = {
      ...this.#handlersOf('beacon'),
      heardElsewhere,
      outsider,
      scanned,
      reachability,
    }
    return new BeaconDiscovery(host, { uuid, port, intervalMs, membership }, handlers)
  }

  #createScan(beacon: BeaconDiscovery): ScanDiscovery {
    const { host, settings, harmony } = this.#node
    return new ScanDiscovery(host, settings.beaconPort, {
      beacon: (inboxPort) => beacon.encode(inboxPort),
      receive: (bytes, from) => beacon.receive(bytes, from),
      peerCount: () => harmony.peerCount(),
      refused: (text) => this.#handlers.warn(createWarning('scan-refused', text)),
    })
  }

  #createMdns(): MdnsDiscovery {
    const { host, settings, uuid, name, harmony, membership } = this.#node
    const options = { uuid, name, network: settings.beaconPort, membership }
    return new MdnsDiscovery(host, options, {
      ...this.#handlersOf('mdns'),
      addressOf: (uuid) => parseEndpoint(harmony.peer(uuid)?.endpoint ?? '')?.host,
      withheld: (text) => this.#warnWithheld(text),
    })
  }

  #createGossip(): GossipDiscovery | undefined {
    const { host, settings, uuid, harmony, membership } = this.#node
    const { gossipBind: bind, gossipConnect: connect, gossipTtlMs: ttlMs, limits } = settings
    if (bind === undefined && connect.length === 0) return undefined
    const { gossipTuplesMax: tuplesMax, gossipClientsMax: clientsMax } = limits
    const answerMs = handshakeMs(settings)
    return new GossipDiscovery(
      host,
      { uuid, bind, connect, ttlMs, tuplesMax, clientsMax, answerMs, membership },
      {
        ...this.#handlersOf('gossip'),
        withheld: (text) => this.#warnWithheld(text),
        awaited: (text) => this.#warnings.warn('interface-awaited', text, { quietMs: NEVER }),
        peer: (uuid, now) => {
          const endpoint = harmony.peer(uuid)?.endpoint
          if (endpoint === undefined) return undefined
          return { endpoint, quietMs: harmony.quietMs(uuid, now) }
        },
      },
    )
  }

  #createSeeds(): SeedDiscovery | undefined {
    const { host, settings, uuid, identity, harmony } = this.#node
    const given = settings.seeds.map((endpoint) => ({ endpoint, remembered: false }))
    const remembered = identity?.seeds ?? []
    const isGiven = ({ endpoint }: Seed) => settings.seeds.includes(endpoint)
    const seeds = [...given, ...remembered.filter((seed) => !isGiven(seed))]
    if (seeds.length === 0) return undefined
    const { now, run, rearmTimer } = this.#handlers
    return new SeedDiscovery(
      host,
      { uuid, seeds },
      {
        dial: (endpoint) => {
          harmony.handleSeed(endpoint, now())
          run()
        },
        locationOf: (uuid) => harmony.locationOf(uuid),
        rearmTimer,
      },
    )
  }

  /** Anybody can announce fake nodes, so the warning is rate-limited. */
  #warnWithheld(text: string): void {
    this.#warnings.warn('not-dialled', text, {
      severity: 'warning',
      quietMs: WITHHELD_QUIET_MS,
      perMinuteMax: WITHHELD_MAX,
    })
  }

  #handlersOf(source: Source): DiscoveryHandlers {
    const { harmony } = this.#node
    const { now, run, rearmTimer } = this.#handlers
    return {
      alive: (uuid, endpoint) => {
        harmony.handleDiscovered({ uuid, endpoint, source }, now())
        run()
      },
      goodbye: (uuid) => {
        harmony.handleGoodbyeHint(uuid, now())
        run()
      },
      rearmTimer,
    }
  }
}
