/** When host names are looked up, and what happens to the answers. */

import t from 'tap'
import { Names } from '../../../protocol/discovery/host-lookups.ts'

const OWN = '3f9a0b6c4dd71e2895c0ab7712e46f08'

/** The name `mesh`, whose first lookup is in progress. */
function lookingUp() {
  const names = new Names(OWN)
  names.add('mesh', 0)
  names.add('mesh', 0)
  names.handleTimeout(0)
  t.equal(names.pollLookup(), 'mesh')
  t.equal(names.pollLookup(), undefined, 'once')
  return names
}

t.test('a name has at most 512 addresses, without duplicates', async (t) => {
  const names = lookingUp()
  const many = Array.from({ length: 600 }, (_, index) => `10.0.${index >> 8}.${index & 255}`)
  names.handleResolved('mesh', { addresses: ['FD00::0:1', 'fd00::1', ...many], reason: '' }, 0)
  const addresses = names.addresses('mesh')
  t.equal(addresses.length, 512)
  t.same(addresses.slice(0, 2), ['fd00::1', '10.0.0.0'])
})

t.test('an answer for a name that is not in use is ignored', async (t) => {
  const names = lookingUp()
  names.clear()
  t.notOk(names.handleResolved('mesh', { addresses: ['10.0.0.1'], reason: '' }, 0))
  t.same(names.addresses('mesh'), [])
  names.add('mesh', 0)
  names.handleTimeout(0)
  names.clear()
  t.equal(names.pollLookup(), undefined)
  t.equal(names.pollTimeout(), Number.POSITIVE_INFINITY)
})

t.test('hurry() lets a lookup finish, and shortens the next waits', async (t) => {
  const names = lookingUp()
  const fail = (now: number) => names.handleResolved('mesh', { addresses: [], reason: '' }, now)
  for (let count = 0; count < 10; count++) {
    fail(names.pollTimeout() === Number.POSITIVE_INFINITY ? 0 : names.pollTimeout())
    names.handleTimeout(names.pollTimeout())
  }
  names.hurry(0)
  t.equal(names.pollTimeout(), Number.POSITIVE_INFINITY)
  fail(0)
  t.ok(names.pollTimeout() <= 500)
})
