// The metrics of a node, with names, units and labels as Prometheus wants them. Most values come
// from diagnostics(); the others are counted here. docs/reference/observability.md lists all
// metrics.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { isAccepted } from '../../../protocol/peers/dialling/connection-table.ts'
import type { ConnectionId } from '../../../protocol/peers/peer/connection-states.ts'
import type { ExitCause, PeerState } from '../../../protocol/peers/peer/peer-record.ts'
import type { MessageCounts } from '../../../protocol/peers/peer/queued-message.ts'
import type { ConnectionNotice, Delay, NodePart, PeerChange } from '../lifecycle/node-part.ts'
import type { Status } from '../log/health-logger.ts'
import { COMMANDS, type Counts, createTraffic } from '../transport/traffic-counters.ts'
import type { Diagnostics } from './diagnostics.ts'

/** The labels of a sample, such as `{ direction: 'in', command: 'shout' }`. */
export type MetricLabels = Readonly<Record<string, string>>

/** One value of a counter or gauge. */
export interface MetricSample {
  readonly labels: MetricLabels
  readonly value: number
}

/** The distribution of measured values. */
export interface HistogramSample {
  readonly labels: MetricLabels
  /** For each bound `le`, how many values were at most that large. */
  readonly buckets: readonly { readonly le: number; readonly count: number }[]
  /** The number of all values, including those above the last bound. */
  readonly count: number
  /** The sum of all values. */
  readonly sum: number
}

/** The description of a metric. */
export interface MetricMeaning {
  readonly type: 'counter' | 'gauge' | 'histogram'
  /** Empty for plain counts. */
  readonly unit: '' | 'seconds' | 'bytes' | 'ratio'
  /** The names of the labels. */
  readonly labels: readonly string[]
  /** The meaning in a sentence. */
  readonly help: string
}

/** A metric with its current samples. */
export type Metric = MetricMeaning &
  (
    | { readonly type: 'counter' | 'gauge'; readonly samples: readonly MetricSample[] }
    | { readonly type: 'histogram'; readonly samples: readonly HistogramSample[] }
  )

/** All metrics of a node, by name. */
export type Metrics = {
  readonly [Name in MetricName]: Metric & { readonly type: (typeof METRICS)[Name]['type'] }
}

/** The name of a metric. */
export type MetricName = keyof typeof METRICS

type Samples = {
  readonly [Name in Exclude<MetricName, keyof typeof LIBRARY_METRICS>]: Metric['samples']
}

const counter = (help: string, labels: readonly string[] = []) =>
  ({ type: 'counter', unit: '', labels, help }) as const
const gauge = (help: string, labels: readonly string[] = []) =>
  ({ type: 'gauge', unit: '', labels, help }) as const
const bytes = { unit: 'bytes' } as const
const seconds = { unit: 'seconds' } as const
const PEER = ['peer', 'name'] as const

