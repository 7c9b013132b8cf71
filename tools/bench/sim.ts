/**
 * The speed of the simulator: `npm run bench -- sim`, or
 * `npm run bench -- sim --nodes 100 --fidelity message --seconds 60`. Each line is the median of
 * some runs, with the digest on: virtual seconds for each second of real time and of processor
 * time, which a busy machine changes less, and the number of events. First come whole runs, as
 * `lyre sim --faults none` runs them, with all checkers. With `--bare`, only the core runs, with an
 * observer of all events. Then comes a full mesh, and last the figures of scenarios (sweeps.ts).
 *
 * `--lyre DIR` compares this build with another one: a package or its dist/. Each round measures
 * both, each in a new process, and the result is the median of the ratios within the rounds.
 */

import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { parseArgs, promisify } from 'node:util'
import type { Lyre } from 'lyre'
import type { HistoryObserver, Random, Simulation } from 'lyre/sim'
import { benchCosts } from './sim-costs.ts'
import { benchGreenhouse, GREENHOUSE } from './sim-greenhouse.ts'
import { benchSweeps } from './sweeps.ts'
import { loadWorkloads } from './workloads.ts'

const HELP = `npm run bench -- sim [options]

  --nodes N        how many nodes; default: several cases
  --fidelity F     wire or message; default: both
  --seconds N      virtual seconds of each run; default: 60
  --runs N         how often each case runs; default: 5
  --bare           the core alone, without the checker
  --mesh           a full mesh
  --scenarios      only lyre sim FILE: speed, memory, shrinking and repro files
  --greenhouse     processor time of a seed, a single run and a shrunk failure
  --costs          processor time of the starter, the cold store and 200 nodes; installs from npm
  --seeds N        how many seeds each scenario plays; default: 200, greenhouse 10, costs 100
  --lyre DIR       compares this build with another one: a package or its dist/
  --help           this`

/** Ends the process with a message if a flag is wrong. */
function readOptions() {
  try {
    const { values } = parseArgs({
      options: {
        nodes: { type: 'string' },
        fidelity: { type: 'string' },
        seconds: { type: 'string', default: '60' },
        runs: { type: 'string', default: '5' },
        bare: { type: 'boolean', default: false },
        scenarios: { type: 'boolean', default: false },
        greenhouse: { type: 'boolean', default: false },
        costs: { type: 'boolean', default: false },
        seeds: { type: 'string' },
        mesh: { type: 'boolean', default: false },
        lyre: { type: 'string' },
        help: { type: 'boolean', default: false },
        // Measures this build once and prints the figures as JSON: what each process of a
        // comparison does.
        entry: { type: 'string' },
      },
    })

    for (const flag of ['nodes', 'seconds', 'runs', 'seeds'] as const) {
      if (!/^[1-9]\d*$/.test(values[flag] ?? '1'))
        throw new Error(`--${flag} has to be a positive integer, not ${values[flag]}`)
    }
    if (!/^(wire|message)$/.test(values.fidelity ?? 'wire'))
      throw new Error(`--fidelity has to be wire or message, not ${values.fidelity}`)
    if (values.lyre !== undefined && !existsSync(entryOf(values.lyre)))
      throw new Error(
        `--lyre has to be a package or its dist/; there is no ${entryOf(values.lyre)}`,
      )
    const needsCheckout = values.greenhouse || values.costs
    if (needsCheckout && values.lyre && !existsSync(join(values.lyre, GREENHOUSE)))
      throw new Error('with --greenhouse or --costs, --lyre has to be a built checkout')
    return values
  } catch (error) {
    console.error(`${(error as Error).message}\n\n${HELP}`)
    return process.exit(2)
  }
}

/** The file of `lyre/sim` in another build. */
function entryOf(folder: string): string {
  return resolve(basename(folder) === 'dist' ? folder : join(folder, 'dist'), 'sim/index.js')
}

const values = readOptions()

if (values.help) {
  console.log(HELP)
  process.exit()
}

