// Two or more meshes on one simulated machine.

import { createHash } from 'node:crypto'
import t, { type Test } from 'tap'
import type { Uuid } from '../../../../protocol/base/bytes.ts'
import type { KnownSession, ResendableMessages } from '../../../../protocol/former-names.ts'
import type { ConnectionChange } from '../../../../protocol/peers/effects.ts'
import type { ConnectionId } from '../../../../protocol/peers/peer/connection-states.ts'
import { Mailbox } from '../../../../protocol/peers/peer/mailbox.ts'
import {
  createMessageCounts,
  type QueuedMessage,
} from '../../../../protocol/peers/peer/queued-message.ts'
import { AHEAD_BYTES_MAX, MemoryBudget } from '../../../../protocol/zmtp/memory-budget.ts'
import { NullMechanism, ZMTP_LIMITS, ZmtpConnection } from '../../../../protocol/zmtp/zmtp.ts'
import type { ZreCommand, ZreMessage } from '../../../../protocol/zre/zre.ts'
import type { Host, Stream } from '../../../../src/host/host.ts'
import { Membership } from '../../../../src/node/security/membership.ts'
import { drawNetworkKey } from '../../../../src/node/security/network-key.ts'
import type { MeshOptions } from '../../../../src/node/transport/mesh.ts'
import { Mesh } from '../../../../src/node/transport/mesh.ts'
import { createTraffic } from '../../../../src/node/transport/traffic-counters.ts'
import { testCiphers } from '../../../support/ciphers.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { digest, pattern } from '../../../support/octets.ts'
import { OPEN } from '../../../support/open.ts'
import { toHex } from '../../../support/vectors.ts'
import type { WatchedStream } from '../../../support/watched-stream.ts'
import { World } from '../../../support/world.ts'

const ALICE = 'a'.repeat(32)
const BOB = 'b'.repeat(32)
const ADDRESS = '127.0.0.1'
const ANY = { from: 0, to: 0 }
const MAILBOX_LIMITS = { queueBytesMax: 2 ** 26, queueMessagesMax: 10_000 }
const HELLO: ZreCommand = {
  type: 'hello',
  endpoint: 'tcp://10.0.0.2:49152',
  groups: [],
  status: 0,
  name: 'bob',
  headers: {},
}

/** A mesh, and its events as text. */
class Tested {
  readonly host: Host
  readonly mesh: Mesh
  readonly told: string[] = []
  readonly changes: ConnectionChange[] = []
  /** Messages that wait to be polled. */
  readonly mailboxes = new Map<ConnectionId, Mailbox>()
  readonly tally = createMessageCounts()
  readonly traffic = createTraffic()
  writtenCount = 0
  heardCount = 0
  /** How many reads have continued a long message. */
  partCount = 0
  /** What this node knows of the contact with a node that dials it. */
  session: KnownSession | undefined
  /** Called for each message, as harmony.ts would be. */
  act: (connection: ConnectionId, message: ZreMessage) => void = () => {}

  constructor(world: World, uuid: Uuid, options: Partial<MeshOptions> = {}) {
    const limits = {
      handshakesMax: 10,
      backlogBytesMax: 2 ** 20,
      unreadBytesMax: 2 ** 28,
      resendBytesMax: 2 ** 26,
      progressMs: 1_000,
    }

    this.host = world.host()
    this.mesh = new Mesh(
      this.host,
      { uuid, zmtp: ZMTP_LIMITS, ...OPEN, traffic: this.traffic, ...limits, ...options },
      {
        changed: (connection, change) => {
          this.changes.push(change)
          this.told.push(`${connection} ${plain(change)}`)
        },
        activity: (_connection, _now, isUnfinished) => {
          if (isUnfinished) this.partCount++
        },
        message: (connection, message) => {
          this.told.push(`${connection} ${message.type} ${message.sequence}`)
          this.act(connection, message)
        },
        expectsRow: () => false,
        row: { isOpen: false },
        batchRead: () => {
          this.heardCount++
        },
        mailbox: (connection) => this.mailboxes.get(connection),
        sessionWith: () => this.session,
        checkTime: () => {},
        written: () => {
          this.writtenCount++
        },
        rearmTimer: () => {},
      },
    )
  }

  /** Says HELLO. */
  greet(connection: ConnectionId): void {
    const mailbox = this.#mailbox(connection)
    mailbox.begin(HELLO)
    mailbox.open()
    this.mesh.write(connection)
  }

  /** The message gets the next sequence. */
  send(connection: ConnectionId, content: readonly Uint8Array[] = []): void {
    const bytes = content.reduce((sum, { length }) => sum + length, 0)
    const letter: QueuedMessage = { type: 'whisper', content, bytes, referenceCount: 0 }
    // Calls write() as harmony.ts does: once for all waiting messages, and again for large ones.
    if (this.#mailbox(connection).push(letter)) this.mesh.write(connection)
  }

  #mailbox(connection: ConnectionId): Mailbox {
    const mailbox = this.mailboxes.get(connection) ?? new Mailbox(this.tally, MAILBOX_LIMITS)
    this.mailboxes.set(connection, mailbox)
    mailbox.open()
    return mailbox
  }

