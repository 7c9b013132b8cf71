import { PassThrough } from 'node:stream'
import t from 'tap'
import { perform } from '../../../cli/shared/subcommand-runner.ts'

t.test('a command with many steps keeps one listener on its output', async (t) => {
  const output = new PassThrough()
  const io = { output, errors: output, signal: new AbortController().signal }
  for (let step = 0; step < 3; step++) await perform({}, io, async () => 0)
  t.equal(output.listenerCount('error'), 1)
})
