/** The values of an owner, and what a reader believes of them. */

import fc from 'fast-check'
import t from 'tap'
import { WireError } from '../../../protocol/base/errors.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { OwnValues } from '../../../protocol/values/own-values.ts'
import { PeerValues, type ValueChange } from '../../../protocol/values/peer-values.ts'
import {
  groupOfSubscription,
  mayBeWanted,
  PeerSubscriptions,
  READER_GROUP,
  subscriptionOfGroup,
} from '../../../protocol/values/subscriptions.ts'
import { encodeValue, encodeValues } from '../../../protocol/values/values.ts'
import { uuidOf } from '../../support/harmony.ts'
import { holds } from '../../support/holds.ts'
import { wholeList } from '../../support/list-patterns.ts'

const READER = uuidOf(2)

function peerOf(index: number, id?: string): Peer {
  const headers = id === undefined ? {} : { 'X-LYRE-ID': id }
  return {
    uuid: uuidOf(index),
    name: `${index}`,
    endpoint: '',
    headers,
    groups: [],
    state: 'entered',
  }
}

/** An owner, and one peer that reads its values. */
class Pair {
  readonly groups = new Set<string>()
  readonly subscriptions = new PeerSubscriptions()
  readonly own: OwnValues
  readonly known = new PeerValues()
  readonly peer = peerOf(1)
  now = 0

  constructor(messageBytesMax = 1_000_000) {
    this.own = new OwnValues(
      (uuid, group) => uuid === READER && this.groups.has(group),
      messageBytesMax,
      (uuid) => this.subscriptions.of(uuid),
    )
  }

  subscription(subscription: string) {
    this.subscriptions.add(READER, subscription)
    this.own.handleSubscriptions(READER)
  }

  withdraw(subscription: string) {
    this.subscriptions.remove(READER, subscription)
    this.own.handleSubscriptions(READER)
  }

  set(
    key: string,
    value: unknown,
    { group, keepMs = 0 }: { group?: string; keepMs?: number } = {},
  ) {
    const data = encodeValue(value)
    return this.own.set(key, data && { data, group, keepMs, at: this.now })
  }

  /**
   * Delivers what the reader has to be told.
   * @returns the messages as lists of changes.
   */
  deliver(): string[][] {
    return this.own
      .take(READER, this.now)
      .map((message) => tell(this.known.handleMessage(this.peer, [message], this.now)))
  }

  get values(): Record<string, unknown> {
    return Object.fromEntries(
      this.known.list(undefined, this.now).map(({ key, value }) => [key, value]),
    )
  }
}

function tell(changes: readonly ValueChange[]): string[] {
  return changes.map(({ key, value, previous }) => `${key} ${previous} -> ${value}`)
}

/** The first message of an owner with these values. */
function all(values: Readonly<Record<string, unknown>>, keepMs = 0): Uint8Array {
  const entries = Object.entries(values).map(([key, value]) => {
    return { key, data: encodeValue(value), ageMs: 0, keepMs }
  })
  return encodeValues({ isAll: true, entries })
}

t.test(
  'a newcomer gets everything in one message, even if it is nothing (values.md 2.1)',
  async (t) => {
    const pair = new Pair()
    pair.own.handleEnter(READER)
    t.same(pair.deliver(), [[]])
    pair.own.handleExit(READER)
    t.same(pair.deliver(), [])
    pair.set('a', 1)
    pair.set('b', 2)
    pair.own.handleEnter(READER)
    pair.set('b', 3)
    pair.now = 500
    t.same(pair.own.pending, [READER])
    t.same(pair.deliver(), [['a undefined -> 1', 'b undefined -> 3']])
    t.same(pair.own.pending, [])
    t.match(
      pair.known.list('a', 700),
      wholeList([{ peer: pair.peer, key: 'a', value: 1, ageMs: 700, isOld: false }]),
    )
    t.same(pair.known.list('c', 700), [])
  },
)

t.test('a slow reader gets each key that changed once (values.md 2.2 and 3.2)', async (t) => {
  const pair = new Pair()
  for (const key of ['a', 'b', 'c']) pair.set(key, 0)
  pair.own.handleEnter(READER)
  pair.deliver()
  for (let value = 1; value <= 9; value++) pair.set('a', value)
  pair.set('b', undefined)
  pair.set('d', 1)
  pair.set('d', undefined)
  t.same(pair.deliver(), [['b 0 -> undefined'], ['a 0 -> 9']])
  t.same(pair.values, { a: 9, c: 0 })
  t.same(pair.deliver(), [])
})

