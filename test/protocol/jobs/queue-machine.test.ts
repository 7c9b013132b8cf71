/** The host of a queue, without a network or a disk. */

import t from 'tap'
import { DEFAULT_SETTINGS } from '../../../protocol/jobs/jobs.ts'
import { QueueMachine } from '../../../protocol/jobs/queue-machine.ts'

/** A worker's session has its name. */
function open(settings = {}, { jobs = [], isDamaged = false } = {}) {
  const run = jobs.length === 0 ? 'r' : 'next'
  const setup = { id: 'q', run, settings: { ...DEFAULT_SETTINGS, ...settings }, jobs, isDamaged }
  const machine = new QueueMachine(setup, 0)
  const host = {
    machine,
    now: 0,
    sequence: 0,
    effects: [],
    job: (id) => machine.jobs.get(id),
    add: (id, more = {}) => machine.add({ id, digest: 'd', data: '1', ...more }),
    saved: () => [...machine.jobs.all()].map((job) => ({ ...job })),
    /** @returns the answers, by worker. */
    pass(ms = 0) {
      host.now += ms
      machine.handleTimeout(host.now)
      host.effects = []
      for (let one = machine.pollEffect(); one; one = machine.pollEffect()) host.effects.push(one)
      const answers = host.effects.filter(({ type }) => type === 'answer')
      return Object.fromEntries(answers.map(({ call, answer }) => [call, answer]))
    },
    send(worker, fields = {}) {
      const lists = { held: [], outcomes: [], progress: [] }
      const request = { queue: 'q', session: worker, sequence: ++host.sequence, room: 1, ...lists }
      machine.handleExchange(worker, { ...request, mayWait: false, ...fields }, worker, host.now)
    },
    ask(worker, fields = {}) {
      host.send(worker, fields)
      return host.pass()[worker]
    },
    take: (worker) => host.ask(worker).assignments[0],
    report: (worker, { ticket }, type, more = {}) =>
      host.ask(worker, { room: 0, outcomes: [{ ticket, type, ...more }] }),
  }
  return host
}

const idsOf = (answer) => answer.assignments.map(({ id }) => id)

t.test('jobs.md 2.1: a known id changes nothing', async (t) => {
  const { add, saved } = open()
  t.same(
    [add('a'), add('a'), add('a', { digest: 'e' }), add('a', { to: 'ada' })],
    ['added', 'known', 'conflict', 'conflict'],
  )
  t.equal(saved().length, 1)
})

t.test('jobs.md 2.2: a full queue refuses jobs, and takes results', async (t) => {
  const { add, take, report, job } = open({ bytesMax: 700 })
  t.same([add('a'), add('b'), add('c'), add('a')], ['added', 'added', 'full', 'known'])
  report('ada', take('ada'), 'done', { result: '€'.repeat(2 ** 24 + 1_000) })
  t.same([job('a').state, take('ada'), job('b').state], ['done', undefined, 'waiting'])
})

t.test('jobs.md 2.3: only final jobs are forgotten, after keepMs', async (t) => {
  const { add, take, report, pass, saved, machine } = open({ keepMs: 1_000, attemptsMax: 1 })
  for (const id of ['done', 'failed', 'done later', 'waiting']) add(id)
  report('ada', take('ada'), 'done')
  report('ada', take('ada'), 'failed')
  pass(999)
  report('ada', take('ada'), 'done')
  t.same([saved().length, machine.pollTimeout()], [4, 1_000])
  pass(1)
  t.equal(saved().length, 3)
  pass(1e12)
  t.same(
    saved().map(({ id }) => id),
    ['failed', 'waiting'],
  )
  t.equal(machine.pollTimeout(), Number.POSITIVE_INFINITY)
})

