/** Which earlier lines a latecomer gets (earlier.md), in a simulated network. */

import t, { type Test } from 'tap'
import { EarlierLines } from '../../../../cli/subcommands/chat/earlier.ts'
import { Simulation } from '../../../../sim/index.ts'
import { type Lyre, text } from '../../../../src/index.ts'

const UUID = 'ab'.repeat(16)

function createRoom(t: Test) {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())

  /** A node that knows nothing of earlier lines. */
  const node = async (name: string, group = 'CHAT') => {
    const lyre = simulation.createLyre({ name })
    // A line in an empty room is meant here, so its warning is not printed.
    lyre.on('warning', () => {})
    lyre.join(group)
    await lyre.start()
    return lyre
  }

  const chat = async (name: string) => {
    const lyre = await node(name)
    const shown: string[] = []
    const ages: number[] = []
    const earlier = new EarlierLines(lyre, {
      show: (_, witness, lines) => {
        shown.push(...lines.map((line) => `${line.name}: ${line.text} (${witness.name})`))
        ages.push(...lines.map(({ ageMs }) => ageMs))
      },
    })

    const say = (said: string) => {
      lyre.shout('CHAT', said)
      earlier.recordOwn('CHAT', said)
    }
    return { lyre, earlier, shown, ages, say }
  }

  /** A node that answers each type of message as it is told, and records the types. */
  const stranger = async (name: string, answers: Record<string, unknown[]>, group = 'CHAT') => {
    const channel = (await node(name, group)).channel('lyre/chat')
    const heard: string[] = []
    channel.on('message', ({ peer, content }) => {
      const { type } = JSON.parse(text(content))
      heard.push(type)
      for (const answer of answers[type] ?? []) {
        channel.send(peer, typeof answer === 'string' ? answer : JSON.stringify(answer))
      }
    })

    const send = ({ uuid }: Lyre, type: string) =>
      channel.send(uuid, JSON.stringify({ type, room: 'CHAT' }))
    return { heard, send }
  }

  return { simulation, node, chat, stranger, settle: () => simulation.run(3_000) }
}

const has = (count: unknown) => ({ type: 'has', room: 'CHAT', count })
const lines = (...list: unknown[]) => ({ type: 'lines', room: 'CHAT', lines: list })
const line = (said: string, ageMs = 60_000) => ({ uuid: UUID, name: 'eve', text: said, ageMs })

t.test('a latecomer gets shouts once, with their ages, also of absent authors', async (t) => {
  const { simulation, node, chat, settle } = createRoom(t)
  const ada = await chat('ada')
  const zyre = await node('zyre')
  await settle()

  zyre.shout('CHAT', 'ok')
  zyre.shout('CHAT', 'ok')
  zyre.whisper(ada.lyre.uuid, 'secret')
  await settle()

  await simulation.runUntil(zyre.stop())
  ada.say('bye')
  simulation.setWallClock(ada.lyre, -86_400_000)
  await simulation.run(60_000)

  const bob = await chat('bob')
  await settle()
  t.same(bob.shown, ['zyre: ok (ada)', 'zyre: ok (ada)', 'ada: bye (ada)'])
  t.same(
    bob.ages.map((ms) => Math.floor(ms / 2_000) * 2),
    [62, 62, 60],
  )

  await simulation.runUntil(ada.lyre.stop())
  const carol = await chat('carol')
  await settle()
  t.same(carol.shown, ['zyre: ok (bob)', 'zyre: ok (bob)', 'ada: bye (bob)'], 'it passes them on')
  t.same([ada.shown.length, bob.shown.length], [0, 3])
})

t.test('each line of a busy room comes either live or as an earlier one', async (t) => {
  const { simulation, chat, settle } = createRoom(t)
  simulation.setLinks({ latencyMs: 40 })
  const ada = await chat('ada')
  await chat('bob')
  await settle()
  const said = Array.from({ length: 100 }, (_, index) => `${index}`)
  for (const [index, each] of said.entries()) simulation.schedule(index * 30, () => ada.say(each))
  await simulation.run(1_000)
  const carol = await chat('carol')
  const live: string[] = []
  carol.lyre.on('shout', ({ content }) => live.push(text(content)))
  await simulation.run(5_000)
  t.ok(live.length > 0 && carol.shown.length > 0)
  t.same([...carol.shown.map((shown) => shown.split(' ')[1]), ...live], said)
})

