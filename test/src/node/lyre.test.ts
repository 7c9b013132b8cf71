import { runInNewContext } from 'node:vm'
import t, { type Test } from 'tap'
import { encodeBeacon } from '../../../protocol/discovery/beacon.ts'
import { Harmony } from '../../../protocol/peers/harmony.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { NetworkError } from '../../../src/errors.ts'
import type { Host, Stream } from '../../../src/host/host.ts'
import { text } from '../../../src/node/events/events.ts'
import type { Lyre } from '../../../src/node/lyre.ts'
import type { LyreOptions } from '../../../src/node/options/options.ts'
import { instantNode } from '../../support/instant-node.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { World } from '../../support/world.ts'

const NOBODY = '0'.repeat(32)

/** Two nodes that have entered each other. */
async function pair(
  options: LyreOptions = {},
): Promise<{ readonly world: World; readonly alice: Lyre; readonly bob: Lyre }> {
  const world = new World()
  // As with the system host, receivers choose where bytes are written, in pieces of any size.
  world.pieceBytes = (bytesMax) => Math.min(bytesMax, 1 + (bytesMax % 97) ** 2)
  const alice = instantNode({ name: 'alice', ...options }, world.host())
  const bob = instantNode({ name: 'bob', ...options }, world.host())
  await Promise.all([alice.start(), bob.start()])
  await world.advance(1_000)
  return { world, alice, bob }
}

function throwsUsage(t: Test, act: () => unknown, message: RegExp): void {
  t.throws(act, { name: 'UsageError', code: 'ERR_LYRE_USAGE', message })
}

t.test('a node has its uuid, name and headers before start()', async (t) => {
  const lyre = instantNode({ headers: { A: 'b' } }, new World().host())
  t.match(lyre.uuid, /^[0-9a-f]{32}$/)
  t.equal(lyre.name, lyre.uuid.slice(0, 6))
  t.strictSame(lyre.headers, { A: 'b' })
  t.equal(lyre.endpoint, undefined)
  t.strictSame(
    [lyre.peers(), lyre.peerGroups(), lyre.ownGroups(), lyre.peersByName('x')],
    [[], [], [], []],
  )
  t.equal(lyre.whisper(NOBODY, 'hello'), 0)
  t.equal(lyre.shout('CHAT', 'hello'), 0)
  t.match(lyre.diagnostics(), { state: 'stopped', endpoint: null, beacon: null, interface: null })
})

t.test('two nodes enter and describe each other', async (t) => {
  const { alice, bob } = await pair()
  t.match(
    alice.peers(),
    wholeList([{ uuid: bob.uuid, name: 'bob', endpoint: bob.endpoint, state: 'entered' }]),
  )
  t.equal(alice.peer(bob.uuid)?.name, 'bob')
  t.equal(alice.peer(NOBODY), undefined)
  t.strictSame(alice.peersByName('bob').length, 1)
  t.strictSame(alice.peersByName('carol'), [])
})

const NO_PEER = /is not here|a node is a peer, its uuid or its name/

