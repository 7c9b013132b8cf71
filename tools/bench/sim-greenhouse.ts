// The processor time that `lyre sim` takes for the greenhouse: for a seed within a sweep, for a
// single run with its start, and for the tutorial's bug until it is shrunk and reported.

import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ROOT } from './paths.ts'
import { timeSim } from './sim-command.ts'

export const GREENHOUSE = 'examples/greenhouse'
const SCENARIO = 'greenhouse.scenario.ts'
const PACKAGES = ['.bin', '@types', 'esbuild', 'tsx', 'typescript', 'zod']
const FIGURES = ['a seed within a sweep', 'a single run', 'a shrunk failure'] as const

type Seconds = Readonly<Record<(typeof FIGURES)[number], number>>

/**
 * Measures and prints.
 * @param other a built checkout to compare with. Both builds then run its greenhouse, because the
 *   other build may not understand ours.
 */
export function benchGreenhouse(seeds: number, runs: number, other?: string): void {
  const example = join(other ?? ROOT, GREENHOUSE)
  const ours: Seconds[] = []
  const theirs: Seconds[] = []
  for (let round = 0; round < runs; round++) {
    ours.push(measure(ROOT, example, seeds))
    if (other !== undefined) theirs.push(measure(other, example, seeds))
  }

  for (const figure of FIGURES) {
    const medianOf = (rounds: readonly Seconds[]): number =>
      rounds.map((round) => round[figure]).sort((one, next) => one - next)[runs >> 1] as number
    const parts = [`${figure}: ${medianOf(ours).toFixed(2)} s of processor time`]
    if (other !== undefined) {
      const percent = Math.round((100 * medianOf(ours)) / medianOf(theirs))
      parts.push(`${percent} % of the ${medianOf(theirs).toFixed(2)} s of ${other}`)
    }
    console.log(parts.join(', '))
  }
}

function measure(lyre: string, example: string, seeds: number): Seconds {
  const folder = mkdtempSync(join(tmpdir(), 'lyre-bench-'))
  try {
    createProject(folder, lyre, example)
    const sweep = timeSim(folder, 'passed', [SCENARIO, '--seeds', `1..${1 + seeds}`, '--jobs', '1'])
    const start = timeSim(folder, 'passed', [SCENARIO, '--seeds', '1..1'])
    const single = timeSim(folder, 'passed', [SCENARIO, '--seed', '1'])

    const controller = join(folder, 'controller.ts')
    writeFileSync(controller, readFileSync(controller, 'utf8').replace('ageMs < 5_000', 'true'))
    return {
      'a seed within a sweep': (sweep - start) / seeds,
      'a single run': single,
      'a shrunk failure': timeSim(folder, 'failed', [SCENARIO, '--seed', '1']),
    }
  } finally {
    rmSync(folder, { recursive: true })
  }
}

function createProject(folder: string, lyre: string, example: string): void {
  cpSync(example, folder, { recursive: true })
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')

  const modules = join(folder, 'node_modules')
  mkdirSync(modules)
  symlinkSync(lyre, join(modules, 'lyre'))
  for (const name of PACKAGES) symlinkSync(join(ROOT, 'node_modules', name), join(modules, name))
}
