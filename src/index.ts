/**
 * Nodes, and all that they have built in. They use this machine's real network, not a simulated
 * one.
 * @module lyre
 */

import type { LogFields, LogLevel } from '../protocol/log/log.ts'
import { refuseUnknownOptions } from './base/unknown-options.ts'
import { createLyre, KEY_PLACES } from './create.ts'
import { UsageError } from './errors.ts'
import type { Disk } from './host/host.ts'
import { systemHost } from './host/system/index.ts'
import { LineStream } from './host/system/line-stream.ts'
import { userVariables } from './host/system/user-key-path.ts'
import { Collector, type CollectorOptions, checkLevel } from './node/collector/collector.ts'
import { LogWatch } from './node/collector/log-watch.ts'
import { type LogStream, logSink } from './node/log/stream.ts'
import { Lyre } from './node/lyre.ts'
import { readVariable } from './node/options/flag-options.ts'
import { withMachineKey } from './node/options/machine-key.ts'
import type { LyreOptions } from './node/options/options.ts'
import {
  openPairingAt,
  type Pairing,
  type PairingOptions,
  type PairWithOptions,
  pairAt,
} from './node/pairing/pairing.ts'
import { findKey, locationOf, writeKeyFile } from './node/security/key-file.ts'
import {
  copyOfKey,
  drawNetworkKey,
  FORMER_MAX_MS,
  type NetworkKey,
  needsDeviceKey,
  succeed,
} from './node/security/network-key.ts'
import { savedKeyFile } from './saved-key-file.ts'

