import t from 'tap'
import { onNetwork } from '../../../protocol/discovery/subnets.ts'

t.test('an address is never on a subnet of the other IP version', async (t) => {
  const ipv4 = { address: '10.0.0.1', netmask: '255.255.255.0' }
  const ipv6 = { address: 'fd00::1', netmask: 'ffff:ffff:ffff:ffff::' }
  t.same([onNetwork('10.0.0.2', ipv4), onNetwork('fd00::2', ipv4)], [true, false])
  t.same([onNetwork('10.0.0.2', ipv6), onNetwork('fd00::2', ipv6)], [false, true])
})