  get waiting(): number {
    return this.tally.waiting
  }
}

function plain(change: ConnectionChange): string {
  if (change.type === 'up') {
    const { uuid, sequence } = change
    return `up ${uuid?.slice(0, 1)}${sequence === undefined ? '' : ` after ${sequence}`}`
  }
  if (change.type === 'pong') return `measured ${change.roundTripMs}`
  return `${change.type}: ${change.reason}`
}

/**
 * How a world delivers data: as it comes, or into memory of the receiver, in pieces of all sizes or
 * as large as possible.
 */
const WAYS: readonly (readonly [string, World['pieceBytes']])[] = [
  ['as it comes', undefined],
  ['in pieces', (bytesMax) => Math.min(bytesMax, 1 + (bytesMax % 131) ** 2)],
  ['in place', (bytesMax) => bytesMax],
]

/** A test that runs once for each way to deliver data, in its own world. */
function inAllWays(name: string, act: (t: Test, world: World) => Promise<void>): void {
  for (const [way, pieceBytes] of WAYS) {
    const world = new World()
    world.pieceBytes = pieceBytes
    t.test(`${name}, ${way}`, (t) => act(t, world))
  }
}

/** Two meshes, and Bob's mailbox to Alice's inbox: his connection 1, her connection -1. */
async function pair(
  options: Partial<MeshOptions> = {},
  world = new World(),
): Promise<{
  readonly world: World
  readonly port: number
  readonly alice: Tested
  readonly bob: Tested
  readonly mailbox: WatchedStream
}> {
  const alice = new Tested(world, ALICE, options)
  const bob = new Tested(world, BOB, options)
  const port = await alice.mesh.listen(ADDRESS, ANY)
  bob.mesh.dial(1, `tcp://${ADDRESS}:${port}`)
  await world.settle()
  return { world, port, alice, bob, mailbox: world.streams[0] as WatchedStream }
}

inAllWays('both sides learn the uuid of the other', async (t, world) => {
  const { alice, bob } = await pair({}, world)
  t.strictSame(alice.told, ['-1 up b'])
  t.strictSame(bob.told, ['1 up a'])
})

t.test('a connection knows its local address (harmony.md 2.11)', async (t) => {
  const { bob } = await pair()
  t.match(bob.changes, wholeList([{ type: 'up', localAddress: '127.0.0.1' }]))
})

t.test('an inbox names itself by byte 1 and its uuid', async (t) => {
  const world = new World()
  const { mesh } = new Tested(world, ALICE)
  const port = await mesh.listen(ADDRESS, ANY)

  const mechanism = new NullMechanism({ socketType: 'DEALER', identity: new Uint8Array(0) })
  const zmtp = new ZmtpConnection({ socketType: 'DEALER', mechanism, limits: ZMTP_LIMITS }, 0)
  let stream: Stream | undefined
  const flush = () => {
    for (let part = zmtp.pollOutput(); part; part = zmtp.pollOutput()) stream?.write(part)
  }

  let identity = ''
  stream = world.host().streams.connect(
    { address: ADDRESS, port },
    {
      open: flush,
      receive: (bytes) => {
        zmtp.handleBytes(bytes, 0)
        const event = zmtp.pollEvent(0)
        if (event?.type === 'ready') identity = toHex(event.identity)
        flush()
      },
      drain() {},
      close() {},
    },
  )

  await world.settle()
  t.equal(identity, `01${ALICE}`)
})

t.test('messages arrive in order, and those of one turn leave in few writes', async (t) => {
  const { world, alice, bob, mailbox } = await pair()
  const before = mailbox.writeCount
  for (let count = 0; count < 100; count++) bob.send(1, [pattern(100)])
  t.equal(mailbox.writeCount, before, 'nothing leaves within the turn')
  await world.settle()
  t.ok(mailbox.writeCount - before < 10, `${mailbox.writeCount - before} writes`)
  t.strictSame(
    alice.told.slice(1),
    Array.from({ length: 100 }, (_, index) => `-1 whisper ${index + 1}`),
  )
})

inAllWays(
  'data that comes while a connection is held waits, even within a chunk',
  async (t, world) => {
    const { alice, bob } = await pair({}, world)
    alice.act = (connection, { sequence }) => {
      if (sequence === 2) alice.mesh.hold(connection)
    }
    for (let count = 0; count < 4; count++) bob.send(1)
    await world.settle()
    bob.send(1)
    await world.settle()
    t.strictSame(alice.told.slice(1), ['-1 whisper 1', '-1 whisper 2'])
    alice.mesh.resume(-1)
    t.strictSame(alice.told.length, 3, 'not from within resume()')
    await world.settle()
    t.strictSame(alice.told.slice(3), ['-1 whisper 3', '-1 whisper 4', '-1 whisper 5'])
    alice.mesh.hold(-1)
    alice.mesh.resume(-1)
    alice.mesh.close(-1)
    await world.settle()
    t.strictSame(alice.told.length, 6, 'closed between resume() and its turn')
  },
)

