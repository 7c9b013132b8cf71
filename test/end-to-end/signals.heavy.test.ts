/** A signal leaves a program, and the packages that it uses, their own cleanup. */

import { spawn } from 'node:child_process'
import t from 'tap'
import { createLyre, text } from '../../src/index.ts'
import { defineService, serve } from '../../src/libraries/services/index.ts'
import { Command } from '../support/command.ts'
import { eventually } from '../support/heard.ts'
import { freePort } from '../support/nodes.ts'
import { NEEDS_SIGNALS } from '../support/platform.ts'

/**
 * Runs a program beside a pump, which notes all that it gets. The program sends itself a signal.
 */
async function runBesidePump(t, body, { signal = 'SIGTERM', stdio = 'pipe' } = {}) {
  const network = { interface: '127.0.0.1', beaconPort: await freePort() }
  const pump = createLyre(network)
  t.teardown(() => pump.stop())
  const got = []
  serve(pump, defineService('pump'), { set: (state) => void got.push(state) })
  pump.on('shout', ({ content }) => got.push(text(content))).join('PUMP')
  pump.on('exit', ({ cause }) => got.push(cause))
  await pump.start()

  const source = `import { setTimeout as sleep } from 'node:timers/promises'
    import { createLyre, startLyre } from 'lyre'
    import { defineService, use } from 'lyre/services'
    const network = ${JSON.stringify(network)}
    const lyre = await startLyre(network)
    await lyre.waitForPeers(1, { group: 'PUMP' })
    const pump = use(lyre, defineService('pump'))
    ${body}
    process.kill(process.pid, '${signal}')`
  const args = ['--input-type=module', '--eval', source]
  const program = new Command(spawn(process.execPath, args, { env: { LYRE_OPEN: '1' }, stdio }))
  t.teardown(() => program.process.kill('SIGKILL'))

  const ended = async (exitCount = 1) => {
    const code = await program.exited
    const isExit = (word) => ['goodbye', 'closed', 'refused', 'expired'].includes(word)
    await eventually('the exits', () => got.filter(isExit).length === exitCount)
    return { code, got, errors: program.errors }
  }
  return { program, got, ended }
}

for (const [form, handler] of Object.entries({
  'an async handler': `async () => { await sleep(1_500); await pump.set('slow'); lyre.shout('PUMP', 'off') }`,
  'a handler with callbacks': `() => setTimeout(() => pump.set('slow').then(() => lyre.shout('PUMP', 'off')), 1_500)`,
})) {
  t.test(`${form} can use its node after the hooks`, NEEDS_SIGNALS, async (t) => {
    const { ended } = await runBesidePump(
      t,
      `lyre.beforeStop(() => void lyre.shout('PUMP', 'hook')); process.once('SIGTERM', ${handler})`,
    )
    t.same(await ended(), { code: 'SIGTERM', got: ['hook', 'slow', 'off', 'goodbye'], errors: '' })
  })
}

for (const [form, handler] of Object.entries({
  'a handler': '() => {}',
  'an async handler': `async () => { await pump.set('off') }`,
})) {
  t.test(`the process ends as soon as ${form} has nothing left`, NEEDS_SIGNALS, async (t) => {
    const { ended } = await runBesidePump(
      t,
      `process.on('SIGTERM', ${handler})
      process.on('SIGTERM', () => setTimeout(console.error, 4_900, 'it has used up its time').unref())`,
    )
    t.match(await ended(), { code: 'SIGTERM', errors: /^$/ })
  })
}

t.test(
  'a program goes on after a signal while it waits for its peers',
  NEEDS_SIGNALS,
  async (t) => {
    const { ended } = await runBesidePump(
      t,
      `const { openFeed } = await import('lyre/feeds')
    const { openMap } = await import('lyre/maps')
    const feed = await openFeed(lyre, 'sales', { memory: true })
    const map = await openMap(lyre, 'settings', { memory: true })
    const limit = { timeoutMs: 300 }
    const cleanUp = async () => {
      await lyre.synced()
      await pump.set('synced')
      await feed.delivered(await feed.append(1, { to: 'till' }), limit).catch(() => {})
      await pump.set('feed')
      await map.synced({ nodes: ['till'], ...limit }).catch(() => {})
      await pump.set('map')
    }
    process.on('SIGTERM', () => setTimeout(cleanUp, 100))`,
    )
    t.same((await ended()).got, ['synced', 'feed', 'map', 'goodbye'])
  },
)

