// Formats the results of a sweep as text. A story is the report of one seed.

import { formatAsSeconds } from '../../src/base/durations.ts'
import { describeFault } from '../runs/faults/schedule.ts'
import type { Schedule } from '../runs/faults/scheduled-fault.ts'
import type {
  HitRequest,
  LastError,
  ProgramAction,
  ProgramCrash,
  ScenarioFailure,
  ScenarioOutput,
  ScenarioVerdict,
} from '../scenarios/plan-and-result-types.ts'
import { isAboutRealIo } from '../scenarios/real-io-detector.ts'
import type { ProgramProblem } from '../scenarios/scenario.ts'
import { ownSites } from '../scenarios/stack-traces.ts'
import { describeTime } from '../scenarios/time/start.ts'
import { WORK_KINDS } from '../scenarios/work/counts.ts'
import type { WorkCounts } from '../scenarios/work/types.ts'
import {
  type Difference,
  type Ended,
  type Ending,
  endingOf,
  isOfScenario,
  type Outcome,
  type ShrunkRun,
  scheduleOf,
} from './outcome.ts'
import type { AnyVerdict } from './thread-messages.ts'
import type { Totals } from './totals.ts'
import { unreachedLines } from './unreached-timers.ts'
import { withCount } from './warning-totals.ts'

export { formatAsSeconds }

/** The status word with which a report begins. */
export const WORDS: Readonly<Record<Ending, string>> = {
  passed: 'PASSED',
  stopped: 'STOPPED',
  failed: 'FAILED',
  nondeterministic: 'NOT DETERMINISTIC',
  interrupted: 'INTERRUPTED',
  died: 'DIED',
}

const FAULTS_SHOWN_MAX = 10
const PROBLEMS_SHOWN_MAX = 10
const DEATHS_SHOWN_MAX = 10
const LOSSES_SHOWN_MAX = 6
const SEEDS_SHOWN_MAX = 12
const TEXT_LENGTH_MAX = 2_000

const CAUSES: Readonly<Record<Difference['cause'], readonly string[]>> = {
  modules: [
    'The run depends on earlier runs. Variables of modules survive crashes and seeds:',
    'move counters and caches into the function of the program, or of the scenario.',
  ],
  outside: [
    'The program uses something that is not simulated: real I/O such as node:fs or sockets,',
    'import() in a program, or variables of modules, which survive crashes and seeds.',
    'Random numbers and keys are real if a module makes them while it is imported, as with generateKeyPairSync().',
  ],
}

const FATES: Readonly<Record<HitRequest['how'], string>> = {
  outage: 'reached no server',
  delay: 'was held up',
  503: 'got status 503',
  lost: 'was carried out, but its answer was lost',
}

const WORK_NOUNS: Readonly<Record<keyof WorkCounts, readonly [one: string, many: string]>> = {
  starts: ['start', 'starts'],
  rounds: ['round', 'rounds'],
  values: ['value', 'values'],
  entries: ['entry', 'entries'],
  messages: ['message', 'messages'],
  calls: ['call', 'calls'],
  requests: ['request', 'requests'],
  writes: ['write', 'writes'],
  mockCalls: ['call of a mock', 'calls of mocks'],
}

const KEEP_ALIVE_HINT =
  'hint: a socket may notice a dead peer only at its next keep-alive, which can need a longer recovery period, such as --calm 3m'

const PROTOTYPES = [
  'Changes that a file or its packages make to built-in classes and prototypes survive crashes and seeds:',
  'install a polyfill only if it is missing, or replace its module with the option `modules`.',
]

/** Like CAUSES, for a scenario that has a program file. */
const CAUSES_WITH_FILES: typeof CAUSES = {
  modules: [
    'The run depends on earlier runs.',
    ...PROTOTYPES,
    "Variables of the scenario's own modules also survive: move them into its function.",
  ],
  outside: [...PROTOTYPES, ...CAUSES.outside],
}

/** A number with separators, as 1,234,567. */
export function figure(number: number): string {
  return number.toLocaleString('en-US')
}

/** A number and a noun, as `1 fault` or `2 faults`. */
export function counted(number: number, noun: string): string {
  return `${figure(number)} ${noun}${number === 1 ? '' : 's'}`
}

/** The first seeds of a list. */
export function listSeeds(seeds: readonly number[]): string {
  const shown = seeds.toSorted((one, other) => one - other).slice(0, SEEDS_SHOWN_MAX)
  const more = seeds.length - shown.length
  return `${shown.join(' ')}${more > 0 ? ` and ${figure(more)} more` : ''}`
}

