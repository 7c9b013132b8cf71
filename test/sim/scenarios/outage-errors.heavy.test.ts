/** With the flags of the workflow, a program may handle an outage in its own words. */

import assert from 'node:assert'
import { dirname, join } from 'node:path'
import t from 'tap'
import { planScenario, runScenario } from '../../../sim/scenarios/run.ts'
import { scenario } from '../../../sim/scenarios/scenario.ts'
import { checkLines, storyOf } from '../../../sim/sweeps/result-formatting.ts'
import { Totals } from '../../../sim/sweeps/totals.ts'
import { writeProject } from '../../support/program-files.ts'

const HEAD = `import assert from 'node:assert'; import fs from 'node:fs'; import http from 'node:http'
  import { setTimeout as sleep } from 'node:timers/promises'
  import { saveFile, startLyre } from 'lyre'; import { openFeed } from 'lyre/feeds'
  import { defineService, serve, use } from 'lyre/services'
  const lyre = await startLyre({ want: ['on'], state: 'state' }); const service = defineService('lamp')
  const isFresh = () => lyre.values('on').some(({ ageMs }) => ageMs < 3_000)
  const check = async () => { if (!isFresh()) throw new Error('no fresh reading for 3 s') }
  const log = (error) => console.warn('the lamp is away:', error.message);`
const LAMP = `serve(lyre, service, { set() {} }); lyre.every(1_000, () => lyre.set('on', true))`
const BREAKER = `let failures = 0; exports.fire = async (work) => {
  if (failures % 4 === 2 && failures++) throw new Error('Breaker is open')
  try { await work(); failures = 0 } catch (error) { failures++; throw error } }
  exports.attempt = async (work, log) => { try { await work() } catch (error) { log(error) } }`

const trying = (work) =>
  `setInterval(async () => { try { ${work} } catch (error) { log(error) } }, 4_000)`

/** Plays the panel beside a lamp that is off for a while. The panel also restarts once. */
async function sweep(t, panel, { other = '', ...options } = {}) {
  const file = writeProject(t, {
    'panel.mjs': HEAD + panel,
    'lamp.mjs': HEAD.replace('want:', "name: 'lamp', want:") + LAMP,
    'other.mjs': HEAD + other,
    'node_modules/breaker/index.js': BREAKER,
  })
  const played = scenario(
    ({ program, script, always }) => {
      always('nothing', () => true)
      program('panel', file, options)
      for (const name of ['lamp', 'other']) program(name, join(dirname(file), `${name}.mjs`))
      script(async ({ off, on, sleep }) => {
        await sleep(5_000)
        off('panel')
        on('panel')
        await sleep(15_000)
        off('lamp')
        await sleep(45_000)
        on('lamp')
      })
    },
    { faults: 'none', strict: true, failOnErrors: true },
  )

  const verdict = await runScenario(played, planScenario(played, { seed: 1 }))
  const totals = new Totals({ first: 1, last: 1 })
  totals.add(1, { type: 'ended', verdict })
  const story = verdict.failure ? storyOf({ type: 'ended', verdict }) : []
  return [totals.ending, ...story, ...checkLines(totals)].join('\n')
}

