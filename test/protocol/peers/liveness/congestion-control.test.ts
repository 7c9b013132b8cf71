/** How many attempts a node lets begin, by the delay of their answers. */

import t from 'tap'
import { CongestionControl } from '../../../../protocol/peers/liveness/congestion-control.ts'
import { RoundTripTimes } from '../../../../protocol/peers/liveness/round-trip-times.ts'

/** Begins as many dials as the pace allows, and answers them together. */
class Rounds {
  now = 0
  readonly congestionControl: CongestionControl

  constructor({ crowdCount = 10, roundTripMs = 0, kind = 'usual' } = {}) {
    const roundTrips = new RoundTripTimes()
    roundTrips.add(roundTripMs, 0)
    this.congestionControl = new CongestionControl(
      { kind, roundTripCount: 2, timeoutMs: 150 },
      { crowdCount, roundTrips },
    )
  }

  /** @returns how many dials began. */
  begin(): number {
    let count = 0
    this.now = Math.max(this.now, this.congestionControl.nextAt)
    for (; this.congestionControl.nextAt <= this.now; count++)
      this.congestionControl.handleBegin(this.now)
    return count
  }

  /** @returns the dials of each round. */
  of(...delaysMs: number[]): number[] {
    return delaysMs.map((ms) => {
      const count = this.begin()
      const beganAt = this.now
      this.now += ms
      for (let left = count; left > 0; left--)
        this.congestionControl.handleAnswer(beganAt, this.now)
      return count
    })
  }
}

t.test('a delay that stays the same slows nothing down (harmony.md 7.13)', async (t) => {
  for (const ms of [130, 1_500])
    t.strictSame(new Rounds().of(ms, ms, ms, ms), [2, 3, 4, 5], `${ms} ms`)
})

t.test('quick answers need no more room (harmony.md 7.12)', async (t) => {
  t.strictSame(new Rounds().of(2, 60, 60), [2, 2, 2])
})

t.test('the room does not grow while an older dial waits (harmony.md 7.12)', async (t) => {
  const { congestionControl } = new Rounds({ roundTripMs: 200 })
  congestionControl.handleBegin(0)
  congestionControl.handleBegin(1)
  congestionControl.handleAnswer(1, 101)
  congestionControl.handleBegin(101)
  t.equal(congestionControl.nextAt, 800)
  congestionControl.handleAnswer(0, 120)
  for (const _ of [1, 2]) congestionControl.handleBegin(120)
  t.ok(congestionControl.nextAt <= 120, 'both answers count now')
})

t.test('a delay that grows shrinks the room, once in a round (harmony.md 7.12)', async (t) => {
  t.strictSame(new Rounds().of(300, 300, 300, 500, 300), [2, 3, 4, 5, 3])
})

t.test('a short delay is harmless, however much it has grown (harmony.md 7.13)', async (t) => {
  t.strictSame(new Rounds().of(100, 240, 240), [2, 3, 4])
})

t.test('with room for one dial, late answers cause a pause (harmony.md 7.12)', async (t) => {
  const rounds = new Rounds({ crowdCount: 300 })
  const pauseAfter = (ms: number) => {
    rounds.of(ms)
    return Math.max(0, rounds.congestionControl.nextAt - rounds.now)
  }
  t.strictSame([100, 100, 1_100, 350, 9_000].map(pauseAfter), [0, 0, 0, 400, 3_400])
})

t.test(
  'answers that are more than a second late leave room for one (harmony.md 7.12)',
  async (t) => {
    t.strictSame(new Rounds().of(200, 200, 200, 200, 1_500, 200), [2, 3, 4, 5, 6, 1])
  },
)

t.test(
  'a delay that holding back does not shorten is that of the way (harmony.md 7.13)',
  async (t) => {
    const rooms = new Rounds().of(200, 200, ...Array(8).fill(500))
    t.strictSame(rooms, [2, 3, 4, 2, 1, 2, 3, 4, 5, 6])
  },
)

t.test('after a loss, a long delay is that of a full queue (harmony.md 7.13)', async (t) => {
  t.strictSame(new Rounds().of(700, 700, 700, 1_700, 700, 700).slice(-2), [1, 1])
})

t.test('a round trip of more than a second is always late (harmony.md 7.13)', async (t) => {
  t.strictSame(new Rounds().of(3_000, 3_000, 3_000), [2, 1, 1])
})

t.test('after a rest, the network may be another one (harmony.md 7.13)', async (t) => {
  const rounds = new Rounds()
  rounds.of(10, 10)
  rounds.now += 6_000
  t.strictSame(rounds.of(600, 600), [2, 3])
})

t.test('a crowd shares the room (harmony.md 7.12)', async (t) => {
  t.strictSame(new Rounds({ crowdCount: 100 }).of(200, 200, 200), [2, 2, 2])
})

t.test('a dead peer holds the next one back for a short time (harmony.md 7.12)', async (t) => {
  const waitMs = (surroundings) => {
    const rounds = new Rounds(surroundings)
    rounds.begin()
    return rounds.congestionControl.nextAt
  }
  t.equal(waitMs({ roundTripMs: 1 }), 150)
  t.equal(waitMs({ roundTripMs: 100 }), 400)
  t.equal(waitMs({ kind: 'first' }), 150)
  t.equal(waitMs({ kind: 'first', crowdCount: 50 }), 500, 'in a crowd, it may wait in a queue')
})

t.test(
  'after an answer, strangers that do not answer count as dead (harmony.md 7.12)',
  async (t) => {
    const rounds = new Rounds({ kind: 'first', crowdCount: 100 })
    rounds.of(5)
    t.equal(rounds.begin(), 2)
    t.equal(rounds.congestionControl.nextAt, 155)
  },
)

t.test(
  'after a timeout, strangers that do not answer count as dead (harmony.md 7.12)',
  async (t) => {
    const rounds = new Rounds({ kind: 'first', crowdCount: 100 })
    rounds.begin()
    rounds.now = 3_000
    rounds.congestionControl.handleEnd(0, 3_000)
    t.equal(rounds.begin(), 2)
    t.equal(rounds.congestionControl.nextAt, 3_150)
  },
)

t.test('the longest round trip counts for 5 s (harmony.md 7.12)', async (t) => {
  const roundTrips = new RoundTripTimes()
  const after = ([ms, at]: number[]) => {
    roundTrips.add(ms, at)
    return roundTrips.longestMs
  }
  t.strictSame(
    [
      [900, 0],
      [1, 5_000],
      [1, 5_001],
      [20_000, 6_000],
    ].map(after),
    [900, 900, 1, 4_000],
  )
})
