/** What a clean stop of a worker or a host does to jobs. */

import t from 'tap'
import { defineQueue, hostQueue, work } from '../../../../src/libraries/jobs/index.ts'
import { SIGNAL_STEPS } from '../../../../src/node/node-internals.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { openWarehouse, picks, untilAborted } from './warehouse.ts'

const plain = defineQueue('picks')

/** The worker `ada` has no state folder, and has begun the job `a`. */
async function startJob(t, handle, settings = {}) {
  const house = await openWarehouse(t, settings, plain)
  const { simulation, node, until, add, queue } = house
  const ada = await node('ada', {})
  const warnings = []
  ada.on('warning', (warning) => warnings.push(warning))
  let hasBegun = false
  const handler = (_, context) => {
    hasBegun = true
    return handle(context, (ms) => simulation.sleep(ms))
  }
  await until(work(ada, plain, handler))
  await add('a')
  await simulation.runUntil(() => hasBegun)

  /** @returns the job after the stop, and how many seconds that has taken. */
  const stop = async (options = {}) => {
    const beganAt = simulation.now
    await until(ada.stop(options))
    const seconds = Math.round((simulation.now - beganAt) / 1_000)
    return { ...(await until(queue.get('a'))), seconds }
  }
  return { ...house, ada, warnings, stop }
}

for (const [how, handle] of Object.entries({
  throws: ({ signal }) => untilAborted(signal),
  returns: ({ signal }) => untilAborted(signal).catch(() => {}),
})) {
  t.test(`a clean stop uses up no attempt of a handler that ${how} at the abort`, async (t) => {
    const { add, worker, result, run, starts, until, node } = await openWarehouse(t, {}, plain)
    const ada = await node('ada', {})
    await until(work(ada, plain, (_, context) => starts.push('ada') && handle(context)))
    await add('a')
    await run(3_000)
    await worker('bob')
    await until(ada.stop())
    await run(2_000)
    t.same([starts, await result('a')], [['ada', 'bob a 2'], { by: 'bob' }])
  })
}

t.test('a stop waits for a handler that goes on, and delivers its result', async (t) => {
  const { simulation, add, worker, queue, run, until, office } = await openWarehouse(t)
  const ada = await worker('ada', (_, sleep) => sleep(10_000))
  await until(work(office, picks, () => simulation.sleep(20_000).then(() => ({ by: 'office' }))))
  await add('a', { to: 'ada' })
  await add('b', { to: 'office' })
  await run(3_000)
  await until(ada.stop())
  t.match(await until(queue.get('a')), { state: 'done' })

  await until(office.stop())
  await until(office.start().then(() => hostQueue(office, picks)))
  t.match(await until(queue.get('b')), { state: 'done' }, 'also on the node of the host')
})

t.test('waiting workers and clients do not delay the stop of a host', async (t) => {
  const { simulation, add, worker, queue, run, until, office } = await openWarehouse(t)
  const ada = await worker('ada')
  await worker('bob')
  await add('a', { to: 'carol' })
  queue.result('a').catch(() => {})
  await run(3_000)
  const beganAt = simulation.now
  await until(ada.stop())
  await until(office.stop())
  t.ok(simulation.now - beganAt < 200)
})

for (const [what, options, abortMs] of [
  ['a stop', {}, 5_000],
  ['a stop with a long lingerMs', { lingerMs: 60_000 }, 5_000],
  ['a stop with a short lingerMs', { lingerMs: 6_000 }, 2_000],
]) {
  for (const [ms, state] of [
    [abortMs - 200, 'done'],
    [abortMs + 200, 'waiting'],
  ]) {
    t.test(`after ${what}, a job of ${ms} ms that has taken its signal is ${state}`, async (t) => {
      const { stop } = await startJob(t, async ({ signal }, sleep) => {
        signal.throwIfAborted()
        await sleep(ms)
      })
      t.has(await stop(options), { state })
    })
  }
}

for (const [how, handle] of Object.entries({
  'has never taken its signal': (_, sleep) => sleep(8_000),
  'returns a value': ({ signal }) => untilAborted(signal).catch(() => 'half'),
})) {
  t.test(`after the abort, a handler that ${how} has finished its job`, async (t) => {
    const { stop } = await startJob(t, handle)
    t.has(await stop(), { state: 'done' })
  })
}

