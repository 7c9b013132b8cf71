// What goes into one run of a scenario, and what comes out. Plans and verdicts are plain JSON, so
// they pass between threads.

import type { Moment } from '../../src/node/tracing/simulation-timeline.ts'
import type { FetchFault } from '../runs/faults/fault-options.ts'
import type { Schedule } from '../runs/faults/scheduled-fault.ts'
import type { FileLoss } from '../world/disk/power-cut-report.ts'
import type { Airtime } from '../world/wifi/airtime.ts'
import type { WifiSettings } from '../world/wifi/settings.ts'
import type { ProgramProblem } from './scenario.ts'
import type { RunTime } from './time/start.ts'
import type { RunWork } from './work/types.ts'

/**
 * A run that measures WiFi airtime with `count` copies of one program. It has no faults and no
 * checks.
 */
export interface CapacityTrial {
  readonly program: string
  readonly count: number
}

/** All settings of one run. The same plan and the same scenario repeat the run. */
export interface ScenarioPlan {
  readonly seed: number
  /** How long there are faults, in virtual milliseconds. */
  readonly stormMs: number
  /** How long the run then goes on without faults. */
  readonly calmMs: number
  readonly schedule: Schedule
  /** Missing in the repro files of earlier releases. */
  readonly time?: RunTime
  /** Missing if machines have cables. */
  readonly wifi?: WifiSettings
  /** Whether real I/O ends the run. Missing if it is only a warning. */
  readonly strict?: true
  /** Whether a caught error fails the run. Missing if it is only a warning. */
  readonly failOnErrors?: true
  /** Makes the run a capacity trial. `stormMs` is then the duration of the measurement. */
  readonly capacity?: CapacityTrial
}

/** Why a run failed. */
export interface ScenarioFailure {
  /**
   * `always` or `eventually`: a check failed. `error`: a program threw an error that nothing
   * caught, or did not start.
   */
  readonly kind: 'always' | 'eventually' | 'error'
  /**
   * The name of the check, or for an error a name such as `till does not throw`. Two failures with
   * the same name are the same.
   */
  readonly check: string
  /** Virtual milliseconds. */
  readonly at: number
  /** What happened, without the time: `"sales are kept" was false`. */
  readonly text: string
  /** The copy of a program that failed, such as `till-2`. */
  readonly program?: string
  /**
   * The lines of the stack that are outside of Node.js and the simulator, if something was thrown.
   */
  readonly stack?: string
  /** The faults and repairs of the script, and the calls of kill(), if there were any. */
  readonly chosen?: readonly { readonly at: number; readonly text: string }[]
  /** The problems that nodes had at that time, if there were any. */
  readonly problems?: readonly ProgramProblem[]
  /** The latest crashes that lost data or interrupted a call, if there were any. */
  readonly deaths?: readonly ProgramCrash[]
  /** The latest requests of fetch() that a fault has hit, if there were any. */
  readonly requests?: readonly HitRequest[]
  /** The latest requests and calls of mocks, oldest first, if there were any. */
  readonly actions?: readonly ProgramAction[]
  /** The last error with a stack that a program has printed, if there was one. */
  readonly printed?: ScenarioOutput
  /** For `eventually`: the last error that a program has caught, if there was one. */
  readonly caught?: LastError
  /** For `eventually`: true if a program has used a socket, which may notice a fault late. */
  readonly hasSockets?: boolean
}

/** An error that a program has caught, whether or not a fault explains it. */
export interface LastError extends ScenarioOutput {
  /** The line that threw, if it is known. */
  readonly site?: string
}

/** A request of fetch(), or a call of a mock. */
export interface ProgramAction {
  /** Virtual milliseconds. */
  readonly at: number
  /** The name of the copy. */
  readonly name: string
  readonly kind: 'request' | 'call'
  /** For example `POST https://cloud.example/readings`, or `valve.open(3)`. */
  readonly text: string
  /** The program's call stack, as source locations, the innermost first. */
  readonly sites: readonly string[]
  /** How many actions of the copy were recorded at these locations, including this one. */
  readonly count: number
}

/** A request of fetch() that a fault has hit. */
export interface HitRequest {
  /** Virtual milliseconds. */
  readonly at: number
  /** The name of the copy. */
  readonly name: string
  /** For example `POST https://cloud.example/readings`. */
  readonly text: string
  readonly how: FetchFault
  /** The program's call stack for the request, as source locations, the innermost first. */
  readonly sites: readonly string[]
  /** Whether any code waited for its result. */
  readonly isAwaited: boolean
}

/** The data and the unfinished calls that a copy of a program lost in a crash. */
export interface ProgramCrash {
  /** Virtual milliseconds. */
  readonly at: number
  /** The name of the copy. */
  readonly name: string
  readonly by: 'power' | 'kill'
  readonly files: readonly FileLoss[]
  readonly unfinished: readonly UnfinishedWork[]
}

/** An append or a call that was under way when its program died. */
export interface UnfinishedWork {
  /** For example `append() to the feed sales`. */
  readonly text: string
  /** The line of the program that began it. */
  readonly site: string
  /** Whether any code waited for its result. */
  readonly isAwaited: boolean
}