/** Metrics that have samples only once a program uses that part of Lyre. See library-metrics.ts. */
const LIBRARY_METRICS = {
  lyre_problems: gauge('Problems that the node has now.', ['code', 'subject', 'severity']),
  lyre_calls_total: counter('Calls that ended, by outcome. Direction `out`: this node called.', [
    'direction',
    'service',
    'method',
    'outcome',
  ]),
  lyre_calls_open: gauge('Calls that wait or run.', ['direction']),
  lyre_call_seconds: {
    type: 'histogram',
    labels: ['direction'],
    help: 'How long calls took, except streams. Direction `in`: the time of the handler.',
    ...seconds,
  },
  lyre_call_memory_bytes: {
    ...gauge('Memory of the calls that wait or run at this node. JSON counts four times.'),
    ...bytes,
  },
  lyre_values: gauge(
    'Live values by owner: `own`, `peer`, or `gone` for kept values of peers that left.',
    ['owner'],
  ),
  lyre_value_changes_total: counter('Changes of live values. Direction `out`: calls of set().', [
    'direction',
  ]),
  lyre_file_offers: gauge('Offers that the node serves, by role: `publisher` or `holder`.', [
    'role',
  ]),
  lyre_file_bytes_total: {
    ...counter('Bytes of pieces and manifests received and sent.', ['direction']),
    ...bytes,
  },
  lyre_file_damaged_pieces_total: counter('Pieces that arrived damaged.'),
  lyre_file_fetches_total: counter('Fetches and updates that ended: `done` or `failed`.', [
    'outcome',
  ]),
  lyre_file_fetches_open: gauge('Fetches and updates that run: `fetching` or `trying`.', ['state']),
  lyre_file_fleet: gauge('Machines by their state with the latest version of an own offer.', [
    'offer',
    'group',
    'state',
  ]),
  lyre_feed_entries_total: counter(
    'Entries of feeds by outcome: `appended`, `read`, `kept` as a copy, skipped as `expired`, or `missed` in a gap.',
    ['feed', 'outcome'],
  ),
  lyre_feed_bytes: { ...gauge('Bytes that the node stores of a feed.', ['feed']), ...bytes },
  lyre_feed_backlog_entries: gauge('Entries on the node that a reader has not finished.', [
    'feed',
    'reader',
  ]),
  lyre_feed_refused_total: counter(
    'Messages of peers about a feed that were unreadable or exceeded a limit.',
    ['feed'],
  ),
  lyre_leading: gauge('1 while the node holds a role, else 0.', ['role']),
  lyre_leader_terms_total: counter('Terms that the node has won.', ['role']),
  lyre_leader_voters: gauge('Voters of a role by state: `here` or `missing`.', ['role', 'state']),
  lyre_mqtt_connected: gauge('1 while the bridge of a site is connected to its broker, else 0.', [
    'site',
  ]),
  lyre_mqtt_connections_total: counter('Connections that the bridge has made.', ['site']),
  lyre_mqtt_messages_total: counter(
    'Messages of a bridge by direction, `in` or `out`, and by outcome: `passed` or `dropped`.',
    ['site', 'direction', 'outcome'],
  ),
  lyre_mqtt_proxies: gauge('Devices and nodes of other sites that appear as peers.', ['site']),
} as const

/** The descriptions of all metrics by name. The label `peer` is a uuid. */
export const METRICS = {
  lyre_node_info: gauge('Always 1. The labels name the node.', ['uuid', 'name']),
  lyre_started: gauge('1 while the node is started, else 0.'),
  lyre_groups: gauge('Groups that the node is in.'),
  lyre_peers: gauge(
    'Known peers by state. Entered, evasive and silent peers have entered and have not exited.',
    ['state'],
  ),
  lyre_enters_total: counter('Peers that entered.'),
  lyre_exits_total: counter('Peers that exited, by cause.', ['cause']),
  lyre_messages_total: counter('ZRE messages received and sent, by command.', [
    'direction',
    'command',
  ]),
  lyre_message_bytes_total: {
    ...counter('Bytes of ZRE messages, without the ZMTP framing.', ['direction', 'command']),
    ...bytes,
  },
  lyre_epochs_total: counter('HELLO messages received and sent. Each begins an epoch.', [
    'direction',
  ]),
  lyre_contents_sent_total: counter(
    'Whispers and shouts of the application, counted once for each recipient.',
  ),
  lyre_contents_total: counter(
    'Whispers and shouts by outcome: confirmed, lost (the peer may not have read it), or dropped by `overflow`.',
    ['outcome'],
  ),
  lyre_contents_unconfirmed: gauge('Whispers and shouts that were written, but not yet confirmed.'),
  lyre_queue_messages: gauge('Whispers and shouts that wait in the queues of all peers.'),
  lyre_queue_bytes: {
    ...gauge('Bytes of content that wait in the queues of all peers. A shout counts once.'),
    ...bytes,
  },
  lyre_peer_queue_messages: gauge('Whispers and shouts that wait for a peer.', PEER),
  lyre_peer_queue_bytes: { ...gauge('Bytes of content that wait for a peer.', PEER), ...bytes },
  lyre_peer_backlog_bytes: {
    ...gauge('Bytes that were written for a peer, but have not left this machine.', PEER),
    ...bytes,
  },
  lyre_peer_unconfirmed: gauge(
    'Messages that were written for a peer, but not yet confirmed.',
    PEER,
  ),
  lyre_peer_quiet_seconds: {
    ...gauge('Time since the last data from a peer arrived over TCP.', PEER),
    ...seconds,
  },
  lyre_peer_round_trip_last_seconds: {
    ...gauge('Last measured round trip to a peer.', PEER),
    ...seconds,
  },
  lyre_round_trip_seconds: {
    type: 'histogram',
    labels: [],
    help: 'Round trips to all peers.',
    ...seconds,
  },
  lyre_peer_round_trip_seconds: {
    type: 'histogram',
    labels: PEER,
    help: 'Round trips to a peer, since the first call of metrics().',
    ...seconds,
  },
  lyre_event_loop_lag_seconds: {
    type: 'histogram',
    labels: [],
    help: 'How late the timers of the node fired.',
    ...seconds,
  },
  lyre_connections: gauge('Open connections, whatever their state.'),
  lyre_links_total: counter(
    'Connections that came up, were lost or were refused. Direction `out`: this node dialled.',
    ['direction', 'outcome'],
  ),
  lyre_dials_total: counter('Dials started.'),
  lyre_dials_pending: gauge('Dials to peers in progress.'),
  lyre_arrivals_pending: gauge('Accepted connections that have not sent a HELLO.'),
  lyre_refusals_total: counter(
    'How often the node refused, ignored, dropped or lost something, by reason.',
    ['reason'],
  ),
  lyre_beacons_sent_total: counter('Beacons sent on all interfaces, including failed attempts.'),
  lyre_beacon_errors_total: counter('Beacons that the operating system did not send.'),
  lyre_beacons_heard_total: counter('Datagrams received at the beacon port, by kind.', ['kind']),
  lyre_beacons_expected_total: counter(
    'Beacons that should have arrived from neighbours, estimated from the interval of each.',
  ),
  lyre_beacons_arrived_total: counter('Expected beacons that did arrive.'),
  lyre_beacon_loss_ratio: {
    ...gauge('Estimated share of beacons lost on the way, since the start.'),
    unit: 'ratio',
  },
  ...LIBRARY_METRICS,
} as const satisfies Readonly<Record<string, MetricMeaning>>

