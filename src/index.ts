// The exports of the package `lyre`, on the network of this machine.

import { UsageError } from './errors.ts'
import { Lyre } from './node/lyre.ts'
import type { LyreOptions } from './node/options.ts'
import { findKey, placeOf, readKeyFile, writeKeyFile } from './security/key-file.ts'
import { drawNetworkKey, FORMER_MAX_MS, type NetworkKey, succeed } from './security/network-key.ts'
import {
  openPairingAt,
  type Pairing,
  type PairingOptions,
  type PairWithOptions,
  pairAt,
} from './security/pairing.ts'
import { Collector, type CollectorOptions } from './services/log/collector.ts'
import { systemHost } from './system/index.ts'
import { userKeyFile, userVariables } from './system/user.ts'

export type {
  CollectedEvent,
  ExitCause,
  GossipKind,
  Headers,
  HeardTuple,
  LogEventName,
  LogFields,
  LoggingNode,
  LoggingNodeDiagnostics,
  LogLevel,
  LogRecord,
  LogRecordV1,
  LogRecordV2,
  LogRefusal,
  MdnsInstance,
  MdnsKind,
  Peer,
  PeerDiagnostics,
  PeerEvent,
  PeerState,
  SeedDiagnostics,
  Trace,
  TupleDiagnostics,
  TupleState,
  Uuid,
  ZreCommand,
  ZreMessage,
} from '../protocol/index.ts'
export { LOG_EVENTS, LOG_LEVELS, WireError } from '../protocol/index.ts'
export type {
  BeaconCounts,
  BeaconDiagnostics,
  BeaconKind,
  HeardBeacon,
  SendFailure,
} from './discovery/beacon-diagnostics.ts'
export type {
  GossipDiagnostics,
  HubAddressDiagnostics,
  HubDiagnostics,
} from './discovery/gossip.ts'
export type {
  ChosenInterface,
  InterfaceChoice,
  SkipCode,
  SkippedInterface,
} from './discovery/interfaces.ts'
export type { MdnsDiagnostics } from './discovery/mdns.ts'
export {
  NetworkError,
  PairingError,
  type PairingFailure,
  TimeoutError,
  UsageError,
} from './errors.ts'
export type { Content } from './node/content.ts'
export {
  type EventOf,
  type LyreEvent,
  type LyreEvents,
  type OverrunEvent,
  text,
  type ValueEvent,
  type WarningEvent,
} from './node/events.ts'
export type { NodeClock } from './node/node-clock.ts'
export type { LogOptions, LyreLimits, LyreOptions } from './node/options.ts'
export type { RememberedPeer, StateDiagnostics } from './node/state.ts'
export type { StopHook } from './node/stop-hooks.ts'
export type { Diagnostics } from './observation/diagnostics.ts'
export {
  causesOf,
  type Evidence,
  type Finding,
  type FindingCode,
  findingsOf,
  SEVERITIES,
  type SeedEvidence,
  type Severity,
  worstFirst,
} from './observation/findings.ts'
export type { MetricSource } from './observation/library-metrics.ts'
export {
  type HistogramSample,
  METRICS,
  type Metric,
  type MetricLabels,
  type MetricMeaning,
  type MetricName,
  type MetricSample,
  type Metrics,
} from './observation/metrics.ts'
export { type PrometheusRegistry, registerMetrics } from './observation/prometheus.ts'
export type {
  WireConfirmation,
  WireEvent,
  WireLink,
  WireMessage,
  WireMoment,
} from './observation/wire.ts'
export { looksLikeKey } from './security/key-text.ts'
export type { SecurityDiagnostics } from './security/membership.ts'
export { NetworkKey } from './security/network-key.ts'
export type {
  JoinedMachine,
  Pairing,
  PairingEvents,
  PairingNetwork,
  PairingOptions,
  PairWithOptions,
} from './security/pairing.ts'
export { hideSecrets } from './security/secrets.ts'
export type {
  Channel,
  ChannelEvents,
  ChannelMessage,
  Withdrawal,
} from './services/channels/channel.ts'
export type { CollectorEvents, CollectorOptions } from './services/log/collector.ts'
export type { LogLine, LogLineNode, LogLineRecord } from './services/log/lines.ts'
export type { LogDiagnostics, Observation } from './services/log/observer.ts'
export type { LogReceiverDiagnostics } from './services/log/receiver.ts'
export type { LogSenderDiagnostics, LogTargetDiagnostics } from './services/log/sender.ts'
export { type LogStream, logStream } from './services/log/stream.ts'
export type { OwnValue, PeerValue, ValueOptions } from './services/values/value-node.ts'
export type { Variables } from './system/user.ts'
export { userKeyFile } from './system/user.ts'
export type { Collector, Lyre }

