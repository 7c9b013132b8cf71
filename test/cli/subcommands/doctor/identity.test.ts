/** Doctor names the folder of --state if another machine runs with a copy. */

import t from 'tap'
import { withIdentity } from '../../../../cli/subcommands/doctor/identity.ts'

const id = 'a'.repeat(32)

t.test('the node of this machine is no clone, but each further one is', async (t) => {
  const machine = { read: () => JSON.stringify({ lyre: 'identity', id }, undefined, 2) }
  const identityAmong = (...hosts) => {
    const headers = { 'X-LYRE-ID': id }
    const peers = hosts.map((host) => ({ headers, endpoint: `tcp://${host}:5000` }))
    const chosen = [{ address: '10.0.0.1' }, { address: 'fe80::1%eth0' }]
    return withIdentity({ peers, interface: { chosen } }, '/state', machine).identity
  }
  t.equal(identityAmong('10.0.0.1'), undefined)
  t.equal(identityAmong('[fe80::1%eth0]'), undefined)
  t.has(identityAmong('10.0.0.2'), { id, folder: '/state' })
  t.has(identityAmong('10.0.0.1', '10.0.0.1'), { id, folder: '/state' })
})
