// The metrics of a node, with names, units and labels as Prometheus wants them. meter.ts finds
// their values. docs/monitoring/metrics.md lists all metrics.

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

export type Samples = {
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
