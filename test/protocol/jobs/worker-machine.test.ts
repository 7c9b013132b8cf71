/** A worker of a queue, without a network or a disk. */

import t from 'tap'
import { WorkerMachine } from '../../../protocol/jobs/worker-machine.ts'

const job = (ticket, isOnce = false) => ({ ticket, id: ticket, attempt: 1, data: '1', isOnce })

/** The worker has met the host `h` of the queue `q`. */
function open(outcomes = [], sessions = []) {
  const machine = new WorkerMachine('s', 2, { outcomes, sessions })
  const effects = () => {
    const all = []
    for (let one = machine.pollEffect(); one; one = machine.pollEffect()) {
      all.push(
        [one.type, one.ticket ?? one.assignment?.ticket ?? [], one.cause ?? []].flat().join(' '),
      )
    }
    return all
  }
  const ask = (fields = {}, { host = 'h', at = 0, answeredAt = at } = {}) => {
    const request = machine.request(host, at)
    const empty = { queue: 'q', lostAfterMs: 60_000, waitedMs: 0, assignments: [], revoked: [] }
    machine.handleAnswer({ ...empty, ...fields }, answeredAt)
    return request
  }
  machine.handleHosts(['h'])
  const hadNews = machine.hasNews
  ask()
  return { machine, effects, ask, hadNews }
}

t.test('jobs.md 5.1: a handler is aborted 64 s after the host has last answered', async (t) => {
  const { machine, effects, ask } = open()
  ask({ assignments: [job('a'), job('b', true), job('c')], waitedMs: 5_000 }, { answeredAt: 9_000 })
  t.same([effects(), machine.pollTimeout()], [['start a'], 69_000])
  ask({}, { at: 9_000 })
  t.same(effects(), ['start b'])
  t.has(ask({}, { at: 10_000 }), { held: ['a', 'b'], room: 0, mayWait: true })
  machine.handleTimeout(73_999)
  t.same(effects(), [])
  machine.handleTimeout(74_000)
  t.same([effects(), machine.pollTimeout()], [['abort a cut-off'], Number.POSITIVE_INFINITY])
})

t.test('jobs.md 5.2: an assignment that arrives too late is given back', async (t) => {
  const { effects, ask } = open()
  ask({ assignments: [job('a', true)] }, { answeredAt: 64_000 })
  t.same([effects(), ask().held], [[], []])
})

t.test('jobs.md 5.3: a revoked job takes its place until its handler ends', async (t) => {
  const { machine, effects, ask } = open()
  ask({ assignments: [job('a', true)] })
  ask()
  ask({ revoked: ['a'] })
  t.same(effects(), ['start a', 'abort a revoked'])
  const { held, room } = ask()
  machine.handleOutcome({ ticket: 'a', type: 'interrupted', message: 'revoked' })
  t.same([held, room, ask().room], [[], 1, 2])
})

t.test('jobs.md 5.4: an outcome is sent until a host of its queue has answered', async (t) => {
  const large = { type: 'done', result: 'x'.repeat(200_000), queue: 'q' }
  const saved = [
    { ticket: 'a', ...large },
    { ticket: 'b', ...large },
    { ticket: 'c', type: 'released', queue: 'old' },
  ]
  const { machine, effects, ask, hadNews } = open(saved)
  t.same([hadNews, machine.hasNews, machine.owedCount], [true, true, 3])
  t.has(machine.request('h', 0), {
    outcomes: [{ ticket: 'a' }],
    held: ['b'],
    room: 1,
    mayWait: false,
  })
  ask({ revoked: ['b'] })
  ask()
  t.same([effects(), machine.hasNews, machine.owedCount], [['forget a', 'forget b'], false, 1])

  machine.handleHosts([])
  ask({ queue: 'old' })
  machine.handleHosts(['other'])
  for (let count = 0; count < 2; count++) ask({ queue: 'old' }, { host: 'other' })
  t.same(effects(), ['forget c'])
})

t.test('the latest progress is sent until the host has it', async (t) => {
  const { machine, ask } = open()
  ask({ assignments: [job('a')] })
  for (const ticket of ['a', 'ended']) machine.handleProgress(ticket, '1')
  machine.request('h', 0)
  t.same([ask().progress, ask().progress], [[{ ticket: 'a', value: '1' }], []])
})