t.test('messages that a stream cannot take stay in the mailbox', async (t) => {
  const { world, bob, mailbox } = await pair()
  bob.greet(1)
  await world.settle()
  mailbox.stall()
  for (let count = 0; count < 20; count++) bob.send(1, [pattern(2 ** 18)])
  await world.settle()
  t.equal(bob.waiting, 16, 'a mebibyte has left')
  t.ok(bob.mesh.backlogBytes(1) > 2 ** 20 && bob.mesh.backlogBytes(1) < 2 ** 21)
  const before = bob.writtenCount
  // It reads no answers, so only the room in the stream lets it continue.
  mailbox.pause()
  mailbox.flow()
  await world.settle()
  t.ok(bob.writtenCount > before)
  t.equal(bob.waiting, 0)
})

t.test('large messages leave before the turn ends', async (t) => {
  const { bob, mailbox } = await pair()
  const before = mailbox.writeCount
  bob.send(1, [pattern(100)])
  t.equal(mailbox.writeCount, before)
  bob.send(1, [pattern(2 ** 21)])
  t.ok(mailbox.writeCount > before)
})

inAllWays('a busy connection lets others go first', async (t, world) => {
  const { port, alice, bob } = await pair({}, world)
  const carol = new Tested(world, 'c'.repeat(32))
  carol.mesh.dial(1, `tcp://${ADDRESS}:${port}`)
  await world.settle()
  alice.told.length = 0
  for (let count = 0; count < 20_000; count++) bob.send(1)
  carol.send(1)
  await world.settle()
  const place = alice.told.indexOf('-2 whisper 1')
  t.ok(place > 0 && place < 10_000, `${place} of 20,000 messages came before`)
  const numbers = alice.told.filter((line) => line.startsWith('-1')).map((line) => line.split(' '))
  t.strictSame(
    numbers.map(([, , sequence]) => Number(sequence)),
    Array.from({ length: 20_000 }, (_, index) => index + 1),
    'and nothing is lost, or out of order',
  )
})

inAllWays('a connection held while others are read continues later', async (t, world) => {
  const { alice, bob, mailbox } = await pair({}, world)
  alice.act = (connection, { sequence }) => {
    if (sequence === 8_300 || sequence === 9_000) alice.mesh.hold(connection)
  }
  for (let count = 0; count < 12_000; count++) bob.send(1)
  await world.settle()
  for (const count of [8_301, 9_001, 12_001]) {
    t.equal(alice.told.length, count)
    alice.mesh.resume(-1)
    await world.settle()
  }
  mailbox.destroy()
  await world.settle()
  t.match(alice.told.at(-1), /-1 lost/)
})

inAllWays('unfinished messages are limited, and the largest loses', async (t, world) => {
  const { alice, bob, mailbox } = await pair({ unreadBytesMax: 1_100_000 }, world)
  bob.greet(1)
  await world.settle()
  const port = await bob.mesh.listen(ADDRESS, ANY)
  alice.mesh.dial(1, `tcp://${ADDRESS}:${port}`)
  await world.settle()
  const large = Uint8Array.of(2, 0, 0, 0, 0, 0, 0x40, 0, 0)
  mailbox.write(large)
  for (let part = 0; part < 5; part++) {
    mailbox.write(pattern(200_000))
    await world.settle()
  }
  t.notMatch(alice.told.at(-1), /refused/)
  mailbox.write(pattern(200_000))
  await world.settle()
  t.match(
    alice.told,
    wholeList([/up/, /hello/, /up/, /^-1 refused: 1\d{6} bytes of unfinished messages/]),
  )
  t.match(alice.mesh.diagnostics().counters, { 'refused: harmony.md 7.9': 1 })
})

inAllWays(
  'unfinished messages of strangers are dropped first (harmony.md 7.9)',
  async (t, world) => {
    const { port, alice, bob, mailbox } = await pair({ unreadBytesMax: 75_000 }, world)
    const eve = new Tested(world, 'e'.repeat(32))
    eve.mesh.dial(1, `tcp://${ADDRESS}:${port}`)
    await world.settle()
    bob.greet(1)
    await world.settle()
    mailbox.write(Uint8Array.of(2, 0, 0, 0, 0, 0, 0x10, 0, 0))
    mailbox.write(pattern(70_000))
    await world.settle()
    world.now += 10_000
    world.streams[2]?.write(Uint8Array.of(2, 0, 0, 0, 0, 0, 1, 0, 0))
    world.streams[2]?.write(pattern(10_000))
    await world.settle()
    t.match(alice.told.at(-1), /^-2 refused: \d+ bytes/)
  },
)

