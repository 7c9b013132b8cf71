/** The reports of programs that are behind, and circles of them. */

import t from 'tap'
import { fromHex, toHex } from '../../../../protocol/base/bytes.ts'
import { BEHIND_GROUP, WAITING_GROUP } from '../../../../protocol/channels/channels.ts'
import { content, Machine, uuidOf } from '../../../support/harmony.ts'

const ALL = { uuid: undefined, group: undefined }

/** A node with the Lyre peers 1 and 2, which are in G, and the foreign peer 3. */
function begin() {
  const machine = new Machine()
  for (const peer of [1, 2]) machine.enterLyre(peer, { groups: ['G'] })
  machine.enter(3)
  const { slowPrograms } = machine.harmony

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
  return { machine, slowPrograms, tell, report, sent }
}

t.test('a node that is behind tells each Lyre sender once (links.md 8.1)', async (t) => {
  const { machine, slowPrograms, sent } = begin()
  for (const peer of [1, 1, 3]) slowPrograms.reportBehind(uuidOf(peer), machine.now)
  t.strictSame(sent(), ['1 behind 01', '1 ping'])
  slowPrograms.reportCaughtUp(machine.now)
  t.strictSame(sent(), ['1 behind 00'])
})

t.test('a node that is behind honours reports too (links.md 8.2)', async (t) => {
  const { machine, slowPrograms, report } = begin()
  slowPrograms.reportBehind(uuidOf(1), machine.now)
  report(1)
  t.ok(machine.harmony.congested(uuidOf(1), undefined))
})

t.test('a held message is excused if its sender has left (links.md 8.3)', async (t) => {
  const { machine, slowPrograms } = begin()
  machine.say(-1, { type: 'goodbye' })
  t.ok(slowPrograms.isExcused(uuidOf(1), 0))
})

t.test('a message is excused until its sender knows better (links.md 8.3 and 8.4)', async (t) => {
  const { machine, slowPrograms, tell } = begin()
  const isNextExcused = (peer, excusedBytes = 0) => {
    machine.say(-peer, { type: 'whisper', content: content('photo') })
    return slowPrograms.isExcused(uuidOf(peer), excusedBytes)
  }
  t.strictSame([isNextExcused(1), isNextExcused(3)], [true, false], 'a foreign one never is')

  slowPrograms.reportBehind(uuidOf(1), machine.now)
  machine.settle()
  t.strictSame([isNextExcused(1), isNextExcused(1)], [true, true])
  machine.say(-1, { type: 'ping-ok' })
  t.strictSame([isNextExcused(1), isNextExcused(1)], [true, false])

  tell(1, WAITING_GROUP)
  t.strictSame([isNextExcused(1), isNextExcused(1, 2 ** 26)], [true, false])
  t.ok(isNextExcused(2, 2 ** 26), 'each sender adds to the room')
})

t.test('a wait is announced once, and not to Lyre 0.12 (links.md 8.4)', async (t) => {
  const { machine, slowPrograms, tell, report, sent } = begin()
  report(1)
  tell(2, BEHIND_GROUP, Uint8Array.of(1))
  for (const group of ['OTHER', 'G', 'G']) slowPrograms.announceWait({ ...ALL, group }, machine.now)
  t.strictSame(sent(), ['1 waiting'])
})

t.test(
  'a report names whom the program waits for, and whom they name (links.md 8.5)',
  async (t) => {
    const { machine, slowPrograms, report, sent } = begin()
    slowPrograms.reportBehind(uuidOf(1), machine.now)
    report(2, 7)
    slowPrograms.reportAwaited([ALL], undefined, machine.now)
    slowPrograms.reportAwaited([ALL], undefined, machine.now)
    t.strictSame(sent(), [`1 behind 01 ${uuidOf(2)}${uuidOf(7)}`])
    t.notOk(slowPrograms.isInCircle(ALL))

    slowPrograms.reportAwaited([ALL], [], machine.now)
    t.strictSame(sent(), ['1 behind 01'])
  },
)

t.test('a peer is still named if it holds up a wait that may pass (links.md 8.5)', async (t) => {
  const { machine, slowPrograms, report, sent } = begin()
  slowPrograms.reportBehind(uuidOf(1), machine.now)
  report(1, 0)
  report(2)
  slowPrograms.reportAwaited([ALL], [ALL], machine.now)
  t.strictSame(sent(), [`1 behind 01 ${uuidOf(2)}`])
})

t.test('a wait passes only the peers of a circle, until it ends (links.md 8.6)', async (t) => {
  const { machine, slowPrograms, report } = begin()
  const isHeldBy = (peer) =>
    slowPrograms.pastCircle(() => machine.harmony.congested(uuidOf(peer), undefined))
  report(1, 0)
  report(2)
  slowPrograms.reportAwaited([ALL], undefined, machine.now)
  report(1)
  t.ok(slowPrograms.isInCircle({ ...ALL, uuid: uuidOf(1) }))
  t.strictSame([isHeldBy(1), isHeldBy(2)], [false, true])

  slowPrograms.reportCaughtUp(machine.now)
  t.ok(isHeldBy(1))
})
