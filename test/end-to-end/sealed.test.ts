/** Real nodes of a sealed network on loopback, and what somebody between them sees. */

import t from 'tap'
import { createCollector, createNetworkKey, text } from '../../src/index.ts'
import { Heard } from '../support/heard.ts'
import { createNode, freePort } from '../support/nodes.ts'
import { pattern } from '../support/octets.ts'
import { openRelay } from '../support/relay.ts'

const LOG = { log: { level: 'info' } } as const

t.test('somebody between two members reads nothing that they say', async (t) => {
  const relay = await openRelay(t)
  const { mailboxPort, endpoint: advertise } = relay
  const all = { beacon: false, networkKey: await createNetworkKey() }
  const hub = createNode(t, { name: 'kitchen', ...all, mailboxPort, advertise })
  const ada = createNode(t, {
    name: 'adalbert',
    ...all,
    seeds: advertise,
    headers: { kind: 'desk-lamp' },
  })

  for (const { lyre } of [hub, ada]) lyre.join('SOUP-FANS')
  for (const { lyre } of [hub, ada]) await lyre.start()
  await ada.next('join', 'kitchen')

  const large = pattern(200_000)
  ada.lyre.shout('SOUP-FANS', ['dinner is ready', large])
  const { peer, content } = await hub.next('shout', 'adalbert')
  t.equal(peer.headers.kind, 'desk-lamp')
  t.same(
    content.map((frame) => frame.length),
    [15, large.length],
  )
  t.equal(text(content[0] as Uint8Array), 'dinner is ready')

  t.ok(relay.heard.length > large.length)
  // Short words would be among so many random bytes by chance.
  const told = [
    hub.lyre.uuid,
    'kitchen',
    'adalbert',
    'SOUP-FANS',
    'desk-lamp',
    'dinner',
    large.subarray(0, 64),
  ]
  for (const secret of told) t.notOk(relay.heard.includes(secret), String(secret).slice(0, 40))
})

t.test('the log of a sealed network goes to a collector with its key', async (t) => {
  const networkKey = await createNetworkKey()
  const beaconPort = await freePort()
  const node = { interface: '127.0.0.1', beaconPort, beaconIntervalMs: 100, networkKey }
  const collector = createCollector({ node })
  t.teardown(() => collector.stop())
  const heard = new Heard<string>()
  collector.on('record', ({ record }) => heard.add(record.text))
  await collector.start()
  const ada = createNode(t, { name: 'ada', ...node, ...LOG })
  await ada.lyre.start()
  ada.lyre.log('info', 'the soup is hot')
  await heard.next('the record', (text): text is string => text === 'the soup is hot')
})
