// What users wait for: `lyre sim` in a new project and in the cold store of the recipes, and a
// crowd of nodes. Each build makes its own projects, so the compiler that its `lyre init` chooses
// counts.

import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { programPath, ROOT } from './paths.ts'
import { timeSim } from './sim-command.ts'

/** A build, with the folders of its projects. */
interface Side {
  readonly checkout: string
  readonly starter: string
  readonly coldStore: string
}

type Figures = Record<string, number>

/**
 * Measures and prints.
 * @param other a built checkout to compare with.
 */
export function benchCosts(seeds: number, runs: number, other?: string): void {
  const folder = mkdtempSync(join(tmpdir(), 'lyre-bench-'))
  try {
    const checkouts = other === undefined ? [ROOT] : [ROOT, other]
    const sides = checkouts.map((checkout, index) => createSide(checkout, join(folder, `${index}`)))
    const rounds = Array.from({ length: runs }, () => sides.map((side) => measure(side, seeds)))

    for (const name of Object.keys(rounds[0]?.[0] ?? {})) {
      const [ours = 0, theirs] = sides.map((_, index) =>
        median(rounds.map((round) => round[index]?.[name] ?? 0)),
      )
      const share =
        theirs && `, ${(ours / theirs).toFixed(2)} of the ${theirs.toFixed(1)} of ${other}`
      console.log(`${name}: ${ours.toFixed(1)}${share ?? ''}`)
    }
  } finally {
    rmSync(folder, { recursive: true })
  }
}

function createSide(checkout: string, folder: string): Side {
  const starter = join(folder, 'starter')
  execFileSync(process.execPath, [join(checkout, 'dist/src/cli/main.js'), 'init', starter])

  const coldStore = join(folder, 'cold-store')
  cpSync(starter, coldStore, { recursive: true, verbatimSymlinks: true })
  for (const path of ['src/heater.ts', 'test']) rmSync(join(coldStore, path), { recursive: true })
  const page = readFileSync(join(checkout, 'docs/guide/recipes.md'), 'utf8')
  for (const [, code, path] of page.matchAll(/^```(?:typescript|jsonc)\n(\/\/ (\S+)\n.*?)^```$/gms))
    writeFileSync(join(coldStore, path as string), code as string)
  return { checkout, starter, coldStore }
}

function measure({ checkout, starter, coldStore }: Side, seeds: number): Figures {
  const sweep = ['--seeds', `1..${seeds}`, '--jobs', '1']
  const output = execFileSync(process.execPath, [programPath('sim-restarts'), checkout])
  const { seconds, mib } = JSON.parse(output.toString())
  return {
    'the first seed of the starter, s': timeSim(starter, 'passed', ['--seeds', '1..1']),
    [`${seeds} seeds of the starter, s`]: timeSim(starter, 'passed', sweep),
    [`${seeds} seeds of the cold store, s`]: timeSim(coldStore, 'passed', sweep),
    '200 nodes meet and 30 restart, s': seconds,
    'the peak memory of that, MiB': mib,
  }
}

function median(numbers: number[]): number {
  return numbers.sort((one, other) => one - other)[numbers.length >> 1] ?? 0
}
