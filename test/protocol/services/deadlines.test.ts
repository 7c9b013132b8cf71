/** A caller and a callee with different clocks, whose messages wait until a test delivers them. */

import t from 'tap'
import { Callee } from '../../../protocol/services/callee.ts'
import { Caller } from '../../../protocol/services/caller.ts'
import { decodeCallMessage, encodeCallMessage } from '../../../protocol/services/calls.ts'
import { wholeList } from '../../support/list-patterns.ts'

const ADA = 'A'.repeat(32)
const BOB = 'B'.repeat(32)
const AHEAD_MS = 500_000
const no = () => false

function connect({ limitsOnlyStart = false, memoryBytesMax = undefined } = {}) {
  const up = []
  const down = []
  const into = (list) => (_, content) => list.push(decodeCallMessage(content)) > 0
  const caller = new Caller(
    { uuid: ADA, firstId: 1 },
    {
      send: into(up),
      check: no,
      isCongested: no,
      isQuiet: no,
      isNamed: no,
      catalogOf: () => undefined,
    },
  )
  const callee = new Callee({ send: into(down), abort: no, resume: no }, memoryBytesMax)
  callee.serve('door', new Set(['move']))
  caller.handleClock(BOB, AHEAD_MS, 0)
  caller.handleServices(BOB, { services: ['door'], running: 0 }, 0)

  const call = (method, now, timeoutMs = 2_000, isHeld = false) => {
    const request = { service: 'door', method, isIdempotent: false, timeoutMs, findMs: 0 }
    const receiver = { handleAnswer: no, handleFailure: no }
    return caller.call({ ...request, limitsOnlyStart }, { args: [], receiver, isHeld }, now)
  }
  /** @returns the calls that start. */
  const deliver = (now) => {
    for (const message of up.splice(0)) callee.handleMessage(ADA, message, 0, now + AHEAD_MS)
    return [callee.next(now + AHEAD_MS), callee.next(now + AHEAD_MS)].filter(Boolean)
  }
  const answer = (now) => {
    for (const message of down.splice(0)) caller.handleMessage(BOB, message, now)
  }
  return { caller, callee, up, down, call, deliver, answer }
}

t.test('prompt calls share a deadline, and start at once (calls.md 7.1)', async (t) => {
  const { up, call, deliver } = connect()
  call('lock', 0)
  call('lock', 15)
  t.match(up, wholeList([{ type: 'deadline' }, { type: 'call' }, { type: 'call' }]))
  t.equal(deliver(910).length, 2)
  call('lock', 5_000)
  call('lock', 5_000, Number.POSITIVE_INFINITY)
  t.equal(deliver(5_010).length, 2)
})

t.test('a late call that arrives before its cancel never starts (calls.md 7.2)', async (t) => {
  const { caller, up, call, deliver, answer } = connect()
  call('lock', 0)
  call('open', 0, 30_000)
  t.same(deliver(2_001), [])
  answer(2_002)
  t.same(up, [])
  caller.handleTimeout(2_002)
  t.match(deliver(2_003), { length: 1, 0: { method: 'open' } })
})

t.test('a late call does not make the next one late (calls.md 7.7)', async (t) => {
  const { callee, call, deliver } = connect()
  call('lock', 0)
  call('open', 1_000)
  t.same(deliver(2_100), [])
  t.ok(callee.pollTimeout() < AHEAD_MS + 2_600)
  callee.handleTimeout(AHEAD_MS + 2_600)
  t.match(deliver(2_600), { length: 1, 0: { method: 'open' } })
})

t.test('a callee tells its time when it is asked (calls.md 7.6)', async (t) => {
  const { caller, call, deliver, answer } = connect()
  for (const timeoutMs of [2_000, 30_000]) caller.expect('door', timeoutMs, 0)
  t.equal(caller.pollTimeout(), 40_000)
  const day = 86_400_000
  caller.handleTimeout(day)
  deliver(day)
  answer(day)
  call('lock', day)
  t.equal(deliver(day + 1).length, 1)
})

t.test(
  'a callee that stops lists the calls that have started, and starts no others (calls.md 8.1, calls.md 8.2)',
  async (t) => {
    const { callee, down, call, deliver, answer } = connect()
    const calls = [call('move', 0), call('move', 0)]
    t.same(deliver(1), callee.beginStop([ADA]))
    calls.push(call('lock', 1))
    t.same(deliver(2), [])
    t.match(
      down,
      wholeList([
        { type: 'stopping', value: wholeList([1]) },
        { type: 'refusal', id: 3 },
      ]),
    )
    answer(3)
    t.same(
      calls.map(({ places }) => places),
      [[BOB], [], []],
    )
  },
)

t.test('a callee that stops ends its streams on both sides (calls.md 8.3)', async (t) => {
  const { callee, call, deliver, answer } = connect()
  const outgoing = call('watch', 0)
  const [stream] = deliver(1)
  callee.openStream(stream)
  t.same(callee.beginStop([ADA]), [])
  answer(2)
  t.ok(stream.isAborted && outgoing.aborted)
})

