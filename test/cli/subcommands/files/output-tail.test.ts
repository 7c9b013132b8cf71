/** What a failure repeats of the output of its command. */

import t from 'tap'
import { lastLinesOf } from '../../../../cli/subcommands/files/output-tail.ts'

t.test('colours, empty lines and the frames of a stack take no room', async (t) => {
  const frames = '    at load (node:internal/modules/loader:1:2)\n'.repeat(20)
  const output = `  ^\n\n\x1b[31mError: no x\x1b[0m\r\n${frames}}\n\nNode.js v20.19.0\n`
  t.equal(lastLinesOf(output), 'Error: no x')
})

t.test('long lines are cut, and the last ones stay', async (t) => {
  const text = lastLinesOf(`${`${'word '.repeat(100)}\n`.repeat(8)}end`)
  t.match(text, /^word .*… \| end$/)
  t.ok(text.length <= 700)
})

t.test('secrets stay on the machine', async (t) => {
  t.notMatch(lastLinesOf('curl -H "Authorization: Bearer abc123"'), 'abc123')
})
