/** The reports of programs that are behind, and circles of them. */

import t from 'tap'
import { fromHex, toHex } from '../../../../protocol/base/bytes.ts'
import { BEHIND_GROUP, WAITING_GROUP } from '../../../../protocol/channels/channels.ts'
import { content, Machine, uuidOf } from '../../../support/harmony.ts'

const READER = { isConcurrent: false, bytes: 0 }

/** A node with the Lyre peers 1 and 2, which are in G, and the foreign peer 3. */
function begin() {
  const machine = new Machine()
  for (const peer of [1, 2]) machine.enterLyre(peer, { groups: ['G'] })
  machine.enter(3)
  const { flow } = machine.harmony

  const tell = (peer, group, ...frames) =>
    machine.say(-peer, { type: 'shout', group, content: frames })
  const report = (peer, ...awaited) =>
    tell(peer, BEHIND_GROUP, Uint8Array.of(1), fromHex(awaited.map(uuidOf).join('')))
  /** What has left, such as `1 behind 01`. */
  const sent = () =>
    machine
      .effects()
      .filter(({ type }) => type === 'send')
      .map(({ connection, command: { type, group, content = [] } }) =>
        [connection, group?.match(/\w+$/m)[0] ?? type, ...content.map(toHex)].join(' ').trim(),
      )
  /** Time passes, in which the peers stay alive. */
  const stand = (ms = 1_000) => {
    for (const end = machine.now + ms; machine.now < end; ) {
      machine.now += 1_000
      for (const peer of [1, 2, 3]) {
        machine.harmony.handleActivity(-peer, machine.now)
        machine.harmony.handleConnection(peer, { type: 'pong', roundTripMs: 1 }, machine.now)
      }
      machine.harmony.handleTimeout(machine.now)
    }
  }
  const say = (peer, ...bytes) => tell(peer, BEHIND_GROUP, Uint8Array.from(bytes))
  const send = (peer) => machine.harmony.whisper(uuidOf(peer), [], machine.now, undefined, true)
  return { machine, flow, stand, say, send, tell, report, sent }
}

t.test('a node that is behind tells each Lyre sender once (links.md 8.1)', async (t) => {
  const { machine, flow, sent } = begin()
  for (const peer of [1, 1, 3]) flow.handleBehind(READER, uuidOf(peer), machine.now)
  t.strictSame(sent(), ['1 behind 0100', '1 ping'])
  flow.handleCaughtUp(READER, machine.now)
  t.strictSame(sent(), ['1 behind 0000'])
})

t.test('a node that is behind honours reports too (links.md 8.2)', async (t) => {
  const { machine, flow, report } = begin()
  flow.handleBehind(READER, uuidOf(1), machine.now)
  report(1)
  t.ok(machine.mustWait(uuidOf(1)))
})

t.test('a held message is excused if its sender has left (links.md 8.3)', async (t) => {
  const { machine, flow } = begin()
  machine.say(-1, { type: 'goodbye' })
  t.ok(flow.isExcused(READER, uuidOf(1), 0))
})

t.test('a message is excused until its sender knows better (links.md 8.3 and 8.4)', async (t) => {
  const { machine, flow, tell } = begin()
  const isNextExcused = (peer, excusedBytes = 0) => {
    machine.say(-peer, { type: 'whisper', content: content('photo') })
    return flow.isExcused(READER, uuidOf(peer), excusedBytes)
  }
  t.strictSame([isNextExcused(1), isNextExcused(3)], [true, false], 'a foreign one never is')

  flow.handleBehind(READER, uuidOf(1), machine.now)
  machine.settle()
  t.strictSame([isNextExcused(1), isNextExcused(1)], [true, true])
  machine.say(-1, { type: 'ping-ok' })
  t.strictSame([isNextExcused(1), isNextExcused(1)], [true, false])

  tell(1, WAITING_GROUP)
  t.strictSame([isNextExcused(1), isNextExcused(1, 2 ** 26)], [true, false])
  t.ok(isNextExcused(2, 2 ** 26), 'each sender adds to the room')
})

t.test('a wait is announced once (links.md 8.4)', async (t) => {
  const { machine, flow, report, sent } = begin()
  report(1)
  for (const group of ['OTHER', 'G', 'G']) flow.beginWait({ group }, machine.now)
  t.strictSame(sent(), ['1 waiting'])
})

t.test('a report names whom the program awaits, and whom they name (links.md 8.5)', async (t) => {
  const { machine, flow, stand, report, sent } = begin()
  flow.handleBehind(READER, uuidOf(1), machine.now)
  report(2, 7)
  flow.beginWait({}, machine.now)
  machine.lines()
  stand(2_000)
  t.strictSame(sent(), [`1 behind 0100 ${uuidOf(2)}${uuidOf(7)}`])
  t.notOk(flow.endNextWait(machine.now))

  flow.handleProgress(READER, machine.now)
  t.strictSame(sent(), ['1 behind 0100'])
})

