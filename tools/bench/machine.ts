/**
 * What an installed machine costs at rest, and what a deploy of one line writes on it:
 * `npm run bench -- machine`. It needs Linux, root, and a temporary folder on a disk. All processes
 * end with its namespace.
 */

import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Command } from 'commander'
import { type Figures, mediansOf, parseCount, rounded } from './figures.ts'
import { Site } from './machine-site.ts'
import { ROOT } from './paths.ts'

/** V8 compiles and collects the garbage of the start in this time. */
const SETTLE_MS = 60_000
const IDLE_MS = 15_000
/** The updater removes the version before the last one after its report. */
const CLEANUP_MS = 2_000
const FIRST_PORT = 5_670

interface Settings {
  readonly lyre: readonly string[]
  readonly rounds: number
  readonly megabytes: number
}

const settings = new Command('npm run bench -- machine')
  .option('--lyre <folder...>', 'further built checkouts to measure', [])
  .option('--rounds <count>', 'how often to measure', parseCount, 3)
  .option('--megabytes <count>', 'the size of further packages', parseCount, 0)
  .parse()
  .opts<Settings>()

/** Adds up a field of a file in /proc over the processes of the measured machine. */
function sumOf(site: Site, file: string, field: string): number {
  const read = (pid: number): number =>
    Number(
      RegExp(`^${field}:\\s*(\\d+)`, 'm').exec(readFileSync(`/proc/${pid}/${file}`, 'utf8'))?.[1],
    )
  return site.pids.reduce((sum, pid) => sum + read(pid), 0)
}

async function measureRest(site: Site): Promise<Figures> {
  // The status of a process counts only its main thread.
  const countWakeUps = (): number => sumOf(site, 'status', 'voluntary_ctxt_switches')
  const before = countWakeUps()
  await sleep(IDLE_MS)
  return {
    'wake-ups a second': (1_000 * (countWakeUps() - before)) / IDLE_MS,
    'private MiB': sumOf(site, 'smaps_rollup', 'Anonymous') / 1_024,
  }
}

/** The megabytes that the updater hands to the disk, without the file system's journal. */
async function measureDeploy(site: Site): Promise<number> {
  // Linux counts a page only when it becomes dirty.
  execFileSync('sync', ['--file-system', top])
  const before = sumOf(site, 'io', 'write_bytes')
  await site.deployOneLine()
  await sleep(CLEANUP_MS)
  const bytes = sumOf(site, 'io', 'write_bytes') - before
  if (bytes <= 0) throw new Error('no writes were counted: set TMPDIR to a folder on a disk')
  return bytes / 1e6
}

async function measureDeploys(site: Site): Promise<Figures> {
  site.touchPackages()
  const afterInstall = await measureDeploy(site)
  return { 'MB after npm ci': afterInstall, 'MB of a deploy': await measureDeploy(site) }
}

if (process.pid !== 1) throw new Error('run this by npm run bench -- machine')
execFileSync('ip', ['link', 'set', 'lo', 'up'])
process.umask(0o022)
const top = realpathSync(mkdtempSync(join(tmpdir(), 'lyre-bench-')))

const checkouts = [ROOT, ...settings.lyre.map((folder) => resolve(folder))]
const sites = checkouts.map((checkout, index) => {
  const folder = join(top, String(index))
  const fillerBytes = 1e6 * settings.megabytes
  return new Site({ folder, checkout, fillerBytes, beaconPort: FIRST_PORT + index })
})
process.once('exit', () => {
  for (const site of sites) site.end()
  rmSync(top, { recursive: true, force: true, maxRetries: 5 })
})

for (const site of sites) await site.install()
await sleep(SETTLE_MS)

const rests: Figures[][] = []
const deploys: Figures[][] = sites.map(() => [])
for (let round = 0; round < settings.rounds; round++)
  rests.push(await Promise.all(sites.map(measureRest)))
for (let round = 0; round < settings.rounds; round++) {
  for (const [index, site] of sites.entries()) deploys[index]?.push(await measureDeploys(site))
}

const rows = checkouts.map((checkout, index) => {
  const rest = mediansOf(rests.map((round) => round[index] as Figures))
  return [checkout, rounded({ ...rest, ...mediansOf(deploys[index] as Figures[]) })]
})
console.table(Object.fromEntries(rows))
