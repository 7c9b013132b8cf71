/** Queues whose hosts and workers restart, lose their network or have a bad disk. */

import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import { defineQueue, hostQueue, useQueue, work } from '../../../../src/libraries/jobs/index.ts'
import { codesOf, openWarehouse, picks, untilAborted } from './warehouse.ts'

const journalOf = (disk) => disk.paths().find((path) => path.endsWith('.queue.v1'))

t.test('a running job outlasts a host that is off for just under lostAfterMs', async (t) => {
  const { simulation, add, worker, queue, until, run, host, starts } = await openWarehouse(t)
  await worker('ada', ({ signal }, sleep) => Promise.race([sleep(90_000), untilAborted(signal)]))
  await add('a')
  const result = queue.result('a')
  await run(3_900)
  simulation.cutPower('office')
  await run(59_500)
  await host()
  t.same(await until(result), { by: 'ada' })
  t.same(starts, ['ada a 1'])
})

t.test('add() waits for an absent host, and says whether the job may exist', async (t) => {
  const { simulation, add, queue, until, run, host, worker } = await openWarehouse(t)
  const ada = await worker('ada')
  await add('a')
  simulation.cutPower('office')
  await t.rejects(add('b', { timeoutMs: 3_000 }), { code: 'unconfirmed', id: 'b' })
  await run(40_000)
  await t.rejects(add('c'), { code: 'unserved', message: /no host of the queue picks was found/ })
  t.ok(codesOf(ada).includes('queue-unreachable'))

  const adds = []
  for (const id of ['d', 'e', 'f'])
    await run(700).then(() => adds.push(queue.add({ item: id }, { id })))
  await host()
  await until(Promise.all(adds))
  t.same(
    (await until(queue.list())).map(({ id }) => id),
    ['a', 'd', 'e', 'f'],
  )
  await run(1_000)
  t.notOk(codesOf(ada).includes('queue-unreachable'))
})

t.test('a worker that is cut off is aborted before another gets the job', async (t) => {
  const { simulation, add, worker, result, run, starts } = await openWarehouse(t)
  await worker('ada', async ({ signal }, sleep) => {
    signal.onabort = () => starts.push('aborted')
    await sleep(100_000)
  })
  await add('a')
  await worker('bob', (_, sleep) => sleep(100_000))
  await run(3_000)
  simulation.unplug('ada')
  await run(60_000)
  t.same(starts, ['ada a 1'])
  await run(8_100)
  t.same(starts, ['ada a 1', 'aborted', 'bob a 2'])
  simulation.plug('ada')
  t.same(await result('a'), { by: 'bob' })
})

t.test('a large job and its result may each need almost a minute on a slow link', async (t) => {
  const network = { links: { bandwidthBytes: 18_000 } }
  const { worker, office, until, result, starts } = await openWarehouse(t, {}, picks, network)
  await worker('ada', (_context, _sleep, { item }) => ({ by: item }))
  const item = 'x'.repeat(1_000_000)
  await until(useQueue(office, picks).add({ item }, { id: 'a' }))
  t.same([(await result('a')).by.length, starts], [item.length, ['ada a 1']])
})

t.test('a worker that has fallen silent gets no job', async (t) => {
  const { simulation, add, worker, result, run, starts } = await openWarehouse(t)
  for (const name of ['ada', 'bob']) await worker(name).then(() => run(2_000))
  simulation.cutPower('ada')
  await run(8_000)
  await result(await add('a'))
  t.same(starts, ['bob a 1'])
})

t.test('a killed worker gets no job, although it is still listed', async (t) => {
  const { simulation, add, worker, result, run, starts, office } = await openWarehouse(
    t,
    {},
    picks,
    {},
  )
  const ada = await worker('ada')
  await run(2_000)
  await worker('bob')
  await run(2_000)
  simulation.crash(ada, { by: 'kill' })
  await run(100)
  await result(await add('a'))
  t.same([starts, office.peer(ada.uuid)?.state], [['bob a 1'], 'entered'])
})

t.test('an unrepeatable job waits for a worker that was off when it came', async (t) => {
  const { simulation, add, worker, result, run, starts } = await openWarehouse(t, {
    attemptsMax: 1,
  })
  await worker('ada')
  await run(2_000)
  simulation.cutPower('ada')
  await add('a')
  await run(100_000)
  await worker('ada')
  t.same([await result('a'), starts], [{ by: 'ada' }, ['ada a 1']])
})

