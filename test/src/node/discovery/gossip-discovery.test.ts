import t from 'tap'
import type { Uuid } from '../../../../protocol/base/bytes.ts'
import { encodeGossip, type GossipMessage } from '../../../../protocol/discovery/gossip.ts'
import { NetworkError } from '../../../../src/errors.ts'
import type { Host } from '../../../../src/host/host.ts'
import {
  GossipDiscovery,
  type GossipOptions,
} from '../../../../src/node/discovery/gossip-discovery.ts'
import { connectInproc } from '../../../../src/node/discovery/inproc.ts'
import { endpointOf, uuidOf } from '../../../support/gossip.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { OPEN } from '../../../support/open.ts'
import { checkWaits, Raw, watchedHost } from '../../../support/raw.ts'
import { World } from '../../../support/world.ts'

const TTL_MS = 30_000
const HUB = { address: '127.0.0.1', port: 5_671 }
const AT_HUB = 'tcp://127.0.0.1:5671'

/**
 * The gossip of a node with its own timer: the nodes that it reports, and those that have entered.
 */
class Gossiper {
  readonly gossip: GossipDiscovery
  readonly told: string[] = []
  readonly entered = new Map<Uuid, string>()
  readonly quiet = new Set<Uuid>()

  constructor(
    world: World,
    index: number,
    options: Partial<GossipOptions> = {},
    host = world.host(),
  ) {
    const timer = host.clock.timer(() => this.gossip.handleTimeout(world.now))
    const rest = {
      bind: undefined,
      connect: [],
      ttlMs: TTL_MS,
      tuplesMax: 100,
      clientsMax: 10,
      answerMs: 5_000,
    }

    this.gossip = new GossipDiscovery(
      host,
      { uuid: uuidOf(index), ...OPEN, ...rest, ...options },
      {
        alive: (uuid, endpoint) => this.told.push(`${Number.parseInt(uuid, 16)} ${endpoint}`),
        goodbye: () => undefined,
        peer: (uuid) => {
          const endpoint = this.entered.get(uuid)
          const quietMs = this.quiet.has(uuid) ? TTL_MS : 0
          return endpoint === undefined ? undefined : { endpoint, quietMs }
        },
        rearmTimer: () => timer.set(this.gossip.pollTimeout()),
      },
    )
  }

  get tuples(): string[] {
    const { tuples } = this.gossip.diagnostics()
    return tuples.map(({ uuid, state }) => `${Number.parseInt(uuid, 16)} ${state}`)
  }
}

/** The host of the machine at 10.0.0.INDEX, where all ports are free. */
function machineOf(world: World, index: number): Host {
  const host = world.host()
  const listen: Host['streams']['listen'] = ({ port }, accept) =>
    host.streams.listen({ address: `10.0.0.${index}`, port }, accept)
  return { ...host, streams: { ...host.streams, listen } }
}

/** A client that sends frames of any content. */
function clientOf(world: World): Raw {
  return Raw.connect(world, { socketType: 'DEALER', port: HUB.port })
}

function say(raw: Raw, ...messages: (GossipMessage | Uint8Array)[]): void {
  raw.send(
    ...messages.map((message) => (message instanceof Uint8Array ? message : encodeGossip(message))),
  )
}

function publish(index: number, value = endpointOf(index)): GossipMessage {
  return { type: 'publish', key: uuidOf(index), value, ttlMs: 0 }
}

/** Node 1 is a hub at HUB. */
async function hubOf(world: World, options: Partial<GossipOptions> = {}): Promise<Gossiper> {
  const hub = new Gossiper(world, 1, { bind: HUB, ...options })
  await hub.gossip.start({ endpoint: endpointOf(1), inboxAddresses: [] })
  return hub
}

