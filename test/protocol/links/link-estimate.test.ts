// The estimate of a link, fed by a model: a bottleneck with a rate, and a delay behind it.

import t from 'tap'
import { LinkEstimate } from '../../../protocol/links/link-estimate.ts'

/** Each message is followed by a PING. Rates are bytes in a millisecond. */
class Path {
  now = 0
  position = 0
  confirmed = 0
  incomingBytes = 0
  /** The other side answers nothing before this time. */
  pausedUntil = 0
  drainCount = 0
  #freeAt = 0
  #pings = []

  constructor(rate, delayMs, lightMs = delayMs) {
    this.rate = rate
    this.delayMs = delayMs
    this.estimate = new LinkEstimate(lightMs ?? undefined, 0)
  }

  get bytes() {
    return this.position - this.confirmed
  }

  get bound() {
    return this.estimate.boundBytes()
  }

  /** How long a new message would wait. */
  get queueMs() {
    return Math.max(0, this.#freeAt - this.now)
  }

  send(bytes) {
    this.position += bytes
    this.#freeAt = Math.max(this.#freeAt, this.now) + bytes / this.rate
    const { now: at, position, bytes: aheadBytes } = this
    this.#pings.push({ at, position, aheadBytes, dueAt: this.#freeAt + this.delayMs })
  }

  /**
   * Calls `act` in each millisecond.
   * @returns the share of the time in which the link was busy.
   */
  run(ms, act = () => {}) {
    let busyMs = 0
    for (const end = this.now + ms; this.now < end; this.now++) {
      while (this.#pings[0]?.dueAt <= this.now && this.now >= this.pausedUntil) this.#answer()
      act(this)
      if (this.queueMs > 0) busyMs++
    }
    return busyMs / ms
  }

  #answer() {
    const { at, position, aheadBytes } = this.#pings.shift()
    this.confirmed = position
    const { bytes: behindBytes, incomingBytes } = this
    const round = { roundTripMs: this.now - at, position, aheadBytes, behindBytes, incomingBytes }
    if (!this.estimate.handleSample(round, this.now)) return
    this.drainCount++
    this.send(0)
  }
}

const stream = (bytes, everyMs) => (path) => path.now % everyMs === 0 && path.send(bytes)
const loop = (path) => {
  while (path.bytes <= path.bound) path.send(10_000)
}
const fresh = (path) => {
  while (path.bytes <= path.estimate.windowBytes(100)) path.send(5_000)
}

function near(t, value, wanted, message) {
  t.ok(Math.abs(value - wanted) <= wanted / 4, `${message}: ${Math.round(value)}`)
}

for (const [rate, delayMs] of [
  [250, 2],
  [1_250, 2],
  [625, 200],
]) {
  t.test(
    `a loop fills a link of ${rate} kB/s and ${delayMs} ms with 500 ms of queue (links.md 2.1, 4.1)`,
    async (t) => {
      const path = new Path(rate, delayMs)
      path.run(10_000, loop)
      t.ok(path.run(60_000, loop) > 0.97, 'the link is full')
      near(t, path.bound / rate - delayMs, 500, 'the bound')
      near(t, path.estimate.queueMs(rate * 7_000), 7_000 - delayMs, 'the time of a longer queue')
    },
  )
}

t.test('the window follows a link whose speed changes (links.md 2.2, 2.3, 2.5)', async (t) => {
  const path = new Path(250, 2)
  for (const rate of [250, 5_000, 100]) {
    path.rate = rate
    path.run(15_000, fresh)
    near(t, path.estimate.windowBytes(100), rate * 102, `the window at ${rate} kB/s`)
  }
})

t.test('a pause does not change the rate (links.md 2.3)', async (t) => {
  const path = new Path(1_250, 2)
  path.run(12_000, loop)
  const before = path.bound
  const bounds = []
  path.pausedUntil = path.now + 3_000
  path.run(6_000, () => {
    loop(path)
    bounds.push(path.bound)
  })
  near(t, Math.min(...bounds), before, 'the lowest bound')
  near(t, Math.max(...bounds), before, 'the highest bound')
})

t.test('a link that is no longer filled is forgotten to be slow (links.md 2.4)', async (t) => {
  const path = new Path(100, 2)
  path.run(30_000, loop)
  path.run(11_000, stream(200, 100))
  near(t, path.bound, 650_000, 'the bound')
})

t.test('links share the assumed rate, also after a quiet time (links.md 2.4, 4.2)', async (t) => {
  const path = new Path(100, 0)
  const bounds = () =>
    [1, 4, 100].map((count) => Math.round(path.estimate.boundBytes(count) / 1024))
  t.strictSame(bounds(), [640, 160, 32])

  path.run(30_000, loop)
  t.strictSame(new Set(bounds()).size, 1, 'a measured rate is not shared')
  path.run(11_000, stream(200, 100))
  t.strictSame(bounds().slice(0, 2), [643, 161])
})

t.test('samples raise a shared rate (links.md 2.2, 4.2)', async (t) => {
  const path = new Path(5_000, 1)
  path.run(2_000, () => {
    while (path.bytes <= path.estimate.boundBytes(20)) path.send(10_000)
  })
  near(t, path.estimate.boundBytes(20), 2_500_000, 'the bound')
})

t.test(
  'the first sample of a full link prevents a second first burst (links.md 4.2)',
  async (t) => {
    const path = new Path(100, 2)
    path.send(300_000)
    path.run(3_100)
    path.run(1_000, stream(100, 250))
    near(t, path.bound, 50_000, 'the bound')
    near(t, path.estimate.windowBytes(100), 131_072, 'the window of keep-latest')
  },
)

t.test('bytes that an earlier connection has delivered are no sample (links.md 2.1)', async (t) => {
  const estimate = new LinkEstimate(2, 0)
  const before = estimate.boundBytes()
  const round = { roundTripMs: 4, position: 5e6, aheadBytes: 5e6, behindBytes: 0, incomingBytes: 0 }
  estimate.handleSample({ ...round, isResumed: true }, 8_000)
  t.equal(estimate.boundBytes(), before)
})

t.test('a loop keeps the link busy through repeated pauses (links.md 4.3)', async (t) => {
  const path = new Path(1_250, 2)
  const pausingLoop = () => {
    if (path.now % 3_000 === 0) path.pausedUntil = path.now + 1_500
    loop(path)
  }
  path.run(20_000, loop)
  path.run(10_000, pausingLoop)
  t.ok(path.run(30_000, pausingLoop) > 0.95)

  path.run(15_000, loop)
  near(t, path.bound / 1_250, 500, 'the bound after the pauses')
})

t.test(
  'a round trip that was measured too long is found out (links.md 3.1, 3.3, 3.4)',
  async (t) => {
    const path = new Path(1_250, 300)
    path.run(1_000, fresh)
    path.delayMs = 2
    path.run(20_000, fresh)
    near(t, path.queueMs, 100, 'the queue')
  },
)

t.test('a link whose round trip grows is filled again (links.md 3.2, 3.3)', async (t) => {
  const path = new Path(625, 2)
  path.run(10_000, loop)
  path.delayMs = 900
  path.run(30_000, loop)
  near(t, path.estimate.roundTripMs, 900, 'the round trip')
  t.ok(path.run(30_000, loop) > 0.9, 'the link is full')
})

t.test('a link that is full from its first byte on is drained once (links.md 3.3)', async (t) => {
  const path = new Path(250, 20, null)
  path.run(10_000, fresh)
  t.equal(path.estimate.roundTripMs, 20)
})

t.test('one long light round does not raise the round trip (links.md 3.2)', async (t) => {
  const path = new Path(1_250, 2)
  path.pausedUntil = 3_000
  path.send(100)
  path.run(3_001)
  t.equal(path.estimate.roundTripMs, 2)
})

t.test('a drain that a sender ignores is given up (links.md 3.4)', async (t) => {
  const path = new Path(250, 2)
  path.run(12_000, stream(30_000, 100))
  t.equal(path.bound, 4_096)
  path.run(3_000, stream(30_000, 100))
  t.equal(path.drainCount, 0)
  near(t, path.bound, 125_000, 'the bound')
})

t.test('a drain does not stop a sender that stays below the bound (links.md 3.5)', async (t) => {
  const path = new Path(250, 2, null)
  let skippedCount = 0
  path.run(30_000, () => {
    if (path.now % 20 !== 0) return
    if (path.bytes > path.bound) skippedCount++
    else path.send(path.now % 2_000 === 0 ? 60_000 : 2_000)
  })
  t.equal(skippedCount, 0)
})

t.test('a loop with a share of the assumed rate drains its link (links.md 3.5)', async (t) => {
  const path = new Path(250, 200, null)
  path.run(5_000, () => {
    while (path.bytes <= path.estimate.boundBytes(3)) path.send(10_000)
  })
  t.equal(path.estimate.roundTripMs, 200)
})

t.test('a sender may send nearly as much as the peer sends back (links.md 4.1)', async (t) => {
  const path = new Path(250, 2)
  path.run(20_000, loop)
  path.incomingBytes = 1_000_000
  path.run(1_000, loop)
  t.equal(path.bound, 900_000)
})
