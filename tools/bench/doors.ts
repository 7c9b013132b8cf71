/**
 * The processor time of Lyre's interfaces, each beside a baseline: `npm run bench -- doors`. Each
 * measurement has a process of its own, the sides take turns, and the figures are medians.
 */

import { execFileSync } from 'node:child_process'
import { basename, join } from 'node:path'
import { Command } from 'commander'
import { DOORS } from './doors/index.ts'
import { type Figures, mediansOf, parseCount, rounded } from './figures.ts'
import { programPath, ROOT } from './paths.ts'

const BASELINE = 'baseline'

const options = new Command('npm run bench -- doors')
  .description('Processor time in microseconds, for one operation of each case.')
  .option('--case <pattern>', 'only the cases whose names match', (text) => RegExp(text), /./)
  .option('--lyre <folders...>', 'other checkouts with a build, which are measured too')
  .option('--rounds <n>', 'how often each case is measured', parseCount, 5)
  .parse()
  .opts<{ readonly case: RegExp; readonly lyre?: string[]; readonly rounds: number }>()

const others = (options.lyre ?? []).map((folder) => [basename(folder), join(folder, 'dist')])
const builds: Record<string, string> = { lyre: join(ROOT, 'dist'), ...Object.fromEntries(others) }

function measure(name: string): Figures {
  const run = (dist: string, side: string): number =>
    Number(execFileSync(process.execPath, [programPath('doors-case'), name, dist, side]))
  const figures = Object.entries(builds).map(([build, dist]) => [build, run(dist, 'lyre')])
  return { ...Object.fromEntries(figures), [BASELINE]: run(join(ROOT, 'dist'), BASELINE) }
}

const rows: Record<string, object> = {}
for (const { name, baseline } of DOORS.filter(({ name }) => options.case.test(name))) {
  const medians = mediansOf(Array.from({ length: options.rounds }, () => measure(name)))
  const { lyre = 0, ...rest } = medians
  const ratios = Object.entries(rest).map(([side, us]) =>
    side === BASELINE ? ['times the baseline', lyre / us] : [`faster than ${side}`, us / lyre],
  )
  rows[name] = { ...rounded({ ...medians, ...Object.fromEntries(ratios) }), 'which is': baseline }
  // All cases together take a quarter of an hour.
  console.error(`${name}: ${JSON.stringify(rows[name])}`)
}
console.table(rows)
