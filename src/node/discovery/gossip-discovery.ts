// Discovery by gossip: connects to hubs, which know the endpoints of other nodes, and can be a hub
// itself. GossipTable decides what to believe and what to pass on, and harmony.ts decides which
// nodes to dial.
// Spec: gossip.md.

import { isAddress } from '../../../protocol/base/addresses.ts'
import type { Uuid } from '../../../protocol/base/bytes.ts'
import { formatEndpoint, parseEndpoint, publicEndpoint } from '../../../protocol/base/endpoints.ts'
import { WireError } from '../../../protocol/base/errors.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import {
  decodeGossip,
  encodeGossip,
  GOODBYE_PROPERTY,
  GOSSIP_VALUE_BYTES_MAX,
  LEASE_PROPERTY,
} from '../../../protocol/discovery/gossip.ts'
import { chooseAddresses } from '../../../protocol/discovery/gossip-address.ts'
import type { GossipKind } from '../../../protocol/discovery/gossip-table.ts'
import {
  type Contact,
  chooseHubs,
  type GossipEffect,
  GossipTable,
  type HeardTuple,
  OWN_HUB,
  type TupleDiagnostics,
} from '../../../protocol/discovery/gossip-table.ts'
import { Names } from '../../../protocol/discovery/host-lookups.ts'
import type { ExitCause } from '../../../protocol/peers/peer/peer-record.ts'
import { NullMechanism, ZMTP_LIMITS, type ZmtpEvent } from '../../../protocol/zmtp/zmtp.ts'
import { decodeIdentity, encodeIdentity } from '../../../protocol/zre/zre.ts'
import { NetworkError } from '../../errors.ts'
import type { Address, Host, Stream, StreamHandlers } from '../../host/host.ts'
import type { NodeAddresses } from '../node-addresses.ts'
import type { Membership } from '../security/membership.ts'
import { type ServiceConnection, ServiceConnections } from '../transport/service-connections.ts'
import type { Discovery, DiscoveryHandlers } from './discovery.ts'
import { failureCodeOf } from './failure-codes.ts'
import { connectInproc, listenInproc } from './inproc.ts'
import { isFallback } from './interfaces.ts'
import { lookUp } from './name-lookup.ts'

/** The settings of gossip. */
export interface GossipOptions {
  readonly uuid: Uuid
  /** The address of our own hub, or its name within this process. Undefined: none. */
  readonly bind: Address | { readonly name: string } | undefined
  /**
   * Hubs to connect to: endpoints, or `inproc://name`. A host name stands for a hub at each of its
   * addresses.
   */
  readonly connect: readonly string[]
  readonly ttlMs: number
  readonly tuplesMax: number
  readonly clientsMax: number
  /** How long a hub may take for each answer. */
  readonly answerMs: number
  readonly membership: Membership
}

/** The callbacks of gossip. */
export interface GossipHandlers extends DiscoveryHandlers {
  /** Looks up a peer that has entered. `quietMs`: the time since its last data. */
  peer(uuid: Uuid, now: number): { readonly endpoint: string; readonly quietMs: number } | undefined
  /** A node was found that must not be dialled. */
  withheld(text: string): void
  /** Reports that our hub cannot listen yet, and will open later. */
  awaited(text: string): void
}

/**
 * A hub of the option `gossipConnect`. If it is a host name, the state is that of its best address.
 */
export interface HubDiagnostics extends HubAddressDiagnostics {
  /** All addresses of the host name, if the hub has one. */
  readonly addresses?: readonly HubAddressDiagnostics[]
}

/** The hub at one address. */
export interface HubAddressDiagnostics {
  readonly endpoint: string
  /** `self`: it is the hub of this node. */
  readonly state: 'waiting' | 'dialling' | 'connected' | 'self'
  /**
   * Whether it forgets nodes that are gone. Hubs of Lyre do, those of czmq do not. Null unless
   * connected.
   */
  readonly leases: boolean | null
  /** Why the last connection failed or was lost. */
  readonly lastError: string | null
}