t.test('a connection gives its budget back in each way that it ends (zmtp.md 3.11)', async (t) => {
  for (const way of ['lost', 'closed', 'stopped'] as const) {
    const { world, alice, bob, mailbox } = await pair({ unreadBytesMax: 1_000 })
    const budget = MemoryBudget.of(alice.host.allocate)
    bob.greet(1)
    await world.settle()
    mailbox.write(Uint8Array.of(2, 0, 0, 0, 0, 0, 0x10, 0, 0))
    await world.settle()
    t.notOk(budget.take(AHEAD_BYTES_MAX), 'an announcement takes from the budget')
    t.match(alice.told.at(-1), /hello/, 'and does not count as unread bytes')
    if (way === 'lost') mailbox.destroy()
    else if (way === 'closed') alice.mesh.close(-1)
    else void alice.mesh.stop(0)
    await world.settle()
    t.ok(budget.take(AHEAD_BYTES_MAX), way)
  }
})

inAllWays('small and large messages arrive unchanged', async (t, world) => {
  const { alice, bob } = await pair({}, world)
  bob.greet(1)
  await world.settle()

  const came: string[] = []
  const wanted: string[] = []
  alice.act = (_connection, message) => {
    if (message.type === 'whisper') came.push(message.content.map(digest).join())
  }

  let size = 0
  for (let turn = 0; turn < 60; turn++) {
    for (let count = turn % 7; count >= 0; count--) {
      size = (size * 31 + 7) % (turn % 5 === 0 ? 200_003 : 6_007)
      const content = [pattern(size), pattern(size % 9)]
      wanted.push(content.map(digest).join())
      bob.send(1, content)
    }
    // The connection is held in the middle of a chunk, and the rest is read after resume().
    if (turn % 4 === 0) alice.mesh.hold(-1)
    if (turn % 3 > 0) world.step()
    else await world.settle()
    if (turn % 4 === 2) alice.mesh.resume(-1)
  }

  alice.mesh.resume(-1)
  await world.settle()
  t.ok(came.join() === wanted.join(), `${came.length} of ${wanted.length} came`)
  t.equal(alice.mesh.diagnostics().connections, 1)
  t.strictSame(alice.mesh.diagnostics().counters, {})
})

t.test('messages to many peers leave unchanged, however slow those are', async (t) => {
  const world = new World()
  const alice = new Tested(world, ALICE)
  const others = 'bcdef'.split('').map((letter) => new Tested(world, letter.repeat(32)))
  const hashes = others.map(() => createHash('sha256'))
  const wanted = others.map(() => createHash('sha256'))

  for (const [index, other] of others.entries()) {
    const port = await other.mesh.listen(ADDRESS, ANY)
    alice.mesh.dial(index + 1, `tcp://${ADDRESS}:${port}`)
    other.act = (_connection, message) => {
      if (message.type !== 'whisper') return
      for (const frame of message.content) hashes[index]?.update(frame)
    }
  }
  const dialled = [...world.streams]
  await world.settle()
  for (const index of others.keys()) alice.greet(index + 1)
  await world.settle()

  for (let turn = 0; turn < 400; turn++) {
    for (const index of others.keys()) {
      const stream = dialled[index]?.other
      if ((turn + index) % 11 === 0) stream?.pause()
      if ((turn + index) % 11 === 4) stream?.resume()
      // Enough messages in one turn to fill a chunk.
      for (let count = (turn * (index + 1)) % 40; count > 0; count--) {
        const frame = pattern(4_096)
          .fill(index + turn, 0, 2_000 + turn)
          .subarray(0, 4_000 - turn)
        wanted[index]?.update(frame)
        alice.send(index + 1, [frame])
      }
    }
    world.step()
  }

  for (const { other } of world.streams) other?.resume()
  await world.settle()
  const hex = (list: typeof hashes) => list.map((hash) => hash.digest('hex'))
  t.strictSame(hex(hashes), hex(wanted))
})

t.test('a connection that is held again at once stays held', async (t) => {
  const { world, alice, bob } = await pair()
  alice.mesh.hold(-1)
  bob.send(1)
  await world.settle()
  alice.mesh.resume(-1)
  alice.mesh.hold(-1)
  await world.settle()
  t.strictSame(alice.told, ['-1 up b'])
  alice.mesh.resume(-1)
  alice.mesh.resume(-1)
  await world.settle()
  t.strictSame(alice.told.slice(1), ['-1 whisper 1'])
})

inAllWays('an accepted connection may send large messages without HELLO', async (t, world) => {
  const { alice, bob } = await pair({}, world)
  alice.mesh.hold(-1)
  alice.mesh.resume(-1)
  await world.settle()
  bob.send(1, [pattern(2 ** 17)])
  await world.settle()
  t.strictSame(alice.told.slice(1), ['-1 whisper 1'])
})

inAllWays('a large message that arrives quickly is not dropped', async (t, world) => {
  const { port, alice, bob, mailbox } = await pair({ unreadBytesMax: 200_000 }, world)
  const carol = new Tested(world, 'c'.repeat(32))
  carol.mesh.dial(1, `tcp://${ADDRESS}:${port}`)
  await world.settle()
  bob.greet(1)
  carol.greet(1)
  await world.settle()
  const large = Uint8Array.of(2, 0, 0, 0, 0, 0, 0x10, 0, 0)
  mailbox.write(large)
  mailbox.write(pattern(60_000))
  await world.settle()
  world.now += 1_000
  world.streams[2]?.write(large)
  world.streams[2]?.write(pattern(160_000))
  await world.settle()
  t.match(alice.told.at(-1), /^-1 refused: 60000 bytes/)
  t.equal(alice.mesh.diagnostics().connections, 1)
})