t.test('a worker that is back after two power cuts gets its job in seconds', async (t) => {
  const { simulation, add, worker, run, starts } = await openWarehouse(t)
  await worker('ada', ({ signal }) => untilAborted(signal))
  await add('a')
  await run(2_000)
  simulation.cutPower('ada')
  simulation.unplug('ada')
  await worker('ada')
  simulation.cutPower('ada')
  simulation.plug('ada')
  await worker('ada')
  await run(4_000)
  t.same(starts, ['ada a 1', 'ada a 2'])
})

t.test('an earlier result stays hidden while the job runs, and counts if that fails', async (t) => {
  const { simulation, add, worker, result, run, queue, until } = await openWarehouse(t)
  await worker('ada', (_, sleep) => sleep(10_000))
  await add('a')
  await run(2_000)
  simulation.unplug('ada')
  await worker('bob', (_, sleep) => sleep(60_000).then(() => Promise.reject(new Error('jammed'))))
  await run(70_000)
  simulation.plug('ada')
  await run(20_000)
  t.has(await until(queue.get('a')), { state: 'running', worker: 'bob', result: undefined })
  t.same(await result('a'), { by: 'ada' })
})

t.test('a saved result survives a power cut of its worker while the host is off', async (t) => {
  const { simulation, add, worker, result, run, starts, host } = await openWarehouse(t)
  await worker('ada', (_, sleep) => sleep(5_000))
  await add('a')
  await run(3_000)
  simulation.cutPower('office')
  await run(5_000)
  simulation.cutPower('ada')
  await run(3_600_000)
  await host()
  await run(50_000)
  await worker('ada')
  t.same([await result('a'), starts], [{ by: 'ada' }, ['ada a 1']])
})

t.test('neither a wall clock nor a blocked host ends a duration', async (t) => {
  const { simulation, add, worker, result, run, starts, office } = await openWarehouse(t)
  await worker('ada', (_, sleep) => sleep(10_000))
  await add('a')
  await run(3_000)
  simulation.setWallClock('office', 30 * 86_400_000)
  simulation.pause(office)
  await run(200_000)
  simulation.resume(office)
  await result('a')
  simulation.setWallClock('office', 30 * 86_400_000)
  await run(5_000)
  t.same([await result('a'), starts], [{ by: 'ada' }, ['ada a 1']])
})

t.test('with attemptsMax 1, a lost job is interrupted until its result comes', async (t) => {
  const house = await openWarehouse(t, { attemptsMax: 1 })
  const { simulation, add, worker, result, run, starts, host, until } = house
  await until(house.office.stop())
  const office = await host()
  await worker('ada', ({ signal }, sleep) => Promise.race([sleep(150_000), untilAborted(signal)]))
  await add('a')
  await run(3_000)
  await worker('bob')
  simulation.unplug('ada')
  await t.rejects(result('a'), { code: 'interrupted' }, 'the stored setting counts')
  simulation.plug('ada')
  await run(100_000)
  t.same([await result('a'), starts], [{ by: 'ada' }, ['ada a 1']])
  t.notOk(codesOf(office).includes('job-failed'))
})

t.test('each failed job is in the log with its id, even if all fail alike', async (t) => {
  const { simulation, add, worker, run, office, until } = await openWarehouse(t, { attemptsMax: 1 })
  const collector = simulation.createCollector({ level: 'error' })
  const ids = []
  collector.on('record', ({ record }) => ids.push(/the job (\w+) of/.exec(record.text)?.[1]))
  await until(collector.start())
  const ada = await worker('ada', ({ id, signal }) =>
    id === 'lost' ? untilAborted(signal) : Promise.reject(new Error('jammed')),
  )
  for (const lyre of [office, ada]) lyre.logLevel = 'error'
  for (const id of ['a', 'b', 'lost']) await add(id)
  await run(10_000)
  simulation.unplug('ada')
  await run(200_000)
  t.same(ids, ['a', 'b', 'lost'])
})

for (const fault of ['isFull', 'isReadOnly', 'isBroken']) {
  t.test(`a host whose disk ${fault} names the cause, and goes on afterwards`, async (t) => {
    const { simulation, add, worker, result, office, queue, until, starts, run, host } =
      await openWarehouse(t)
    await worker('ada')
    await add('a')
    await result('a')
    const disk = simulation.disk('office')
    disk[fault] = true
    const large = queue.add({ item: 'x'.repeat(50_000) }, { id: 'b' })
    await t.rejects(until(large), { code: 'unconfirmed', message: /ENOSPC|EROFS|EIO/ })
    t.same([await result('a'), starts], [{ by: 'ada' }, ['ada a 1']])
    t.ok(codesOf(office).includes('queue-unwritten'))

    disk[fault] = false
    await add('c')
    await result('c')
    await run(1_000)
    t.notOk(codesOf(office).includes('queue-unwritten'))
    simulation.cutPower('office')
    await host()
    t.same(
      (await until(queue.list({ state: 'done' }))).map(({ id }) => id),
      ['a', 'b', 'c'],
    )
  })
}

