/** The smallest example, to which Getting started links. */

import t from 'tap'
import { play } from '../support/scenarios.ts'

t.test('two copies of examples/minimal.ts welcome each other', async (t) => {
  const file = new URL('../../examples/minimal.ts', import.meta.url)
  let copies = []
  const { failure } = await play(({ program, always }) => {
    copies = program('minimal', file, { count: 2, args: ['eth0'] }).copies
    always('nothing', () => true)
  })
  t.equal(failure, undefined)
  t.same(
    copies.map(({ output }) => output.some((line) => line.includes('welcome to CHAT'))),
    [true, true],
  )
})
