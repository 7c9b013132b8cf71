/**
 * Subcommands that do one thing and leave, in a simulated network: peers, watch and bench.
 * send.heavy.test.ts has more.
 */

import { PassThrough } from 'node:stream'
import t from 'tap'
import { wrapToTerminal } from '../../../cli/shared/subcommand-runner.ts'
import { callCommand, ended, lyre, network } from '../../support/command.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { startNodes } from '../../support/simulation.ts'

t.test('peers lists the peers', async (t) => {
  const bad = '\x1b[2Jeve'
  const { simulation, nodes } = await startNodes(
    t,
    { name: 'ada', group: 'CHAT', headers: { kind: 'cook' } },
    { name: bad },
  )
  const [ada, eve] = nodes
  const { code, lines, text, errors } = await lyre(['peers'], { simulation })
  t.same({ code, errors }, { code: 0, errors: '' })
  t.match(lines[0], /^NAME +UUID +STATE +ENDPOINT +GROUPS +HEADERS$/)
  t.match(text, new RegExp(`ada +${ada?.uuid} +entered +tcp://\\S+ +CHAT +kind=cook`))
  t.match(text, `[2Jeve  ${eve?.uuid}`, 'without control characters')
  t.notMatch(text, '\x1b')

  const json = await lyre(['peers', '--json'], { simulation })
  const { reply, peers } = JSON.parse(json.text)
  t.equal(reply, 'peers')
  t.strictSame(peers.map(({ name }: { name: string }) => name).sort(), [bad, 'ada'])
  const group = await lyre(['peers', '--group', 'CHAT'], { simulation })
  t.notMatch(group.text, 'eve')
})

t.test('peers --count waits for that many peers, and else ends with 1', async (t) => {
  const { simulation } = await startNodes(t, { name: 'ada' })
  const late = simulation.createLyre({ name: 'bob' })
  simulation.schedule(20_000, () => void late.start())
  const both = await lyre(['peers', '--count', '2', '--wait', '30s'], { simulation })
  t.equal(both.code, 0)
  t.match(both.text, 'bob')
  t.ok(simulation.now < 25_000, 'it ends as soon as they are there')

  const few = await lyre(['peers', '--count', '3'], { simulation })
  t.equal(few.code, 1)
  t.match(few.errors, '2 of 3 peers answered within 2 s')
})

t.test('peers explains why no peer answers', async (t) => {
  const { simulation } = await startNodes(t)
  const { code, text, errors } = await lyre(['peers'], { simulation })
  t.same({ code, text }, { code: 0, text: '' })
  t.match(errors, /no peer answered\n {2}this node receives only its own beacons on .*\n/)
})

t.test('peers says that a group is empty, although peers have answered', async (t) => {
  const { simulation } = await startNodes(t, { name: 'pump', group: 'OPS' })
  const { code, errors } = await lyre(['peers', '--group', 'ops'], { simulation })
  t.strictSame({ code, errors }, { code: 0, errors: 'lyre: no peer is in the group ops\n' })
})

t.test('lyre peers counts a visitor, and lyre send --count does not', async (t) => {
  const { simulation } = await startNodes(t, { name: 'ada', group: 'CHAT' })
  const watch = simulation.createLyre({ name: 'eye', headers: { 'lyre-visitor': 'yes' } })
  watch.join('CHAT')
  await watch.start()
  const peers = await lyre(['peers', '--count', '2'], { simulation })
  t.equal(peers.code, 0)
  t.match(peers.text, 'eye')
  const send = await lyre(['send', '--group', 'CHAT', '--count', '2', 'hello'], { simulation })
  t.equal(send.code, 1)
  t.match(send.errors, 'group CHAT has 1 of 2 peers')
  const heard: string[] = []
  watch.on('shout', ({ peer }) => heard.push(peer.headers['lyre-visitor'] ?? ''))
  t.match(await lyre(['send', '--group', 'CHAT', 'hello'], { simulation }), {
    code: 0,
    text: 'ada, eye have read it',
  })
  t.same(heard, ['yes'], 'lyre send is a visitor itself')
  watch.join('OPS')
  const one = await lyre(['send', '--group', 'OPS', '--count', '1', 'hello'], { simulation })
  t.match(one, { code: 0, text: 'eye has read it' }, '--count 1 is the default')
})

