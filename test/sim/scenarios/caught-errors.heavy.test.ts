/** The warnings about errors that a scheduler or a program has caught. */

import t from 'tap'
import { planScenario, runScenario } from '../../../sim/scenarios/run.ts'
import { scenario } from '../../../sim/scenarios/scenario.ts'
import { storyOf } from '../../../sim/sweeps/result-formatting.ts'
import { loadFile, saveFile } from '../../../src/index.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { play } from '../../support/scenarios.ts'
import { playFile, writeProject } from './files/without-node.ts'

const SILENT_SCHEDULER = `exports.schedule = (ms, job) => {
  try { null.parse() } catch (error) { exports.last = error }
  setInterval(() => {
    try { job()?.catch((error) => exports.last = error) } catch (error) { exports.last = error }
  }, ms) }`

/** The warnings of a pass, each as its line and its error. */
async function warningsOf(t, main: string, options = {}): Promise<string[]> {
  const files = { 'main.mjs': main, 'node_modules/tiny-cron/index.js': SILENT_SCHEDULER }
  const { verdict, warnings } = await playFile(writeProject(t, files), options)
  t.equal(verdict, 'passed')
  return warnings.map((text) => text.replace(/^ada .* thrown at .*main\.mjs:(\d+):\d+:/, '$1'))
}

t.test('a job that throws is a warning, unless a fault can explain its error', async (t) => {
  const main = `import { schedule } from 'tiny-cron'
    schedule(500, () => { throw new Error('no report') })
    schedule(600, async () => { await null; missing() })
    schedule(700, async () => { await fetch('https://cloud.example') })`
  t.same(await warningsOf(t, main, { fetch: () => Response.error() }), [
    '2 Error: no report',
    '3 ReferenceError: missing is not defined',
  ])
})

t.test('every() names the line of a bug in one round, and of a lasting error', async (t) => {
  const main = `import { startLyre } from 'lyre'; const lyre = await startLyre({ searchMs: 0 }); let count = 0
    lyre.every(1_000, () => { if (++count === 3) missing() })
    lyre.every(900, () => { if (count === 3) throw new Error('try again') })
    lyre.every(800, () => { throw new Error('no probe') })`
  t.same(await warningsOf(t, main, { env: { LYRE_INTERFACE: 'eth0' } }), [
    '4 Error: no probe',
    '2 ReferenceError: missing is not defined',
    '3 Error: try again',
    '4 no probe (a round of every(800) failed, and the loop goes on)',
  ])
})

t.test('a printed error is a warning, also in JSON, unless it is that of a fault', async (t) => {
  const { warnings } = await play(({ program, always }) => {
    always('nothing', () => true)
    program('ada', () => {
      console.error('job failed', new TypeError('first bug'))
      console.log(JSON.stringify({ stack: new RangeError('second bug').stack }))
      console.error(
        new Error('not saved', { cause: Object.assign(new Error('full'), { code: 'ENOSPC' }) }),
      )
      console.error(new TypeError('fetch failed'))
    })
  })
  t.same(
    warnings.map((text) => text.replace(/.*caught-errors\.heavy\.test\.ts[:\d]+ /, '')),
    ['TypeError: first bug', 'RangeError: second bug'],
  )
})

t.test('a job that ends the process is a failure, and no warning too', async (t) => {
  const main = `import { schedule } from 'tiny-cron'; schedule(500, () => process.exit(9))`
  const files = { 'main.mjs': main, 'node_modules/tiny-cron/index.js': SILENT_SCHEDULER }
  const schedule = [{ kind: 'pause', at: 2_000, ms: 50, machines: ['ada'] }]
  const { failure, warnings } = await playFile(writeProject(t, files), { schedule })
  t.match(failure.text, 'exit code 9')
  t.same(warnings, [])
})

t.test('a printed message counts, but not a silent catch, a mock or a status', async (t) => {
  const main = `import { read } from 'probe'; const log = (error) => console.log('failed:', error.message)
    setInterval(() => { try { JSON.parse('') } catch (error) { log(error) } }, 1_000)
    setInterval(() => { try { JSON.parse('') } catch {} }, 1_300)
    setInterval(() => read().catch((cause) => console.error(new Error('no reading', { cause }))), 1_700)
    fetch('https://cloud.example').then(({ status }) => { throw new Error('status ' + status) }).catch(log)`
  const { errors, copy } = await playFile(writeProject(t, main), {
    modules: { probe: { read: () => Promise.reject(new Error('CRC')) } },
    fetch: () => new Response('', { status: 503 }),
  })
  t.match(errors, { length: 1, 0: { site: /main.mjs:2:/, count: 6 } })
  t.match(copy.errorOutput[0], 'no reading')
})

t.test('an expected error counts if the work of its program ends with it', async (t) => {
  const head = `import { startLyre } from 'lyre'; import { setTimeout as sleep } from 'timers/promises'
    const post = () => fetch('https://cloud.example')
    const loop = async () => { for (let count = 0; ; count++) { await sleep(500); if (count > 3) await post() } };`
  const hasEnded = async (code) =>
    (await warningsOf(t, head + code, { fetch: () => Response.error() })).length === 1
  t.ok(
    await hasEnded(
      'async function main() { await startLyre(); await post() }; main().catch(console.error)',
    ),
  )
  t.ok(await hasEnded('await startLyre(); setInterval(() => {}, 900); loop().catch(console.error)'))
  t.ok(await hasEnded('try { await loop() } catch (error) { console.error(error) }'))
  const endless = 'while (true) { await sleep(500); if (count++ > 3) await post() }'
  t.ok(
    await hasEnded(
      `let count = 0; setInterval(() => {}, 900); try { ${endless} } catch (error) { console.error(error) }`,
    ),
  )
  t.notOk(await hasEnded('await startLyre(); post().catch(console.error)'))
})

