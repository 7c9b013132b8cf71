import { execFileSync } from 'node:child_process'
import t from 'tap'

t.test('a child process of a test runs without the hooks of tap', async (t) => {
  const args = ['--print', 'JSON.stringify([process.env.NODE_OPTIONS, process.sourceMapsEnabled])']
  t.same(JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' })), [null, false])
})