t.test('stop() does not overfill a stream', async (t) => {
  const { world, bob, mailbox } = await pair()
  bob.greet(1)
  await world.settle()
  mailbox.stall()
  for (let count = 0; count < 40; count++) bob.send(1, [pattern(2 ** 18)])
  const stopping = bob.mesh.stop(1_000)
  await world.settle()
  t.ok(bob.mesh.backlogBytes(1) < 2 ** 21)
  // It reads no answers, so only the room in the stream lets it continue.
  mailbox.pause()
  mailbox.flow()
  await world.settle()
  t.equal(bob.waiting, 0, 'and the rest as it takes it')
  mailbox.resume()
  await world.settle()
  await stopping
  t.equal(world.now, 0)
})

inAllWays(
  'messages lost with a connection come over the next one (harmony.md 5.7)',
  async (t, world) => {
    const { alice, bob, port, mailbox } = await pair({}, world)
    bob.greet(1)
    for (let count = 1; count < 10; count++) bob.send(1, [pattern(count === 5 ? 70_000 : 100)])
    alice.act = (connection, { sequence }) => {
      if (sequence === 4) alice.mesh.close(connection)
    }
    await world.settle()
    t.equal(alice.told.at(-1), '-1 whisper 4')
    t.match(bob.told.at(-1), /^1 lost/)

    const { session } = alice.changes.find(({ type }) => type === 'up') as ConnectionChange & {
      type: 'up'
    }
    alice.session = { token: session?.token as string, received: 4 }
    const lost = bob.mailboxes.get(1) as Mailbox
    bob.mailboxes.set(2, lost)
    bob.mesh.dial(2, `tcp://${ADDRESS}:${port}`, {
      resendable: lost.resendable as ResendableMessages,
      received: 7,
    })
    await world.settle()
    t.match(alice.changes.at(-1), { session: { continues: true, told: 4, read: 7 } })
    t.match(bob.changes.at(-1), { session: { continues: true, told: 7, read: 4 } })

    bob.mesh.write(2)
    await world.settle()
    t.strictSame(
      alice.told.slice(-6),
      [5, 6, 7, 8, 9, 10].map((sequence) => `-2 whisper ${sequence}`),
    )
    t.match(bob.tally, { confirmed: 3, unconfirmed: 6 })
    t.ok(mailbox.writeCount > 0)
  },
)

t.test('a HELLO that comes over another connection has its token (zmtp.md 8.5)', async (t) => {
  const { world, alice, bob } = await pair()
  bob.greet(1)
  world.streams[0]?.pause()
  await world.settle()
  bob.mesh.close(1)
  const bobPort = await bob.mesh.listen(ADDRESS, ANY)
  alice.mesh.dial(1, `tcp://${ADDRESS}:${bobPort}`)
  await world.settle()
  const lost = bob.mailboxes.get(1) as Mailbox
  bob.mailboxes.set(-1, lost)
  bob.mesh.share(-1)
  await world.settle()
  t.equal(alice.told.at(-1), '1 hello 1')
  const up = alice.changes.findLast(({ type }) => type === 'up') as ConnectionChange & {
    type: 'up'
  }
  t.equal(lost.resendable?.token, up.session?.token)
})

t.test('a contact cannot continue without its token (zmtp.md 8.4)', async (t) => {
  const { world, alice, bob, port } = await pair()
  bob.greet(1)
  await world.settle()
  alice.session = { token: 'x'.repeat(32), received: 1 }
  const { resendable } = bob.mailboxes.get(1) as Mailbox
  bob.mesh.dial(2, `tcp://${ADDRESS}:${port}`, {
    resendable: resendable as ResendableMessages,
    received: 0,
  })
  await world.settle()
  t.match(alice.changes.at(-1), { type: 'up', session: { continues: false } })
})

inAllWays('before HELLO a stranger gets only the memory of a HELLO', async (t, world) => {
  const { alice, bob } = await pair({}, world)
  bob.send(1, [pattern(2 ** 17)])
  await world.settle()
  t.match(alice.told.slice(1), wholeList([/^-1 refused: a frame of 131072 bytes, limit 6\d{4}/]))
})

t.test('the end of a held connection is reported', async (t) => {
  const { world, alice, bob } = await pair()
  alice.mesh.hold(-1)
  bob.send(1, [pattern(100)])
  await world.settle()
  bob.mesh.close(1)
  await world.settle()
  t.match(alice.told.slice(1), wholeList([/^-1 lost/]))
})

/**
 * Lets each message take Alice `handlerMs`.
 * @returns a function that runs turns of the event loop, and returns how long the longest took.
 */