const CORRECT = {
  'a try block': [trying('await check()')],
  'a time limit of its own': [
    trying(`await Promise.race([use(lyre, service).set().catch(() => sleep(9_000)),
      sleep(2_000).then(() => { throw new Error('the lamp did not answer') })])`),
  ],
  'a whisper to a dead peer': [trying("lyre.whisper('lamp', 'ping')")],
  'an open circuit breaker': [
    `import { fire } from 'breaker'
    ${trying('await fire(() => use(lyre, service, { timeoutMs: 500 }).set())')}`,
  ],
  'a class of its own': [
    `class Stale extends Error { name = 'Stale' }; ${trying("if (!isFresh()) throw new Stale('old')")}`,
  ],
  'catch(), also at its start': [
    'check().catch(console.error); setInterval(() => check().catch(console.error), 4_000)',
  ],
  'allSettled()': [
    `setInterval(async () => {
      for (const { reason } of await Promise.allSettled([check()])) if (reason) log(reason) }, 4_000)`,
  ],
  'a round of every()': ['lyre.every(4_000, check)'],
  'a retry until the lamp is there': [
    'for (;;) { try { await check(); break } catch (error) { log(error); await sleep(500) } }',
  ],
  'a package that logs its failed attempts': [
    "import { attempt } from 'breaker'; setInterval(() => attempt(check, log), 4_000)",
  ],
  'a listener for unhandled rejections': [
    "process.on('unhandledRejection', console.error); setInterval(check, 4_000)",
  ],
  'catch() behind a time limit': [
    `const late = () => sleep(2_000).then(() => { throw new Error('the lamp did not answer') })
    setInterval(() => Promise.race([sleep(isFresh() ? 1 : 3_000), late()]).catch(log), 4_000)`,
  ],
  'a method': [
    "serve(lyre, defineService('panel'), { check })",
    { other: trying("await use(lyre, defineService('panel')).check()") },
  ],
  'an HTTP route': [
    `http.createServer((_, answer) => check().then(() => answer.end(), () => answer.writeHead(503).end())).listen(80)`,
    { other: trying("await fetch('http://panel')") },
  ],
  'a reader that begins again': [
    `const feed = await openFeed(lyre, 'orders')
    for (;;) await feed.read(check).catch(() => sleep(2_000))`,
    {
      other: "const feed = await openFeed(lyre, 'orders'); lyre.every(4_000, () => feed.append(1))",
    },
  ],
  'a file that it has yet to write': [
    `try { fs.readFileSync('count.json') } catch (error) { log(error) }
    await saveFile(lyre.disk, 'count.json', '1')`,
  ],
}

for (const [name, [panel, options]] of Object.entries(CORRECT)) {
  t.test(`a program passes that handles an outage with ${name}`, async (t) => {
    const text = await sweep(t, panel, options)
    t.match(text, /^passed.*\n {2}handled: panel went on after an error/s)
    t.notMatch(text, /warning|hint: --/)
  })
}

const BROKEN = {
  'an error of the language': [trying("lyre.values('on')[0].value"), /TypeError/],
  'one as a cause': [
    trying("try { lyre.values('on')[0].value } catch (cause) { throw new Error('no', { cause }) }"),
    /Error: no/,
  ],
  'a wrong use of Lyre': [
    trying("lyre.whisper(isFresh() ? 'lamp' : undefined, 'x')"),
    /UsageError/,
  ],
  'an assertion': [
    trying("assert(isFresh(), 'old')"),
    /at 20.0 s the scenario called off\('lamp'\)/,
  ],
  'a misspelt peer': [trying("lyre.whisper('lmap', 'ping')"), /"tolerate": \["lmap is not here"\]/],
  'an error that also comes without a fault': [
    `let count = 0; ${trying("if (++count % 2) throw new Error('odd')")}`,
    /Error: odd/,
  ],
  'an error that ends a loop': [
    `async function loop() { for (;;) { await sleep(2_000); await check() } }
    loop().catch(log); ${trying('await check()')}`,
    /stopped its work/,
  ],
  'a damaged file at a start, beside other work with the same handler': [
    `async function load() { if (fs.existsSync('saved')) throw new Error('line 3 is damaged') }
    await load().catch(log); await saveFile(lyre.disk, 'saved', '')
    setInterval(() => sleep(1).catch(log), 1_000)`,
    /no run has recovered .*--seed 1.*"tolerate": \["is damaged"\]/s,
  ],
  'a line beside other work with an equal handler': [
    `Promise.reject(new Error('no pin')).catch(log); setInterval(() => sleep(1).catch(log), 1_000)`,
    /no run has recovered/,
  ],
  'one of several jobs in a try block': [
    `const jobs = [() => { if (!process.env.PIN) throw new Error('no pin') }, () => sleep(100)]
    for (const job of jobs) try { await job() } catch (error) { log(error) }`,
    /no run has recovered/,
  ],
  'one of several peers in a try block': [
    `await sleep(3_000)
    for (const name of ['lmap', 'lamp']) try { lyre.whisper(name, 'hi') } catch (error) { log(error) }`,
    /no run has recovered/,
  ],
  'a misspelt file beside a right one': [
    `for (const name of ['count', 'cuont']) try { fs.readFileSync(name) } catch (error) { log(error) }
    await saveFile(lyre.disk, 'count', '1')`,
    /no run has recovered/,
  ],
  'a file that it has had': [
    trying("fs.writeFileSync('a', '1'); fs.rmSync('a'); fs.readFileSync('a')"),
    /ENOENT/,
  ],
  'a failed assertion in a mock': [
    `import { open } from 'valve'; ${trying('open(isFresh())')}`,
    /AssertionError/,
    { modules: { valve: { open: (isFresh) => assert(isFresh, 'opened blindly') } } },
  ],
}

