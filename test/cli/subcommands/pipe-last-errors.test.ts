/** The standard error of a program behind `lyre pipe`. */

import { PassThrough, Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import t from 'tap'
import { watchErrors } from '../../../cli/subcommands/pipe/last-errors.ts'

t.test('all of it is passed on, and the crash record gets its last whole lines', async (t) => {
  const lines = [`${'x'.repeat(3_000)}\n`, 'Traceback\n', 'ValueError: wrong\n']
  const shown = new PassThrough()
  const read = watchErrors(Readable.from(lines.map((line) => Buffer.from(line))), shown)
  t.equal(await read(), 'Traceback\nValueError: wrong')
  t.equal(await text(shown.end()), lines.join(''))
})