/**
 * Creates a node. It does nothing on the network until you call start().
 * @throws UsageError if an option is wrong.
 */
export function createLyre(options: LyreOptions = {}): Lyre {
  return new Lyre(options, systemHost)
}

/** Draws the key of a new sealed network. All its nodes need the same one: `createLyre({ networkKey })`. */
export async function createNetworkKey(): Promise<NetworkKey> {
  return drawNetworkKey(await systemHost.ciphers())
}

/**
 * Draws a new key for a sealed network. Members that stay need it too.
 * @param options `acceptFormerMs`: how long nodes with the new key still talk with nodes that have the former one, in
 * milliseconds. With 0, the new key has nothing of the former one. Default: 604,800,000 (7 days).
 */
export async function replaceNetworkKey(
  key: NetworkKey,
  { acceptFormerMs = FORMER_MAX_MS }: { readonly acceptFormerMs?: number | undefined } = {},
): Promise<NetworkKey> {
  if (!(acceptFormerMs >= 0 && acceptFormerMs <= FORMER_MAX_MS)) {
    throw new UsageError(`acceptFormerMs has to be from 0 to 604,800,000, not ${acceptFormerMs}`)
  }
  if (acceptFormerMs === 0) return createNetworkKey()
  const { ciphers, clock } = systemHost
  return succeed(await ciphers(), key, clock.wall() + acceptFormerMs)
}

/**
 * Creates a collector, which receives the logs of other nodes once you call start().
 * @throws UsageError if an option is wrong.
 */
export function createCollector(options: CollectorOptions = {}): Collector {
  return new Collector(options, systemHost, createLyre)
}

/**
 * The key that the command `lyre` uses: that of the variable `LYRE_KEY_FILE`, or else the one that `lyre secure` or `lyre pair --join`
 * saved for this user. `createLyre({ networkKey: savedNetworkKey() })`.
 * @throws UsageError if there is none, so that the program never talks in the clear by mistake.
 */
export function savedNetworkKey(): NetworkKey {
  const { LYRE_KEY_FILE } = userVariables
  const given = LYRE_KEY_FILE || userKeyFile()
  if (given !== undefined) return findKey(systemHost, given)
  throw new UsageError('this user has no home folder: name the file of the key in LYRE_KEY_FILE')
}

/**
 * Reads a key file, or CZMQ's pair of files. If the time of a former key is over, it is removed from the file.
 * @returns undefined if the file is absent.
 * @throws UsageError if it has no key or cannot be reached, as behind a link that leads nowhere.
 */
export function readNetworkKey(path: string): NetworkKey | undefined {
  return readKeyFile(systemHost, path)
}

/** Saves a key as savePrivateFile() does. @throws UsageError if the file cannot be written. */
export function saveNetworkKey(path: string, key: NetworkKey): void {
  writeKeyFile(systemHost.storage, path, key)
}

/**
 * Replaces a small file, and returns when it is on the disk. Only this user can read a new file. An existing one keeps its links, its
 * owner and its mode, but is never left readable for everybody.
 * @throws UsageError if the file cannot be written. It has its old text then.
 */
export function savePrivateFile(path: string, text: string): void {
  const { folder, name } = placeOf(systemHost.storage, path)
  folder.write(name, text, { isSecret: true })
}

/**
 * Lets another machine join a sealed network. Show `code` to the person there, who types it into `lyre pair --join` or passes it to
 * pairWith(). A wrong code makes a new one, which the event `code` reports; after ten the pairing ends.
 * @throws UsageError if an option is wrong or there is no key, NetworkError if a port is in use.
 */
export function openPairing(options: PairingOptions): Promise<Pairing> {
  return openPairingAt({ host: systemHost, createLyre }, options)
}

/**
 * Gets the key of a sealed network from a machine that is pairing.
 * @param code the six digits that the other machine shows. Spaces and hyphens do not matter.
 * @throws PairingError if the code is wrong or several machines are pairing, TimeoutError if none answers in time, UsageError if an
 * argument is wrong; the signal's reason if it is aborted.
 */
export function pairWith(code: string, options: PairWithOptions = {}): Promise<NetworkKey> {
  return pairAt({ host: systemHost, createLyre }, code, options)
}
