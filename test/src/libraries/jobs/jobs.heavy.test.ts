/** Queues between simulated nodes: what clients, workers and hosts do while all of them run. */

import t from 'tap'
import { z } from 'zod'
import { defineQueue, hostQueue, useQueue, work } from '../../../../src/libraries/jobs/index.ts'
import { codesOf, openWarehouse, picks, untilAborted } from './warehouse.ts'

t.test('jobs start in their order, and each client gets the result', async (t) => {
  const { queue, until, worker, starts, result, office } = await openWarehouse(t)
  const ids = await until(Promise.all(['a', 'b', 'c'].map((item) => queue.add({ item }))))
  await worker('ada', (_, __, { item }) => ({ by: item }))
  t.same(await until(Promise.all(ids.map((id) => queue.result(id)))), [
    { by: 'a' },
    { by: 'b' },
    { by: 'c' },
  ])
  t.same(
    starts,
    ids.map((id) => `ada ${id} 1`),
  )
  t.same(await until(useQueue(office, picks).result(ids[0])), { by: 'a' })
  await t.rejects(result('other'), { code: 'unknown', id: 'other' })
})

t.test('an id makes a job unique, whatever the order of its fields, until keepMs', async (t) => {
  const plain = defineQueue('picks')
  const { queue, until, worker, starts, result, run } = await openWarehouse(
    t,
    { keepMs: 9_000 },
    plain,
  )
  const add = (job, to) => until(queue.add(job, { id: 'a', to }))
  await worker('ada')
  await add({ x: 1, y: 2 })
  await result('a')
  await add({ y: 2, x: 1 })
  await t.rejects(add({ x: 2, y: 2 }), { code: 'conflict', id: 'a' })
  await t.rejects(add({ x: 1, y: 2 }, 'bob'), { code: 'conflict' })
  t.same(starts, ['ada a 1'])
  await run(10_000)
  t.equal(await until(queue.get('a')), undefined)
})

t.test('data arrives as a call would carry it, as it was at add()', async (t) => {
  const { queue, until, worker, result } = await openWarehouse(t, {}, defineQueue('picks'))
  const job = { at: new Date(5), page: Uint8Array.of(1, 255), count: 2n, tags: new Set(['ü']) }
  const adding = queue.add(job, { id: 'a' })
  const expected = structuredClone(job)
  job.page[0] = 9
  await until(adding)
  await worker('ada', (_, __, given) => given)
  t.strictSame(await result('a'), expected)
  await t.rejects(queue.add(new URL('http://pi/')), { code: 'invalid', message: /cannot be sent/ })
  await t.rejects(queue.add('x'.repeat(2 ** 20)), { code: 'invalid', message: /limit is 1048576/ })
})

t.test('validators strip what is stored, transform what is read, and keep the order', async (t) => {
  const slowly = z.string().refine(async (item) => {
    if (item === 'slow') for (let turn = 0; turn < 50; turn++) await null
    return item !== 'bad'
  })
  const typed = defineQueue('picks', {
    job: z.object({ item: slowly.transform((item) => `${item}!`) }),
    result: z.object({ by: z.string().transform((by) => `${by}?`) }),
  })
  const { queue, until, worker, result, starts } = await openWarehouse(t, {}, typed)
  const adds = ['slow', 'bad', 'quick'].map((id) => queue.add({ item: id, pin: 4711 }, { id }))
  t.match((await until(Promise.allSettled(adds)))[1].reason, { code: 'invalid' })
  t.strictSame((await until(queue.get('slow'))).job, { item: 'slow' })
  await worker('ada', (_, __, { item }) => ({ by: item, pin: 4711 }))
  t.same(await result('quick'), { by: 'quick!?' })
  t.strictSame((await until(queue.get('quick'))).result, { by: 'quick!' })
  t.same(starts, ['ada slow 1', 'ada quick 1'])
})