function slowDown(world: World, alice: Tested, handlerMs: number): (count: number) => number {
  alice.act = () => {
    world.now += handlerMs
  }
  return (count) => {
    let longestMs = 0
    for (let turn = 0; turn < count; turn++) {
      const beganAt = world.now
      world.step()
      longestMs = Math.max(longestMs, world.now - beganAt)
    }
    return longestMs
  }
}

function whispersOf({ told }: Tested): string[] {
  return told.filter((line) => line.includes('whisper'))
}

for (const [handlerMs, bytes] of [
  [2, 20],
  [20, 200],
  [200, 100_000],
]) {
  inAllWays(`a handler of ${handlerMs} ms leaves turns short`, async (t, world) => {
    const { alice, bob } = await pair({}, world)
    bob.greet(1)
    await world.settle()
    const runTurns = slowDown(world, alice, handlerMs)
    for (let count = 0; count < 100; count++) bob.send(1, [pattern(bytes)])

    // A step can read twice: when bytes arrive, and at its end.
    t.ok(runTurns(1_000) <= 2 * 25 + 3 * handlerMs)
    t.strictSame(
      whispersOf(alice),
      Array.from({ length: 100 }, (_, index) => `-1 whisper ${index + 2}`),
    )
  })
}

t.test('the senders to a slow handler take turns', async (t) => {
  const { world, port, alice, bob } = await pair()
  for (const connection of [2, 3]) bob.mesh.dial(connection, `tcp://${ADDRESS}:${port}`)
  await world.settle()
  const runTurns = slowDown(world, alice, 200)
  for (let count = 0; count < 30; count++) bob.send(1 + (count % 3))

  runTurns(3)
  const before = whispersOf(alice).length
  t.equal(runTurns(12), 200)
  const senders = whispersOf(alice)
    .slice(before)
    .map((line) => line[1])
  t.strictSame(senders.sort(), [...'111122223333'])
})

for (const [whose, uuid, isAtOnce] of [
  ['a sender lets its messages come at once', BOB, true],
  ['another peer leaves the turns short', 'c'.repeat(32), false],
]) {
  t.test(`the loss of our connection to ${whose}`, async (t) => {
    const { world, alice, bob } = await pair()
    const leaving = new Tested(world, uuid)
    alice.mesh.dial(1, `tcp://${ADDRESS}:${await leaving.mesh.listen(ADDRESS, ANY)}`)
    await world.settle()
    const runTurns = slowDown(world, alice, 200)
    for (let count = 0; count < 100; count++) bob.send(1)
    runTurns(3)

    leaving.mesh.close(-1)
    runTurns(3)
    t.equal(whispersOf(alice).length === 100, isAtOnce)
  })
}

t.test('a peer that may have left gets its answers a turn after its messages', async (t) => {
  const { world, alice, bob } = await pair()
  alice.mesh.dial(1, `tcp://${ADDRESS}:${await bob.mesh.listen(ADDRESS, ANY)}`)
  await world.settle()
  const runTurns = slowDown(world, alice, 200)
  for (let count = 0; count < 20; count++) bob.send(1)
  bob.mesh.flush()
  bob.mesh.requestZmtpPing(1)
  runTurns(3)
  for (let count = 0; count < 20; count++) bob.send(1)
  runTurns(3)

  const inbox = world.streams[0].other
  const { writeCount } = inbox
  bob.mesh.close(-1)
  while (whispersOf(alice).length < 40) runTurns(1)
  t.equal(inbox.writeCount, writeCount)
  runTurns(3)
  t.equal(inbox.writeCount, writeCount + 1)
})

t.test('a peer that leaves during a slow handler gets no answer before the rest', async (t) => {
  const { world, alice, bob } = await pair()
  alice.mesh.dial(1, `tcp://${ADDRESS}:${await bob.mesh.listen(ADDRESS, ANY)}`)
  await world.settle()
  const runTurns = slowDown(world, alice, 1_000)
  for (let count = 0; count < 20; count++) bob.send(1)
  bob.mesh.requestZmtpPing(1)
  runTurns(3)

  const inbox = world.streams[0].other
  let writeCount: number | undefined
  alice.act = () => {
    world.now += 1_000
    writeCount ??= inbox.writeCount
    bob.mesh.close(-1)
  }
  while (whispersOf(alice).length < 20) runTurns(1)
  t.equal(inbox.writeCount, writeCount)
})

t.test('fast messages are delivered in one turn', async (t) => {
  const { world, alice, bob } = await pair()
  const runTurns = slowDown(world, alice, 0.01)
  for (let count = 0; count < 1_000; count++) bob.send(1)
  while (whispersOf(alice).length === 0) runTurns(1)
  t.equal(whispersOf(alice).length, 1_000)
})

for (const [network, key] of [
  ['open', undefined],
  ['sealed', drawNetworkKey(testCiphers)],
] as const) {
  t.test(`${network} PINGs in parts are no long messages (harmony.md 4.4)`, async (t) => {
    const world = new World()
    const membership = new Membership(world.host(), key)
    await membership.prepare()
    const { alice, bob } = await pair({ membership }, world)
    world.pieceBytes = () => 1
    bob.mesh.requestZmtpPing(1)
    await world.settle()
    t.match(bob.changes.at(-1), { type: 'pong' })
    t.equal(alice.partCount, 0)

    bob.send(1, [new Uint8Array(1_000)])
    await world.settle()
    t.ok(alice.partCount > 900, `${alice.partCount} parts`)
  })
}

