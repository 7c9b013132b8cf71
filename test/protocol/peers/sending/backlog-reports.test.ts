/** The reports of programs that are behind, and circles of them. */

import t from 'tap'
import { fromHex, toHex } from '../../../../protocol/base/bytes.ts'
import { BEHIND_GROUP, WAITING_GROUP } from '../../../../protocol/channels/channels.ts'
import { content, Machine, uuidOf } from '../../../support/harmony.ts'

const READER = { isConcurrent: false }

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
  /** The reader stands still for a second. */
  const stand = () => {
    machine.now += 1_000
    machine.harmony.handleTimeout(machine.now)
  }
  return { machine, flow, stand, tell, report, sent }
}

t.test('a node that is behind tells each Lyre sender once (links.md 8.1)', async (t) => {
  const { machine, flow, sent } = begin()
  for (const peer of [1, 1, 3]) flow.handleBehind(READER, uuidOf(peer), machine.now)
  t.strictSame(sent(), ['1 behind 01', '1 ping'])
  flow.handleCaughtUp(READER, machine.now)
  t.strictSame(sent(), ['1 behind 00'])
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

t.test('a wait is announced once, and not to Lyre 0.12 (links.md 8.4)', async (t) => {
  const { machine, flow, tell, report, sent } = begin()
  report(1)
  tell(2, BEHIND_GROUP, Uint8Array.of(1))
  for (const group of ['OTHER', 'G', 'G']) flow.beginWait({ group }, machine.now)
  t.strictSame(sent(), ['1 waiting'])
})

t.test('a report names whom the program awaits, and whom they name (links.md 8.5)', async (t) => {
  const { machine, flow, stand, report, sent } = begin()
  flow.handleBehind(READER, uuidOf(1), machine.now)
  report(2, 7)
  const wait = flow.beginWait({}, machine.now)
  machine.lines()
  stand()
  stand()
  t.strictSame(sent(), [`1 behind 01 ${uuidOf(2)}${uuidOf(7)}`])
  t.notOk(flow.tryWait(wait, machine.now))

  flow.handleProgress(READER, machine.now)
  t.strictSame(sent(), ['1 behind 01'])
})

t.test(
  'a wait passes only the peers of a circle, and names the others (links.md 8.6)',
  async (t) => {
    const { machine, flow, stand, report, sent } = begin()
    flow.handleBehind(READER, uuidOf(1), machine.now)
    report(1, 0)
    report(2)
    const wait = flow.beginWait({}, machine.now)
    stand()
    machine.lines()
    stand()
    t.strictSame([flow.tryWait(wait, machine.now), sent()], [false, [`1 behind 01 ${uuidOf(2)}`]])

    report(1)
    machine.say(-2, { type: 'shout', group: BEHIND_GROUP, content: [Uint8Array.of(0)] })
    t.ok(flow.tryWait(wait, machine.now), 'the circle outlasts the report that has shown it')
    flow.handleCaughtUp(READER, machine.now)
    t.notOk(flow.tryWait(wait, machine.now), 'but not the backlog')
  },
)
