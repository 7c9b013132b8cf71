/**
 * What people and programs type and read in `lyre chat`, with real nodes on loopback and a terminal
 * in memory.
 */

import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import t, { type Test } from 'tap'
import { type ChatOptions, runChat } from '../../../../cli/subcommands/chat/chat.ts'
import type { TerminalHandlers } from '../../../../cli/terminal/terminal.ts'
import { createLyre, type LyreOptions, text } from '../../../../src/index.ts'
import { Heard } from '../../../support/heard.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { createNode, freePort } from '../../../support/nodes.ts'
import { assertPrivate, NEEDS_MODES } from '../../../support/platform.ts'

interface Options extends Partial<Omit<ChatOptions, 'open' | 'signal'>> {
  readonly name?: string
  readonly node?: LyreOptions
  readonly beaconPort?: number
}

/** A chat whose input and output belong to the test. */
async function startChat(t: Test, options: Options = {}) {
  const { name = 'ada', node, beaconPort = await freePort(), ...rest } = options
  const lines = new Heard<string>()
  const leaving = new AbortController()
  let handlers: TerminalHandlers | undefined
  let history: readonly string[] = []

  const create = (nick = name) =>
    createLyre({
      interface: '127.0.0.1',
      beaconIntervalMs: 100,
      isInternal: true,
      ...node,
      name: nick,
      beaconPort,
    })

  const exited = runChat(create, {
    groups: ['CHAT'],
    interactive: true,
    ...rest,
    signal: leaving.signal,
    openTerminal: (given, { history: typed }) => {
      handlers = given
      history = typed
      return {
        print: (printed) => {
          for (const line of printed.split('\n')) lines.add(line)
        },
        prompt: ({ plain }) => lines.add(plain),
        ring: () => lines.add('\x07'),
        clear: () => lines.add('cleared'),
        ready: () => undefined,
        close: () => {},
        broken: false,
      }
    },
  })

  t.teardown(async () => {
    leaving.abort()
    await exited
  })

  const shows = (part: string) => lines.next(part, (line) => line.includes(part))
  const type = (line: string) => handlers?.line(line)
  await shows('you are in')

  return {
    beaconPort,
    lines,
    exited,
    shows,
    type,
    history,
    shortcut: (key) => handlers?.shortcut(key),
    typing: () => handlers?.typing(),
    end: () => handlers?.end(),
  }
}

/** A chat, and another node in its group. */
async function startPair(t: Test, options: Options = {}) {
  const chat = await startChat(t, options)
  const bob = createNode(t, { name: 'bob', beaconPort: chat.beaconPort })
  bob.lyre.join('CHAT')
  await bob.lyre.start()
  const joined = options.json ? '"event":"join"' : 'bob joins CHAT'
  await Promise.all([chat.shows(joined), bob.next('join')])
  return { ...chat, bob }
}

t.test('commands answer in the words of a chat', async (t) => {
  const { type, shows } = await startPair(t)
  for (const [line, answer] of [
    ['/whisper carol hi', 'carol is not here. Here: bob'],
    ['/whisper', 'type a name, too: /whisper NAME TEXT. Here: bob'],
    ['/whisper bob', 'type the message, too'],
    ['/reply hi', 'you have got no whisper yet'],
    ['/names', 'in CHAT: ada (you), bob'],
    ['/peers', 'bob: entered, in CHAT, tcp://127.0.0.1:'],
    ['/rooms', '1 CHAT (here): bob'],
    ['/me', 'type what you do'],
    ['/nick ada', 'you are ada already'],
    ['/leave OPS', 'you are not in OPS'],
    ['/join', 'type a group, too'],
    ['/dance', 'there is no command /dance; /help lists them'],
    ['/h', '/h can be /history or /help'],
    ['/query', 'type a name, too: /query NAME. Here: bob'],
    ['/who', 'ada (you) is here'],
    ['/who carol', 'carol is not here'],
    ['/topic', 'CHAT has no topic'],
    [`/topic ${'x'.repeat(401)}`, 'a topic can have 400 characters, not 401'],
    ['/send bob README.md', 'bob cannot get private files'],
    ['/send docs README.md', 'docs could be a person: type ./docs for the path'],
    ['/send README.md docs', 'docs could be a person'],
    ['/send robb README.md', 'there is no file robb. For /send NAME FILE, /who lists the names'],
    ['/send docs/guide README.md', 'docs/guide could be a person'],
    ['/join chat', 'CHAT is a different room (others there: 1)'],
    ['/part', 'you are back in CHAT'],
    [' /msg bob secret', 'nothing is sent: remove the space'],
    ['/clear', 'cleared'],
    ['/help', '/whisper NAME TEXT'],
    ['/leave', 'you leave CHAT; your lines go to no group'],
    ['lost', 'you are in no group; type /join GROUP'],
  ] as const) {
    type(line)
    await shows(answer)
  }
  t.pass('each answer came')
})

