import t from 'tap'
import { PieceWindow } from '../../../protocol/links/piece-window.ts'

const SHOUT_BYTES = 100_000

/** A link with one queue, and a program that always has the next shout ready. */
class Link {
  window = new PieceWindow()
  now = 0
  rate = 1_250
  delayMs = 2
  /** What each message costs beyond its bytes. */
  packetMs = 0
  isOverloaded = true
  /** Each answer as `{ at, bytes, roundTripMs }`. */
  answers = []
  #flight = []
  #freeAt = 0
  #number = 0

  run(ms) {
    for (const end = this.now + ms; this.now < end; ) {
      this.#fill()
      const { number, bytes, sentAt, at } = this.#flight.shift()
      const roundTripMs = at - sentAt
      this.now = at
      this.answers.push({ at, bytes, roundTripMs })
      const answer = { number, roundTripMs, minimumMs: this.delayMs, isWaiting: this.isOverloaded }
      this.window.handleAnswer(answer, at)
    }
    return this
  }

  /** How long it takes until shouts leave whole, or in pieces. */
  msUntil(isSplitting) {
    const from = this.now
    while (this.window.isSplitting !== isSplitting && this.now < from + 200_000) this.run(1)
    return this.now - from
  }

  get lastMs() {
    return Math.max(...this.answers.slice(-50).map(({ roundTripMs }) => roundTripMs))
  }

  #fill() {
    const { window } = this
    if (!window.isSplitting && this.#flight.length === 0) this.#send(SHOUT_BYTES)
    while (window.isSplitting && window.nextBytes(this.now) > 0)
      this.#send(window.nextBytes(this.now))
    if (this.#flight.length === 0) this.#send(0)
  }

  #send(bytes) {
    this.#freeAt = Math.max(this.now, this.#freeAt) + bytes / this.rate + this.packetMs
    if (bytes > 0) this.window.handleSent(++this.#number, bytes, SHOUT_BYTES)
    const at = this.#freeAt + this.delayMs
    this.#flight.push({ number: this.#number, bytes, sentAt: this.now, at })
  }
}

t.test('shouts are split once whole ones have taken long (links.md 9.3)', async (t) => {
  const link = new Link()
  t.equal(link.window.nextBytes(0), Infinity)
  t.notOk(link.run(1_000).window.splits(SHOUT_BYTES))
  t.ok(link.run(1_500).window.splits(SHOUT_BYTES))
  t.notOk(link.window.splits(5_000), 'but no small one')
  t.strictSame([3_000, 5_000].map(PieceWindow.isLarge), [false, true])
})

t.test('the largest recent shout decides, and not the last one (links.md 9.3)', async (t) => {
  const isSplittingAfter = (sizeAt) => {
    const window = new PieceWindow()
    for (let number = 1, now = 0; now < 12_000; number++) {
      const bytes = sizeAt(now, number)
      window.handleSent(number, bytes, bytes)
      now += bytes / 500
      // At first the link is too long for any pieces.
      const minimumMs = now < 6_000 ? 2_000 : 30
      const answer = { number, roundTripMs: bytes / 500, minimumMs, isWaiting: true }
      if (bytes < SHOUT_BYTES) window.handleAnswer(answer, now)
      if (window.isSplitting) return true
    }
    return false
  }
  t.ok(isSplittingAfter((_now, number) => (number % 2 === 0 ? 20_000 : SHOUT_BYTES)))
  t.notOk(isSplittingAfter((now) => (now < 1_000 ? SHOUT_BYTES : 20_000)))
})

t.test('a fast link and a long one get whole shouts (links.md 9.3)', async (t) => {
  for (const change of [{ rate: 12_500 }, { delayMs: 200 }])
    t.notOk(Object.assign(new Link(), change).run(10_000).window.isSplitting)
})

t.test('pieces keep a short queue, and fill the link (links.md 9.4)', async (t) => {
  const link = new Link().run(10_000)
  t.ok(link.lastMs < 20, `${link.lastMs} ms`)
  const bytes = link.answers.reduce((sum, { bytes }) => sum + bytes, 0)
  t.ok(bytes > 0.97 * link.rate * link.now)
})

t.test('the window follows a delay that is not its own (links.md 9.5)', async (t) => {
  const link = new Link()
  link.isOverloaded = false
  link.run(5_000).delayMs = 15
  link.run(8_000)
  t.ok(link.window.isSplitting)
  t.ok(link.lastMs > 22 && link.lastMs < 40, `${link.lastMs} ms`)
})

t.test('pieces end if they fall behind, and are tried ever later (links.md 9.6)', async (t) => {
  const link = new Link()
  link.packetMs = 3
  const wholeMs = [1, 2, 3].map(() => {
    const ms = link.msUntil(true)
    t.ok(link.msUntil(false) < 2_000)
    return ms
  })
  t.ok(wholeMs[2] > wholeMs[1] && wholeMs[1] > wholeMs[0], `${wholeMs}`)
})

t.test('a link that has become slower is measured again at once (links.md 9.6)', async (t) => {
  const link = new Link().run(15_000)
  link.rate = 250
  t.ok(link.msUntil(false) < 1_000)
  t.ok(link.msUntil(true) < 4_000)
  t.ok(link.run(10_000).lastMs < 30)
})

t.test('a link that has become faster is measured again at once (links.md 9.6)', async (t) => {
  const link = new Link()
  link.rate = 250
  link.run(15_000).rate = 1_250
  t.ok(link.msUntil(false) < 500)
  t.ok(link.msUntil(true) < 4_000)
})

t.test('pieces end when a shout fits into their window (links.md 9.6)', async (t) => {
  const link = new Link()
  link.isOverloaded = false
  link.run(5_000).delayMs = 100
  t.ok(link.msUntil(false) < 25_000)
})

t.test('on a link that carries all, the first wait ends the pieces (links.md 9.7)', async (t) => {
  const calm = new Link()
  calm.isOverloaded = false
  calm.run(3_000).window.handleOffer(true, false, calm.now)
  t.notOk(calm.window.isSplitting)

  const { window, now } = new Link().run(3_000)
  window.handleOffer(true, true, now)
  t.ok(window.isSplitting, 'an overloaded link goes on')
  for (let count = 0; count < 10; count++) window.handleOffer(false, false, now)
  window.handleOffer(true, false, now)
  t.notOk(window.isSplitting, 'until it has calmed down')
})

t.test('a link on which shouts are replaced is overloaded (links.md 9.7)', async (t) => {
  const link = new Link()
  link.isOverloaded = false
  link.run(1_500).window.handleOffer(true, true, link.now)
  link.run(1_000).window.handleOffer(true, true, link.now)
  t.ok(link.window.isSplitting)
})
