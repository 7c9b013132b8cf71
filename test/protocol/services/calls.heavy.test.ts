/** Callers and callees without a network. */

import t, { type Test } from 'tap'
import { Callee, type IncomingCall, type Outcome } from '../../../protocol/services/callee.ts'
import { Caller, type CallRequest } from '../../../protocol/services/caller.ts'
import {
  type CalleeMessage,
  type CallerMessage,
  decodeCallMessage,
} from '../../../protocol/services/calls.ts'
import { RememberedCalls } from '../../../protocol/services/remembered-calls.ts'
import { Servers } from '../../../protocol/services/servers.ts'
import type { Frames } from '../../../protocol/zre/zre.ts'
import { uuidOf } from '../../support/harmony.ts'
import { wholeList } from '../../support/list-patterns.ts'

const ADA = uuidOf(1)
const BOB = uuidOf(2)
const EVE = uuidOf(3)
const REQUEST: CallRequest = {
  ...{ service: 'lamp', method: 'set', isIdempotent: false },
  ...{ timeoutMs: 1_000, findMs: 500 },
}
const AGAIN: CallRequest = { ...REQUEST, isIdempotent: true }

/** A caller, what it sends, and how its calls end. */
class TestCaller {
  awaitsServers = false
  readonly sent: string[] = []
  readonly ended: string[] = []
  readonly quiet = new Set<string>()
  readonly catalogs = new Map()
  readonly caller = new Caller(
    { uuid: ADA, firstId: 1 },
    {
      send: (uuid, content) => {
        const { type, id } = decodeCallMessage(content) as CallerMessage
        this.sent.push(`${type} ${id} to ${nameOf(uuid)}`)
        return true
      },
      check: (content) => {
        if (content.length > 3) throw new Error('too many frames')
      },
      awaitsServers: () => this.awaitsServers,
      catalogOf: (uuid) => this.catalogs.get(uuid),
      isCongested: () => false,
      isQuiet: (uuid) => this.quiet.has(uuid),
      isNamed: (uuid, name) => nameOf(uuid) === name,
    },
  )

  constructor(...uuids: readonly string[]) {
    for (const uuid of uuids) this.serve(uuid)
  }

  serve(uuid: string, running = 0, services = ['lamp']): void {
    this.caller.handleServices(uuid, { services, running }, 0)
  }

  call(request: CallRequest, more = {}) {
    const receiver = {
      handleAnswer: ({ type, id }: CalleeMessage) => void this.ended.push(`${type} ${id}`),
      handleFailure: ({ type }: { readonly type: string }) => void this.ended.push(type),
    }
    return this.caller.call(request, { args: [], receiver, ...more }, 0)
  }

  hear(uuid: string, message: CalleeMessage, now = 0): void {
    this.caller.handleMessage(uuid, message, now)
  }

  take(): string[] {
    return this.sent.splice(0)
  }
}

function nameOf(uuid: string): string {
  return uuid === BOB ? 'bob' : 'eve'
}

function result(id: number, running = 0): CalleeMessage {
  return { type: 'result', id, running, value: 1 }
}

function refusal(id: number): CalleeMessage {
  return { type: 'refusal', id, running: 0, code: 'unserved', text: 'no' }
}

t.test('calls have ascending ids, and wait for a server (calls.md 2.1)', async (t) => {
  const ada = new TestCaller()
  for (let count = 0; count < 3; count++) ada.call(REQUEST)
  t.same(ada.take(), [])
  ada.serve(BOB)
  t.same(ada.take(), ['call 1 to bob', 'call 2 to bob', 'call 3 to bob'])
  ada.hear(BOB, result(1))
  t.same(ada.ended, ['result 1'])
  ada.hear(EVE, result(2))
  t.equal(ada.ended.length, 1, 'only the callee can answer')
})

t.test('without a server, a call fails after findMs', async (t) => {
  const ada = new TestCaller()
  ada.call(REQUEST)
  ada.serve(BOB, 0, ['fan'])
  ada.caller.handleTimeout(499)
  t.same(ada.ended, [])
  t.equal(ada.caller.pollTimeout(), 500)
  ada.caller.handleTimeout(500)
  t.same(ada.ended, ['unserved'])
  t.equal(ada.caller.openCount, 0)
  t.equal(ada.caller.pollTimeout(), Number.POSITIVE_INFINITY)
})

