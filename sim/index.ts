// The exports of `lyre/sim`: a simulated network for tests of programs that use Lyre.

export type { LogLevel } from '../protocol/index.ts'
export { TimeoutError, UsageError } from '../src/errors.ts'
export type {
  Address,
  Channels,
  Clock,
  DatagramHandlers,
  DatagramOptions,
  DatagramSocket,
  Datagrams,
  Folder,
  Host,
  MulticastDns,
  MulticastDnsHandlers,
  MulticastDnsOptions,
  MulticastDnsSocket,
  NetworkInterface,
  Storage,
  Stream,
  StreamHandlers,
  StreamServer,
  Streams,
  Timer,
  WriteOptions,
} from '../src/host.ts'
export type { Lyre } from '../src/node/lyre.ts'
export type { Action } from '../src/node/simulation-hooks.ts'
export type {
  LastingFault,
  Moment,
  MomentKind,
  NodeCondition,
  NodeFacts,
} from '../src/observation/moments.ts'
export type { WireEvent } from '../src/observation/wire.ts'
export type { NetworkKey } from '../src/security/network-key.ts'
export type { Collector, CollectorEvents, CollectorOptions } from '../src/services/log/collector.ts'
export type { LogLine, LogLineNode, LogLineRecord } from '../src/services/log/lines.ts'
export {
  type CrashKind,
  FAULT_KINDS,
  type Faults,
  NO_FAULTS,
  type PartitionShape,
  type ReaderKind,
  readFaults,
} from './faults.ts'
export type { Link, Observer, Place, Whereabouts } from './former-names.ts'
export type {
  ActionRecord,
  ConnectionRecord,
  DatagramRecord,
  EventRecord,
  Fault,
  FaultRecord,
  HistoryObserver,
  MessageRecord,
  OctetsRecord,
  SimulatedNode,
} from './history.ts'
export type { ChainRecord, Finding, Invariant } from './judge/findings.ts'
export type { LinkSettings } from './links.ts'
export type { MachineSettings } from './machines.ts'
export type { NodePlace, SimulationOptions } from './options.ts'
export { Random } from './random.ts'
export {
  describePlan,
  type Plan,
  type Progress,
  planRun,
  type Repro,
  type RunOptions,
  readRepro,
  reproOf,
  run,
  type Verdict,
  type Watch,
} from './run.ts'
export { type MachineOrNode, Simulation, type Statistics } from './simulation.ts'
export { WORKLOADS, type WorkloadName } from './workloads.ts'