t.test('after a lost connection, both sides get only what they missed', async (t) => {
  const { simulation, chat, settle } = createRoom(t)
  const ada = await chat('ada')
  const bob = await chat('bob')
  await settle()
  ada.say('ok')
  await settle()
  simulation.unplug(bob.lyre)
  await simulation.run(40_000)
  ada.say('ok')
  bob.say('anybody?')
  simulation.plug(bob.lyre)
  await simulation.run(10_000)
  t.same([ada.shown, bob.shown], [['bob: anybody? (bob)'], ['ada: ok (ada)']])
  t.ok((bob.ages[0] ?? 0) < 40_000, 'it is the second ok')
})

t.test('after a split with people on both sides, all get the lines of the other', async (t) => {
  const { simulation, chat, settle } = createRoom(t)
  const ada = await chat('ada')
  ada.say('hello')
  const al = await chat('al')
  const bob = await chat('bob')
  const bea = await chat('bea')
  await settle()
  simulation.partition([[ada.lyre, al.lyre]])
  await simulation.run(40_000)
  al.say('left')
  bob.say('right')
  await settle()
  simulation.heal()
  await simulation.run(10_000)
  t.same(
    [ada, al, bob, bea].map(({ shown }) => shown.map((one) => one.split(' ')[1]).join()),
    ['right', 'hello,right', 'hello,left', 'hello,left'],
  )
})

t.test('a line that is on its way over a slow link is not shown as an earlier one', async (t) => {
  const { simulation, node, chat, settle } = createRoom(t)
  const ada = await chat('ada')
  const eve = await node('eve')
  await settle()
  ada.say('before')
  const bob = await chat('bob')
  eve.once('join', () => {
    simulation.setLink(eve, bob.lyre, { latencyMs: 1_500 })
    eve.shout('CHAT', 'live')
  })
  await simulation.run(20_000)
  t.same(bob.shown, ['ada: before (ada)'])
})

t.test('a room keeps its newest 64 KiB, and deleted lines do not come back', async (t) => {
  const { simulation, chat, stranger, settle } = createRoom(t)
  const ada = await chat('ada')
  for (let number = 0; number < 20; number++) ada.say(`${number} ${'x'.repeat(20_000)}`)
  const bob = await chat('bob')
  await settle()
  const numbers = bob.shown.map((shown) => Number(shown.split(' ')[1]))
  t.same(numbers, [14, 15, 16, 17, 18, 19], 'each is cut to 10,000 characters')
  await simulation.run(10_000)
  await stranger('eve', { ask: [has(99)], get: [lines(line('old'), line('new', 5_000))] })
  await settle()
  t.same(ada.shown, ['eve: new (eve)'])
})

t.test('the member that has most is asked first, and three at most', async (t) => {
  const { simulation, chat, stranger } = createRoom(t)
  const silent = await stranger('silent', { ask: [has(9)] })
  const most = await stranger('most', { ask: [has(2)], get: [lines(line('a'), line('b'))] })
  const least = await stranger('least', { ask: [has(1)], get: [lines(line('b'))] })
  const ada = await chat('ada')
  await simulation.run(10_000)
  t.same(ada.shown, ['eve: a (most)', 'eve: b (most)'], 'a silent member is passed over')
  const third = await stranger('third', { ask: [has(9)] })
  await simulation.run(10_000)
  const fourth = await stranger('fourth', { ask: [has(9)] })
  await simulation.run(10_000)
  t.same(
    [silent, most, least, third, fourth].map(({ heard }) => heard.join()),
    ['ask,get', 'ask,get', 'ask', 'ask,get', ''],
  )
})

t.test('only members get lines, each of them once, and a left room is forgotten', async (t) => {
  const { chat, stranger, settle } = createRoom(t)
  const ada = await chat('ada')
  ada.say('hello')
  const outsider = await stranger('out', {}, 'OPS')
  const member = await stranger('in', {})
  await settle()
  for (const type of ['ask', 'get', 'get']) {
    for (const { send } of [outsider, member]) send(ada.lyre, type)
  }
  await settle()
  t.same([outsider.heard, member.heard], [[], ['ask', 'has', 'lines']])
  ada.earlier.leave('CHAT')
  ada.earlier.join('CHAT')
  const bob = await chat('bob')
  await settle()
  t.same(bob.shown, [])
})

t.test('messages that are malformed or unasked are ignored', async (t) => {
  const { chat, stranger, settle } = createRoom(t)
  const ada = await chat('ada')
  await stranger('eve', {
    ask: ['{', lines(line('unasked')), has(1)],
    get: [lines(null), lines(line('good')), lines(line('again'))],
  })
  await settle()
  t.same(ada.shown, ['eve: good (eve)'])
})
