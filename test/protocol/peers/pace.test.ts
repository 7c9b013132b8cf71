/** How many attempts a node lets begin, by the delay of their answers. */

import t from 'tap'
import { Pace } from '../../../protocol/peers/pace.ts'

/** Begins as many dials as the pace allows, and answers them together. */
class Rounds {
  now = 0
  readonly pace: Pace

  constructor({ crowdCount = 10, roundTripMs = undefined } = {}) {
    this.pace = new Pace({ roundTripCount: 2, patienceMs: 150 }, { crowdCount, roundTripMs })
  }

  /** @returns how many dials began. */
  begin(): number {
    let count = 0
    this.now = Math.max(this.now, this.pace.nextAt)
    for (; this.pace.nextAt <= this.now; count++) this.pace.handleBegin(this.now)
    return count
  }

  /** @returns the dials of each round. */
  of(...delaysMs: number[]): number[] {
    return delaysMs.map((ms) => {
      const count = this.begin()
      const beganAt = this.now
      this.now += ms
      for (let left = count; left > 0; left--) this.pace.handleAnswer(beganAt, this.now)
      return count
    })
  }
}

t.test('a delay that stays the same slows nothing down (harmony.md 7.13)', async (t) => {
  for (const ms of [2, 120, 1_500])
    t.same(new Rounds().of(ms, ms, ms, ms), [4, 5, 6, 7], `${ms} ms`)
})

t.test('a delay that grows shrinks the room, once in a round (harmony.md 7.12)', async (t) => {
  t.same(new Rounds().of(300, 300, 500, 300), [4, 5, 6, 4])
})

t.test('a short delay is harmless, however much it has grown (harmony.md 7.13)', async (t) => {
  t.same(new Rounds().of(2, 240, 240), [4, 5, 6])
})

t.test('with room for one dial, a late answer causes a pause (harmony.md 7.12)', async (t) => {
  const rounds = new Rounds({ crowdCount: 300 })
  t.same(rounds.of(100, 100, 350), [1, 1, 1])
  t.equal(rounds.pace.nextAt - rounds.now, 400)
  rounds.of(9_000)
  t.equal(rounds.pace.nextAt - rounds.now, 4_000)
})

t.test(
  'a delay that holding back does not shorten is that of the way (harmony.md 7.13)',
  async (t) => {
    t.same(new Rounds().of(10, 600, 600, 600, 600, 600), [4, 5, 3, 3, 4, 5])
  },
)

t.test('after a rest, the network may be another one (harmony.md 7.13)', async (t) => {
  const rounds = new Rounds()
  rounds.of(10, 10)
  rounds.now += 6_000
  t.same(rounds.of(600, 600), [4, 5])
})

t.test('a crowd shares the room (harmony.md 7.12)', async (t) => {
  t.same(new Rounds({ crowdCount: 100 }).of(2, 2, 2), [2, 2, 2])
})

t.test('a dead peer holds the next one back for a short time (harmony.md 7.12)', async (t) => {
  const waitMs = (surroundings) => {
    const rounds = new Rounds(surroundings)
    rounds.begin()
    return rounds.pace.nextAt
  }
  t.equal(waitMs({ roundTripMs: 1 }), 150)
  t.equal(waitMs({ roundTripMs: 100 }), 400)
  t.equal(waitMs({ crowdCount: 100 }), 800, 'while the delay of the network is unknown')
})