const OURS = import.meta.resolve('lyre/sim')
const lyreSim: typeof import('lyre/sim') = await import(values.entry ?? OURS)

interface Case {
  readonly nodes: number
  readonly fidelity: 'wire' | 'message'
  readonly seconds: number
}

const CASES: readonly Case[] = [
  { nodes: 10, fidelity: 'wire', seconds: 3_600 },
  { nodes: 10, fidelity: 'message', seconds: 3_600 },
  { nodes: 100, fidelity: 'wire', seconds: 30 },
  { nodes: 100, fidelity: 'message', seconds: 60 },
]

const CHECKED_CASES: readonly Case[] = [
  { nodes: 10, fidelity: 'wire', seconds: 3_600 },
  { nodes: 100, fidelity: 'wire', seconds: 120 },
  { nodes: 100, fidelity: 'message', seconds: 300 },
]

const GROUPS = Array.from({ length: 10 }, (_, index) => `GROUP${index}`)

/**
 * Nodes that start, stop, join, leave and whisper, as in the tester of the ZeroMQ guide, and also
 * shout.
 */
class Crowd {
  readonly #simulation: Simulation
  readonly #random: Random
  readonly #lyres: Lyre[]
  readonly #started = new Set<Lyre>()

  constructor(simulation: Simulation, count: number) {
    this.#simulation = simulation
    this.#random = simulation.random.fork('crowd')
    this.#lyres = Array.from({ length: count }, () => simulation.createLyre())
    this.#answer()
  }

  live(): void {
    this.#each(750, () => this.#toggle())
    // As in the guide: every other second a random join or leave.
    this.#each(1_000, () => {
      for (const lyre of this.#started) {
        const group = this.#random.pick(GROUPS)
        const throwOf = this.#random.below(4)
        if (throwOf === 0) lyre.join(group)
        else if (throwOf === 1) lyre.leave(group)
        if (this.#random.chance(0.1)) lyre.shout(this.#random.pick(GROUPS), 'hello 1')
      }
    })
  }

  #each(ms: number, act: () => void): void {
    this.#simulation.schedule(ms, () => {
      act()
      this.#each(ms, act)
    })
  }

  #toggle(): void {
    const lyre = this.#random.pick(this.#lyres)
    if (this.#started.delete(lyre)) {
      void lyre.stop()
    } else {
      this.#started.add(lyre)
      void lyre.start()
    }
  }

  #answer(): void {
    const random = this.#random
    this.#simulation.react(({ lyre }, event) => {
      if (event.type === 'enter') lyre?.whisper(event.peer, 'hello')
      else if (event.type === 'whisper' && random.chance(0.5)) lyre?.whisper(event.peer, 'again')
      else if (event.type === 'shout') {
        const { peer, group, content } = event
        const hops = (content[0]?.at(-1) ?? 0x30) - 0x30
        if (random.chance(1 / 3)) lyre?.whisper(peer, 'heard')
        if (hops > 0 && random.chance(1 / 3)) lyre?.shout(group, `hello ${hops - 1}`)
      }
    })
  }
}

/** The cheapest possible checker, which gets all events. */
function count(
  counts: Record<Exclude<keyof HistoryObserver, 'disk' | 'powerCut' | 'getsValueWhispers'>, number>,
): HistoryObserver {
  return {
    datagram: () => void counts.datagram++,
    octets: () => void counts.octets++,
    message: () => void counts.message++,
    connection: () => void counts.connection++,
    event: () => void counts.event++,
    action: () => void counts.action++,
    fault: () => void counts.fault++,
  }
}

