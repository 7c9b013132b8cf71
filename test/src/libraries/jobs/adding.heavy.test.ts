/** Many calls of add() at once: their order, their timeouts, and their ends. */

import t from 'tap'
import { z } from 'zod'
import { defineQueue, hostQueue, useQueue } from '../../../../src/libraries/jobs/index.ts'
import { openWarehouse } from './warehouse.ts'

const plain = defineQueue('picks')
const idsUpTo = (count) => Array.from({ length: count }, (_, index) => `job ${index}`)
const codeOf = (promise) =>
  promise.then(
    () => 'added',
    ({ code, message }) => code ?? message,
  )
/** Four of these fill what a client sends at a time. */
const LARGE = 'x'.repeat(2 ** 18)

t.test('jobs wait in their order as long as the host confirms some', async (t) => {
  const { queue, until, simulation } = await openWarehouse(t, {}, plain, {
    links: { bandwidthBytes: 250_000 },
  })
  const ids = idsUpTo(12)
  const beganAt = simulation.now
  await until(Promise.all(ids.map((id) => queue.add(LARGE, { id, timeoutMs: 3_000 }))))
  t.ok(simulation.now - beganAt > 12_000)
  await t.resolves(until(Promise.all(ids.map((id) => queue.cancel(id)))))
  t.same(
    (await until(queue.list())).map(({ id }) => id),
    ids,
  )
})

t.test('each waiting job times out when the host confirms none', async (t) => {
  const { queue, until, simulation, add, run } = await openWarehouse(t, {}, plain)
  await add('first')
  simulation.cutPower('office')
  const adds = idsUpTo(6).map((id) => codeOf(queue.add(LARGE, { id, timeoutMs: 9_000 })))
  const beganAt = simulation.now
  const secondsOf = async (promise) => [
    await until(promise),
    Math.round((simulation.now - beganAt) / 1_000),
  ]
  t.same(await secondsOf(codeOf(queue.add('', { timeoutMs: 2_000 }))), ['unconfirmed', 2])
  t.same(await secondsOf(Promise.all(adds)), [Array(6).fill('unconfirmed'), 9])

  await run(40_000)
  const later = idsUpTo(6).map((id) => codeOf(queue.add(LARGE, { id })))
  t.same(await until(Promise.all(later)), Array(6).fill('unserved'))
})

t.test('an asynchronous validator gets only some jobs at a time, as they were added', async (t) => {
  let begunCount = 0
  const id = z.string().refine(async (text) => ++begunCount > 0 && text !== 'job 550')
  const typed = defineQueue('picks', { job: z.object({ id }) })
  const { shop, until } = await openWarehouse(t, {}, plain)
  const queue = useQueue(shop, typed)
  const job = { id: '' }
  const adds = idsUpTo(600).map((id) => codeOf(queue.add(Object.assign(job, { id }))))
  // Zod first tries each validator synchronously.
  t.ok(begunCount <= 2 * 512)
  t.equal((await until(Promise.all(adds))).indexOf('invalid'), 550)
  t.same(
    (await until(queue.list())).map(({ job }) => job.id),
    idsUpTo(600).toSpliced(550, 1),
  )
})

t.test('a job that is aborted while it waits is never sent', async (t) => {
  const { queue, until } = await openWarehouse(t, {}, plain)
  const controller = new AbortController()
  const adds = idsUpTo(5).map((id) => queue.add(LARGE, { id }))
  const aborted = codeOf(queue.add('', { id: 'aborted', signal: controller.signal }))
  adds.push(queue.add('', { id: 'last' }))
  controller.abort(new Error('enough'))
  await until(Promise.all(adds))
  t.strictSame([await aborted, await until(queue.get('aborted'))], ['enough', undefined])
})

t.test('a call about a waiting job does not overtake it', async (t) => {
  const { queue, until, worker } = await openWarehouse(t, {}, plain)
  await worker('ada')
  const adds = [...idsUpTo(6), 'a', 'b'].map((id) =>
    queue.add(LARGE, { id, to: id === 'a' ? 'ada' : 'bob' }),
  )
  const late = t.rejects(queue.result('b', { timeoutMs: 0 }), { name: 'TimeoutError' })
  const [result] = await until(Promise.all([queue.result('a'), queue.cancel('b'), late, ...adds]))
  t.same(result, { by: 'ada' })
})

t.test('a stop sends the waiting jobs to a host, and rejects them without one', async (t) => {
  const { until, office, shop, queue, add, run } = await openWarehouse(t, {}, plain)
  await add('first')
  const own = useQueue(office, plain)
  const adds = idsUpTo(9).map((id) => codeOf(own.add(LARGE, { id })))
  await until(Promise.all([office.stop(), ...adds]))

  await run(1_000)
  const lost = idsUpTo(6).map(() => codeOf(queue.add(LARGE)))
  await until(shop.stop())
  t.same(await until(Promise.all(lost)), Array(6).fill('stop'))
  await until(office.start().then(() => hostQueue(office, plain)))
  t.equal((await until(own.list())).length, 10)
})