t.test('a report gives the backlog for each sender, in steps (links.md 8.1)', async (t) => {
  const { machine, flow, sent } = begin()
  const reader = { ...READER }
  const sentAt = (mib) => {
    reader.bytes = mib * 2 ** 20
    flow.handleBehind(reader, uuidOf(1), machine.now)
    return sent()[0]
  }
  t.strictSame([8, 11, 12].map(sentAt), ['1 behind 0108', undefined, '1 behind 010c'])
})

/** The reader stands still, and peer 1 waits for it. The wait for all peers may pass. */
function inCircle() {
  const parts = begin()
  const { machine, flow, stand, report } = parts
  flow.handleBehind(READER, uuidOf(1), machine.now)
  report(1, 0)
  report(2)
  flow.beginWait({}, machine.now)
  stand()
  machine.lines()
  return { ...parts, endsWait: () => flow.endNextWait(machine.now) !== undefined }
}

t.test('a wait passes only the peers of a circle, and names the rest (links.md 8.6)', async (t) => {
  const { stand, say, sent, endsWait } = inCircle()
  stand()
  t.strictSame([endsWait(), sent()], [false, [`1 behind 0100 ${uuidOf(2)}`]])
  say(1, 1)
  say(2, 0)
  t.ok(endsWait(), 'the circle outlasts the report that has shown it')
})

t.test('a circle ends when the program has caught up (links.md 8.6)', async (t) => {
  const { machine, flow, say, endsWait } = inCircle()
  flow.handleCaughtUp(READER, machine.now)
  say(2, 0)
  t.notOk(endsWait())
})

t.test('no wait passes towards a much longer backlog (links.md 8.6)', async (t) => {
  const { say, endsWait } = inCircle()
  say(1, 1, 9)
  say(2, 0)
  t.notOk(endsWait())
  say(1, 1, 8)
  t.ok(endsWait())
})

t.test('a reader is stuck after 30 s, and given up after 5 minutes (links.md 8.7)', async (t) => {
  const { machine, flow, stand, sent } = begin()
  const reportsAfter = (ms) => {
    stand(ms)
    return sent().filter((line) => line.includes('behind'))
  }
  flow.handleBehind(READER, uuidOf(1), machine.now)
  machine.lines()
  const reports = [29_000, 1_000, 269_000, 1_000].map(reportsAfter)
  t.strictSame(reports, [[], ['1 behind 0200'], [], ['1 behind 0000']])
  t.notOk(flow.isExcused(READER, uuidOf(1), 0))
  t.notOk(flow.handleBehind(READER, uuidOf(1), machine.now), 'nobody is told any more')
})

t.test('a stuck reader that goes on holds its senders up again (links.md 8.7)', async (t) => {
  const { machine, flow, stand, sent } = begin()
  flow.handleBehind(READER, uuidOf(1), machine.now)
  stand(40_000)
  machine.lines()
  flow.handleProgress(READER, machine.now)
  t.strictSame(sent(), ['1 behind 0100', '1 ping'])
})

t.test('a relay that waits for a stuck peer reports the same (links.md 8.7)', async (t) => {
  const { machine, flow, stand, say, sent } = begin()
  flow.handleBehind(READER, uuidOf(1), machine.now)
  say(2, 1)
  flow.beginWait({ uuid: uuidOf(2) }, machine.now)
  stand(31_000)
  t.notMatch(sent().join(), /behind 02/)
  machine.stalled.add(1)
  say(2, 2)
  t.strictSame([...machine.harmony.mailbox(1).poll().content[0]], [2, 0])
})

for (const [name, isAwaited, act] of [
  ['sends to nobody else', true, ({ send }) => send(1)],
  ['also sends to another peer', false, ({ send }) => [1, 3].map(send)],
  ['sent to another peer only before', true, ({ send, stand }) => [send(3), stand(), send(1)]],
  ['last sent to another long ago', true, ({ send, stand }) => [send(1), send(3), stand(301_000)]],
  ['also sends to another stuck peer', true, ({ send, say }) => [send(1), send(2), say(2, 2)]],
]) {
  const verb = isAwaited ? 'waits for' : 'passes over'
  t.test(`a program that ${name} ${verb} a stuck peer (links.md 8.7)`, async (t) => {
    const parts = begin()
    act(parts)
    parts.say(1, 2)
    t.equal(parts.machine.mustWait(uuidOf(1)), isAwaited)
  })
}

t.test(
  'the wait for a group passes over a stuck peer for a new member (links.md 8.7)',
  async (t) => {
    const { machine, say, send } = begin()
    send(1)
    say(1, 2)
    t.notOk(machine.mustWait(undefined, 'G'))
  },
)

t.test('waits end one at a time, the oldest that can end first (links.md 5.6)', async (t) => {
  const { machine, flow, say } = begin()
  for (const peer of [1, 2]) say(peer, 1)
  const questions = [
    { uuid: uuidOf(1) },
    { uuid: uuidOf(2) },
    { uuid: uuidOf(2), everyMember: true },
  ]
  const waits = [...questions, ...questions].map((one) => flow.beginWait(one, machine.now))
  say(2, 0)
  const ended = waits.map(() => waits.indexOf(flow.endNextWait(machine.now)))
  t.strictSame(ended, [1, 2, 4, 5, -1, -1])
})
