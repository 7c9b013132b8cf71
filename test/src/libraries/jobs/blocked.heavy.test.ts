/** A queue whose results fill both its memory and its disk. */

import t from 'tap'
import { defineQueue } from '../../../../src/libraries/jobs/index.ts'
import { codesOf, openWarehouse } from './warehouse.ts'

t.test('a waiting result() learns that the queue starts no job', async (t) => {
  const house = await openWarehouse(t, { bytesMax: 30_000 }, defineQueue('shots'))
  const { add, result, queue, until, run, office, worker } = house
  let freeBytes = 0
  // The disk has no room above its reserve, but the journal may use that.
  office.disk.spaceOf = async () => ({ freeBytes, totalBytes: 2 ** 40 })
  for (let count = 0; count < 20; count++) await add(`page ${count}`)
  await add('absent', { to: 'bob' })
  await t.rejects(until(queue.result('absent', { timeoutMs: 50_000 })), { name: 'TimeoutError' })

  await worker('ada', () => '€'.padEnd(1_000_000, 'x'))
  const watching = (async () => {
    for await (const { state } of queue.watch('page 19')) if (state === 'done') return state
  })()
  await t.rejects(result('page 19'), {
    code: 'full',
    id: 'page 19',
    message: /keeps waiting, because .* neither takes nor starts jobs.* has to keep 1.* free/,
  })
  t.ok(codesOf(office).includes('queue-full'))

  freeBytes = 2 ** 40
  t.equal(await until(watching), 'done')
  await run(2_000)
  t.notOk(codesOf(office).includes('queue-full'))
})