export type { Uuid } from '../protocol/base/bytes.ts'
export type { Device, Via } from '../protocol/devices/device.ts'
export type { BeaconCounts, BeaconKind, HeardBeacon } from '../protocol/discovery/beacon-kinds.ts'
export type {
  GossipKind,
  HeardTuple,
  TupleDiagnostics,
  TupleState,
} from '../protocol/discovery/gossip-table.ts'
export type { MdnsInstance, MdnsKind } from '../protocol/discovery/mdns-table.ts'
export type { ScanProgress } from '../protocol/discovery/scan.ts'
export type { SeedDiagnostics } from '../protocol/discovery/seeds.ts'
export type { LogFields, LogLevel } from '../protocol/log/log.ts'
export { LOG_LEVELS } from '../protocol/log/log.ts'
export type {
  LoggingNode,
  LoggingNodeDiagnostics,
  LogRefusal,
} from '../protocol/log/log-collector.ts'
export type { PeerEvent, Trace } from '../protocol/peers/effects.ts'
export type {
  ExitCause,
  Peer,
  PeerDiagnostics,
  PeerState,
} from '../protocol/peers/peer/peer-record.ts'
export type { Synced } from '../protocol/peers/sync/member-sync.ts'
export type { Problem } from '../protocol/status/status.ts'
export type { PeerValue } from '../protocol/values/peer-values.ts'
export { type Headers, isVisitor, type ZreCommand, type ZreMessage } from '../protocol/zre/zre.ts'
export type { AsJson } from './base/as-json.ts'
export type { Closable, Subscription } from './base/closable.ts'
export type { Content } from './base/message-content.ts'
export type { NodeClock } from './base/node-clock.ts'
export { hideSecrets } from './base/secret-redaction.ts'
export type { SchemaInput, SchemaOutput } from './base/standard-schema.ts'
export { createLyre, readNetworkKey, startLyre } from './create.ts'
export {
  LyreError,
  NetworkError,
  PairingError,
  type PairingFailure,
  TimeoutError,
  UsageError,
} from './errors.ts'
export type {
  Disk,
  DiskData,
  DiskEncoding,
  DiskFile,
  DiskFlags,
  DiskOpenOptions,
  DiskPaths,
  DiskStats,
  DiskWriteOptions,
} from './host/host.ts'
export { loadFile, saveFile } from './host/saving/save-file.ts'
export type { Variables } from './host/system/user-key-path.ts'
export { userKeyFile } from './host/system/user-key-path.ts'
export {
  Channel,
  type ChannelEvents,
  type ChannelMessage,
  type Withdrawal,
} from './node/channels/channel.ts'
export type { CollectorEvents, CollectorOptions } from './node/collector/collector.ts'
export { LogWatch, type LogWatchEvents } from './node/collector/log-watch.ts'
export type {
  Diagnostics,
  RememberedPeer,
  StateDiagnostics,
} from './node/diagnostics/diagnostics.ts'
export {
  causesOf,
  type Evidence,
  type Finding,
  type FindingCode,
  findingsOf,
  type SeedEvidence,
  type Severity,
  worstFirst,
} from './node/diagnostics/findings.ts'
export type { BeaconDiagnostics, SendFailure } from './node/discovery/beacon-diagnostics.ts'
export type {
  GossipDiagnostics,
  HubAddressDiagnostics,
  HubDiagnostics,
} from './node/discovery/gossip-discovery.ts'
export type { InterfaceChoice, SkipCode, SkippedInterface } from './node/discovery/interfaces.ts'
export type { MdnsDiagnostics } from './node/discovery/mdns-discovery.ts'
export type { ScanDiagnostics } from './node/discovery/scan-discovery.ts'
export {
  type EventOf,
  type HandlerEvent,
  type HeardEvent,
  type LyreEvent,
  type LyreEvents,
  type OverrunEvent,
  type StartEvent,
  text,
  type ValueEvent,
} from './node/events/events.ts'
export type { ReportOptions } from './node/health/application-problems.ts'
export type { LogDiagnostics } from './node/log/event-logger.ts'
export type { LogLine, LogLineNode, LogLineRecord } from './node/log/lines.ts'
export type { LogReceiverDiagnostics } from './node/log/log-receiver.ts'
export type { LogSenderDiagnostics, LogTargetDiagnostics } from './node/log/pub-socket-sender.ts'
export type { LogStream } from './node/log/stream.ts'
export type { Round } from './node/loops/periodic-loop.ts'
export type { MetricSource } from './node/metrics/library-metrics.ts'
export {
  type HistogramSample,
  METRICS,
  type Metric,
  type MetricLabels,
  type MetricMeaning,
  type MetricName,
  type MetricSample,
  type Metrics,
} from './node/metrics/metrics.ts'
export type { ChosenInterface } from './node/node-addresses.ts'
export type { LogOptions, LyreLimits, LyreOptions } from './node/options/options.ts'
export type { Admitted, OwnerKeys } from './node/pairing/admission-owner.ts'
export type {
  JoinedMachine,
  Pairing,
  PairingEvents,
  PairingNetwork,
  PairingOptions,
  PairWithOptions,
} from './node/pairing/pairing.ts'
export { type PrometheusRegistry, registerMetrics } from './node/prometheus/prometheus.ts'
export type { StopHook } from './node/run/stop-tasks.ts'
export { looksLikeKey } from './node/security/key-text.ts'
export type { SecurityDiagnostics } from './node/security/membership.ts'
export { NetworkKey } from './node/security/network-key.ts'
export type { SiblingOptions } from './node/siblings/sibling-nodes.ts'
export {
  type PeerStatus,
  StatusWatch,
  type StatusWatchEvents,
} from './node/status/status-watches.ts'
export type {
  WireConfirmation,
  WireEvent,
  WireLink,
  WireMessage,
  WireMoment,
} from './node/tracing/wire-reporter.ts'
export { type TypedGroup, type TypedShout, typedGroup } from './node/typed/typed-group.ts'
export {
  type TypedValue,
  type TypedValueEvent,
  type TypedValues,
  typedValues,
} from './node/typed/typed-values.ts'
export type {
  InputAt,
  KeyOf,
  KeySchemas,
  KeysMatching,
  OutputAt,
  PatternOf,
} from './node/values/key-validators.ts'
export type { OwnValue, ValueOptions } from './node/values/values.ts'
export type { ProblemEvent } from './node/warnings/problems.ts'
export type { WarningEvent } from './node/warnings/warning-event.ts'
export { Collector, Lyre }

/** The files of this machine. A node has them as `lyre.disk`, which is virtual in a simulation. */
export const disk: Disk = systemHost.disk

/**
 * Generates the key for a new sealed (encrypted) network. All its nodes need the same key:
 * `createLyre({ networkKey })`.
 */
export async function createNetworkKey(): Promise<NetworkKey> {
  return drawNetworkKey(await systemHost.ciphers())
}

/**
 * Generates a replacement key for a sealed network. All members that are to stay in the network
 * need the new key.
 * @param options `acceptFormerMs`: how long nodes with the new key still talk with nodes that have
 *   the former one, in milliseconds. With 0, the new key does not include the former key. Default:
 *   604,800,000 (7 days).
 */
export async function replaceNetworkKey(
  key: NetworkKey,
  options: { readonly acceptFormerMs?: number | undefined } = {},
): Promise<NetworkKey> {
  refuseUnknownOptions('replaceNetworkKey()', options, { acceptFormerMs: true })
  const { acceptFormerMs = FORMER_MAX_MS } = options
  if (!(acceptFormerMs >= 0 && acceptFormerMs <= FORMER_MAX_MS)) {
    throw new UsageError(`acceptFormerMs has to be from 0 to 604,800,000, not ${acceptFormerMs}`)
  }
  const isOfDevice = needsDeviceKey(key)
  if (acceptFormerMs === 0) return copyOfKey(await createNetworkKey(), isOfDevice)
  const { ciphers, clock } = systemHost
  return copyOfKey(succeed(await ciphers(), key, clock.wall() + acceptFormerMs), isOfDevice)
}