t.test('jobs.md 5.5: a stopping worker starts nothing, and spares unrepeatable jobs', async (t) => {
  const { machine, effects, ask } = open()
  ask({ assignments: [job('a'), job('b', true)] })
  ask()
  machine.leave()
  machine.hurry()
  machine.handleOutcome({ ticket: 'a', type: 'released' })
  t.has(ask({ assignments: [job('c')] }), { room: 0, mayWait: true })
  machine.handleOutcome({ ticket: 'b', type: 'done' })
  t.ok(machine.hasUnrepeatable)
  t.has(ask(), { mayWait: false })
  t.notOk(machine.hasUnrepeatable)
  t.same(effects(), ['start a', 'start b', 'abort a stop', 'forget a', 'forget b'])
})

t.test('jobs.md 5.6: a clone of the host has no say while the original is present', async (t) => {
  const { machine, effects, ask } = open()
  ask({ assignments: [job('a'), job('b')] })
  effects()
  machine.handleProgress('a', '1')
  machine.handleOutcome({ ticket: 'b', type: 'done' })
  machine.handleHosts(['h', 'clone'])
  const askClone = () => ask({ revoked: ['a'] }, { host: 'clone' })
  askClone()
  t.same([askClone().mayWait, effects()], [false, []])
  machine.handleHosts(['clone'])
  askClone()
  t.same(effects(), ['abort a revoked', 'forget b'])
})

t.test('jobs.md 5.7: an unrepeatable job starts when the host knows who has it', async (t) => {
  const { machine, effects, ask } = open()
  ask({ assignments: [job('a', true)] })
  t.has(machine.request('h', 0), { held: ['a'], room: 1, mayWait: false, takesOffers: true })
  ask({}, { answeredAt: 64_000 })
  t.same([effects(), machine.hasNews], [[], true], 'neither a lost nor a stale answer counts')
  ask({}, { at: 64_000 })
  t.same([effects(), machine.hasNews], [['start a'], false])
})

for (const [cause, decline] of Object.entries({
  stops: ({ machine }) => machine.leave(),
  pauses: ({ machine }) => machine.pause(1_000, 0),
  'is cut off': ({ machine }) => machine.handleTimeout(64_000),
  'loses the offer': ({ ask }) => ask({ revoked: ['a'] }),
})) {
  t.test(`jobs.md 5.7: a worker that ${cause} gives an unstarted job back`, async (t) => {
    const worker = open()
    worker.ask({ assignments: [job('a', true)] })
    decline(worker)
    t.same(worker.ask().outcomes, [{ ticket: 'a', type: 'released', isUntouched: true }])
    t.same(worker.effects(), ['forget a'])
  })
}

t.test('jobs.md 5.8: a pausing worker starts nothing, and keeps its running jobs', async (t) => {
  const { machine, effects, ask } = open()
  ask({ assignments: [job('a')] })
  machine.request('h', 0)
  machine.pause(0, 0)
  t.equal(machine.pollTimeout(), 100)
  for (const ms of [5_000, 1_000]) machine.pause(ms, 0)
  const answer = { queue: 'q', lostAfterMs: 60_000, waitedMs: 0, revoked: [] }
  machine.handleAnswer({ ...answer, assignments: [job('b')] }, 0)
  machine.handleTimeout(4_999)
  const { held, room } = ask()
  t.same([held, room, effects()], [['a'], 0, ['start a']])
  machine.handleTimeout(5_000)
  t.same([effects(), ask().room], [['resume'], 1])
})

t.test('jobs.md 5.9: former sessions are named once, after their outcomes', async (t) => {
  const large = { type: 'done', result: 'x'.repeat(200_000), queue: 'q' }
  const { machine, ask } = open([{ ticket: 'a', ...large }], ['before'])
  const requests = [ask(), machine.request('h', 0), ask(), ask()]
  t.strictSame(
    requests.map(({ formerSessions }) => formerSessions),
    [undefined, ['before'], ['before'], undefined],
  )
})
