/**
 * Files that format version 1 of Lyre wrote are read whole. ../fixtures/samples/README.md lists the
 * other samples.
 */

import { cpSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { InputHistory } from '../../cli/subcommands/chat/input-history.ts'
import { runOfFile } from '../../cli/subcommands/sim/settings.ts'
import { type Captured, readCapture } from '../../cli/subcommands/trace/capture.ts'
import { ProgressLine } from '../../cli/terminal/progress-line.ts'
import { readRun } from '../../sim/sweeps/repro-file.ts'
import { systemStorage } from '../../src/host/system/disk.ts'
import { createLyre, type LogLine, NetworkKey } from '../../src/index.ts'
import { openMap } from '../../src/libraries/maps/index.ts'
import { LogArchive, ROTATION } from '../../src/log-store/archive.ts'
import { readHistory } from '../../src/log-store/history-reader.ts'
import { StateFolder } from '../../src/node/state/state-folder.ts'
import { lyre, run } from '../support/command.ts'
import { wholeList } from '../support/list-patterns.ts'
import { freePort } from '../support/nodes.ts'

const SAMPLES = fileURLToPath(new URL('../fixtures/samples/', import.meta.url))
const fail = (message: string) => {
  throw new Error(message)
}

async function linesIn(folder: string): Promise<LogLine[]> {
  const { signal } = new AbortController()
  const lines: LogLine[] = []
  const options = { signal, bar: new ProgressLine({ shown: false }), printError: fail }
  for await (const some of readHistory(folder, options)) lines.push(...some)
  return lines
}

t.test('a folder of logs is read', async (t) => {
  const lines = await linesIn(join(SAMPLES, 'log'))
  const records = lines.map((line) => (line.event === 'record' ? line : fail(line.event)))
  const events = (name: string) =>
    records.filter(({ node }) => node.name === name).map(({ record }) => record.event)
  t.same(events('ada'), ['join', 'start', 'enter', 'join', 'enter', 'enter', 'join', 'stop'])
  t.same(events('ben'), [
    ...['join', 'start', 'enter', 'enter', 'join', 'enter', 'join', 'exit', 'stop'],
  ])
})

t.test('a new collector learns from the saved tracks which records its folder has', async (t) => {
  const folder = t.testdir()
  cpSync(join(SAMPLES, 'log-tracks'), folder, { recursive: true })
  const lines = await linesIn(folder)
  const last = lines.findLast((line) => line.record.text === 'the tank is low')
  const next = { ...last, record: { ...last.record, sequence: last.record.sequence + 1 } }

  const archive = new LogArchive(folder, ROTATION, { failed: t.error, recovered: () => {} })
  archive.add([...lines, next])
  archive.close()
  t.same(archive.counts, { saved: 1, lost: 0 })
})

t.test('a capture is read', async (t) => {
  const lines: Captured[] = []
  for await (const line of readCapture(join(SAMPLES, 'trace.ndjson'))) lines.push(line)
  t.equal(lines.length, 31)
  const said = lines.filter((line) => line.type === 'message' && line.command === 'shout')
  t.match(
    said,
    wholeList([
      {
        direction: 'in',
        sequence: 2,
        group: 'CHAT',
        frames: wholeList([5]),
        content: wholeList(['hello']),
      },
    ]),
  )
})

t.test('a repro file is read', async (t) => {
  const { plan, recorded } = runOfFile(join(SAMPLES, 'repro'), { repro: '.' })
  t.match(plan, { seed: 8, nodes: 3, workload: 'book', fidelity: 'wire', ms: 60_000, calmMs: 10 })
  t.match(recorded, { invariant: 'I5', digest: /^[0-9a-f]{64}$/ })
})

t.test('the repro file of a workload is played with its shrunk schedule', async (t) => {
  const file = join(SAMPLES, 'repro-shrunk')
  const { plan } = runOfFile(file, { repro: '.', shrunk: true })
  t.match([plan.schedule?.length, plan.schedule?.[1]], [2, { kind: 'partition' }])
  const args = ['replay', file, '--shrunk', '--until', '10s', '--trace']
  const { code, text } = await run(t, 'sim', ...args)
  t.equal(code, 0)
  t.match(text, /"t":8\d{3}.*partition/)
})

t.test('the repro file of a scenario is played', async (t) => {
  // It names ../fixtures/scenarios/restarts.mjs.
  const { code, text } = await run(t, 'sim', 'replay', join(SAMPLES, 'repro-scenario'), '--json')
  t.equal(code, 1)
  t.match(JSON.parse(text), { check: 'one restart', recorded: { check: 'one restart' } })
})

t.test('a repro file with a start and a time zone is played', async (t) => {
  // It names ../fixtures/scenarios/dawn.mjs.
  const { code, text } = await run(t, 'sim', 'replay', join(SAMPLES, 'repro-zone'), '--json')
  t.equal(code, 1)
  t.match(JSON.parse(text), { check: 'before six', recorded: { check: 'before six' } })
})

t.test('the repro file of a project is played', async (t) => {
  // It names ../fixtures/scenarios/crash/lyre.jsonc.
  const { code, text } = await run(t, 'sim', 'replay', join(SAMPLES, 'repro-project'), '--json')
  const check = 'pump does not throw'
  t.equal(code, 1)
  t.match(JSON.parse(text), { check, recorded: { check } })
})

t.test('a repro file keeps the choice to fail on caught errors', async (t) => {
  // It names ../fixtures/scenarios/crash/lyre.jsonc.
  const file = join(SAMPLES, 'repro-errors')
  const saved = readRun(file, JSON.parse(readFileSync(file, 'utf8')), undefined)
  t.hasStrict(saved?.plan, { seed: 1, failOnErrors: true })
})

t.test('a repro file with a slow link and a firewall is played', async (t) => {
  // It names ../fixtures/scenarios/restarts.mjs.
  const file = join(SAMPLES, 'repro-slow')
  const { schedule } = readRun(file, JSON.parse(readFileSync(file, 'utf8')), undefined).plan
  t.same(schedule[0].settings, { firewall: true })
  t.equal(schedule.find(({ kind }) => kind === 'slow').rateMbps, 10)

  const { code, text } = await run(t, 'sim', 'replay', file)
  t.equal(code, 1)
  t.match(text, 'the link between node-1 and node-2 carried only 10 Mbit/s')
})

t.test('the backup of a map is imported', async (t) => {
  const beaconPort = await freePort()
  const holder = createLyre({ interface: '127.0.0.1', beaconPort, state: t.testdir({}) })
  t.teardown(() => holder.stop())
  const map = await openMap(holder, 'doors', { findMs: 0 })

  const flags = ['--interface', '127.0.0.1', '--port', String(beaconPort)]
  const { code } = await lyre(['map', 'import', 'doors', join(SAMPLES, 'map-backup'), ...flags])
  t.equal(code, 0)
  t.same(map.get('card/17'), { name: 'Ada', doors: [1, 2] })
  t.same(map.get('picture'), Uint8Array.of(0, 255))
  t.ok(map.entries('guest')[0].expiresInMs > 0)
})

t.test('a state folder is read', async (t) => {
  const path = t.testdir({})
  cpSync(join(SAMPLES, 'state'), path, { recursive: true })
  const fresh = { id: '1'.repeat(32), uuid: '2'.repeat(32) }
  const state = new StateFolder(systemStorage, { path, remember: true, fresh })
  const { id, incarnation, remembered, problems } = state.diagnostics().identity
  t.same([id, state.uuid], ['d35eee5aed364a0c914875df98921bc8', 'a735237fbd7f47b89d220ec0e1bca5f5'])
  t.equal(incarnation, 1)
  t.same(remembered?.map(({ name }) => name).sort(), ['ben', 'eye', 'tracer'])
  t.same(problems, [])
})

t.test('a key file is read with its former key', async (t) => {
  const text = readFileSync(join(SAMPLES, 'key'), 'utf8')
  const sectionsOf = (file: string) => file.slice(file.indexOf('metadata'))
  t.equal(sectionsOf(NetworkKey.parse(text).format()), sectionsOf(text))
})

t.test('the history of a chat is read', async (t) => {
  const path = join(t.testdir({}), 'history')
  cpSync(join(SAMPLES, 'history'), path)
  const history = new InputHistory(path, fail)
  t.same(history.lines, ['hello', 'two\nlines', '/msg ben Küche 🎵'])
  history.close()
})