t.test('a job for an absent worker blocks no other, and is reported', async (t) => {
  const { add, worker, result, starts, run, office } = await openWarehouse(t)
  await add('a', { to: 'bob' })
  for (const id of ['b', 'c', 'd']) await add(id)
  await worker('ada', (_, sleep) => sleep(9_000), { concurrency: 2 })
  await run(5_000)
  t.same(starts, ['ada b 1', 'ada c 1'])
  await run(60_000)
  t.match(office.problems(), [{ code: 'queue-unserved', text: /wait for bob$/ }])
  await worker('bob')
  t.same(await result('a'), { by: 'bob' })
  await run(2_000)
  t.same(codesOf(office), [])
})

t.test('a job that throws three times stays as a problem until retry or discard', async (t) => {
  const { add, worker, result, queue, until, office, simulation } = await openWarehouse(t)
  const times = []
  await worker('ada', ({ id, attempt }) => {
    if (id === 'a') times.push(simulation.now)
    if (attempt <= 3) throw new Error('the shelf is empty')
  })
  for (const id of ['a', 'b']) await add(id)
  for (const id of ['a', 'b']) await t.rejects(result(id), { code: 'failed', message: /is empty$/ })
  t.same(
    [times[1] - times[0], times[2] - times[1]].map((ms) => Math.round(ms / 1_000)),
    [2, 20],
  )
  t.match(await until(queue.list({ state: 'failed' })), [
    { job: { item: 'a' }, attempt: 3 },
    { id: 'b' },
  ])
  t.match(office.problems(), [{ code: 'job-failed', text: /2 failed jobs.*a: the shelf is empty/ }])

  await until(queue.retry('a'))
  await until(queue.discard('b'))
  t.same(await result('a'), { by: 'ada' })
  await t.rejects(result('b'), { code: 'discarded' })
  await t.rejects(until(queue.retry('a')), { code: 'state', message: /because it is done/ })
  t.same(codesOf(office), [])
})

t.test('the error of a job names the cause of what its handler has thrown', async (t) => {
  const { add, worker, result } = await openWarehouse(t, { attemptsMax: 1 })
  const cause = new Error('connect ECONNREFUSED')
  await worker('ada', ({ id }) => Promise.reject(new Error(id, { cause })))
  await t.rejects(result(await add('fetch failed')), /: fetch failed: connect ECONNREFUSED$/)
  const whole = 'no printer: connect ECONNREFUSED'
  await t.rejects(result(await add(whole)), /has failed: no printer: connect ECONNREFUSED$/)
})

t.test('the error of a job lacks the values of a query', async (t) => {
  const { add, worker, result } = await openWarehouse(t, { attemptsMax: 1 })
  await worker('ada', () => Promise.reject(new Error('GET http://pi/print?key=hunter2')))
  await t.rejects(result(await add('a')), /print\?key=\[hidden\]$/)
})

t.test('a job that is given back uses up no attempt, and its worker pauses', async (t) => {
  const { add, worker, result, run, starts, office } = await openWarehouse(t, { attemptsMax: 1 })
  let hasPaper = false
  const printed = []
  const ada = await worker('ada', ({ id, giveBack }) => {
    if (!hasPaper) giveBack(10_000)
    printed.push(id)
  })
  for (const id of ['a', 'b']) await add(id)
  await run(45_000)
  t.same([starts, [office, ada].flatMap(codesOf)], [Array(5).fill('ada a 1'), []])
  hasPaper = true
  await result('b')
  t.same(printed, ['a', 'b'])
})

t.test('a job stays given back if its handler catches that, and goes to another', async (t) => {
  const { add, worker, result, run, starts } = await openWarehouse(t)
  let late = (_: number) => {}
  await worker('ada', ({ giveBack }) => {
    t.throws(() => giveBack(), /pauseMs of giveBack\(\) has to be a number/)
    t.throws(() => giveBack(60_000), /has given its job back.*not in a callback/)
    late = giveBack
  })
  await add('a')
  await run(3_000)
  t.throws(() => late(1_000), /comes too late/)
  await worker('bob')
  t.same([await result('a'), starts], [{ by: 'bob' }, ['ada a 1', 'bob a 1']])
})