t.test('messages of an ignored peer are hidden until /ignore is repeated', async (t) => {
  const { type, shows, bob, lines } = await startPair(t)
  const [{ uuid }] = bob.lyre.peers()
  type('/ignore bob')
  await shows('you ignore bob')
  bob.lyre.shout('CHAT', 'spam')
  bob.lyre.leave('CHAT')
  await shows('bob leaves CHAT')
  type('/ignore')
  await shows('you ignore bob')
  type('/ignore bob')
  await shows('you see the messages of bob again')
  bob.lyre.whisper(uuid, 'sorry')
  await shows('(whisper) bob: sorry')
  t.notMatch(lines.items.join('\n'), 'spam')
})

/** Two chats that have met. */
async function startChats(t: Test, options: Options = {}) {
  const ada = await startChat(t)
  const bob = await startChat(t, { name: 'bob', beaconPort: ada.beaconPort, ...options })
  ada.type('/topic tea')
  await bob.shows('topic of CHAT, set by ada: tea')
  return { ada, bob }
}

t.test('lines in a private room never go to a group, also after a wrong name', async (t) => {
  const { type, shows, bob } = await startPair(t)
  for (const line of ['/query bbo', 'secret', '/part', '/query bob one', 'two', '/rooms'])
    type(line)
  await shows('nothing is sent, because you are alone in @bbo')
  await shows('2 @bob (here): private')
  for (const said of ['one', 'two']) t.equal(text((await bob.next('whisper')).content), said)
  for (const line of ['/query', 'to all']) type(line)
  t.equal(text((await bob.next('shout')).content), 'to all')
})

t.test('a private room follows a new name, but not a stranger with the same name', async (t) => {
  const { ada, bob } = await startChats(t, { node: { state: t.testdir({}) } })
  ada.type('/query bob')
  bob.type('/nick rob')
  await ada.shows('@rob> ')
  ada.type('hello')
  await bob.shows('(whisper) ada: hello')
  bob.type('/quit')
  await ada.shows('rob exits')
  await startChat(t, { name: 'rob', beaconPort: ada.beaconPort })
  await ada.shows('rob enters')
  ada.type('secret')
  t.match(await ada.shows('nothing is sent'), '@rob')
})

t.test('a person who is away shows in the prompt, in /who and after a whisper', async (t) => {
  const { ada, bob } = await startChats(t)
  ada.type('/away lunch')
  await ada.shows('CHAT [away]> ')
  await bob.shows('ada is away: lunch')
  for (const line of ['/who', '/w ada hi']) bob.type(line)
  t.equal(bob.lines.items.filter((line) => line.includes('ada is away: lunch')).length, 3)
  ada.type('/away')
  await bob.shows('ada is no longer away')
})

t.test('the sender of a file to one person learns why it was not saved', async (t) => {
  const folder = t.testdir({ a: 'new', bob: { a: 'mine' } })
  const { ada, bob } = await startChats(t)
  ada.type(`/send bob ${folder}/a`)
  await bob.shows('ada offers a, 3 bytes, to you alone')
  bob.type(`/get ${folder}/bob`)
  await bob.shows('y or n')
  bob.type('y')
  await ada.shows('bob has not got a: other files are in the way')
  t.equal(readFileSync(`${folder}/bob/a`, 'utf8'), 'mine')
})