t.test('a handler that first looks at its signal after the abort has given up', async (t) => {
  const { stop } = await startJob(t, async (context, sleep) => {
    await sleep(8_000)
    t.ok(context.signal.aborted)
  })
  t.has(await stop(), { state: 'waiting' })
})

const killed = Object.assign(new Error('killed'), { signal: 'SIGTERM' })
for (const [when, stopMs, error] of [
  ['before its signal is aborted', 900, new Error('exit code 255')],
  ['because its child has got the signal first', 1_100, killed],
  ['with that as its cause', 1_100, new Error('no video', { cause: killed })],
]) {
  t.test(`a stop uses up no attempt of a handler that throws ${when}`, async (t) => {
    const handle = (_, sleep) => sleep(1_000).then(() => Promise.reject(error))
    const { run, stop, warnings } = await startJob(t, handle)
    await run(stopMs)
    t.has(await stop(), { state: 'waiting', attempt: 1, error: undefined })
    t.strictSame(warnings, [])
  })
}

for (const [how, end] of Object.entries({
  'is killed during its stop after a signal': (lyre) => {
    SIGNAL_STEPS.noteSignal(lyre)
    void lyre.stop()
  },
  'gets a signal during its stop, and is killed': (lyre) => {
    void lyre.stop()
    lyre.clock.schedule(50, () => {
      SIGNAL_STEPS.noteSignal(lyre)
      void lyre.stop()
    })
  },
  'exits at a signal': (lyre) => SIGNAL_STEPS.stopAtExit(lyre),
})) {
  t.test(`jobs.md 8: a worker that ${how} uses up no attempt`, async (t) => {
    const house = await openWarehouse(t, { attemptsMax: 2 })
    const { simulation, add, worker, run, result } = house
    await add('a')
    for (const name of ['ada', 'bob']) {
      const lyre = await worker(name, (_, sleep) => sleep(600_000))
      await run(3_000)
      end(lyre)
      await run(100)
      simulation.crash(lyre)
      await run(90_000)
    }
    await worker('carol')
    t.same(await result('a'), { by: 'carol' })
  })
}

t.test('jobs.md 8: a job fails if each of its crashes makes the program stop', async (t) => {
  const { simulation, add, worker, run, until, queue } = await openWarehouse(t, { attemptsMax: 2 })
  await add('a')
  for (const name of ['ada', 'bob']) {
    const lyre = await worker(name, (_, sleep) => sleep(600_000))
    await run(3_000)
    void lyre.stop()
    await run(500)
    simulation.crash(lyre)
    await run(90_000)
  }
  t.has(await until(queue.get('a')), { state: 'failed', error: { code: 'interrupted' } })
})

t.test('a child process that is killed without a stop uses up an attempt', async (t) => {
  const { result } = await startJob(t, () => Promise.reject(killed))
  await t.rejects(result('a'), { code: 'failed', message: /killed$/ })
})

t.test('with attemptsMax 1, a handler that throws during a stop fails its job', async (t) => {
  const handle = (_, sleep) => sleep(5_000).then(() => Promise.reject(killed))
  const { stop } = await startJob(t, handle, { attemptsMax: 1 })
  t.has(await stop(), { state: 'failed', error: { code: 'failed' } })
})

for (const [what, seconds, options, isSignalled] of [
  ['a stop', 59, {}, false],
  ['a stop after a signal', 59, {}, true],
  ['a stop with lingerMs', 199, { lingerMs: 200_000 }, false],
]) {
  const startOnce = async (t, ms) => {
    const house = await startJob(t, (_, sleep) => sleep(ms), { attemptsMax: 1 })
    if (isSignalled) SIGNAL_STEPS.noteSignal(house.ada)
    return house
  }

  t.test(`with attemptsMax 1, a job gets the whole time of ${what}`, async (t) => {
    const { stop, warnings } = await startOnce(t, 1_000 * (seconds - 1))
    t.has(await stop(options), { state: 'done', seconds: seconds - 1 })
    t.strictSame(warnings, [])
  })

  t.test(`with attemptsMax 1, ${what} names the job that it abandons`, async (t) => {
    const { stop, warnings } = await startOnce(t, 600_000)
    t.has(await stop(options), { state: 'running', seconds })
    t.match(warnings, wholeList([{ code: 'job-abandoned', text: /the job a of the queue picks/ }]))
  })
}

