/** The default name of a person, and the identity of a chat. */

import { existsSync } from 'node:fs'
import t from 'tap'
import { defaultName, withIdentity } from '../../../cli/shared/user-identity.ts'

t.test('the default name is made of user and host', async (t) => {
  for (const [user, host, name] of [
    ['ada', 'laptop', 'ada@laptop'],
    ['ada', 'laptop.example.com', 'ada@laptop'],
    ['Ada King', 'DESKTOP-7', 'Ada King@DESKTOP-7'],
    ['', '4f3b2a1c0d9e', '4f3b2a1c0d9e'],
    ['ada', '', 'ada'],
    ['', '', 'somebody'],
    ['a\x1b[2Jda\u202e', 'lap\ntop', 'a[2Jda@laptop'],
  ] as const) {
    t.equal(defaultName(user, host), name)
  }
  const long = defaultName('語'.repeat(200), '𝒽'.repeat(200))
  t.ok(new TextEncoder().encode(long).length <= 255, 'a node accepts it')
})

t.test('a chat has its own state folder, unless one is given', async (t) => {
  const { state } = withIdentity({ port: 17_000 })
  t.ok(existsSync(String(state)))
  t.same(withIdentity({ state: 'mine' }), { state: 'mine' })
})