t.test('a hub and its clients tell each other of all nodes', async (t) => {
  const world = new World()
  const hub = await hubOf(world)
  const clients = [2, 3].map((index) => new Gossiper(world, index, { connect: [AT_HUB] }))
  for (const [index, { gossip }] of clients.entries())
    await gossip.start({ endpoint: endpointOf(index + 2), inboxAddresses: [] })
  await world.settle()
  t.strictSame(hub.told, [`2 ${endpointOf(2)}`, `3 ${endpointOf(3)}`])
  t.strictSame(clients[0]?.told, [`1 ${endpointOf(1)}`, `3 ${endpointOf(3)}`])
  t.strictSame(clients[1]?.told.sort(), [`1 ${endpointOf(1)}`, `2 ${endpointOf(2)}`])
  t.match(hub.gossip.diagnostics(), { bind: AT_HUB, clients: 2, hubs: { length: 0 } })
  const hubs = [{ endpoint: AT_HUB, state: 'connected', leases: true, lastError: null }]
  t.match(clients[0]?.gossip.diagnostics(), { bind: null, clients: 0, hubs })
  await Promise.all([world.settle(), ...clients.map(({ gossip }) => gossip.stop())])
  await Promise.all([world.settle(), hub.gossip.stop()])
  t.equal(hub.gossip.pollTimeout(), Number.POSITIVE_INFINITY)
})

t.test('a missing hub is dialled less and less often', async (t) => {
  const world = new World()
  const { host, dials } = watchedHost(world)
  const client = new Gossiper(world, 2, { connect: [AT_HUB] }, host)
  await client.gossip.start({ endpoint: endpointOf(2), inboxAddresses: [] })
  await world.advance(60_000)
  checkWaits(t, dials)
  t.match(client.gossip.diagnostics().hubs, wholeList([{ lastError: /nobody listens/ }]))
  const hub = await hubOf(world)
  await world.advance(5_000)
  t.equal(hub.told[0], `2 ${endpointOf(2)}`, 'and it is found within five seconds')
  await Promise.all([world.settle(), hub.gossip.stop()])
  await world.advance(30_000)
  t.match(client.tuples, wholeList(['1 gone']))
})

t.test('a hub that was connected for long is dialled again at once', async (t) => {
  const world = new World()
  const hub = await hubOf(world)
  const client = new Gossiper(world, 2, { connect: [AT_HUB] })
  await client.gossip.start({ endpoint: endpointOf(2), inboxAddresses: [] })
  await world.advance(10_000)
  await Promise.all([world.settle(), hub.gossip.stop()])
  const again = await hubOf(world)
  await world.advance(200)
  t.strictSame(again.told, [`2 ${endpointOf(2)}`])
})

t.test('a malformed frame ends only its own connection (W10)', async (t) => {
  const world = new World()
  const hub = await hubOf(world)
  const wrong = [
    Uint8Array.of(0xaa, 0xa1, 0xff),
    new Uint8Array(0),
    Uint8Array.of(0xaa, 0xa0, 9, 1),
  ]
  const good = clientOf(world)
  await world.settle()
  say(good, { type: 'hello' })

  for (const frame of wrong) {
    const bad = clientOf(world)
    await world.settle()
    say(bad, frame)
    await world.settle()
    t.equal(bad.over, 'closed by the peer')
  }

  const huge = clientOf(world)
  await world.settle()
  say(huge, new Uint8Array(100_000))
  await world.settle()
  t.ok(huge.over)

  say(good, publish(5))
  await world.settle()
  t.equal(good.over, '')
  t.strictSame(hub.told, [`5 ${endpointOf(5)}`])
  t.strictSame(hub.gossip.diagnostics().counters, {
    'refused: gossip.md 2.1': 3,
    'refused: zmtp.md 3.3': 1,
  })
})

t.test('a value of a thousand bytes is not passed on (W9)', async (t) => {
  const world = new World()
  const hub = await hubOf(world)
  const one = clientOf(world)
  const other = clientOf(world)
  await world.settle()
  for (const raw of [one, other]) say(raw, { type: 'hello' })
  await world.settle()
  const before = other.events.length
  say(one, publish(5, `tcp://${'a'.repeat(1_000)}:1`), publish(6, 'x'.repeat(60_000)))
  await world.settle()
  t.equal(other.events.length, before)
  t.strictSame(hub.tuples, [])
  t.match(hub.gossip.diagnostics(), { told: { noise: 2 }, last: { noise: { uuid: uuidOf(6) } } })
  say(one, publish(7))
  await world.settle()
  t.equal(other.events.length, before + 1, 'the next one does')
})

