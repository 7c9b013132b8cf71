/** The payloads, messages and journals of queues. */

import t from 'tap'
import { concatenate } from '../../../protocol/base/bytes.ts'
import { readAnswer, readRequest } from '../../../protocol/jobs/exchange.ts'
import {
  encodeJob,
  encodeRecord,
  isLaterJournal,
  JournalReader,
  journalNameOf,
  QueueReplay,
  replayOutcome,
} from '../../../protocol/jobs/journal-format.ts'
import {
  decodePayload,
  digestOf,
  EMPTY_PAYLOAD,
  encodePayload,
} from '../../../protocol/jobs/payload.ts'
import {
  decodeResult,
  encodeResults,
  isResultFile,
  resultFileOf,
} from '../../../protocol/jobs/result-format.ts'
import { hash } from '../maps/copies.ts'

t.test('jobs.md 1.1: a payload has what a call can carry, up to a limit', async (t) => {
  for (const value of [undefined, { at: new Date(1), page: Uint8Array.of(0, 255), count: 1n }]) {
    t.strictSame(decodePayload(encodePayload(value)), value)
  }
  t.equal(encodePayload(undefined), EMPTY_PAYLOAD)
  t.equal(encodePayload('x'.repeat(2 ** 20 - 2)).length, 2 ** 20)
  t.throws(() => encodePayload('x'.repeat(2 ** 20 - 1)), RangeError)
})

t.test('jobs.md 1.2: a digest ignores the order of fields, but not that of items', async (t) => {
  const digest = (value) => digestOf(hash, encodePayload(value))
  t.equal(digest([{ a: 1, b: { c: 2, d: 3 } }]), digest([{ b: { d: 3, c: 2 }, a: 1 }]))
  t.not(digest([1, 2]), digest([2, 1]))
})

t.test('jobs.md 3.1: a message with any wrong field is refused', async (t) => {
  const outcome = { ticket: 't', type: 'done', result: '1' }
  const lists = { held: ['t'], outcomes: [outcome], progress: [{ ticket: 't', value: '2' }] }
  const request = {
    queue: 'q',
    session: 's',
    sequence: 1,
    room: 1,
    mayWait: true,
    takesOffers: true,
    formerSessions: ['r'],
    ...lists,
  }
  const assignments = [{ ticket: 't', id: 'a', attempt: 1, data: '1', isOnce: false }]
  const answer = { queue: 'q', lostAfterMs: 1, waitedMs: 0, assignments, revoked: [] }
  for (const [read, right] of [
    [readRequest, request],
    [readAnswer, answer],
  ]) {
    t.equal(read(right), right)
    const wrong = [null, ...Object.keys(right).map((key) => ({ ...right, [key]: [-1] }))]
    for (const one of wrong) t.throws(() => read(one), { rule: 'jobs.md 3.1' })
  }
  t.throws(() => readRequest({ ...request, room: 1_025 }))
  for (const field of [{ type: 'lost' }, { result: '{' }, { result: 1 }, { isUntouched: 1 }]) {
    t.throws(() => readRequest({ ...request, outcomes: [{ ...outcome, ...field }] }))
  }
})

const headAt = (now, keepMs = 1_000) => ({ id: 'q', now, settings: { keepMs } })

t.test('jobs.md 6.1: later items replace earlier ones, and may leave out the data', async (t) => {
  const queue = new QueueReplay()
  const replay = (job, hasData) =>
    queue.apply({ head: headAt(0), items: [JSON.parse(encodeJob(job, hasData))] })
  const unsaved = { progress: '5', offer: 't', place: 3 }
  const job = { id: 'a', order: 1, state: 'waiting', data: '1', ...unsaved }
  replay(job, true)
  replay({ ...job, state: 'running' }, false)
  replay({ ...job, id: 'without data' }, false)
  t.strictSame(queue.jobs(), [{ id: 'a', order: 1, state: 'running', data: '1' }])
  replay({ ...job, state: 'done', at: 0 }, false)
  t.equal(queue.jobs()[0].data, undefined)

  const outcomes = new Map()
  for (const ticket of ['a', 'b']) replayOutcome(outcomes, { ticket, type: 'done', queue: 'q' })
  replayOutcome(outcomes, { ticket: 'a' })
  t.same([...outcomes.keys()], ['b'])
})

t.test('jobs.md 6.2: a torn end is no damage, but a gap or an empty file is', async (t) => {
  const first = encodeRecord('f', 0, { head: 1, items: ['"a"', '"b"'] })
  const second = encodeRecord('f', first.length, { head: 2, items: [] })
  const read = (...parts) => {
    const reader = new JournalReader('f', concatenate(parts))
    return [[...reader.records()].map(({ head, items }) => head + items.join('')), reader.isDamaged]
  }
  t.same(read(first, second, new Uint8Array(99)), [['1ab', '2'], false])
  t.same(read(first, second.subarray(0, -1)), [['1ab'], false])
  t.same(read(new Uint8Array(first.length), second), [['2'], true])
  t.same(read(new Uint8Array(0)), [[], true])
})

t.test('jobs.md 6.4: the name of a journal shows a later version', async (t) => {
  const name = journalNameOf('picks', 'queue')
  const files = [name, name.replace(/1$/, '2'), journalNameOf('prints', 'queue').replace(/1$/, '2')]
  t.same(
    files.map((file) => isLaterJournal(name, file)),
    [false, true, false],
  )
})

t.test('jobs.md 6.5: a higher keepMs brings no expired job back', async (t) => {
  const queue = new QueueReplay()
  const items = [
    { id: 'kept', order: 3, state: 'done', at: 1 },
    { id: 'expired', order: 2, state: 'done', at: 0 },
    { id: 'failed', order: 1, state: 'failed', at: 0, data: '1' },
  ]
  queue.apply({ head: headAt(1_000), items })
  queue.apply({ head: headAt(1_000, 9_000), items: [] })
  t.same(
    queue.jobs().map(({ id }) => id),
    ['failed', 'kept'],
  )
})

t.test('jobs.md 7.2, 7.5: a file takes the results that fit, and shows damage', async (t) => {
  const file = resultFileOf('picks', '01')
  const { content, places } = encodeResults(file, ['"ü"', '"b"', '"c"'], 45)
  const read = (place) => decodeResult(place, content.subarray(place.offset).slice(0, place.bytes))
  t.same([places.map(read), content.length], [['"ü"', '"b"'], 31])
  content[15]++
  t.strictSame(places.map(read), [undefined, '"b"'])
  t.equal(encodeResults(file, Array(9).fill('1'.repeat(2 ** 20)), 2 ** 30).places.length, 4)
  t.same(
    [file, resultFileOf('prints', '01'), journalNameOf('picks', 'queue')].map((name) =>
      isResultFile('picks', name),
    ),
    [true, false, false],
  )
})

t.test('jobs.md 7.4: a job whose result is in a file is not stored as done', async (t) => {
  const resultPlace = { file: 'f', offset: 0, bytes: 20 }
  const job = { id: 'a', order: 1, state: 'done', at: 0, resultPlace }
  const item = JSON.parse(encodeJob(job, false))
  t.has(item, { state: 'archived', data: EMPTY_PAYLOAD, error: { code: 'result', resultPlace } })
  const queue = new QueueReplay()
  queue.apply({ head: headAt(0), items: [item] })
  t.strictSame(queue.jobs(), [{ ...job, data: undefined, error: undefined }])
})