t.test('a value for a group follows its members (values.md 2.3)', async (t) => {
  const pair = new Pair()
  pair.own.handleEnter(READER)
  pair.deliver()
  pair.set('door', 'open', { group: 'HOUSE' })
  t.same(pair.own.pending, [])
  pair.groups.add('HOUSE')
  pair.own.handleGroup(READER, 'HOUSE')
  pair.own.handleGroup(uuidOf(3), 'HOUSE')
  t.same(pair.deliver(), [['door undefined -> open']])
  pair.groups.delete('HOUSE')
  pair.own.handleGroup(READER, 'HOUSE')
  t.same(pair.deliver(), [['door open -> undefined']])
  pair.set('door', 'shut')
  t.same(pair.deliver(), [['door undefined -> shut']])
  pair.set('door', 'open', { group: 'HOUSE' })
  t.same(pair.deliver(), [['door shut -> undefined']])
})

t.test(
  'an owner cannot exceed its limits, and changes nothing if it tries (values.md 2.4)',
  async (t) => {
    const pair = new Pair()
    const half = new Uint8Array(32_766)
    t.equal(pair.set('a', half), undefined)
    t.equal(pair.set('b', half), undefined)
    t.same(pair.set('c', 1), { limit: 'bytes', max: 65_536 })
    t.equal(pair.set('b', undefined), undefined)
    for (let index = 0; index < 255; index++) pair.set(`${index}`, index)
    t.same(pair.set('c', 1), { limit: 'count', max: 256 })
    t.equal(pair.own.list().length, 256)
    t.equal(pair.set('0', 'other'), undefined)
    t.same(new Pair(4_000).set('a', half), { limit: 'bytes', max: 671 })
    t.same(new Pair(1).set('a', 1), { limit: 'bytes', max: 0 })
  },
)

t.test('a reader ignores what exceeds the limits, and counts it (values.md 3.3)', async (t) => {
  const { known, peer } = new Pair()
  const many = Object.fromEntries(Array.from({ length: 300 }, (_, index) => [`${index}`, index]))
  known.handleMessage(peer, [all(many)], 0)
  t.equal(known.list(undefined, 0).length, 256)
  t.equal(known.refusedCount, 44)
  known.handleMessage(peer, [all({ a: 1, b: new Uint8Array(40_000) })], 0)
  const data = encodeValue(new Uint8Array(40_000))
  const entry = { key: 'a', data, ageMs: 0, keepMs: 0 }
  const more = encodeValues({ isAll: false, entries: [entry] })
  t.same(tell(known.handleMessage(peer, [more], 0)), ['a 1 -> undefined'])
  t.same(tell(known.handleMessage(peer, [more], 0)), [])
  t.equal(known.refusedCount, 46)
})

t.test('a wrong value spoils its whole message (values.md 3.1)', async (t) => {
  const { known, peer } = new Pair()
  known.handleMessage(peer, [all({ a: 1 })], 0)
  const entries = ['2', '{'].map((json, index) => {
    const data = Uint8Array.from([1, ...new TextEncoder().encode(json)])
    return { key: index === 0 ? 'a' : 'b', data, ageMs: 0, keepMs: 0 }
  })
  t.throws(() => known.handleMessage(peer, [encodeValues({ isAll: false, entries })], 0), {
    rule: 'values.md 3.1',
  })
  t.match(known.list(undefined, 0), wholeList([{ key: 'a', value: 1 }]))
})

t.test('the values of a gone owner stay for as long as it asked (values.md 3.4)', async (t) => {
  const pair = new Pair()
  const { known, peer } = pair
  t.same(known.handleExit(peer, 0), [])
  pair.set('a', 1)
  pair.set('b', 2, { keepMs: 1_000 })
  pair.set('c', 3, { keepMs: 2_000 })
  pair.own.handleEnter(READER)
  pair.deliver()
  t.equal(known.pollTimeout(), Number.POSITIVE_INFINITY)
  t.same(tell(known.handleExit(peer, 100)), ['a 1 -> undefined'])
  t.match(
    known.list(undefined, 100),
    wholeList([
      { key: 'b', isOld: true },
      { key: 'c', isOld: true },
    ]),
  )
  t.equal(known.pollTimeout(), 1_100)
  t.same(known.handleTimeout(1_099), [])
  t.same(tell(known.handleTimeout(1_100)), ['b 2 -> undefined'])
  t.equal(known.pollTimeout(), 2_100)
  t.same(tell(known.handleTimeout(9_999)), ['c 3 -> undefined'])
  t.equal(known.pollTimeout(), Number.POSITIVE_INFINITY)
})