const STATES = [
  'discovered',
  'dialling',
  'greeted',
  'entered',
  'evasive',
  'silent',
  'gone',
] as const satisfies readonly PeerState[]
const CAUSES = [
  'goodbye',
  'expired',
  'restart',
  'link',
  'sequence',
  'limit',
  'refused',
  'stop',
] as const satisfies readonly ExitCause[]
const PRESENT: ReadonlySet<PeerState> = new Set(['entered', 'evasive', 'silent'])
const OUTCOMES = ['up', 'lost', 'refused'] as const
const NO_LABELS: MetricLabels = {}

const ROUND_TRIP_BOUNDS_MS = [0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 5_000]
/** The histogram buckets for timer lag. The lowest is 1 ms, the resolution of Node.js timers. */
const LAG_BOUNDS_MS = [1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 5_000]

/** Counts values by size. */
export class Histogram {
  readonly #bounds: readonly number[]
  readonly #counts: number[]
  #sum = 0
  /** The smallest value since the last take(). */
  #min = Number.POSITIVE_INFINITY
  #max = 0
  /** Totals at the last take(). */
  #takenCount = 0
  #takenSum = 0

  constructor(bounds: readonly number[]) {
    this.#bounds = bounds
    this.#counts = new Array<number>(bounds.length + 1).fill(0)
  }