t.test('watch shows events, also in groups joined later', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada', group: 'CHAT' })
  const [ada] = nodes
  const watch = callCommand(t, ['watch', '--name', 'eye', '--trace'], { simulation })
  simulation.schedule(2_000, () => {
    ada?.shout('CHAT', ['one\ntwo', 'three\x1b[31m'])
    ada?.join('LATER')
    const [eye] = ada?.peersByName('eye') ?? []
    if (eye !== undefined) ada?.whisper(eye, 'psst')
  })
  simulation.schedule(3_000, () => void ada?.stop())
  // Long enough for an `evasive` event, which a goodbye does not need.
  simulation.schedule(20_000, () => watch.process.kill('SIGINT'))
  const { code, text, errors } = await ended(watch)
  t.same({ code, errors }, { code: 0, errors: '' })
  t.match(text, '* watching as eye at tcp://')
  t.match(text, /^\d\d:\d\d:\d\d\.\d\d\d {2}ada {7}shout {5}\[CHAT\] one ⏎ two \| three\[31m$/m)
  for (const part of ['join      CHAT', 'join      LATER', 'whisper   psst']) t.match(text, part)
  t.match(text, /exit {6}goodbye: .*\n[^\n]*\* stopped$/)
  t.match(text, /trace +dial/, 'its connections are shown, too')
})

t.test('watch --json prints the events of pipe, in the groups of --group', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada', group: 'CHAT' })
  const [ada] = nodes
  const joined: string[] = []
  ada?.on('join', ({ group }) => joined.push(group))
  const watch = callCommand(t, ['watch', '--json', '--group', 'OPS'], { simulation })
  simulation.schedule(2_000, () => ada?.shout('OPS', 'hello'))
  simulation.schedule(3_000, () => watch.process.kill('SIGTERM'))
  const { code, lines } = await ended(watch)
  t.equal(code, 0)
  const events = lines.map((line) => JSON.parse(line))
  t.match(events[0], { event: 'start' })
  t.match(
    events.find(({ event }) => event === 'enter'),
    { uuid: ada?.uuid, name: 'ada' },
  )
  t.match(
    events.find(({ event }) => event === 'shout'),
    { group: 'OPS', content: wholeList(['hello']) },
  )
  t.match(events.at(-1), { event: 'stop' })
  t.same(joined, ['OPS'])
})

t.test('bench measures against a peer that serves', async (t) => {
  const node = await network()
  const serving = callCommand(t, ['bench', '--serve', ...node, '--name', 'kitchen'])
  await serving.next('kitchen answers at')
  const short = ['--duration', '50ms', '--wait', '20s']
  const table = await lyre(['bench', ...node, ...short, '--size', '1,70000,8000000'])
  t.same({ code: table.code, errors: table.errors }, { code: 0, errors: '' })
  t.match(table.lines[0], /^against kitchen at tcp/)
  t.match(table.lines[1], /BYTES +ROUND TRIP P50 +P99 +MAX +ONE WAY \/S +MB\/S/)
  t.match(table.lines[3], /^ +70,000( +[\d,.]+( us| ms)?){5}$/)
  const json = await lyre(['bench', 'kitchen', ...node, ...short, '--size', '100', '--json'])
  const result = JSON.parse(json.text)
  t.match(result, { event: 'result', name: 'kitchen', size: 100 })
  t.ok(result.roundTrip.count > 0 && result.roundTrip.p50Us <= result.roundTrip.p99Us)
  t.ok(result.oneWay.messages >= 64 && result.oneWay.messagesPerSecond > 0)

  const long = callCommand(t, ['bench', 'kitchen', ...node, '--wait', '20s', '--json'])
  await long.next('"size":20')
  serving.process.kill('SIGINT')
  t.equal((await ended(serving)).code, 0)
  const broken = await ended(long)
  t.equal(broken.code, 1)
  t.match(broken.errors, /kitchen has left/)
})

t.test('bench needs exactly one peer that serves', async (t) => {
  const { simulation, nodes } = await startNodes(
    t,
    { name: 'cellar', group: 'LYRE-BENCH' },
    { name: 'attic', group: 'LYRE-BENCH' },
  )
  const nobody = await lyre(['bench', 'bob'], { simulation })
  t.equal(nobody.code, 1)
  t.match(nobody.errors, 'no answer from bob; run lyre bench --serve on that machine')
  const several = await lyre(['bench'], { simulation })
  t.equal(several.code, 2)
  t.match(several.errors, /several peers answer; use the uuid of one: /)
  for (const { name, uuid } of nodes) t.match(several.errors, `${name} (${uuid})`)
})

t.test('each line of a table is fitted to the terminal on its own', async (t) => {
  const terminal = Object.assign(new PassThrough(), { columns: 20 })
  const table = 'NAME  STATE\nada   entered\nbob   silent'
  t.equal(wrapToTerminal(table, terminal), table)
  t.equal(
    wrapToTerminal(`${table}\nthere are two peers here`, terminal),
    `${table}\nthere are two peers\n  here`,
  )
})
