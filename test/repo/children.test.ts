import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import t from 'tap'

t.test('a child process of a test runs without the hooks of tap', async (t) => {
  const args = ['--print', 'JSON.stringify([process.env.NODE_OPTIONS, process.sourceMapsEnabled])']
  t.same(JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' })), [null, false])
})

t.test('a thread of a test runs without the hooks of tap', async (t) => {
  const code = "require('node:worker_threads').parentPort.postMessage(process.execArgv)"
  t.same(await once(new Worker(code, { eval: true }), 'message'), [[]])
})
