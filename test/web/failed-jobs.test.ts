/** What a page reports when it cannot handle all failed jobs. */

import t from 'tap'
import { NetworkError } from '../../src/index.ts'
import { CallError } from '../../src/libraries/services/index.ts'
import { FailedJobList } from '../../web/page/jobs/failed-job-list.ts'
import { Outcomes } from '../../web/page/outcomes.ts'
import { queuesOf } from '../../web/shared/jobs.ts'
import { UNSENT } from '../../web/shared/operations.ts'

/** Discards 20 jobs at a host that fails for some ids. */
async function discardAll(errorOf) {
  const jobs = Array.from({ length: 20 }, (_, index) => ({ id: String(index), attempt: 1 }))
  let callCount = 0
  const requestNow = async ({ failedJobs, invoke }) => {
    if (failedJobs) return { jobs }
    callCount++
    const error = errorOf(Number(JSON.parse(invoke.args[0])))
    if (error) throw error
    return { step: 'result' }
  }
  const pageState = { requestNow, change() {}, clockOffsetMs: 0 }
  pageState.outcomes = new Outcomes(pageState)
  const list = new FailedJobList(pageState, { name: 'picks', uuid: 'A', node: 'office' })
  await list.refresh()
  await list.act('discard', list.jobs)
  const { text, hasFailed } = pageState.outcomes.get(list.id)
  return { text, hasFailed, callCount, leftCount: list.jobs.length }
}

t.test('a job that somebody else has handled stops none of the others', async (t) => {
  t.strictSame(await discardAll((id) => id === 3 && new CallError('state', 'it is running')), {
    text: 'Discarded only 19 of 20. 3: it is running',
    hasFailed: true,
    callCount: 20,
    leftCount: 1,
  })
})

t.test('a host that does not answer is not asked for each job', async (t) => {
  const { text, callCount, leftCount } = await discardAll(
    (id) => id >= 5 && new CallError(UNSENT, ''),
  )
  t.strictSame([text, leftCount], ['Discarded only 5 of 20. 5: no answer from office', 15])
  t.ok(callCount < 10)
})

t.test('a lost connection is not blamed on the host', async (t) => {
  const { text } = await discardAll((id) => id >= 5 && new NetworkError('the connection is gone'))
  t.equal(text, 'Discarded only 5 of 20. 5: the connection is gone')
})

t.test("a program's own services are no queue, whatever their names", async (t) => {
  const serviceOf = (name, ...methods) => ({ name, nodes: [{ uuid: 'A', name: 'ada', methods }] })
  const services = [
    serviceOf('picks', 'retry'),
    serviceOf('picks/work', 'exchange'),
    serviceOf('lights', 'dim'),
    serviceOf('lights/work', 'dim'),
    serviceOf('upload', 'retry'),
  ]
  t.strictSame(queuesOf(services), [{ name: 'picks', uuid: 'A', node: 'ada' }])
})
