// What a node does when many peers fall silent together, and in a crowd on a slow network. Rules
// 4.14 to 4.16, 5.16, 5.17 and 7.14.

import t from 'tap'
import { helloOf, line, Machine, uuidOf } from '../../support/harmony.ts'
import { Village } from '../../support/village.ts'

const ALL = Array.from({ length: 40 }, (_, index) => index + 1)

function countOf(lines: readonly string[], deed: string): number {
  return lines.filter((line) => line.split(' ')[1] === deed).length
}

/** The PINGs to quiet peers. Each call of a watcher has a PING of its own (harmony.md 10.2). */
function pacedPingsIn(lines: readonly string[]): number {
  return countOf(lines, 'zmtp-ping') - countOf(lines, 'heartbeat-list')
}

/** Forty peers, of which these have been cut off at 2 s. */
function cutOff(peers = ALL): Village {
  const village = new Village(ALL.length)
  village.until(2_000)
  for (const peer of peers) {
    village.running.delete(peer)
    village.dead.add(peer)
  }
  return village
}

t.test('a node that hears nobody pings one peer in each step (harmony.md 4.15)', async (t) => {
  const lines = cutOff().until(22_000)
  t.equal(pacedPingsIn(lines), 18)
  t.equal(countOf(lines, 'evasive'), 40, 'the application is told as ever')
})

t.test('of many silent peers, only two are dialled (harmony.md 5.17)', async (t) => {
  const village = cutOff()
  t.equal(countOf(village.until(20_000), 'dial'), 2)
  const { uuid } = village.machine.traces.findLast(({ type }) => type === 'dial')
  village.machine.continue(42, Number.parseInt(uuid.slice(-4), 16))
  t.equal(countOf(village.until(25_000), 'dial'), 1, 'an answer lets the next one go')
})

t.test('the last peers of a crowd expire as soon as the first (harmony.md 4.16)', async (t) => {
  const village = cutOff(ALL.slice(5))
  village.until(6_000)
  village.running.clear()
  for (const peer of ALL) village.dead.add(peer)
  t.equal(countOf(village.until(36_000), 'exit'), 40)
})

t.test('a few silent peers are all dialled (harmony.md 5.17)', async (t) => {
  t.equal(countOf(cutOff(ALL.slice(0, 10)).until(10_000), 'dial'), 10)
})

t.test('after an outage, nobody expires before it could be heard (harmony.md 4.16)', async (t) => {
  const village = cutOff()
  village.until(29_000)
  village.running.add(1)
  village.dead.delete(1)
  t.equal(countOf(village.until(44_000), 'exit'), 0)
  t.equal(village.until(46_000).filter((line) => /exit p(?!1 )/.test(line)).length, 39)
})

t.test(
  'while the peers behind a slow link return, none of them expires (harmony.md 4.16)',
  async (t) => {
    const village = cutOff(ALL.slice(0, 15))
    for (const peer of [1, 2, 3, 4]) {
      t.equal(countOf(village.until(10_000 + 12_000 * peer), 'exit'), 0)
      village.running.add(peer)
      village.dead.delete(peer)
      village.machine.harmony.handleActivity(-peer, village.machine.now)
    }
    t.equal(village.until(75_000).filter((line) => /exit p([5-9]|1[0-5]) /.test(line)).length, 11)
  },
)

t.test('a peer that pauses again and again keeps no dead ones (harmony.md 4.16)', async (t) => {
  const village = cutOff(ALL.slice(0, 15))
  const lines: string[] = []
  for (const at of [9_000, 20_000, 34_000]) {
    lines.push(...village.until(at))
    village.machine.discover(10)
  }
  t.equal(countOf(lines, 'exit'), 14)
})

t.test('a few long absences do not hide a later outage (harmony.md 4.16)', async (t) => {
  const village = cutOff(ALL.slice(0, 15))
  village.until(18_000)
  for (const peer of ALL.slice(1, 15)) village.machine.discover(peer)
  village.running.clear()
  for (const peer of ALL) village.dead.add(peer)
  village.until(42_000)
  village.machine.discover(40)
  t.equal(countOf(village.until(52_000), 'exit'), 0)
})

