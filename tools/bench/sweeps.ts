// The figures of `lyre sim FILE`, with the shop of the tests: five nodes for 110 virtual seconds,
// correct or with one of three bugs.

import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { availableParallelism, tmpdir } from 'node:os'
import { join } from 'node:path'
import { ROOT } from './paths.ts'

/** The keys that the benchmark reads in the last line of `lyre sim --json`. */
interface Line {
  readonly verdict: string
  readonly failed: readonly number[]
  readonly rssBytesMax: number
  readonly repro: string
  readonly same: boolean
  readonly shrunk?: { readonly schedule: readonly unknown[]; readonly runs: number }
}

const BUGS = ['unsynced', 'old-peer', 'duplicates']
/** How many failures of each bug are shrunk, at most. */
const SHRUNK_MAX = 15
/** People understand a failure with this many faults. */
const FEW = 3
/** The longer sweep of the memory figure has so many times the seeds. */
const LONGER = 10

/**
 * Measures and prints.
 * @returns whether the correct shop passed, and each repro file repeated its digest.
 */
export function benchSweeps(seeds: number, runs: number): boolean {
  const folder = mkdtempSync(join(tmpdir(), 'lyre-bench-'))
  try {
    return [benchCorrect(folder, seeds, runs), benchBugs(folder, seeds)].every(Boolean)
  } finally {
    rmSync(folder, { recursive: true })
  }
}

function benchCorrect(folder: string, seeds: number, runs: number): boolean {
  const short = Array.from({ length: runs }, () => sweep(folder, 'shop', seeds))
  const { seconds } = short.sort((one, other) => one.seconds - other.seconds)[runs >> 1] ?? {}
  console.log(
    `${seeds} seeds of the correct shop: ${seconds?.toFixed(1)} s on ${availableParallelism()} cores, ${short[0]?.verdict}`,
  )
  const long = sweep(folder, 'shop', LONGER * seeds)
  const mib = (line?: Line) => Math.round((line?.rssBytesMax ?? 0) / 2 ** 20)
  console.log(
    `memory: ${mib(short[runs >> 1])} MiB for ${seeds} seeds, ${mib(long)} MiB for ${LONGER * seeds}, ${long.verdict}`,
  )
  return [...short, long].every(({ verdict }) => verdict === 'passed')
}

function benchBugs(folder: string, seeds: number): boolean {
  const all = BUGS.flatMap((bug) => {
    const { failed, seconds } = sweep(folder, `shop-${bug}`, seeds)
    const failures = failed.slice(0, SHRUNK_MAX).map((seed) => {
      const { shrunk, repro } = sim(pathOf(`shop-${bug}`), '--seed', `${seed}`, '--repro', folder)
      const faults = shrunk?.schedule.length ?? Number.POSITIVE_INFINITY
      return { faults, runs: shrunk?.runs ?? 0, same: sim('replay', repro).same }
    })
    console.log(
      `${bug}: ${failed.length} of ${seeds} seeds fail, in ${seconds.toFixed(1)} s; ` +
        `faults after shrinking: ${failures.map(({ faults }) => faults).join(' ')}`,
    )
    return failures
  })
  const small = all.filter(({ faults }) => faults <= FEW).length
  const runsMax = Math.max(0, ...all.map(({ runs }) => runs))
  const same = all.filter((failure) => failure.same).length
  console.log(
    `${small} of ${all.length} failures shrink to ${FEW} faults or fewer, within ${runsMax} runs`,
  )
  console.log(`${same} of ${all.length} repro files repeat their digest`)
  return same === all.length
}

/** The time includes the start of the command, and of the compiler for TypeScript. */
function sweep(folder: string, name: string, seeds: number): Line & { readonly seconds: number } {
  const beganAt = performance.now()
  const line = sim(pathOf(name), '--seeds', `1..${seeds}`, '--repro', folder)
  return { ...line, seconds: (performance.now() - beganAt) / 1_000 }
}

function pathOf(name: string): string {
  return join(ROOT, `test/fixtures/scenarios/${name}.ts`)
}

function sim(...args: readonly string[]): Line {
  const command = [join(ROOT, 'dist/src/cli/main.js'), 'sim', ...args, '--json']
  const { stdout, stderr } = spawnSync(process.execPath, command, {
    encoding: 'utf8',
    maxBuffer: 2 ** 30,
  })
  const last = stdout.trimEnd().split('\n').at(-1) ?? ''
  if (!last.startsWith('{')) throw new Error(`lyre sim ${args.join(' ')} failed: ${stderr}`)
  return JSON.parse(last)
}
