/** Wildcards in paths mean what they mean in a shell. */

import { writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import t from 'tap'
import { expandWildcards } from '../../../cli/shared/wildcards.ts'

t.test('stars and question marks match names in any part of a path', async (t) => {
  const folder = t.testdir({
    ...{ 'a.js': '', 'ab.js': '', 'a.js.map': '', '.env.js': '', '[😀].txt': '' },
    ...{ one: { 'x.js': '' }, two: { 'y.js': '' } },
  })
  for (const [pattern, names] of [
    ['*.js', ['a.js', 'ab.js']],
    ['?.js*', ['a.js', 'a.js.map']],
    ['.*', ['.env.js']],
    ['[?].txt', ['[😀].txt']],
    ['*/x.js', [join('one', 'x.js')]],
    ['*/*.js', [join('one', 'x.js'), join('two', 'y.js')]],
    ['missing', ['missing']],
  ] as const) {
    const found = expandWildcards(join(folder, pattern)).map((path) => relative(folder, path))
    t.same(found, names, pattern)
  }
})

const skip = process.platform === 'win32' && 'names cannot have a star'

t.test('a file with a star in its name stands for itself', { skip }, async (t) => {
  const folder = t.testdir({ ab: '' })
  writeFileSync(join(folder, 'a*'), '')
  t.same(expandWildcards(join(folder, 'a*')), [join(folder, 'a*')])
})