t.test('returning peers delay an exit to twice its time at most (harmony.md 4.16)', async (t) => {
  const village = cutOff()
  const lines: string[] = []
  for (const peer of [1, 2, 3, 4, 5]) {
    lines.push(...village.until(13_000 + 10_000 * peer))
    village.running.add(peer)
    village.dead.delete(peer)
    village.machine.harmony.handleActivity(-peer, village.machine.now)
  }
  t.equal(countOf(lines, 'exit'), 36)
})

t.test(
  'quiet peers are pinged at a pace, and not called evasive unasked (harmony.md 4.14)',
  async (t) => {
    const village = cutOff(ALL.slice(2))
    village.running.delete(2)
    village.until(2_500)
    village.machine.link(1, { type: 'pong', roundTripMs: 1_500 })
    const lines = village.until(8_000)
    t.equal(pacedPingsIn(lines), 4, 'two in each 3 s while answers are slow')
    t.equal(countOf(lines, 'evasive'), 2)

    lines.push(...village.until(12_000))
    t.equal(countOf(lines, 'evasive'), 38, 'quick answers of the watchers raise the pace')
    t.notMatch(lines.join(), /evasive p2\b/, 'the one that would answer is among the others')
  },
)

t.test(
  'many stalled connections are not renewed while they catch up (harmony.md 5.16)',
  async (t) => {
    const dialsWith = (roundTripMs: number) => {
      const village = new Village(ALL.length)
      for (const peer of ALL) {
        village.dead.add(peer)
        village.machine.whisper(peer, 'behind')
      }
      const lines: string[] = []
      for (let peer = 1; peer <= 6; peer++) {
        lines.push(...village.until(1_000 * peer + 500))
        village.machine.link(peer, { type: 'pong', roundTripMs })
      }
      return countOf(lines, 'dial')
    }
    t.equal(dialsWith(2_000), 0)
    t.ok(dialsWith(10) > 0)
  },
)

t.test(
  'a connection stays if it answers before its dial has its turn (harmony.md 5.17)',
  async (t) => {
    const village = new Village(10)
    const peers = ALL.slice(0, 10)
    for (const peer of peers) {
      village.dead.add(peer)
      village.machine.whisper(peer, 'behind')
    }
    const closed = countOf(village.until(5_000), 'close')
    t.equal(closed, 2)
    for (const peer of peers) village.machine.harmony.handleActivity(peer, 5_001)
    t.strictSame(village.until(5_900), [])
  },
)

t.test(
  'in a slow crowd, a HELLO is answered over its own connection (harmony.md 7.14)',
  async (t) => {
    const answerAfter = (dialMs: number) => {
      const machine = new Machine()
      const session = { continues: false, told: 0, read: 0, token: 'token' }
      for (const peer of ALL) machine.discover(peer)
      machine.at(dialMs)
      machine.up(1, uuidOf(1), { session })
      machine.up(-50, uuidOf(50), { address: '10.0.0.50', session })
      machine.harmony.handleMessage(-50, { ...helloOf(50), sequence: 1 }, machine.now)
      return machine
        .effects()
        .map(line)
        .filter((line) => /^(send|zmtp-ping) -50/.test(line))
    }
    t.strictSame(answerAfter(120), ['send -50 hello 1', 'zmtp-ping -50'])
    t.strictSame(answerAfter(20), [])
  },
)

t.test('silent peers are dialled as they were asked, the next one at an answer', async (t) => {
  const village = new Village(20)
  for (const peer of village.running) village.dead.add(peer)
  village.running.clear()
  const dialledIn = (lines) => lines.join().match(/(?<=dial \d+ tcp:..10.0.0.)\d+/g)

  const lines = village.until(6_100)
  const asked = lines.join().match(/(?<=zmtp-ping )\d+/g)
  t.strictSame(dialledIn(lines), asked.slice(0, 2))
  t.strictSame(dialledIn(village.machine.continue(22, Number(asked[1]))), [asked[2]])
})