for (const [name, [panel, said, options]] of Object.entries(BROKEN)) {
  t.test(`no outage excuses ${name}`, async (t) => {
    const text = await sweep(t, panel, options)
    t.match(text, /^failed/)
    t.match(text, said)
  })
}

t.test('one run that recovers excuses a line in all runs, in any order', async (t) => {
  const error = { site: 'a.js:1:1', text: 'thrown at a.js:1:1: old', count: 1, excusedBy: ['a'] }
  for (const recovering of [1, 2]) {
    const { warnings } = new Totals({ first: 1, last: 2 })
    for (const seed of [1, 2]) {
      const recoveries = seed === recovering ? ['a'] : []
      warnings.add(seed, { warnings: [error.text], errors: [error], recoveries }, true)
    }
    t.same([warnings.failures, warnings.handled.map(({ count }) => count)], [[], [2]])
  }
})

t.test('a sweep shows the warning of a misspelt event once under startLyre()', async (t) => {
  const text = await sweep(t, "lyre.on('shouts', log)")
  t.equal(text.match(/did you mean shout/g).length, 1)
})

t.test('a method of another service with the same name excuses nothing', async (t) => {
  const panel = `serve(lyre, defineService('door'), { open() { throw new Error('no key') } })
    serve(lyre, defineService('gate'), { open() {} })`
  const other = `await sleep(9_000); await use(lyre, defineService('door')).open().catch(() => {})
    ${trying("await use(lyre, defineService('gate')).open()")}`
  t.match(await sweep(t, panel, { other }), /^failed.*no key/s)
})

const FOLDERS = { files: { 'old/b': '', 'my data/': '' } }
const missingThenSaved = (missing: string, saved: string): string =>
  `try { fs.readFileSync('${missing}') } catch (error) { log(error) }
  await saveFile(lyre.disk, '${saved}', '1')`

for (const [name, panel] of Object.entries({
  'in another folder': missingThenSaved('a', 'old/a'),
  'whose name ends like it': missingThenSaved('a', 'old a'),
})) {
  t.test(`a file ${name} does not excuse a missing one`, async (t) => {
    t.match(await sweep(t, panel, FOLDERS), /^failed.*no run has recovered/s)
  })
}

for (const [name, panel] of Object.entries({
  'with spaces': missingThenSaved('my data/a b', 'my data/a b'),
  'behind a link': `if (!fs.existsSync('link')) fs.symlinkSync('old', 'link')
    ${missingThenSaved('link/a', 'link/a')}`,
  'with a namesake in another folder': `await saveFile(lyre.disk, 'old/a', '1')
    ${missingThenSaved('./a', '/a')}`,
})) {
  t.test(`a missing file ${name} is handled when the program writes it`, async (t) => {
    t.match(await sweep(t, panel, FOLDERS), /^passed.*handled: /s)
  })
}
