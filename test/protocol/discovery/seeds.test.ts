/** When a seed is dialled, and when it is not. */

import fc from 'fast-check'
import t from 'tap'
import { type SeedEffect, type SeedOutcome, Seeds } from '../../../protocol/discovery/seeds.ts'
import type { ExitCause } from '../../../protocol/peers/peer/peer-record.ts'
import { endpointOf, uuidOf } from '../../support/harmony.ts'
import { holds } from '../../support/holds.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { expect } from '../../support/witness.ts'

const NAME = 'tcp://kitchen.example:49152'
const OWN = '3f9a0b6c4dd71e2895c0ab7712e46f08'

class Garden {
  now = 0
  readonly seeds = new Seeds(OWN)

  start(...endpoints: readonly string[]): string[] {
    this.seeds.start(
      endpoints.map((endpoint) => ({ endpoint, remembered: false })),
      this.now,
    )
    return this.lines()
  }

  lines(): string[] {
    const lines: string[] = []
    const line = (effect: SeedEffect) =>
      effect.type === 'dial' ? `dial ${effect.endpoint}` : `resolve ${effect.host}`
    for (let effect = this.seeds.pollEffect(); effect; effect = this.seeds.pollEffect()) {
      lines.push(line(effect))
    }
    return lines
  }

  /**
   * Advances time to the next timer.
   * @returns the milliseconds that passed.
   */
  next(): number {
    const before = this.now
    this.now = this.seeds.pollTimeout()
    this.seeds.handleTimeout(this.now)
    return this.now - before
  }

  outcome(endpoint: string, told: Partial<SeedOutcome> & { readonly present?: boolean }): string[] {
    const nothing = { uuid: undefined, greeted: false, reason: 'refused', present: false }
    this.seeds.handleOutcome({ endpoint, ...nothing, ...told }, this.now)
    return this.lines()
  }

  resolved(...addresses: readonly string[]): string[] {
    const reason = addresses.length === 0 ? 'no such name' : ''
    this.seeds.handleResolved('kitchen.example', { addresses, reason }, this.now)
    return this.lines()
  }

  exit(cause: ExitCause): void {
    this.seeds.handleExit(uuidOf(1), cause, this.now)
  }

  get state(): string | undefined {
    return this.seeds.diagnostics(this.now)[0]?.state
  }
}

t.test('a seed is tried until it answers (harmony.md 8.5, seeds.md 2.1)', async (t) => {
  const garden = new Garden()
  t.same(garden.start(endpointOf(1)), [`dial ${endpointOf(1)}`])
  t.equal(garden.seeds.pollTimeout(), Number.POSITIVE_INFINITY, 'one dial at a time')

  const waits: number[] = []
  for (let attempt = 1; attempt <= 20; attempt++) {
    t.same(garden.outcome(endpointOf(1), {}), [])
    waits.push(garden.next())
    t.same(garden.lines(), [`dial ${endpointOf(1)}`])
  }

  for (const [index, wait] of waits.entries()) {
    const longest = Math.min(4_000, 250 * 2 ** (index + 1))
    t.ok(wait >= longest / 2 && wait <= longest, `${wait} of ${longest} ms`)
  }
  t.ok(new Set(waits.slice(-8)).size > 3, 'each wait has a length of its own')

  t.match(
    garden.seeds.diagnostics(garden.now),
    wholeList([
      {
        endpoint: endpointOf(1),
        state: 'dialling',
        uuid: null,
        attemptCount: 21,
        lastReason: 'refused',
      },
    ]),
  )
})

t.test('the time of a dial without an answer counts as pause (seeds.md 2.1)', async (t) => {
  const garden = new Garden()
  garden.start(endpointOf(1))
  for (let attempt = 0; attempt < 10; attempt++) {
    garden.now += 15_000
    garden.outcome(endpointOf(1), {})
    const waitMs = garden.next()
    t.ok(waitMs >= 125 && waitMs <= 250, `${waitMs} ms`)
  }
})