t.test('a callee has at most 1,000 calls of a caller (calls.md 2.2)', async (t) => {
  const ada = new TestCaller(BOB)
  for (let count = 0; count < 1_002; count++) ada.call(REQUEST)
  t.equal(ada.take().length, 1_000)
  ada.hear(BOB, result(1))
  t.same(ada.take(), ['call 1001 to bob'])
  ada.caller.handleTimeout(999)
  t.equal(ada.ended.length, 1, 'waiting for room is no lack of a server')
})

t.test('a call that is not idempotent is sent once (calls.md 2.3)', async (t) => {
  const ada = new TestCaller(BOB)
  ada.call(REQUEST)
  ada.serve(EVE)
  ada.caller.handleEvasive(BOB, 0)
  t.same(ada.take(), ['call 1 to bob'])
  ada.caller.handleExit(BOB, 0)
  t.same([ada.take(), ada.ended], [[], ['exit']])
  ada.call(REQUEST)
  ada.serve(BOB)
  ada.hear(EVE, refusal(2))
  t.same(ada.take(), ['call 2 to eve', 'call 2 to bob'], 'a refused call has not run')
  ada.hear(BOB, refusal(2))
  ada.caller.handleTimeout(500)
  t.same(ada.ended, ['exit', 'refusal'])
})

t.test('an idempotent call leaves quiet and lost peers (calls.md 2.4 and 2.5)', async (t) => {
  const ada = new TestCaller(BOB)
  ada.call(AGAIN)
  ada.caller.handleEvasive(BOB, 0)
  t.same(ada.take(), ['call 1 to bob'], 'there is nobody else yet')
  ada.quiet.add(BOB)
  ada.serve(EVE)
  t.same(ada.take(), ['call 1 to eve'])
  ada.hear(BOB, result(1))
  t.same([ada.take(), ada.ended], [['cancel 1 to eve'], ['result 1']], 'the first answer counts')

  ada.call({ ...AGAIN, uuid: BOB, timeoutMs: 100_000 })
  ada.caller.handleExit(BOB, 0)
  ada.serve(BOB)
  t.same(ada.take(), ['call 2 to bob', 'call 2 to bob'])
  ada.caller.handleExit(BOB, 50_001)
  ada.caller.handleServices(BOB, { services: ['lamp'], running: 0 }, 50_001)
  t.same(ada.take(), [], 'bob may forget it soon')
})

t.test('a call that ends its peers fails after the third one (calls.md 2.4)', async (t) => {
  const ada = new TestCaller()
  ada.call(AGAIN)
  for (let count = 0; count < 3; count++) {
    t.same(ada.ended, [])
    ada.serve(BOB)
    t.same(ada.take(), ['call 1 to bob'])
    ada.caller.handleExit(BOB, 0)
  }
  t.same(ada.ended, ['exit'])
})

t.test('a call that is over is cancelled (calls.md 2.5)', async (t) => {
  const ada = new TestCaller(BOB)
  const call = ada.call(REQUEST)
  t.notOk(call.aborted)
  ada.caller.cancel(call)
  t.ok(call.aborted, 'so it leaves the queue')
  ada.call(REQUEST)
  ada.caller.handleTimeout(1_000)
  t.same(ada.take(), ['call 1 to bob', 'cancel 1 to bob', 'call 2 to bob', 'cancel 2 to bob'])
  t.same(ada.ended, ['timeout'])
  ada.hear(BOB, result(2))
  t.equal(ada.ended.length, 1)
  ada.call(REQUEST)
  ada.call({ ...REQUEST, service: 'fan' })
  ada.caller.handleStop()
  t.same(ada.ended, ['timeout', 'stop', 'stop'])
})

t.test('a stream ends with its peer, and has no timeout after its beginning', async (t) => {
  const ada = new TestCaller(BOB, EVE)
  const call = ada.call(AGAIN)
  const [at] = call.places as [string]
  ada.hear(at, { type: 'stream', id: 1 })
  ada.hear(at, { type: 'value', id: 1, value: 1 })
  ada.caller.handleTimeout(1_000_000)
  ada.caller.take(call, 32)
  ada.caller.handleExit(at, 0)
  ada.caller.take(call, 32)
  t.same(ada.ended, ['stream 1', 'value 1', 'exit'])
  t.match(ada.take(), wholeList([/^call/, /^more 1/]))
})

