/** The host of a queue, without a network or a disk. */

import t from 'tap'
import { DEFAULT_SETTINGS } from '../../../protocol/jobs/jobs.ts'
import { QueueMachine } from '../../../protocol/jobs/queue-machine.ts'

/** A worker's session and its node have its name. */
function open(settings = {}, { jobs = [], isDamaged = false, usualMs = undefined } = {}) {
  const run = jobs.length === 0 ? 'r' : 'next'
  const setup = { id: 'q', run, settings: { ...DEFAULT_SETTINGS, ...settings }, jobs, isDamaged }
  const machine = new QueueMachine({ ...setup, usualMs }, 0)
  const host = {
    machine,
    now: 0,
    sequence: 0,
    effects: [],
    /** The nodes without a connection. */
    down: new Set(),
    job: (id) => machine.jobs.get(id),
    add: (id, more = {}) => machine.add({ id, digest: 'd', data: '1', ...more }),
    saved: () => [...machine.jobs.all()].map((job) => ({ ...job })),
    /** @returns the answers, by worker. */
    pass(ms = 0) {
      host.now += ms
      machine.handleConnections((node) => !host.down.has(node), host.now)
      machine.handleTimeout(host.now)
      host.effects = []
      for (let one = machine.pollEffect(); one; one = machine.pollEffect()) host.effects.push(one)
      const answers = host.effects.filter(({ type }) => type === 'answer')
      return Object.fromEntries(answers.map(({ call, answer }) => [call, answer]))
    },
    send(worker, { uuid = worker, ...fields } = {}) {
      const lists = { held: [], outcomes: [], progress: [] }
      const request = { queue: 'q', session: worker, sequence: ++host.sequence, room: 1, ...lists }
      const sender = { uuid, name: worker }
      machine.handleExchange(worker, { ...request, mayWait: false, ...fields }, sender, host.now)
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
const ticketsOf = (answer) => answer.assignments.map(({ ticket }) => ticket)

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
    const third = take('bob')
    t.has(third, { id: 'a', attempt: 2 }, 'the next handler learns of the one that began')
    report('bob', third, 'released', { isUntouched: true })
    t.has(take('bob'), { id: 'a', attempt: 2 }, 'but not of one that has done nothing')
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

t.test('jobs.md 3.8: an offered job is attempted only when its worker lists it', async (t) => {
  const host = open({ attemptsMax: 1 })
  const { add, ask, pass, job } = host
  const offerTo = (worker) => ticketsOf(ask(worker, { takesOffers: true }))
  add('a')
  pass()
  const lost = offerTo('ada')
  t.same([host.effects.map(({ type }) => type), offerTo('bob')], [['answer'], []])
  pass(66_000)
  t.has(job('a'), { state: 'waiting', attempt: 0, attemptsLeft: 1 })

  offerTo('bob')
  const held = offerTo('bob')
  t.same(ask('ada', { held: lost }).revoked, lost)
  t.same(ask('bob', { held }).revoked, [])
  t.same(
    host.effects.map(({ type }) => type),
    ['save', 'answer'],
  )
  t.has(job('a'), { state: 'running', attempt: 1, worker: 'bob' })
})

t.test('jobs.md 3.8: an offer ends with a cancellation or a restart of the host', async (t) => {
  const before = open({ attemptsMax: 1 })
  before.add('a')
  const held = ticketsOf(before.ask('ada', { takesOffers: true }))
  const after = open({}, { jobs: before.saved() })
  t.match(after.ask('ada', { held }), { revoked: held, assignments: [{ id: 'a', attempt: 1 }] })
  before.machine.cancel(before.job('a'), 0)
  t.same([before.ask('ada', { held }).revoked, before.job('a').state], [held, 'cancelled'])
})

t.test('jobs.md 3.9: a worker without a connection gets no job, and loses its offer', async (t) => {
  const { add, send, ask, pass, take, down } = open({ attemptsMax: 1 })
  send('ada', { mayWait: true })
  down.add('ada')
  add('a')
  t.same(idsOf(pass().ada), [])
  t.same(idsOf(ask('bob', { takesOffers: true })), ['a'])
  down.add('bob')
  t.has(take('cat'), { id: 'a', attempt: 1 })
})

t.test(
  'jobs.md 4.1, 4.3: a silent worker loses its job, and the next result counts once',
  async (t) => {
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
  },
)

t.test('jobs.md 4.1: a restarted host waits as long as it has promised', async (t) => {
  const before = open()
  for (const id of ['a', 'b']) before.add(id)
  const held = ticketsOf(before.ask('ada', { room: 2 }))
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

/** The job `a` runs its third attempt, and the workers of the first two are lost. */
function withLostAttempts(settings = {}) {
  const host = open(settings)
  host.add('a')
  const tickets = ['ada', 'bob', 'cat'].map((worker) => {
    host.pass(66_000)
    return host.take(worker)
  })
  return { ...host, tickets }
}

for (const [how, end] of Object.entries({
  throws: ({ report }, last) => report('cat', last, 'failed'),
  'gives it back': ({ report }, last) => report('cat', last, 'released'),
  'has a refused result': ({ report }, last) => report('cat', last, 'result', { result: '7' }),
  'has never arrived': ({ ask }) => ask('cat'),
  'loses its worker': ({ pass }) => pass(66_000),
})) {
  t.test(`jobs.md 4.6: an earlier result counts when the running attempt ${how}`, async (t) => {
    const host = withLostAttempts()
    const { report, ask, job, tickets } = host
    const [first, second, last] = tickets
    ask('cat', { held: [last.ticket], progress: [{ ticket: last.ticket, value: '5' }] })
    report('bob', second, 'done', { result: '"bob"' })
    report('ada', first, 'done', { result: '"ada"' })
    t.same(ask('cat', { held: [last.ticket] }).revoked, [])
    t.has(job('a'), { state: 'running', progress: '5' })
    end(host, last)
    t.has(job('a'), { state: 'done', result: '"bob"', error: undefined })
  })
}

t.test('jobs.md 4.6: an earlier result ends a failed job, also after a restart', async (t) => {
  const before = withLostAttempts()
  const [first, second] = before.tickets
  before.pass(66_000)
  const { report, job } = open({}, { jobs: before.saved() })
  report('bob', second, 'failed')
  t.has(job('a'), { state: 'failed', error: { code: 'interrupted' } })
  report('ada', first, 'done', { result: '1' })
  t.has(job('a'), { state: 'done', result: '1' })
})

t.test('jobs.md 4.6: a refused earlier result never becomes a valid one', async (t) => {
  const { report, pass, job, tickets } = withLostAttempts({ attemptsMax: 4 })
  const [first, second, third] = tickets
  report('ada', first, 'result', { result: '1' })
  pass(66_000)
  t.has(job('a'), { state: 'waiting', result: undefined })
  report('bob', second, 'result', { result: '2' })
  report('cat', third, 'interrupted')
  t.has(job('a'), { state: 'failed', result: '2', error: { code: 'result' } })
})

t.test('jobs.md 2.4, 4.6: a cancelled job drops an earlier result', async (t) => {
  const { report, job, machine, tickets } = withLostAttempts()
  report('ada', tickets[0], 'done', { result: '1' })
  machine.cancel(job('a'), 0)
  t.has(job('a'), { state: 'cancelled', result: undefined })
})

t.test('jobs.md 4.7: the last attempt after a lost worker runs alone', async (t) => {
  const { add, ask, pass, machine } = open()
  for (const id of ['a', 'b']) add(id)
  for (let count = 0; count < 2; count++) {
    t.same(idsOf(ask('ada', { room: 4 })), ['a', 'b'])
    pass(66_000)
  }
  t.same(machine.missingWorkers(), [''])
  add('c')
  const alone = ask('ada', { room: 4 })
  const held = ticketsOf(alone)
  t.same([idsOf(alone), idsOf(ask('ada', { held, room: 3 }))], [['a'], []])
  t.same(idsOf(ask('ada', { room: 4, outcomes: [{ ticket: held[0], type: 'done' }] })), ['b'])
})

t.test('jobs.md 4.7: the last attempt of a job that has thrown runs beside others', async (t) => {
  const { add, ask, take, report, pass } = open({ attemptsMax: 2 })
  for (const id of ['a', 'b']) add(id)
  report('ada', take('ada'), 'failed')
  pass(2_000)
  t.same(idsOf(ask('ada', { room: 4 })), ['a', 'b'])
})

t.test('jobs.md 4.7: only one busy worker waits to become idle, and not for ever', async (t) => {
  const { add, ask, take, report, pass } = open({ attemptsMax: 2 }, { usualMs: 1_000 })
  for (const id of ['lone', 'a', 'b', 'c', 'd', 'e']) add(id)
  const first = take('cat')
  const ada = { held: ticketsOf(ask('ada', { room: 1 })) }
  const bob = { held: ticketsOf(ask('bob', { room: 2 })) }
  report('cat', first, 'interrupted')
  t.same([idsOf(ask('ada', ada)), idsOf(ask('bob', bob))], [[], ['d']])
  pass(60_001)
  t.same(idsOf(ask('ada', ada)), ['e'])
  t.same(idsOf(ask('cat', { room: 4 })), ['lone'])
})

t.test('jobs.md 4.8: a restarted worker frees the jobs of its former process', async (t) => {
  const { add, ask, pass, job, down } = open()
  for (const id of ['a', 'b']) add(id)
  const [, ticket] = ticketsOf(ask('ada', { room: 2 }))
  const outcomes = [{ ticket, type: 'done' }]
  ask('again', { room: 0, outcomes, formerSessions: ['unknown', 'again', 'ada'] })
  t.equal(job('a').state, 'running', 'a power cut leaves the connection up for a moment')
  down.add('ada')
  pass()
  t.same([job('a').state, job('a').attemptsLeft, job('b').state], ['waiting', 2, 'done'])

  ask('again')
  const third = ask('third', { uuid: 'again', formerSessions: ['again'] })
  t.has(third.assignments[0], { id: 'a', attempt: 3 }, 'the node may keep its uuid')
})

t.test('jobs.md 4.8: a copy of a state folder takes no job from its original', async (t) => {
  const { add, ask, pass, job, down } = open()
  add('a')
  const held = ticketsOf(ask('ada'))
  ask('copy', { formerSessions: ['ada'] })
  ask('ada', { held })
  down.add('ada')
  pass(30_000)
  t.equal(job('a').state, 'running')
})

/** @returns a function that lets a job run for a time, and says whether it counts as hung then. */
function runJob({ add, take, ask, pass, machine }, id) {
  add(id)
  const { ticket } = take('ada')
  const run = (ms, fields = {}) => {
    for (let leftMs = ms; leftMs > 0; leftMs -= 30_000) {
      pass(Math.min(leftMs, 30_000))
      ask('ada', { held: [ticket], room: 0, ...fields })
    }
    return machine.hungJobs().some((job) => job.id === id)
  }
  return { ticket, run }
}

t.test('jobs.md 4.9: a job hangs if others wait, and its progress stands still', async (t) => {
  const host = open()
  const quick = runJob(host, 'quick')
  quick.run(1_000)
  host.report('ada', quick, 'done')

  const { ticket, run } = runJob(host, 'slow')
  host.add('for another', { to: 'bob' })
  t.notOk(run(90_000))
  host.add('waiting')
  t.ok(run(1))
  const progress = [{ ticket, value: '1' }]
  t.same([run(1, { progress }), run(60_000, { progress }), run(1)], [false, false, true])
})

t.test('jobs.md 4.9: the limit follows the longest recent jobs of the queue', async (t) => {
  const HOUR_MS = 3_600_000
  const host = open()
  const first = runJob(host, 'first')
  host.add('second')
  t.notOk(first.run(HOUR_MS), 'nothing is known about the first job')
  host.report('ada', first, 'done')
  host.report('ada', host.take('ada'), 'done')
  const { run } = runJob(host, 'third')
  host.add('waiting')
  t.same([run(9.9 * HOUR_MS), run(1)], [false, true])

  const fresh = open()
  const only = runJob(fresh, 'only')
  fresh.add('waiting')
  t.same([only.run(24 * HOUR_MS), only.run(1)], [false, true])
  const restarted = open({}, { jobs: fresh.saved() })
  restarted.report('ada', only, 'done')
  t.equal(restarted.machine.usualMs, undefined, 'a restarted host has not seen the start')
})

t.test('jobs.md 7.1, 7.3: a moved result frees its memory, and its file at keepMs', async (t) => {
  const { add, take, report, pass, job, machine } = open({ bytesMax: 2_000, keepMs: 1_000 })
  const { results } = machine.jobs
  const lengths = { a: 900, b: 128, c: 900 }
  for (const id of Object.keys(lengths)) add(id)
  for (const length of Object.values(lengths)) {
    report('ada', take('ada'), 'done', { result: 'x'.repeat(length) })
  }
  const [a, c] = results.movable
  t.same([a.id, c.id, results.movableLength, add('d')], ['a', 'c', 1_800, 'full'])

  for (const moved of [a, c]) machine.handleMoved(moved, { file: 'f', offset: 0, bytes: 9 })
  t.same([results.movableLength, results.usesFile('f'), add('d')], [0, true, 'added'])
  pass(1_000)
  machine.handleMoved(a, { file: 'f', offset: 0, bytes: 9 })
  t.same([results.usesFile('f'), job('a')], [false, undefined])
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

/** The worker `ada` stops during the second attempt of the job `a`. */
function stopInSecondAttempt() {
  const host = open()
  host.add('a')
  host.report('ada', host.take('ada'), 'interrupted')
  const assignment = host.take('ada')
  const request = { held: [assignment.ticket], room: 0, isStopping: true }
  host.ask('ada', request)
  const savedCount = host.effects.filter(({ type }) => type === 'save').length
  return { ...host, assignment, savedCount, answer: host.ask('ada', request) }
}

t.test('jobs.md 4.10: a worker that is lost during its stop uses up no attempt', async (t) => {
  const { answer, savedCount, saved } = stopInSecondAttempt()
  t.same([answer.revoked, savedCount], [[], 1])
  const restarted = open({}, { jobs: saved() })
  restarted.pass(70_000)
  t.has(restarted.job('a'), { state: 'waiting', attempt: 2, attemptsLeft: 2 })
})

t.test('jobs.md 4.10: a released job gets its attempt back only once', async (t) => {
  const { assignment, report, job } = stopInSecondAttempt()
  report('ada', assignment, 'released')
  t.has(job('a'), { state: 'waiting', attemptsLeft: 2 })
})

t.test('jobs.md 4.10: a stop gives no second attempt to a job that may run once', async (t) => {
  const { add, take, ask, pass, job } = open({ attemptsMax: 1 })
  add('a')
  ask('ada', { held: [take('ada').ticket], isStopping: true })
  pass(70_000)
  t.has(job('a'), { state: 'failed', error: { code: 'interrupted' } })
})