t.test('hooks run if the handler exits the process', NEEDS_SIGNALS, async (t) => {
  const { ended } = await runBesidePump(
    t,
    `await pump.set('on')
    lyre.beforeStop(() => void lyre.shout('PUMP', 'hook'))
    lyre.beforeStop(() => pump.set('off'))
    process.on('SIGTERM', () => {})
    lyre.on('stop', () => process.exit(0))`,
  )
  const { code, got, errors } = await ended()
  t.same([code, got.slice(0, 3), errors], [0, ['on', 'hook', 'off'], ''])
})

const NOTES = `lyre.beforeStop(() => void lyre.shout('PUMP', 'hook'))
  lyre.on('stop', () => lyre.shout('PUMP', 'off'))`

for (const [form, handler, signal = 'SIGTERM'] of [
  ['exits at once', `process.on('SIGTERM', () => process.exit(0))`],
  ['is put first', `process.prependListener('SIGTERM', () => process.exit(0)); await 0`],
  ['calls stop() and exits', `process.on('SIGTERM', () => { lyre.stop(); process.exit(0) })`],
  ['exits after the event', `process.on('SIGTERM', () => setTimeout(process.exit, 50, 0))`],
  ['exits at SIGHUP', `process.on('SIGHUP', () => process.exit(0))`, 'SIGHUP'],
  ['exits after SIGHUP', `process.on('SIGHUP', () => setTimeout(process.exit, 50, 0))`, 'SIGHUP'],
  [
    'exits at a SIGTERM that follows a reload',
    `process.on('SIGHUP', () => process.kill(process.pid)).on('SIGTERM', () => process.exit(0))`,
    'SIGHUP',
  ],
]) {
  t.test(`hooks and the event stop come once if a handler ${form}`, NEEDS_SIGNALS, async (t) => {
    const { ended } = await runBesidePump(t, `${NOTES}; ${handler}`, { signal })
    t.same(await ended(), { code: 0, got: ['hook', 'off', 'goodbye'], errors: '' })
  })
}

for (const [form, listener, errors] of [
  ['throws', `throw new Error('relay stuck')`, /relay stuck/],
  ['exits again', 'process.exit(3)', /^$/],
]) {
  t.test(`a listener of stop that ${form} does not change the exit`, NEEDS_SIGNALS, async (t) => {
    const { ended } = await runBesidePump(
      t,
      `lyre.on('stop', () => { ${listener} })
      process.on('exit', () => lyre.shout('PUMP', 'last'))
      process.on('SIGTERM', () => process.exit(0))`,
    )
    t.match(await ended(), { code: 0, got: ['last', 'goodbye'], errors })
  })
}

for (const [form, handler, signal] of [
  ['a crash after a signal', `() => { throw new Error('bug') }`, 'SIGTERM'],
  ['a crash after a reload', `() => setImmediate(() => { throw new Error('bug') })`, 'SIGHUP'],
]) {
  t.test(`${form} emits no event stop`, NEEDS_SIGNALS, async (t) => {
    const body = `lyre.on('stop', () => console.error('stopped')); process.on('${signal}', ${handler})`
    const { program } = await runBesidePump(t, body, { signal })
    t.equal(await program.exited, 1)
    t.notMatch(program.errors, /^stopped/m)
  })
}

t.test('the event stop does not wait for the handler', NEEDS_SIGNALS, async (t) => {
  const { ended } = await runBesidePump(
    t,
    `const stopped = new Promise((resolve) => lyre.on('stop', resolve))
    process.on('SIGTERM', async () => { await stopped; await pump.set('off'); await lyre.stop() })`,
  )
  t.same((await ended()).got, ['off', 'goodbye'])
})

t.test('SIGHUP is left to a program that handles it', NEEDS_SIGNALS, async (t) => {
  const { program } = await runBesidePump(
    t,
    `process.on('SIGHUP', () => setImmediate(() => console.log('reloaded', lyre.state)))`,
    { signal: 'SIGHUP' },
  )
  t.equal(await program.next('reloaded'), 'reloaded started')
})

t.test('signal-exit cleans up, and other nodes say goodbye', NEEDS_SIGNALS, async (t) => {
  const { ended } = await runBesidePump(
    t,
    `const { onExit } = await import('signal-exit')
    onExit(() => void process.stderr.write('cleaned'))
    const other = createLyre(network)
    await other.start()
    await other.waitForPeers(1, { group: 'PUMP' })
    await other.synced()`,
  )
  t.same(await ended(2), { code: 'SIGTERM', got: ['goodbye', 'goodbye'], errors: 'cleaned' })
})

t.test('the channel of a process manager keeps no program alive', NEEDS_SIGNALS, async (t) => {
  const { ended } = await runBesidePump(
    t,
    `process.on('message', () => {}).on('beforeExit', () => console.error('idle'))`,
    { stdio: ['pipe', 'pipe', 'pipe', 'ipc'] },
  )
  t.match(await ended(), { code: 'SIGTERM', errors: /^idle/ })
})
