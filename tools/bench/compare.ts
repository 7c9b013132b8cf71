/**
 * Compares the speed of Lyre with others in the same run: `npm run bench`, or
 * `npm run bench -- --help`. Only ratios are meaningful, because a busy machine may be a third
 * slower an hour later, for all contenders. The exit code is 0 if every contender gave a result, no
 * message was lost and, with `--gate`, all checks passed.
 */

import { execFileSync } from 'node:child_process'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { arch, availableParallelism, cpus, platform, totalmem } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { CASES, type Contest, contestsOf, gateContests, OURS, USUAL } from './cases.ts'
import { drawChart } from './chart.ts'
import { ROOT } from './paths.ts'
import { compete, gateLine, isPassed, type Outcome, tableHead, tableLines } from './report.ts'
import { type Contestant, lyreIn, nameOfLyre, RIVAL_NAMES, rival } from './trials.ts'

const GATE_ROUNDS = 3

const HELP = `npm run bench -- [compare] [options]

  --case NAME[,NAME]    what to measure, see below; default: all but scale, the curves
  --size N[,N]          octets of content, and how many of what a curve counts; default: those of each case
  --rounds N            how often each contender is measured; default: 5
  --rival NAME[,NAME]   ${RIVAL_NAMES.join(', ')}, or none; default: all that are installed
                        a rival that you name has to be installed
  --lyre DIR            another build of Lyre beside ours, a package or its dist/; may be given again
  --json FILE           all single values, and what they were measured with
  --svg FILE            the rates and round trips as a chart
  --gate                the small set that a commit has to pass, against net alone
  --help                this

Cases:
${Object.entries(CASES)
  .map(([name, { about }]) => `  ${name.padEnd(17)} ${about}`)
  .join('\n')}`

/** @throws Error for an unknown option. */
function readOptions() {
  const { values } = parseArgs({
    options: {
      case: { type: 'string', default: USUAL.join(',') },
      size: { type: 'string' },
      rounds: { type: 'string', default: '5' },
      rival: { type: 'string' },
      lyre: { type: 'string', multiple: true, default: [] },
      json: { type: 'string' },
      svg: { type: 'string' },
      gate: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  })
  const list = (text: string) => text.split(',').map((each) => each.trim())
  return {
    ...values,
    cases: list(values.case),
    sizes: values.size === undefined ? undefined : list(values.size).map(positive),
    rounds: positive(values.rounds),
    rivals:
      values.rival === undefined ? undefined : list(values.rival).filter((name) => name !== 'none'),
  }
}

function positive(text: string): number {
  const value = Number(text)
  if (Number.isInteger(value) && value > 0) return value
  throw new Error(`${text} is no positive integer`)
}

/** The packed build, unpacked in a folder where the project's dependencies are found. */
function packLyre(): string {
  const folder = join(ROOT, 'dist-tools/bench/node_modules/lyre')
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  // The npm script has built it.
  const args = ['pack', '--silent', '--ignore-scripts', '--pack-destination', 'dist-tools/bench']
  const file = execFileSync('npm', args, { cwd: ROOT, encoding: 'utf8' }).trim()
  execFileSync(
    'tar',
    ['-xzf', join('dist-tools/bench', file), '-C', folder, '--strip-components=1'],
    {
      cwd: ROOT,
    },
  )
  return folder
}

/**
 * The contenders. Without names, they include all rivals that can be measured, and it prints why
 * others cannot.
 * @throws Error if a named rival cannot be measured.
 */
function invite(rivals: readonly string[] | undefined, lyres: readonly string[]): Contestant[] {
  const found = (rivals ?? RIVAL_NAMES).map(rival)
  const missing = found.filter((each) => typeof each === 'string')
  if (rivals !== undefined && missing.length > 0) throw new Error(missing.join('\n'))
  for (const reason of missing) console.log(`left out: ${reason}`)
  return [
    lyreIn(packLyre(), OURS),
    ...lyres.map((folder) => lyreIn(folder, nameOfLyre(folder))),
    ...found.filter((each) => typeof each !== 'string'),
  ]
}

function progress(text: string): void {
  if (process.stderr.isTTY) process.stderr.write(`\r\x1b[K${text}`)
}

async function measure(contests: readonly Contest[], rounds: number): Promise<Outcome[]> {
  const outcomes: Outcome[] = []
  console.log(tableHead())
  for (const contest of contests) {
    const outcome = await compete(contest, { rounds, earlier: outcomes }, progress)
    outcomes.push(outcome)
    console.log(tableLines(outcome).join('\n'))
  }
  return outcomes
}

/** A check is repeated once, because a busy moment can make it fail. */
async function gate(contestants: readonly Contestant[]): Promise<Outcome[]> {
  const contests = gateContests(contestants)
  const first = await measure(contests, GATE_ROUNDS)
  const doubtful = contests.filter((_, index) => !isPassed(first[index]))
  const second = doubtful.length === 0 ? [] : await measure(doubtful, GATE_ROUNDS)
  const outcomes = contests.flatMap((contest, index) => {
    const again = doubtful.indexOf(contest)
    return (again < 0 ? first[index] : second[again]) ?? []
  })
  console.log('')
  for (const outcome of outcomes) console.log(gateLine(outcome))
  if (!outcomes.every(isPassed)) process.exitCode = 1
  return outcomes
}

function writeJson(
  file: string,
  contestants: readonly Contestant[],
  about: { readonly date: Date; readonly rounds: number; readonly outcomes: readonly Outcome[] },
): void {
  const machine = {
    system: `${platform()} ${arch()}`,
    processor: cpus()[0]?.model,
    cores: availableParallelism(),
    memoryBytes: totalmem(),
  }
  const versions = Object.assign(
    { node: process.version },
    ...contestants.map((each) => each.versions),
  )
  writeFileSync(file, `${JSON.stringify({ machine, versions, ...about }, undefined, 2)}\n`)
}

async function main(): Promise<void> {
  const options = readOptions()
  if (options.help) return console.log(HELP)
  const date = new Date()
  const contestants = options.gate ? invite(['net'], []) : invite(options.rivals, options.lyre)
  const outcomes = options.gate
    ? await gate(contestants)
    : await measure(
        options.cases.flatMap((name) => contestsOf(name, contestants, options.sizes)),
        options.rounds,
      )
  const rounds = options.gate ? GATE_ROUNDS : options.rounds
  if (options.json !== undefined) {
    writeJson(options.json, contestants, { date, rounds, outcomes })
  }
  if (options.svg !== undefined) writeFileSync(options.svg, drawChart(outcomes))
  // The table has room only for the first line, which rarely names the cause of a crash.
  for (const { failure } of outcomes.flatMap(({ contenders }) => contenders)) {
    if (failure === undefined) continue
    console.error(`\n${failure}`)
    process.exitCode = 1
  }
}

try {
  await main()
} catch (error) {
  console.error(error instanceof Error ? error.message : error)
  process.exitCode = 2
}