t.test('invalid arguments are a UsageError and change nothing', async (t) => {
  const limits = { messageBytesMax: 1_000, messageFramesMax: 4, peerGroupsMax: 2 }
  const { alice, bob } = await pair({ limits })

  for (const uuid of [
    '',
    'nobody',
    NOBODY.slice(1),
    `${NOBODY}0`,
    bob.uuid.toUpperCase(),
    undefined,
  ]) {
    throwsUsage(t, () => alice.whisper(uuid as string, 'x'), NO_PEER)
  }
  throwsUsage(t, () => alice.congested({ peer: 'nobody' }), NO_PEER)
  await t.rejects(alice.drained({ peer: 'nobody' }), NO_PEER)

  for (const group of ['', 'g'.repeat(256), 'ü'.repeat(128), 7]) {
    for (const act of ['join', 'leave', 'shout'] as const) {
      throwsUsage(
        t,
        () => alice[act](group as string, 'x'),
        /^a group is a string of 1 to 255 bytes/,
      )
    }
  }

  for (const content of [7, null, undefined, [7], [['x']], {}, new ArrayBuffer(8)]) {
    throwsUsage(t, () => alice.whisper(bob.uuid, content as string), /^content has to be a string/)
  }
  throwsUsage(
    t,
    () => alice.shout('CHAT', ['1', '2', '3', '4']),
    /^content has 4 frames, but limits.messageFramesMax allows 3/,
  )
  throwsUsage(t, () => alice.shout('CHAT', 'x'.repeat(1_000)), /limits.messageBytesMax is 1000/)

  throwsUsage(t, () => alice.requirePeer({ uuid: 'bob', endpoint: 'tcp://a:1' }), /is not a uuid/)
  throwsUsage(t, () => alice.requirePeer({ uuid: NOBODY, endpoint: 'here' }), /endpoint has to be/)
  await t.rejects(alice.waitForPeers(-1), { name: 'UsageError', message: /not -1/ })
  await t.rejects(alice.stop({ lingerMs: -1 }), { name: 'UsageError', message: /not -1/ })

  t.equal(alice.join('A'), true)
  t.equal(alice.join('B'), true)
  t.equal(alice.join('A'), false, 'also when there is no room')
  throwsUsage(t, () => alice.join('C'), /^this node is in 2 groups/)
  t.strictSame(alice.ownGroups(), ['A', 'B'])
  t.equal(alice.whisper(bob.uuid, 'y'.repeat(600)), 1)
})

t.test('a HELLO limits our groups, and leaving one makes room', async (t) => {
  const { alice } = await pair()
  const long = (index: number) => `${index} `.padEnd(255, '-')
  const joinAll = () => {
    for (let index = 0; index < 127; index++) alice.join(long(index))
    throwsUsage(t, () => alice.join('one more'), /^this node is in 128 groups/)
  }
  joinAll()
  t.equal(alice.leave('one more'), false)
  for (let index = 0; index < 127; index++) t.equal(alice.leave(long(index)), true)
  joinAll()
})

t.test('invalid peers and groups are errors, unknown ones get 0 messages', async (t) => {
  const { world, alice, bob } = await pair()
  bob.join('CHAT')
  await world.settle()
  const { sent } = alice.diagnostics().messages
  for (const peer of [null, {}, { uuid: 7 }, { uuid: 'bob' }, 7, bob.uuid.slice(1)]) {
    throwsUsage(t, () => alice.whisper(peer as string, 'x'), NO_PEER)
  }
  for (const group of [null, undefined, {}, [], 'half \ud83c', '\u2713'.repeat(86)]) {
    throwsUsage(t, () => alice.shout(group as string, 'x'), /^a group is a string/)
  }
  throwsUsage(t, () => alice.whisper(NOBODY, 7 as unknown as string), /^content has to be/)
  throwsUsage(t, () => alice.shout('NOBODY', 7 as unknown as string), /^content has to be/)
  t.strictSame([alice.whisper(NOBODY, 'x'), alice.shout('NOBODY', 'x')], [0, 0])
  t.equal(alice.whisper({ ...(bob.peers()[0] as Peer), uuid: bob.uuid }, 'x'), 1)
  t.equal(alice.shout('CHAT', 'x'), 1)
  t.match(
    alice.diagnostics().messages,
    { sent: sent + 2 },
    'and nothing was sent but what was right',
  )
})

t.test('a group name that is no UTF-8 cannot be used for a shout', async (t) => {
  const { world, alice, bob } = await pair()
  // The name is changed in transit to one that is no UTF-8, and takes more bytes once decoded.
  for (const { handlers } of world.streams) {
    const { receive } = handlers
    handlers.receive = (bytes) => receive(bytes.map((octet) => (octet === 0x7e ? 255 : octet)))
  }
  bob.join('~'.repeat(200))
  await world.settle()
  const group = '\ufffd'.repeat(200)
  t.equal(alice.peersInGroup(group).length, 1)
  throwsUsage(t, () => alice.shout(group, 'x'), /^a group is a string/)
  await world.settle()
  t.equal(alice.peers().length, 1)
})