/** Twenty seeds, of which the first has a peer. The others have refused all dials for a while. */
function withDeadSeeds(): { readonly garden: Garden; fail(ms: number): string[] } {
  const garden = new Garden()
  const [, ...dials] = garden.start(
    ...Array.from({ length: 20 }, (_, index) => endpointOf(index + 1)),
  )
  garden.outcome(endpointOf(1), { uuid: uuidOf(1), present: true })
  const refuse = (lines: readonly string[]) => {
    for (const line of lines) garden.outcome(line.replace('dial ', ''), {})
    return lines
  }
  const fail = (ms: number) => {
    const lines: string[] = []
    for (const end = garden.now + ms; garden.seeds.pollTimeout() <= end; ) {
      garden.next()
      lines.push(...refuse(garden.lines()))
    }
    return lines
  }
  refuse(dials)
  fail(100_000)
  return { garden, fail }
}

t.test(
  'many dead seeds get about one dial a second, and delay no lost one (seeds.md 2.2)',
  async (t) => {
    const { garden, fail } = withDeadSeeds()
    const { length } = fail(100_000)
    t.ok(length >= 90 && length <= 200, `${length} dials`)
    garden.exit('expired')
    t.ok(fail(100_000).filter((line) => line === `dial ${endpointOf(1)}`).length >= 25)
  },
)

t.test('a seed that returns makes the others due, once in 4 s (seeds.md 2.3)', async (t) => {
  const { garden, fail } = withDeadSeeds()
  const comeBack = () => {
    garden.exit('expired')
    fail(250)
    garden.seeds.handleEnter(uuidOf(1), garden.now)
    return fail(250).length
  }
  t.equal(comeBack(), 19)
  t.equal(comeBack(), 0)
})

t.test('a seed is not dialled while its peer is here (harmony.md 8.5, seeds.md 2.4)', async (t) => {
  const garden = new Garden()
  garden.start(endpointOf(1))
  garden.outcome(endpointOf(1), { uuid: uuidOf(1) })
  t.equal(garden.state, 'found')
  garden.seeds.handleEnter(uuidOf(2))
  t.equal(garden.state, 'found')
  garden.seeds.handleEnter(uuidOf(1))
  t.match(
    garden.seeds.diagnostics(0),
    wholeList([{ state: 'entered', uuid: uuidOf(1), nextInMs: null }]),
  )
  t.equal(garden.seeds.pollTimeout(), Number.POSITIVE_INFINITY)
  garden.seeds.handleExit(uuidOf(2), 'link', 0)
  t.equal(garden.state, 'entered')
  garden.exit('expired')
  t.ok(garden.seeds.pollTimeout() <= 250)
  garden.next()
  garden.seeds.handleEnter(uuidOf(1))
  t.equal(garden.state, 'dialling', 'what comes of the dial is still to be told')
  garden.outcome(endpointOf(1), { uuid: uuidOf(1), present: true })
  t.equal(garden.state, 'entered')
  garden.exit('goodbye')
  t.ok(garden.seeds.pollTimeout() >= garden.now + 2_000, 'the longest pause after a goodbye')
  garden.seeds.handleEnter(uuidOf(1))
  t.equal(garden.state, 'entered', 'however it came')
})

t.test('a seed that was found and does not enter is tried again (harmony.md 8.5)', async (t) => {
  const garden = new Garden()
  garden.start(endpointOf(1))
  garden.outcome(endpointOf(1), { uuid: uuidOf(1) })
  t.equal(garden.next(), 10_000)
  t.match(
    garden.seeds.diagnostics(garden.now),
    wholeList([{ state: 'waiting', lastReason: 'it answered but did not enter' }]),
  )
})