t.test('the least busy server gets the next call', async (t) => {
  const servers = new Servers(ADA)
  const choose = (service = 'lamp') => {
    const server = servers.choose({ service, isExcluded: () => false })
    if (server !== undefined) server.open++
    return server && nameOf(server.uuid)
  }
  servers.announce(BOB, ['lamp', 'fan'], 3)
  servers.announce(EVE, ['lamp'], 0)
  t.same([choose(), choose(), choose()], ['eve', 'eve', 'eve'])
  t.same([choose(), choose()].sort(), ['bob', 'eve'], 'equal ones take turns')
  t.equal(choose('fan'), 'bob')
  const eve = servers.get(EVE)
  if (eve !== undefined) eve.isQuiet = true
  t.equal(choose(), 'bob', 'a quiet peer comes last')
  servers.announce(BOB, [], 0)
  t.equal(choose(), 'eve')
  t.equal(choose('fan'), undefined)
  servers.remove(EVE)
  servers.remove(EVE)
  t.equal(choose(), undefined)
})

/** A callee, and what it answers and tells its handlers. */
class TestCallee {
  readonly told: string[] = []
  readonly callee = new Callee(
    {
      send: (uuid, content) => void this.told.push(`${this.#read(content)} to ${nameOf(uuid)}`),
      abort: ({ id }) => void this.told.push(`abort ${id}`),
      resume: ({ id }) => void this.told.push(`resume ${id}`),
      blocked: ({ id }) => void this.told.push(`blocked by ${id}`),
    },
    2_000_000,
  )

  constructor(...single: readonly string[]) {
    this.callee.serve('lamp', new Set(single))
  }

  hear(id: number, method = 'set', isIdempotent = false): void {
    const call = { type: 'call', id, service: 'lamp', method, value: [], isIdempotent } as const
    this.callee.handleMessage(BOB, call)
  }

  /** Starts everything that may start. */
  start(): IncomingCall[] {
    const started: IncomingCall[] = []
    for (let call = this.callee.next(); call !== undefined; call = this.callee.next()) {
      started.push(call)
    }
    return started
  }

  end(call: IncomingCall | undefined, outcome: Outcome = { type: 'result', value: 1 }, now = 0) {
    this.callee.finish(call as IncomingCall, outcome, now)
  }

  cancel(id: number): void {
    this.callee.handleMessage(BOB, { type: 'cancel', id })
  }

  /**
   * Lets the time pass from one instant to another.
   * @returns what has happened.
   */
  pass(from: number, to: number): string[] {
    for (let now = from; now <= to; now = this.callee.pollTimeout()) this.callee.handleTimeout(now)
    return this.take()
  }

  take(): string[] {
    return this.told.splice(0)
  }

  #read(content: Frames): string {
    const message = decodeCallMessage(content) as CalleeMessage
    return 'code' in message ? `${message.code} ${message.id}` : `${message.type} ${message.id}`
  }
}

t.test('cancelled calls do not start (calls.md 3.1)', async (t) => {
  const bob = new TestCallee()
  for (const id of [1, 2, 3]) bob.hear(id)
  bob.callee.handleMessage(BOB, { type: 'cancel', id: 2 })
  const started = bob.start()
  t.same(
    started.map(({ id }) => id),
    [1, 3],
  )
  bob.callee.handleMessage(BOB, { type: 'cancel', id: 3 })
  bob.callee.handleMessage(BOB, { type: 'cancel', id: 3 })
  bob.callee.handleMessage(EVE, { type: 'cancel', id: 1 })
  for (const call of started) bob.end(call)
  t.same(bob.take(), ['abort 3', 'result 1 to bob'])
  t.equal(bob.callee.running, 0)
})