t.test('a PING is answered before the slow messages behind it are handled', async (t) => {
  const { world, alice, bob } = await pair()
  const runTurns = slowDown(world, alice, 20)
  for (let count = 0; count < 10; count++) bob.send(1)
  bob.mesh.flush()
  bob.mesh.requestZmtpPing(1)
  bob.mesh.flush()
  for (let count = 0; count < 100; count++) bob.send(1)

  runTurns(100)
  const { roundTripMs } = bob.changes.find(({ type }) => type === 'pong')
  t.ok(roundTripMs >= 200 && roundTripMs <= 280, `${roundTripMs} ms`)
})

t.test(
  'progress is reported until a slow handler has had all messages (zmtp.md 8.7)',
  async (t) => {
    const { world, alice, bob } = await pair()
    const runTurns = slowDown(world, alice, 200)
    bob.mesh.requestZmtpPing(1)
    for (let count = 0; count < 100; count++) bob.send(1)
    runTurns(10)

    const inbox = world.streams[1] as WatchedStream
    const { writeCount } = inbox
    runTurns(50)
    t.ok(inbox.writeCount - writeCount >= 7, `${inbox.writeCount - writeCount} reports in 10 s`)
  },
)

t.test('malformed data closes the connection and names the rule', async (t) => {
  const { world, alice, mailbox } = await pair()
  mailbox.write(Uint8Array.of(0, 3, 1, 2, 3))
  await world.settle()
  t.match(alice.told.slice(1), wholeList([/^-1 refused: .*zre\.md 2\.2/]))
  t.strictSame(alice.mesh.diagnostics(), {
    connections: 0,
    keyMismatchCount: 0,
    counters: { 'refused: zre.md 2.2': 1 },
  })
})

t.test('a closed connection reports nothing more', async (t) => {
  const { world, alice, bob } = await pair()
  alice.mesh.close(-1)
  await world.settle()
  t.strictSame(alice.told, ['-1 up b'])
  t.match(bob.told, wholeList(['1 up a', '1 lost: closed by the peer']))
  bob.send(1)
  bob.mesh.hold(1)
  bob.mesh.resume(1)
  bob.mesh.requestZmtpPing(1)
  bob.mesh.close(1)
  bob.mesh.write(1)
  t.equal(bob.mesh.backlogBytes(1), 0)
})

t.test('a round trip is measured', async (t) => {
  const { world, bob, mailbox } = await pair()
  bob.mesh.requestZmtpPing(1)
  world.step()
  t.ok(mailbox.writeCount > 0)
  world.now += 7
  await world.settle()
  t.strictSame(bob.told.slice(1), ['1 measured 7'])
})

t.test('an invalid endpoint is refused, an unanswered one is lost', async (t) => {
  const { world, bob } = await pair()
  bob.mesh.dial(2, 'ipc://somewhere')
  bob.mesh.dial(3, `tcp://${ADDRESS}:1`)
  t.strictSame(bob.told.length, 1, 'not from within dial()')
  await world.settle()
  t.strictSame(bob.told.slice(1), [
    `3 lost: ECONNREFUSED: nobody listens at ${ADDRESS}:1`,
    '2 refused: ipc://somewhere is not an endpoint like tcp://192.168.1.7:49152',
  ])
})

t.test('a handshake must end within 5 s', async (t) => {
  const world = new World()
  const { mesh, told } = new Tested(world, ALICE)
  const port = await mesh.listen(ADDRESS, ANY)
  t.equal(mesh.pollTimeout(), Number.POSITIVE_INFINITY)
  const handlers = { open() {}, receive() {}, drain() {}, close() {} }
  world.host().streams.connect({ address: ADDRESS, port }, handlers)
  await world.settle()
  t.equal(mesh.pollTimeout(), 5_000)
  mesh.handleTimeout(4_999)
  t.strictSame(told, [])
  mesh.handleTimeout(5_000)
  t.match(told, wholeList([/^-1 refused: no handshake within 5000 ms/]))
  t.equal(mesh.pollTimeout(), Number.POSITIVE_INFINITY)
})

t.test('a dial ends after 5 s if the machine does not answer', async (t) => {
  const world = new World()
  const host = world.host()
  const silent = { write: () => true, destroy() {}, end() {}, pause() {}, resume() {} }
  const connect = () => ({ ...silent, localAddress: '', remoteAddress: '', backlogBytes: 0 })
  world.host = () => ({ ...host, streams: { ...host.streams, connect } })
  const { mesh, told } = new Tested(world, ALICE)
  mesh.dial(1, `tcp://${ADDRESS}:1`)
  t.equal(mesh.pollTimeout(), 5_000)
  mesh.handleTimeout(4_999)
  t.strictSame(told, [])
  mesh.handleTimeout(5_000)
  t.match(told, wholeList([/^1 lost: its machine does not answer/]))
  t.equal(mesh.pollTimeout(), Number.POSITIVE_INFINITY)
})