t.test('a seed that is this node waits for five minutes (harmony.md 8.5)', async (t) => {
  const garden = new Garden()
  garden.start(endpointOf(1))
  garden.outcome(endpointOf(1), { uuid: OWN })
  t.match(garden.seeds.diagnostics(0)[0], { state: 'self', lastReason: /itself/, uuid: null })
  t.equal(garden.next(), 300_000)
  t.same(garden.lines(), [`dial ${endpointOf(1)}`])
})

t.test('a seed that ignores HELLO rests longer and longer (seeds.md 2.6)', async (t) => {
  const garden = new Garden()
  garden.start(endpointOf(1))
  const rests = Array.from({ length: 7 }, () => {
    garden.outcome(endpointOf(1), { greeted: true })
    return 10 * Math.floor(garden.next() / 10_000)
  })
  t.same(rests, [10, 20, 40, 80, 160, 300, 300])
})

t.test('the seed of a peer that has moved is dialled again (seeds.md 2.5)', async (t) => {
  const garden = new Garden()
  garden.start(endpointOf(1))
  garden.outcome(endpointOf(1), { uuid: uuidOf(1), present: true })
  garden.seeds.handleMove(uuidOf(2), 0)
  t.equal(garden.state, 'entered')
  garden.seeds.handleMove(uuidOf(1), 0)
  garden.next()
  t.same(garden.lines(), [`dial ${endpointOf(1)}`])
})

t.test('each address of a name is a seed (harmony.md 8.6)', async (t) => {
  const garden = new Garden()
  t.same(garden.start(NAME), ['resolve kitchen.example'])
  t.match(
    garden.seeds.diagnostics(0),
    wholeList([{ state: 'resolving', nextInMs: null, addresses: { length: 0 } }]),
  )

  t.same(
    garden.resolved('10.0.0.1', '10.0.0.2', '10.0.0.3', '10.0.0.1'),
    [1, 2, 3].map((index) => `dial ${endpointOf(index)}`),
  )
  garden.outcome(endpointOf(1), { uuid: OWN })
  t.equal(garden.state, 'dialling', 'our own address is passed over')

  garden.outcome(endpointOf(2), { uuid: uuidOf(2), present: true })
  garden.outcome(endpointOf(3), { uuid: uuidOf(3), present: true })
  t.match(
    garden.seeds.diagnostics(0),
    wholeList([
      {
        endpoint: NAME,
        state: 'entered',
        uuid: uuidOf(2),
        addresses: wholeList([
          { endpoint: endpointOf(1), state: 'self' },
          { endpoint: endpointOf(2), state: 'entered' },
          { endpoint: endpointOf(3), state: 'entered' },
        ]),
      },
    ]),
  )
})

t.test('a name is looked up repeatedly (harmony.md 8.6, seeds.md 3.1)', async (t) => {
  const garden = new Garden()
  garden.start(NAME)
  t.same(garden.resolved(), [])
  t.match(
    garden.seeds.diagnostics(0),
    wholeList([{ state: 'waiting', lastReason: 'no such name' }]),
  )
  t.same(garden.resolved('10.0.0.1'), [], 'an answer that nobody waits for')
  for (let count = 0; count < 10; count++) {
    t.ok(garden.next() <= 4_000)
    t.same(garden.lines(), ['resolve kitchen.example'])
    garden.resolved()
  }
  garden.next()
  garden.resolved('10.0.0.1', '10.0.0.2')
  garden.outcome(endpointOf(1), { uuid: uuidOf(1), present: true })
  garden.lines()
  t.ok(garden.seeds.pollTimeout() - garden.now <= 30_000, 'also while its nodes are there')
  garden.exit('link')
  t.ok(garden.seeds.pollTimeout() - garden.now <= 250, 'and soon after one of them was lost')
})