/** The faults that began before a run failed, one a line. */
export function faultLines(verdict: AnyVerdict): string[] {
  const faults = describedFaults(verdict)
  if (faults.length === 0) return ['no fault had happened']
  const hidden = faults.length - FAULTS_SHOWN_MAX
  const lines = faults.slice(-FAULTS_SHOWN_MAX).map(({ text }) => text)
  return hidden > 0 ? [`after ${counted(hidden, 'earlier fault')}:`, ...lines] : lines
}

/** How much a failure has shrunk. */
export function describeShrinking({ verdict, faultsBefore, runs, isMinimal }: ShrunkRun): string {
  const after = scheduleOf(verdict)?.length ?? 0
  const rest = isMinimal ? '' : '; fewer may be enough'
  return `from ${counted(faultsBefore, 'fault')} to ${after} in ${counted(runs, 'run')}${rest}`
}

/** Describes a run of a scenario that failed or did not repeat. */
export function storyOf(ended: Ended<ScenarioVerdict>): string[] {
  const { verdict, twin, shrunk, difference } = ended
  if (endingOf(ended) === 'failed') {
    const smallest = shrunk?.verdict ?? verdict
    const [summary] = smallest.failure?.text.slice(0, TEXT_LENGTH_MAX).split('\n') ?? []
    return [
      `${WORDS.failed}  seed ${verdict.seed}: ${summary}`,
      ...indent(failureLines(smallest)),
      ...startLines(smallest),
      ...(shrunk !== undefined && shrunk.faultsBefore > 0
        ? [`  shrunk  ${describeShrinking(shrunk)}`]
        : []),
    ]
  }
  const failed = [verdict, twin].find((one) => one?.failure !== undefined)
  return [
    `${WORDS.nondeterministic}  seed ${verdict.seed}: two runs of the same seed differ`,
    ...indent(difference?.where === undefined ? [] : [difference.where]),
    ...indent(difference === undefined ? [] : causeLines(difference, verdict)),
    ...indent(failed === undefined ? [] : ['a run also failed:', ...indent(failureLines(failed))]),
  ]
}

/** When a run began, by the clocks of its machines. */
export function startLines({ plan: { time } }: ScenarioVerdict): string[] {
  return time === undefined ? [] : [`  began   ${describeTime(time)}`]
}

/** The first line of a summary. */
export function describeCounts(totals: Totals, isInterrupted: boolean): string {
  const { ran, of, passed } = totals
  const counts = [`${figure(passed)} passed`]
  for (const ending of ['failed', 'nondeterministic', 'died'] as const) {
    const { length } = totals.seedsOf(ending)
    if (length > 0) counts.push(`${figure(length)} ${WORDS[ending].toLowerCase()}`)
  }
  const word = WORDS[isInterrupted ? 'interrupted' : totals.ending]
  const missed = totals.missed.length > 0 ? ', but a situation was never reached' : ''
  return `${word}  ${figure(ran)} of ${figure(of)} seeds ran: ${counts.join(', ')}${missed}${describeFindings(totals)}`
}

/** The end of the verdict's line. */
export function describeFindings({ warnings, work }: Totals): string {
  const thrown = warnings.errors.length
  const stopped = work.neverWorked.filter(({ kind }) => kind === 'stopped').length
  const idle = work.neverWorked.length - stopped
  return [
    thrown === 0 ? '' : `; ${counted(thrown, 'line')} of your code threw`,
    idle === 0 ? '' : `; ${counted(idle, 'line')} of your code never worked`,
    stopped === 0 ? '' : `; ${counted(stopped, 'line')} of your code stopped working`,
  ].join('')
}

/** A line for each program, with what it has got done in all runs. */
export function workLines({ work: { programs } }: Totals): string[] {
  const width = Math.max(0, ...programs.map(({ program }) => program.length))
  return programs.map((work) => {
    const counts = WORK_KINDS.filter((kind) => kind === 'starts' || work[kind] > 0).map((kind) =>
      work[kind] === 1
        ? `1 ${WORK_NOUNS[kind][0]}`
        : `${figure(work[kind])} ${WORK_NOUNS[kind][1]}`,
    )
    return `${work.program.padEnd(width)}  ${counts.join(', ')}${counts.length > 1 ? '' : ', no work'}`
  })
}