t.test('a node vouches for peers at their endpoints, also with host names', async (t) => {
  const world = new World()
  const hub = await hubOf(world)
  const raw = clientOf(world)
  await world.settle()
  say(
    raw,
    { type: 'hello' },
    publish(5),
    publish(6, 'tcp://vm:6000'),
    publish(7),
    publish(8, 'tcp://vm:8000'),
  )
  await world.settle()

  hub.entered.set(uuidOf(5), endpointOf(5))
  hub.entered.set(uuidOf(6), 'tcp://10.0.0.66:6000')
  hub.entered.set(uuidOf(7), 'tcp://10.0.0.77:7000')
  hub.entered.set(uuidOf(8), 'tcp://10.0.0.88:8001')
  hub.told.length = 0
  await world.advance(TTL_MS + 1_000)
  t.strictSame(hub.tuples, ['5 leased', '6 leased', '7 gone', '8 gone'])
  t.strictSame(hub.told, [], 'nobody is told of who is there, wherever that is')

  hub.quiet.add(uuidOf(6))
  await world.advance(TTL_MS)
  t.equal(hub.tuples[1], '6 gone', 'not one that is quiet: it may be dead')

  hub.gossip.handleExit({ uuid: uuidOf(5), cause: 'goodbye' }, world.now)
  t.strictSame(hub.tuples[0], '5 gone')
})

t.test('above clientsMax the address with most clients loses one', async (t) => {
  const world = new World()
  const hub = await hubOf(world, { clientsMax: 2 })
  const raws = [clientOf(world), clientOf(world), clientOf(world)]
  await world.settle()
  t.equal(hub.gossip.diagnostics().clients, 2)
  t.equal(raws.filter(({ over }) => over !== '').length, 1)
  t.match(hub.gossip.diagnostics().counters, { 'clients-limit': 1 })
})

t.test('a client that does not read, or stops in the handshake, is closed', async (t) => {
  const world = new World()
  const hub = await hubOf(world)
  const deaf = clientOf(world)
  await world.settle()
  const theirs = world.streams.at(-1)
  if (theirs !== undefined) theirs.stall()
  say(deaf, { type: 'hello' })
  await world.settle()
  if (theirs !== undefined) theirs.write(new Uint8Array(5_000_000))
  say(deaf, { type: 'ping' })
  await world.settle()
  t.equal(deaf.over, 'closed by the peer')
  const silent = { open() {}, receive() {}, drain() {}, close: (why: string) => reasons.push(why) }
  const reasons: string[] = []
  world.host().streams.connect(HUB, silent)
  await world.advance(5_000)
  t.strictSame(reasons, ['closed by the peer'])
  const { counters, clients } = hub.gossip.diagnostics()
  t.match(counters, { 'it does not read': 1, 'refused: zmtp.md 4.5': 1 })
  t.equal(clients, 0)
})

t.test('a busy client lets others go first, and is read to the end', async (t) => {
  const world = new World()
  const hub = await hubOf(world, { tuplesMax: 2_000 })
  const raw = clientOf(world)
  await world.settle()
  const many = Array.from({ length: 1_000 }, (_, index) =>
    publish(index + 2, `tcp://10.0.0.1:${index + 1}`),
  )
  say(raw, { type: 'hello' }, ...many)
  world.step()
  world.step()
  t.ok(hub.told.length < 1_000, `${hub.told.length} at first`)
  await world.settle()
  t.equal(hub.told.length, 1_000)
})

t.test('a silent hub is closed and dialled again', async (t) => {
  const world = new World()
  const raws = await Raw.listen(world, { socketType: 'ROUTER', port: HUB.port })
  const client = new Gossiper(world, 2, { connect: [AT_HUB] })
  await client.gossip.start({ endpoint: endpointOf(2), inboxAddresses: [] })
  await world.advance(5_500)
  t.equal(raws[0]?.over, 'closed by the peer')
  t.equal(raws.length, 2)
  t.match(client.gossip.diagnostics().counters, { 'the hub does not answer': 1 })
})

t.test('a taken port is a NetworkError', async (t) => {
  const world = new World()
  await world.take(HUB.port)
  await t.rejects(hubOf(world), NetworkError)
})

