// The flags of `lyre sim`, and the runs that they describe.

import { closeSync, openSync, readSync } from 'node:fs'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { type RunWifi, UsageError } from '../../../sim/index.ts'
import { FAULT_KINDS } from '../../../sim/runs/faults/fault-list-parser.ts'
import { type Plan, planRun, type RunOptions, readRepro } from '../../../sim/runs/run.ts'
import { WORKLOADS, type WorkloadName } from '../../../sim/runs/workloads.ts'
import { readingRepro } from '../../../sim/sweeps/repro-file.ts'
import { commandLine } from '../../../sim/sweeps/scenario-report.ts'
import type { ScenarioSettings } from '../../../sim/sweeps/thread-messages.ts'
import type { Seeds } from '../../../sim/sweeps/totals.ts'
import { readWifi, wifiLine } from '../../../sim/sweeps/wifi-flag.ts'
import { decodeText } from '../../../src/base/text-encoding.ts'
import { ownCommand } from '../../../src/fleet/common/typed-commands.ts'
import { LOG_LEVELS, type LogLevel } from '../../../src/index.ts'
import { unpackWhole } from '../../../src/json-lines/gzip-files.ts'
import { parseForeignJson } from '../../../src/json-lines/saved-json.ts'
import { integer, parseDuration, parseHttpAddress, withJson } from '../../shared/flags.ts'
import type { HttpAddress } from '../../shared/metrics-server.ts'
import type { ProjectSettings } from '../../shared/project.ts'

/** The flags of `lyre sim` and of `lyre sim replay`. */
export interface SimSettings extends ProjectSettings {
  readonly nodes?: number
  readonly seed?: number
  readonly seeds?: Seeds
  readonly hours?: number
  readonly minutes?: number
  readonly workload?: WorkloadName
  readonly faults?: string
  readonly fidelity?: 'wire' | 'message'
  readonly wifi?: RunWifi
  /**
   * The name of the scenario's program for which to measure how many copies one access point can
   * carry.
   */
  readonly capacity?: string
  /**
   * The fault-free period in which the nodes have to converge. It is in milliseconds, as are
   * `until` and `budget`.
   */
  readonly calm?: number
  readonly json?: true
  /** A file, or true for standard output. */
  readonly trace?: string | true
  /** A file for the messages between nodes. */
  readonly traceZre?: string
  /** A folder for the logs of all nodes. Nodes log if it or `logLevel` is given. */
  readonly log?: string
  readonly logLevel?: LogLevel
  readonly web?: true
  /** Where to serve the page. */
  readonly listen?: HttpAddress
  readonly until?: number
  readonly twice?: true
  readonly jobs?: number
  readonly budget?: number
  readonly bail?: true
  /** The folder for repro files. */
  readonly repro: string
  /** The maximum number of runs for shrinking one failure. */
  readonly shrink?: number
  /** A file for a JUnit report. */
  readonly junit?: string
  readonly strict?: true
  readonly failOnErrors?: true
  /** Milliseconds of CPU time after which a callback counts as an endless loop. */
  readonly hang?: number
  /** For a replay: overrides the scenario named in the repro file. */
  readonly scenario?: string
  readonly shrunk?: true
}

/** A planned run, with what is needed to repeat it. */
export interface PlannedRun {
  readonly plan: Plan
  /** The options from which the plan was made. A repro file only has the plan. */
  readonly options?: RunOptions
  /** The command line that repeats the run. */
  readonly replay: string
  /** The result of the run according to the repro file. */
  readonly recorded?: { readonly invariant: string; readonly digest: string }
}

const NODES_MAX = 10_000
const JOBS_MAX = 1_024
const HOUR_MS = 3_600_000
const MINUTE_MS = 60_000
const MS_MAX = 1e12
/** Limit for reading a repro file, which normally has a few kilobytes. */
const REPRO_BYTES_MAX = 16_777_216