t.test('old values end when their owner is back (values.md 3.2 and 3.5)', async (t) => {
  const known = new PeerValues()
  const before = peerOf(1, 'pi')
  const after = peerOf(2, 'pi')
  const stranger = peerOf(3, 'other')
  const keep = all({ a: 1, b: 2 }, 1_000)
  known.handleMessage(before, [keep], 0)
  known.handleExit(before, 0)
  t.same(tell(known.handleMessage(before, [all({ a: 3 }, 1_000)], 0)), [
    'b 2 -> undefined',
    'a 1 -> 3',
  ])
  t.match(known.list(undefined, 0), wholeList([{ key: 'a', isOld: false }]))
  known.handleExit(before, 0)
  t.same(known.handleMessage(stranger, [all({})], 0), [])
  t.same(known.handleMessage(peerOf(4), [all({})], 0), [])
  t.same(tell(known.handleMessage(after, [all({ a: 4 })], 0)), [
    'a 3 -> undefined',
    'a undefined -> 4',
  ])
  t.same(tell(known.clear()), ['a 4 -> undefined'])
})

t.test('old values have a limit together, and the oldest make room (values.md 3.6)', async (t) => {
  const known = new PeerValues()
  const large = all({ a: new Uint8Array(65_000) }, 1_000)
  for (let index = 1; index <= 100; index++) {
    known.handleMessage(peerOf(index), [large], 0)
    known.handleExit(peerOf(index), 0)
  }
  const left = known.list('a', 0)
  t.equal(left.length, 64)
  t.equal(left[0]?.peer.name, '37')
  t.equal(known.clear().length, 64)
  t.same(known.list(undefined, 0), [])
})

t.test('whatever arrives is read or refused (values.md 3.1 and 3.3)', async (t) => {
  const message = [...all({ a: 'text', b: [1, { c: 2 }], c: Uint8Array.of(7) }, 1_000)]
  const changes = fc.array(fc.tuple(fc.nat(message.length - 1), fc.nat(255)), { maxLength: 4 })
  holds(t, 'nothing else is thrown', fc.tuple(changes, fc.nat(message.length)), ([places, end]) => {
    const known = new PeerValues()
    const bytes = Uint8Array.from(message)
    for (const [place, octet] of places) bytes[place] = octet
    try {
      known.handleMessage(peerOf(1), [bytes.subarray(0, end)], 0)
    } catch (error) {
      return error instanceof WireError && known.list(undefined, 0).length === 0
    }
    return known.list(undefined, 0).length <= 256
  })
})

const STEP = fc.record({
  what: fc.constantFrom('set', 'set', 'take back', 'group', 'deliver', 'return'),
  key: fc.constantFrom('a', 'b', 'c'),
  group: fc.option(fc.constantFrom('X', 'Y'), { nil: undefined }),
  size: fc.nat(40_000),
})

t.test(
  'a reader knows what it may know, in any order of events (values.md 2.2 and 2.3)',
  async (t) => {
    holds(t, 'both agree after the last message', fc.array(STEP, { maxLength: 40 }), (steps) => {
      const pair = new Pair()
      pair.own.handleEnter(READER)

      for (const [index, { what, key, group, size }] of steps.entries()) {
        if (what === 'set')
          pair.set(key, `${index}`.padEnd(size), group === undefined ? {} : { group })
        else if (what === 'take back') pair.set(key, undefined)
        else if (what === 'deliver') pair.deliver()
        else if (what === 'group') {
          if (!pair.groups.delete(group ?? 'X')) pair.groups.add(group ?? 'X')
          pair.own.handleGroup(READER, group ?? 'X')
        } else {
          pair.own.handleExit(READER)
          pair.known.handleExit(pair.peer, index)
          pair.own.handleEnter(READER)
        }
      }
      pair.deliver()

      const visible = pair.own
        .list()
        .filter(({ group }) => group === undefined || pair.groups.has(group))
      const { values } = pair
      const isSame = visible.every(({ key, data }) => {
        return JSON.stringify(values[key]) === new TextDecoder().decode(data.subarray(1))
      })
      return (
        isSame && Object.keys(values).length === visible.length && pair.known.refusedCount === 0
      )
    })
  },
)

