/**
 * Calls and live values between this version and the first one that has them, in one process on
 * loopback.
 */

import t from 'tap'
import { createLyre, type Lyre } from '../../../src/index.ts'
import {
  callContext,
  defineService,
  serve,
  servers,
  use,
} from '../../../src/libraries/services/index.ts'
import { eventually } from '../../support/heard.ts'
import { freePort } from '../../support/nodes.ts'
import { load } from './load.ts'

const former = { ...load('./dist/src/index.js'), ...load('./dist/src/services/index.js') }

interface Box {
  echo(data: unknown): unknown
  count(): AsyncIterable<Uint8Array>
}
const box = defineService<Box>('box')

/** More bytes than an exact stream sends ahead. */
async function* count() {
  for (let index = 0; index < 70; index++) yield new Uint8Array(200_000)
}

t.test('nodes of both versions call each other, with what JSON can hold', async (t) => {
  const network = { interface: '127.0.0.1', beaconPort: await freePort() }
  const old = former.createLyre({ name: 'old', ...network })
  const lyre = createLyre({ name: 'new', ...network })
  t.teardown(() => Promise.all([old.stop(), lyre.stop()]))

  former.serve(old, former.service('box'), {
    echo: (data: unknown, { peer }: { peer: { name: string } }) => [data, peer.name, new Date(0)],
    count,
  })
  serve(lyre, box, { echo: (data) => [data, callContext().peer.name, new Date(0)], count })
  await Promise.all([old.start(), lyre.start()])

  const options = { findMs: 30_000 }
  const remotes = {
    new: use(lyre, box, options),
    old: former.use(old, former.service('box'), options),
  }
  for (const [name, remote] of Object.entries(remotes)) {
    const data = { '~Date': 1, bytes: Uint8Array.of(7) }
    t.same(await remote.echo(data), [data, name, '1970-01-01T00:00:00.000Z'])
    let bytes = 0
    for await (const { length } of remote.count()) bytes += length
    t.equal(bytes, 14_000_000)
  }

  await t.rejects(remotes.new.echo(new Date(0)), { message: /old cannot take a Date at \[0\]/ })
  t.match(
    [...servers(lyre), ...former.servers(old)],
    [{ services: ['box'] }, { services: ['box'] }],
  )
})

t.test('a node with subscriptions exchanges values with one that knows none', async (t) => {
  const network = { interface: '127.0.0.1', beaconPort: await freePort() }
  const old = former.createLyre({ name: 'old', ...network })
  const lyre = createLyre({ name: 'new', want: 'door', ...network })
  t.teardown(() => Promise.all([old.stop(), lyre.stop()]))
  const keysOf = (node: Lyre) => node.values().map(({ key }) => key)
  old.set('light', 'on')
  old.set('door', 'open')
  lyre.set('fan', 'off')
  await Promise.all([old.start(), lyre.start()])
  await eventually('both have a value', () => [old, lyre].every((node) => keysOf(node).length > 0))
  t.same([keysOf(old), keysOf(lyre)], [['fan'], ['door']])
  lyre.want('light')
  await eventually('the late subscription has its value', () => keysOf(lyre).includes('light'))
  t.same(old.peerGroups(), [])
  t.notOk(old.diagnostics().counters['values-refused'])
})