/** Describes workloads and faults for --help. */
export const SIM_HELP = `Workloads:
${Object.entries(WORKLOADS)
  .map(([name, what]) => wrapped(name, what))
  .join('\n')}

Faults, separated by commas:
${wrapped('swarm', 'a random choice, made by the seed; the default of workloads')}
${wrapped('everyday', 'crashes, power cuts, partitions, pauses, clock steps, bad links and failing fetch(); the default of scenarios')}
${wrapped('none', 'no faults')}
${wrapped('kinds', FAULT_KINDS.join(', '))}
${wrapped('', 'some take a value: loss=0.3, stall=20s, partition=halves+oneway; everyday,full adds full disks; swarm,crash=0 leaves out crashes')}

WiFi:
${wrapped('g, n', '802.11g or 802.11n. Settings may follow: n,basicRateMbps=6,broadcastLoss=0.05,dtimMs=205,isolation')}
${wrapped('none', 'cables; the default, except that swarm draws a WiFi for some runs of a workload')}`

/** Adds the flags that describe a run. */
export function withPlan(command: Command): Command {
  return command
    .option(
      '--seed <n>',
      'seed of the run; the same seed repeats it (default random; for a file, see --seeds)',
      integer(0),
    )
    .addOption(
      new Option(
        '--seeds <a..b>',
        'play a run for each seed from A to B; N is 1..N (default 1..100 for a file)',
      ).argParser(parseSeeds),
    )
    .option('--nodes <n>', 'number of nodes (default 10)', integer(2, NODES_MAX))
    .option('--hours <n>', 'virtual time; --hours and --minutes add up', positive)
    .option(
      '--minutes <n>',
      'virtual time (default 10 without --hours); for a file, the time with faults (default that of the scenario, or 1)',
      positive,
    )
    .addOption(
      new Option('--workload <name>', 'what the nodes do (default book)').choices(
        Object.keys(WORKLOADS),
      ),
    )
    .option('--faults <line>', 'faults, such as loss=0.1,burst=3s; see below')
    .option('--wifi <line>', 'all nodes share an access point: g or n; see below', parseWifi)
    .option('--capacity <program>', 'with a file and --wifi: how many copies of that program fit')
    .addOption(
      new Option(
        '--fidelity <kind>',
        'wire (default) simulates every byte; message is faster, for many nodes',
      ).choices(['wire', 'message']),
    )
    .option(
      '--calm <duration>',
      'time without faults before the nodes have to agree (default that of the scenario, or 50s)',
      parseDuration,
    )
    .option(
      '--jobs <n>',
      'with several seeds: runs at the same time (default all cores)',
      integer(1, JOBS_MAX),
    )
    .option(
      '--budget <duration>',
      'with several seeds: start no run after this time, and end long ones',
      parseDuration,
    )
    .option('--bail', 'with several seeds: stop at the first that fails')
    .option('--repro <folder>', 'folder for files that repeat a failed run', '.')
    .option(
      '--shrink <runs>',
      'most runs in the search for fewer faults (default 100; fewer for long runs)',
      integer(0),
    )
    .option('--junit <file>', 'write a JUnit report, with a test for each check')
    .option('--strict', 'with a file: end with 2 if a program uses real files or sockets')
    .option(
      '--fail-on-errors',
      'with a file: fail on an error or an early exit that no fault explains',
    )
}

