/** The states of a contact between two nodes. */

import { readFileSync } from 'node:fs'
import t from 'tap'
import { changeOf, contactDiagram } from '../../../../protocol/peers/peer/session-states.ts'

t.test('a peer enters when both have greeted each other, in either order', async (t) => {
  const heard = changeOf('strange', 'hello').to
  const greeted = changeOf('strange', 'greet').to
  t.strictSame(changeOf(heard, 'greet'), { to: 'entered', emit: 'enter' })
  t.strictSame(changeOf(greeted, 'hello'), { to: 'entered', emit: 'enter' })
})

t.test('an event that is impossible in a state changes nothing', async (t) => {
  t.strictSame(changeOf('strange', 'lose-ours'), { to: 'strange' })
  t.strictSame(changeOf('entered', 'greet'), { to: 'entered' })
})

t.test('harmony.md has the transitions of the code (harmony.md 3.1)', async (t) => {
  const page = readFileSync(
    new URL('../../../../protocol/peers/harmony.md', import.meta.url),
    'utf8',
  )
  const [, shown] = /```mermaid\n([\s\S]*?)\n```/.exec(page) ?? []
  t.equal(shown, contactDiagram())
})
