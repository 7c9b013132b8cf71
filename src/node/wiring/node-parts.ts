// The list of all parts (lifecycle plugins) of a node. A new feature gets one line here.

import { LOG_HEADER } from '../../../protocol/log/log.ts'
import { LOG_CHANNEL_HEADER } from '../../../protocol/log/log-batches.ts'
import type { Headers } from '../../../protocol/zre/zre.ts'
import type { NodeClock } from '../../base/node-clock.ts'
import type { Host } from '../../host/host.ts'
import type { Diagnostics } from '../diagnostics/diagnostics.ts'
import { CloneWarning } from '../health/clone-warning.ts'
import { DeliveryProblems } from '../health/delivery-problems.ts'
import { ExpectedPeers } from '../health/expected-peers.ts'
import { FindingProblems } from '../health/finding-problems.ts'
import { createHeartbeat } from '../health/heartbeat.ts'
import { KeyMismatchWarning } from '../health/key-mismatch-warning.ts'
import { MissingPeers } from '../health/missing-peers.ts'
import { NoPeersWarning } from '../health/no-peers-warning.ts'
import { EventLogger, type EventLoggerHandlers } from '../log/event-logger.ts'
import { TraceRateLimit } from '../log/trace-rate-limit.ts'
import { Meter } from '../metrics/meter.ts'
import type { NodePart } from '../node-part.ts'
import type { Run } from '../run/run.ts'
import { Status, type StatusHandlers } from '../status/status.ts'
import { WireReporter } from '../tracing/wire-reporter.ts'
import { type DiscoveriesHandlers, DiscoveryMethods } from './discovery-methods.ts'
import type { NodeContext } from './node-context.ts'

/** The callbacks from the parts to the driver. */
export interface NodePartsHandlers
  extends Omit<DiscoveriesHandlers, 'outsider'>,
    Pick<EventLoggerHandlers, 'exchange' | 'settle' | 'write'> {
  readonly clock: NodeClock
  readonly changed: StatusHandlers['changed']
}

/** The fields of diagnostics() that come from parts. */
type PartFields = Pick<
  Diagnostics,
  'beacon' | 'gossip' | 'mdns' | 'scan' | 'seeds' | 'identity' | 'log' | 'security'
>

/**
 * All parts that the settings of a node ask for. The node calls them through `list`, and a few
 * also by name.
 */
export class NodeParts {
  readonly list: readonly NodePart<Partial<Diagnostics>>[]
  readonly discoveries: DiscoveryMethods
  readonly log: EventLogger
  readonly meter = new Meter()
  readonly status: Status
  /** Undefined without the option `wire`. */
  readonly wire: WireReporter | undefined
  readonly #node: NodeContext
  readonly #now: () => number

  /** @param deviceParts the parts that only a node with a device key has. */
  constructor(node: NodeContext, deviceParts: readonly NodePart[], given: NodePartsHandlers) {
    const handlers = { ...given, diagnostics: () => this.diagnostics() }
    this.#node = node
    this.#now = given.now
    const { host, uuid, identity, membership, harmony, settings, problems } = node
    const { trace, wire } = settings

    const outsiders = new KeyMismatchWarning(node, handlers)
    this.discoveries = new DiscoveryMethods(node, {
      ...handlers,
      outsider: (kind, address) => outsiders.handleOutsider(kind, address),
    })
    this.log = createLog(node, handlers, this.meter)
    this.wire = wire && new WireReporter(host.clock, { uuid, harmony }, guarded(host, wire))
    identity?.reportTo(handlers.warn, problems)

    this.status = new Status(node, handlers.clock, handlers)
    const missing = new MissingPeers(problems, harmony, {
      ...settings,
      name: node.name,
      isRevoked: (device) => membership.gate?.isRevoked(device) ?? false,
    })

    const list = [
      // Membership comes first, because the other parts use it.
      membership,
      host.startHeartbeat && createHeartbeat(node),
      this.discoveries,
      identity,
      this.meter,
      this.wire,
      trace && new TraceRateLimit(guarded(host, trace)),
      new NoPeersWarning(node, handlers),
      outsiders,
      identity && new CloneWarning(identity, handlers),
      node.volatile,
      new FindingProblems(problems, handlers),
      new DeliveryProblems(problems, () => harmony.stalledSessions(), handlers.warn),
      missing,
      ...deviceParts,
      // These follow the state folder (`identity`), because they use it from their start to their
      // stop.
      identity && new ExpectedPeers(identity, missing, handlers.clock),
      this.status,
      // Starts after discovery, because its record `start` says that others can find the node.
      this.log,
    ]
    this.list = list.filter((part) => part !== undefined)
  }

