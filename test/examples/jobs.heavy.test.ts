/** Runs examples/jobs.ts as a user would, and kills a worker. */

import t from 'tap'
import { ended, startExample } from '../support/command.ts'
import { freePort } from '../support/nodes.ts'
import { NEEDS_SIGNALS } from '../support/platform.ts'

t.test('all jobs are finished, although a worker dies', async (t) => {
  const network = ['127.0.0.1', String(await freePort())]
  const queue = startExample(t, 'jobs', ['queue', ...network])
  const victim = startExample(t, 'jobs', ['worker', ...network])
  await victim.next('working on job')
  victim.process.kill('SIGKILL')
  await queue.next('is free again')
  const worker = startExample(t, 'jobs', ['worker', ...network])
  const { code, errors, lines } = await ended(queue)
  t.same([code, errors], [0, ''])
  t.equal(lines.filter((line) => line.includes('has finished job')).length, 6)
  t.equal(lines.at(-1), 'all jobs are finished')
  await t.test('Ctrl-C ends a worker', NEEDS_SIGNALS, async (t) => {
    worker.process.kill('SIGINT')
    t.match(await ended(worker), { code: 0, errors: '' })
  })
})