t.test('a group without a name cannot be used for a shout', async (t) => {
  const { world, alice, bob } = await pair()
  const { join } = Harmony.prototype
  t.teardown(() => {
    Harmony.prototype.join = join
  })
  Harmony.prototype.join = function (_group, now) {
    return join.call(this, '', now)
  }
  bob.join('CHAT')
  await world.settle()
  t.equal(alice.peersInGroup('').length, 1)
  throwsUsage(t, () => alice.shout('', 'x'), /^a group is a string/)
})

t.test('content up to the limit arrives, also with the longest group', async (t) => {
  const { world, alice, bob } = await pair({
    limits: { messageBytesMax: 1_000, messageFramesMax: 4 },
  })
  const group = 'g'.repeat(255)
  const sizes: number[] = []
  bob.on('shout', ({ content }) => sizes.push(content.flatMap((frame) => [...frame]).length))
  bob.join(group)
  await world.settle()
  t.equal(alice.shout(group, ['', 'x', 'x'.repeat(737)]), 1)
  await world.settle()
  t.strictSame(sizes, [738])
  t.equal(bob.peers().length, 1)
})

t.test('calls in a handler take effect after its event', async (t) => {
  const { world, alice, bob } = await pair()
  const told: string[] = []
  bob.on('whisper', ({ peer, content }) => {
    told.push(`bob hears ${text(content)}`)
    if (text(content) === 'one') {
      bob.whisper(peer, 'answer')
      bob.join('CHAT')
      told.push(`and is in ${bob.ownGroups()}`)
    }
  })
  alice.on('whisper', ({ content }) => told.push(`alice hears ${text(content)}`))
  alice.on('join', ({ group, peer }) => told.push(`alice sees ${peer.name} join ${group}`))
  alice.whisper(bob.uuid, 'one')
  alice.whisper(bob.uuid, 'two')
  await world.settle()
  t.strictSame(told, [
    'bob hears one',
    'and is in CHAT',
    'bob hears two',
    'alice hears answer',
    'alice sees bob join CHAT',
  ])
})

t.test('errors in handlers are reported, and the node continues', async (t) => {
  const { world, alice, bob } = await pair({
    trace: () => {
      throw new Error('of a trace')
    },
  })
  const heard: string[] = []
  bob.on('whisper', ({ content }) => {
    heard.push(text(content))
    throw new Error('of a handler')
  })
  const stream = bob.events()
  alice.whisper(bob.uuid, 'one')
  alice.whisper(bob.uuid, 'two')
  await world.settle()
  t.strictSame(heard, ['one', 'two'])
  const messages = world.surfaced.map((error) => (error as Error).message)
  t.strictSame(messages.filter((message) => message === 'of a handler').length, 2)
  t.ok(messages.includes('of a trace'))
  t.match(await stream.next(), { value: { type: 'enter' } })
  t.match(await stream.next(), { value: { type: 'whisper' } })
  t.equal(bob.peers().length, 1)
})

for (const waitMs of [0, 250, 500, 750]) {
  t.test(`a node that stood still reads waiting messages first, ${waitMs}`, async (t) => {
    const world = new World()
    const host = world.host()
    const streams: Stream[] = []
    const keep = (stream: Stream) => {
      streams.push(stream)
      return stream
    }
    const { listen, connect } = host.streams
    const alice = instantNode(
      { name: 'alice' },
      {
        ...host,
        streams: {
          listen: (at, accept) => listen(at, (stream) => accept(keep(stream))),
          connect: (to, handlers) => keep(connect(to, handlers)),
        },
      },
    )

    const bob = instantNode({ name: 'bob' }, world.host())
    const exits: string[] = []
    alice.on('exit', ({ cause }) => exits.push(cause))
    await Promise.all([alice.start(), bob.start()])
    await world.advance(5_000 + waitMs)

    const from = { address: '127.0.0.1', port: 1 }
    for (const stream of streams) stream.pause()
    // Bob gets a goodbye hint while he does not read, and answers at once.
    world.broadcast(encodeBeacon({ uuid: bob.uuid, port: 0 }), { port: 5_670 }, from)
    await world.settle()

    // After the process did not run, timers fire first, as in Node.js, and data is read after them.
    world.now += 1_600
    world.ring(world.now)
    for (const stream of streams) stream.resume()
    await world.advance(0)

    t.strictSame(exits, [])
    t.match(alice.peers(), wholeList([{ name: 'bob' }]))
    await Promise.all([alice.stop(), bob.stop(), world.advance(2_000)])
  })
}