  /** The earliest timeout of all parts. */
  pollTimeout(): number {
    let at = Number.POSITIVE_INFINITY
    for (const part of this.list) at = Math.min(at, part.pollTimeout?.() ?? at)
    return at
  }

  /** The headers in our HELLO: those of the application, and those of parts. */
  get headers(): Headers {
    let { headers } = this.#node.settings
    for (const part of this.list) {
      if (part.headers !== undefined) headers = { ...headers, ...part.headers }
    }
    return headers
  }

  /** Stops all parts in reverse order, at the end of a stop or after a failed start. */
  async stop(lingerMs: number): Promise<void> {
    for (const part of this.list.toReversed())
      if (part.stop !== undefined) await part.stop(lingerMs)
  }

  /** All that this node knows now. */
  diagnostics(): Diagnostics {
    const { uuid, name, harmony, host, lifecycle } = this.#node
    const { mesh, watcher } = lifecycle.current.network ?? {}
    const { peers, messages, dials, arrivals, counters } = harmony.diagnostics(this.#now())
    const ofMesh = mesh?.diagnostics()
    const ofParts: Partial<Diagnostics> = { identity: null }
    for (const part of this.list) Object.assign(ofParts, part.diagnostics?.())

    return {
      uuid,
      name,
      ...(host.platform !== undefined && { platform: host.platform }),
      state: networkStateOf(lifecycle.current),
      endpoint: watcher?.addressState.endpoint ?? null,
      groups: harmony.ownGroups(),
      interface: watcher?.diagnostics() ?? null,
      ...(ofParts as PartFields),
      peers: peers.map((peer) => {
        return Object.assign(peer, {
          backlogBytes: mesh?.backlogBytes(peer.connections.outbound) ?? 0,
        })
      }),
      messages,
      connections: ofMesh?.connections ?? 0,
      dials,
      arrivals,
      counters: { ...counters, ...ofMesh?.counters },
      keyMismatchCount: ofMesh?.keyMismatchCount ?? 0,
    }
  }
}

/** Diagnostics show the node as its peers see it, so it is `started` until its goodbye. */
function networkStateOf({ isOnline, stage, network }: Run): Diagnostics['state'] {
  if (isOnline) return 'started'
  if (stage === 'opening') return 'starting'
  return network === undefined ? 'stopped' : 'stopping'
}

function createLog(
  { host, uuid, name, settings, harmony, identity, membership, problems }: NodeContext,
  { rearmTimer, warn, exchange, settle, write, clock }: NodePartsHandlers,
  meter: Meter,
): EventLogger {
  const { logRecordsMax: recordsMax, logBytesMax: bytesMax } = settings.limits
  const { [LOG_HEADER]: header, [LOG_CHANNEL_HEADER]: channelHeader } = settings.headers
  const node = {
    uuid,
    name,
    stableId: identity?.id,
    epoch: identity?.epoch,
    header: channelHeader === undefined ? header : undefined,
  }

  return new EventLogger(
    host,
    {
      ...settings.log,
      ...node,
      recordsMax,
      bytesMax,
      awaited: settings.awaitedLogLimits,
      membership,
    },
    {
      rearmTimer,
      warn,
      exchange,
      settle,
      write,
      problems,
      file: identity,
      bootId: () => clock.bootId(),
      endpointOf: (other) => harmony.peer(other)?.endpoint,
      recipientNameOf: (other) => harmony.lastDeliveries.recipientNameOf(other),
      addresses: (uuid) => harmony.addresses(uuid),
      status: () => {
        const { lost, dropped } = harmony.messages()
        const peers = harmony.peerCount()
        const evasive = harmony.quietCount()
        return meter.status({ peers, evasive, lost, dropped })
      },
    },
  )
}

/**
 * Wraps a callback of the application, so that its errors become uncaught exceptions and do not
 * disrupt the node.
 */
function guarded<Value>(host: Host, callback: (value: Value) => void): (value: Value) => void {
  return (value) => {
    try {
      callback(value)
    } catch (error) {
      host.surface(error)
    }
  }
}
