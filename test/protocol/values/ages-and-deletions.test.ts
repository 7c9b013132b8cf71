/** Messages with a time, and the deletions that an owner remembers. */

import t from 'tap'
import { WireError } from '../../../protocol/base/errors.ts'
import { OwnValues, outlivesNode } from '../../../protocol/values/own-values.ts'
import { PeerValues } from '../../../protocol/values/peer-values.ts'
import { decodeValues, encodeClock, encodeValue } from '../../../protocol/values/values.ts'
import { uuidOf } from '../../support/harmony.ts'

const READER = uuidOf(9)
/** The clock of each owner is ahead of the reader's. */
const AHEAD_MS = 2 ** 33

/** One run of a program, which has met the reader. */
function runOf(known, index, { name = 'checker', messageBytesMax = 1_000_000 } = {}) {
  const peer = { uuid: uuidOf(index), name, endpoint: `tcp://10.0.0.1:${index}`, headers: {} }
  const own = new OwnValues((_, group) => group === 'IN', messageBytesMax)
  own.handleEnter(READER)
  const terms = (at, options) => ({ group: undefined, keepMs: 0, at: at + AHEAD_MS, ...options })
  const take = (at, isTimed = true) => own.take(READER, at + AHEAD_MS, { isTimed })
  return {
    peer,
    own,
    take,
    set: (key, at, options) => own.set(key, { data: encodeValue(at), ...terms(at, options) }),
    delete: (key, at, options) => own.delete(key, terms(at, options)),
    send: (at, arrivesAt = at) =>
      take(at).flatMap((message) => known.handleMessage(peer, [message], arrivesAt)),
  }
}

const keysOf = (messages) => messages.map((it) => decodeValues([it]).entries.map(({ key }) => key))
const listed = (known) => known.list(undefined, 100).map(({ key }) => key)

t.test(
  'an age includes the delay beyond that of the quickest message (values.md 7.2)',
  async (t) => {
    const run = runOf(new PeerValues(), 1)
    const ageAfter = (at, delayMs) => {
      run.set('motion', at)
      return run.send(at, at + delayMs)[0].ageMs
    }
    t.equal(ageAfter(0, 500), 0, 'the first delay is unknown')
    t.equal(ageAfter(1_000, 0), 0)
    t.equal(ageAfter(2_000, 15_000), 14_984)
    t.equal(ageAfter(86_400_000, 8_640), 0, 'a day of drift is no delay')
  },
)

t.test('the clock of an owner replaces what a reader knows of it (values.md 7.3)', async (t) => {
  const known = new PeerValues()
  const run = runOf(known, 1)
  run.send(0)
  known.handleMessage(run.peer, [encodeClock(AHEAD_MS + 1_000)], 21_000)
  run.set('motion', 2_000)
  t.equal(run.send(2_000, 22_000)[0].ageMs, 0)
  t.throws(() => known.handleMessage(run.peer, [encodeClock(1).subarray(0, 3)], 0), WireError)
})

t.test('a reader of revision 0 gets no time (values.md 7.1)', async (t) => {
  const run = runOf(new PeerValues(), 1)
  run.delete('a', 0)
  t.same(
    run.take(0, false).map((message) => [...message]),
    [[1], [2, 1, 97, 0, 0, 0, 0]],
  )
})

t.test('a deletion replaces the older kept value of a namesake (values.md 3.7)', async (t) => {
  const known = new PeerValues()
  const [stopped, crashed, stranger] = [1, 2, 3].map((index) =>
    runOf(known, index, { name: index === 3 ? 'stranger' : 'checker' }),
  )
  for (const [run, key, at] of [
    [stopped, 'alarm', 1],
    [stopped, 'newer', 6],
    [crashed, 'late', 1],
    [stranger, 'foreign', 1],
  ])
    run.set(key, at, { keepMs: 60_000 })
  for (const run of [stopped, crashed, stranger]) run.send(6)
  known.handleExit(stopped.peer, 7)
  known.handleExit(stranger.peer, 7)

  const later = runOf(known, 4)
  for (const key of ['alarm', 'newer', 'late', 'foreign']) later.delete(key, 5)
  t.match(later.send(8), { length: 1, 0: { key: 'alarm', value: undefined, previous: 1 } })
  t.same(listed(known), ['late', 'newer', 'foreign'])
  known.handleExit(later.peer, 9)
  known.handleExit(crashed.peer, 10)
  t.same(listed(known), ['newer', 'foreign'])
})

t.test('a deletion needs the right to set its key (values.md 6.1)', async (t) => {
  const known = new PeerValues(({ uuid }) => uuid === uuidOf(1))
  const first = runOf(known, 1)
  const later = runOf(known, 2)
  first.set('alarm', 1, { keepMs: 60_000 })
  first.send(1)
  known.handleExit(first.peer, 2)
  later.delete('alarm', 3)
  later.send(3)
  t.same(listed(known), ['alarm'])
})

t.test('a repeated deletion is sent only if it reaches further (values.md 2.5)', async (t) => {
  const run = runOf(new PeerValues(), 1)
  run.take(0)
  const sentAfter = (options) => {
    run.delete('alarm', 1, options)
    return keysOf(run.take(1)).flat()
  }
  t.same(sentAfter({ group: 'OUT' }), [])
  t.same(sentAfter({ group: 'IN' }), ['alarm'])
  t.same(sentAfter({ group: 'IN' }), [])
  t.same(sentAfter(), ['alarm'])
  t.same(sentAfter(), [])
  t.same([run.own.keysAt(READER), run.own.keysAt(uuidOf(8))], [['alarm'], []])
})

t.test('a deletion outlives its node, unless its value was not kept', async (t) => {
  const run = runOf(new PeerValues(), 1)
  run.set('kept', 0, { keepMs: 1 })
  run.set('plain', 0)
  t.same(run.own.entries().map(outlivesNode), [true, false])
  for (const key of ['kept', 'plain', 'unknown']) run.delete(key, 1)
  t.same(run.own.pendingFor(READER).map(outlivesNode), [true, false, true])
})

t.test(
  'an owner remembers 256 deletions, and no reader keeps a value (values.md 2.5)',
  async (t) => {
    const known = new PeerValues()
    const run = runOf(known, 1, { messageBytesMax: 20_000 })
    run.set('first', 0)
    run.send(0)
    run.delete('first', 1)
    for (let index = 0; index < 1_000; index++) run.delete(`${index}`.padEnd(255), 1)
    t.equal(run.own.entries().length, 256)

    const messages = run.take(2)
    t.equal(keysOf(messages).flat().length, 257)
    t.ok(messages.every(({ length }) => length <= 20_000))
    for (const message of messages) known.handleMessage(run.peer, [message], 2)
    t.same(listed(known), [])
  },
)