t.test('a client watches the progress of a job, and cancels it', async (t) => {
  const { add, worker, result, queue, until, starts } = await openWarehouse(t)
  await worker('ada', async ({ id, progress, signal }, sleep) => {
    if (id === 'b') return
    t.throws(() => progress('x'.repeat(5_000)), { code: 'ERR_LYRE_USAGE' })
    for (const done of [1, 2]) await sleep(1_000).then(() => progress({ done }))
    await untilAborted(signal)
  })
  for (const id of ['a', 'b']) await add(id)
  const seen = []
  const watch = async () => {
    for await (const { state, progress } of queue.watch('a')) {
      if (state !== 'waiting') seen.push(`${state} ${progress?.done}`)
      if (progress?.done === 2) await queue.cancel('a')
    }
  }
  await until(watch())
  t.same(seen, ['running undefined', 'running 1', 'running 2', 'cancelled undefined'])
  await t.rejects(result('a'), { code: 'cancelled' })
  await result('b')
  t.same(starts, ['ada a 1', 'ada b 1'])
})

t.test('a handler that outlasts its cancelled job is a problem until it ends', async (t) => {
  const { add, worker, queue, until, run } = await openWarehouse(t)
  const ada = await worker('ada', (_, sleep) => sleep(120_000))
  await add('a')
  await run(60_000)
  t.strictSame(codesOf(ada), [], 'a long job is no problem')
  await until(queue.cancel('a'))
  await run(40_000)
  t.strictSame(codesOf(ada), ['job-stuck'])
  await run(30_000)
  t.strictSame(codesOf(ada), [])
})

t.test('a job or result that another schema refuses is kept', async (t) => {
  const { add, worker, result, queue, until, starts, host, office, shop } = await openWarehouse(t)
  const newer = defineQueue('picks', { job: z.object({ sku: z.number() }), result: z.number() })
  await add('old job', { to: 'bob' })
  await add('bad result', { to: 'ada' })
  await add('old result', { to: 'ada' })
  await worker('bob', undefined, { queue: newer })
  await worker('ada', ({ id }) => (id === 'bad result' ? { by: 7 } : undefined))

  await t.rejects(result('old job'), { code: 'invalid', message: /job\.sku/ })
  await t.rejects(result('bad result'), { code: 'result', message: /result\.by/ })
  await t.rejects(until(useQueue(shop, newer).result('old result')), { code: 'result' })
  await until(office.stop())
  await host({}, newer)
  await t.resolves(add('old job', { to: 'bob' }), 'a client can still repeat it')
  t.match(await until(queue.list()), [
    { job: { item: 'old job' } },
    { result: { by: 7 } },
    { result: { by: 'ada' } },
  ])
  t.same(starts, ['ada bad result 1', 'ada old result 1'])
})

t.test('a full queue refuses new jobs, and finishes those that it has', async (t) => {
  const settings = { bytesMax: 700, keepMs: 5_000 }
  const { add, worker, result, office, run } = await openWarehouse(t, settings)
  for (const id of ['a', 'b', 'a']) await add(id)
  await t.rejects(add('c'), { code: 'full', message: /raise bytesMax/ })
  t.same(codesOf(office), ['queue-full'])
  await worker('ada', () => ({ by: 'x'.repeat(1_000) }))
  t.equal((await result('b')).by.length, 1_000)
  await run(7_000)
  t.same(codesOf(office), [])
  await add('c')
})

t.test('a client waits for more results than it may have open calls, and lists them', async (t) => {
  const { queue, until, worker, add } = await openWarehouse(t)
  const ids = Array.from({ length: 2_000 }, (_, index) => `job ${index}`)
  const results = ids.map((id) => queue.add({ item: id }, { id }).then(() => queue.result(id)))
  await add('last')
  t.same(
    (await until(queue.list())).map(({ id }) => id),
    [...ids, 'last'],
  )
  await worker('ada', undefined, { concurrency: 500 })
  t.equal((await until(Promise.all(results))).length, 2_000)
})

