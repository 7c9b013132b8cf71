/** The queue of a node's runs, without a network. */

import t from 'tap'
import { Waiters } from '../../../../src/base/waiters.ts'
import { Lifecycle } from '../../../../src/node/run/lifecycle.ts'
import { World } from '../../../support/world.ts'

const LINGER = { lingerMs: undefined, signal: undefined }

function create() {
  const { clock } = new World().host()
  const lifecycle = new Lifecycle(clock, new Waiters(clock, () => {}))
  const start = () =>
    lifecycle.start(async (run) => {
      run.change('open')
      run.change('start')
    })
  const stop = () =>
    lifecycle.stop(LINGER, async (run) => {
      run.change('finish')
      for (const task of run.tasksOf('end')) task()
      run.change('leave')
      lifecycle.end()
    })
  return { lifecycle, start, stop }
}

t.test('stop() and start() in one turn make two runs', async (t) => {
  const { lifecycle, start, stop } = create()
  await start()
  const first = lifecycle.current
  const calls = [stop(), start()]
  const second = lifecycle.latest
  t.strictSame([first.stage, second.stage, lifecycle.state], ['running', 'queued', 'starting'])

  await Promise.all(calls)
  t.strictSame([first.stage, second.stage, lifecycle.state], ['ended', 'running', 'started'])
})

t.test('a run cleans up until the program calls stop(), also after its event', async (t) => {
  const { lifecycle, start, stop } = create()
  await start()
  const run = lifecycle.current
  run.requestStop(LINGER)
  run.awaitCleanup(new Promise(() => {}))
  run.change('finish')
  run.change('announce')
  t.strictSame([run.isCleaningUp, run.isAnnounced, run.isOnline], [true, true, true])

  await stop()
  t.equal(run.stage, 'announced')
})

t.test('a task belongs to the stop of one run, or to that of each', async (t) => {
  const { lifecycle, start, stop } = create()
  const ended = []
  lifecycle.onStop('end', () => ended.push('each'))
  await start()
  const calls = [stop(), start()]
  lifecycle.latest.onStop('end', () => ended.push('second'))

  await Promise.all([...calls, stop()])
  t.strictSame(ended, ['each', 'each', 'second'])
})
