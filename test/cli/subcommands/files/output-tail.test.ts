/** What a failure repeats of the output of its command. */

import t from 'tap'
import { errorWithOutput, lastLinesOf } from '../../../../src/fleet/common/output-tail.ts'
import { wholeList } from '../../../support/list-patterns.ts'

t.test('colours, empty lines and the frames of a stack take no room', async (t) => {
  const frames = '    at load (node:internal/modules/loader:1:2)\n'.repeat(20)
  const output = `  ^\n\n\x1b[31mError: no x\x1b[0m\r\n${frames}}\n\nNode.js v20.19.0\n`
  t.equal(lastLinesOf(output), 'Error: no x')
})

t.test("a failure ends with the program's own file and line", async (t) => {
  const foreign = [
    'JSON.parse (<anonymous>)',
    'open (node:fs:1:2)',
    'read (/app/node_modules/a/index.js:3:4)',
  ]
  for (const own of ['file:///app/a.js:7:6', 'async load (/app/a.js:7:6)', '/app/a.js:7:6 {']) {
    const stack = [...foreign, own, '/app/main.js:1:1'].map((frame) => `    at ${frame}\n`)
    const output = `Error: handled\n    at /app/old.js:1:1\nError: no\n${stack.join('')}`
    t.equal(lastLinesOf(output), 'Error: handled | Error: no | at /app/a.js:7')
  }
})

t.test('long lines are cut, and the last ones stay', async (t) => {
  const text = lastLinesOf(`${`${'word '.repeat(100)}\n`.repeat(8)}end`)
  t.match(text, /^word .*… \| end$/)
  t.ok(text.length <= 700)
})

t.test('secrets stay on the machine', async (t) => {
  t.notMatch(lastLinesOf('curl -H "Authorization: Bearer abc123"'), 'abc123')
})

t.test('the error of a trial has its output in the message and as lines', async (t) => {
  t.has(errorWithOutput('it ended', ', and said: ', 'a | b\nc\n'), {
    message: 'it ended, and said: a | b | c',
    reasonParts: { summary: 'it ended', outputs: wholeList([['a | b', 'c']]) },
  })
  t.equal(errorWithOutput('it ended', ', and said: ', '\n').message, 'it ended')
})