t.test('a dial must succeed within 15 s', async (t) => {
  const world = new World()
  const { mesh, told } = new Tested(world, ALICE)
  const deaf = { open() {}, receive() {}, drain() {}, close() {} }
  const { port } = await world.host().streams.listen({ address: ADDRESS, port: 0 }, () => deaf)
  mesh.dial(1, `tcp://${ADDRESS}:${port}`)
  await world.settle()
  mesh.handleTimeout(5_000)
  t.equal(mesh.pollTimeout(), 15_000)
  mesh.handleTimeout(15_000)
  t.match(told, wholeList([/^1 refused: no handshake within 15000 ms/]))
})

t.test('at most handshakesMax handshakes run at a time', async (t) => {
  const { world, port, alice } = await pair({ handshakesMax: 1 })
  const closed: number[] = []
  const dial = (index: number) =>
    world
      .host()
      .streams.connect(
        { address: ADDRESS, port },
        { open() {}, receive() {}, drain() {}, close: () => void closed.push(index) },
      )
  const first = dial(1)
  await world.settle()
  dial(2)
  await world.settle()
  t.strictSame(closed, [2])
  first.destroy()
  await world.settle()
  dial(3)
  await world.settle()
  t.strictSame(closed, [2, 1])
  t.match(alice.mesh.diagnostics(), { connections: 2, counters: { 'handshakes-limit': 1 } })
})

t.test('the first free port of a range is taken', async (t) => {
  const world = new World()
  for (const port of [7_000, 7_001]) await world.take(port)
  const { mesh } = new Tested(world, ALICE)
  t.equal(await mesh.listen(ADDRESS, { from: 7_000, to: 7_005 }), 7_002)
  const other = new Tested(world, BOB)
  await t.rejects(other.mesh.listen(ADDRESS, { from: 7_000, to: 7_002 }), { name: 'NetworkError' })
})

t.test('a mesh that slept extends the deadlines of handshakes', async (t) => {
  const world = new World()
  const { mesh, told } = new Tested(world, ALICE)
  const port = await mesh.listen(ADDRESS, ANY)
  const handlers = { open() {}, receive() {}, drain() {}, close() {} }
  world.host().streams.connect({ address: ADDRESS, port }, handlers)
  await world.settle()
  world.now += 3_600_000
  mesh.handleTimeout(world.now)
  t.strictSame(told, [])
  t.equal(mesh.pollTimeout(), world.now + 5_000)
  world.now += 5_000
  mesh.handleTimeout(world.now)
  t.match(told, wholeList([/^-1 refused/]))
})

inAllWays('stop() sends what is queued, and ends when it has left', async (t, world) => {
  const { alice, bob } = await pair({}, world)
  bob.greet(1)
  bob.send(1, [pattern(3 * 2 ** 20)])
  const stopping = bob.mesh.stop(1_000)
  await world.settle()
  await stopping
  t.equal(world.now, 0)
  t.match(alice.told, wholeList(['-1 up b', '-1 hello 1', '-1 whisper 2', /^-1 lost/]))
  t.equal(bob.mesh.diagnostics().connections, 0)
  const ending = alice.mesh.stop(1_000)
  await world.settle()
  await ending
})

t.test('a node asked after stop() does not answer', async (t) => {
  const { world, bob, mailbox } = await pair()
  // The other side has not read the end yet, as on a real network.
  mailbox.end = () => {}
  const stopping = bob.mesh.stop(10)
  await world.settle()
  const before = mailbox.writeCount
  world.streams[1]?.write(Uint8Array.of(4, 7, 4, 0x50, 0x49, 0x4e, 0x47, 0, 0))
  await world.settle()
  t.equal(mailbox.writeCount, before)
  await world.advance(10)
  await stopping
})

t.test('stop() lingers for the given time, and abort() ends that', async (t) => {
  for (const aborted of [false, true]) {
    const { world, bob, mailbox } = await pair()
    mailbox.stall()
    bob.send(1)
    let done = false
    const stopping = bob.mesh.stop(1_000).then(() => {
      done = true
    })
    await world.advance(999)
    t.equal(done, false)
    if (aborted) bob.mesh.abort()
    else await world.advance(1)
    await world.settle()
    await stopping
    t.equal(world.now, aborted ? 999 : 1_000)
    t.equal(bob.mesh.diagnostics().connections, 0)
  }
})

t.test('stop() does not wait for a dial', async (t) => {
  const world = new World()
  const alice = new Tested(world, ALICE)
  const bob = new Tested(world, BOB)
  const port = await alice.mesh.listen(ADDRESS, ANY)
  bob.mesh.dial(1, `tcp://${ADDRESS}:${port}`)
  const stopping = bob.mesh.stop(1_000)
  await world.settle()
  await stopping
  t.equal(world.now, 0)
  t.strictSame(bob.told, [])
})