t.test('a reader gets the keys that it wants, also later (values.md 4.1 and 4.4)', async (t) => {
  const pair = new Pair()
  for (const key of ['door', 'doorbell', 'room/1', 'room/2']) pair.set(key, 0)
  pair.subscription('')
  pair.own.handleEnter(READER)
  t.same([pair.own.pending, pair.deliver()], [[], []], 'not even an empty message')
  t.notOk(pair.own.isPending(uuidOf(3)))
  pair.subscription('door')
  t.same(pair.deliver(), [['door undefined -> 0']])
  pair.set('room/1', 1)
  t.same(pair.own.pending, [])
  pair.subscription('room/*')
  pair.subscription('room/1')
  t.same(pair.deliver(), [['room/1 undefined -> 1', 'room/2 undefined -> 0']])
})

t.test('a value that is no longer wanted ends at its next change (values.md 4.5)', async (t) => {
  const pair = new Pair()
  pair.subscription('')
  pair.subscription('a')
  pair.set('a', 0)
  pair.own.handleEnter(READER)
  pair.deliver()
  pair.withdraw('a')
  t.same(pair.deliver(), [])
  pair.set('a', 1)
  t.same(pair.deliver(), [['a 0 -> undefined']])
  pair.set('a', 2)
  t.same(pair.deliver(), [])
  pair.withdraw('')
  t.same(pair.deliver(), [['a undefined -> 2']], 'a peer without subscriptions wants everything')
})

t.test(
  'subscriptions that come before the channel limit the first message (values.md 4.2)',
  async (t) => {
    const pair = new Pair()
    for (const key of ['a', 'b']) pair.set(key, 0)
    pair.subscription('')
    pair.subscription('b')
    pair.own.handleEnter(READER)
    t.same(pair.deliver(), [['b undefined -> 0']])
  },
)

t.test(
  'a subscription that is made again finds what the reader has kept (values.md 4.6)',
  async (t) => {
    const pair = new Pair()
    pair.set('a', 0)
    pair.subscription('')
    pair.subscription('a')
    pair.own.handleEnter(READER)
    pair.deliver()
    pair.withdraw('a')
    pair.subscription('a')
    t.same([pair.deliver(), pair.values], [[], { a: 0 }])
  },
)

t.test(
  'a subscription that fits into no group asks for its beginning (values.md 4.3)',
  async (t) => {
    const sent = (subscription: string) => subscriptionOfGroup(groupOfSubscription(subscription))
    t.equal(groupOfSubscription('room/*'), '~lyre/lyre/wish/room/*')
    t.equal(sent('a\nb'), 'a*')
    t.equal(sent('ä'.repeat(120)), `${'ä'.repeat(94)}*`)
    t.equal(sent('a'.repeat(255))?.length, 190)
    t.equal(subscriptionOfGroup('~lyre/lyre/values'), undefined)
  },
)

t.test('an owner keeps at most 128 subscriptions of a peer (values.md 4.7)', async (t) => {
  const subscriptions = new PeerSubscriptions()
  subscriptions.remove(READER, 'a')
  subscriptions.add(READER, '')
  for (let index = 0; index < 128; index++) subscriptions.add(READER, `${index}`)
  t.equal(subscriptions.of(READER)?.size, 129)
  for (const subscription of ['a', 'b']) subscriptions.add(READER, subscription)
  subscriptions.remove(READER, '*')
  t.same(subscriptions.of(READER), new Set(['*']))
  subscriptions.handleExit(READER)
  t.equal(subscriptions.of(READER), undefined)
})

t.test('an owner that is told of no subscriptions sends everything (values.md 4.1)', async (t) => {
  const own = new OwnValues(() => false, 1_000_000)
  own.handleEnter(READER)
  t.ok(own.isPending(READER))
})