t.test(
  'jobs.md 2.4, 3.7: a cancelled job is final, and its worker learns it at once',
  async (t) => {
    const { add, take, send, pass, report, job, machine } = open({ attemptsMax: 1 })
    for (const id of ['a', 'b']) add(id)
    const first = take('ada')
    t.notOk(machine.discard(job('a'), 0))
    send('ada', { held: [first.ticket], room: 0, mayWait: true })
    t.same([machine.cancel(job('a'), 0), machine.cancel(job('a'), 0)], [true, true])
    t.same(pass().ada.revoked, [first.ticket])
    report('ada', first, 'done')
    t.has(job('a'), { state: 'cancelled', data: undefined })

    report('ada', take('ada'), 'failed')
    t.same([machine.cancel(job('b'), 0), machine.discard(job('b'), 0)], [false, true])
  },
)

t.test('jobs.md 2.5: a repeated retry does not run a job once more', async (t) => {
  const { add, take, report, job, machine } = open({ attemptsMax: 1 })
  add('a')
  report('ada', take('ada'), 'failed')
  t.same([machine.retry(job('a'), 1), machine.retry(job('a'))], [true, true])
  report('ada', take('ada'), 'failed')
  machine.retry(job('a'), 1)
  t.has(job('a'), { state: 'failed', attempt: 2 })
  machine.discard(job('a'), 0)
  t.notOk(machine.retry(job('a')))
})

t.test('jobs.md 3.2: a foreign, stale or surplus request changes nothing', async (t) => {
  const { add, ask, send, job } = open()
  add('a')
  t.has(ask('ada', { queue: '' }), { queue: 'q', assignments: { length: 0 } })
  ask('ada', { sequence: 9 })
  t.equal(ask('ada', { sequence: 8 }).queue, '')
  t.has(job('a'), { state: 'running', lease: { ticket: 'r.1' } })
  for (let count = 1; count < 4_096; count++) send(`worker ${count}`)
  t.equal(ask('bob').queue, '')
})

t.test('jobs.md 3.3: workers get the oldest jobs that they may take, in turns', async (t) => {
  const { add, send, pass, machine } = open()
  for (const [id, to] of [['a', 'cat'], ['b'], ['c', 'bob'], ['d'], ['e', 'bob'], ['f']])
    add(id, { to })
  t.same(machine.missingWorkers(), ['cat', '', 'bob'])
  send('ada', { room: 2 })
  send('bob', { room: 2 })
  const { ada, bob } = pass()
  t.same(
    [idsOf(ada), idsOf(bob)],
    [
      ['b', 'd'],
      ['c', 'e'],
    ],
  )
  t.same(machine.missingWorkers(), ['cat'])
})

t.test('an answer has only as many large jobs as a slow link can carry', async (t) => {
  const { add, ask } = open()
  for (const id of ['a', 'b', 'c']) add(id, { data: 'x'.repeat(100_000) })
  t.same(idsOf(ask('ada', { room: 3 })), ['a', 'b'])
})

t.test('jobs.md 3.4: each answer follows the changes that have to be saved', async (t) => {
  const host = open()
  host.add('a')
  const { ticket } = host.take('ada')
  const types = () => host.effects.map(({ type }) => type)
  t.same(types(), ['save', 'save', 'answer'])
  const progress = [ticket, ticket, 'other'].map((one) => ({ ticket: one, value: '5' }))
  host.ask('ada', { held: [ticket], progress })
  t.same([types(), host.job('a').progress], [['progress', 'answer'], '5'])
  host.report('ada', { ticket }, 'done')
  t.same(types().slice(-2), ['save', 'answer'])
})

t.test(
  'jobs.md 3.5, 4.4: a job that a worker lacks or gives back keeps its attempts',
  async (t) => {
    const { add, take, report } = open({ attemptsMax: 1 })
    add('a')
    take('ada')
    const second = take('ada')
    t.has(second, { id: 'a', attempt: 1, ticket: 'r.2', isOnce: true })
    report('ada', second, 'released')
    t.has(take('bob'), { id: 'a', attempt: 2 }, 'the next handler learns of the one that began')
  },
)

