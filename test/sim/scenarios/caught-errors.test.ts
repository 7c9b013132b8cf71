/** The warnings about errors that a scheduler or a program has caught. */

import t from 'tap'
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
  const pausedAt = (at: number): Promise<string[]> =>
    warningsOf(t, main, {
      schedule: [{ kind: 'pause', at, ms: 50, machines: ['ada'] }],
      fetch: () => Response.error(),
    })
  const bug = '3 ReferenceError: missing is not defined'
  t.same(await pausedAt(2_000), ['2 Error: no report', bug])
  t.same(await pausedAt(100), [bug])
})

t.test('every() names the line of a bug in one round, and of a lasting error', async (t) => {
  const main = `import { startLyre } from 'lyre'; const lyre = await startLyre(); let count = 0
    lyre.every(1_000, () => { if (++count === 3) missing() })
    lyre.every(900, () => { if (count === 3) throw new Error('try again') })
    lyre.every(800, () => { throw new Error('no probe') })`
  t.same(await warningsOf(t, main, { env: { LYRE_INTERFACE: 'eth0' } }), [
    '2 ReferenceError: missing is not defined',
    '4 a round of every(800) failed, and the loop goes on: no probe',
  ])
})

t.test('a printed bug is a warning, also in JSON, but other printed errors are not', async (t) => {
  const { warnings } = await play(({ program, always }) => {
    always('nothing', () => true)
    program('ada', () => {
      console.error('job failed', new TypeError('one'))
      console.log(JSON.stringify({ stack: new RangeError('two').stack }))
      console.error(new Error('status 503'))
      console.error(new TypeError('fetch failed'))
    })
  })
  t.same(
    warnings.map((text) => text.replace(/.*caught-errors\.test\.ts[:\d]+ /, '')),
    ['TypeError: one', 'RangeError: two'],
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