t.test('people in the room can get an offer after its sender has taken a new name', async (t) => {
  const folder = t.testdir({ a: 'x', b: 'y', saved: 'z' })
  const ada = await startChat(t, { node: { state: `${folder}/ada` } })
  const bob = await startChat(t, { name: 'bob', beaconPort: ada.beaconPort })
  await Promise.all([bob.shows('ada joins CHAT'), ada.shows('bob joins CHAT')])
  ada.type(`/send ${folder}/saved`)
  await bob.shows('offers saved')
  bob.type(`/get ${folder}/in`)
  await bob.shows('y or n')
  bob.type('y')
  await bob.shows('saved is in')
  ada.type(`/send ${folder}/a`)
  await bob.shows('offers a')
  ada.type('/nick eva')
  for (const _ of ['saved', 'a']) await ada.shows('you offer')
  await bob.shows('eva')
  ada.type(`/send ${folder}/b`)
  await bob.shows('offers b')
  bob.type(`/get ${folder}/in`)
  await bob.shows('y or n')
  t.match(bob.lines.items.join('\n'), 'a: 1 byte, from eva')
  t.notMatch(bob.lines.items.join('\n'), 'saved: 1 byte, from eva', 'a saved one is skipped')
})

t.test('other people see a new name as the same person', async (t) => {
  const folder = t.testdir({})
  const ada = await startChat(t, { node: { state: `${folder}/ada` } })
  const { beaconPort } = ada
  const carol = await startChat(t, { name: 'carol', beaconPort })
  await Promise.all([carol.shows('ada joins CHAT'), ada.shows('carol joins CHAT')])
  ada.type('/nick eva')
  ada.type('who am I?')
  await carol.shows('ada is now eva')
  await carol.shows('eva: who am I?')
  await ada.shows('you are now eva')
  t.notMatch(carol.lines.items.join('\n'), /ada exits|eva enters|eva joins/)
  t.notMatch(ada.lines.items.join('\n'), /carol exits|you have left/)
  ada.end()
  await carol.shows('eva leaves CHAT')
})

t.test('an indented whisper of a script stays out of the room, unlike other text', async (t) => {
  const { type, shows, bob } = await startPair(t, { interactive: false })
  await type('  /msg bob secret')
  await shows('nothing is sent')
  await type('  /help is a command')
  t.equal(text((await bob.next('shout')).content), '  /help is a command')
})

t.test('the lines after a failed /query of a script reach nobody until /part', async (t) => {
  const { type, bob, end, exited } = await startPair(t, { interactive: false })
  const heard: string[] = []
  bob.lyre.on('shout', ({ content }) => heard.push(text(content)))
  bob.lyre.on('whisper', ({ content }) => heard.push(text(content)))
  const failures = [
    ...['/query carol', '/query', ' /query bob', '/q bob', '/ query bob', '/querybob'],
    ...[
      '/qeury bob',
      '/wuery carol hi',
      '/qry carol',
      ' /qeury bob',
      '/dm bob',
      '/dm carol',
      '/qry bob hi',
    ],
  ]
  for (const failure of failures) {
    for (const line of [failure, `secret of ${failure}`, '/me hides', '/part']) await type(line)
  }
  for (const line of [
    '/query bob',
    '/query ',
    'secret',
    '/qeury carol',
    'secret',
    '/join CHAT',
    'hi',
  ])
    await type(line)
  await bob.next('shout')
  t.same(heard, ['hi'])
  end()
  t.equal(await exited, 1)
})

t.test('other failed commands leave a script in its room', async (t) => {
  const { type, bob } = await startPair(t, { interactive: false })
  for (const line of [
    '/var is full',
    '/data full',
    '/qnap 99%',
    '/queue/7 is full',
    '/wisper bob hi',
    ' /quota is full',
  ])
    await type(line)
  t.equal(text((await bob.next('shout')).content), ' /quota is full')
})

t.test('a program learns that no peer received its message', async (t) => {
  const { type, shows, end, exited } = await startPair(t, { interactive: false })
  await type('hello')
  await type('/whisper carol hi')
  await shows('carol is not here')
  end()
  await shows('1 of your 2 messages reached nobody')
  t.equal(await exited, 1)
})