t.test('each call gets an answer (calls.md 3.2)', async (t) => {
  const bob = new TestCallee()
  for (const id of [1, 2, 3]) bob.hear(id)
  const [one, two, three] = bob.start()
  t.throws(() => bob.end(one, { type: 'result', value: Symbol() }), TypeError)
  bob.end(one, { type: 'error', code: 'hot', text: 'too hot' })
  bob.end(two)
  bob.callee.openStream(three as IncomingCall)
  bob.end(three, { type: 'end' })
  bob.callee.withdraw('lamp')
  bob.hear(4)
  bob.start()
  const answers = ['hot 1', 'result 2', 'stream 3', 'end 3', 'unserved 4']
  t.same(
    bob.take(),
    answers.map((answer) => `${answer} to bob`),
  )
  for (let id = 5; id <= 4_006; id++) bob.hear(id)
  t.same(bob.take(), ['busy 4005 to bob', 'busy 4006 to bob'])
})

t.test('an idempotent call runs once, and its answer is repeated (calls.md 3.3)', async (t) => {
  const bob = new TestCallee()
  bob.hear(1, 'set', true)
  const [call] = bob.start()
  bob.callee.handleExit(BOB)
  bob.hear(1, 'set', true)
  t.same(bob.start(), [])
  bob.end(call)
  bob.hear(1, 'set', true)
  t.same(bob.start(), [])
  t.same(bob.take(), ['result 1 to bob', 'result 1 to bob'])
  t.equal(bob.callee.pollTimeout(), 60_000)
  bob.callee.handleTimeout(59_999)
  bob.hear(1, 'set', true)
  t.equal(bob.take().length, 1)
  bob.callee.handleTimeout(60_000)
  t.equal(bob.callee.pollTimeout(), Number.POSITIVE_INFINITY)
  bob.hear(1, 'set', true)
  t.equal(bob.start().length, 1, 'it is forgotten')
})

t.test('calls of a caller that exits are cancelled (calls.md 3.4)', async (t) => {
  const bob = new TestCallee('turn')
  bob.hear(1)
  bob.hear(2, 'level', true)
  bob.hear(3, 'turn', true)
  bob.hear(4, 'turn', true)
  const [one, stream, turn] = bob.start()
  bob.callee.openStream(stream as IncomingCall)
  bob.take()
  bob.callee.handleExit(BOB)
  t.same(bob.take(), ['abort 1', 'abort 2'])
  bob.hear(2, 'level', true)
  t.same(bob.take(), ['lost 2 to bob'], 'a stream cannot be repeated')
  bob.hear(4, 'turn', true)
  for (const call of [one, stream, turn]) bob.end(call)
  t.same(
    bob.start().map(({ id }) => id),
    [4],
    'it had not run',
  )
  bob.hear(2, 'level', true)
  t.same(bob.take(), ['result 3 to bob', 'lost 2 to bob'])
})

t.test('a method can take one call at a time', async (t) => {
  const bob = new TestCallee('turn')
  for (const id of [1, 2, 3]) bob.hear(id, 'turn')
  bob.hear(4)
  const [first, other, ...rest] = bob.start()
  t.same([first?.id, other?.id, rest], [1, 4, []])
  bob.callee.handleMessage(BOB, { type: 'cancel', id: 2 })
  t.equal(bob.callee.running, 3, 'a cancelled call that waits takes no memory')
  bob.end(first)
  const [third] = bob.start()
  t.equal(third?.id, 3)
  bob.end(third)
  bob.end(other)
  t.equal(bob.callee.running, 0)
})

t.test('a stream waits until its values are taken (calls.md 4.1)', async (t) => {
  const bob = new TestCallee()
  bob.hear(1)
  const [call] = bob.start() as [IncomingCall]
  bob.callee.openStream(call)
  for (let count = 0; count < 64; count++) bob.callee.sendValue(call, count)
  t.equal(call.credit, 0)
  bob.take()
  bob.callee.handleMessage(BOB, { type: 'more', id: 1, count: 32 })
  t.same([call.credit, bob.take()], [32, ['resume 1']])
  bob.callee.handleMessage(BOB, { type: 'more', id: 1, count: 1_000 })
  t.equal(call.credit, 64)
})

