/** What peers get of a real process that ends without stop(). */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { createLyre, text } from '../../src/index.ts'
import { startProgram } from '../support/child.ts'
import { eventually } from '../support/heard.ts'
import { freePort } from '../support/nodes.ts'
import { NEEDS_SIGNALS } from '../support/platform.ts'

const LIBRARY = JSON.stringify(fileURLToPath(new URL('../../dist/src/index.js', import.meta.url)))
const SHOUT = "lyre.shout('ALARM', 'fire')"
const AT_EXIT = `process.on('exit', () => ${SHOUT})`

for (const [name, body, code] of [
  ['a shout before exit(0)', `${SHOUT}; process.exit(0)`, 0],
  ['a shout in a later handler of the exit', `${AT_EXIT}; process.exit()`, 0],
  ['a shout in a later handler of a crash', `${AT_EXIT}; throw new Error('stuck')`, 1],
  [
    'a shout before a handler changes the exit code',
    `process.on('exit', () => { process.exitCode = 3 }); ${SHOUT}; process.exit(0)`,
    3,
  ],
]) {
  t.test(`${name} arrives, and only the code 0 says goodbye (harmony.md 6.9)`, async (t) => {
    const network = { interface: '127.0.0.1', beaconPort: await freePort() }
    const seen = []
    const siren = createLyre({ ...network, wire: ({ message }) => message && seen.push(message) })
    t.teardown(() => siren.stop({ lingerMs: 0 }))
    siren.join('ALARM')
    await siren.start()

    const program = `const lyre = require(${LIBRARY}).createLyre(${JSON.stringify(network)})
      lyre.start().then(() => lyre.waitForPeers(1)).then(() => { ${body} })`
    const button = startProgram(t, process.execPath, ['-e', program])
    t.equal(await button.exited, code)
    await eventually('the close', () => siren.diagnostics().connections === 0)

    const last = seen.filter(({ type, group }) => type === 'goodbye' || group === 'ALARM')
    const words = last.map(({ type, content }) => (content ? text(content) : type))
    t.same(words, code === 0 ? ['fire', 'goodbye'] : ['fire'])
    t.notMatch(button.errors, 'lyre.stop()')
  })
}

t.test('all nodes of all copies of Lyre share one listener of the exit', async (t) => {
  const program = `const before = process.listenerCount('exit')
    for (let count = 0; count < 2; count++) {
      for (const name of ['a', 'b']) require(${LIBRARY}).createLyre({ name, interface: '127.0.0.1' })
      for (const path in require.cache) delete require.cache[path]
    }
    process.exitCode = 10 + process.listenerCount('exit') - before`
  t.equal(await startProgram(t, process.execPath, ['-e', program]).exited, 11)
})

/** Runs a program whose lone node has a value that an exit loses. */
async function runLone(t, { before = '', start = 'createLyre', after }) {
  const options = { name: 'sensor', interface: '127.0.0.1', beaconPort: await freePort() }
  const file = join(t.testdir(), 'sensor.cjs')
  const program = `${before}
    Promise.resolve(require(${LIBRARY}).${start}(${JSON.stringify(options)})).then(async (lyre) => {
      await lyre.start()
      lyre.set('level', 1, { keepMs: 60_000 })
      ${after}
    })`
  writeFileSync(file, program)
  const sensor = startProgram(t, process.execPath, [file])
  return { code: await sensor.exited, errors: sensor.errors }
}

const MUTE = 'console.error = console.warn = process.stderr.write = () => {}'

for (const [name, program] of [
  ['no handler', { after: '' }],
  ['a handler', { after: "lyre.on('warning', () => {})" }],
  ['a handler that ends the process', { after: "lyre.on('warning', () => process.exit(0))" }],
  ['a console that writes elsewhere', { after: MUTE }],
  ['an earlier listener that exits', { before: "process.on('exit', () => process.exit(0))" }],
]) {
  for (const [start, label] of [
    ['createLyre', 'lyre'],
    ['startLyre', 'sensor'],
  ]) {
    t.test(`${start}() with ${name} prints the warning of an exit once`, async (t) => {
      const after = `${program.after ?? ''}; process.exit(0)`
      const { code, errors } = await runLone(t, { ...program, start, after })
      t.equal(code, 0)
      t.match(errors, new RegExp(`^${label}: [^\\n]* the value of level may be lost[^\\n]*\\n$`))
    })
  }
}

t.test('a crash names what a listener of the exit has set', async (t) => {
  const before = `let node; process.on('exit', () => node.set('mode', 1, { keepMs: 9_000 }))`
  const after = "lyre.set('level', 0); node = lyre; throw new Error('stuck')"
  const { code, errors } = await runLone(t, { before, after })
  t.equal(code, 1)
  t.match(errors, 'the value of mode may be lost')
})

t.test('createLyre() adds no listener for a signal, or for new listeners', async (t) => {
  const before = `for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => {})
    const count = () => ['SIGINT', 'SIGTERM', 'newListener', 'removeListener']
      .reduce((sum, type) => sum + process.listenerCount(type), 0)
    const countBefore = count()`
  const after = 'process.exit(10 + count() - countBefore)'
  t.equal((await runLone(t, { before, after })).code, 10)
})

for (const [stop, said] of [
  ['lyre.stop({ lingerMs: 50 })', /the value of level reached nobody/],
  ['lyre.stop({ lingerMs: 0 })', /^$/],
]) {
  t.test(`${stop} in a handler of Ctrl-C is a stop like any other`, NEEDS_SIGNALS, async (t) => {
    const after = `await lyre.synced()
      process.once('SIGINT', () => ${stop}).kill(process.pid, 'SIGINT')`
    const { code, errors } = await runLone(t, { after })
    t.equal(code, 0)
    t.match(errors, said)
  })
}