t.test('a hub in the same process is found by its name', async (t) => {
  const world = new World()
  const host = world.host()
  const name = 'a-hub'
  const connect = ['inproc://a-hub', 'inproc://another']
  const hub = new Gossiper(world, 1, { bind: { name } }, host)
  const client = new Gossiper(world, 2, { connect }, host)

  await client.gossip.start({ endpoint: endpointOf(2), inboxAddresses: [] })
  await world.advance(100)
  t.match(
    client.gossip.diagnostics().hubs,
    wholeList([
      { lastError: /nobody listens at inproc:..a-hub/ },
      { lastError: /inproc:..another/ },
    ]),
  )

  await hub.gossip.start({ endpoint: endpointOf(1), inboxAddresses: [] })
  await world.advance(5_000)
  t.equal(hub.gossip.diagnostics().bind, 'inproc://a-hub')
  t.strictSame([hub.tuples, client.tuples], [['2 leased'], ['1 leased']])

  const other = new Gossiper(world, 3, { bind: { name } }, host)
  await t.rejects(other.gossip.start({ endpoint: endpointOf(3), inboxAddresses: [] }), NetworkError)
  await Promise.all([hub.gossip.stop(), world.settle()])
  t.match(
    client.gossip.diagnostics().hubs,
    wholeList([
      { state: 'waiting', lastError: 'closed by the peer' },
      { lastError: /inproc:..another/ },
    ]),
  )

  await other.gossip.start({ endpoint: endpointOf(3), inboxAddresses: [] })
  await world.advance(5_000)
  t.ok(other.tuples.includes('2 leased'))
  await Promise.all([client.gossip.stop(), other.gossip.stop(), world.settle()])
})

t.test('a client in the same process has the same limits', async (t) => {
  const world = new World()
  const host = world.host()
  const hub = new Gossiper(world, 1, { bind: { name: 'hub' }, tuplesMax: 2_000 }, host)
  await hub.gossip.start({ endpoint: endpointOf(1), inboxAddresses: [] })
  const raw = new Raw('DEALER')
  raw.stream = connectInproc(host, { name: 'hub', handlers: raw })
  await world.settle()

  const many = Array.from({ length: 1_000 }, (_, index) =>
    publish(index + 2, `tcp://10.0.0.1:${index + 1}`),
  )
  say(raw, { type: 'hello' })
  for (const message of many) say(raw, message)
  t.ok(raw.stream.backlogBytes > 10_000)
  await world.settle()
  t.equal(hub.told.length, 1_000)
  t.equal(raw.stream.backlogBytes, 0)

  say(raw, Uint8Array.of(1))
  await world.settle()
  t.equal(raw.over, 'closed by the peer')
  t.match(hub.gossip.diagnostics(), { clients: 0, counters: { 'refused: gossip.md 2.1': 1 } })

  const gone = new Raw('DEALER')
  gone.stream = connectInproc(host, { name: 'hub', handlers: gone })
  gone.stream.destroy()
  await world.settle()
  t.equal(gone.over, 'closed by us')
})

t.test('after a sleep a missing hub is dialled at once, others stay', async (t) => {
  const world = new World()
  const hub = new Gossiper(world, 1, { bind: HUB })
  const client = new Gossiper(world, 2, { connect: [AT_HUB, 'tcp://127.0.0.1:5999'] })
  await hub.gossip.start({ endpoint: endpointOf(1), inboxAddresses: [] })
  await client.gossip.start({ endpoint: endpointOf(2), inboxAddresses: [] })
  await world.advance(20_000)
  const states = () => client.gossip.diagnostics().hubs.map(({ state }) => state)
  t.strictSame(states(), ['connected', 'waiting'])
  const count = world.streams.length
  await client.gossip.renew()
  t.equal(world.streams.length, count + 1, 'the one that waited')
  await world.advance(30_000)
  t.equal(client.gossip.diagnostics().hubs[0]?.lastError, null, 'who answers is left alone')
  world.now += 3_600_000
  await world.advance(0)
  t.strictSame(states()[0], 'connected', 'what came meanwhile is read before anybody is late')
  await Promise.all([hub, client].map(({ gossip }) => gossip.stop()).concat(world.settle()))
})