t.test('a peer that says that it reads still gets all values (values.md 4.8)', async (t) => {
  const subscriptions = new PeerSubscriptions()
  subscriptions.add(READER, subscriptionOfGroup(READER_GROUP))
  t.same(subscriptions.of(READER), new Set(['*']))
})

t.test('scopes name the groups of values before their message (values.md 5.1)', async (t) => {
  const pair = new Pair()
  pair.groups.add('X').add('Y')
  pair.own.handleEnter(READER)
  const groups = ['X', undefined, 'Y', 'X']
  for (const [at, group] of groups.entries()) pair.set(`${at}`, at, group ? { group } : {})
  const messages = pair.own.take(READER, 0, { withScopes: true })
  t.same(messages.slice(0, -1), [Uint8Array.of(3, 1, 88, 0, 3), Uint8Array.of(3, 1, 89, 2)])
  const changes = messages.flatMap((message) => pair.known.handleMessage(pair.peer, [message], 0))
  t.same(
    changes.map(({ group }) => group),
    groups,
  )
})

t.test('a scope applies only to the next message of its sender (values.md 5.2)', async (t) => {
  const known = new PeerValues()
  const entries = [{ key: 'a', data: encodeValue(1), ageMs: 0, keepMs: 0 }]
  const groupFrom = (index: number) =>
    known.handleMessage(peerOf(index), [encodeValues({ isAll: false, entries })], 0)[0]?.group
  const scope = [Uint8Array.of(3, 1, 88, 0)]
  known.handleMessage(peerOf(1), scope, 0)
  t.same([groupFrom(2), groupFrom(1), groupFrom(1)], [undefined, 'X', undefined])
  known.handleMessage(peerOf(1), scope, 0)
  known.handleExit(peerOf(1), 0)
  t.equal(groupFrom(1), undefined)
  for (const wrong of [[3], [3, 0, 0], [3, 1, 88], [3, 1, 88, ...new Array(257).fill(0)]]) {
    t.throws(() => known.handleMessage(peerOf(1), [Uint8Array.from(wrong)], 0), WireError)
  }
  t.throws(() => known.handleMessage(peerOf(1), [...scope, ...scope], 0), WireError)
})

t.test('an owner that exits after its successor came keeps nothing (values.md 3.5)', async (t) => {
  const known = new PeerValues()
  const owners = [peerOf(1, 'x'), peerOf(2), peerOf(3, 'x'), peerOf(4)]
  for (const owner of owners) known.handleMessage(owner, [all({ a: owner.name }, 1_000)], 0)
  t.same(
    owners.flatMap((owner) => tell(known.handleExit(owner, 0))),
    ['a 1 -> undefined'],
  )
})

t.test('a pattern may be wanted if its beginning and that of a subscription agree', async (t) => {
  const subscriptions = ['roof/wind', 'bed/*']
  const patterns = ['roof/wind', 'roof/*', 'bed/1/*', '*', 'roof/rain', 'roof/wind/*', 'shed/*']
  t.same(
    patterns.filter((pattern) => mayBeWanted(subscriptions, pattern)),
    ['roof/wind', 'roof/*', 'bed/1/*', '*'],
  )
})

t.test('a value replaces the kept one of the same name and address (values.md 3.7)', async (t) => {
  const known = new PeerValues()
  const sensor = (index, host = '10.0.0.1') => ({
    ...peerOf(index),
    name: 'garden',
    endpoint: `tcp://${host}:${5_000 + index}`,
  })
  const set = (peer, key, value, now) => {
    const entries = [{ key, data: encodeValue(value), ageMs: 0, keepMs: 60_000 }]
    known.handleMessage(peer, [encodeValues({ isAll: true, entries })], now)
  }
  const list = () => known.list(undefined, 9).map(({ value }) => value)

  for (const [peer, key, value] of [
    [sensor(1), 'soil', 'other key'],
    [sensor(2, '10.0.0.2'), 'air', 'other address'],
    [sensor(3), 'air', 'replaced'],
  ]) {
    set(peer, key, value, 1)
    known.handleExit(peer, 1)
  }
  set(sensor(4), 'air', 'crashed', 2)
  t.strictSame(list(), ['crashed', 'other key', 'other address'])

  set(sensor(5), 'air', 'latest', 3)
  known.handleExit(sensor(5), 4)
  known.handleExit(sensor(4), 5)
  t.strictSame(list(), ['other key', 'other address', 'latest'])
})
