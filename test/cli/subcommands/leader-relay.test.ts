/** The lines of `lyre leader run` on their way through the watchdog. */

import { PassThrough } from 'node:stream'
import t from 'tap'
import { Relay } from '../../../cli/subcommands/leader/output-relay.ts'

t.test('a line that comes during close() costs none of those that wait', async (t) => {
  let written = ''
  const relay = new Relay(Object.assign(new PassThrough(), { fd: 1 }), async (_, text) => {
    await new Promise(setImmediate)
    written += text
    return true
  })
  for (const line of ['run\n', 'end\n']) relay.write(line)
  const closing = relay.close(new AbortController().signal)
  relay.write('late\n')
  await closing
  t.equal(written, 'run\nend\nlate\n')
})