/** The gossip of a node: its hubs, and the nodes that they report. */
export interface GossipDiagnostics {
  /** The endpoint of this node's own hub, `tcp://HOST:PORT` or `inproc://NAME`, or null. */
  readonly bind: string | null
  /** How long hubs remember this node after it is gone. */
  readonly ttlMs: number
  /** Connections to this node's own hub. */
  readonly clients: number
  /** The hubs that this node connects to. */
  readonly hubs: readonly HubDiagnostics[]
  /** The nodes that gossip knows. */
  readonly tuples: readonly TupleDiagnostics[]
  /** Received entries by kind. */
  readonly told: Readonly<Record<GossipKind, number>>
  /** The last received entry of each kind. */
  readonly last: Readonly<Partial<Record<GossipKind, HeardTuple>>>
  /** How often a connection was refused or closed, by reason. */
  readonly counters: Readonly<Record<string, number>>
}

/** Bytes that may wait for a connection that does not read: more than a full table. */
const BACKLOG_BYTES_MAX = 4_194_304
const INPROC = 'inproc://'
const BEST_FIRST: readonly HubDiagnostics['state'][] = ['connected', 'dialling', 'waiting', 'self']
/**
 * The ZMTP limits for gossip. The extra kilobyte is for the parts of a message other than the
 * value.
 */
const LIMITS = {
  ...ZMTP_LIMITS,
  messageBytesMax: GOSSIP_VALUE_BYTES_MAX + 1_024,
  messageFramesMax: 2,
}

/** The gossip of one node. */
export class GossipDiscovery implements Discovery {
  readonly #host: Host
  readonly #options: GossipOptions
  readonly #handlers: GossipHandlers
  readonly #table: GossipTable
  readonly #connections: ServiceConnections
  readonly #names: Names
  /** The endpoint of our hub. */
  #bound: string | null = null
  /** Closes our hub. */
  #unlisten: (() => void) | undefined
  /** Where this node was when it last had an interface. */
  #at: NodeAddresses | undefined
  /** What was last published for an advertised host name. */
  #published = ''
  #isStopped = true
  #wakeAt = NEVER
  #draining = false

