/** The states of a contact between two nodes. */

import { readFileSync } from 'node:fs'
import t from 'tap'
import { changeOf, sessionDiagram } from '../../../../protocol/peers/peer/session-states.ts'

t.test('a peer enters when both have greeted each other, in either order', async (t) => {
  const heard = changeOf('none', 'receive-hello').to
  const greeted = changeOf('none', 'send-hello').to
  t.strictSame(changeOf(heard, 'send-hello'), { to: 'entered', emit: 'enter' })
  t.strictSame(changeOf(greeted, 'receive-hello'), { to: 'entered', emit: 'enter' })
})

t.test('an event that is impossible in a state changes nothing', async (t) => {
  t.strictSame(changeOf('none', 'lose-ours'), { to: 'none' })
  t.strictSame(changeOf('entered', 'send-hello'), { to: 'entered' })
})

t.test('harmony.md has the transitions of the code (harmony.md 3.1)', async (t) => {
  const page = readFileSync(
    new URL('../../../../protocol/peers/harmony.md', import.meta.url),
    'utf8',
  )
  const [, shown] = /```mermaid\n([\s\S]*?)\n```/.exec(page) ?? []
  t.equal(shown, sessionDiagram())
})
