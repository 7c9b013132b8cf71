/** What keeps a program with sockets alive, and what it loads. The programs use the build. */

import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import t, { type Test } from 'tap'
import * as zmq from '../../../../src/libraries/zeromq/index.ts'
import { ANY_PORT, socketsOf } from '../../../support/sockets.ts'

const ROOT = fileURLToPath(new URL('../../../..', import.meta.url))

function run(t: Test, program: string): Promise<{ stdout: string; stderr: string }> {
  const running = promisify(execFile)(process.execPath, ['-e', program], { cwd: ROOT })
  t.teardown(() => void running.child.kill())
  return running
}

/** The sources of all files that a program has loaded at its end. */
async function sourcesOf(t: Test, entry: string): Promise<string[]> {
  const { stdout } = await run(
    t,
    `require('${entry}'); console.log(Object.keys(require.cache).join('\\n'))`,
  )
  const files = stdout.trim().replaceAll('\\', '/').split('\n')
  const sources = JSON.parse(readFileSync(`${ROOT}/dist/sources.json`, 'utf8'))
  return files.flatMap((file) =>
    file.includes('/node_modules/') ? file : sources[file.split('/dist/').at(-1)],
  )
}

t.test('sockets load no node and no ciphers, and a node loads no sockets', async (t) => {
  const [sockets, node] = await Promise.all([sourcesOf(t, 'lyre/zeromq'), sourcesOf(t, 'lyre')])
  t.match(sockets.join(), /sockets\/pipe\.ts/)
  const ofNodes = /(src\/node|protocol\/(peers|zre))\/|node_modules|curve|system\/boot/
  t.same(
    sockets.filter((source) => ofNodes.test(source)),
    [],
  )
  t.match(node.join(), /node\/lyre\.ts/)
  t.same(
    node.filter((source) => /\/(sockets|zeromq)\/|socket-(host|listen-connect)/.test(source)),
    [],
  )
})

t.test('a program lives while a call waits, and not for sockets or linger 0', async (t) => {
  const program = `const { Pull, Push } = require('lyre/zeromq')
    const pull = new Pull({ receiveTimeout: 20 })
    const push = new Push()
    const lost = new Push({ linger: 0 })
    pull.bindSync('${ANY_PORT}')
    push.connect(pull.lastEndpoint)
    lost.connect('inproc://nobody')
    lost.send('a')
    pull.receive().catch(({ code }) => console.log(code))`
  t.same(await run(t, program), { stdout: 'EAGAIN\n', stderr: '' })
})

for (const [ending, when] of [
  ['', 'without close()'],
  ['push.close()', 'after close()'],
  ['process.exit()', 'by process.exit()'],
] as const) {
  t.test(`a program that ends ${when} delivers its messages`, async (t) => {
    const pull = socketsOf(t)(zmq.Pull)
    await pull.bind(ANY_PORT)
    const work = `() => { for (let count = 0; count < 100; count++) push.send(count); ${ending} }`
    const start = ending.includes('exit') ? `push.events.on('handshake', ${work})` : `(${work})()`
    const program = `const push = new (require('lyre/zeromq').Push)()
      push.connect('${pull.lastEndpoint}');
      ${start}`
    const ended = run(t, program)
    for (let count = 0; count < 99; count++) await pull.receive()
    t.equal(String(await pull.receive()), '99')
    await ended
  })
}

t.test('a program waits for a peer that takes nothing only within linger', async (t) => {
  const program = `const { Push, Stream } = require('lyre/zeromq')
    const mute = new Stream()
    const push = new Push({ linger: 30 })
    mute.bindSync('${ANY_PORT}')
    push.connect(mute.lastEndpoint)
    push.send('a')
    const sentAt = performance.now()
    process.on('exit', () => console.log(performance.now() - sentAt > 25))`
  t.equal((await run(t, program)).stdout, 'true\n')
})

for (const ending of ['', 'push.close()']) {
  t.test(
    `a program waits until its peer has read all, ${ending || 'without close()'}`,
    async (t) => {
      const pull = socketsOf(t)(zmq.Pull, { receiveHighWaterMark: 1, heartbeatInterval: 1 })
      Object.assign(pull, { heartbeatTimeout: 0 })
      await pull.bind(ANY_PORT)
      const program = `const push = new (require('lyre/zeromq').Push)()
      push.connect('${pull.lastEndpoint}')
      for (let count = 0; count < 100; count++) push.send(Buffer.alloc(10_000))
      process.on('warning', () => console.log('waits'))
      ${ending}`
      const child = spawn(process.execPath, ['--no-warnings', '-e', program], { cwd: ROOT })
      t.teardown(() => void child.kill())
      const exited = once(child, 'exit')
      t.equal(String(await Promise.race([once(child.stdout, 'data'), exited])), 'waits\n')
      for (let count = 0; count < 100; count++) await pull.receive()
      t.same(await exited, [0, null])
    },
  )
}

t.test('an open socket still works if the program goes on after its linger', async (t) => {
  const program = `const { Pull, Push } = require('lyre/zeromq')
    const pull = new Pull()
    const push = new Push({ linger: 1, reconnectInterval: 1 })
    pull.bindSync('${ANY_PORT}')
    const address = pull.lastEndpoint
    pull.unbindSync(address)
    push.connect(address)
    push.send('early')
    process.once('beforeExit', () => process.once('beforeExit', async () => {
      await pull.bind(address)
      await push.send('late')
      console.log(String(await pull.receive()))
    }))`
  t.equal((await run(t, program)).stdout, 'late\n')
})

t.test('process.exit() says that it drops messages, unless linger is 0', async (t) => {
  const exiting = (linger: number) =>
    run(
      t,
      `const push = new (require('lyre/zeromq').Push)({ linger: ${linger} })
      push.connect('tcp://127.0.0.1:9')
      push.send('a').then(() => process.exit())`,
    )
  const [lingering, hasty] = await Promise.all([exiting(-1), exiting(0)])
  t.match([lingering.stderr, hasty.stderr], [/exits with unsent ZeroMQ messages/, /^$/])
})

t.test('process.exit() after close() is silent if everything was sent', async (t) => {
  const { stderr } = await run(
    t,
    `const { Pull, Push } = require('lyre/zeromq')
    const pull = new Pull()
    const push = new Push()
    pull.bind('tcp://127.0.0.1:*').then(async () => {
      push.connect(pull.lastEndpoint)
      await Promise.all([push.send('a'), pull.receive()])
      push.close()
      process.exit()
    })`,
  )
  t.equal(stderr, '')
})
