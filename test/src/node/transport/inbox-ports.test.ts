// The ports at which a node opens its inboxes.

import t from 'tap'
import { NetworkError } from '../../../../src/errors.ts'
import { InboxPorts } from '../../../../src/node/transport/inbox-ports.ts'

const ADDRESS = '127.0.0.1'
const ANY = { from: 0, to: 0 }

t.test('a port that the system reserves, as for Hyper-V, is skipped', async (t) => {
  const asked: number[] = []
  const open = (port: number) => {
    asked.push(port)
    if (port === 7_002) return { port }
    const cause = Object.assign(new Error('bind EACCES'), { code: 'EACCES' })
    throw new NetworkError('refused', { cause })
  }
  const ports = new InboxPorts()
  t.equal((await ports.listen(ADDRESS, { from: 7_000, to: 7_005 }, open)).port, 7_002)
  t.strictSame(asked, [7_000, 7_001, 7_002])
  const only = ports.listen('10.0.0.9', { from: 7_001, to: 7_001 }, open)
  await t.rejects(only, { cause: { code: 'EACCES' } }, 'the last one says why')
})

t.test('an inbox keeps its port if that is free', async (t) => {
  const ports = new InboxPorts()
  const taken = new Set<number>()
  let free = 40_000
  const open = (port: number) => {
    if (taken.has(port)) {
      const cause = Object.assign(new Error('taken'), { code: 'EADDRINUSE' })
      throw new NetworkError('taken', { cause })
    }
    return { port: port === 0 ? ++free : port }
  }
  const listen = async (address: string, range = ANY) => {
    const { port } = await ports.listen(address, range, open)
    return port
  }

  t.equal(await listen('10.0.0.1'), 40_001)
  t.equal(await listen('10.0.0.2'), 40_001, 'peers and firewalls know it')

  taken.add(40_001)
  t.equal(await listen('10.0.0.3'), 40_002)
  taken.delete(40_001)
  t.equal(await listen('10.0.0.3'), 40_002, 'there it was this one')

  t.equal(await listen('10.0.0.1', { from: 7_000, to: 7_005 }), 7_000, 'it has to be of the range')
  t.equal(await listen('10.0.0.4', { from: 6_000, to: 7_005 }), 7_000)

  for (let index = 0; index < 100; index++) await listen(`10.1.0.${index}`)
  taken.add(7_000)
  t.not(await listen('10.0.0.3'), 40_002, 'not for ever')
})
