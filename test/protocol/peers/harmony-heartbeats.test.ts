// Signs of life in a crowd without beacons. Rules 10.1 to 10.4.

import t from 'tap'
import { idOf } from '../../../protocol/peers/liveness/indirect-heartbeat-lists.ts'
import { uuidOf } from '../../support/harmony.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { Village } from '../../support/village.ts'

const ALL = Array.from({ length: 20 }, (_, index) => index + 1)

function rollOf(peers: readonly number[], freshMs = 3_000) {
  const ids = peers.map((peer) => idOf(uuidOf(peer)))
  return {
    type: 'heartbeat-list',
    freshMs,
    digest: ids.reduce((sum, id) => sum + id, 0),
    ids,
  } as const
}

/** Twenty peers without beacons, whose rolls list all of them. */
function withoutBeacons(): Village {
  const village = new Village(ALL.length)
  village.running.clear()
  village.roll = () => rollOf(ALL)
  village.until(10_000)
  return village
}

const calledIn = (lines: readonly string[]) =>
  lines.filter((line) => line.includes('heartbeat-list')).map((line) => Number(line.split(' ')[2]))

t.test(
  'a roll lists those that have called within 3 s (harmony.md 10.1, zmtp.md 9.3)',
  async (t) => {
    const village = new Village(3)
    const { machine } = village
    const call = (peer: number, digest = 0) => {
      machine.harmony.handleHeartbeatList(
        -peer,
        { type: 'heartbeat-list-request', digest },
        machine.now,
      )
      return machine.effects().find(({ type }) => type === 'heartbeat-list')?.command
    }
    t.strictSame(call(1), rollOf([1]))
    village.until(2_000)
    t.strictSame(call(2), rollOf([1, 2]))
    t.strictSame(call(2, rollOf([1, 2]).digest), { ...rollOf([1, 2]), ids: [] })
    village.until(4_000)
    t.strictSame(call(3), rollOf([2, 3]))
    t.equal(call(4), undefined, 'a stranger gets none')
  },
)

t.test('without beacons, the two first peers are called in turn (harmony.md 10.2)', async (t) => {
  t.strictSame(calledIn(withoutBeacons().until(14_000)), [2, 1, 2, 1])
})

t.test('nobody is called among beacons or few peers (harmony.md 10.2, zmtp.md 9.1)', async (t) => {
  t.strictSame(calledIn(new Village(20).until(10_000)), [])
  const few = new Village(12)
  few.running.clear()
  t.strictSame(calledIn(few.until(10_000)), [])
})

t.test('a watcher that does not answer is passed over (harmony.md 10.2)', async (t) => {
  const village = withoutBeacons()
  village.dead.add(1)
  village.roll = (watcher) => (watcher === 1 ? undefined : rollOf(ALL.slice(1)))
  const lines = village.until(20_000)
  t.strictSame(new Set(calledIn(lines).slice(-4)), new Set([2, 3]))
  t.strictSame(
    lines.filter((line) => /evasive (?!p1$)/.test(line)),
    [],
  )
})

t.test('listed peers are only pinged in turn, and stay (harmony.md 10.3)', async (t) => {
  const lines = withoutBeacons().until(110_000)
  t.strictSame(
    lines.filter((line) => !/heartbeat-list|zmtp-ping/.test(line)),
    [],
  )
  t.ok(lines.filter((line) => line.includes('zmtp-ping')).length <= 200)
})

t.test('a roll counts neither unasked nor with a longer time (harmony.md 10.3)', async (t) => {
  for (const isUnasked of [true, false]) {
    const village = withoutBeacons()
    village.roll = () => (isUnasked ? undefined : rollOf(ALL, 60_000))
    village.dead.add(20)
    const lines: string[] = []
    for (let at = 11_000; at <= 17_000; at += 1_000) {
      if (isUnasked)
        village.machine.harmony.handleHeartbeatList(9, rollOf(ALL), village.machine.now)
      lines.push(...village.until(at))
    }
    t.match(lines.join(), 'evasive p20')
  }
})

t.test('a peer that is left off the rolls is asked itself (harmony.md 10.4)', async (t) => {
  const village = withoutBeacons()
  village.roll = () => rollOf(ALL.slice(0, 18))
  village.dead.add(20)
  const events = village.until(60_000).filter((line) => / p\d/.test(line))
  t.match(events, wholeList([/evasive p20/, /silent p20/, /exit p20 expired/]))
  t.equal(events.length, 3, 'the one that answers stays')
})

t.test('the silence of a peer counts from the last roll that lists it', async (t) => {
  const village = withoutBeacons()
  village.dead.add(5)
  village.machine.whisper(5, 'hello')
  t.notMatch(village.until(11_000).join(), 'evasive p5')
})