async function measure({ nodes, fidelity, seconds }: Case, seed: number) {
  const simulation = new lyreSim.Simulation({ seed, fidelity })
  const counts = {
    datagram: 0,
    octets: 0,
    message: 0,
    connection: 0,
    event: 0,
    action: 0,
    fault: 0,
  }
  simulation.observe(count(counts))

  new Crowd(simulation, nodes).live()
  // After a while, about half of them are running.
  await simulation.run(nodes * 750)

  const before = { ...counts, steps: simulation.statistics.steps }
  const startedAt = performance.now()
  const started = process.cpuUsage()
  await simulation.run(seconds * 1_000)

  const wallSeconds = (performance.now() - startedAt) / 1_000
  const speed = seconds / wallSeconds
  const power = seconds / secondsOf(started)
  const events = (counts.event - before.event) / seconds
  const steps = (simulation.statistics.steps - before.steps) / seconds
  const received = (counts.datagram - before.datagram) / seconds
  return { speed, power, events, steps, received, digest: simulation.digest() }
}

/** The seconds of processor time since then. */
function secondsOf(started: NodeJS.CpuUsage): number {
  const { user, system } = process.cpuUsage(started)
  return (user + system) / 1_000_000
}

function median(numbers: number[]): number {
  return numbers.sort((one, other) => one - other)[numbers.length >> 1] ?? 0
}

/** A run without faults, with all checkers. */
async function measureChecked({ nodes, fidelity, seconds }: Case, seed: number) {
  const { planRun, run } = await loadWorkloads(values.entry ?? OURS)
  const startedAt = performance.now()
  const started = process.cpuUsage()
  const plan = planRun({ seed, nodes, fidelity, ms: seconds * 1_000, faults: 'none' })
  const { virtualSeconds, digest, verdict, ...counts } = await run(plan)
  if (verdict !== 'passed') console.log(`seed ${seed} ${verdict}: ${counts.invariant}`)
  const speed = virtualSeconds / ((performance.now() - startedAt) / 1_000)
  const power = virtualSeconds / secondsOf(started)
  const of = (count: number) => count / virtualSeconds
  const { events, steps, records } = counts
  return { speed, power, events: of(events), steps: of(steps), records: of(records), digest }
}

/** Measures one build in its own process, so that it gets no warm caches of the other one. */
async function apart(entry: string, { nodes, fidelity, seconds }: Case): Promise<number> {
  const numbers = ['--nodes', `${nodes}`, '--fidelity', fidelity, '--seconds', `${seconds}`]
  const args = [fileURLToPath(import.meta.url), '--entry', entry, ...numbers]
  if (values.bare) args.push('--bare')
  const { stdout } = await promisify(execFile)(process.execPath, [...process.execArgv, ...args])
  return JSON.parse(stdout.trimEnd().split('\n').at(-1) ?? '').power
}

/** Compares this build with another one. */
async function compare(one: Case, folder: string): Promise<void> {
  const theirs = pathToFileURL(entryOf(folder)).href
  const ratios: number[] = []
  for (let round = 0; round < Number(values.runs); round++) {
    const ours = await apart(OURS, one)
    ratios.push(ours / (await apart(theirs, one)))
  }
  const middle = median(ratios)
  const [least, most] = [ratios.at(0) ?? 0, ratios.at(-1) ?? 0].map((ratio) => ratio.toFixed(2))
  console.log(
    `${one.nodes} nodes, ${one.fidelity}${values.bare ? '' : ', book, judged'}: this build is ` +
      `${middle.toFixed(2)}x as fast as ${folder} (${least} to ${most}), by processor time`,
  )
}

async function benchChecked(one: Case): Promise<void> {
  const runs: Awaited<ReturnType<typeof measureChecked>>[] = []
  for (let count = 0; count < Number(values.runs); count++) runs.push(await measureChecked(one, 1))
  const of = (key: 'speed' | 'power' | 'events' | 'steps' | 'records') =>
    Math.round(median(runs.map((each) => each[key])))
  const digests = new Set(runs.map(({ digest }) => digest))
  console.log(
    `${one.nodes} nodes, ${one.fidelity}, book, judged: ${of('speed')}x real time, ` +
      `${of('power')}x processor time; in a virtual second ${of('events')} events, ` +
      `${of('steps')} steps, ${of('records')} records; ` +
      `${digests.size === 1 ? '' : 'NOT '}the same each time`,
  )
}