t.test('many or long answers are forgotten sooner, but not that their calls ran', (t: Test) => {
  const remembered = new RememberedCalls()
  remembered.add(1, [new Uint8Array(600_000)], 0)
  remembered.add(2, [new Uint8Array(600_000)], 1)
  t.equal(remembered.find(1), 'lost')
  t.equal(remembered.find(2)?.length, 1)
  remembered.handleTimeout(60_000)
  t.equal(remembered.find(1), undefined)
  for (let id = 3; id <= 4_002; id++) remembered.add(id, [], 1)
  t.equal(remembered.find(2), undefined)
  t.equal(remembered.find(3)?.length, 0)
  t.end()
})

t.test('a call that has failed waits no longer, wherever it stood in its line', async (t) => {
  const ada = new TestCaller()
  const first = ada.call({ ...REQUEST, findMs: 9_000, timeoutMs: 9_000 })
  ada.call(REQUEST)
  ada.caller.handleTimeout(500)
  ada.caller.cancel(first)
  t.notOk(ada.caller.isWaiting)
})

t.test('a held call keeps its place, and its time runs', async (t) => {
  const ada = new TestCaller(BOB)
  const held = ada.call(REQUEST, { isHeld: true })
  ada.call(REQUEST)
  ada.call(REQUEST, { isHeld: true })
  ada.call({ ...REQUEST, timeoutMs: 2_000 })
  t.same(ada.take(), [])
  ada.caller.release(held, 0)
  t.same(ada.take(), ['call 1 to bob', 'call 2 to bob'])
  for (const id of [1, 2]) ada.hear(BOB, result(id))
  ada.caller.handleTimeout(1_000)
  t.same([ada.ended.at(-1), ada.take()], ['timeout', ['call 4 to bob']])
})

t.test('a caller keeps large calls back while its room is full (calls.md 2.6)', async (t) => {
  const ada = new TestCaller(BOB)
  ada.catalogs.set(BOB, { roomBytes: 9_000, services: new Map() })
  const large = { args: [new Uint8Array(6_000)] }
  for (const more of [large, large, {}, large]) ada.call(REQUEST, more)
  t.same(ada.take(), ['call 1 to bob', 'call 2 to bob', 'call 3 to bob'])
  ada.hear(BOB, result(1))
  t.same(ada.take(), ['call 4 to bob'])
})

t.test('a call goes to the server that has its method (calls.md 2.9)', async (t) => {
  const ada = new TestCaller(BOB, EVE)
  for (const [uuid, method] of [
    [BOB, 'get'],
    [EVE, 'set'],
  ]) {
    const services = new Map([['lamp', { name: 'lamp', methods: [method] }]])
    ada.catalogs.set(uuid, { roomBytes: 9_000, services })
  }
  for (let count = 0; count < 2; count++) ada.call(REQUEST)
  t.same(ada.take(), ['call 1 to eve', 'call 2 to eve'])
})

t.test('a first burst waits for servers that may announce themselves (calls.md 2.7)', async (t) => {
  const ada = new TestCaller(BOB)
  ada.awaitsServers = true
  for (const request of [REQUEST, REQUEST, REQUEST, { ...REQUEST, uuid: BOB }]) ada.call(request)
  t.same(ada.take(), ['call 1 to bob', 'call 4 to bob'])
  ada.serve(EVE)
  t.same(ada.take(), ['call 2 to eve'])
  ada.awaitsServers = false
  ada.caller.handleRoom(0)
  t.same(ada.take(), ['call 3 to eve'])
})

t.test('a large call waits for room at its callee (calls.md 2.6)', async (t) => {
  const ada = new TestCaller(BOB)
  const large = { args: [new Float32Array(5_000)] }
  ada.catalogs.set(BOB, { roomBytes: 0, services: new Map() })
  ada.call(REQUEST, large)
  ada.call(REQUEST, large)
  t.same(ada.take(), ['call 1 to bob'])
  ada.hear(BOB, result(1))
  t.same(ada.take(), ['call 2 to bob'])
})

