/** The text of a function still runs, although the simulator has added to it. */

import t from 'tap'
import { printedBy } from '../../../support/program-files.ts'

const FUNCTIONS = {
  'a throw': "function (n) { if (n < 0) throw new Error('negative'); return n * 2 }",
  'a catch block': '(n) => { try { null.x } catch { return n * 2 } }',
  'an await': 'async (n) => { await null; return n * 2 }',
  'a named function and a class':
    '(n) => { const two = () => 2; class A {}; return n * two() * A.name.length }',
  'the global object': "(n) => Function('return this')().Math.abs(n) * 2",
}

for (const [name, text] of Object.entries(FUNCTIONS)) {
  t.test(`a function with ${name} runs from its text`, async (t) => {
    const main = `const double = ${text}; setInterval(() => {}, 1_000)
      console.log(await new Function('return ' + double)()(2), await (0, eval)(\`(\${double})\`)(3))`
    t.same(await printedBy(t, main, { node: false }), ['4 6'])
  })
}
