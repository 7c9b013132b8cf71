import t from 'tap'
import { assert } from '../../../protocol/base/assert.ts'

t.test('an assertion that holds is silent', async (t) => {
  t.doesNotThrow(() => assert(true, 'one is one'))
})

t.test('a failed assertion asks the user to report a bug', async (t) => {
  t.throws(() => assert(false, 'one is two'), {
    name: 'Error',
    message: 'Lyre is broken, please report this: one is two',
  })
})