/** Adds the flags that a run from a seed and a repeated run have in common. */
export function withWatch(command: Command): Command {
  return withJson(command, 'write the result as JSON in the last line')
    .option('--web', 'show the run in a dashboard, until Ctrl-C')
    .option('--listen <place>', 'with --web: [HOST:]PORT of the page', parseHttpAddress)
    .option('--until <time>', 'stop at this virtual time: 13m, 90s or 00:13:08.5', parseInstant)
    .option('--trace [file]', 'write everything that happens as JSON (default to standard output)')
    .option('--trace-zre <file>', 'save all messages between nodes, for lyre trace show')
    .option('--log <folder>', 'save the logs of all nodes, for lyre log show')
    .addOption(
      new Option('--log-level <level>', 'how much the nodes log (default info with --log)').choices(
        Object.keys(LOG_LEVELS),
      ),
    )
    .option('--twice', 'play it twice, and end with 3 if the runs differ')
    .option(
      '--hang <duration>',
      'processor time after which a callback of a scenario counts as an endless loop (default 10s; more on a slow machine)',
      parseDuration,
    )
}

/** The flags that only Lyre's own workloads have. */
export const WORKLOAD_FLAGS = [
  'nodes',
  'workload',
  'fidelity',
  'traceZre',
  'log',
  'logLevel',
  'shrunk',
] as const

/** The first of these flags that is set, as users type it. */
export function firstFlag(
  settings: SimSettings,
  names: readonly (keyof SimSettings)[],
): string | undefined {
  const name = names.find((one) => settings[one] !== undefined)
  return name && `--${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`
}

/** The scenario options that the flags override. */
export function scenarioSettingsOf(settings: SimSettings): ScenarioSettings {
  const { faults, calm, wifi, strict, failOnErrors } = settings
  const times = { stormMs: timeOf(settings).ms, calmMs: calm && Math.round(calm) }
  return {
    faults,
    ...times,
    ...(wifi !== undefined && { wifi }),
    ...(strict && { strict }),
    ...(failOnErrors && { failOnErrors }),
  }
}

/**
 * The run of a workload that the flags describe.
 * @throws UsageError if the flags contradict each other.
 */
export function runOfSeed(settings: SimSettings, seed: number): PlannedRun {
  const { nodes, workload, faults = 'swarm', fidelity, calm, wifi } = settings
  const log = levelOf(settings)
  const plan = planRun({
    seed,
    faults,
    ...timeOf(settings),
    ...(nodes !== undefined && { nodes }),
    ...(workload !== undefined && { workload }),
    ...(fidelity !== undefined && { fidelity }),
    ...(calm !== undefined && { calmMs: calm }),
    ...(log !== undefined && { log }),
    ...(wifi !== undefined && { wifi }),
  })

  const planned = plan.wifi ?? wifi
  // Spell out all defaults, so that a later version repeats the same run.
  const options: RunOptions = {
    seed,
    nodes: plan.nodes,
    workload: plan.workload,
    faults,
    fidelity: plan.fidelity,
    ms: plan.ms,
    ...(calm !== undefined && { calmMs: calm }),
    ...(log !== undefined && { log }),
    ...(planned !== undefined && { wifi: planned }),
  }

  const words = [
    ...['--seed', plan.seed, '--nodes', plan.nodes, '--workload', plan.workload],
    ...['--faults', faults, '--fidelity', plan.fidelity, '--minutes', plan.ms / MINUTE_MS],
    ...(calm === undefined ? [] : ['--calm', `${calm}ms`]),
    ...(log === undefined ? [] : ['--log-level', log]),
    ...(planned === undefined ? [] : ['--wifi', wifiLine(planned)]),
  ]
  return { plan, options, replay: commandLine(ownCommand(), words) }
}

/**
 * The JSON of a repro file.
 * @throws UsageError if it has none.
 */
export function readReproFile(file: string): unknown {
  return readingRepro(file, () => {
    const bytes = unpackWhole(bytesOf(file), file, REPRO_BYTES_MAX)
    return parseForeignJson(decodeText(bytes, 'it'), REPRO_BYTES_MAX)
  })
}

/**
 * Reads the run from a workload's repro file.
 * @throws UsageError if the file is not a repro file.
 */
