/**
 * The archive of a year of one sensor, beside that of a week: `npm run bench -- archive`. Each
 * figure is a whole process with a heap of 256 MB. It needs 1 GB of disk.
 */

import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { type Figures, mediansOf } from './figures.ts'
import { ROOT } from './paths.ts'

const ROUNDS = 7
const INTERVAL_MS = 5_000
const FILE_BYTES = 4 * 2 ** 20
const LOGGER = `
  const lyre = require('lyre').createLyre({ interface: '127.0.0.1', beacon: false, want: [], searchMs: 0 })
  const { openFeed, saveFeed } = require('lyre/feeds')
  openFeed(lyre, 'farm', { memory: true })
    .then((feed) => saveFeed(lyre, feed, { to: process.argv[1], signal: AbortSignal.abort() }))
    .then(() => console.error(process.resourceUsage().maxRSS))
    .then(() => lyre.stop())`
const NETWORK = ['--interface', '127.0.0.1', '--port', '5679']
const SERVING_LOGGER = `
  const lyre = require('lyre').createLyre({ interface: '127.0.0.1', beaconPort: 5679, networkKey: false, want: [] })
  const { openFeed, saveFeed } = require('lyre/feeds')
  openFeed(lyre, 'farm', { memory: true })
    .then((feed) => saveFeed(lyre, feed, { to: process.argv[1], serve: true }))
  process.stdin.resume().on('end', () => lyre.stop())`
const PRINT_MEMORY = `data:text/javascript,process.on('exit', () => console.error(process.resourceUsage().maxRSS))`
const READLINE = `
  (async () => {
    for (const name of fs.readdirSync(process.argv[1])) {
      const input = fs.createReadStream(path.join(process.argv[1], name))
      for await (const line of readline.createInterface({ input })) JSON.parse(line)
    }
  })()`

const root = mkdtempSync(join(tmpdir(), 'lyre-bench-'))
process.once('exit', () => rmSync(root, { recursive: true, force: true }))

/** Writes the lines directly, because a feed would need minutes for them. */
function writeArchive(since: string, until: string): string {
  const folder = join(root, since)
  const endAt = Date.parse(until)
  let time = Date.parse(since)
  let count = 0
  mkdirSync(folder)

  for (let file = 1; time < endAt; file++) {
    let text = ''
    for (; time < endAt && text.length < FILE_BYTES; time += INTERVAL_MS) {
      text += `{"id":"0123456789abcdef-${++count}","writer":"freezer","writtenAt":${time},"savedAt":${time + 9},"ageMs":7,"value":{"celsius":${(count % 50) / 10 - 20}}}\n`
    }
    writeFileSync(join(folder, `${String(file).padStart(8, '0')}.ndjson`), text)
  }
  return folder
}

interface Cost {
  readonly ms: number
  readonly kilobytes: number
}

function run(...words: string[]): Cost {
  const beganAt = performance.now()
  const { status, stderr } = spawnSync(process.execPath, ['--max-old-space-size=256', ...words], {
    cwd: ROOT,
    env: { ...process.env, LYRE_OPEN: '1' },
    stdio: ['ignore', 'ignore', 'pipe'],
    encoding: 'utf8',
  })
  if (status !== 0) throw new Error(stderr)
  return { ms: performance.now() - beganAt, kilobytes: Number(stderr.trim().split('\n').at(-1)) }
}

function runExport(source: string, since: string, until: string, ...flags: string[]): Cost {
  const command = ['dist/src/cli/main.js', 'feed', 'export', source]
  return run('--import', PRINT_MEMORY, ...command, '--since', since, '--until', until, ...flags)
}

function timeExport(...words: Parameters<typeof runExport>): number {
  return runExport(...words).ms
}

// The writer is offline, so only its later entries prove that an export of the year is complete.
const year = writeArchive('2026-01-01', '2027-01-02')
const month = writeArchive('2026-06-01', '2026-07-01')
const week = writeArchive('2026-06-10', '2026-06-17')
// The first start writes the index, as a running logger does file by file.
for (const folder of [year, week]) run('-e', LOGGER, folder)

function measureFolders(): Figures {
  const ofYear = run('-e', LOGGER, year)
  const ofWeek = run('-e', LOGGER, week)
  const day = ['2026-06-12', '2026-06-13'] as const
  return {
    'start, year / week': ofYear.ms / ofWeek.ms,
    'memory, year / week': ofYear.kilobytes / ofWeek.kilobytes,
    'a day, year / week': timeExport(year, ...day) / timeExport(week, ...day),
    'a month / readline':
      timeExport(year, '2026-06-01', '2026-07-01') / run('-e', READLINE, month).ms,
  }
}

function measureLogger(): Figures {
  const ask = (until: string, ...flags: string[]): Cost =>
    runExport('farm', '2026-01-01', until, ...NETWORK, ...flags)
  const csv = ask('2026-02-01', '--output', join(root, 'out.csv'))
  const workbook = ask('2026-02-01', '--output', join(root, 'out.xlsx'))
  // The entries of these two months still fit into one sheet.
  const longer = ask('2026-03-01', '--output', join(root, 'out.xlsx'))
  return {
    'a year by days / a month as CSV': ask('2027-01-01', '--every', 'day').ms / csv.ms,
    'a month as a workbook / as CSV': workbook.ms / csv.ms,
    'memory of a workbook, two months / one': longer.kilobytes / workbook.kilobytes,
  }
}

function report(measure: () => Figures): void {
  for (const [name, ratio] of Object.entries(mediansOf(Array.from({ length: ROUNDS }, measure))))
    console.log(`${name}: ${ratio.toFixed(2)}`)
}

function countIn(folder: string): number {
  return existsSync(join(year, folder)) ? readdirSync(join(year, folder)).length : 0
}

const logger = spawn(process.execPath, ['--max-old-space-size=256', '-e', SERVING_LOGGER, year], {
  cwd: ROOT,
  stdio: ['pipe', 'inherit', 'inherit'],
})
// The logger fills in the totals, which it otherwise writes file by file.
while (logger.exitCode === null && countIn('.totals') < countIn('.index')) await setTimeout(1_000)
report(measureLogger)
logger.stdin.end()
await once(logger, 'exit')
report(measureFolders)