  constructor(host: Host, options: GossipOptions, handlers: GossipHandlers) {
    this.#host = host
    this.#options = options
    this.#handlers = handlers

    const { membership } = options
    const { publicKey } = membership
    const accepts = (key: string | undefined) => membership.accepts(key)
    this.#table = new GossipTable({ ...options, publicKey, accepts })
    this.#names = new Names(options.uuid)

    const others = new Map([
      [LEASE_PROPERTY, encodeIdentity(options.uuid)],
      [GOODBYE_PROPERTY, new Uint8Array()],
    ])
    this.#connections = new ServiceConnections(
      host,
      {
        limits: { ...LIMITS, handshakeTimeoutMs: options.answerMs },
        membership,
        acceptedMax: options.clientsMax,
        crowded: 'clients-limit',
        backlogBytesMax: BACKLOG_BYTES_MAX,
        begin: (isDialled) => {
          const socketType = isDialled ? 'DEALER' : 'ROUTER'
          return { socketType, mechanism: new NullMechanism({ socketType, others }) }
        },
        connect: (endpoint, handlers) => this.#connect(endpoint, handlers),
      },
      {
        event: (from, event, now) => this.#handle(from, event, now),
        closed: ({ id: connection }) => this.#table.handleClose(connection),
        drained: () => false,
        settle: (now) => this.#settle(now),
      },
    )
  }

  /**
   * Opens our hub, and begins to connect to the others.
   * @throws NetworkError if the port of our hub is not available.
   */
  async start(at: NodeAddresses): Promise<void> {
    const { bind } = this.#options
    const isNew = this.#isStopped
    if (bind !== undefined && this.#bound === null) await this.#openHub(bind, at)
    this.#isStopped = false
    // Keep the previous addresses while the node has no interface, because it has no endpoint to
    // publish then.
    if (at.ownEndpoints?.length !== 0) this.#at = at
    const now = this.#host.clock.now()
    const addresses = [...at.inboxAddresses.map(({ chosen }) => chosen), ...(at.unused ?? [])]
    // Reconnect at once, so that the hubs learn the new address before peers conclude that this
    // node has crashed.
    if (!isNew) this.#connections.leaveOthers(addresses.map(({ address }) => address))
    const { host: advertised } = placeOf(at.endpoint)
    if (advertised !== undefined) this.#names.add(advertised, now)
    this.#publish(now)
    if (isNew) {
      for (const { host } of this.#options.connect.map(placeOf)) {
        if (host !== undefined) this.#names.add(host, now)
      }
      this.#names.handleTimeout(now)
      this.#connectAll()
    }
    this.#settle(now)
  }

  get isPartial(): boolean {
    return this.#options.bind !== undefined && this.#bound === null
  }

  /**
   * Announces the node again, which reveals broken connections, and redials all disconnected hubs
   * at once.
   */
  async renew(): Promise<void> {
    if (this.#isStopped) return
    const now = this.#host.clock.now()
    this.#connections.renew(now)
    this.#names.hurry(now)
    this.#publish(now)
    this.#settle(now)
  }

  /**
   * Says goodbye, and closes everything. It does not wait for hubs, because the peers of this node
   * pass its GOODBYE on too.
   */
  async stop(): Promise<void> {
    this.#table.leave()
    this.#drain(this.#host.clock.now())
    this.#connections.flushAll()
    this.#isStopped = true
    this.#unlisten?.()
    this.#unlisten = undefined
    this.#bound = null
    this.#wakeAt = NEVER
    this.#names.clear()
    await this.#connections.stop()
  }

  /** Records a peer's GOODBYE, so that the peer is not dialled again while hubs still report it. */
  handleExit(
    { uuid, cause }: { readonly uuid: Uuid; readonly cause: ExitCause },
    now: number,
  ): void {
    if (cause !== 'goodbye') return
    this.#table.handleGoodbye(uuid, now)
    this.#settle(now)
  }

  handleTimeout(now: number): void {
    if (now < this.#wakeAt || this.#isStopped) return
    this.#connections.handleTimeout(now, this.#wakeAt)
    this.#table.handleTimeout(now)
    this.#names.handleTimeout(now)
    this.#settle(now)
  }

  pollTimeout(): number {
    return this.#wakeAt
  }

  hubs(): HubDiagnostics[] {
    return this.#isStopped ? [] : this.#options.connect.map((hub) => this.#diagnose(hub))
  }

  diagnostics(): GossipDiagnostics {
    return {
      bind: this.#bound,
      ttlMs: this.#options.ttlMs,
      clients: this.#connections.acceptedCount,
      hubs: this.hubs(),
      ...this.#table.diagnostics(this.#host.clock.now()),
      counters: this.#connections.counters,
    }
  }

  /**
   * Publishes this node's endpoint to hubs and clients.
   * @param ifChanged whether to skip that if it is unchanged.
   */
  #publish(now: number, { ifChanged = false } = {}): void {
    if (this.#at === undefined) return
    const { endpoint, ownEndpoints, inboxAddresses } = this.#at
    const { host, port } = placeOf(endpoint)
    if (host === undefined) {
      if (!ifChanged) this.#table.publish(endpoint, now, ownEndpoints)
      return
    }
    // Other nodes look up no names, so they get addresses (gossip.md 3.13).
    const found = this.#names.addresses(host)
    const isFirstLookup = found.length === 0 && !this.#names.status(host)?.reason
    const addresses = chooseAddresses(
      found,
      inboxAddresses.map(({ chosen }) => chosen.address),
    )
    const all = addresses.map((address) => ({ endpoint: formatEndpoint(address, port), bits: 0 }))
    const named = found.length === 0 ? endpoint : undefined
    const published = [named, ...addresses].join()
    if (isFirstLookup || all[0] === undefined || (ifChanged && published === this.#published))
      return
    this.#published = published
    this.#table.publish(publicEndpoint(all[0].endpoint), now, all, named)
  }

  #diagnose(hub: string): HubDiagnostics {
    const endpoints = this.#endpointsOf(hub)
    const addresses = this.#connections.targets
      .filter(({ endpoint }) => endpoints.includes(endpoint))
      .map(({ endpoint, state, connection: open, lastError }): HubAddressDiagnostics => {
        const isSelf = state !== 'connected' && lastError === OWN_HUB
        const leases = open === undefined ? null : this.#table.leases(open.id)
        return { endpoint, state: isSelf ? 'self' : state, leases, lastError }
      })
    const rankOf = ({ state }: HubAddressDiagnostics) => BEST_FIRST.indexOf(state)
    const [best] = [...addresses].sort((one, other) => rankOf(one) - rankOf(other))
    const { host } = placeOf(hub)
    if (host === undefined) return best as HubAddressDiagnostics
    const lastError = this.#names.status(host)?.reason ?? null
    const unresolved = { state: 'waiting', leases: null, lastError } as const
    return { ...(best ?? unresolved), endpoint: hub, addresses }
  }

  /** The endpoints of a hub: one for each of the first addresses of its host name. */
  #endpointsOf(hub: string): string[] {
    const { host, port } = placeOf(hub)
    if (host === undefined) return [hub]
    const addresses = chooseHubs(this.#names.addresses(host))
    return addresses.map((address) => formatEndpoint(address, port))
  }

  /**
   * Connects to all hubs. Addresses that a host name no longer has are dropped, unless their
   * connection still works.
   */
  #connectAll(): void {
    const wanted = new Set(this.#options.connect.flatMap((hub) => this.#endpointsOf(hub)))
    for (const endpoint of wanted) this.#connections.keep(endpoint)
    for (const { endpoint, state } of this.#connections.targets) {
      if (state !== 'connected' && !wanted.has(endpoint)) this.#connections.drop(endpoint)
    }
  }

  async #resolve(name: string): Promise<void> {
    const lookup = await lookUp(this.#host, name)
    const now = this.#host.clock.now()
    if (this.#isStopped || !this.#names.handleResolved(name, lookup, now)) return
    this.#publish(now, { ifChanged: true })
    this.#connectAll()
    this.#settle(now)
  }

  #connect(endpoint: string, handlers: StreamHandlers): Stream {
    const to = parseEndpoint(endpoint)
    if (to === undefined) {
      return connectInproc(this.#host, { name: endpoint.slice(INPROC.length), handlers })
    }
    return this.#host.streams.connect({ address: to.host, port: to.port }, handlers)
  }

  /** If the machine has no DHCP lease yet, the hub opens later. */
  async #openHub(
    bind: NonNullable<GossipOptions['bind']>,
    { inboxAddresses }: NodeAddresses,
  ): Promise<void> {
    try {
      await this.#listen(bind)
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      const isEarly = inboxAddresses.every(({ chosen }) => isFallback(chosen))
      if (this.#isStopped && !(isEarly && failureCodeOf(error) === 'address-missing')) throw error
      this.#handlers.awaited(`${error.message}; the hub opens as soon as that works`)
    }
  }

  async #listen(at: Address | { readonly name: string }): Promise<void> {
    const accept = (stream: Stream) => this.#connections.accept(stream)
    if ('name' in at) {
      this.#unlisten = listenInproc(this.#host, { name: at.name, accept })
      this.#bound = INPROC + at.name
      return
    }
    const server = await this.#host.streams.listen(at, accept)
    this.#unlisten = () => server.close()
    this.#bound = formatEndpoint(at.address, server.port)
  }

  #handle(from: ServiceConnection, event: ZmtpEvent, now: number): void {
    switch (event.type) {
      case 'ready': {
        const { target, id: connection, stream } = from
        const lease = event.metadata.get(LEASE_PROPERTY.toLowerCase())
        const contact: Contact = {
          role: target === undefined ? 'client' : 'hub',
          leases: lease !== undefined,
          goodbyes: lease !== undefined && event.metadata.has(GOODBYE_PROPERTY.toLowerCase()),
          uuid: lease && decodeIdentity(lease),
          address: stream.remoteAddress,
          localAddress: stream.localAddress,
        }
        this.#table.handleOpen(connection, contact, now)
        break
      }

      case 'message':
        try {
          this.#table.handleMessage(from.id, decodeGossip(event.frames), now)
        } catch (error) {
          if (!(error instanceof WireError)) throw error
          // Only this connection ends (gossip.md 2.1).
          this.#connections.refuse(from.id, error)
        }
        break
      default:
        break
    }

    this.#drain(now)
  }

  #drain(now: number): void {
    if (this.#draining) return
    this.#draining = true
    for (;;) {
      const effect = this.#table.pollEffect()
      if (effect === undefined) break
      if (!this.#isStopped) this.#execute(effect, now)
    }
    this.#draining = false
  }

  #execute(effect: GossipEffect, now: number): void {
    switch (effect.type) {
      case 'send': {
        const zmtp = this.#connections.connection(effect.connection)?.zmtp
        if (zmtp?.ready) zmtp.send([encodeGossip(effect.message)])
        break
      }

      case 'close':
        if (effect.restMs === undefined) this.#connections.close(effect.connection, effect.reason)
        else this.#connections.rest(effect.connection, effect.reason, effect.restMs)
        break

      case 'alive':
      case 'ask': {
        const { uuid, endpoint, isNews } = effect
        const peer = this.#handlers.peer(uuid, now)
        if (effect.hasLeft) {
          // Ignore this for a connected peer, whose own GOODBYE arrives after its last messages.
          if (peer === undefined) this.#handlers.goodbye(uuid)
        } else if (peer !== undefined && isSamePlace(peer.endpoint, endpoint)) {
          this.#table.handleSeen({ uuid, quietMs: peer.quietMs }, now)
        } else if (effect.type === 'alive' && (isNews || peer === undefined)) {
          this.#handlers.alive(uuid, endpoint)
        } else if (effect.isOverdue && peer === undefined) {
          this.#handlers.withheld(withheldText(endpoint))
        }
        break
      }
    }
  }

  #settle(now: number): void {
    this.#drain(now)
    for (let name = this.#names.pollLookup(); name; name = this.#names.pollLookup()) {
      void this.#resolve(name)
    }
    this.#connections.flushAll()
    const at = Math.min(
      this.#table.pollTimeout(),
      this.#connections.pollTimeout(),
      this.#names.pollTimeout(),
    )
    this.#wakeAt = this.#isStopped ? NEVER : at
    this.#handlers.rearmTimer()
  }
}

/** The port of an endpoint, and its host name if that has to be looked up. */
function placeOf(hub: string): { readonly host: string | undefined; readonly port: number } {
  const inboxAddress = parseEndpoint(hub)
  if (inboxAddress === undefined || isAddress(inboxAddress.host))
    return { host: undefined, port: 0 }
  return inboxAddress
}

function withheldText(endpoint: string): string {
  return `gossip reports a node at ${JSON.stringify(endpoint.slice(0, 300))}, which is not dialled because a node looks up no host name that others tell it, and that node has not dialled this one; let that node advertise an address (advertise, --advertise), or name it here (seeds, --connect)`
}

/**
 * Whether a peer that entered at `place` has the endpoint that gossip reports. For a host name, the
 * same port is enough.
 */
function isSamePlace(inboxAddress: string, endpoint: string): boolean {
  if (inboxAddress === endpoint) return true
  const reported = parseEndpoint(endpoint)
  if (reported === undefined || isAddress(reported.host)) return false
  return parseEndpoint(inboxAddress)?.port === reported.port
}
