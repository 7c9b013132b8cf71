/** What peers get of a real process that ends without stop(). */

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

const RAISE = `function raise() {
  if (process.listenerCount('SIGINT') === 1) process.off('SIGINT', raise).kill(process.pid, 'SIGINT')
}`

for (const [name, handling, ending] of [
  ['exits', "process.on('SIGINT', () => process.exit(0))", 0],
  [
    'stops later',
    "process.once('SIGINT', () => setImmediate(() => lyre.stop({ lingerMs: 9 })))",
    0,
  ],
  ['raises it again', `process.prependListener('SIGINT', ${RAISE})`, 'SIGINT'],
  [
    'was removed',
    "process.on('SIGINT', Boolean); await 0; process.off('SIGINT', Boolean)",
    'SIGINT',
  ],
]) {
  t.test(`a lone program is silent at Ctrl-C if its handler ${name}`, NEEDS_SIGNALS, async (t) => {
    const network = JSON.stringify({ interface: '127.0.0.1', beaconPort: await freePort() })
    const program = `const lyre = require(${LIBRARY}).createLyre(${network})
      lyre.set('level', 1, { keepMs: 60_000 })
      lyre.start().then(async () => { ${handling}; process.kill(process.pid, 'SIGINT') })`
    const sensor = startProgram(t, process.execPath, ['-e', program])
    t.same([await sensor.exited, sensor.errors], [ending, ''])
  })
}
