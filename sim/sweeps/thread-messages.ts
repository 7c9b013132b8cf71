// What passes between the main thread and a thread that plays runs. The two may belong to different
// copies of Lyre.

import type { Plan, Progress, Verdict } from '../runs/run.ts'
import type { RunWifi } from '../runs/wifi.ts'
import type { SharedBuild } from '../scenarios/files/bundle/shared-builds.ts'
import type {
  CapacityTrial,
  ScenarioPlan,
  ScenarioVerdict,
} from '../scenarios/plan-and-result-types.ts'
import type { ProjectLookup } from '../scenarios/project/lookup.ts'
import type { Compiler } from './scenario-loader.ts'

export type { ScenarioVerdict }

/**
 * Changes whenever this file, a plan or a verdict changes in a way that an earlier copy of Lyre
 * does not understand.
 */
export const PROTOCOL = 2

/** The numbers in shared memory, by their index. */
export const SHARED = {
  /**
   * Batches of lines that the thread has sent and the main thread has not written yet, for
   * backpressure.
   */
  waiting: 0,
  turns: 1,
  seconds: 2,
} as const

/** The `workerData` of a thread. */
export interface Setup extends ProjectLookup {
  readonly lyre: 'sim'
  readonly shared: Int32Array
  /** The absolute path of the scenario. Without it, the thread plays Lyre's own workloads. */
  readonly scenario: string | undefined
  readonly compiler: Compiler | undefined
  /** The programs that other threads have bundled. */
  readonly bundled?: readonly SharedBuild[]
}

/** Overrides for the options of a scenario. */
export interface ScenarioSettings {
  readonly faults?: string | undefined
  readonly stormMs?: number | undefined
  readonly calmMs?: number | undefined
  /** Left out if it is not given. */
  readonly wifi?: RunWifi
  /** Left out if it is not given. */
  readonly strict?: boolean
  readonly failOnErrors?: boolean | undefined
  readonly capacity?: CapacityTrial
}

/**
 * A run to play: a finished plan, or scenario settings. Only the thread can plan a scenario,
 * because only it knows the machines.
 */
export type Job =
  | {
      readonly plan: Plan | ScenarioPlan
      /** Marks an attempt to shrink a failure, which does not count as coverage. */
      readonly isShrinking?: true
    }
  | {
      readonly settings: ScenarioSettings & { readonly seed: number }
      /** Whether another run of the sweep searches for late work. */
      readonly skipsLateWork?: boolean
    }

/**
 * Lines that a run can write. `trace`: everything that happens. `capture`: the messages between
 * nodes. `log`: their logs. `moments`: for the page. `printed`: what programs print. All except the
 * last are JSON.
 */
export type Stream = 'trace' | 'capture' | 'log' | 'moments' | 'printed'

/** A message to the thread. */
export interface Task {
  readonly job: Job
  readonly untilMs: number
  readonly streams: readonly Stream[]
}

/** The result of a workload or of a scenario. */
export type AnyVerdict = Verdict | ScenarioVerdict

/** The progress of a run. A scenario reports only its time. */
export type AnyProgress = Partial<Progress> &
  Pick<Progress, 'virtualMs' | 'ofMs'> & {
    /** Whether the run waits for the probe of scheduled jobs. */
    readonly isProbing?: boolean
  }

/** A message from the thread. */
export type ThreadMessage =
  | { readonly type: 'started'; readonly protocol: number }
  | { readonly type: 'loaded' }
  /** The scenario is wrong. */
  | { readonly type: 'refused'; readonly reason: string; readonly mayCompile?: boolean }
  /** The scenario uses a project file that is not in `built`. */
  | { readonly type: 'unbuilt'; readonly file: string }
  | { readonly type: 'bundled'; readonly build: SharedBuild }
  | { readonly type: 'exiting'; readonly stack: string }
  | { readonly type: 'progress'; readonly progress: AnyProgress }
  | { readonly type: 'lines'; readonly stream: Stream; readonly text: string }
  | { readonly type: 'verdict'; readonly verdict: AnyVerdict }
