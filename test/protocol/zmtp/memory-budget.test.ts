import t from 'tap'
import type { Allocate } from '../../../protocol/zmtp/frame-reader.ts'
import { AHEAD_BYTES_MAX } from '../../../protocol/zmtp/memory-budget.ts'
import type { ZmtpConnection } from '../../../protocol/zmtp/zmtp.ts'
import { digest, pattern } from '../../support/octets.ts'
import { fromHex } from '../../support/vectors.ts'
import { connectionOf, eventsOf, exchange, feed, fill, outputOf } from '../../support/zmtp.ts'

const MIB = 2 ** 20

/** The memory of one process, which records the sizes that were asked for. */
class Process {
  readonly sizes: number[] = []
  bytesMax = Number.POSITIVE_INFINITY
  readonly #allocate: Allocate = (bytes) => {
    if (bytes > this.bytesMax) throw new RangeError('Array buffer allocation failed')
    this.sizes.push(bytes)
    return new Uint8Array(bytes)
  }

  connect({ isKnown = true } = {}): ZmtpConnection {
    const connection = connectionOf({ allocate: this.#allocate })
    exchange([connection, connectionOf({ socketType: 'DEALER' })])
    if (isKnown) connection.allowMessages(2 ** 31)
    return connection
  }

  /** @returns the memory that a frame gets for its announcement. */
  announce(size: number, connection = this.connect()): number | undefined {
    feed(connection, headerOf(size))
    return this.sizes.at(-1)
  }
}

function headerOf(size: number): Uint8Array {
  return fromHex(`02${size.toString(16).padStart(16, '0')}`)
}

t.test('the connections of a process share one budget (zmtp.md 3.8, zmtp.md 3.11)', async (t) => {
  const one = new Process()
  t.equal(one.announce(MIB, one.connect({ isKnown: false })), 4_096, 'strangers get none of it')
  t.equal(one.announce(2 ** 31), 4_096, 'nor does a frame that is larger')
  t.equal(one.announce(AHEAD_BYTES_MAX - MIB), AHEAD_BYTES_MAX - MIB)
  t.equal(one.announce(MIB + 1), 4_096)
  t.equal(one.announce(MIB), MIB)
  t.equal(one.announce(10_000), 4_096)
  t.equal(new Process().announce(MIB), MIB, 'another process has its own')
})

t.test('messages arrive while a stalled peer has the budget (zmtp.md 3.8)', async (t) => {
  const one = new Process()
  const stalled = one.connect()
  const other = one.connect()
  one.announce(AHEAD_BYTES_MAX, stalled)
  t.equal(stalled.unreadBytes, 0)
  one.announce(MIB, other)
  one.sizes.length = 0
  const body = pattern(MIB)
  t.strictSame(fill(other, body), [`message ${digest(body)}`])
  t.strictSame(
    one.sizes,
    [8, 16, 32, 64, 128, 256, 512, 1_024].map((kib) => kib * 1_024),
  )
})

t.test('a growing frame gets its final memory once the rest fits (zmtp.md 3.11)', async (t) => {
  const one = new Process()
  const connection = one.connect()
  one.announce(AHEAD_BYTES_MAX + 5_000, connection)
  fill(connection, pattern(8_192))
  t.strictSame(one.sizes, [4_096, 8_192, AHEAD_BYTES_MAX + 5_000])
})

t.test('the budget returns when a frame or its connection ends (zmtp.md 3.11)', async (t) => {
  const ends: Record<string, (connection: ZmtpConnection) => void> = {
    'the frame is complete': (connection) => fill(connection, pattern(MIB)),
    'the peer is late': (connection) => connection.handleTimeout(1_000),
    'the owner closes': (connection) => connection.close(),
  }
  for (const [what, end] of Object.entries(ends)) {
    const one = new Process()
    const connection = one.connect()
    // A PING with a TTL of 100 ms.
    feed(connection, fromHex('04 07 0450494e47 0001'))
    one.announce(MIB, connection)
    end(connection)
    t.equal(one.announce(AHEAD_BYTES_MAX), AHEAD_BYTES_MAX, what)
    connection.close()
    t.equal(one.announce(MIB), 4_096, 'and it returns only once')
  }
})

t.test('close() ends the input and leaves the output (zmtp.md 6.3)', async (t) => {
  const connection = new Process().connect()
  feed(connection, fromHex('01 01 61 00 02 62'))
  connection.close()
  t.equal(connection.unreadBytes, 0)
  t.equal(connection.room(), undefined)
  t.strictSame(feed(connection, fromHex('63 00 01 64')), [])
  connection.send([Uint8Array.of(7)])
  t.strictSame(outputOf(connection), fromHex('00 01 07'))
})

t.test('a failed allocation closes only its connection (zmtp.md 3.12)', async (t) => {
  const one = new Process()
  one.bytesMax = 100_000
  t.strictSame(feed(one.connect(), headerOf(MIB)), ['closed zmtp.md 3.12'], 'at the announcement')
  const growing = one.connect()
  one.announce(2 ** 30, growing)
  t.strictSame(fill(growing, pattern(200_000)), ['closed zmtp.md 3.12'], 'while the frame grows')
  t.strictSame(eventsOf(growing), [])
  one.bytesMax = Number.POSITIVE_INFINITY
  t.equal(one.announce(AHEAD_BYTES_MAX), AHEAD_BYTES_MAX, 'the budget is whole')
})