/** A timer of a program whose work no run has reached. */
export interface UnreachedTimer {
  readonly program: string
  /** The lines of the user that set it, the innermost first. */
  readonly sites: readonly string[]
  /**
   * `waiting`: it was due after the end of each run. `polling`: it fires and looks at the clock,
   * but no run is known to have crossed the time that it waits for. `counting`: it reaches the
   * first of `sites` only after more rounds than a run has, about `delayMs` after the start.
   * `listening`: it is a server without a request, and `sites` has its port.
   */
  readonly kind: 'waiting' | 'polling' | 'counting' | 'listening'
  readonly delayMs: number
  /** How to reach it, in words for people. */
  readonly advice: string
}

/** A timer of a program in one run. */
export interface TimerResult extends UnreachedTimer {
  readonly hasRun: boolean
  /** Whether the run had the results of the probe, which give better advice. */
  readonly isProbed: boolean
}

/** A line whose error a program has printed, or a handler has thrown. */
export interface CaughtError {
  /** The copy that had it first. */
  readonly name: string
  readonly site: string
  /** A sentence with the copy, the line and the error. */
  readonly text: string
  readonly count: number
  /** A part of its message for `tolerate`. Missing for a bug, such as an error of the language. */
  readonly pattern?: string
  /**
   * The line only handles an outage if the runs of a sweep have all these in `recoveries`. Missing
   * if nothing can excuse it.
   */
  readonly excusedBy?: readonly string[]
}

/** The result of one run. */
export interface ScenarioVerdict {
  /** `stopped`: the run ended early, without a failure. */
  readonly verdict: 'passed' | 'failed' | 'stopped'
  readonly seed: number
  readonly nodes: number
  readonly virtualSeconds: number
  readonly steps: number
  /** Two runs with the same digest were identical. */
  readonly digest: string
  readonly failure?: ScenarioFailure
  /** The use of WiFi airtime, if the plan has `wifi`. */
  readonly airtime?: Airtime
  /** The names of all `always` and `eventually` checks. */
  readonly checks: readonly string[]
  /** For each `sometimes` check, whether it was true in this run. */
  readonly sometimes: Readonly<Record<string, boolean>>
  /**
   * Warnings about the programs: unrepeatable actions such as real I/O, misspelt options, and loops
   * that still fail.
   */
  readonly warnings: readonly string[]
  /** The caught errors that no fault or mock explains, if any. `warnings` has them too. */
  readonly errors?: readonly CaughtError[]
  /** See `CaughtError.excusedBy`. Missing if there were none. */
  readonly recoveries?: readonly string[]
  /**
   * A tip on how the scenario could cover more of its programs' code. It is not a warning, because
   * nothing is wrong.
   */
  readonly hint?: string
  /** The timers of the programs. Missing unless the run has passed. */
  readonly timers?: readonly TimerResult[]
  /** What the programs have got done, and what not. */
  readonly work?: RunWork
  /** What has run in the thread so far. Missing outside of sweeps. */
  readonly functions?: FunctionCoverage | 'no inspector'
  /** Missing if all programs are functions. */
  readonly hasFiles?: true
  /**
   * The calls whose random numbers the seed does not decide, each as a sentence. Missing if there
   * were none.
   */
  readonly realRandomness?: readonly string[]
  /**
   * The faults that took effect. A plan with only these faults repeats the run, unless a crash came
   * between two blocking calls.
   */
  readonly played: Schedule
  readonly plan: ScenarioPlan
}

/** One thing that happened in a run. Repeatable runs have the same records. */
export interface ScenarioRecord {
  /** Virtual milliseconds. */
  readonly at: number
  /** A sentence without the time: `till-2 whispered "17" to store`. */
  readonly text: string
  /** The line of the program that did it, if there is one. */
  readonly site?: string
}

/** A line that a program or a check printed. */
export interface ScenarioOutput {
  /** Virtual milliseconds. */
  readonly at: number
  /** The copy of a program, or `scenario`. */
  readonly name: string
  readonly text: string
}

/** Callbacks of a run. They do not change it. */
export interface ScenarioWatch {
  /** Called after each virtual second. */
  progress?(progress: { readonly virtualMs: number; readonly ofMs: number }): void
  /** Receives what happens, in words for people. serveRun() of `lyre/web` shows it. */
  moment?(moment: Moment): void
  /**
   * Receives the records that firstDifference() compares. This makes the run several times slower.
   */
  record?(record: ScenarioRecord): void
  /** Receives what programs print. Without it, they print nothing. */
  output?(output: ScenarioOutput): void
}

/** A function of a program file that no run has called. */
export interface NeverRan {
  /** The absolute path of its source. */
  readonly file: string
  readonly line: number
  readonly column: number
  /** Empty if it has none. */
  readonly name: string
  /** False if it lies within another function that never ran. */
  readonly isOutermost: boolean
}

/** A function in the source of a program file. */
export interface ProgramFunction extends Omit<NeverRan, 'isOutermost'> {
  /** The same in all bundles and threads. */
  readonly id: string
  /** The id of the function around it. */
  readonly outerId: string | undefined
}

/** The functions of the program files in one thread. */
export interface FunctionCoverage {
  /** The ids of those that have run. */
  readonly ran: readonly string[]
  readonly others: readonly ProgramFunction[]
}
