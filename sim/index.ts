/**
 * A simulated network for tests of programs that use Lyre.
 * @module lyre/sim
 */

export type { Right } from '../protocol/devices/rights.ts'
export type { LogLevel } from '../protocol/log/log.ts'
export { TimeoutError, UsageError } from '../src/errors.ts'
export type {
  Address,
  Channels,
  Clock,
  CompleteHost,
  DatagramHandlers,
  DatagramOptions,
  DatagramSocket,
  Datagrams,
  Disk,
  DiskFile,
  DiskStats,
  Folder,
  Host,
  MulticastDns,
  MulticastDnsHandlers,
  MulticastDnsOptions,
  MulticastDnsSocket,
  NetworkInterface,
  ProcessEnd,
  Storage,
  Stream,
  StreamHandlers,
  StreamServer,
  Streams,
  Timer,
  WriteOptions,
} from '../src/host/host.ts'
export {
  Collector,
  type CollectorEvents,
  type CollectorOptions,
} from '../src/node/collector/collector.ts'
export type { LogLine, LogLineNode, LogLineRecord } from '../src/node/log/lines.ts'
export { Lyre } from '../src/node/lyre.ts'
export { NetworkKey } from '../src/node/security/network-key.ts'
export type { Action } from '../src/node/transport/simulation-hooks.ts'
export type { SimulatedDevice, SimulatedDevices, SimulatedDevicesOptions } from './devices.ts'
export type { NodePlace, SimulationOptions } from './options.ts'
export type { CheckedFaults } from './runs/faults/fault-names.ts'
export type { SparedFault } from './runs/faults/scheduled-fault.ts'
export type { RunWifi } from './runs/wifi.ts'
export type {
  FileContext,
  OfCopy,
  ProgramFileCopy,
  ProgramFileOptions,
  ProgramFiles,
  RunningFile,
} from './scenarios/files/types.ts'
export type { NeverRan, UnreachedTimer } from './scenarios/plan-and-result-types.ts'
export type {
  FetchHandler,
  ProgramContext,
  ProgramCopy,
  ProgramOptions,
  Programs,
} from './scenarios/program-types.ts'
export type {
  ProjectOptions,
  ProjectProgramOptions,
  SimulatedProject,
} from './scenarios/project/types.ts'
export {
  type ProgramProblem,
  type Scenario,
  type ScenarioOptions,
  type ScenarioTools,
  scenario,
} from './scenarios/scenario.ts'
export type { ScriptTools } from './scenarios/script/types.ts'
export type { ScenarioTime } from './scenarios/time/start.ts'
export type { NeverWorked, ProgramWork, WorkCounts } from './scenarios/work/types.ts'
export { type MachineOrNode, Simulation, type Statistics } from './simulation.ts'
export { check } from './sweeps/check.ts'
export type { CheckOptions, CheckResult } from './sweeps/check-types.ts'
export type { FileLoss } from './world/disk/power-cut-report.ts'
export { type DiskSnapshot, SimulatedDisk } from './world/disk/simulated-disk.ts'
export type {
  ActionRecord,
  ConnectionRecord,
  DatagramRecord,
  DiskRecord,
  EventRecord,
  Fault,
  FaultRecord,
  HistoryObserver,
  MessageRecord,
  OctetsRecord,
  PowerCutRecord,
  SimulatedNode,
} from './world/history.ts'
export type { LinkSettings } from './world/links.ts'
export type { MachineSettings } from './world/machine-settings-and-clock.ts'
export { Random } from './world/random.ts'
export type { Airtime, AirtimePurpose, AirtimeShare } from './world/wifi/airtime.ts'
export type { WifiOption, WifiSettings } from './world/wifi/settings.ts'
