/**
 * Measures `lyre/zeromq` beside zeromq.js, pyzmq and libzmq in C on loopback:
 * `npm run bench -- sockets`. The libraries take turns, each trial has new processes that warm up
 * first, and the figures are medians of the rounds. The cost is the processor time of both sides,
 * which depends little on what else the machine does.
 */

import { join } from 'node:path'
import { Command, Option } from 'commander'
import { curveKeyPair } from 'lyre/zeromq'
import { COMPILED_MS } from './contender.ts'
import { type Figures, mediansOf, parseCount, rounded } from './figures.ts'
import { programPath, ROOT } from './paths.ts'
import { type Program, withPrograms } from './program.ts'
import { type Library, lyreIn, SOCKET_RIVALS } from './sockets-libraries.ts'
import { argumentsOf, type Role } from './sockets-task.ts'

interface Traffic {
  /** The program that binds comes first. */
  readonly roles: readonly Role[]
  readonly bytes: number
  /** The messages that count. The warm-up has batches of the same size. */
  readonly count: number
  readonly isEncrypted?: boolean
}

const STREAM = ['pull', 'push'] as const
const TRAFFIC = new Map<string, Traffic>([
  ['push-100', { roles: STREAM, bytes: 100, count: 200_000 }],
  ['push-64k', { roles: STREAM, bytes: 65_536, count: 10_000 }],
  ['request', { roles: ['rep', 'req'], bytes: 100, count: 10_000 }],
  ['curve-100', { roles: STREAM, bytes: 100, count: 50_000, isEncrypted: true }],
  ['curve-64k', { roles: STREAM, bytes: 65_536, count: 500, isEncrypted: true }],
  ['threads', { roles: ['threads'], bytes: 100, count: 200_000 }],
])
const CASES = [...TRAFFIC.keys(), 'import']

/** The least cost of zeromq.js, divided by that of Lyre. */
const TARGETS = new Map([
  ['push-100', 3],
  ['push-64k', 0.8],
  ['request', 1],
  ['request, median', 1.5],
  ['threads', 2.5],
  ['curve-100', 0.5],
  ['import', 1],
])

const RIVAL_NAMES = [...SOCKET_RIVALS.keys()]
const options = new Command('npm run bench -- sockets')
  .description('PUSH to PULL, and REQ with REP, between two processes. Sizes are bytes.')
  .addOption(new Option('--case <names...>', 'what is measured').choices(CASES))
  .addOption(new Option('--rival <names...>', 'beside what').choices([...RIVAL_NAMES, 'none']))
  .option('--lyre <folders...>', 'copies of dist/ that are measured, too')
  .option('--rounds <n>', 'how often each library is measured', parseCount, 5)
  .option('--percent <n>', 'the share of the usual number of messages', parseCount, 100)
  .parse()
  .opts<{ case?: string[]; rival?: string[]; lyre?: string[]; rounds: number; percent: number }>()

/** Sends a word to all programs, and waits for their answers. */
function askAll(programs: readonly Program[], word: string, answer: string, count?: number) {
  for (const program of programs) program.tell(word, count)
  return Promise.all(programs.map((program) => program.told(answer)))
}

async function usedMsOf(programs: readonly Program[]): Promise<number> {
  const lines = await askAll(programs, 'used', 'used')
  return lines.reduce((sum, { cpuMs }) => sum + (cpuMs as number), 0)
}

function measureTraffic(name: string, traffic: Traffic, library: Library): Promise<Figures> {
  const { roles, bytes, isEncrypted } = traffic
  const count = Math.ceil((traffic.count * options.percent) / 100)
  const keys = isEncrypted ? curveKeyPair() : { publicKey: '', secretKey: '' }
  return withPrograms(async (start) => {
    const programs: Program[] = []
    let address = roles.includes('threads') ? 'inproc://bench' : 'tcp://127.0.0.1:*'
    for (const role of roles) {
      const args = argumentsOf({ role, bytes, address, ...keys })
      const program = start(`${role} of ${library.name}`, [...library.command, ...args])
      address = (await program.told('ready')).addresses?.[0] ?? ''
      programs.push(program)
    }

    const warmAt = performance.now() + COMPILED_MS
    while (performance.now() < warmAt) await askAll(programs, 'run', 'done', count)

    const beforeMs = await usedMsOf(programs)
    const { p50Us } = (await askAll(programs, 'run', 'done', count)).at(-1) ?? {}
    const costUs = (((await usedMsOf(programs)) - beforeMs) * 1_000) / count
    return { [name]: costUs, ...(p50Us === undefined ? {} : { [`${name}, median`]: p50Us }) }
  })
}

/** @returns no figures if the library does not have that case. */
async function measure(name: string, library: Library): Promise<Figures> {
  const { entry } = library
  const traffic = TRAFFIC.get(name)
  if (traffic !== undefined) {
    const isLeftOut = entry === undefined && traffic.roles.includes('threads')
    return isLeftOut ? {} : measureTraffic(name, traffic, library)
  }
  if (entry === undefined) return {}
  const command = [process.execPath, programPath('sockets-import'), entry]
  const { cpuMs } = await withPrograms((start) => start(library.name, command).told('used'))
  return { [name]: (cpuMs as number) * 1_000 }
}

function findLibraries(): Library[] {
  const builds = (options.lyre ?? []).map((folder) => lyreIn(folder))
  const libraries = [lyreIn(join(ROOT, 'dist'), 'Lyre'), ...builds]
  for (const name of options.rival ?? RIVAL_NAMES) {
    const found = SOCKET_RIVALS.get(name)?.()
    if (typeof found === 'object') libraries.push(found)
    else if (found !== undefined && options.rival !== undefined) throw new Error(found)
    else if (found !== undefined) console.log(`left out: ${found}`)
  }
  return libraries
}

/** The costs by case and library. */
async function measureAll(libraries: readonly Library[]): Promise<Map<string, Figures>> {
  const rows = new Map<string, Figures>()
  for (const name of options.case ?? CASES) {
    const results = new Map(libraries.map((library) => [library, [] as Figures[]]))
    for (let round = 0; round < options.rounds; round++) {
      for (const [library, all] of results) all.push(await measure(name, library))
    }
    for (const [library, all] of results) {
      for (const [head, cost] of Object.entries(mediansOf(all))) {
        rows.set(head, { ...rows.get(head), [library.name]: cost })
      }
    }
  }
  return rows
}

function ratiosOf(head: string, { Lyre: own = 0, ...others }: Figures): object {
  const ratios = Object.entries(others).map(([name, cost]) => [name, cost / own] as const)
  const reached = ratios.find(([name]) => name.startsWith('zeromq.js'))?.[1]
  const target = TARGETS.get(head)
  const verdict = target !== undefined &&
    reached !== undefined && { target, met: reached >= target }
  return { ...rounded(Object.fromEntries(ratios)), ...verdict }
}

const rows = [...(await measureAll(findLibraries()))]
console.log(
  'Microseconds of processor time for a message, a round trip or an import. The median is a duration.',
)
console.table(Object.fromEntries(rows.map(([head, costs]) => [head, rounded(costs)])))
console.log(
  "The cost of the others, divided by Lyre's. Above 1, Lyre is better. Targets are for zeromq.js.",
)
console.table(Object.fromEntries(rows.map(([head, costs]) => [head, ratiosOf(head, costs)])))