  add(ms: number): void {
    let index = 0
    while (index < this.#bounds.length && ms > (this.#bounds[index] as number)) index++
    this.#counts[index] = (this.#counts[index] as number) + 1
    this.#sum += ms
    if (ms < this.#min) this.#min = ms
    if (ms > this.#max) this.#max = ms
  }

  /** A summary of the values since the last call. */
  take(): {
    readonly count: number
    readonly min: number
    readonly mean: number
    readonly max: number
  } {
    const min = this.#min
    const max = this.#max
    const total = this.#counts.reduce((sum, count) => sum + count, 0)
    const count = total - this.#takenCount
    const mean = (this.#sum - this.#takenSum) / count
    this.#takenCount = total
    this.#takenSum = this.#sum
    this.#min = Number.POSITIVE_INFINITY
    this.#max = 0
    return { count, min, mean, max }
  }

  sample(labels: MetricLabels): HistogramSample {
    let count = 0
    const buckets = this.#bounds.map((bound, index) => {
      count += this.#counts[index] as number
      return { le: bound / 1_000, count }
    })
    count += this.#counts[this.#bounds.length] as number
    return { labels, buckets, count, sum: this.#sum / 1_000 }
  }
}

/** Counts what diagnostics() does not have. */
export class Meter implements NodePart {
  readonly traffic = createTraffic()
  #enterCount = 0
  readonly #exits = new Map<ExitCause, number>()
  /** By direction and outcome, such as `in up`. */
  readonly #connectionChanges = new Map<string, number>()
  readonly #roundTrips = new Histogram(ROUND_TRIP_BOUNDS_MS)
  readonly #lags = new Histogram(LAG_BOUNDS_MS)
  /**
   * Round-trip times by peer. Not collected until the first call of metrics(), because a node in a
   * large mesh has many peers.
   */
  #roundTripsByPeer: Map<Uuid, Histogram> | undefined
  /** Totals at the last status(). */
  #reported = { sent: 0, received: 0, dropped: 0 }

  handleConnection(
    connection: ConnectionId,
    change: ConnectionNotice,
    uuid: Uuid | undefined,
  ): void {
    if (change.type !== 'measured') {
      const key = `${isAccepted(connection) ? 'in' : 'out'} ${change.type}`
      this.#connectionChanges.set(key, (this.#connectionChanges.get(key) ?? 0) + 1)
      return
    }
    this.#roundTrips.add(change.roundTripMs)
    if (this.#roundTripsByPeer === undefined || uuid === undefined) return
    let histogram = this.#roundTripsByPeer.get(uuid)
    if (histogram === undefined) {
      histogram = new Histogram(ROUND_TRIP_BOUNDS_MS)
      this.#roundTripsByPeer.set(uuid, histogram)
    }
    histogram.add(change.roundTripMs)
  }

  handlePeer(event: PeerChange): void {
    if (event.type === 'enter') this.#enterCount++
    if (event.type !== 'exit') return
    const { peer, cause } = event
    this.#exits.set(cause, (this.#exits.get(cause) ?? 0) + 1)
    this.#roundTripsByPeer?.delete(peer.uuid)
  }

  handleDelay({ lateMs }: Pick<Delay, 'lateMs'>): void {
    this.#lags.add(Math.max(0, lateMs))
  }

  /** The current peers, and counts since the last call. */
  status(now: Pick<Status, 'peers' | 'evasive'> & Pick<MessageCounts, 'lost' | 'dropped'>): Status {
    const { peers, evasive, lost, dropped: leftOut } = now
    const { count, min, mean, max } = this.#roundTrips.take()
    const contents = ({ whisper, shout }: Counts) => whisper.messages + shout.messages
    const sent = contents(this.traffic.sent)
    const received = contents(this.traffic.received)
    const dropped = lost + leftOut
    const before = this.#reported
    this.#reported = { sent, received, dropped }
    return {
      peers,
      evasive,
      roundTrips: count,
      ...(count > 0 && {
        roundTripMinMs: thousandths(min),
        roundTripMs: thousandths(mean),
        roundTripMaxMs: thousandths(max),
      }),
      lagMaxMs: thousandths(this.#lags.take().max),
      sent: sent - before.sent,
      received: received - before.received,
      dropped: dropped - before.dropped,
    }
  }

  /** All metrics, with the values of `diagnostics`. */
  metrics(diagnostics: Diagnostics): Metrics {
    this.#roundTripsByPeer ??= new Map()

    const samples: Samples = {
      ...nodeSamples(diagnostics),
      ...peerSamples(diagnostics),
      ...beaconSamples(diagnostics),
      ...this.#trafficSamples(),
      lyre_enters_total: one(this.#enterCount),
      lyre_exits_total: CAUSES.map((cause) => sample({ cause }, this.#exits.get(cause) ?? 0)),
      lyre_round_trip_seconds: [this.#roundTrips.sample(NO_LABELS)],
      lyre_peer_round_trip_seconds: present(diagnostics).flatMap((peer) => {
        const histogram = this.#roundTripsByPeer?.get(peer.uuid)
        return histogram === undefined ? [] : [histogram.sample(labelsOf(peer))]
      }),
      lyre_event_loop_lag_seconds: [this.#lags.sample(NO_LABELS)],
      lyre_links_total: (['in', 'out'] as const).flatMap((direction) =>
        OUTCOMES.map((outcome) =>
          sample(
            { direction, outcome },
            this.#connectionChanges.get(`${direction} ${outcome}`) ?? 0,
          ),
        ),
      ),
      lyre_dials_total: one(this.#connectionChanges.get('out dial') ?? 0),
    }

    const names = Object.keys(METRICS) as MetricName[]
    const metrics = names.map((name) => [
      name,
      { ...METRICS[name], samples: samples[name as keyof Samples] ?? [] },
    ])
    return Object.fromEntries(metrics) as Metrics
  }

  #trafficSamples() {
    const { received, sent } = this.traffic
    const both = [
      ['in', received],
      ['out', sent],
    ] as const
    const all = (what: 'messages' | 'bytes') =>
      both.flatMap(([direction, counts]) =>
        COMMANDS.map((command) => sample({ direction, command }, counts[command][what])),
      )
    return {
      lyre_messages_total: all('messages'),
      lyre_message_bytes_total: all('bytes'),
      lyre_epochs_total: both.map(([direction, { hello }]) =>
        sample({ direction }, hello.messages),
      ),
    }
  }
}

function nodeSamples({ messages, ...diagnostics }: Diagnostics) {
  const { uuid, name, state, groups, peers, connections, dials, arrivals, counters } = diagnostics
  return {
    lyre_node_info: [sample({ uuid, name }, 1)],
    lyre_started: one(state === 'started' ? 1 : 0),
    lyre_groups: one(groups.length),
    lyre_peers: STATES.map((state) =>
      sample({ state }, peers.filter((peer) => peer.state === state).length),
    ),
    lyre_contents_sent_total: one(messages.sent),
    lyre_contents_total: (['confirmed', 'lost', 'dropped'] as const).map((outcome) =>
      sample({ outcome }, messages[outcome]),
    ),
    lyre_contents_unconfirmed: one(messages.unconfirmed),
    lyre_queue_messages: one(messages.waiting),
    lyre_queue_bytes: one(messages.waitingBytes),
    lyre_connections: one(connections),
    lyre_dials_pending: one(dials),
    lyre_arrivals_pending: one(arrivals),
    lyre_refusals_total: Object.entries(counters).map(([reason, count]) =>
      sample({ reason }, count),
    ),
  }
}

type PeerOf = Diagnostics['peers'][number]

function peerSamples(diagnostics: Diagnostics) {
  const peers = present(diagnostics)
  const each = (value: (peer: PeerOf) => number) =>
    peers.map((peer) => sample(labelsOf(peer), value(peer)))
  return {
    lyre_peer_queue_messages: each(({ waiting }) => waiting),
    lyre_peer_queue_bytes: each(({ waitingBytes }) => waitingBytes),
    lyre_peer_backlog_bytes: each(({ backlogBytes }) => backlogBytes),
    lyre_peer_unconfirmed: each(({ unconfirmed }) => unconfirmed),
    lyre_peer_quiet_seconds: each(({ heardMsAgo }) => heardMsAgo / 1_000),
    lyre_peer_round_trip_last_seconds: peers.flatMap((peer) =>
      peer.roundTripMs === null ? [] : [sample(labelsOf(peer), peer.roundTripMs / 1_000)],
    ),
  }
}

function beaconSamples({ beacon }: Diagnostics) {
  const { sent = 0, sendErrors = 0, expected = 0, arrived = 0 } = beacon ?? {}
  const heard: Readonly<Record<string, number>> = beacon?.heard ?? {}
  return {
    lyre_beacons_sent_total: one(sent),
    lyre_beacon_errors_total: one(sendErrors),
    lyre_beacons_heard_total: Object.entries(heard).map(([kind, count]) => sample({ kind }, count)),
    lyre_beacons_expected_total: one(expected),
    lyre_beacons_arrived_total: one(arrived),
    lyre_beacon_loss_ratio: expected === 0 ? [] : one(Math.max(0, 1 - arrived / expected)),
  }
}

function present({ peers }: Diagnostics): PeerOf[] {
  return peers.filter(({ state }) => PRESENT.has(state))
}

/** Rounds to microseconds, to keep log records short. */
function thousandths(ms: number): number {
  return Math.round(ms * 1_000) / 1_000
}

function labelsOf({ uuid, name }: PeerOf): MetricLabels {
  return { peer: uuid, name }
}

function sample(labels: MetricLabels, value: number): MetricSample {
  return { labels, value }
}

function one(value: number): MetricSample[] {
  return [sample(NO_LABELS, value)]
}
