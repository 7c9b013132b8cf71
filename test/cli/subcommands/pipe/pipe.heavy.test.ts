/**
 * `lyre pipe` as a program uses it: JSON lines in both directions, between processes on loopback.
 */

import { setImmediate as nextTurn } from 'node:timers/promises'
import t, { type Test } from 'tap'
import { text } from '../../../../src/index.ts'
import { defineService, serve, use } from '../../../../src/libraries/services/index.ts'
import type { Child, Line } from '../../../support/child.ts'
import { callChild, callCommand, lyre, startCommand } from '../../../support/command.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { createNodes, freePort } from '../../../support/nodes.ts'
import { startNodes } from '../../../support/simulation.ts'

const LOOPBACK = ['--interface', '127.0.0.1']

async function startPipe(t: Test, port: number, ...args: readonly string[]): Promise<Child> {
  const child = callChild(t, ['pipe', ...LOOPBACK, '--port', String(port), ...args])
  await child.next('start')
  return child
}

/** Two pipes in group CHAT that have entered each other. */
async function startPair(t: Test): Promise<[Child, Child]> {
  const port = await freePort()
  const pair = await Promise.all([
    startPipe(t, port, '--name', 'ada', '--group', 'CHAT', '--header', 'kind=test'),
    startPipe(t, port, '--name', 'bob', '--group', 'CHAT'),
  ])
  const [ada, bob] = pair
  await Promise.all([ada.next('join', { name: 'bob' }), bob.next('join', { name: 'ada' })])
  return pair
}

function reply(child: Child, type: string): Promise<Line> {
  return child.heard.next(`reply ${type}`, (line: Line) => line.reply === type)
}

function events(child: Child): string[] {
  return child.heard.items.map((line: Line) => line.event ?? `reply ${line.reply}`)
}

t.test('two programs find each other and talk', async (t) => {
  const port = await freePort()
  const before = Date.now()
  const ada = callChild(t, [
    ...['pipe', ...LOOPBACK, '--port', String(port), '--name', 'ada'],
    ...['--group', 'CHAT', '--group', 'OPS', '--header', 'kind=test', '--header', 'x=a=b'],
  ])
  const start = await ada.next('start')
  t.match(start, { name: 'ada', headers: { kind: 'test', x: 'a=b' } })
  t.match(start.uuid, /^[0-9a-f]{32}$/)
  t.match(start.endpoint, /^tcp:\/\/127\.0\.0\.1:\d+$/)
  t.ok(start.time >= before && start.time <= Date.now(), 'time is in milliseconds since the epoch')

  const bob = await startPipe(t, port, '--name', 'bob')
  const enter = await bob.next('enter')
  t.same(enter, { ...start, event: 'enter', time: enter.time })
  t.match(await bob.next('join'), { uuid: start.uuid, name: 'ada', group: 'CHAT' })
  t.match(await bob.next('join'), { uuid: start.uuid, name: 'ada', group: 'OPS' })
  await ada.next('enter', { name: 'bob' })

  bob.send({ shout: 'CHAT', content: 'hello' })
  t.same(await reply(bob, 'shout'), { reply: 'shout', group: 'CHAT', count: 1 })
  t.match(await ada.next('shout'), { name: 'bob', group: 'CHAT', content: wholeList(['hello']) })
  ada.send({ whisper: 'bob', content: ['one', '', 'three'] })
  t.match(await reply(ada, 'whisper'), { to: 'bob', uuid: /^[0-9a-f]{32}$/, count: 1 })
  t.match(await bob.next('whisper'), { name: 'ada', content: wholeList(['one', '', 'three']) })
  bob.send({ whisper: start.uuid, content: 'by uuid' })
  t.match(await ada.next('whisper'), { content: wholeList(['by uuid']) })

  bob.send({ join: 'CHAT' })
  t.match(await ada.next('join'), { name: 'bob', group: 'CHAT' })
  bob.send({ leave: 'CHAT' })
  t.match(await ada.next('leave'), { name: 'bob', group: 'CHAT' })

  bob.send({ peers: true })
  const { uuid, name, endpoint, headers } = start
  const peer = { uuid, name, endpoint, headers, groups: ['CHAT', 'OPS'], state: 'entered' }
  t.same(await reply(bob, 'peers'), { reply: 'peers', peers: [peer] })
  bob.send({ diagnostics: true })
  t.match((await reply(bob, 'diagnostics')).diagnostics, { name: 'bob', beacon: { port } })

  bob.send({ stop: true })
  await bob.next('stop')
  t.equal(await bob.exited, 0)
  t.equal(bob.errors, '')
  t.match(await ada.next('exit'), { name: 'bob', cause: 'goodbye' })
})