t.test('two hosts refuse new jobs, finish their own, and raise a problem', async (t) => {
  const { simulation, add, host, worker, result, office, until, run } = await openWarehouse(t)
  await add('a')
  simulation.unplug('office')
  const annex = await host({}, picks, 'annex')
  await until(useQueue(annex, picks).add({ item: 'b' }, { id: 'b' }))
  simulation.plug('office')
  await run(5_000)

  await t.rejects(add('c'), { code: 'duplicate', message: /several hosts \(annex, office\)/ })
  await t.resolves(add('a'))
  t.same([office, annex].map(codesOf), [['queue-duplicate'], ['queue-duplicate']])
  await worker('ada', (_, sleep) => sleep(1_000))
  for (const id of ['a', 'b']) t.same(await result(id), { by: 'ada' })
  await until(annex.stop())
  await run(1_000)
  await add('c')
  t.same(codesOf(office), [])
})

t.test('one node is host, worker and client, and closes each of them', async (t) => {
  const { simulation, until } = await openWarehouse(t)
  const lyre = simulation.createLyre({ state: '/state' })
  const prints = defineQueue('prints')
  const queue = useQueue(lyre, prints)
  const adding = queue.add(2)
  const opening = Promise.all([hostQueue(lyre, prints), work(lyre, prints, (pages) => 2 * pages)])
  await lyre.start()
  const [host, worker] = await until(opening)
  const id = await until(adding)
  t.equal(await until(queue.result(id)), 4)
  await t.rejects(hostQueue(lyre, prints), /already is the host of the queue prints/)
  await t.rejects(
    work(lyre, prints, () => {}),
    /already is a worker/,
  )

  await until(worker.close())
  const waiting = queue.result(await until(queue.add(3)))
  await until(host.close())
  await until(Promise.all([hostQueue(lyre, prints), work(lyre, prints, (pages) => -pages)]))
  t.equal(await until(waiting), -3)
})

t.test('a wait ends with its timeout, its signal, or the stop of its node', async (t) => {
  const { add, queue, until, shop, run } = await openWarehouse(t)
  await add('a')
  await t.rejects(until(queue.result('a', { timeoutMs: 5_000 })), { name: 'TimeoutError' })
  const controller = new AbortController()
  const aborted = t.rejects(queue.result('a', { signal: controller.signal }), /enough/)
  const stopped = t.rejects(queue.result('a'), { code: 'stop', id: 'a' })
  await run(100_000)
  controller.abort(new Error('enough'))
  await until(Promise.all([aborted, stopped, shop.stop()]))
  await t.rejects(add('b'), { code: 'stop', message: /call start\(\) first/ })
})

t.test('wrong arguments are refused with their cause', async (t) => {
  const { queue, shop, office } = await openWarehouse(t)
  t.throws(() => defineQueue('a/b'), /without \/, \*/)
  t.throws(() => defineQueue('a', { job: {} }), /job has to be a validator/)
  t.throws(() => useQueue(shop, 'picks'), /defineQueue\('picks'\)/)
  await t.rejects(hostQueue(shop, picks), /needs a state folder/)
  await t.rejects(hostQueue(office, picks, { attemptsMax: 0 }), /attemptsMax has to be an integer/)
  await t.rejects(
    work(shop, picks, () => {}, { concurency: 2 }),
    /no option concurency/,
  )
  await t.rejects(queue.add({ item: 'a' }, { id: 7 }), /id has to be a string/)
  await t.rejects(queue.add({ item: 7 }), { code: 'invalid', message: /job\.item/ })
  await t.rejects(queue.list({ state: 'lost' }), /state has to be one of waiting/)
})
