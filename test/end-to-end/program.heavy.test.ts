/** startLyre() in a process of its own. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import t from 'tap'
import { createNetworkKey, saveNetworkKey } from '../../src/index.ts'
import { Command } from '../support/command.ts'
import { freePort } from '../support/nodes.ts'
import { NEEDS_SIGNALS } from '../support/platform.ts'

const PROGRAM = `
  import { startLyre } from 'lyre'
  const lyre = await startLyre({ name: 'option', interface: '127.0.0.1' })
  const warn = (text) => lyre.emit('warning', { type: 'warning', code: 'outsider', text, causes: [] })
  warn('unheard\\x1b[2J')
  lyre.on('warning', () => {})
  warn('heard')
  lyre.on('stop', () => console.log('stopped'))
  setInterval(() => {}, 1_000)
  console.log(lyre.name, JSON.stringify(lyre.diagnostics().security))
`

t.test(
  'a program has the key of its user, warns, and ends at a signal',
  NEEDS_SIGNALS,
  async (t) => {
    const XDG_CONFIG_HOME = t.testdir()
    const key = await createNetworkKey()
    saveNetworkKey(join(XDG_CONFIG_HOME, 'lyre', 'network.key'), key)
    const env = { XDG_CONFIG_HOME, LYRE_NAME: 'bed', LYRE_PORT: String(await freePort()) }
    const args = ['--input-type=module', '--eval', PROGRAM]
    const program = new Command(spawn(process.execPath, args, { env }))
    t.teardown(() => program.process.kill('SIGKILL'))
    t.match(await program.next('bed '), key.publicKey)
    program.process.kill('SIGTERM')
    await program.next('stopped')
    t.equal(await program.exited, 'SIGTERM', 'although its interval still runs')
    t.equal(program.errors, 'bed: unheard [2J\n')
  },
)

t.test(
  'a closed terminal stops a program; if that hangs, Ctrl-C ends it',
  NEEDS_SIGNALS,
  async (t) => {
    const source = `
    import { startLyre } from 'lyre'
    const lyre = await startLyre({ interface: '127.0.0.1', beacon: false })
    lyre.stop = () => new Promise(() => console.log('stopping'))
    console.log('runs')
  `
    const args = ['--input-type=module', '--eval', source]
    const { process: child } = new Command(
      spawn(process.execPath, args, { env: { LYRE_OPEN: '1' } }),
    )
    t.teardown(() => child.kill('SIGKILL'))
    await once(child.stdout, 'data')
    child.kill('SIGHUP')
    const ended = once(child, 'exit')
    t.match(String(await Promise.race([once(child.stdout, 'data'), ended])), 'stopping')
    const pressing = setInterval(() => child.kill('SIGINT'), 100)
    t.teardown(() => clearInterval(pressing))
    t.same(await ended, [null, 'SIGINT'])
  },
)

t.test('a signal also stops a node that was started again', NEEDS_SIGNALS, async (t) => {
  const source = `
    import { startLyre } from 'lyre'
    const lyre = await startLyre({ interface: '127.0.0.1', beacon: false })
    lyre.removeAllListeners()
    await lyre.stop()
    await lyre.start()
    lyre.on('stop', () => console.log('stopped'))
    process.kill(process.pid, 'SIGTERM')
  `
  const args = ['--input-type=module', '--eval', source]
  const program = new Command(spawn(process.execPath, args, { env: { LYRE_OPEN: '1' } }))
  t.teardown(() => program.process.kill('SIGKILL'))
  await program.next('stopped')
  t.equal(await program.exited, 'SIGTERM')
})

for (const [moment, rest] of Object.entries({
  'while it starts':
    "const starting = startLyre({ ...options, interface: 'absent0', awaitInterface: true }); setImmediate(signal); await starting",
  'at the last moment of its start':
    'const starting = startLyre(options); signal(); await starting; setTimeout(() => process.exit(3), 20_000)',
  'while it opens a map':
    "const opening = openMap(await startLyre(options), 'a', { memory: true, findMs: 60_000 }); signal(); await opening",
  'when a timer reads a map':
    "const map = await openMap(await startLyre(options), 'a', { memory: true, findMs: 0 }); setInterval(() => map.get('a'), 1); signal()",
  'while it waits for ever': 'await startLyre(options); signal(); await new Promise(() => {})',
})) {
  t.test(
    `a program ends by its signal and without an error, ${moment}`,
    NEEDS_SIGNALS,
    async (t) => {
      const source = `import { startLyre } from 'lyre'; import { openMap } from 'lyre/maps'
      const options = { interface: '127.0.0.1', beacon: false }
      const signal = () => process.kill(process.pid, 'SIGTERM')
      ${rest}`
      const args = ['--input-type=module', '--eval', source]
      const program = new Command(spawn(process.execPath, args, { env: { LYRE_OPEN: '1' } }))
      t.teardown(() => program.process.kill('SIGKILL'))
      t.equal(await program.exited, 'SIGTERM')
      t.notMatch(program.errors, /Error/)
    },
  )
}