t.test('addresses follow the lookups of their name (harmony.md 8.6)', async (t) => {
  const garden = new Garden()
  const addresses = () => garden.seeds.diagnostics(0)[0]?.addresses?.map(({ endpoint }) => endpoint)

  /** Advances time to the next lookup, while all dials fail. */
  const nextLookup = () => {
    for (;;) {
      garden.next()
      const lines = garden.lines()
      if (lines.includes('resolve kitchen.example')) return
      for (const line of lines) garden.outcome(line.replace('dial ', ''), {})
    }
  }

  garden.start(NAME)
  garden.resolved('10.0.0.1', '10.0.0.2')
  garden.outcome(endpointOf(1), { uuid: uuidOf(1), present: true })
  garden.outcome(endpointOf(2), {})

  nextLookup()
  t.ok(garden.resolved('10.0.0.3').includes(`dial ${endpointOf(3)}`))
  t.same(addresses(), [endpointOf(3)])

  garden.outcome(endpointOf(3), {})
  garden.exit('goodbye')
  nextLookup()
  garden.resolved()
  t.same(addresses(), [endpointOf(3)], 'a lookup that fails changes nothing')

  for (let count = 0; count < 20; count++) {
    garden.next()
    const lines = garden.lines()
    t.notOk(lines.includes(`dial ${endpointOf(2)}`), 'it has left the name')
    if (lines.includes('resolve kitchen.example')) garden.resolved('10.0.0.3')
    if (lines.includes(`dial ${endpointOf(3)}`)) garden.outcome(endpointOf(3), {})
  }
})

t.test('an IPv6 seed is dialled by its canonical text (harmony.md 2.12, 8.6)', async (t) => {
  const garden = new Garden()
  t.same(garden.start('tcp://[FD00:7::0:1]:1'), ['dial tcp://[fd00:7::1]:1'])
  const named = new Garden()
  named.start(NAME)
  const [dial = ''] = named.resolved('FD00:7::0:1')
  t.match(dial, /^dial tcp:\/\/\[fd00:7::1\]:/)
})

t.test('a remembered seed that a name also has is not given up (harmony.md 8.7)', async (t) => {
  const garden = new Garden()
  const seeds = [
    { endpoint: endpointOf(1), remembered: true },
    { endpoint: NAME, remembered: false },
  ]
  garden.seeds.start(seeds, 0)
  while (garden.state !== 'given-up') {
    if (garden.lines().includes(`dial ${endpointOf(1)}`)) garden.outcome(endpointOf(1), {})
    else garden.next()
  }
  garden.resolved('10.0.0.1')
  t.equal(garden.state, 'waiting')
})

t.test('a remembered seed is dialled more and more seldom (harmony.md 8.7)', async (t) => {
  const garden = new Garden()
  garden.seeds.start([{ endpoint: endpointOf(1), remembered: true }], 0)
  for (const state of ['waiting', 'waiting', 'given-up']) {
    t.same(garden.lines(), [`dial ${endpointOf(1)}`])
    garden.outcome(endpointOf(1), {})
    t.equal(garden.state, state)
    if (state === 'waiting') garden.next()
  }
  const pausesMs = []
  while (garden.now < 3_600_000) {
    pausesMs.push(garden.seeds.pollTimeout() - garden.now)
    garden.next()
    garden.outcome(endpointOf(1), {})
  }
  t.same([...pausesMs.slice(0, 3), pausesMs.at(-1)], [4_000, 5_000, 6_250, 300_000])
})

t.test('a remembered seed is tried again after this node has moved', async (t) => {
  const garden = new Garden()
  garden.seeds.start([{ endpoint: endpointOf(1), remembered: true }], 0)
  for (let move = 0; move < 2; move++) {
    for (let attempt = 0; attempt < 3; attempt++) {
      t.same(garden.lines(), [`dial ${endpointOf(1)}`])
      garden.outcome(endpointOf(1), {})
      if (garden.state === 'waiting') garden.next()
    }
    t.equal(garden.state, 'given-up')
    garden.seeds.move(garden.now)
    t.equal(garden.state, 'waiting')
    garden.next()
  }
})

