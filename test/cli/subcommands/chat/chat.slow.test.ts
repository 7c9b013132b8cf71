/** Terminals that are closed while the command runs. */

import { spawnSync } from 'node:child_process'
import t from 'tap'
import { startChild } from '../../../support/child.ts'
import { MAIN, startOnTerminal } from '../../../support/command.ts'
import { freePort } from '../../../support/nodes.ts'

const noScript = spawnSync('script', ['-qfec', 'true', '/dev/null']).status !== 0
const skip = noScript && 'there is no `script` of util-linux to make a terminal with'

t.test('closing the terminal ends a chat with a goodbye', { skip }, async (t) => {
  const node = ['--interface', '127.0.0.1', '--port', String(await freePort())]
  const bob = startChild(t, MAIN, ['pipe', ...node, '--name', 'bob'])
  const chat = startOnTerminal(t, ['chat', ...node, '--name', 'ada'], 80)
  await bob.next('join', { name: 'ada' })
  chat.process.kill('SIGKILL')
  t.match(await bob.next('exit'), { name: 'ada', cause: 'goodbye' })
})

t.test('killing the terminal ends a command with a goodbye', { skip }, async (t) => {
  const node = ['--interface', '127.0.0.1', '--port', String(await freePort())]
  const bob = startChild(t, MAIN, ['pipe', ...node, '--name', 'bob'])
  const watch = startOnTerminal(t, ['watch', ...node, '--name', 'ada'], 80, { told: false })
  await bob.next('enter', { name: 'ada' })
  watch.process.kill('SIGKILL')
  await watch.exited
  // The command can write neither to its output nor to its error output.
  bob.send({ join: 'CHAT' })
  t.match(await bob.next('exit'), { name: 'ada', cause: 'goodbye' })
})
