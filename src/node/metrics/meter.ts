// Counts what happens in a node, and turns the counts and its diagnostics into the metrics that
// metrics.ts describes.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { isAccepted } from '../../../protocol/peers/dialling/connection-table.ts'
import type { ConnectionId } from '../../../protocol/peers/peer/connection-states.ts'
import type { ExitCause, PeerState } from '../../../protocol/peers/peer/peer-record.ts'
import type { MessageCounts } from '../../../protocol/peers/peer/queued-message.ts'
import type { Diagnostics } from '../diagnostics/diagnostics.ts'
import type { Status } from '../log/health-logger.ts'
import type { ConnectionNotice, Delay, NodePart, PeerChange } from '../node-part.ts'
import { COMMANDS, type Counts, createTraffic } from '../transport/traffic-counters.ts'
import { Histogram } from './histogram.ts'
import {
  METRICS,
  type MetricLabels,
  type MetricName,
  type MetricSample,
  type Metrics,
  type Samples,
} from './metrics.ts'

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
    if (change.type !== 'pong') {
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