t.test('a move makes all waiting seeds due, a stop ends them', async (t) => {
  const garden = new Garden()
  garden.start(endpointOf(1), endpointOf(2))
  for (let attempt = 0; attempt < 6; attempt++) {
    garden.outcome(endpointOf(1), {})
    garden.next()
    garden.lines()
  }
  garden.outcome(endpointOf(1), {})
  garden.seeds.move(garden.now)
  t.ok(garden.seeds.pollTimeout() <= garden.now + 250)
  garden.seeds.handleTimeout(garden.now)
  t.same(garden.lines(), [], 'not before its time')
  garden.seeds.start([{ endpoint: endpointOf(3), remembered: false }], garden.now)
  garden.seeds.stop()
  t.same(garden.lines(), [])
  t.same(garden.seeds.diagnostics(0), [])
  t.equal(garden.seeds.pollTimeout(), Number.POSITIVE_INFINITY)
})

const endpoint = fc.constantFrom(NAME, endpointOf(1), endpointOf(2))
const uuid = fc.constantFrom(OWN, uuidOf(1), uuidOf(2))
const happening = fc.oneof(
  fc.record({
    do: fc.constant('outcome' as const),
    endpoint,
    uuid: fc.option(uuid, { nil: undefined }),
    greeted: fc.boolean(),
    present: fc.boolean(),
  }),
  fc.record({ do: fc.constant('resolved' as const), count: fc.nat(3) }),
  fc.record({ do: fc.constant('enter' as const), uuid }),
  fc.record({
    do: fc.constant('exit' as const),
    uuid,
    cause: fc.constantFrom<ExitCause>('goodbye', 'link', 'expired'),
  }),
  fc.record({ do: fc.constant('move' as const) }),
  fc.record({ do: fc.constant('waited' as const), ms: fc.nat(60_000) }),
)

holds(
  t,
  'each seed has at most one dial, and is tried again (harmony.md 8.5)',
  fc.array(happening, { maxLength: 60, size: 'max' }),
  (story) => {
    const garden = new Garden()
    garden.start(NAME, endpointOf(1), endpointOf(2))

    for (const it of story) {
      if (it.do === 'outcome') garden.outcome(it.endpoint, it)
      else if (it.do === 'resolved')
        garden.resolved(...['10.0.0.1', '10.0.0.2', '10.0.0.9'].slice(0, it.count))
      else if (it.do === 'enter') garden.seeds.handleEnter(it.uuid)
      else if (it.do === 'exit') garden.seeds.handleExit(it.uuid, it.cause, garden.now)
      else if (it.do === 'move') garden.seeds.move(garden.now)
      else {
        const end = garden.now + it.ms
        while (garden.seeds.pollTimeout() <= end) {
          garden.next()
          expect(garden.seeds.pollTimeout() > garden.now, 'nothing more is due')
        }
        garden.now = end
      }

      const told = garden.seeds.diagnostics(garden.now)
      for (const { state, nextInMs } of told) {
        const isBusy = state === 'dialling' || state === 'resolving' || state === 'entered'
        expect(isBusy === (nextInMs === null), `${state} in ${nextInMs} ms`)
        expect((nextInMs ?? 0) <= 330_000, 'it is tried again')
      }
      const lines = garden.lines()
      expect(new Set(lines).size === lines.length, 'one dial for each')
    }

    return true
  },
)

t.test('diagnostics say how soon an address is dialled again', async (t) => {
  const garden = new Garden()
  garden.start(endpointOf(1))
  garden.outcome(endpointOf(1), { reason: 'refused' })
  const dueAt = garden.seeds.pollTimeout()
  const nextInMs = (now) => garden.seeds.diagnostics(now)[0].nextInMs
  t.same([nextInMs(dueAt - 10), nextInMs(dueAt + 10)], [10, 0])
})
