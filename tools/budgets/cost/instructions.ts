// The part `instructions`: what the processor executes outside the kernel and the optimizing
// compiler, counted by callgrind.

import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { type Part, Refusal } from '../part.ts'
import { describeNode } from './cost.ts'
import { runMeter, withFolder } from './isolation.ts'

const CALLGRIND = [
  'valgrind',
  '--quiet',
  '--tool=callgrind',
  // Callgrind writes its count to a new file whenever the meter `marks` calls os.getPriority().
  '--dump-before=uv_os_getpriority',
  '--dump-line=no',
  '--toggle-collect=v8::internal::Compiler::CompileOptimized*',
  '--collect-atstart=yes',
  '--callgrind-out-file=counts',
]

export const instructions: Part = {
  attemptCount: 2,

  /**
   * V8, OpenSSL and glibc choose their code by the features of the processor. Valgrind shows them
   * one of a few fixed processors.
   */
  surroundings() {
    const run = (...args: string[]) => spawnSync('valgrind', args, { encoding: 'utf8' })
    const version = run('--version')
    if (version.status !== 0) throw new Refusal('Counting instructions needs valgrind. Install it.')
    const features = /Arch and hwcaps: .*, (\S+)/.exec(run('-v', '--tool=none', 'true').stderr)?.[1]
    const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } }
    return `${describeNode()}, glibc ${header.glibcVersionRuntime}, ${version.stdout.trim()}, ${features}`
  },

  advise: () =>
    'To compare two commits here, move the budgets on the earlier commit without committing them.',

  measure: async (build) =>
    withFolder(build, (folder) => {
      const shares = Object.entries(runMeter(folder, 'marks', CALLGRIND))
      const figures = shares.map(([name, share], index) => {
        // The files with odd numbers have what happened between two operations.
        const counts = readFileSync(`${folder}/counts.${2 * index + 2}`, 'latin1')
        const total = Number(/^totals: (\d+)/m.exec(counts)![1])
        return [name.replace(/share$/, 'instructions'), total * share]
      })
      return Object.fromEntries(figures)
    }),
}