t.test('calls fail for which a callee has no memory (calls.md 3.5)', async (t) => {
  const bob = new TestCallee()
  const offer = (uuid, id, memoryBytes) => {
    const call = { type: 'call', id, service: 'lamp', method: 'set', value: [], isIdempotent: true }
    if (!bob.callee.admit(uuid, { id, memoryBytes })) return
    bob.callee.handleMessage(uuid, call, memoryBytes)
  }
  for (const id of [1, 2, 3]) offer(BOB, id, 600_000)
  offer(BOB, 2, 600_000)
  offer(BOB, 4, 100)
  t.same(bob.take(), ['busy 3 to bob'], 'one caller gets half of it')
  offer(EVE, 1, 900_000)
  offer(EVE, 2, 200_000)
  offer(ADA, 1, 200_000)
  t.same([bob.take(), bob.callee.memoryBytes], [['busy 2 to eve'], 2_300_100])
  for (const call of bob.start()) bob.end(call)
  t.equal(bob.callee.memoryBytes, 0)
  t.equal(bob.callee.roomBytes, 250_000)
})

t.test('a callee limits the calls of all callers together (calls.md 3.5)', async (t) => {
  const bob = new TestCallee()
  for (let id = 0; id <= 65_536; id++) {
    const call = { type: 'call', id, service: 'lamp', method: 'set', value: [] }
    bob.callee.handleMessage(`${id % 20}`, call)
  }
  t.same(bob.take(), ['busy 65536 to eve'])
})

t.test('calls whose handlers never return are forgotten (calls.md 3.6)', async (t) => {
  const bob = new TestCallee('turn')
  bob.hear(1)
  bob.hear(2, 'set', true)
  bob.hear(3, 'turn')
  const [first] = bob.start()
  bob.callee.handleMessage(BOB, { type: 'cancel', id: 1 })
  bob.callee.handleExit(BOB)
  const counts = [0, 10_000, 60_000].map((now) => {
    t.ok(bob.callee.pollTimeout() <= now)
    bob.callee.handleTimeout(now)
    return bob.callee.running
  })
  t.same(counts, [3, 2, 1], 'the one with the turn stays')
  bob.end(first)
  t.same([bob.callee.running, bob.callee.pollTimeout()], [1, Number.POSITIVE_INFINITY])
})

t.test('a cancelled call keeps its turn, and is reported (calls.md 3.8, 3.9)', async (t) => {
  const bob = new TestCallee('turn')
  for (const id of [1, 2]) bob.hear(id, 'turn')
  const [first] = bob.start()
  t.same(bob.pass(0, 5_000), [], 'its caller still waits')
  bob.cancel(1)
  bob.cancel(2)
  t.same(bob.pass(5_000, 5_999), ['abort 1'])
  t.same(bob.pass(6_000, 100_000), ['blocked by 1'], 'once, because no call waits any more')
  bob.hear(3, 'turn')
  t.same(bob.start(), [])
  t.same(bob.pass(100_000, 101_000), ['blocked by 1', 'blocked by 1'])
  bob.end(first)
  t.match(bob.start(), wholeList([{ id: 3 }]))
  t.same([bob.pass(101_000, 200_000), bob.callee.pollTimeout()], [[], Number.POSITIVE_INFINITY])
})

t.test('a turn outlasts its service (calls.md 3.8)', async (t) => {
  const bob = new TestCallee('turn')
  bob.hear(1, 'turn')
  const [first] = bob.start()
  bob.callee.withdraw('lamp')
  bob.callee.serve('lamp', new Set(['turn']))
  bob.hear(2, 'turn')
  t.same(bob.start(), [])
  bob.end(first)
  t.match(bob.start(), wholeList([{ id: 2 }]))
})

t.test('an idempotent call without a caller blocks for a minute (calls.md 3.10)', async (t) => {
  for (const isBack of [false, true]) {
    const bob = new TestCallee('turn')
    bob.hear(1, 'turn', true)
    bob.start()
    bob.callee.handleExit(BOB)
    t.same(bob.pass(0, 100_000), [], 'it goes on while no call waits')
    bob.hear(2, 'turn')
    bob.start()
    t.same(new Set(bob.pass(100_000, 159_999)), new Set(['blocked by 1']))
    if (isBack) bob.hear(1, 'turn', true)
    t.same(bob.pass(160_000, 160_000), isBack ? [] : ['abort 1'])
  }
})

