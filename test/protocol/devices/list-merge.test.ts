/** The merge of changes that did not know of each other. */

import t from 'tap'
import { REPLACED } from '../../../protocol/devices/list-entries.ts'
import { mergesOf } from '../../../protocol/devices/list-merge.ts'
import {
  baseOf,
  DESKTOP,
  DOOR,
  entryOf,
  grantOf,
  LAPTOP,
  listOf,
  revocationOf,
  roleOf,
} from '../../support/device-list.ts'

const BASE = baseOf()
const role = (patterns: string, ...replaces) =>
  roleOf(
    'pump',
    [...patterns].map((pattern) => `set ${pattern}`),
    { replaces },
  )
const mergedOf = (...entries) =>
  mergesOf(listOf(BASE, ...entries)).map(({ rules }) =>
    rules
      .map(({ pattern }) => pattern)
      .sort()
      .join(''),
  )

t.test('a rule holds unless an entry that knew it has removed it (device.md 3.8)', async (t) => {
  const first = role('ab')
  t.same(mergedOf(role('a'), role('b')), ['ab'], 'without a common entry')
  t.same(mergedOf(first, role('abc', first), role('bd', first)), ['bcd'])
  const without = role('b', first)
  t.same(mergedOf(first, without, role('ba', without), role('bc', without)), ['abc'], 'added again')
  const added = role('abc', first)
  t.same(mergedOf(first, added, role('ab', added), role('cab', first)), ['abc'], 'added twice')
  t.same(mergedOf(first, without), [], 'a change that knew all needs none')
})

t.test('the merges of two owners need no further one (device.md 3.8)', async (t) => {
  const rivals = [role('a'), role('b')]
  const [merge] = mergesOf(listOf(BASE, ...rivals))
  const list = listOf(BASE, ...rivals, entryOf(LAPTOP, merge), entryOf(DESKTOP, merge))
  t.match(list.effectiveRights.roles.get('pump'), { rules: { length: 2 }, isContested: false })
  t.same(mergesOf(list), [])
})

t.test('a merge brings back nothing across a dropped entry (device.md 3.8)', async (t) => {
  const first = role('ab')
  const byThief = role('abx', first)
  const later = role('bx', byThief)
  t.same(mergedOf(first, later), ['b'])
  t.same(mergedOf(first, later, role('bxc', later)), ['bc'])
})

t.test('the name, the roles and the nodes of a device merge alike (device.md 3.8)', async (t) => {
  const first = grantOf(DOOR, 'door', { roles: ['old', 'door'] })
  const renamed = grantOf(DOOR, 'gate', { roles: ['door', 'light'], replaces: [first] })
  const widened = grantOf(DOOR, 'door', {
    roles: ['old', 'door'],
    nodes: ['bell'],
    replaces: [first],
  })
  const [merge] = mergesOf(listOf(BASE, first, renamed, widened))
  t.same([merge.name, merge.roles.toSorted(), merge.nodes], ['gate', ['door', 'light'], ['bell']])
})

t.test('a device counts as replaced until it is also revoked (device.md 3.9)', async (t) => {
  const replacement = entryOf(LAPTOP, { type: 'revoke', device: DOOR.id, name: `door${REPLACED}` })
  const entries = [BASE, grantOf(DOOR, 'door'), replacement]
  const { effectiveRights } = listOf(...entries)
  t.same(
    [effectiveRights.revoked.get(DOOR.id), effectiveRights.formers.get(DOOR.id).isReplaced],
    ['door', true],
  )
  t.equal(
    listOf(...entries, revocationOf(DOOR)).effectiveRights.formers.get(DOOR.id).isReplaced,
    false,
  )
})
