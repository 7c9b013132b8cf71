import t from 'tap'
import { describeSplit } from '../../../../cli/subcommands/install/health-check.ts'

t.test('installed machines with different versions get a warning', async (t) => {
  const versions = { a: 'new', b: 'new', c: 'old', program: null }
  const all = Object.entries(versions).map(([name, version]) => ({ peer: { name }, version }))
  t.match(describeSplit(all, new Set('abc')), '(a new, b new, c old): send the same one')
  t.equal(describeSplit(all, new Set(['a', 'b', 'program'])), undefined)
})