t.test('an answer that waits holds up only the calls of its caller (calls.md 3.11)', async (t) => {
  const bob = new TestCallee('turn')
  for (const id of [1, 2]) bob.hear(id, 'turn')
  const [first] = bob.start()
  bob.callee.holdAnswer(first, { type: 'result', value: 1 })
  bob.hear(3, 'turn')
  t.same(bob.start(), [])
  const call = { type: 'call', id: 9, service: 'lamp', method: 'turn', value: [] }
  bob.callee.handleMessage(EVE, call)
  const [other] = bob.start()
  bob.end(first)
  t.same([other.id, bob.start()], [9, []])
  bob.end(other)
  const [second] = bob.start()
  bob.callee.holdAnswer(second, { type: 'end' })
  bob.end(second)
  t.match([second, ...bob.start()], wholeList([{ id: 2 }, { id: 3 }]))
})

t.test('a stream that is not read is reported, and goes on (calls.md 3.12)', async (t) => {
  const bob = new TestCallee('turn')
  for (const id of [1, 2]) bob.hear(id, 'turn')
  const [first] = bob.start()
  bob.callee.setUnread(first, true)
  t.same(bob.pass(0, 9_999), [])
  t.same(new Set(bob.pass(10_000, 100_000)), new Set(['blocked by 1']))
  bob.callee.setUnread(first, false)
  t.same(bob.pass(100_000, 200_000), [])
  bob.callee.setUnread(first, true)
  bob.pass(200_000, 200_000)
  bob.cancel(1)
  bob.callee.setUnread(first, false)
  t.same(bob.pass(200_000, 201_000), ['abort 1', 'blocked by 1'])
})

t.test('a callee that stops cancels idempotent calls too (calls.md 3.13)', async (t) => {
  const bob = new TestCallee('turn')
  bob.hear(1, 'turn', true)
  const [first] = bob.start()
  bob.callee.handleExit(BOB)
  bob.callee.handleStop()
  bob.hear(1, 'turn', true)
  t.same([bob.take(), bob.start()], [['abort 1'], []])
  bob.end(first)
  t.match(bob.start(), wholeList([{ id: 1, isAborted: false }]))
})

t.test('a stream waits until its bytes are taken (calls.md 4.2)', async (t) => {
  const bob = new TestCallee()
  const message = { type: 'call', id: 1, service: 'lamp', method: 'film', value: [] }
  bob.callee.handleMessage(BOB, message)
  const [call] = bob.start()
  bob.callee.openStream(call)
  while (call.hasCredit) bob.callee.sendValue(call, new Uint8Array(1_500_000))
  t.equal(call.credit, 61)
  bob.callee.handleMessage(BOB, { type: 'more', id: 1, count: 1 })
  t.ok(call.hasCredit)
})

t.test(
  'an idempotent call that waits for a validator ends with its caller (calls.md 3.4)',
  async (t) => {
    const bob = new TestCallee()
    bob.hear(1, 'set', true)
    bob.start()[0].isHeld = true
    bob.callee.handleExit(BOB)
    t.same(bob.take(), ['abort 1'])
  },
)

t.test('a callee ends the calls that have lost their right (calls.md 6.1)', async (t) => {
  const bob = new TestCallee()
  bob.hear(1, 'set')
  bob.hear(2, 'read')
  bob.start()
  const refusalOf = ({ id }) => (id === 1 ? 'no rule' : undefined)
  bob.callee.forbid(refusalOf)
  t.same(bob.take(), ['forbidden 1 to bob', 'abort 1'])
  bob.callee.forbid(refusalOf)
  t.same(bob.take(), [], 'once')
})

t.test('calls leave a callee that has lost its right (calls.md 6.2)', async (t) => {
  const ada = new TestCaller(BOB)
  ada.call(REQUEST)
  ada.call(AGAIN)
  ada.serve(EVE)
  ada.take()
  ada.caller.reconsider(() => undefined, 0)
  t.same(ada.take(), [])
  ada.serve(BOB, 0, [])
  ada.caller.reconsider((uuid) => (uuid === BOB ? 'no rule' : undefined), 0)
  t.same(ada.take(), ['cancel 1 to bob', 'cancel 2 to bob', 'call 2 to eve'])
  ada.hear(BOB, result(2))
  t.same(ada.ended, ['error'])
})
