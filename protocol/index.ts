/**
 * The codecs and state machines, for programs that speak the same protocols without a Lyre node.
 * Each export here is public, and has to stay compatible. Lyre's own code imports from the folders.
 * @module lyre/protocol
 */

export {
  bitsOf,
  canonicalIpv6,
  formatNetwork,
  isAddress,
  isIpv4,
  isLinkLocal,
  isNear,
  withoutZone,
} from './base/addresses.ts'
export {
  createUuid,
  isEqual,
  isUuid,
  type Uuid,
  utf8,
  uuidToBytes,
  Writer,
} from './base/bytes.ts'
export {
  canonicalEndpoint,
  formatEndpoint,
  type OwnEndpoint,
  parseEndpoint,
  publicEndpoint,
} from './base/endpoints.ts'
export { TamperError, WireError, type WireErrorCode } from './base/errors.ts'
export { FairSlots } from './base/fair-slots.ts'
export type { JsonSize } from './base/json-size.ts'
export {
  ChannelBook,
  type ChannelBookHandlers,
  type ChannelEvent,
} from './channels/channel-table.ts'
export {
  type ChannelMark,
  channelOfGroup,
  encodeMark,
  groupOfChannel,
  isChannelName,
  publicGroups,
} from './channels/channels.ts'
export type { Claim, Identity } from './devices/device.ts'
export type { SigningPair } from './devices/signatures.ts'
export {
  BEACON_BYTES,
  BEACON_MULTICAST,
  BEACON_MULTICAST_IPV6,
  BEACON_PORT,
  type Beacon,
  type BeaconNode,
  decodeBeacon,
  encodeBeacon,
  isBeaconOf,
  SECURE_BEACON_BYTES,
} from './discovery/beacon.ts'
export {
  decodeGossip,
  encodeGossip,
  GOSSIP_VALUE_BYTES_MAX,
  type GossipMessage,
  LEASE_MAX_MS,
  LEASE_PROPERTY,
  type Location,
  parseLocation,
} from './discovery/gossip.ts'
export type { GossipKind } from './discovery/gossip-table.ts'
export {
  type Contact,
  chooseHubs,
  type GossipEffect,
  GossipTable,
  type GossipTableOptions,
  type HeardTuple,
  OWN_HUB,
  type TupleDiagnostics,
  type TupleState,
} from './discovery/gossip-table.ts'
export { type Lookup, type NameStatus, Names } from './discovery/host-lookups.ts'
export {
  hostOf,
  instanceOf,
  isAskable,
  isAsked,
  isAt,
  isInstance,
  isName,
  isSame,
  labelOf,
  MDNS_MULTICAST,
  MDNS_PORT,
  MDNS_SERVICE,
  MDNS_SERVICES,
  type MdnsNode,
  type MdnsPacket,
  type MdnsQuestion,
  type MdnsRecord,
  type MdnsRecords,
  type MdnsText,
  readTexts,
  recordsOf,
} from './discovery/mdns.ts'
export {
  type MdnsEffect,
  type MdnsInstance,
  type MdnsKind,
  type MdnsObstacle,
  type MdnsSource,
  type MdnsSurroundings,
  MdnsTable,
  type MdnsTableDiagnostics,
} from './discovery/mdns-table.ts'
export {
  type Seed,
  type SeedAddressDiagnostics,
  type SeedDiagnostics,
  type SeedEffect,
  Seeds,
} from './discovery/seeds.ts'
export {
  type ContactOffer,
  type ContactToken,
  type Home,
  type Jam,
  type JamCause,
  type JamClaim,
  type KeptMessages,
  type KnownContact,
  type Letter,
  type LinkChange,
  type LinkState,
  Places,
  type Roll,
  type RollCall,
  type Tally,
} from './former-names.ts'
export {
  collectorOf,
  decodeLog,
  decodeSource,
  encodeLog,
  encodeSource,
  hashOf,
  jsonFor,
  LOG_EVENTS,
  LOG_FIELDS_BYTES_MAX,
  LOG_HEADER,
  LOG_LEVELS,
  LOG_RECORD_BYTES_MAX,
  LOG_TEXT_BYTES_MAX,
  type LogEventName,
  type LogFields,
  type LogLevel,
  type LogRecord,
  type LogRecordV1,
  type LogRecordV2,
  type LogSource,
  nameOfEvent,
  nameOfLevel,
  textFor,
  timeMsOf,
  topicOf,
} from './log/log.ts'
export {
  type CollectedEvent,
  type Instant,
  LogCollector,
  type LogCollectorEffect,
  type LogCollectorOptions,
  type LoggingNode,
  type LoggingNodeDiagnostics,
  type LogRefusal,
} from './log/log-collector.ts'
export {
  type LogEntry,
  LogPublisher,
  type LogPublisherDiagnostics,
  type LogPublisherEffect,
  type LogPublisherOptions,
  TOPICS_MAX,
} from './log/log-publisher.ts'
export type {
  ConnectionChange,
  Continuation,
  Effect,
  PeerEvent,
  SeedOutcome,
  Trace,
} from './peers/effects.ts'
export { Harmony, type QueueWatch, type RunningSync } from './peers/harmony.ts'
export type { LastDeliveries, UnconfirmedSend } from './peers/last-deliveries.ts'
export type { StalledSession } from './peers/liveness/stalled-sessions.ts'
export {
  HARMONY_LIMITS,
  type HarmonyLimits,
  type HarmonyOptions,
  type OverflowPolicy,
} from './peers/options.ts'
export type { ConnectionId } from './peers/peer/connection-states.ts'
export {
  Mailbox,
  type ResendableMessages,
  type Wire,
} from './peers/peer/mailbox.ts'
export type {
  ExitCause,
  OutboundState,
  Peer,
  PeerDiagnostics,
  PeerState,
  Source,
} from './peers/peer/peer-record.ts'
export type { MessageCounts, QueuedMessage, Withdrawal } from './peers/peer/queued-message.ts'
export type { SessionOffer } from './peers/peer/session-resumption.ts'
export type { SendTag } from './peers/peer/tracked-sends.ts'
export type { Mark } from './peers/peer/written-messages.ts'
export type {
  KnownAnswers,
  SyncContacts,
  Synced,
  SyncOptions,
  SyncState,
} from './peers/sync/member-sync.ts'
export {
  type CertificateFields,
  decodeCertificate,
  decodeZ85,
  encodeCertificate,
  encodeZ85,
  keyFields,
} from './security/certificate.ts'
export type { Cipher, Ciphers, KeyPair } from './security/ciphers.ts'
export {
  CurveClient,
  type CurveClientOptions,
  type CurveOptions,
  CurveServer,
  type CurveServerOptions,
  KEY_BYTES,
} from './security/curve.ts'
export { PAIRING_PORT } from './security/pairing.ts'
export {
  PairingMember,
  type PairingMemberEffect,
  type PairingMemberOptions,
} from './security/pairing-member.ts'
export {
  PairingNewcomer,
  type PairingNewcomerEffect,
  type PairingNewcomerOptions,
  type PairingOutcome,
} from './security/pairing-newcomer.ts'
export {
  Callee,
  type CalleeHandlers,
  IncomingCall,
  type Outcome,
} from './services/callee.ts'
export {
  Caller,
  type CallerHandlers,
  type CallFailure,
  type CallReceiver,
  type CallRequest,
  type Catalog,
  OutgoingCall,
} from './services/caller.ts'
export {
  CALLS_CHANNEL,
  type CalleeMessage,
  type CallerMessage,
  type CallHead,
  type CallMessage,
  type CatalogEntry,
  CREDIT_VALUES,
  decodeCallMessage,
  type EncodedValue,
  encodeCallMessage,
  measureCallMessage,
  NAME_BYTES_MAX,
  SERVICES_MAX,
} from './services/calls.ts'
export { type Choice, type ServerRecord, Servers } from './services/servers.ts'
export { type OwnValueRecord, OwnValues } from './values/own-values.ts'
export { type PeerValue, PeerValues, type ValueChange } from './values/peer-values.ts'
export {
  decodeValue,
  decodeValues,
  encodeValue,
  encodeValues,
  VALUE_KEY_BYTES_MAX,
  VALUES_BYTES_MAX,
  VALUES_MAX,
  type ValueEntry,
  type ValuesMessage,
} from './values/values.ts'
export type { Allocate } from './zmtp/frame-reader.ts'
export type {
  HeartbeatList,
  HeartbeatListRequest,
} from './zmtp/indirect-heartbeat-commands.ts'
export {
  AcceptingMechanism,
  type AcceptingOptions,
  type Agreement,
  DiallingMechanism,
  type DiallingOptions,
  type KnownSession,
  type Prove,
  type SessionToken,
  TOKEN_BYTES,
  tokenOf,
} from './zmtp/session-mechanism.ts'
export type { StallCause, StallReport } from './zmtp/stall-report.ts'
export {
  type AnySocketType,
  type Command,
  IDENTITY_BYTES_MAX,
  type Mechanism,
  type Metadata,
  NullMechanism,
  PING_CONTEXT_BYTES_MAX,
  type Seal,
  type SocketType,
  type Subscription,
  TOPIC_BYTES_MAX,
  ZMTP_LIMITS,
  ZmtpConnection,
  type ZmtpEvent,
  type ZmtpLimits,
  ZmtpMessage,
} from './zmtp/zmtp.ts'
export {
  contentOf,
  decodeIdentity,
  decodeMessage,
  decodeSequence,
  decodeZre,
  encodeIdentity,
  encodeSequence,
  encodeZre,
  type Frames,
  fits,
  HEADER_VALUE_BYTES_MAX,
  HELLO_BYTES_MAX,
  HELLO_GROUPS_MAX,
  HELLO_HEADERS_MAX,
  type Headers,
  type Hello,
  ID_HEADER,
  INCARNATION_HEADER,
  isContent,
  NO_HEADERS,
  PUBLIC_KEY_HEADER,
  SEQUENCE_AT,
  SEQUENCE_PROPERTY,
  TEXT_BYTES_MAX,
  writeHeader,
  type ZreCommand,
  type ZreMessage,
} from './zre/zre.ts'
