/** Which hubs a node connects to, and which address it tells them. */

import t from 'tap'
import { formatEndpoint } from '../../../protocol/base/endpoints.ts'
import {
  chooseHubs,
  type GossipEffect,
  GossipTable,
} from '../../../protocol/discovery/gossip-table.ts'
import { TTL_MS, uuidOf } from '../../support/gossip.ts'
import { wholeList } from '../../support/list-patterns.ts'

const OPTIONS = { uuid: uuidOf(1), ttlMs: TTL_MS, tuplesMax: 100 }
const HUB = { role: 'hub', leases: true, address: '10.0.0.9' } as const

function effectsOf(table: GossipTable): GossipEffect[] {
  const effects: GossipEffect[] = []
  for (let effect = table.pollEffect(); effect; effect = table.pollEffect()) effects.push(effect)
  return effects
}

t.test('a node closes a connection to itself (gossip.md 3.10)', async (t) => {
  const table = new GossipTable(OPTIONS)
  table.publish('tcp://10.0.0.1:1', 0)
  table.handleOpen(1, { ...HUB, role: 'client', uuid: uuidOf(1) }, 0)
  t.same(effectsOf(table), [], 'the side that dialled closes the connection')
  table.handleOpen(2, { ...HUB, uuid: uuidOf(1) }, 0)
  t.match(effectsOf(table), wholeList([{ type: 'close', connection: 2, restMs: 30_000 }]))
  t.equal(table.leases(2), null)
  table.handleOpen(3, { ...HUB, uuid: uuidOf(2) }, 0)
  t.match(
    effectsOf(table),
    wholeList([{ type: 'send', message: { type: 'hello' } }, { type: 'send' }]),
  )
})

t.test('all nodes choose the same hubs of a name (gossip.md 3.12)', async (t) => {
  const addresses = Array.from({ length: 100 }, (_, index) => `10.0.0.${index}`)
  const chosen = chooseHubs(addresses)
  t.equal(chosen.length, 16)
  t.same(chooseHubs(addresses.toReversed()), chosen)
  t.same(chooseHubs(['10.0.0.2', '10.0.0.1']), ['10.0.0.1', '10.0.0.2'])
})

t.test('each hub and client gets our address on its own connection (gossip.md 3.11)', async (t) => {
  const table = new GossipTable(OPTIONS)
  const homes = ['10.88.0.1', '192.168.1.10', 'fe80::1%eth0'].map((host) => ({
    endpoint: formatEndpoint(host, 49_152),
    bits: 24,
  }))
  const [bridge = '', card = ''] = homes.map(({ endpoint }) => endpoint)
  table.publish(bridge, 0, homes)

  const told = (localAddress: string, address = '192.168.2.10') => {
    table.handleOpen(1, { ...HUB, address, localAddress }, 0)
    const messages = effectsOf(table).flatMap((effect) =>
      effect.type === 'send' && effect.message.type === 'publish' ? [effect.message.value] : [],
    )
    table.handleClose(1)
    return messages
  }

  t.same(told('192.168.1.10'), [card])
  t.same(told('10.88.0.1'), [bridge])
  for (const [localAddress, address, why] of [
    ['172.17.0.1', '172.17.0.2', 'no inbox of ours is there'],
    ['192.168.1.10', '192.168.1.10', 'a hub on this machine says nothing about the network'],
    ['127.0.0.1', '127.0.0.1', 'nor does loopback'],
    ['fe80::1%eth0', 'fe80::2%eth0', 'the others of a hub may be on another link'],
  ] as const) {
    t.same(told(localAddress, address), [bridge], why)
  }

  table.handleOpen(2, { ...HUB, localAddress: '192.168.1.10' }, 0)
  effectsOf(table)
  table.handleMessage(2, { type: 'publish', key: uuidOf(1), value: bridge, ttlMs: 0 }, 0)
  t.same(effectsOf(table), [], 'another address of ours is no mistake of the hub')
  table.handleClose(2)

  table.publish('tcp://203.0.113.7:7000', 0, [{ endpoint: 'tcp://203.0.113.7:7000', bits: 0 }])
  t.same(
    told('192.168.1.10'),
    ['tcp://203.0.113.7:7000'],
    'what the user advertises is told to all',
  )
})

t.test('a table full of invented nodes keeps no honest node away (gossip.md 6.1)', async (t) => {
  const table = new GossipTable(OPTIONS)
  const tell = (index: number, now: number) => {
    const value = `tcp://10.0.1.${index % 250}:${index}`
    table.handleMessage(1, { type: 'publish', key: uuidOf(index), value, ttlMs: 0 }, now)
    return effectsOf(table).map(({ type }) => type)
  }
  const isHeld = (index: number) =>
    table.diagnostics(0).tuples.some(({ uuid }) => uuid === uuidOf(index))
  table.publish('tcp://10.0.0.1:1', 0)
  table.handleOpen(1, HUB, 0)
  table.handleOpen(2, { ...HUB, address: '10.0.0.8' }, 0)
  effectsOf(table)
  for (let index = 2; index < 102; index++) tell(index, 0)
  t.same(tell(200, 1_000), ['alive'], 'it is dialled, and not passed on')
  t.notOk(isHeld(200))
  table.handleTimeout(TTL_MS)
  effectsOf(table)
  t.same(tell(200, TTL_MS), ['send', 'alive'], 'there is room once the others are gone')
  t.ok(isHeld(200))
  t.equal(table.diagnostics(0).tuples.length, 100)
})