async function bench(one: Case): Promise<void> {
  const runs: Awaited<ReturnType<typeof measure>>[] = []
  for (let count = 0; count < Number(values.runs); count++) runs.push(await measure(one, 1))
  const of = (key: 'speed' | 'power' | 'events' | 'steps' | 'received') =>
    Math.round(median(runs.map((each) => each[key])))
  const digests = new Set(runs.map(({ digest }) => digest))
  console.log(
    `${one.nodes} nodes, ${one.fidelity}: ${of('speed')}x real time, ${of('power')}x processor time; in a virtual second ` +
      `${of('events')} events, ${of('steps')} steps, ${of('received')} datagrams; ` +
      `${digests.size === 1 ? '' : 'NOT '}the same each time`,
  )
}

/** Starts a full mesh with all checkers, and then runs ten virtual seconds without messages. */
async function mesh(nodes: number): Promise<void> {
  const { planRun, run } = await loadWorkloads(values.entry ?? OURS)
  const startedAt = performance.now()
  const started = process.cpuUsage()
  const plan = planRun({
    seed: 1,
    nodes,
    workload: 'mesh',
    fidelity: 'message',
    faults: 'none',
  })

  let told = { at: 0, seconds: 0 }
  const wanted = nodes * (nodes - 1)
  const watch = {
    progress: ({ pairs, virtualMs }: { readonly pairs: number; readonly virtualMs: number }) => {
      if (told.at > 0 || pairs < wanted) return
      told = { at: virtualMs, seconds: (performance.now() - startedAt) / 1_000 }
      console.log(
        `${nodes} nodes, message, judged: a full mesh, ${pairs} enters, within ${virtualMs / 1_000} virtual seconds, ` +
          `${told.seconds.toFixed(1)} s (${secondsOf(started).toFixed(1)} s of processors); ${mib()} MiB`,
      )
    },
  }

  const { virtualSeconds } = await run(plan, watch, { untilMs: 20_000 })
  const quietSeconds = (performance.now() - startedAt) / 1_000 - told.seconds
  const speed = (virtualSeconds - told.at / 1_000) / quietSeconds
  console.log(`${nodes} nodes, message, judged: then ${speed.toFixed(2)}x real time; ${mib()} MiB`)
}

function scenarios(): void {
  if (!benchSweeps(Number(values.seeds ?? 200), Number(values.runs))) process.exitCode = 1
}

/** The highest memory use so far. */
function mib(): number {
  return Math.round(process.resourceUsage().maxRSS / 1_024)
}

const { nodes, fidelity, seconds } = values
const chosen: Case | undefined =
  nodes === undefined
    ? undefined
    : {
        nodes: Number(nodes),
        fidelity: fidelity === 'message' ? 'message' : 'wire',
        seconds: Number(seconds),
      }
const cases = chosen !== undefined ? [chosen] : values.bare ? CASES : CHECKED_CASES

if (values.entry !== undefined && chosen !== undefined) {
  console.log(JSON.stringify(await (values.bare ? measure(chosen, 1) : measureChecked(chosen, 1))))
} else if (values.greenhouse) {
  const other = values.lyre && resolve(values.lyre)
  benchGreenhouse(Number(values.seeds ?? 10), Number(values.runs), other)
} else if (values.costs) {
  benchCosts(Number(values.seeds ?? 100), Number(values.runs), values.lyre && resolve(values.lyre))
} else if (values.lyre !== undefined) {
  for (const one of cases) await compare(one, values.lyre)
} else if (values.scenarios) {
  scenarios()
} else if (values.mesh) {
  await mesh(Number(nodes ?? 1_000))
} else {
  for (const one of cases) await (values.bare ? bench(one) : benchChecked(one))
  if (chosen === undefined && !values.bare) {
    await mesh(1_000)
    scenarios()
  }
}
