import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import t from 'tap'
import { check, UsageError } from '../../../sim/index.ts'
import { newFolder } from '../../support/folders.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { RESTARTS, scenarioFile } from '../../support/scenario-files.ts'

const WHISPER = (what) => `lyre.on('enter', ({ peer }) => lyre.whisper(peer, 'id ' + ${what}))`

function errorOf(t, file, options = {}) {
  return check(file, { seeds: 1, jobs: 1, repro: newFolder(t), ...options }).then(
    () => t.fail('it passed'),
    (error) => error,
  )
}

t.test('a correct scenario resolves to its counts', async (t) => {
  const file = scenarioFile(t, { checks: `always('a', () => true); sometimes('b', () => true)` })
  t.match(await check(pathToFileURL(file), { seeds: { first: 5, last: 7 }, jobs: 1 }), {
    ran: 3,
    sometimes: { b: 3 },
    digest: /^[0-9a-f]{64}$/,
  })
})

t.test('a timer that no run has reached is printed and returned', async (t) => {
  const written = t.capture(process.stderr, 'write', () => true).args
  const file = scenarioFile(t, { main: 'setInterval(() => {}, 3_600_000)' })
  const { unreached } = await check(file, { seeds: 1, jobs: 1 })
  t.match(
    unreached,
    wholeList([{ program: 'node', sites: wholeList([/scenario.mjs:4:/]), kind: 'waiting' }]),
  )
  t.match(written().join(''), /never ran: .*\n.*--minutes 61 --faults none/)
})

t.test('a failure rejects with a few shrunk stories, however many seeds fail', async (t) => {
  const repro = newFolder(t)
  const junit = join(newFolder(t), 'new', 'report.xml')
  const file = scenarioFile(t, { checks: RESTARTS })
  const { message, stack } = await errorOf(t, file, { seeds: 6, jobs: 2, repro, junit })
  t.match(
    message,
    /^FAILED {2}seed 1: .*(\n {2}at [\d.]+ s .*){2}\n {2}at .* "one restart" was false\n/m,
  )
  t.match(message, '"one restart" failed with 6 seeds')
  t.same(readdirSync(repro).sort(), ['repro-1.json', 'repro-2.json', 'repro-3.json'])
  t.match(readFileSync(junit, 'utf8'), /name="one restart" .*>\n *<failure message="FAILED {2}seed/)
  t.match(stack, 'check.slow.test.ts')
})

t.test('runs that differ are told with their first difference and its cause', async (t) => {
  const counter = scenarioFile(t, { top: 'let next = 0', main: WHISPER('next++') })
  const { message } = await errorOf(t, counter)
  t.match(message, /one run: .* whispered 'id 0' .*scenario\.mjs:4:/)
  t.match(message, 'The run depends on earlier runs')
  const real = scenarioFile(t, {
    top: "import { readFile } from 'node:fs'; let next = 0",
    main: `readFile(new URL(import.meta.url), () => {}); ${WHISPER('next++')}`,
  })
  t.match((await errorOf(t, real)).message, 'is not simulated', 'real I/O is the first suspect')
  const top = "import { threadId } from 'node:worker_threads'"
  const outside = scenarioFile(t, { top, main: WHISPER('threadId'), checks: RESTARTS })
  const other = await errorOf(t, outside)
  t.match(other.message, /^NOT DETERMINISTIC.*is not simulated.*a run also failed/s)
})

t.test('a wrong scenario is a UsageError that says what is wrong', async (t) => {
  const empty = join(newFolder(t), 'empty.mjs')
  writeFileSync(empty, 'export const shop = 1')
  for (const [file, message] of [
    [empty, /empty\.mjs: it has no default export/],
    [`${empty}.ts`, /there is no scenario file/],
    [scenarioFile(t, { top: 'null.x' }), /cannot be loaded: TypeError.*\n.*scenario\.mjs:2:/],
    [scenarioFile(t, { top: 'let x = = 1' }), /SyntaxError.*\n.*scenario\.mjs:2\n/],
    [scenarioFile(t, { top: 'process.exit(0)' }), /imported, it calls process\.exit\(\)/],
    [scenarioFile(t, { top: "await check('a.mjs')" }), /give it a file of its own/],
    [scenarioFile(t, { checks: '' }), /has no check/],
    [{ define() {} }, /needs the file of a scenario/],
  ]) {
    const error = await errorOf(t, file)
    t.type(error, UsageError)
    t.match(error.message, message)
  }
})

t.test('a wrong option is a UsageError', async (t) => {
  for (const options of [
    { seeds: 0 },
    { seeds: '1..5' },
    { jobs: 0 },
    { junit: 1 },
    { sedes: 1 },
  ]) {
    const [key] = Object.keys(options)
    t.match(await errorOf(t, 'a.mjs', options), { name: 'UsageError', message: RegExp(key) })
  }
})

t.test('a signal ends the runs with its reason', async (t) => {
  const signal = AbortSignal.abort(new Error('enough'))
  t.equal(await errorOf(t, scenarioFile(t, {}), { signal }), signal.reason)
})