t.test('a handler can stop the node, which says goodbye', async (t) => {
  const { world, alice, bob } = await pair()
  const exits: string[] = []
  alice.on('exit', ({ cause }) => exits.push(cause))
  let stopping: Promise<void> | undefined
  bob.on('whisper', () => {
    stopping = bob.stop()
  })
  alice.whisper(bob.uuid, 'stop, please')
  await world.settle()
  await stopping
  t.strictSame(exits, ['goodbye'])
  t.equal(bob.diagnostics().state, 'stopped')
})

t.test('messages to a node that stops are reported as lost', async (t) => {
  const { world, alice, bob } = await pair()
  const [dialled] = world.streams.filter(({ writeCount }) => writeCount > 0)
  if (dialled !== undefined) dialled.stall()
  const exits: unknown[] = []
  for (const lyre of [alice, bob]) lyre.on('exit', ({ cause, lost }) => exits.push([cause, lost]))
  const { sent } = bob.diagnostics().messages
  const stopping = alice.stop()
  t.equal(bob.whisper(alice.uuid, 'hello?'), 1)
  await world.advance(1_000)
  await stopping
  await world.advance(1_000)
  t.match(
    exits,
    wholeList([
      ['stop', 0],
      [/./, 1],
    ]),
  )
  t.match(bob.diagnostics().messages, { sent: sent + 1, confirmed: sent, lost: 1 })
})

t.test('a stopped node leaves no timers and no peers', async (t) => {
  const { world, alice, bob } = await pair()
  await Promise.all([alice.stop(), world.advance(2_000)])
  await Promise.all([bob.stop(), world.advance(2_000)])
  t.equal(world.nextAt, Number.POSITIVE_INFINITY, 'no timer')
  t.strictSame(alice.diagnostics().peers, [])
  const datagramCount = world.datagrams.length
  await world.advance(60_000)
  t.equal(world.datagrams.length, datagramCount)
})

t.test('two idle nodes stay connected for hours', async (t) => {
  const { world, alice, bob } = await pair()
  const events: string[] = []
  for (const type of ['exit', 'evasive', 'silent'] as const) {
    alice.on(type, () => events.push(type))
    bob.on(type, () => events.push(type))
  }
  await world.advance(2 * 3_600_000)
  t.strictSame(events, [])
  t.equal(alice.peers().length, 1)
})

t.test('a peer that does not read exits, and its messages are dropped', async (t) => {
  const { world, alice, bob } = await pair({ limits: { queueMessagesMax: 10 } })
  const exits: string[] = []
  alice.on('exit', ({ cause }) => exits.push(cause))
  alice.on('warning', () => {})
  for (const stream of world.streams) stream.stall()
  let count = 0
  const content = new Uint8Array(2 ** 20)
  for (let index = 0; index < 20; index++) {
    count += alice.whisper(bob.uuid, content)
    await world.advance(index === 3 ? 2_000 : 1)
  }
  t.ok(count >= 11 && count <= 13, `${count} were queued`)
  t.strictSame(exits, ['limit'], 'told at once')
})

t.test('a beacon of a stranger only causes a dial', async (t) => {
  const { world, alice } = await pair()
  const before = alice.diagnostics().peers.length
  const from = { address: '127.0.0.1', port: 1 }
  world.broadcast(encodeBeacon({ uuid: NOBODY, port: 7 }), { port: 5_670 }, from)
  await world.advance(1_000)
  t.equal(alice.diagnostics().peers.length, before + 1)
  t.match(
    alice.diagnostics().peers.find(({ uuid }) => uuid === NOBODY),
    { unreachable: /nobody listens/ },
  )
  t.equal(alice.peers().length, 1)
  await world.advance(60_000)
  t.equal(alice.diagnostics().peers.length, before, 'and is forgotten')
})

