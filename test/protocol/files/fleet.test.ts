/** The status that a node tells the publisher of an offer. */

import t from 'tap'
import { offerKey } from '../../../protocol/files/files.ts'
import { placeOf, readStatus, statusKey } from '../../../protocol/files/fleet.ts'

const id = 'a'.repeat(64)

t.test('a status has the series and the group of its offer', async (t) => {
  t.equal(statusKey(offerKey('1'.repeat(32), 'A/B')), `lyre/fleet/${'1'.repeat(32)}/A/B`)
})

t.test('the place of a folder is FNV-1a of its path', async (t) => {
  t.equal(placeOf('foobar'), 0xbf9cf968)
})

t.test(
  'a value that is no status is ignored, and so are wrong fields (fleet.md 2.1)',
  async (t) => {
    const wrong = [null, 7, { id }, { state: 'asleep', id }, { state: 'done', id: 'a' }]
    for (const value of wrong) t.equal(readStatus(value), undefined)
    const done = { state: 'done', id, has: id, place: 3, checkedFor: ['0'.repeat(32)] }
    t.strictSame(readStatus({ ...done, reason: 'none' }), done)
    const odd = { state: 'failed', id, has: 1, place: '', reason: 1, entries: 'x', more: 0.5 }
    const bare = { state: 'failed', id, isFinal: false, reason: '', entries: [], more: 0 }
    t.strictSame(readStatus(odd), bare)
  },
)

t.test('a long status is cut, and names keep their ends (fleet.md 2.2)', async (t) => {
  const entry = { name: `${'🎻'.repeat(200)}/file.js`, reason: 'no room' }
  const entries = [null, { name: 'a' }, ...Array(8).fill(entry)]
  const status = readStatus({ state: 'failed', id, reason: 'x'.repeat(999), entries, more: 2 })
  t.has(status, { more: 5, reason: `${'x'.repeat(150)}…${'x'.repeat(149)}` })
  const short = { ...entry, name: `${'🎻'.repeat(37)}…${'🎻'.repeat(33)}/file.js` }
  t.same(status?.entries, Array(5).fill(short))
  t.same(readStatus(status), status)
})