for (const line of ['/var is full', '/reply hi', '/send no-such-file', '/send README.md']) {
  t.test(`a program learns that ${line} has achieved nothing`, async (t) => {
    const { type, end, exited } = await startPair(t, { interactive: false })
    await type(line)
    end()
    t.equal(await exited, 1)
  })
}

t.test('a program can answer /get at once, and ends when the file is saved', async (t) => {
  const folder = t.testdir({ a: 'hello' })
  const { ada, bob } = await startChats(t, { interactive: false })
  ada.type(`/send bob ${folder}/a`)
  await bob.shows('to you alone')
  bob.type(`/get ${folder}/in`)
  await bob.type('y')
  bob.end()
  t.equal(await bob.exited, 0)
  t.equal(readFileSync(`${folder}/in/a`, 'utf8'), 'hello')
})

t.test('a private line that waits stays private when the person changes the room', async (t) => {
  const { type, shortcut, bob } = await startPair(t)
  for (const line of ['/query bob', '/get', 'secret']) type(line)
  shortcut('1')
  type('to all')
  t.equal(text((await bob.next('shout')).content), 'to all')
})

t.test('/reply refuses if somebody else has whispered while the person typed', async (t) => {
  const { type, typing, shows, bob, beaconPort } = await startPair(t)
  bob.lyre.whisper(bob.lyre.peers()[0], 'password?')
  await shows('password?')
  typing()
  const eve = createNode(t, { name: 'eve', beaconPort })
  await eve.lyre.start()
  eve.lyre.whisper((await eve.next('enter', 'ada')).peer, 'hi')
  await shows('eve: hi')
  type('/reply hunter2')
  t.match(await shows('nothing is sent'), 'eve whispered while you typed')
})

t.test('a message that is too long to show says so', async (t) => {
  const { shows, bob } = await startPair(t)
  bob.lyre.shout('CHAT', 'x'.repeat(10_001))
  t.match(await shows('bob: xxx'), /x… \(the rest is too long to show\)$/)
})

t.test('a named pipe is refused as a transcript', NEEDS_MODES, async (t) => {
  const path = `${t.testdir({})}/pipe`
  execFileSync('mkfifo', [path])
  await t.rejects(startChat(t, { transcript: path }), /it is not a file/)
})

t.test('messages that a program sends early wait for the first peer', async (t) => {
  const { beaconPort, type, shows, end, exited } = await startChat(t, { interactive: false })
  const typed = type('hello')
  const bob = createNode(t, { name: 'bob', beaconPort })
  bob.lyre.join('CHAT')
  await bob.lyre.start()
  t.equal(text((await bob.next('shout')).content), 'hello')
  await typed
  end()
  await shows('your message has arrived')
  t.equal(await exited, 0)
})

t.test('a transcript has the visible lines, readable only by its owner', async (t) => {
  const folder = t.testdir({})
  const path = `${folder}/chat.txt`
  const { type, shows, bob } = await startPair(t)
  type(`/transcript ${path}`)
  await shows('begins, whispers included')
  type('/me waves')
  bob.lyre.shout('CHAT', 'hello')
  await shows('bob: hello')
  type('/transcript')
  await shows('ends here')
  bob.lyre.shout('CHAT', 'secret')
  await shows('bob: secret')
  const kept = readFileSync(path, 'utf8')
  t.match(kept, /^\d{4}-\d\d-\d\d \d\d:\d\d \[CHAT\] \* ada waves$/m)
  t.match(kept, /\[CHAT\] bob: hello$/m)
  t.notMatch(kept, 'secret')
  assertPrivate(t, path)
  type(`/transcript ${folder}`)
  await shows('cannot be written')
})

t.test('nodes that only visit are not announced', async (t) => {
  const { beaconPort, type, shows, lines } = await startPair(t)
  const visitor = createNode(t, { name: 'eve', beaconPort, headers: { 'lyre-visitor': 'yes' } })
  visitor.lyre.join('CHAT')
  await visitor.lyre.start()
  await visitor.next('join', 'ada')
  visitor.lyre.shout('CHAT', 'the soup is ready')
  await shows('eve: the soup is ready')
  type('/names')
  await shows('in CHAT: ada (you), bob')
  await visitor.lyre.stop()
  type('/peers')
  await shows('bob: entered')
  t.notMatch(lines.items.join('\n'), /eve (enters|joins|exits)/)
})