t.test('jobs.md 3.6: a request waits for news, a wake or its time', async (t) => {
  const host = open()
  const { add, send, pass, machine } = host
  send('ada', { mayWait: true })
  t.same([pass(19_999), machine.pollTimeout()], [{}, 20_000])
  add('a')
  t.has(pass().ada, { waitedMs: 19_999, assignments: [{ id: 'a' }] })

  const busy = { held: ['r.1'], mayWait: true }
  send('ada', busy)
  t.same([pass(1_999), pass(1).ada.waitedMs], [{}, 2_000])
  for (const wake of [() => machine.handleWake('ada', host.now), () => machine.wakeAll(host.now)]) {
    send('ada', busy)
    machine.handleWake('bob', host.now)
    t.same(pass(), {})
    wake()
    t.ok(pass().ada)
  }

  for (const worker of ['bob', 'cat']) send(worker, { mayWait: true })
  machine.handleHangUp('bob')
  add('b')
  t.same(Object.keys(pass()), ['cat'])
})

t.test('jobs.md 4.1, 4.3: a silent worker loses its job, and its result is ignored', async (t) => {
  const { add, take, pass, report, job, ask, machine } = open()
  add('a')
  const first = take('ada')
  pass(65_999)
  t.same([take('bob'), machine.pollTimeout()], [undefined, 66_000])
  pass(1)
  const second = take('bob')
  t.equal(second.attempt, 2)
  t.same(ask('ada', { held: [first.ticket] }).revoked, [first.ticket])
  report('ada', first, 'done', { result: '"ada"' })
  for (const result of ['"bob"', '"again"']) report('bob', second, 'done', { result })
  t.has(job('a'), { state: 'done', result: '"bob"', error: undefined })
})

t.test('jobs.md 4.1: a restarted host waits as long as it has promised', async (t) => {
  const before = open()
  for (const id of ['a', 'b']) before.add(id)
  const held = before.ask('ada', { room: 2 }).assignments.map(({ ticket }) => ticket)
  const { pass, ask, job, add } = open({ lostAfterMs: 1_000 }, { jobs: before.saved() })
  pass(65_000)
  t.same(ask('ada', { held }).revoked, [])
  add('c')
  t.same([job('b').state, job('c').order], ['running', 3])
})

t.test('jobs.md 4.2: failing jobs pause ever longer, and block no other', async (t) => {
  const { add, take, report, pass, job } = open()
  for (const id of ['a', 'b']) add(id)
  report('ada', take('ada'), 'failed')
  pass(1)
  report('ada', take('ada'), 'invalid')
  pass(1_998)
  t.equal(take('ada'), undefined)
  pass(1)
  report('ada', take('ada'), 'failed')
  t.equal(job('a').at, 22_000)
  pass(20_000)
  report('ada', take('ada'), 'failed', { message: 'jammed' })
  t.has(job('a'), { state: 'failed', data: '1', error: { code: 'failed', message: 'jammed' } })
  report('ada', take('ada'), 'interrupted')
  t.has(take('ada'), { id: 'b', attempt: 3 })
})

t.test('jobs.md 3.7, 4.3: a late result replaces the interruption of a job', async (t) => {
  const { add, take, pass, ask, report, job } = open({ attemptsMax: 1 })
  add('a')
  const only = take('ada')
  pass(66_000)
  t.has(job('a'), { state: 'failed', error: { code: 'interrupted' } })
  t.same(ask('ada', { held: [only.ticket] }).revoked, [])
  report('ada', only, 'done')
  t.equal(job('a').state, 'done')
})

t.test('jobs.md 4.5: a refused result is kept, and its job does not run again', async (t) => {
  const { add, take, report, job } = open()
  add('a')
  report('ada', take('ada'), 'result', { result: '7' })
  t.has(job('a'), { state: 'failed', result: '7', attempt: 1 })
})

t.test('jobs.md 6.3: after damage, a job that may run only once does not start', async (t) => {
  const once = open({ attemptsMax: 1 })
  for (const id of ['a', 'b']) once.add(id)
  once.report('ada', once.take('ada'), 'done')
  const jobs = [...once.saved(), { ...once.job('b'), id: 'c', order: 3, attemptsMax: 3 }]
  const states = open({}, { jobs, isDamaged: true })
    .saved()
    .map(({ state }) => state)
  t.same(states, ['done', 'failed', 'waiting'])
})