t.test('a job that may run again gets only the time of a call after its abort', async (t) => {
  const { stop, warnings } = await startJob(t, (_, sleep) => sleep(600_000))
  t.has(await stop(), { state: 'running', seconds: 5 + 31 })
  t.strictSame(warnings, [])
})

/** Notes the hook and the event `stop` with the second in which they come. */
function noteOrder({ ada, simulation }, order) {
  const beganAt = simulation.now
  const note = (what) => order.push(`${what} ${Math.floor((simulation.now - beganAt) / 1_000)}`)
  ada.beforeStop(() => void note('hook'))
  ada.on('stop', () => note('stop'))
}

for (const [what, handle, expected, settings] of [
  ['a job that finishes', (_, sleep) => sleep(3_500), ['job', 'hook 3', 'stop 3']],
  ['the abort of a long job', ({ signal }) => untilAborted(signal), ['job', 'hook 5', 'stop 5']],
  ['5 s of a job that goes on', (_, sleep) => sleep(9_000), ['hook 5', 'stop 6', 'job']],
  [
    'no job that may run once',
    (_, sleep) => sleep(3_500),
    ['hook 0', 'stop 1', 'job'],
    { attemptsMax: 1 },
  ],
]) {
  t.test(`the hooks and the event stop wait for ${what}`, async (t) => {
    const order = []
    const noting = (...args) => handle(...args).finally(() => order.push('job'))
    const house = await startJob(t, noting, settings)
    noteOrder(house, order)
    await house.stop()
    t.same(order, expected)
  })
}

t.test('a stop names the job that it waits for, before and after the abort', async (t) => {
  const { ada, run } = await startJob(t, (_, sleep) => sleep(20_000))
  void ada.stop()
  for (const ms of [2_000, 6_000]) {
    await run(ms)
    t.same(SIGNAL_STEPS.awaitedBy(ada), ['a job of the queue picks'])
  }
})

t.test('a job gets the events of its node during a stop', async (t) => {
  const house = await startJob(t, async (_, sleep) => {
    await sleep(2_000)
    const heard = new Promise((resolve) => house.ada.on('value', resolve))
    house.shop.set('level', 20)
    await heard
  })
  t.has(await house.stop(), { state: 'done', seconds: 2 })
})

for (const [when, stopMs] of [
  ['begins the stop', undefined],
  ['joins a stop', 500],
]) {
  t.test(`a job that ${when} and awaits it is not waited for`, async (t) => {
    let stoppingMs: number | undefined
    const house = await startJob(t, async (_, sleep) => {
      await sleep(1_000)
      const calledAt = house.simulation.now
      await house.ada.stop()
      stoppingMs = house.simulation.now - calledAt
    })
    if (stopMs !== undefined) await house.run(stopMs).then(() => house.stop())
    await house.run(2_000)
    t.ok(stoppingMs < 200)
  })
}

t.test('a job that calls stop() as its last step is done', async (t) => {
  const { ada, run, until, queue } = await startJob(t, async ({ signal }, sleep) => {
    await sleep(1_000)
    signal.throwIfAborted()
    void ada.stop()
  })
  await run(2_000)
  t.has([ada.state, await until(queue.get('a'))], ['stopped', { state: 'done' }])
})

t.test('a job that awaits stop() leaves the other jobs their time', async (t) => {
  const { worker, add, run, until, queue } = await openWarehouse(t)
  await add('a')
  await add('b')
  const handle = ({ id }, sleep) =>
    id === 'a' ? sleep(1_000).then(() => ada.stop()) : sleep(4_000)
  const ada = await worker('ada', handle, { concurrency: 2 })
  await run(4_800)
  t.has([ada.state, await until(queue.get('b'))], ['stopped', { state: 'done' }])
})

t.test('the hooks do not wait for a job that was aborted before the stop', async (t) => {
  const house = await startJob(t, (_, sleep) => sleep(20_000))
  await house.until(house.queue.cancel('a'))
  await house.run(1_000)
  const order = []
  noteOrder(house, order)
  await house.stop()
  t.same(order, ['hook 0', 'stop 1'])
})