t.test('a person learns only who is in their rooms, and a program of everybody', async (t) => {
  const { beaconPort, shows, lines, bob } = await startPair(t)
  const piped = await startChat(t, { beaconPort, name: 'piped', interactive: false })
  const eve = createNode(t, { name: 'eve', beaconPort })
  eve.lyre.join('GARDEN')
  await eve.lyre.start()
  await Promise.all([piped.shows('eve joins GARDEN'), eve.next('enter', 'ada')])
  eve.lyre.join('CHAT')
  eve.lyre.join('SHED')
  eve.lyre.leave('CHAT')
  eve.lyre.whisper(eve.lyre.peersByName('ada')[0]?.uuid ?? '', 'psst')
  await shows('(whisper) eve: psst')
  await eve.lyre.stop()
  await piped.shows('eve exits (goodbye)')
  await bob.lyre.stop()
  await shows('bob exits (goodbye)')
  t.same(
    lines.items.flatMap((line) => /\* (eve .*)/.exec(line)?.[1] ?? []),
    ['eve joins CHAT', 'eve leaves CHAT'],
  )
})

t.test('the chat lists people in order', async (t) => {
  const { beaconPort, type, shows } = await startPair(t)
  for (const name of ['pi-10', 'pi-2', 'Alan']) {
    const { lyre } = createNode(t, { name, beaconPort })
    lyre.join('CHAT')
    await lyre.start()
    await shows(`${name} joins CHAT`)
  }
  type('/names')
  t.match(await shows('in CHAT:'), 'ada (you), Alan, bob, pi-2, pi-10')
})

t.test('a message that only a visitor has read is delivered', async (t) => {
  const beaconPort = await freePort()
  const visitor = createNode(t, { name: 'eye', beaconPort, headers: { 'lyre-visitor': 'yes' } })
  visitor.lyre.join('CHAT')
  await visitor.lyre.start()
  const { type, shows, end, exited } = await startChat(t, { beaconPort, interactive: false })
  await type('hello')
  await type('/whisper eye psst')
  end()
  await shows('your 2 messages have arrived')
  t.equal(await exited, 0)
  t.equal(text((await visitor.next('whisper')).content), 'psst')
})

t.test('messages in another room wait there and are counted', async (t) => {
  const { type, shows, bob, lines } = await startPair(t, { groups: ['CHAT', 'OPS'], bell: true })
  bob.lyre.join('OPS')
  bob.lyre.shout('OPS', 'first')
  await shows('CHAT (OPS 1)> ')
  bob.lyre.shout('OPS', 'where is Ada?')
  await shows('CHAT (OPS 2!)> ')
  await shows('\x07')
  t.notMatch(lines.items.join('\n'), 'first', 'it is not shown yet')
  type('/next')
  await shows('you are back in OPS; others there: 1')
  await shows('[OPS] bob: first')
  await shows('[OPS] bob: where is Ada?')
  type('/next')
  await shows('there is nothing unread')
  type('/join CHAT')
  await shows('you are back in CHAT')
  type('/history 1')
  await shows('bob joins CHAT')
})

t.test('/reply answers the last whisper, and the longest name wins', async (t) => {
  const { type, shows, bob, beaconPort } = await startPair(t)
  const two = createNode(t, { name: 'bob two', beaconPort })
  two.lyre.join('CHAT')
  await two.lyre.start()
  await shows('bob two enters')
  type('/whisper bob two psst')
  const { peer, content } = await two.next('whisper')
  t.equal(text(content), 'psst')
  two.lyre.whisper(peer, 'what?')
  await shows('(whisper) bob two: what?')
  type('/reply nothing')
  t.equal(text((await two.next('whisper')).content), 'nothing')
  type('//slash')
  t.equal(text((await bob.next('shout')).content), '/slash')
})

