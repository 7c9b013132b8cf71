// What the steps of one run share.

import type { Installation } from '../../libraries/files/index.ts'
import type { Seen } from '../plan/seen.ts'
import type { Wanted, WantedMachine } from '../plan/wanted.ts'
import type { Finding } from '../verdict/findings.ts'
import type { Installed } from '../verdict/sight.ts'
import type { Operator } from './operator.ts'
import type { SecretRecord } from './secret-record.ts'
import type { Target } from './ssh.ts'

/** The outcome for one machine. */
export interface Result {
  readonly state: 'ok' | 'written' | 'planned' | 'removed'
  readonly name?: string
  readonly group?: string
  /** The links of its dashboards. */
  readonly links?: readonly string[]
}

/** An installation has failed on a machine whose programs ran, so no further machine gets it. */
export class ReinstallError extends Error {}

/** Shows how each machine fares. */
export interface Progress {
  print(machine: WantedMachine, line: string): void
  warn(machine: WantedMachine, line: string): void
  pass(machine: WantedMachine, result: Result): void
  /** @param error its first line is the cause, and details follow. */
  fail(machine: WantedMachine, error: Error): void
  /** No further machine is changed. */
  end(): void
}

export interface Run {
  readonly wanted: Wanted
  readonly operator: Operator
  readonly progress: Progress
  /** Starts an installer on a machine. Each serves one installation. */
  open(host: string): Promise<Target>
}

/** What a look has found, and the connections that it has opened. */
export interface Look extends Seen {
  readonly targets: ReadonlyMap<WantedMachine, Target>
  /** Undefined unless the run installs a project. */
  readonly secretRecord: SecretRecord | undefined
  /** What the machines of a project announce. */
  readonly installations: readonly Installation[]
  /** What was wrong with a project before the run. */
  readonly before: readonly Finding[]
  /** The machines of a project that may have keys, while this computer has none. */
  readonly unasked: readonly string[]
}

/** What a run has achieved. */
export interface Outcome {
  /** The machines that have passed. */
  readonly results: ReadonlyMap<WantedMachine, Result>
  /** The machines whose programs it has switched. */
  readonly installed: readonly Installed[]
  readonly exitCode: number
}
