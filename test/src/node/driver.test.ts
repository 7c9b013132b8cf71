/** A node keeps running whatever the operating system refuses. */

import t from 'tap'
import { NetworkError, UsageError } from '../../../src/errors.ts'
import type { Host, NetworkInterface } from '../../../src/host/host.ts'
import { instantNode } from '../../support/instant-node.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { World } from '../../support/world.ts'

/**
 * A host that refuses everything while `refuses()` is true, as the system does to a process without
 * file descriptors.
 */
function exhausted(host: Host, refuses: () => boolean): Host {
  const check = () => {
    if (refuses()) throw new NetworkError('EMFILE: too many open files')
  }

  return {
    ...host,
    interfaces() {
      check()
      return host.interfaces()
    },
    async resolve(name) {
      check()
      return host.resolve(name)
    },
    datagrams: {
      async open(options, handlers) {
        check()
        const socket = await host.datagrams.open(options, handlers)
        const send: typeof socket.send = (bytes, to) => {
          if (refuses()) handlers.fail(new Error('ENOBUFS'))
          else socket.send(bytes, to)
        }
        return { ...socket, send }
      },
    },
    multicastDns: {
      async open(options, handlers) {
        check()
        return host.multicastDns.open(options, handlers)
      },
    },
    streams: {
      async listen(at, accept) {
        check()
        return host.streams.listen(at, accept)
      },
      // Port 9 has no listener, so the dial fails.
      connect: (to, handlers) =>
        host.streams.connect(refuses() ? { ...to, port: 9 } : to, handlers),
    },
    storage: {
      ...host.storage,
      folder(path) {
        const folder = host.storage.folder(path)
        const write: typeof folder.write = (name, text) => {
          if (refuses()) throw new UsageError('EMFILE: too many open files')
          folder.write(name, text)
        }
        const claim = () => {
          const release = folder.claim()
          return () => {
            release()
            if (refuses()) throw new Error('EROFS: read-only file system')
          }
        }
        return { ...folder, write, claim }
      },
    },
  }
}

t.test('a node survives a system that refuses everything for a while', async (t) => {
  const world = new World()
  let refuses = false
  const host = exhausted(world.host(), () => refuses)
  const options = { mdns: true, state: '/state', remember: true, log: { level: 'debug' } } as const
  const alice = instantNode({ name: 'alice', seeds: 'tcp://nowhere:7', ...options }, host)
  const bob = instantNode({ name: 'bob' }, world.host())
  await Promise.all([alice.start(), bob.start()])
  await world.advance(2_000)

  refuses = true
  await world.advance(20_000)
  // After a sleep and a change of address the node opens new sockets, which fails.
  const [lo] = world.interfaces as readonly [NetworkInterface]
  world.interfaces = [lo, { ...lo, name: 'eth0', address: '10.1.0.1', loopback: false }]
  world.wallAheadMs += 3_600_000
  await world.advance(60_000)

  t.strictSame(world.surfaced, [])
  const { interface: choice, beacon } = alice.diagnostics()
  t.match(choice?.unlisted, { error: /EMFILE/, code: 'files-exhausted' })
  t.match(beacon?.failures, wholeList([{ error: 'ENOBUFS', code: 'queue-full' }]))

  refuses = false
  await world.advance(60_000)
  t.match(alice.peers(), wholeList([{ name: 'bob' }]))
  t.match(bob.peers(), wholeList([{ name: 'alice' }]))

  refuses = true
  await Promise.all([alice.stop(), world.advance(2_000)])
  t.equal(alice.diagnostics().state, 'stopped')
  t.strictSame(world.surfaced, [])
})

t.test('a node whose effect has thrown reports that, and goes on', async (t) => {
  const world = new World()
  const host = world.host()
  const connect = () => {
    throw new Error('a bug')
  }
  const lyre = instantNode({ beacon: false }, { ...host, streams: { ...host.streams, connect } })
  await lyre.start()

  for (const digit of '12')
    lyre.requirePeer({ uuid: digit.repeat(32), endpoint: `tcp://10.0.0.${digit}:9` })
  await world.advance(100)
  t.strictSame(world.surfaced.map(String), ['Error: a bug', 'Error: a bug'])
})
