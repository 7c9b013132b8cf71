// What the author of a scenario writes: programs, and the checks that they have to pass under
// random faults.

import type { Right } from '../../protocol/devices/rights.ts'
import type { Problem } from '../../protocol/status/status.ts'
import { refuseUnknownOptions } from '../../src/base/unknown-options.ts'
import { UsageError } from '../../src/errors.ts'
import type { NetworkKey } from '../../src/node/security/network-key.ts'
import type { CheckedFaults } from '../runs/faults/fault-names.ts'
import type { RunWifi } from '../runs/wifi.ts'
import type { ProgramFileOptions, ProgramFiles } from './files/types.ts'
import type { ProgramContext, ProgramOptions, Programs } from './program-types.ts'
import type { ProjectOptions, SimulatedProject } from './project/types.ts'
import type { ScriptTools } from './script/types.ts'
import type { ScenarioTime } from './time/start.ts'

/**
 * The faults of a scenario, and how long it runs. Flags of `lyre sim` and options of check()
 * replace these.
 */
export interface ScenarioOptions<List extends string = string> {
  /**
   * `none`, `everyday` for a random choice in each run, or a list such as `everyday,full,clock=0`.
   * Default: `everyday`.
   */
  readonly faults?: List | undefined
  /** How long there are faults, in virtual milliseconds. Default: 60,000. */
  readonly stormMs?: number | undefined
  /**
   * How long the run then goes on without faults. Nodes need up to 50,000 to find each other again.
   * Default: 50,000.
   */
  readonly calmMs?: number | undefined
  /**
   * The WiFi that all machines share: `'g'`, `'n'`, its settings, or `'none'` for cables. Default:
   * `'none'`.
   */
  readonly wifi?: RunWifi | undefined
  /**
   * Whether real files, sockets and other real I/O end the run with an error, in place of a
   * warning. Default: false.
   */
  readonly strict?: boolean | undefined
  /**
   * Whether a run fails if a program prints an error, or a handler throws one, that no fault or
   * mock explains. Otherwise that is a warning. Default: false.
   */
  readonly failOnErrors?: boolean | undefined
  /**
   * With `'random'`, the seed picks the date and the time of day, mostly just before a full hour or
   * a scheduled job. An object can fix the start or the time zone. Default: each run begins on 1
   * January 2026 at 00:00 UTC, in the time zone of the simulator.
   */
  readonly time?: ScenarioTime | undefined
}

/** A problem of the node of a program, as in `lyre.problems()`. */
export interface ProgramProblem extends Problem {
  /** The name of the copy, such as `till-2`. */
  readonly name: string
}

/**
 * What the function of a scenario gets. A check is synchronous, and returns a boolean or throws.
 */
export interface ScenarioTools {
  /**
   * Adds a program. `main` is called at the beginning, and again after each crash. An error that it
   * does not catch fails the run.
   * @param main returns or resolves to what checks need to see. If no check needs anything, it may
   *   run forever.
   */
  program<State>(
    name: string,
    main: (context: ProgramContext) => State,
    options?: ProgramOptions,
  ): Programs<Awaited<State>>
  /**
   * Adds a program that is a file: an ES module, CommonJS or TypeScript. Each start has fresh
   * modules, its own `process`, simulated nodes, and the simulated disk behind `node:fs`. What
   * cannot be simulated fails the run. It needs the package esbuild.
   * @param file a URL such as `new URL('./main.mjs', import.meta.url)`, or an absolute path.
   */
  program<Exports = Readonly<Record<string, unknown>>>(
    name: string,
    file: string | { readonly href: string },
    options?: ProgramFileOptions,
  ): ProgramFiles<Exports>
  // TypeScript 7 reports only the error of the last overload, so this one knows functions too.
  /** Adds a program of either kind. */
  program<Exports = Readonly<Record<string, unknown>>, Given = unknown>(
    name: string,
    source: Given extends (context: never) => unknown
      ? Given & ((context: ProgramContext) => unknown)
      : string | { readonly href: string },
    options?: Given extends (context: never) => unknown ? ProgramOptions : ProgramFileOptions,
  ): ProgramFiles<Exports>
  /**
   * Adds the machines of lyre.jsonc with their programs, mocks and rights, except commands of Lyre.
   * The run fails if one of these programs crashes, lacks a right, or has not recovered at the end.
   */
  project(options?: ProjectOptions): SimulatedProject
  /**
   * Adds chosen faults and steps, as an async function that begins with the programs. The recovery
   * period begins when it has ended. An error that it throws fails the run.
   */
  script(play: (tools: ScriptTools) => unknown): void
  /** Accepts the caught errors whose name or message has this text, or matches this pattern. */
  tolerate(error: string | RegExp): void
  /**
   * Gives a role of devices a right, as `lyre allow` does.
   * @param pattern names, in which `*` stands for any text. `join` needs none.
   */
  allow(role: string, right: Right, pattern?: string): void
  /** Removes a rule, such as `set *` of the role `everyone`. */
  disallow(role: string, right: Right, pattern?: string): void
  /** Adds a check that has to be true each time that programs have done something. */
  always(name: string, check: () => boolean): void
  /**
   * Adds a check that has to be true at the end of the recovery period (`calmMs`), or within five
   * seconds after it.
   */
  eventually(name: string, check: () => boolean): void
  /**
   * Adds a check that has to be true at some time in at least one of all runs. It shows that the
   * runs reach a situation.
   */
  sometimes(name: string, check: () => boolean): void
  /** What is wrong with the nodes of all programs right now, for checks. */
  problems(): ProgramProblem[]
  /** The virtual milliseconds since the run began. No fault changes this clock. */
  now(): number
  /**
   * A key for the node option `networkKey`, to seal the network. If the scenario has roles or
   * rules, each program using it is a device.
   */
  readonly networkKey: NetworkKey
}

/** The result of scenario(). Export it as the default of a file. */
export interface Scenario {
  readonly define: (tools: ScenarioTools) => void
  readonly options: ScenarioOptions
}

/**
 * Marks scenarios. It is a global symbol, because the scenario and the command that runs it may use
 * different copies of Lyre.
 */
const BRAND = Symbol.for('lyre.scenario')

/**
 * Describes programs and their checks, for `lyre sim FILE` and check(). Inside, timers, clocks and
 * random numbers are virtual.
 * @param define called again for each run. Its variables outlive the crashes of programs, so checks
 *   can keep their records there. Variables of modules outlive crashes and also runs, so programs
 *   that are functions must not keep their state in them.
 * @param options the compiler checks the names in a literal `faults`.
 * @throws UsageError if an argument is wrong.
 */
export function scenario<List extends string = string>(
  define: (tools: ScenarioTools) => void,
  options: ScenarioOptions<CheckedFaults<List>> = {},
): Scenario {
  if (typeof define !== 'function') {
    throw new UsageError('scenario() needs a function: scenario(({ program, always }) => { ... })')
  }
  refuseUnknownOptions('a scenario', options, {
    faults: true,
    stormMs: true,
    calmMs: true,
    wifi: true,
    strict: true,
    failOnErrors: true,
    time: true,
  })
  return Object.assign({ define, options }, { [BRAND]: true })
}

/** Whether a value is a result of scenario(). */
export function isScenario(value: unknown): value is Scenario {
  return typeof value === 'object' && value !== null && BRAND in value
}
