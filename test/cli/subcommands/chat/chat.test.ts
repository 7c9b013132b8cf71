/** `lyre chat` from end to end: two processes that find each other and talk. */

import t, { type Test } from 'tap'
import { startChild } from '../../../support/child.ts'
import { MAIN, startCommand } from '../../../support/command.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { freePort } from '../../../support/nodes.ts'

/** A chat without a terminal, and a pipe in the same group. */
async function startChat(t: Test) {
  const port = await freePort()
  const node = ['--interface', '127.0.0.1', '--port', String(port)]
  const chat = startCommand(t, ['chat', ...node, '--name', 'ada'])
  const bob = startChild(t, MAIN, ['pipe', ...node, '--name', 'bob', '--group', 'CHAT'])
  await Promise.all([chat.next('bob joins CHAT'), bob.next('join')])
  return { chat, bob }
}

t.test('without a terminal a chat reads and prints lines', async (t) => {
  const { chat, bob } = await startChat(t)
  chat.type('hello')
  t.match(await bob.next('shout'), { name: 'ada', group: 'CHAT', content: wholeList(['hello']) })
  bob.send({ shout: 'CHAT', content: 'hi' })
  t.equal(await chat.next('hi'), '[CHAT] bob: hi')
  bob.send({ whisper: 'ada', content: 'psst' })
  t.equal(await chat.next('psst'), '(whisper) bob: psst')
  chat.type('/whisper bob what is it?')
  t.match(await bob.next('whisper'), { content: wholeList(['what is it?']) })
  chat.type('//slash')
  t.match(await bob.next('shout'), { content: wholeList(['/slash']) })
  chat.type('')
  chat.end()
  t.match(await bob.next('exit'), { cause: 'goodbye' })
  await chat.next('you have left')
  t.equal(await chat.exited, 0)
  t.equal(chat.errors, '')
  const text = chat.lines.items.join('\n')
  t.notOk(text.includes('\x1b') || text.includes('> '), 'neither colours nor a prompt')
})
