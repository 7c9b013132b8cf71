/** People who leave, return or are ignored. */

import t from 'tap'
import { AbsentPeers, personOf } from '../../../cli/shared/absent-peers.ts'
import type { Peer } from '../../../src/index.ts'
import { wholeList } from '../../support/list-patterns.ts'

const ID = 'a1'.repeat(16)

function peer(digit: string, name: string, id?: string): Peer {
  return {
    uuid: digit.repeat(32),
    name,
    endpoint: 'tcp://127.0.0.1:1',
    headers: id === undefined ? {} : { 'X-LYRE-ID': id },
    groups: ['CHAT'],
    state: 'entered',
  }
}

const goodbye = { cause: 'goodbye', at: 0, text: 'ada exits' } as const

t.test('a person with a new name is recognised, and no goodbye is reported', async (t) => {
  const absentPeers = new AbsentPeers()
  const ada = peer('a', 'ada', ID)
  t.equal(absentPeers.postpone(ada, goodbye), true)
  t.match(absentPeers.takeFormer(peer('b', 'eva', ID)), { peer: { name: 'ada' }, reported: false })
  t.same(absentPeers.takeDepartures(10_000), [])
  t.equal(absentPeers.takeFormer(peer('c', 'eva', ID)), undefined, 'each departure counts once')
})

t.test('a person who does not come back is reported once, a little later', async (t) => {
  const absentPeers = new AbsentPeers()
  absentPeers.postpone(peer('a', 'ada', ID), goodbye)
  t.same(absentPeers.takeDepartures(500), [])
  t.match(absentPeers.takeDepartures(2_000), wholeList([{ text: 'ada exits', at: 0 }]))
  t.same(absentPeers.takeDepartures(9_000), [])
  t.match(absentPeers.takeFormer(peer('b', 'eva', ID)), { reported: true }, 'who comes later, too')
})

t.test('an exit is reported at once if the peer cannot return', async (t) => {
  const absentPeers = new AbsentPeers()
  t.equal(absentPeers.postpone(peer('a', 'ada'), goodbye), false, 'it has no stable id')
  t.equal(absentPeers.postpone(peer('a', 'ada', 'no id'), goodbye), false)
  t.equal(absentPeers.postpone(peer('a', 'ada', ID), { ...goodbye, cause: 'link' }), false)
  const left = { ...peer('a', 'ada', ID), groups: [] }
  t.equal(absentPeers.postpone(left, goodbye), false, 'it left its groups before')
  absentPeers.postpone(peer('a', 'ada', ID), goodbye)
  t.equal(
    absentPeers.postpone(peer('b', 'bob', ID), goodbye),
    false,
    'somebody else has the same id',
  )
  for (let count = 0; count < 200; count++) {
    const id = String(count).padStart(32, '0')
    const told = absentPeers.postpone(peer('c', 'carol', id), goodbye)
    t.equal(told, count < 99, 'as many as are remembered can wait')
  }
})

t.test('an ignored person stays ignored under another name', async (t) => {
  const absentPeers = new AbsentPeers()
  const ada = peer('a', 'ada', ID)
  const eva = peer('b', 'eva', ID)
  t.equal(absentPeers.toggleIgnored(ada), true)
  t.notOk(absentPeers.isIgnored(eva), 'an id alone proves nothing while ada is here')
  absentPeers.postpone(ada, goodbye)
  absentPeers.takeFormer(eva)
  t.ok(absentPeers.isIgnored(eva))
  t.equal(absentPeers.toggleIgnored(eva), false)
  t.notOk(absentPeers.isIgnored(eva))
})

t.test('a person is recognised by a valid stable id', async (t) => {
  t.equal(personOf(peer('a', 'ada', ID)), ID)
  t.equal(personOf(peer('a', 'ada', 'NaN')), 'a'.repeat(32))
})