t.test('a bad line is answered by an error that quotes it', async (t) => {
  const node = callCommand(t, ['pipe', ...LOOPBACK, '--port', String(await freePort())])
  await node.next('"event":"start"')

  for (const [line, message] of [
    ['{', /not JSON/],
    ['"join"', /a command is a JSON object/],
    ['null', /a command is a JSON object/],
    ['[{"join":"A"}]', /a command is a JSON object/],
    ['{}', /no such command; the commands are join, leave, shout/],
    ['{"joyn":"A"}', /no such command/],
    ['{"join":"A","leave":"B"}', /the keys of this command are join$/],
    ['{"shout":"A"}', /shout needs content or value/],
    ['{"join":7}', /the value of "join" has to be a string/],
    ['{"join":""}', /a group is a string of 1 to 255 bytes/],
    ['{"waitForPeers":9,"group":{"toString":1}}', /the value of "group" has to be a string/],
    ['{"waitForPeers":9,"timeoutMs":{"toString":1}}', /"timeoutMs" has to be a number from 0/],
    ['{"set":"A","keepMs":[]}', /"keepMs" has to be a number from 0/],
    ['{"set":"A","value":89490200001234567891}', /would become 89490200001234570000/],
    [`{"set":"A","value":${'['.repeat(20_000)}`, /more than 1000 levels of nesting$/],
    ['{"peers":1}', /this command is \{"peers":true\}/],
    ['{"shout":"A","content":7}', /content is a string/],
    ['{"shout":"A","content":[["x"]]}', /content is a string/],
    ['{"shout":"A","content":{"base64":"?"}}', /content is a string/],
    ['{"shout":"A","content":{"base64":"AA==","x":1}}', /content is a string/],
    [`{"join":"${'x'.repeat(256)}"}`, /a group is a string/],
  ] as const) {
    node.type(line)
    const error = JSON.parse(await node.next('"event":"error"'))
    t.match(error.message, message, line)
    t.type(error.time, 'number')
    const quoted = line.length > 200 ? `${line.slice(0, 200)}…` : line
    t.equal(error.line, quoted)
  }

  const foreign = { message: /not UTF-8/, line: '"\ufffd"' }
  node.process.stdin?.write(Uint8Array.of(0x22, 0xff, 0x22, 0x0a))
  t.match(JSON.parse(await node.next('"event":"error"')), foreign)

  node.process.stdin?.write(
    Buffer.concat([Buffer.of(0xff), Buffer.from('x'.repeat(300)), Buffer.of(0x0a)]),
  )
  const long = { line: `\ufffd${'x'.repeat(199)}…` }
  t.match(JSON.parse(await node.next('"event":"error"')), long)

  // The start leaves its own groups a turn later.
  await nextTurn()
  node.type('')
  node.type('{"join":"A"}\r')
  node.type('{"diagnostics":true}')
  t.match(JSON.parse(await node.next('')), {
    reply: 'diagnostics',
    diagnostics: { groups: wholeList(['~lyre/lyre/wish/*', '~lyre/lyre/values', 'A']) },
  })
})

t.test('bytes that are no text are sent and received as base64', async (t) => {
  const [ada, bob] = await startPair(t)
  const octets = { base64: '/wD+' }
  ada.send({ shout: 'CHAT', content: ['text', octets, { base64: 'aGVsbG8=' }, '\ufeffbom'] })
  t.same((await bob.next('shout')).content, ['text', octets, 'hello', '\ufeffbom'])
  bob.send({ whisper: 'ada', content: octets })
  t.same((await ada.next('whisper')).content, [octets])
  bob.send({ whisper: 'ada', content: [] })
  t.same((await ada.next('whisper')).content, [])
})

t.test('an unknown peer gets 0 messages, an ambiguous name is an error', async (t) => {
  const [ada, bob] = await startPair(t)
  const nobody = 'f'.repeat(32)
  for (const to of [nobody, 'carol']) {
    ada.send({ whisper: to, content: 'x' })
    t.same(await reply(ada, 'whisper'), { reply: 'whisper', to, count: 0 })
  }
  ada.send({ synced: true })
  await reply(ada, 'synced')
  ada.send({ shout: 'EMPTY', content: 'x' })
  t.same(await reply(ada, 'shout'), { reply: 'shout', group: 'EMPTY', count: 0 })
  bob.send({ diagnostics: true })
  const { port } = (await reply(bob, 'diagnostics')).diagnostics.beacon
  const twin = await startPipe(t, port, '--name', 'bob')
  await Promise.all([twin.next('enter', { name: 'ada' }), ada.next('enter')])
  ada.send({ whisper: 'bob', content: 'x' })
  t.match(await ada.next('error'), {
    message: /2 peers have this name.*[0-9a-f]{32}, [0-9a-f]{32}/,
  })
})

t.test('at the end of input, queued messages are sent before the goodbye', async (t) => {
  const [ada, bob] = await startPair(t)
  const big = 'x'.repeat(1_000_000)
  for (let index = 0; index < 20; index++) ada.send({ shout: 'CHAT', content: [`${index}`, big] })
  ada.end()
  for (let index = 0; index < 20; index++) {
    const { content } = await bob.next('shout')
    t.equal(content[0], `${index}`)
    t.equal(content[1].length, big.length)
  }
  t.match(await bob.next('exit'), { name: 'ada', cause: 'goodbye' })
  t.equal(await ada.exited, 0)
  t.equal(events(ada).filter((event) => event === 'reply shout').length, 20)
  t.equal(events(ada).at(-1), 'stop')
})

