import t from 'tap'
import { wrapComments } from './wrap.ts'

/** Each word takes ten columns with its space. */
const words = (count) => Array(count).fill('wordiness').join(' ')
const wrap = (...lines) => wrapComments('a.ts', lines.join('\n')).text.split('\n')

t.test('a wide line flows into the next, and lines that fit keep their breaks', async (t) => {
  t.same(wrap(`  // ${words(11)}`, '  // ends.', '  // Stays.'), [
    `  // ${words(9)}`,
    `  // ${words(2)} ends.`,
    '  // Stays.',
  ])
})

t.test('each JSDoc tag begins a line', async (t) => {
  t.same(wrap(`/** Adds. @param a one. @returns ${words(9)} */`), [
    '/**',
    ' * Adds.',
    ' * @param a one.',
    ` * @returns ${words(8)}`,
    ` *   ${words(1)}`,
    ' */',
  ])
  t.same(wrap('/** @returns the sum. */'), ['/** @returns the sum. */'])
})

t.test('the items of a list stay apart, and wrapping begins no new one', async (t) => {
  t.same(wrap(`// - ${words(9)} total - 1`, '// - next'), [
    `// - ${words(9)}`,
    '//   total - 1',
    '// - next',
  ])
})

t.test('short code stays on one line', async (t) => {
  t.same(wrap(`// ${words(9)} \`lyre sim\``), [`// ${words(9)}`, '// `lyre sim`'])
})

t.test('tables, code and directives are reported instead of wrapped', async (t) => {
  for (const start of ['a.json   ', '  run ', '```\n// ', '@ts-ignore ']) {
    const text = `// ${start}${words(11)}`
    t.same(wrapComments('a.ts', text), { text, tooWide: [text.split('\n').at(-1)] })
  }
})

t.test('the text of a template is no comment', async (t) => {
  const text = `const program = \`\n// ${words(11)}\n\``
  t.same(wrapComments('a.ts', text), { text, tooWide: [] })
})

t.test('the comments of a shell script are wrapped, and the headings of a page not', async (t) => {
  const text = `#!/bin/sh\n# ${words(10)}`
  t.equal(wrapComments('run', text).text, `#!/bin/sh\n# ${words(9)}\n# ${words(1)}`)
  t.equal(wrapComments('a.md', `# ${words(10)}`).text, `# ${words(10)}`)
})