export function runOfFile(
  file: string,
  settings: SimSettings,
  whole = readReproFile(file),
): PlannedRun {
  const json: unknown = settings.shrunk ? Object(whole).shrunk : whole
  if (json === undefined) throw new UsageError(`${file} has no shrunk run; leave out --shrunk`)
  const saved = readingRepro(file, () => readRepro(json))
  const log = settings.logLevel ?? saved.log ?? levelOf(settings)
  if (log !== saved.log) {
    const had = saved.log === undefined ? 'had no logs' : `logged at the level ${saved.log}`
    throw new UsageError(
      `the run of ${file} ${had}, and logs are messages too, so this would be another run: use --trace or --web, or search again with --log-level ${log}`,
    )
  }
  const { invariant, digest } = json as Record<string, unknown>
  const replay = commandLine(ownCommand(), [
    'replay',
    file,
    ...(settings.shrunk ? ['--shrunk'] : []),
  ])
  if (typeof invariant !== 'string' || typeof digest !== 'string') {
    return { plan: saved, replay }
  }
  return { plan: saved, replay, recorded: { invariant, digest } }
}

/**
 * Reads a file, and fails beyond REPRO_BYTES_MAX. This also works for pipes and devices, whose size
 * is unknown.
 */
function bytesOf(path: string): Uint8Array {
  const bytes = Buffer.alloc(REPRO_BYTES_MAX + 1)
  const file = openSync(path, 'r')
  try {
    for (let length = 0; length < bytes.length; ) {
      const count = readSync(file, bytes, length, bytes.length - length, null)
      if (count === 0) return bytes.subarray(0, length)
      length += count
    }
    throw new Error(`it is larger than ${REPRO_BYTES_MAX} bytes`)
  } finally {
    closeSync(file)
  }
}

function levelOf({ log, logLevel }: SimSettings): LogLevel | undefined {
  return logLevel ?? (log === undefined ? undefined : 'info')
}

function timeOf({ hours, minutes }: SimSettings): { readonly ms?: number } {
  if (hours === undefined && minutes === undefined) return {}
  const ms = Math.round((hours ?? 0) * HOUR_MS + (minutes ?? 0) * MINUTE_MS)
  if (ms >= 1_000 && ms <= MS_MAX) return { ms }
  throw new UsageError('the time of --hours and --minutes has to be from a second to 30 years')
}

function positive(text: string): number {
  const number = /^(\d*\.)?\d+$/.test(text) ? Number(text) : 0
  if (number > 0) return number
  throw new InvalidArgumentError('It has to be a number above 0, such as 24 or 0.5.')
}

function parseWifi(text: string): RunWifi {
  try {
    return readWifi(text)
  } catch (error) {
    throw new InvalidArgumentError(`${(error as Error).message}.`)
  }
}

function parseSeeds(text: string): Seeds {
  const [, from = '1', to = ''] = /^(?:(\d+)\.\.)?(\d+)$/.exec(text) ?? []
  const first = Number(from)
  const last = Number(to)
  if (to !== '' && first <= last && last <= Number.MAX_SAFE_INTEGER) return { first, last }
  throw new InvalidArgumentError('Seeds are FIRST..LAST, such as 1..500, or a count.')
}

function parseInstant(text: string): number {
  const [, hours, minutes, seconds] = /^(\d+):(\d{2}):(\d{2}(?:\.\d+)?)$/.exec(text) ?? []
  if (hours === undefined) return parseDuration(text)
  const ms = Number(hours) * HOUR_MS + Number(minutes) * MINUTE_MS + Number(seconds) * 1_000
  return Math.ceil(ms)
}

/** A name and its description, in lines of up to 80 columns. */
function wrapped(name: string, what: string): string {
  const indent = ' '.repeat(14)
  const lines: string[] = []
  let line = `  ${name}`.padEnd(indent.length - 1)
  for (const word of what.split(' ')) {
    if (line.length + 1 + word.length > 79) {
      lines.push(line)
      line = indent.slice(1)
    }
    line += ` ${word}`
  }
  return [...lines, line].join('\n')
}