/** The work of a scenario's programs, the results of its checks, and its warnings. */
export function checkLines(totals: Totals): string[] {
  const failed = [...totals.checks].filter(([, seeds]) => seeds.length > 0)
  return indent([
    ...workLines(totals),
    ...(totals.of === 1 ? [] : failed).map(
      ([name, seeds]) =>
        `"${name}" failed with ${counted(seeds.length, 'seed')}: ${listSeeds(seeds)}`,
    ),
    ...(totals.passed === 0 ? [] : [...totals.sometimes.keys()]).map((name) =>
      describeSometimes(totals, name),
    ),
    ...totals.functions.lines,
    ...unreachedLines(totals.unreached),
    ...totals.warnings.handled.map((error) => `handled: ${withCount(error)}`),
    ...totals.warningTexts.map((warning) => `warning: ${warning}`),
    ...errorHints(totals),
    ...(totals.work.neverWorked.length === 0
      ? []
      : [
          'hint: if a line is not meant to work here, put a part of its warning into "tolerate" of the project file, or into tolerate() of a scenario',
        ]),
    ...(totals.hint === undefined ? [] : [`hint: ${totals.hint}`]),
  ])
}

/** Why caught errors fail a sweep, and how to accept them. */
function errorHints({ warnings: { errors, failures, patterns } }: Totals): string[] {
  if (errors.length === 0) return []
  const reasons = failures.map(
    ({ site, seed }) =>
      `hint: no run has recovered from the error at ${site}, so it fails the sweep. --seed ${seed} shows it`,
  )
  if (patterns.length === 0) {
    return [
      'hint: --fail-on-errors fails on such errors, unless their cause is that of a fault, or their text is in "tolerate" of the project file, or in tolerate() of a scenario',
    ]
  }

  const quoted = patterns.map((pattern) => JSON.stringify(pattern))
  return [
    ...reasons,
    'hint: if such an error is no bug, paste the first line into the project file, or the second into a scenario:',
    `  "tolerate": [${quoted.join(', ')}],`,
    `  ${quoted.map((pattern) => `tolerate(${pattern})`).join('; ')}`,
  ]
}

/** How often a `sometimes` check was true. */
export function describeSometimes(totals: Totals, name: string): string {
  const count = totals.sometimes.get(name) ?? 0
  const runs = counted(totals.ran, 'run')
  if (count > 0) return `"${name}" was true in ${figure(count)} of ${runs}`
  return totals.missed.includes(name)
    ? `"${name}" was never true in ${runs}: run more seeds, or add the faults that lead there. For a time of day, set time.start`
    : `"${name}" was not true in ${runs}; that is a failure only after many seeds, if all of them pass`
}

/** Converts an outcome to the result that the web page's end() takes. */
export function pageResultOf(outcome: Outcome) {
  const ending = endingOf(outcome)
  if (outcome.type !== 'ended') return { verdict: ending }
  const { verdict } = outcome
  const faults = describedFaults(verdict)
  if (!isOfScenario(verdict)) return { ...verdict, verdict: ending, faults }
  const { virtualSeconds, failure } = verdict
  const check = failure && {
    name: failure.check,
    at: failure.at,
    seen: failure.text,
    cause: explanationLines(verdict),
  }
  return { verdict: ending, virtualSeconds, faults, ...(check && { check }) }
}

/** Indents each line of some texts. */
export function indent(texts: readonly string[]): string[] {
  return texts.flatMap((text) => text.split('\n').map((line) => `  ${line}`))
}

/** The faults of the schedule, and those that the scenario has chosen, in their order. */
function describedFaults(verdict: AnyVerdict): { at: number; text: string }[] {
  const drawn = playedOf(verdict).map((fault) => ({ at: fault.at, text: describeFault(fault) }))
  const chosen = isOfScenario(verdict) ? (verdict.failure?.chosen ?? []) : []
  return [...drawn, ...chosen].sort((one, other) => one.at - other.at)
}

/** The faults that had begun when the run ended. */
function playedOf(verdict: AnyVerdict): Schedule {
  return (isOfScenario(verdict) ? verdict.played : verdict.schedule) ?? []
}

function causeLines({ cause }: Difference, verdict: ScenarioVerdict): readonly string[] {
  const { realRandomness = [], warnings, hasFiles } = verdict
  const lines = (hasFiles ? CAUSES_WITH_FILES : CAUSES)[cause]
  if (cause === 'modules' || realRandomness.length === 0) return lines
  return [
    'The seed does not decide the random numbers of these calls:',
    ...indent(realRandomness),
    'Use Ed25519 or X25519 keys from generateKeyPairSync(), a fixed key, or a stand-in in the scenario.',
    ...(warnings.some(isAboutRealIo) ? lines : []),
  ]
}

