import t from 'tap'
import ts from 'typescript'
import { findLooseComparisons, isOfCore } from './loose-comparisons.ts'

const namesIn = (code) =>
  findLooseComparisons(ts.createSourceFile('a.ts', code, ts.ScriptTarget.Latest)).map(
    ({ text }) => text,
  )

t.test('loose assertions are found, and strict ones and other methods are not', async (t) => {
  t.strictSame(namesIn('t.same(a, 0); t.test(() => t.notSame(a, b))'), ['same', 'notSame'])
  t.strictSame(namesIn('t.strictSame(a, 0); other.same(a)'), [])
})

t.test('only the tests of the core have to be strict', async (t) => {
  const paths = ['test/src/node/a.ts', 'test/protocol/zmtp/a.ts', 'test/protocol/zre/a.ts']
  t.strictSame(paths.map(isOfCore), [true, true, false])
})
