/** The memory of clients and hosts. */

import t from 'tap'
import { defineQueue, useQueue } from '../../../../src/libraries/jobs/index.ts'
import { skipDigest } from '../../../support/digest.ts'
import { memory } from '../../../support/memory.ts'
import { openWarehouse } from './warehouse.ts'

const plain = defineQueue('picks')

t.test('a waiting add() takes so little memory that 100,000 fit into 256 MB', async (t) => {
  const { queue, until, add } = await openWarehouse(t, {}, plain)
  await add('first')
  const count = 10_000
  const before = memory('heapUsed')
  const adds = Array.from({ length: count }, (_, row) => queue.add({ row }))
  const bytes = (memory('heapUsed') - before) / count
  t.ok(bytes < 2_000, `${bytes} bytes`)
  t.equal(new Set(await until(Promise.all(adds))).size, count)
})

t.test('a restarted host forgets the data of the jobs that it finishes', async (t) => {
  skipDigest(t)
  const { office, until, host } = await openWarehouse(t, {}, plain)
  const ids = Array.from({ length: 10 }, (_, index) => `job ${index}`)
  for (const id of ids) await until(useQueue(office, plain).add(id.padEnd(1_000_000), { id }))
  await until(office.stop())

  const queue = useQueue(await host(), plain)
  const before = memory('heapUsed')
  for (const id of ids) await until(queue.cancel(id))
  t.ok(before - memory('heapUsed') > 7_000_000)
})