t.test('a worker whose disk is full still hands in its results', async (t) => {
  const { simulation, add, worker, result } = await openWarehouse(t)
  const ada = await worker('ada')
  simulation.disk('ada').isFull = true
  for (const id of ['a', 'b']) t.same(await result(await add(id)), { by: 'ada' })
  t.ok(codesOf(ada).includes('queue-unwritten'))
})

t.test('journals stay small, and one that somebody deletes is written again', async (t) => {
  const { simulation, add, worker, result, host, queue, until, office } = await openWarehouse(t, {
    keepMs: 1_000,
  })
  await add('kept', { to: 'bob' })
  await worker('ada', (_, sleep) => sleep(500).then(() => ({ by: 'x'.repeat(20_000) })))
  for (let count = 0; count < 100; count++) await result(await add(`job ${count}`))
  for (const disk of ['office', 'ada'].map((name) => simulation.disk(name))) {
    const path = disk.paths().find((one) => one.startsWith('/state/jobs/'))
    t.ok(disk.readFile(path).length < 500_000, path)
  }

  await until(office.disk.rm('/state/jobs', { recursive: true }))
  await simulation.run(100)
  await add('last', { to: 'bob' })
  simulation.cutPower('office')
  await host()
  t.match(await until(queue.list({ state: 'waiting' })), [
    { job: { item: 'kept' } },
    { id: 'last' },
  ])
})

t.test('a damaged journal is reported once, and one of a later version is refused', async (t) => {
  const { simulation, add, host, queue, until, office } = await openWarehouse(t)
  for (const id of ['first', 'second', 'third']) await add(id)
  await until(office.stop())
  const disk = simulation.disk('office')
  const path = journalOf(disk)
  const bytes = Buffer.from(disk.readFile(path))
  bytes[bytes.indexOf('second')]++
  disk.writeFile(path, bytes)

  const again = await host()
  t.match(again.problems(), [{ code: 'queue-damaged', count: 1 }])
  t.same(
    (await until(queue.list())).map(({ id }) => id),
    ['first', 'third'],
  )
  await until(again.stop())
  t.ok(Buffer.from(disk.readFile(path)).indexOf('tecond') < 0)
  disk.writeFile(path.replace(/1$/, '2'), '')
  await t.rejects(host(), /a later version of Lyre has written .*: update Lyre/)
})

/** @returns a host and a worker that are not started, with the files of a sample. */
function createFromSample(simulation, folder) {
  const samples = new URL(`../../../fixtures/samples/${folder}/`, import.meta.url)
  for (const file of readdirSync(samples)) {
    const disk = simulation.disk(file.includes('.outcomes.') ? 'shop' : 'office')
    disk.writeFile(`/sample/jobs/${file}`, readFileSync(new URL(file, samples)))
  }
  return ['office', 'shop'].map((machine) =>
    simulation.createLyre({ state: '/sample' }, { machine }),
  )
}

t.test('the journals of version 1 open', async (t) => {
  const { simulation, until, shop } = await openWarehouse(t)
  const orders = defineQueue('orders')
  const [office, picker] = createFromSample(simulation, 'jobs')
  await until(office.start().then(() => hostQueue(office, orders)))
  const queue = useQueue(shop, orders)
  t.match(await until(queue.list()), [
    { id: 'done', state: 'done', result: Uint8Array.of(0, 255) },
    { id: 'failed', state: 'failed', attempt: 2, error: { code: 'failed', message: 'jammed' } },
    { id: 'running', state: 'running', worker: 'ada' },
    { id: 'waiting', state: 'waiting', to: 'bob', job: { due: new Date(0) } },
    { id: 'cancelled', state: 'cancelled' },
  ])
  await until(queue.add({ item: 'done' }, { id: 'done' }))
  await until(picker.start().then(() => work(picker, orders, () => t.fail('no job may run'))))
  t.equal(await until(queue.result('running')), 'saved')
})

t.test('a file of results, an earlier result and a former session of version 1 open', async (t) => {
  const { simulation, until, shop } = await openWarehouse(t)
  const shots = defineQueue('shots')
  const [office, camera] = createFromSample(simulation, 'jobs-results')
  await until(office.start().then(() => hostQueue(office, shots)))
  const queue = useQueue(shop, shots)
  t.equal(await until(queue.result('filed')), 'picture'.repeat(200))
  await until(camera.start().then(() => work(camera, shots, () => t.fail('no job may run'))))
  t.equal(await until(queue.result('kept', { timeoutMs: 5_000 })), 'earlier')
})