t.test('a pasted block keeps its first slashes, unless it begins like a command', async (t) => {
  const { type, shows, bob } = await startPair(t)
  type('/mgs bob a\nsecret')
  await shows('there is no command /mgs')
  for (const block of ['// meet.mjs\nmeet()', '/** doc */\nlet x', '/home/ada\nis full']) {
    type(block)
    t.equal(text((await bob.next('shout')).content), block)
  }
})

t.test('a program gets events as JSON, and answers as notices', async (t) => {
  const { type, lines, end, exited, bob } = await startPair(t, { json: true })
  bob.lyre.shout('CHAT', 'hi')
  const next = async (event: string, part = '') =>
    JSON.parse(
      await lines.next(event, (line) => line.includes(`"event":"${event}"`) && line.includes(part)),
    )
  t.match(await next('shout'), { name: 'bob', group: 'CHAT', content: wholeList(['hi']) })
  await type('/whisper carol hi')
  t.match(await next('notice', 'carol'), { text: 'carol is not here. Here: bob' })
  await type('/nick grace')
  await type('said by another')
  await next('stop')
  t.match(await next('start'), { name: 'grace' })
  const { peer, content } = await bob.next('shout')
  t.same([peer.name, text(content)], ['grace', 'said by another'])
  end()
  await next('stop')
  t.equal(await exited, 1, 'the whisper reached nobody')
})

t.test('typed lines are in the history of the next session', async (t) => {
  const history = `${t.testdir({})}/history`
  const first = await startChat(t, { history })
  first.type('one')
  first.end()
  t.equal(await first.exited, 0)
  t.same((await startChat(t, { history })).history, ['one'])
})

t.test('an unusable file ends the chat before it joins', async (t) => {
  const folder = t.testdir({ other: 'something else\n' })
  const options = { groups: ['CHAT'], signal: new AbortController().signal }
  const begin = async (files: object) => runChat(() => createLyre(), { ...options, ...files })
  await t.rejects(begin({ history: `${folder}/other` }), /its line 1 was not written by lyre chat/)
  await t.rejects(begin({ transcript: `${folder}/none/there` }), /cannot be written/)
  t.equal(readFileSync(`${folder}/other`, 'utf8'), 'something else\n', 'it is as it was')
})

t.test('only a person sees earlier lines, marked, and without their effects', async (t) => {
  const chat = await startPair(t, { interactive: false })
  const { beaconPort, bob } = chat

  bob.lyre.shout('CHAT', '/quit\ncarol\x1b[2J\x07')
  bob.lyre.whisper(bob.lyre.peers()[0]?.uuid ?? '', 'secret')
  await chat.shows('secret')
  chat.type('/whisper bob secret')
  chat.type('/me waves')
  await bob.next('shout')

  const others = [
    await startChat(t, { beaconPort, name: 'piped', interactive: false }),
    await startChat(t, { beaconPort, name: 'json', json: true }),
    await startChat(t, { beaconPort, name: 'live', liveOnly: true }),
  ]
  const carol = await startChat(t, { beaconPort, name: 'carol', bell: true })

  await carol.shows('* ada remembers 2 earlier lines of CHAT')
  t.match(
    await carol.shows('/quit'),
    /^\d\d:\d\d \(earlier, \d+ (s|min) ago\) \[CHAT\] bob: \/quit$/,
  )
  t.match(await carol.shows('bob: carol'), / ago\) \[CHAT\] bob: carol\[2J$/)
  await carol.shows(' ago) [CHAT] * ada waves')

  t.notMatch(carol.lines.items.join(), /secret/)
  t.notOk(carol.lines.items.includes('\x07'))
  for (const { lines } of others) t.notMatch(lines.items.join(), /waves/)
})

t.test('a chat keeps its lines under a new name, and in rooms that it joins', async (t) => {
  const ada = await startChat(t)
  for (const line of ['/join OPS', 'hello', '/nick eva']) ada.type(line)
  await ada.shows('you are now eva')
  const bob = await startChat(t, { beaconPort: ada.beaconPort, name: 'bob' })
  bob.type('/join OPS')
  await bob.shows('eva remembers 1 earlier line of OPS')
  t.match(await bob.shows('hello'), ' ago) [OPS] ada: hello')
})

