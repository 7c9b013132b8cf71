/** What a collector learns when a process ends without stop(). */

import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { createCollector } from '../../src/index.ts'
import { startProgram } from '../support/child.ts'
import { eventually } from '../support/heard.ts'
import { wholeList } from '../support/list-patterns.ts'
import { freePort } from '../support/nodes.ts'

const LIBRARY = fileURLToPath(new URL('../../dist/src/index.js', import.meta.url))

async function create(t) {
  const network = { interface: '127.0.0.1', beaconPort: await freePort() }
  const collector = createCollector({ level: 'error', node: network })
  t.teardown(() => collector.stop())
  const lines = []
  collector
    .on('record', ({ record }) => lines.push(record))
    .on('restart', () => lines.push('restart'))
  const run = (body, options = {}) => {
    const all = JSON.stringify({ ...network, log: { level: 'info' }, searchMs: 0, ...options })
    const program = `const lyre = require(${JSON.stringify(LIBRARY)}).createLyre(${all}); ${body}`
    return startProgram(t, process.execPath, ['-e', program])
  }
  return { collector, lines, run }
}

t.test('an uncaught exception reaches a collector after the restart (log.md 8)', async (t) => {
  const { collector, lines, run } = await create(t)
  const options = { state: t.testdir() }
  const error = "new Error('the bus is stuck', { cause: new Error('EIO') })"
  const dying = run(`lyre.start().then(() => { throw ${error} })`, options)
  t.equal(await dying.exited, 1)
  t.match(dying.errors, 'the bus is stuck', 'Node.js still prints it')
  await collector.start()
  run('lyre.start()', options)
  await eventually('the restart', () => lines.includes('restart'))
  t.match(
    lines,
    wholeList([
      {
        event: 'crash',
        text: /the bus is stuck/,
        fields: { error: { stack: /at /, cause: { message: 'EIO' } } },
      },
      'restart',
    ]),
  )
})

t.test(
  'an error before process.exit() reaches a collector that is there (log.md 7.8)',
  async (t) => {
    const { collector, lines, run } = await create(t)
    await collector.start()
    run(`lyre.start(); setInterval(() => {
    if (lyre.diagnostics().log.collectors.length === 0) return
    lyre.log('error', 'no sensor')
    process.exit(3)
  }, 10)`)
    await eventually('both records', () => lines.length === 2)
    t.match(lines, wholeList([{ text: 'no sensor' }, { event: 'crash', fields: { code: 3 } }]))
  },
)

for (const where of ['in memory', 'in a state folder']) {
  t.test(`a crash after a stop in finally reaches a collector, with a log ${where}`, async (t) => {
    const { collector, lines, run } = await create(t)
    await collector.start()
    const job = `const main = async () => {
      await lyre.start()
      while (lyre.diagnostics().log.collectors.length === 0) await new Promise(setImmediate)
      try { throw new Error('the bus is stuck') } finally { await lyre.stop() }
    }
    main()`
    t.equal(await run(job, where === 'in memory' ? {} : { state: t.testdir() }).exited, 1)
    await eventually('the crash', () => lines.some(({ text }) => /the bus is stuck/.test(text)))
  })
}

t.test('an error from a handler of the event exit is saved too', async (t) => {
  const { collector, lines, run } = await create(t)
  const options = { state: t.testdir() }
  const hook = "process.on('exit', () => lyre.log('error', 'the valve is open'))"
  await run(`${hook}; lyre.start().then(() => process.exit(2))`, options).exited
  await collector.start()
  run('lyre.start()', options)
  await eventually('the restart', () => lines.includes('restart'))
  t.match(lines, wholeList([{ event: 'crash' }, { text: 'the valve is open' }, 'restart']))
})

t.test('a program without a state folder is warned of an exception after stop()', async (t) => {
  const { run } = await create(t)
  const job = run(`lyre.on('warning', ({ code }) => console.error(code))
    lyre.start().then(() => lyre.stop()).then(() => { throw new Error('late') })`)
  await job.exited
  t.match(job.errors, /^log-unsent$/m)
})

t.test('a program that crashes at each start reaches the collector (log.md 8.5)', async (t) => {
  const { collector, lines, run } = await create(t)
  await collector.start()
  const options = { state: t.testdir() }
  const crash = (text) => `lyre.start().then(() => { throw new Error('${text}') })`
  for (const text of ['first', 'second']) await run(crash(text), options).exited
  await eventually('the crash', () => lines.some(({ text }) => /first/.test(text)))

  const mended = run(
    'lyre.start().then(() => { process.exitCode = lyre.peers().length; lyre.stop() })',
    options,
  )
  t.equal(await mended.exited, 0, 'no peer has met it before it is ready')
  await eventually('the other crash', () => lines.some(({ text }) => /second/.test(text)))
})

t.test('a program that never lives long enough for a collector says so', async (t) => {
  const { run } = await create(t)
  const options = { state: t.testdir() }
  const body = `lyre.on('warning', ({ text }) => console.error(text))
    lyre.start().then(() => { lyre.log('error', 'no backup'); process.exit() })`
  const said = []
  for (let count = 0; count < 3; count++) {
    const job = run(body, options)
    await job.exited
    said.push(/nor have those of 2 earlier runs/.test(job.errors))
  }
  t.same(said, [false, false, true])
})

t.test('a handler that logs the warning of unsent records gets it once', async (t) => {
  const { run } = await create(t)
  const job =
    run(`lyre.on('warning', ({ text }) => { console.error(text); lyre.log('error', text) })
    lyre.start().then(() => { lyre.log('error', 'no backup'); process.exit() })`)
  await job.exited
  t.equal(job.errors.match(/reached no collector/g).length, 1)
})

t.test('a run whose stop has searched for collectors does not delay the next start', async (t) => {
  const { run } = await create(t)
  const state = t.testdir()
  const body = `lyre.start().then(() => { lyre.log('error', 'no backup'); lyre.stop() })`
  await run(body, { state }).exited
  t.notMatch(readFileSync(`${state}/lyre-log.json`, 'utf8'), 'hasEndedEarly')
})

t.test('a node that ends before it has searched does not say that a collector lacks', async (t) => {
  const { run } = await create(t)
  const job = run(`lyre.on('warning', ({ text }) => console.error(text))
    lyre.start().then(() => { throw new Error('early') })`)
  await job.exited
  t.match(job.errors, /reached no collector in time: set the option state/)
})