function failureLines(verdict: ScenarioVerdict): string[] {
  return [...faultLines(verdict), ...explanationLines(verdict)]
}

/** What has failed, and what the programs did and lost before. */
function explanationLines(verdict: ScenarioVerdict): string[] {
  const { at = 0, text = '', stack = '', ...more } = verdict.failure ?? {}
  const {
    problems = [],
    deaths = [],
    requests = [],
    printed,
    caught,
  }: Partial<ScenarioFailure> = more
  const frames = stack.split('\n').flatMap((line) => (line.trim() === '' ? [] : line.trim()))
  return [
    `at ${formatAsSeconds(at)} ${text.slice(0, TEXT_LENGTH_MAX)}`,
    ...indent(frames),
    ...(caught === undefined ? [] : caughtLines(caught)),
    ...actionLines(verdict.failure?.actions ?? []),
    ...(printed === undefined || isSameError(printed, caught) ? [] : printedLines(printed)),
    ...requests.flatMap(requestLines),
    ...deaths.slice(-DEATHS_SHOWN_MAX).flatMap(deathLines),
    ...problemLines(problems),
    ...(verdict.failure?.hasSockets ? [KEEP_ALIVE_HINT] : []),
  ]
}

function actionLines(actions: readonly ProgramAction[]): string[] {
  if (actions.length === 0) return []
  const lines = actions.toReversed().flatMap(({ at, name, kind, text, sites, count }) => {
    const verb = kind === 'request' ? 'sent' : 'called'
    const earlier = count > 1 ? `, after ${counted(count - 1, `earlier ${kind}`)} there` : ''
    return [
      `at ${formatAsSeconds(at)} ${name} ${verb} ${text}`,
      ...sites.map((site, index) => (index === 0 ? `  at ${site}${earlier}` : `  at ${site}`)),
    ]
  })
  return ['the last actions, newest first:', ...indent(lines)]
}

function requestLines({ at, name, text, how, sites, isAwaited }: HitRequest): string[] {
  const [site, ...callers] = sites
  const fate = `${isAwaited ? '' : 'was not awaited, and '}${FATES[how]}`
  return [
    `at ${formatAsSeconds(at)} ${name} sent ${text}:`,
    `  fetch()${site === undefined ? '' : ` at ${site}`} ${fate}`,
    ...callers.map((caller) => `    called at ${caller}`),
  ]
}

function caughtLines({ at, name, text, site }: LastError): string[] {
  return [
    `the last caught error, at ${formatAsSeconds(at)} in ${name}: ${text}`,
    ...(site === undefined ? [] : [`  at ${site}`]),
  ]
}

function isSameError({ at, name }: ScenarioOutput, caught: LastError | undefined): boolean {
  return at === caught?.at && name === caught.name
}

function printedLines({ at, name, text }: ScenarioOutput): string[] {
  const [first = ''] = text.trimStart().split('\n')
  const sites = ownSites({ stack: text }).slice(0, 1)
  return [
    `at ${formatAsSeconds(at)} ${name} printed ${first.slice(0, TEXT_LENGTH_MAX)}`,
    ...sites.map((site) => `  at ${site}`),
  ]
}

function deathLines({ at, name, by, files, unfinished }: ProgramCrash): string[] {
  const work = unfinished.map(
    ({ text, site, isAwaited }) =>
      `${text} at ${site} ${isAwaited ? '' : 'was not awaited, and '}had not finished`,
  )
  const lost = files.map(({ path, text }) => `${path} ${text}`)
  return [
    `when ${name} ${by === 'power' ? 'lost power' : 'was killed'} at ${formatAsSeconds(at)}:`,
    ...indent(firstLines([...new Set(work)], LOSSES_SHOWN_MAX, 'more call')),
    ...indent(firstLines(lost, LOSSES_SHOWN_MAX, 'more file')),
  ]
}

function problemLines(problems: readonly ProgramProblem[]): string[] {
  const lines = problems.map(({ name, code, text }) => `${name} had the problem ${code}: ${text}`)
  return firstLines(lines, PROBLEMS_SHOWN_MAX, 'more problem')
}

/** The first lines of a list, and a count of the others. */
function firstLines(lines: string[], countMax: number, noun: string): string[] {
  const hidden = lines.length - countMax
  return hidden > 0 ? [...lines.slice(0, countMax), `and ${counted(hidden, noun)}`] : lines
}