t.test('the last line may lack a line feed', async (t) => {
  const node = callCommand(t, ['pipe', ...LOOPBACK, '--port', String(await freePort())])
  node.process.stdin?.end('{"peers":true}')
  t.match(JSON.parse(await node.next('reply')), { reply: 'peers', peers: { length: 0 } })
  t.equal(await node.exited, 0)
})

t.test('a signal ends the node with a goodbye', async (t) => {
  const [ada, bob] = await startPair(t)
  ada.kill('SIGTERM')
  t.match(await bob.next('exit'), { name: 'ada', cause: 'goodbye' })
  t.equal(await ada.exited, 0)
  t.equal(ada.errors, '')
  t.same(events(ada).slice(-2), ['exit', 'stop'])
})

t.test('waitForPeers delays the next commands until the peers are there', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada', group: 'CHAT' })
  const heard: string[] = []
  nodes[0]?.on('shout', ({ content }) => heard.push(text(content)))

  const input = [
    { waitForPeers: 1, group: 'CHAT' },
    { shout: 'CHAT', content: 'hello' },
    { waitForPeers: 2, timeoutMs: 1_000 },
    { waitForPeers: 'two' },
    { peers: true },
  ]
    .map((command) => `${JSON.stringify(command)}\n`)
    .join('')

  const { code, lines } = await lyre(['pipe'], { simulation, input })
  t.equal(code, 0)

  const replies = lines
    .map((line) => JSON.parse(line))
    .filter(({ reply, event }) => {
      return reply !== undefined || event === 'error'
    })
  t.match(
    replies,
    wholeList([
      { reply: 'waitForPeers', peers: wholeList([{ name: 'ada' }]) },
      { reply: 'shout', count: 1 },
      { event: 'error', message: /1 of 2 peers were there after 1000 ms/, line: /waitForPeers/ },
      { event: 'error', message: /count has to be an integer/ },
      { reply: 'peers', peers: wholeList([{ name: 'ada' }]) },
    ]),
  )
  t.same(heard, ['hello'])
})

t.test('a slow reader misses no event', async (t) => {
  const port = await freePort()
  const slow = callCommand(t, ['pipe', ...LOOPBACK, '--port', String(port), '--group', 'CHAT'])
  const bob = await startPipe(t, port, '--name', 'bob')
  await bob.next('join')
  await slow.next('"event":"enter"')

  slow.process.stdout?.pause()
  t.teardown(() => slow.process.stdout?.resume())
  const count = 16_000
  for (let sent = 1; sent <= count; sent++) bob.send({ shout: 'CHAT', content: `${sent}` })
  bob.send({ stop: true })
  t.equal(await bob.exited, 0)

  slow.process.stdout?.resume()
  await slow.next('"event":"exit"')
  slow.end()
  t.equal(await slow.exited, 0)
  t.equal(slow.lines.items.filter((line) => line.includes('"event":"shout"')).length, count)
})

t.test('a closed output ends the node with a goodbye and code 1', async (t) => {
  const port = await freePort()
  const node = startCommand(t, ['pipe', ...LOOPBACK, '--port', String(port), '--name', 'ada'])
  const bob = await startPipe(t, port)
  await bob.next('enter')
  await node.next('"event":"enter"')
  node.process.stdout?.destroy()
  node.type('{"peers":true}')
  t.match(await bob.next('exit'), { name: 'ada', cause: 'goodbye' })
  t.equal(await node.exited, 1)
})

t.test('the end of input waits for open calls, and stop does not', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' })
  const slow = () => new Promise((resolve) => nodes[0].clock.schedule(20_000, () => resolve(7)))
  serve(nodes[0], defineService('store'), { slow })
  const call = '{"call":"store.slow"}\n'
  const ended = await lyre(['pipe'], { simulation, input: call })
  t.match(ended.text, /\{"reply":"call","value":7,"done":true\}.*"event":"stop"[^\n]*$/s)
  const stopped = await lyre(['pipe'], { simulation, input: `${call}{"stop":true}\n` })
  t.match(stopped.text, /"code":"stop".*"event":"stop"[^\n]*$/s)
})

t.test(
  'answers are read while calls wait in the output, and sent at the end of input',
  async (t) => {
    const beaconPort = await freePort()
    const [ada] = await createNodes(t, ['ada'], { beaconPort })
    const node = callCommand(t, ['pipe', ...LOOPBACK, '--port', String(beaconPort)])
    node.type('{"serve":"lamp","methods":["set"]}')
    const lamp = use(ada.lyre, defineService('lamp'))
    const first = lamp.set()
    await node.next('"event":"call"')
    node.process.stdout?.pause()
    const second = lamp.set('x'.repeat(1_000_000))
    await t.rejects(lamp.missing(), { code: 'method' })
    node.type('{"peers":true}')
    node.type('{"answer":1,"value":1}')
    t.equal(await first, 1)
    node.process.stdout?.resume()
    node.type('{"answer":2,"value":2}')
    node.end()
    t.equal(await second, 2)
  },
)