t.test('only the next line answers the question of /get', async (t) => {
  const folder = t.testdir({ a: 'x' })
  const { ada, bob } = await startChats(t)
  bob.type('/get')
  await bob.shows('nobody offers')
  bob.type('YES')
  await t.resolves(ada.shows('YES'), 'without an offer, there is no question')

  ada.type(`/send ${folder}/a`)
  await bob.shows('offers a')
  for (const line of ['what is it?', '/names']) {
    bob.type(`/get ${folder}/in`)
    await bob.shows('y or n')
    bob.type(line)
    await bob.shows('nothing is saved; /get asks again')
    bob.type('YES')
    await t.resolves(ada.shows('YES'))
  }
})

t.test("a stranger's group takes no word from a command that has other arguments", async (t) => {
  const { type, shows, bob } = await startPair(t)
  const carol = createNode(t, { name: 'carol', beaconPort: bob.lyre.diagnostics().beacon?.port })
  for (const group of ['CHAT', '101', 'lunch', 'bob']) carol.lyre.join(group)
  await carol.lyre.start()
  await carol.next('join', 'ada')
  carol.lyre.shout('CHAT', 'ready')
  await shows('ready')

  for (const [line, answer] of [
    ['/history 101', 'carol: ready'],
    ['/topic lunch', 'topic of CHAT, set by ada: lunch'],
    ['/who bob', 'bob is here'],
    ['/who lunch', 'carol is here'],
    ['/names lunch', 'in lunch: carol'],
    ['/join lunch', 'you join lunch'],
    ['/topic lunch', 'lunch has no topic'],
    ['/join #a,#b', 'you join #b'],
    ['/part #a,#b', 'you leave #b'],
    ['/topic #a', 'there is no room #a'],
  ]) {
    type(line)
    await t.resolves(shows(answer), line)
  }
})

t.test('a command acts on the #room that it names first', async (t) => {
  const folder = t.testdir({ plan: 'x' })
  const { type, shows, bob } = await startPair(t)
  for (const group of ['#ops', '#theirs']) bob.lyre.join(group)
  bob.lyre.shout('CHAT', 'ready')
  await shows('ready')

  for (const [line, answer] of [
    ['/join #ops,#dev', 'you join #dev'],
    ['/topic #1 is the pump', 'topic of #dev, set by ada: #1 is the pump'],
    ['/topic #ops', '#ops has no topic; /topic #ops TEXT sets one'],
    ['/topic #ops at five', 'topic of #ops, set by ada: at five'],
    ['/topic #ops -', '#ops has no topic: ada has removed it'],
    ['/topic #unknown', 'there is no room #unknown'],
    ['/topic #theirs mine', 'you are not in #theirs'],
    ['/topic #dev', 'topic of #dev, set by ada: #1 is the pump'],
    ['/names #ops', 'in #ops: ada (you), bob'],
    ['/names #theirs', 'in #theirs: bob'],
    ['/names #unknown', 'there is no room #unknown'],
    ['/msg #ops', 'type the message, too'],
    ['/msg #theirs hello', 'you are not in #theirs'],
    ['/msg #unknown hello', '#unknown is not here'],
    ['/msg #ops hello', '[#ops] ada: hello'],
    ['/history #ops 1', '[#ops] ada: hello'],
    [`/send #ops ${folder}/plan`, '[#ops] * ada offers plan'],
    ['/rooms', '#dev (here)'],
    ['/part #ops good night', 'you leave #ops'],
  ]) {
    type(line)
    await shows(answer)
  }
  const { group, content } = await bob.next('shout')
  t.same([group, text(content)], ['#ops', 'hello'])
})

t.test('/msg means a person with the name of a room, also one who has left', async (t) => {
  const { type, shows, beaconPort } = await startChat(t, { groups: ['#ops'] })
  const person = await startChat(t, { name: '#ops', groups: ['#ops'], beaconPort })
  await shows('#ops joins')
  type('/msg #ops secret')
  await person.shows('(whisper) ada: secret')

  person.type('/quit')
  await shows('#ops exits')
  type('/msg #ops secret')
  await t.resolves(shows('#ops left at'))
})