t.test('each waiting result is copied, also beyond the limit (calls.md 3.14)', async (t) => {
  const { callee, down, call, deliver } = connect({ memoryBytesMax: 4 })
  const frame = new Uint8Array(1)
  const numbers = [7, 7, 8]
  for (const _ of numbers) call('photo', 0)
  const running = [...deliver(1), ...deliver(1)]
  const held = running.map((one, index) =>
    callee.holdResult(one, { type: 'result', value: frame.fill(numbers[index]) }),
  )
  frame.fill(0)
  for (const [index, one] of running.entries()) callee.finish(one, held[index], 2)
  t.same(
    down.map(({ value }) => value[0]),
    numbers,
  )
})

t.test('beyond the limit, only the calls of that method wait (calls.md 3.15)', async (t) => {
  const { callee, call, deliver } = connect({ memoryBytesMax: 4 })
  call('photo', 0)
  const [first] = deliver(1)
  const held = callee.holdResult(first, { type: 'result', value: new Uint8Array(9) })
  for (const method of ['photo', 'lock', 'photo']) call(method, 0)
  t.match(deliver(2), wholeList([{ method: 'lock' }]))

  callee.finish(first, held, 3)
  t.ok(callee.isReady)
  t.match(deliver(3), wholeList([{ id: 2 }, { id: 4 }]))
})

t.test('calls after an idle day start in order once confirmed (calls.md 7.3)', async (t) => {
  const { call, deliver, answer } = connect()
  const day = 86_400_000
  call('lock', day)
  call('open', day, day)
  t.same(deliver(day + 1), [])
  answer(day + 2)
  t.match(deliver(day + 3), wholeList([{ method: 'lock' }, { method: 'open' }]))
})

t.test('a late confirmation starts nothing, and an exit frees the call', async (t) => {
  const { callee, down, call, deliver, answer } = connect()
  call('lock', 0)
  deliver(1_999)
  answer(1_999)
  t.same(deliver(2_500), [])
  t.match(down, wholeList([{ type: 'probe' }]))
  callee.handleExit(ADA)
  t.same([deliver(2_500), callee.running], [[], 0])
})

t.test('a waiting call expires although no cancel arrives (calls.md 7.4)', async (t) => {
  const { callee, call, deliver } = connect()
  call('move', 0)
  call('move', 0)
  callee.finish(deliver(1)[0], { type: 'end' }, AHEAD_MS + 3_000)
  t.same([deliver(3_000), callee.running], [[], 0])
})

t.test('a caller with a late timer sends no expired call (calls.md 2.8)', async (t) => {
  const { caller, up, call } = connect()
  caller.release(call('lock', 0, 2_000, true), 2_001)
  t.same(up, [])
})

t.test('a catalog carries the time of its callee', async (t) => {
  const catalog = { type: 'catalog', id: 0, sentAt: 7, roomBytes: 1, value: [] } as const
  t.same(decodeCallMessage(encodeCallMessage(catalog)), catalog)
})

t.test('a limit on the start ends only a call that has not started (calls.md 7.5)', async (t) => {
  const { caller, callee, call, deliver, answer } = connect({ limitsOnlyStart: true })
  const first = call('move', 0)
  const queued = call('move', 0)
  t.same(deliver(1), [])
  answer(2)
  const [running] = deliver(3)
  caller.handleTimeout(60_000)
  t.notOk(first.aborted)

  callee.finish(running, { type: 'end' }, AHEAD_MS + 60_000)
  t.same(deliver(60_000), [])
  answer(60_001)
  t.ok(queued.aborted)
})

t.test('a caller announces receipts, and sends one for each echo (calls.md 9.1)', async (t) => {
  const { caller, call, up } = connect()
  call('move', 0)
  t.match(up.splice(0), wholeList([{ type: 'deadline', sendsReceipts: true }, { type: 'call' }]))
  caller.handleMessage(BOB, { type: 'echo', id: 0 }, 1)
  t.same(up, [{ type: 'receipt', id: 0 }])
})

t.test('a call that never left goes to the next server, in time (calls.md 2.10)', async (t) => {
  const { caller, up, call } = connect()
  const sent = call('sent', 0)
  const early = call('early', 0)
  const late = call('late', 0, 9_000)
  const held = call('held', 0, 2_000, true)
  caller.handleSleep(5_000)
  caller.handleServices(ADA, { services: ['door'], running: 0 }, 1)
  up.length = 0
  caller.handleUnsent(BOB, [early.id, late.id, 99], 1)
  caller.handleExit(BOB, 1)
  caller.handleTimeout(1)
  t.same(
    [sent, early, late, held].map(({ aborted }) => aborted),
    [true, true, false, true],
  )
  t.match(up, wholeList([{ type: 'call', method: 'late' }]))
})
