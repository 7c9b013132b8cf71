/** Who is a member of a group. */

import t from 'tap'
import { isMember, privateGroup } from '../../../protocol/values/private-groups.ts'

const [from, to, third] = ['a', 'b', 'c'].map((digit) => digit.repeat(32))

t.test('a private group has two members, and a third cannot join (values.md 2.3)', async (t) => {
  const group = privateGroup({ from, to }, 1)
  for (const uuid of [from, to]) t.ok(isMember({ uuid, groups: [] }, group))
  t.notOk(isMember({ uuid: third, groups: [group] }, group))
  t.notOk(isMember(undefined, group))
})

t.test('any other group has the peers that joined it', async (t) => {
  t.ok(isMember({ uuid: third, groups: ['G'] }, 'G'))
  t.notOk(isMember({ uuid: third, groups: [] }, 'G'))
})