t.test('other nodes get the advertised endpoint', async (t) => {
  const world = new World()
  const alice = instantNode(
    { advertise: 'tcp://127.0.0.1:40001', mailboxPort: 40_001 },
    world.host(),
  )
  const bob = instantNode({ mailboxPort: 7_777 }, world.host())
  await alice.start()
  await bob.start()
  await world.advance(1_000)
  t.equal(alice.endpoint, 'tcp://127.0.0.1:40001')
  t.equal(bob.endpoint, 'tcp://127.0.0.1:7777')
  t.equal(bob.peer(alice.uuid)?.endpoint, 'tcp://127.0.0.1:40001')
})

t.test('drained() resolves when all messages have left', async (t) => {
  const { world, alice, bob } = await pair()
  await alice.drained()
  for (const stream of world.streams) stream.stall()
  for (let index = 0; index < 4; index++) alice.whisper(bob.uuid, new Uint8Array(2 ** 20))
  await world.settle()
  let done = 0
  const late = alice.drained({ timeoutMs: 10 }).catch((error: Error) => error.message)
  const waiting = [alice.drained(), alice.drained({ peer: bob.uuid })].map((promise) =>
    promise.then(() => done++),
  )
  await alice.drained({ group: 'NOBODY' })
  await world.advance(10)
  t.match(await late, /still wait to be sent after 10 ms/)
  t.equal(done, 0)
  for (const stream of world.streams) {
    // The sender reads no answers, so only the room in the stream lets it continue.
    if (stream.backlogBytes > 0) stream.pause()
    stream.flow()
  }
  await world.settle()
  await Promise.all(waiting)
  t.equal(done, 2)
})

t.test('an invalid signal or time is refused and leaves nothing behind', async (t) => {
  const { world, alice, bob } = await pair()
  const signal = 1 as unknown as AbortSignal
  throwsUsage(t, () => alice.events({ signal }), /^signal has to be an AbortSignal$/)
  await t.rejects(alice.start({ signal }), { name: 'UsageError' })
  await t.rejects(alice.waitForPeers(2, { signal }), { name: 'UsageError' })
  await t.rejects(alice.drained({ timeoutMs: Number.NaN }), { name: 'UsageError' })
  await t.rejects(alice.waitForPeers(2, { timeoutMs: -1 }), { message: /^timeoutMs .* not -1$/ })
  throwsUsage(t, () => alice.join('half \ud83c'), /^a group is a string/)
  for (const lyre of [alice, bob]) {
    const stopping = lyre.stop()
    await world.settle()
    await stopping
  }
})

t.test('waitForPeers() without start() fails with advice', async (t) => {
  const world = new World()
  const alice = instantNode({ name: 'alice' }, world.host())
  t.strictSame(await alice.waitForPeers(0), [])
  const waiting = alice.waitForPeers(1)
  const hasty = alice.waitForPeers(1, { timeoutMs: 500 })
  const ended = Promise.all([
    t.rejects(hasty, { name: 'TimeoutError', message: /^0 of 1 peers were there after 500 ms/ }),
    t.rejects(waiting, { name: 'UsageError', message: /call start\(\) first$/ }),
  ])
  await world.advance(10_000)
  await ended
})

t.test('a program may wait for peers before it starts its node', async (t) => {
  const world = new World()
  const alice = instantNode({ name: 'alice' }, world.host())
  const bob = instantNode({ name: 'bob' }, world.host())
  const waiting = alice.waitForPeers(1)
  const limited = alice.waitForPeers(2, { timeoutMs: 30_000 })
  const ended = t.rejects(limited, { name: 'TimeoutError', message: /^1 of 2 peers/ })
  await world.advance(9_000)
  await Promise.all([alice.start(), bob.start()])
  await world.advance(20_999)
  t.match(await waiting, wholeList([{ name: 'bob' }]))
  await world.advance(1)
  await ended
})

t.test('waitForPeers() waits for a slow start, and fails if that does', async (t) => {
  const world = new World()
  const lyre = instantNode({ interface: 'wlan0', awaitInterface: true }, world.host())
  const controller = new AbortController()
  const started = lyre.start({ signal: controller.signal })
  const waiting = lyre.waitForPeers(1)
  await world.advance(60_000)
  controller.abort(new Error('enough'))
  await t.rejects(started, { message: 'enough' })
  const ended = t.rejects(waiting, { name: 'UsageError', message: /call start\(\) first$/ })
  await world.advance(10_000)
  await ended
})

