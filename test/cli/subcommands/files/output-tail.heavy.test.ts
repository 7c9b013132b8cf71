/** What a failure repeats of the output of its command. */

import { spawnSync } from 'node:child_process'
import t from 'tap'
import { shortenOutput } from '../../../../src/fleet/common/crash-message.ts'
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

const FIELDS = 'Object.fromEntries(Array.from({ length: 3000 }, (_, key) => ["field" + key, key]))'

/** What Node.js prints for a script in which `dump` has many fields. */
function outputOf(script: string): string {
  const code = `const dump = ${FIELDS}; console.error('started')\n${script}`
  return spawnSync(process.execPath, ['-e', code], { encoding: 'utf8' }).stderr
}

t.test('the message of a crash stays, however long the dump after it is', async (t) => {
  const error = (text: string) => `Object.assign(${text}, { peer: dump })`
  const cases = {
    [`throw ${error("new Error('no fan')")}`]: 'Error: no fan',
    [`Promise.reject(${error("new TypeError('no\\nfan')")})`]: 'TypeError: no | fan',
    [`throw new Error('no fan', { cause: ${error("new Error('no wire')")} })`]:
      'Error: no fan | [cause]: Error: no wire',
    [`throw new AggregateError([${error("new Error('no wire')")}], 'no fan')`]:
      'AggregateError: no fan | Error: no wire',
    [`const one = ${error("new Error('no fan')")}; one.stack = 'Jam: no fan'; throw one`]:
      /^.?Jam: no fan/,
    [`console.error(${error("new Error('no\\nfan')")}); process.exitCode = 1`]: 'Error: no | fan',
    "console.error(new Error('no fan')); console.error(dump)": 'Error: no fan',
    "throw new Error('no fan' + '\\nmore'.repeat(50))": 'Error: no fan',
  }
  for (const [script, expected] of Object.entries(cases)) {
    const output = outputOf(script)
    const shortened = output.match(/.{1,999}/gs).reduce((all, one) => shortenOutput(all + one), '')
    for (const text of [output, shortened].map(lastLinesOf)) {
      if (typeof expected === 'string') t.equal(text.split(' | ... | ')[0], expected, script)
      else t.match(text, expected, script)
    }
  }
})

t.test('the last lines stay beside the message of a crash', async (t) => {
  const names = Array.from({ length: 8 }, (_, index) => `SETTING_${index}`)
  const listing = outputOf(`throw new Error(${JSON.stringify(['missing:', ...names].join('\n'))})`)
  t.equal(lastLinesOf(listing), ['Error: missing:', ...names].join(' | '))

  const dump = outputOf("throw Object.assign(new Error('no row'), dump, { code: 'NO_TABLE' })")
  t.match(lastLinesOf(dump), /^Error: no row \| \.\.\. \| field.* \| code: 'NO_TABLE'$/)
})

t.test('long last lines yield to the first line of the message', async (t) => {
  const output = outputOf("throw new Error('no fan' + ('\\n' + 'x '.repeat(100)).repeat(20))")
  t.match(lastLinesOf(output), /^Error: no fan \| .{400,684}$/)
})

t.test('the last lines stay if no crash has ended the output', async (t) => {
  const lines = Array.from({ length: 20 }, (_, index) => `step ${index}`)
  const last = lines.slice(-8).join(' | ')
  t.equal(lastLinesOf(['Error: handled', '    at a (node:fs:1:2)', ...lines].join('\n')), last)
  t.equal(lastLinesOf(['Results', ...lines].join('\n  ')), last)
})
