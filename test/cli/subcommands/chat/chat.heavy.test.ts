/**
 * `lyre chat` as a process, on a terminal and between programs. conversation.test.ts tests what it
 * says.
 */

import { spawnSync } from 'node:child_process'
import t, { type Test } from 'tap'
import { startChild } from '../../../support/child.ts'
import { MAIN, startCommand, startOnTerminal } from '../../../support/command.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { createNode, freePort } from '../../../support/nodes.ts'
import { Screen } from '../../../support/screen.ts'

t.test('a chat with a small heap survives huge shouts and an endless line', async (t) => {
  const beaconPort = await freePort()
  const bob = createNode(t, { name: 'bob', beaconPort })
  bob.lyre.join('CHAT')
  await bob.lyre.start()
  const node = ['--interface', '127.0.0.1', '--port', String(beaconPort)]
  const chat = startCommand(t, ['chat', ...node], ['--max-old-space-size=64'])
  await Promise.all([chat.next('bob joins CHAT'), bob.next('join')])
  for (const round of [1, 2, 3]) {
    bob.lyre.shout('CHAT', `€${round}${'x'.repeat(20_000_000)}`)
    await chat.next(`bob: €${round}x`)
  }
  chat.type('x'.repeat(20_000_000))
  await chat.next('this line is too long: the limit is 16777216 bytes')
  chat.end()
  await chat.next('your message reached nobody')
  t.equal(await chat.exited, 1)
})

const noScript = spawnSync('script', ['-qfec', 'true', '/dev/null']).status !== 0
const skip = noScript && 'there is no `script` of util-linux to make a terminal with'

/** A chat on a terminal and its screen, and a pipe in its group and in OPS. */
async function startSession(t: Test, args: readonly string[] = [], columns = 80) {
  const node = ['--interface', '127.0.0.1', '--port', String(await freePort())]
  const chat = startOnTerminal(t, ['chat', ...node, '--name', 'ada', ...args], columns)
  const screen = new Screen(columns)
  chat.process.stdout?.setEncoding('utf8').on('data', (text) => {
    screen.write(text)
    chat.lines.add(text)
  })
  const shows = (part: string) => chat.lines.until(part, () => screen.text.includes(part))
  /** The screen from the last prompt on. */
  const ends = (part: string) => chat.lines.until(part, () => screen.text.endsWith(part))
  const keys = (text: string) => chat.process.stdin?.write(text)
  await ends('CHAT>')
  const groups = ['--group', 'CHAT', '--group', 'OPS']
  const bob = startChild(t, MAIN, ['pipe', ...node, '--name', 'bob two', ...groups])
  await Promise.all([shows('bob two joins CHAT'), bob.next('join')])
  return { chat, screen, shows, ends, keys, bob, node }
}

t.test('arriving lines do not disturb the line being typed', { skip }, async (t) => {
  const { chat, screen, shows, ends, keys, bob } = await startSession(t, [], 40)
  const typed = 'a line of so many words that it takes two rows of this'
  keys(typed)
  const rows = 'CHAT> a line of so many words that it\ntakes two rows of this'
  await ends(rows)

  for (const said of ['one', 'two']) {
    bob.send({ shout: 'CHAT', content: said })
    await ends(`[CHAT] bob two: ${said}\n${rows}`)
  }
  t.equal(screen.text.split('CHAT> a line').length, 2, 'it is there once')

  keys(' terminal\r')
  t.match(await bob.next('shout'), { content: wholeList([`${typed} terminal`]) })

  keys('\x1b[200~one\r\ntwo\n\x1b[201~ bo\t')
  await ends('CHAT> one⏎two bob two')
  keys('\r')
  t.match(
    await bob.next('shout'),
    { content: wholeList(['one\ntwo bob two ']) },
    'a paste is one message',
  )
  await shows('[CHAT] ada: a line of')

  keys('\x03')
  t.match(await bob.next('exit'), { cause: 'goodbye' }, 'Ctrl-C says goodbye')
  t.equal(await chat.exited, 0)
  t.match(screen.text, /you have left$/m)
  const output = chat.lines.items.join('')
  t.ok(
    output.lastIndexOf('\x1b[?2004l') > output.lastIndexOf('\x1b[?2004h'),
    'pastes are as before',
  )
})

t.test('the line being typed is redrawn after a resize', { skip }, async (t) => {
  const { screen, shows, ends, keys, bob } = await startSession(t)
  const [path = ''] = /^\/dev\/\S+/.exec(screen.text) ?? []
  const resize = (columns: number) => {
    screen.resize(columns)
    t.equal(spawnSync('stty', ['-F', path, 'cols', String(columns)]).status, 0)
  }
  keys('日本語 and some words that take a row and more of thirty columns')
  await ends('of thirty columns')
  resize(30)
  await ends('CHAT> 日本語 and some words\nthat take a row and more of\nthirty columns')
  bob.send({ shout: 'CHAT', content: 'narrow' })
  await shows('[CHAT] bob two: narrow\nCHAT> 日本語')
  resize(100)
  await ends('CHAT> 日本語 and some words that take a row and more of thirty columns')
  t.equal(screen.text.split('CHAT> ').length, 2, 'it is there once')
  keys('\r')
  t.match(await bob.next('shout'), {
    content: wholeList(['日本語 and some words that take a row and more of thirty columns']),
  })
})

t.test('Tab completes a group without obeying its control characters', { skip }, async (t) => {
  const { chat, shows, ends, keys, bob } = await startSession(t)
  const group = 'K1\x1b]0;title\x07\x9b2J\u202e'
  for (const join of [group, 'K2\x1b[8m']) bob.send({ join })
  bob.send({ shout: 'CHAT', content: 'joined' })
  await shows('bob two: joined')
  keys('/join K\t')
  await shows('K2\ufffd[8m')
  keys('1\t')
  await ends('CHAT> /join K1\ufffd]0;title\ufffd\ufffd2J\ufffd')
  keys('\r')
  await bob.next('join', { group })
  const output = chat.lines.items.join('')
  for (const raw of ['\x1b]', '\x07', '\x9b', '\u202e', '\x1b[8m']) t.notOk(output.includes(raw))
  t.ok(output.includes('\r\x1b[J'), 'the prompt is still redrawn')
})