t.test('a dial to a hub does not time out because of a sleep', async (t) => {
  const world = new World()
  const hub = await hubOf(world)
  const client = new Gossiper(world, 2, { connect: [AT_HUB] })
  await client.gossip.start({ endpoint: endpointOf(2), inboxAddresses: [] })
  world.now += 3_600_000
  client.gossip.handleTimeout(world.now)
  await world.settle()
  for (const { gossip } of [hub, client]) t.strictSame(gossip.diagnostics().counters, {})
  t.match(client.gossip.diagnostics().hubs, wholeList([{ state: 'connected', lastError: null }]))
})

t.test('several hubs under one name find each other (harmony.md 8.6)', async (t) => {
  const world = new World()
  const hubs = [1, 2, 3].map((index) => {
    const options = { bind: HUB, connect: ['tcp://mesh:5671'] }
    return new Gossiper(world, index, options, machineOf(world, index))
  })

  // The first hubs start before the name has the address of the last one.
  world.names.set('mesh', ['10.0.0.1', '10.0.0.2'])
  for (const [index, { gossip }] of hubs.entries()) {
    await gossip.start({ endpoint: endpointOf(index + 1), inboxAddresses: [] })
    await world.advance(1_000)
  }
  world.names.set('mesh', ['10.0.0.3', '10.0.0.1', '10.0.0.2'])
  await world.advance(30_000)

  t.strictSame(
    hubs.map(({ tuples }) => tuples.sort()),
    [
      ['2 leased', '3 leased'],
      ['1 leased', '3 leased'],
      ['1 leased', '2 leased'],
    ],
  )
  const [first] = hubs.map(({ gossip }) => gossip.diagnostics())
  t.match(
    first?.hubs,
    wholeList([
      {
        endpoint: 'tcp://mesh:5671',
        state: 'connected',
        addresses: wholeList([
          { endpoint: 'tcp://10.0.0.1:5671', state: 'self' },
          { endpoint: 'tcp://10.0.0.2:5671', state: 'connected' },
          { endpoint: 'tcp://10.0.0.3:5671', state: 'connected' },
        ]),
      },
    ]),
  )

  await Promise.all([...hubs.map(({ gossip }) => gossip.stop()), world.settle()])
})

t.test('a hub whose address left the name is not dialled any more', async (t) => {
  const world = new World()
  const client = new Gossiper(world, 2, { connect: ['tcp://hub:5671'] }, machineOf(world, 2))
  const hubs = () => client.gossip.diagnostics().hubs
  await client.gossip.start({ endpoint: endpointOf(2), inboxAddresses: [] })
  await world.settle()
  t.match(hubs(), wholeList([{ state: 'waiting', lastError: /^cannot look up hub/ }]))
  world.names.set('hub', ['10.0.0.8'])
  await world.advance(1_000)
  t.match(hubs(), wholeList([{ addresses: wholeList([{ endpoint: 'tcp://10.0.0.8:5671' }]) }]))
  const hub = new Gossiper(world, 9, { bind: HUB }, machineOf(world, 9))
  await hub.gossip.start({ endpoint: endpointOf(9), inboxAddresses: [] })
  world.names.set('hub', ['10.0.0.9'])
  await world.advance(30_000)
  t.match(hubs(), wholeList([{ state: 'connected', lastError: null }]))
  t.strictSame(
    hubs()[0]?.addresses?.map(({ endpoint }) => endpoint),
    ['tcp://10.0.0.9:5671'],
  )
  world.names.delete('hub')
  await world.advance(60_000)
  t.match(hubs(), wholeList([{ state: 'connected' }]), 'a name server that is down ends nothing')
  await Promise.all([client.gossip.stop(), hub.gossip.stop(), world.settle()])
})

t.test('a node does not use itself as a hub (gossip.md 3.10)', async (t) => {
  const world = new World()
  const { host, dials } = watchedHost(world)
  const alone = new Gossiper(world, 1, { bind: HUB, connect: [AT_HUB] }, host)
  await alone.gossip.start({ endpoint: endpointOf(1), inboxAddresses: [] })
  await world.advance(20_000)
  t.match(alone.gossip.diagnostics(), {
    clients: 0,
    hubs: wholeList([{ endpoint: AT_HUB, state: 'self' }]),
  })
  t.equal(dials.length, 1)
  await Promise.all([alone.gossip.stop(), world.settle()])
})