/**
 * Creates a collector, which receives the logs of other nodes once you call start(). It finds the
 * key as createLyre() does.
 * @throws UsageError if an option is wrong.
 */
export function createCollector(options: CollectorOptions = {}): Collector {
  const withKey = (node: LyreOptions) => withMachineKey(node, KEY_PLACES, options.listen)
  return new Collector(options, systemHost, createLyre, withKey)
}

/**
 * Gets the latest records of all nodes that log, including this one, and then each new one. It
 * saves nothing, so nodes still keep their unsaved records for a collector. Zyre nodes and older
 * versions of Lyre send their logs only to createCollector().
 * @param options `level`: this level and more severe ones. Default: `info`.
 * @throws UsageError if an option is wrong, or the node is in too many groups.
 */
export function watchLogs(
  lyre: Lyre,
  options: { readonly level?: LogLevel | undefined } = {},
): LogWatch {
  refuseUnknownOptions('watchLogs()', options, { level: true })
  return new LogWatch(lyre, checkLevel(options.level ?? 'info'))
}

/**
 * Sends the lines of a JSON logger to `lyre.log()`: `pino(logStream(lyre))`. The level, under a key
 * such as `level` or `severity`, and `msg` or `message` become the level and the text; all other
 * keys except the logger's timestamp in `time` become fields. A line with an unknown level keeps it
 * as a field. A line that is not a JSON object becomes a text. Writing never throws. A stream that
 * is piped into it waits for the collectors that are reading.
 * @param options `messageKey`: the key of the text. Default: `msg`, or else `message`. `level`: the
 *   level of lines that have no known one. Default: `info`, or the level of the node if that is
 *   more severe.
 * @throws UsageError if `level` is no level.
 */
export function logStream(
  lyre: { log(level: LogLevel, text: string, fields?: LogFields): void },
  options: { readonly messageKey?: string; readonly level?: LogLevel } = {},
): LogStream {
  return new LineStream(logSink(lyre, options)) as unknown as LogStream
}

/**
 * The key that the command `lyre` uses: that of the variable `LYRE_KEY_FILE`, or else the one that
 * `lyre secure` or `lyre pair --join` saved for this user, or for the one who has run sudo.
 * `createLyre({ networkKey: savedNetworkKey() })`.
 * @throws UsageError if there is none, so that the program never talks in the clear by mistake.
 */
export function savedNetworkKey(): NetworkKey {
  const given = readVariable(userVariables, 'LYRE_KEY_FILE') ?? savedKeyFile()
  if (given !== undefined) return findKey(systemHost, given)
  throw new UsageError('this user has no home folder: name the file of the key in LYRE_KEY_FILE')
}

/**
 * Saves a key as savePrivateFile() does.
 * @throws UsageError if the file cannot be written.
 */
export function saveNetworkKey(path: string, key: NetworkKey): void {
  writeKeyFile(systemHost.storage, path, key)
}

/**
 * Replaces a small file, and returns when it is on the disk. Only this user can read a new file. An
 * existing file keeps its links, its owner and its mode, but is never left readable for everybody.
 * @throws UsageError if the file cannot be written. The file then keeps its old text.
 */
export function savePrivateFile(path: string, text: string): void {
  const { folder, name } = locationOf(systemHost.storage, path)
  folder.write(name, text, { isSecret: true })
}

/**
 * Lets another machine join a sealed network. Show `code` to the person there, who types it into
 * `lyre pair --join` or passes it to pairWith(). A wrong code makes a new one, which the event
 * `code` reports; after ten the pairing ends.
 * @throws UsageError if an option is wrong or there is no key, NetworkError if a port is in use.
 */
export function openPairing(options: PairingOptions): Promise<Pairing> {
  return openPairingAt({ host: systemHost, createLyre }, options)
}

/**
 * Gets the key of a sealed network from a machine that is pairing.
 * @param code the six digits that the other machine shows. Spaces and hyphens do not matter.
 * @throws PairingError if the code is wrong or several machines are pairing, TimeoutError if none
 *   answers in time, UsageError if an argument is wrong; the signal's reason if it is aborted.
 */
export function pairWith(code: string, options: PairWithOptions = {}): Promise<NetworkKey> {
  return pairAt({ host: systemHost, createLyre }, code, options)
}
export type { FindOptions, Found } from './node/lists/list-queries.ts'
