/** What a node publishes in place of the host name that it advertises. */

import t from 'tap'
import { chooseAddresses } from '../../../protocol/discovery/gossip-address.ts'
import { GossipTable } from '../../../protocol/discovery/gossip-table.ts'
import { uuidOf } from '../../support/gossip.ts'

t.test('an own address comes first, then that of a forwarder (gossip.md 3.13)', async (t) => {
  const own = ['172.17.0.1', '10.0.0.5']
  t.same(chooseAddresses(['10.0.0.1', '10.0.0.5'], own), ['10.0.0.5'])
  t.same(chooseAddresses(['fd00::1', '203.0.113.8', '203.0.113.7'], own), ['203.0.113.7'])
  for (const found of [[], ['127.0.1.1'], ['::1', 'fe80::1%eth0'], ['fd00::1']]) {
    t.same(chooseAddresses(found, own), own, `[${found}]`)
  }
})

t.test(
  'czmq gets a name that has no address, also if it connected first (gossip.md 3.13)',
  async (t) => {
    const table = new GossipTable({ uuid: uuidOf(1), ttlMs: 30_000, tuplesMax: 9 })
    table.handleOpen(1, { role: 'hub', leases: true, address: '10.0.0.1' }, 0)
    table.handleOpen(2, { role: 'hub', leases: false, address: '10.0.0.2' }, 0)
    table.publish('tcp://10.0.0.5:7', 0, [], 'tcp://pi:7')
    const told: string[] = []
    for (let effect = table.pollEffect(); effect; effect = table.pollEffect()) {
      if (effect.type === 'send' && effect.message.type === 'publish')
        told.push(`${effect.connection} ${effect.message.value}`)
    }
    t.same(told, ['1 tcp://10.0.0.5:7', '2 tcp://pi:7'])
    table.handleMessage(2, { type: 'publish', key: uuidOf(1), value: 'tcp://pi:7', ttlMs: 0 }, 0)
    t.match(table.diagnostics(0).told, { known: 1, impostor: 0 })
  },
)

t.test('a leased host name is overdue once, after 15 s (gossip.md 3.14)', async (t) => {
  const table = new GossipTable({ uuid: uuidOf(1), ttlMs: 30_000, tuplesMax: 9 })
  table.publish('tcp://10.0.0.5:7', 0)
  table.handleOpen(1, { role: 'hub', leases: true, address: '10.0.0.1' }, 0)
  const tell = (index: number, value: string, ttlMs: number, now = 0) =>
    table.handleMessage(1, { type: 'publish', key: uuidOf(index), value, ttlMs }, now)
  tell(2, 'tcp://leased:7', 60_000)
  tell(3, 'tcp://hearsay:7', 0)
  tell(4, 'tcp://10.0.0.4:7', 60_000)
  tell(5, 'tcp://back:7', 5_000)
  const overdue: string[] = []
  for (let now = 1_000; now <= 50_000; now += 1_000) {
    table.handleMessage(1, { type: 'pong' }, now)
    if (now === 20_000) tell(5, 'tcp://back:7', 60_000, now)
    table.handleTimeout(now)
    for (let effect = table.pollEffect(); effect; effect = table.pollEffect()) {
      if (effect.type === 'ask' && effect.isOverdue) overdue.push(`${now} ${effect.endpoint}`)
    }
  }
  t.same(overdue, ['15000 tcp://leased:7', '35000 tcp://back:7'])
})

t.test('the echo of an endpoint on another own network is no impostor', async (t) => {
  const table = new GossipTable({ uuid: uuidOf(1), ttlMs: 30_000, tuplesMax: 9 })
  const other = 'tcp://192.168.1.5:7'
  table.publish('tcp://10.0.0.5:7', 0, [{ endpoint: other, bits: 24 }])
  table.handleOpen(1, { role: 'hub', leases: true, address: '192.168.1.1' }, 0)
  table.handleMessage(1, { type: 'publish', key: uuidOf(1), value: other, ttlMs: 30_000 }, 0)
  t.match(table.diagnostics(0).told, { known: 1, impostor: 0 })
})