t.test('a handler of unhandledRejection is called, and the error is named', async (t) => {
  const main = `process.on('unhandledRejection', () => console.log('seen')); setTimeout(async () => missing(), 5)`
  t.match(await playFile(writeProject(t, main)), {
    verdict: 'passed',
    output: wholeList(['seen']),
    warnings: wholeList([/missing/]),
  })
})

t.test('failOnErrors fails a run, unless the scenario tolerates the error', async (t) => {
  const verdicts = []
  for (const text of ['other', /empty/]) {
    const played = scenario(
      ({ program, always, tolerate }) => {
        always('nothing', () => true)
        tolerate(text)
        program('ada', () => console.error(new Error('the tank is empty')))
      },
      { failOnErrors: true, stormMs: 0, calmMs: 100 },
    )
    verdicts.push((await runScenario(played, planScenario(played, { seed: 1 }))).verdict)
  }
  t.same(verdicts, ['failed', 'passed'])
})

t.test('an error that then() takes counts, but not giving up after a retry', async (t) => {
  const main = `Promise.resolve().then(() => missing()).then(undefined, ({ message }) => console.log(message))
    fetch('https://cloud.example').catch(() => setTimeout(() => console.error(new Error('gave up')), 500))`
  t.same(await warningsOf(t, main, { fetch: () => Response.error() }), [
    '1 ReferenceError: missing is not defined',
  ])
})

t.test(
  'a failed eventually shows the last error of a file, before the polls of helpers',
  async (t) => {
    const main = `setInterval(() => { Promise.resolve('{').then((text) => JSON.parse(text)).catch(() => {}) }, 1_000)`
    const more = ({ program, eventually }) => {
      const poll = () => fetch('https://cloud.example').catch(console.error)
      program('helper', () => void setInterval(poll, 300), { fetch: () => Response.error() })
      eventually('it works', () => false)
    }
    const verdict = await playFile(writeProject(t, main), { more })
    t.match(
      storyOf({ type: 'ended', verdict }).join('\n'),
      /last caught error, at 11.0 s in ada: SyntaxError.*\n.*main.mjs:1:.*\n *the last actions/,
    )
  },
)

t.test('an error without a line of the user is named by its catch(console.error)', async (t) => {
  const main = `setTimeout(() => Promise.resolve('{').then(JSON.parse)
    .catch(console.error), 2_000)`
  t.match(await warningsOf(t, main), wholeList([/^2 SyntaxError/]))
})

t.test('an error counts also if it goes to lyre.log(), a file or a listener', async (t) => {
  const main = `import fs from 'node:fs'; import { startLyre } from 'lyre'; const lyre = await startLyre()
    try { one() } catch (error) { lyre.log('error', error.message) }
    try { two() } catch (error) { lyre.log('error', 'no round', { error }) }
    try { three() } catch (error) { await fs.promises.appendFile('/tmp/errors', error.stack) }
    fs.createWriteStream('/tmp/none/errors').on('error', console.error)`
  t.match(
    await warningsOf(t, main, { env: { LYRE_INTERFACE: 'eth0' } }),
    wholeList([
      '2 ReferenceError: one',
      '3 ReferenceError: two',
      '4 ReferenceError: three',
      /ENOENT.*none\/errors/,
    ]),
  )
})

t.test('a message counts inside a text of JSON, but not in a record below a warning', async (t) => {
  const main = `import { startLyre } from 'lyre'; const lyre = await startLyre()
    try { JSON.parse('<a>') } catch ({ message }) { console.log(JSON.stringify('bad: ' + message)) }
    try { missing() } catch (error) { lyre.log('info', 'using defaults: ' + error.message) }`
  t.match(await warningsOf(t, main, { env: { LYRE_INTERFACE: 'eth0' } }), {
    length: 1,
    0: /^2 SyntaxError/,
  })
})

t.test('a dropped typed shout is no work, and is reported with its line', async (t) => {
  const main = `import { startLyre, typedGroup } from 'lyre'; const lyre = await startLyre()
    const strict = { '~standard': { validate: () => ({ issues: [{ message: 'no heading' }] }) } }
    typedGroup(lyre.on('warning', () => {}), 'positions', strict).subscribe(() => {})`
  const file = writeProject(t, { 'main.mjs': main })
  const fleet = scenario(({ program, always }) => {
    always('nothing', () => true)
    program('screen', file, { env: { LYRE_INTERFACE: 'eth0' } })
    program('robot', ({ lyre }) => void lyre.every(1_000, () => lyre.shout('positions', '{}')))
  })
  const run = (options) =>
    runScenario(fleet, planScenario(fleet, { seed: 1, faults: 'none', ...options }))
  const { warnings, work } = await run({})
  t.match(warnings, wholeList([/^screen dropped a shout .*main\.mjs:3:.*no heading/]))
  t.match(work.programs, [{ program: 'screen', messages: 0 }])
  t.equal((await run({ failOnErrors: true })).verdict, 'failed')
})

t.test('a failed check names no error that loadFile() or saveFile() has handled', async (t) => {
  const { failure } = await play(({ program, eventually }) => {
    eventually('an order arrives', () => false)
    program('ada', async ({ lyre }) => {
      await loadFile(lyre.disk, '/jobs.json')
      await saveFile(lyre.disk, '/jobs.json', '[]')
    })
  })
  t.strictSame([failure.kind, failure.caught], ['eventually', undefined])
})
