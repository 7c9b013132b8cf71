/**
 * The packed package on Node.js for Windows under Wine, beside the same package on Linux. They find
 * each other by beacons on loopback.
 */

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { startChild } from '../../support/child.ts'
import { freePort } from '../../support/nodes.ts'
import { createProject, temporaryFolder } from '../project.ts'
import { installWindows, windowsPath } from './wine.ts'

const project = await createProject(t, 'module', {
  'load.js': `import { createRequire } from 'node:module'
    import { createLyre } from 'lyre'
    const same = createRequire(import.meta.url)('lyre').createLyre === createLyre
    console.log(JSON.stringify({ event: 'loaded', platform: process.platform, same }))`,
})
const main = join(project, 'node_modules/lyre/dist/src/cli/main.js')
const startNode = installWindows(t)
const onWindows = (t, ...args) => startNode(t, [windowsPath(main), ...args])
const onLinux = (t, ...args) => startChild(t, main, args)
const network = async () => ['--interface', '127.0.0.1', '--port', String(await freePort())]

/** Starts `lyre pipe` on both systems, and waits until each has seen the other in their group. */
async function meet(t, windowsFlags, linuxFlags = windowsFlags) {
  const pipe = ['pipe', ...(await network()), '--group', 'G']
  const windows = await onWindows(t, ...pipe, '--name', 'windows', ...windowsFlags)
  await windows.next('start')
  const linux = onLinux(t, ...pipe, '--name', 'linux', ...linuxFlags)
  await Promise.all([windows.next('join'), linux.next('join')])
  return { windows, linux }
}

async function talk(t, { windows, linux }) {
  windows.send({ shout: 'G', content: 'Grüße aus Windows' })
  t.match(await linux.next('shout'), { name: 'windows', content: ['Grüße aus Windows'] })
  linux.send({ whisper: 'windows', content: 'Grüße aus Linux' })
  t.match(await windows.next('whisper'), { name: 'linux', content: ['Grüße aus Linux'] })
  windows.end()
  t.match(await linux.next('exit'), { name: 'windows', cause: 'goodbye' })
  t.equal(await windows.exited, 0)
}

t.test('the package loads by import and by require', async (t) => {
  const program = await startNode(t, [windowsPath(join(project, 'load.js'))])
  t.match(await program.next('loaded'), { platform: 'win32', same: true })
})

t.test('nodes meet, talk and say goodbye in an open network', async (t) => {
  await talk(t, await meet(t, ['--open']))
})

t.test('they do so in a network that is sealed with a key from Windows', async (t) => {
  const key = join(temporaryFolder(t), 'network.key')
  t.equal(await (await onWindows(t, 'secure', '--key', windowsPath(key))).exited, 0)
  await talk(t, await meet(t, ['--key', windowsPath(key)], ['--key', key]))
})

t.test('each calls a service of the other', async (t) => {
  const { windows, linux } = await meet(t, ['--open'])
  for (const [caller, callee, service] of [
    [linux, windows, 'lamp'],
    [windows, linux, 'fan'],
  ]) {
    callee.send({ serve: service, methods: ['set'] })
    caller.send({ call: `${service}.set`, args: [7], id: 1, timeoutMs: 60_000 })
    const { id, args } = await callee.next('call')
    callee.send({ answer: id, value: args[0] + 1 })
    t.match(await caller.heard.next('the result', (line) => line.done), { value: 8 }, service)
  }
})

t.test('a state folder admits one node, and keeps its identity after a kill', async (t) => {
  const folder = join(temporaryFolder(t), 'state of Jörg')
  const pipe = ['pipe', ...(await network()), '--open', '--state', windowsPath(folder)]
  const first = await onWindows(t, ...pipe)
  const id = (await first.next('start')).headers['X-LYRE-ID']
  t.match(id, /^[0-9a-f]{32}$/)
  const second = await onWindows(t, ...pipe)
  await second.heard.next('the refusal', (line) => /in use by process/.test(JSON.stringify(line)))
  const [pid] = readFileSync(join(folder, 'lyre.lock'), 'utf8').split(' ')
  await startNode(t, ['-e', `process.kill(${pid})`])
  t.not(await first.exited, 0)
  const third = await onWindows(t, ...pipe)
  t.equal((await third.next('start')).headers['X-LYRE-ID'], id)
})

t.test('a simulation has the same digest as on Linux', async (t) => {
  const sim = ['sim', '--seed', '7', '--nodes', '5', '--minutes', '2', '--json']
  const result = (child) => child.heard.next('the result', (line) => line.digest !== undefined)
  const { digest } = await result(onLinux(t, ...sim))
  t.match(digest, /^[0-9a-f]{8,}$/)
  t.equal((await result(await onWindows(t, ...sim))).digest, digest)
})
