/** `--metrics` serves the metrics of a node over HTTP. */

import { writeFileSync } from 'node:fs'
import { request } from 'node:http'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import t, { type Test } from 'tap'
import { type Command, callCommand, startCommand } from '../../support/command.ts'
import { newFolder } from '../../support/folders.ts'
import { eventually } from '../../support/heard.ts'
import { freePort } from '../../support/nodes.ts'
import { IS_WINDOWS } from '../../support/platform.ts'

async function start(t: Test, subcommand: string, ...args: string[]): Promise<Command> {
  const port = String(await freePort())
  const place = ['--interface', '127.0.0.1', '--port', port]
  const words = [subcommand, ...place, '--json', ...args]
  return subcommand === 'chat' ? startCommand(t, words) : callCommand(t, words)
}

/** The address of the metrics that a command prints. */
async function addressOf(command: Command): Promise<string> {
  await command.next('"start"')
  // This line comes from another pipe, and may arrive later.
  const address = () => /http:\S+(?=\n)/.exec(command.errors)?.[0]
  await eventually('it says where', () => address() !== undefined)
  return address() ?? ''
}

async function ask(
  url: string,
  method = 'GET',
): Promise<{ readonly status: number | undefined; readonly type: string; readonly body: string }> {
  return new Promise((resolve, reject) => {
    // Prometheus keeps its connection alive, which must not delay an exit.
    request(url, { method, headers: { connection: 'keep-alive' } }, async (response) => {
      const body = await text(response)
      resolve({ status: response.statusCode, type: `${response.headers['content-type']}`, body })
    })
      .on('error', reject)
      .end()
  })
}

for (const subcommand of ['watch', 'pipe', 'chat']) {
  t.test(`lyre ${subcommand} --metrics serves the metrics of its node`, async (t) => {
    const command = await start(t, subcommand, '--name', 'ada', '--metrics', '0')
    const url = await addressOf(command)
    t.match(url, /^http:\/\/127\.0\.0\.1:\d+\/metrics$/)
    const { status, type, body } = await ask(url)
    t.match({ status, type }, { status: 200, type: /^text\/plain; version=0\.0\.4/ })
    t.match(body, /^lyre_started 1$/m)
    t.match(body, /^lyre_node_info\{uuid="[0-9a-f]{32}",name="ada"\} 1$/m)
    t.match(await ask(url.replace('metrics', '')), { status: 404 })
    t.match(await ask(url, 'POST'), { status: 405 })
    t.match(await ask(url, 'HEAD'), { status: 200, body: '' })
    // Only chat is a child process, which no signal can interrupt on Windows.
    if (subcommand === 'chat' && IS_WINDOWS) command.end()
    else command.process.kill('SIGINT')
    t.equal(await command.exited, 0)
  })
}

t.test('after /nick, --metrics serves those of the new node', async (t) => {
  const command = await start(t, 'chat', '--name', 'ada', '--metrics', '127.0.0.1:0')
  const url = await addressOf(command)
  command.type('/nick eve')
  await command.next('"start"')
  t.match((await ask(url)).body, /name="eve"\} 1$/m)
})

t.test('a taken or invalid address for --metrics is an error', async (t) => {
  const taken = createServer()
  await new Promise<void>((resolve) => taken.listen(0, '127.0.0.1', resolve))
  t.teardown(() => taken.close())
  const { port } = taken.address() as { readonly port: number }
  const command = await start(t, 'watch', '--metrics', `127.0.0.1:${port}`)
  t.equal(await command.exited, 1)
  t.match(command.errors, new RegExp(`metrics cannot be served at 127.0.0.1:${port} .*EADDRINUSE`))
  for (const place of ['x', '70000', ':1', '127.0.0.1:', '1:2:3']) {
    const wrong = await start(t, 'watch', '--metrics', place)
    t.equal(await wrong.exited, 2, place)
    t.match(wrong.errors, /PORT or HOST:PORT/)
  }
})

t.test('without a client package, --metrics says what to install and exits', async (t) => {
  const folder = newFolder(t)
  const hidden = join(folder, 'hide.cjs')
  writeFileSync(
    hidden,
    `const Module = require('node:module')
const resolve = Module._resolveFilename
Module._resolveFilename = (name, ...rest) => resolve(/^(prom-client|@prometheus-io)/.test(name) ? 'not-there' : name, ...rest)`,
  )
  const port = String(await freePort())
  const command = startCommand(
    t,
    ['watch', '--interface', '127.0.0.1', '--port', port, '--metrics', '0'],
    ['--require', hidden],
  )
  t.equal(await command.exited, 2)
  t.match(command.errors, /--metrics needs the package .*: npm install @prometheus-io\/client/)
  t.same(command.lines.items, [])
})