t.test('waitForPeers() continues while a program repeats start()', async (t) => {
  const world = new World()
  const { interfaces } = world
  world.interfaces = interfaces.map((found) => ({ ...found, name: 'other' }))
  const lyre = instantNode({ interface: 'lo' }, world.host())
  const waiting = lyre.waitForPeers(1)
  for (let second = 0; second < 30; second++) {
    await t.rejects(lyre.start(), { name: 'UsageError' })
    await world.advance(1_000)
  }
  world.interfaces = interfaces
  const other = instantNode({ name: 'bob' }, world.host())
  await Promise.all([lyre.start(), other.start()])
  await world.advance(1_000)
  t.match(await waiting, wholeList([{ name: 'bob' }]))
})

t.test('a Uint8Array of a vm context is valid content', async (t) => {
  const { world, alice, bob } = await pair()
  const heard: string[] = []
  bob.on('whisper', ({ content }) => heard.push(text(content)))
  const foreign = runInNewContext('new Uint8Array([97, 104, 111, 121]).subarray(1, 3)')
  t.notOk(foreign instanceof Uint8Array)
  t.equal(text(foreign), 'ho')
  alice.whisper(bob.uuid, foreign)
  alice.whisper(bob.uuid, ['a', foreign])
  await world.settle()
  t.strictSame(heard, ['ho', 'a\nho'])
  const numbers = runInNewContext('new Int8Array(2)')
  throwsUsage(t, () => alice.whisper(bob.uuid, numbers), /^content has to be a string/)
})

t.test('events() called during stop() continues after the next start', async (t) => {
  const { world, alice } = await pair()
  const later = new Promise<ReturnType<Lyre['events']>>((resolve) => {
    alice.once('stop', () => resolve(alice.events()))
  })
  const stopping = alice.stop()
  await world.settle()
  await stopping
  await alice.start()
  await world.advance(1_000)
  const { value } = await (await later).next()
  t.match(value, { type: 'enter' })
})

t.test('a slow handler does not make time go backwards', async (t) => {
  const { world, alice, bob } = await pair()
  const times: number[] = []
  const { handleMessage, whisper } = Harmony.prototype
  Harmony.prototype.handleMessage = function (connection, message, now) {
    times.push(now)
    handleMessage.call(this, connection, message, now)
  }
  Harmony.prototype.whisper = function (uuid, content, now) {
    times.push(now)
    return whisper.call(this, uuid, content, now)
  }
  t.teardown(() => Object.assign(Harmony.prototype, { handleMessage, whisper }))

  bob.on('whisper', ({ peer }) => {
    world.now += 100
    bob.diagnostics()
    bob.whisper(peer, 'answer')
  })

  for (let count = 0; count < 3; count++) alice.whisper(bob.uuid, 'question')
  await world.settle()
  t.ok(times.length >= 9)
  t.strictSame(
    times,
    times.toSorted((a, b) => a - b),
  )

  for (const lyre of [alice, bob]) {
    const stopping = lyre.stop()
    await world.settle()
    await stopping
  }
})

t.test('an address that is not yet usable is tried again soon', async (t) => {
  const world = new World()
  const host = world.host()
  let isTentative = true
  const streams: Host['streams'] = {
    ...host.streams,
    async listen(at, accept) {
      const cause = Object.assign(new Error('tentative'), { code: 'EADDRNOTAVAIL' })
      if (isTentative && at.address === '10.0.0.1') throw new NetworkError('not yet', { cause })
      return host.streams.listen(at, accept)
    },
  }

  const lyre = instantNode({}, { ...host, streams })
  await lyre.start()

  const [lo] = world.interfaces
  if (lo === undefined) throw new Error('the world has loopback')
  const eth0 = { ...lo, name: 'eth0', address: '10.0.0.1', netmask: '255.0.0.0', loopback: false }
  world.interfaces = [lo, eth0]
  await world.advance(10_000)
  t.match(lyre.endpoint, /^tcp:\/\/127\.0\.0\.1:/, 'it stays where it is')

  isTentative = false
  await world.advance(4_000)
  t.match(lyre.endpoint, /^tcp:\/\/10\.0\.0\.1:/)
  await Promise.all([lyre.stop(), world.settle()])
})
