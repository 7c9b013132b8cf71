import t from 'tap'
import ts from 'typescript'
import { findEmptyPatterns } from './empty-patterns.ts'

const countIn = (code) =>
  findEmptyPatterns(ts.createSourceFile('a.ts', code, ts.ScriptTarget.Latest)).length

t.test('an empty array or object is found at any depth of a pattern', async (t) => {
  t.equal(countIn('t.match(peers, [])'), 1)
  t.equal(countIn('t.has(peer, { groups: [], more: [{ headers: {} }] })'), 2)
  t.equal(countIn('await t.rejects(call, { missing: isAlone ? [] : [bob] })'), 1)
  t.equal(countIn('const done = { missing: [] }; t.has(state, { ...done, count: 1 })'), 1)
})

t.test('exact comparisons, and literals outside the pattern, are accepted', async (t) => {
  t.equal(countIn('t.same(peers, []); t.matchOnly(peer, { groups: [] })'), 0)
  t.equal(countIn('const wanted = []; wanted.push(1); t.match(numbers, wanted)'), 0)
  t.equal(countIn('t.match(parse([]), { ...(isOld ? {} : more), peer: peerOf({}) })'), 0)
})

t.test('the pattern that the advice names accepts only an empty array', async (t) => {
  const pattern = { peers: { length: 0 } }
  t.match({ peers: [] }, pattern)
  t.has({ peers: [] }, pattern)
  for (const other of [{ peers: ['ada'] }, { peers: {} }, {}]) {
    t.notMatch(other, pattern)
    t.notHas(other, pattern)
  }
})
