import t from 'tap'
import { AddressBook } from '../../../../protocol/peers/peer/address-book.ts'
import { endpointOf } from '../../../support/harmony.ts'

t.test('a peer keeps its endpoint and the seven that were reported last', async (t) => {
  const book = new AddressBook(endpointOf(1), 0)
  const hosts = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
  for (const host of hosts) book.handleReport(endpointOf(host))
  t.strictSame(
    hosts.filter((host) => !book.has(endpointOf(host))),
    [2, 3],
  )
})
