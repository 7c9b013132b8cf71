import t from 'tap'
import { WireError } from '../../../protocol/base/errors.ts'
import { type Mechanism, NullMechanism } from '../../../protocol/zmtp/mechanism.ts'
import { ZMTP_LIMITS, ZmtpConnection } from '../../../protocol/zmtp/zmtp.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { concat, pattern } from '../../support/octets.ts'
import { eventsOf } from '../../support/zmtp.ts'

const MASK = 0x5a
const RECORD_BYTES = 100
const masked = (octets: Uint8Array) => octets.map((octet) => octet ^ MASK)

/**
 * Seals blocks of 100 bytes, like a block cipher: the rest waits for more bytes, or for the end.
 */
class Records extends NullMechanism {
  readonly #arrived: number[] = []
  readonly seal = {
    seal: (frames: Uint8Array) => {
      const records: Uint8Array[] = []
      for (let start = 0; start < frames.length; start += RECORD_BYTES) {
        const body = masked(frames.subarray(start, start + RECORD_BYTES))
        records.push(
          Uint8Array.of(
            body.length,
            ...body,
            body.reduce((sum, each) => sum ^ each, 0),
          ),
        )
      }
      return records
    },
    add: (bytes: Uint8Array) => this.#arrived.push(...bytes),
    open: () => {
      const size = this.#arrived[0]
      if (size === undefined || this.#arrived.length < size + 2) return undefined
      const record = Uint8Array.from(this.#arrived.splice(0, size + 2))
      const body = record.subarray(1, -1)
      if (body.reduce((sum, each) => sum ^ each, 0) !== record.at(-1)) {
        throw new WireError('zmtp.md 4.10', 'a record was changed')
      }
      return masked(body)
    },
  }
}

function connectionWith(mechanism: Mechanism, socketType: 'DEALER' | 'ROUTER'): ZmtpConnection {
  return new ZmtpConnection({ socketType, mechanism, limits: ZMTP_LIMITS }, 0)
}

/**
 * Carries all bytes from one connection to another, in pieces.
 * @returns the bytes and the events.
 */
function carry(from: ZmtpConnection, to: ZmtpConnection, pieceBytes = 7) {
  const parts: Uint8Array[] = []
  for (let part = from.pollOutput(); part !== undefined; part = from.pollOutput()) {
    parts.push(part.slice())
  }
  from.release(true)
  const carried = concat(...parts)
  const events = []
  for (let start = 0; start < carried.length; start += pieceBytes) {
    to.handleBytes(carried.slice(start, start + pieceBytes), 0)
    events.push(...eventsOf(to))
  }
  return { carried, events }
}

for (const pieceBytes of [1, 7, 1_000_000]) {
  t.test(
    `a mechanism changes all that follows its handshake, in pieces of ${pieceBytes} (zmtp.md 4.10)`,
    async (t) => {
      const ada = connectionWith(new Records({ socketType: 'DEALER' }), 'DEALER')
      const bob = connectionWith(new Records({ socketType: 'ROUTER' }), 'ROUTER')
      carry(ada, bob, pieceBytes)
      carry(bob, ada, pieceBytes)
      t.ok(ada.ready)
      // Its READY may leave in one piece with the first message.
      const secret = [pattern(60), pattern(5_000), pattern(70_000)]
      ada.send(secret)
      ada.ping(Uint8Array.of(7))
      const { carried, events } = carry(ada, bob, pieceBytes)
      t.ok(bob.ready)
      t.notOk(Buffer.from(carried).includes(pattern(60)), 'nobody can read it on the way')
      t.strictSame(events.at(-1), { type: 'message', frames: secret })
      t.match(
        carry(bob, ada, pieceBytes).events,
        wholeList([{ type: 'pong', context: Uint8Array.of(7) }]),
      )
    },
  )
}

t.test('a changed record closes the connection (zmtp.md 4.10)', async (t) => {
  const ada = connectionWith(new Records({ socketType: 'DEALER' }), 'DEALER')
  const bob = connectionWith(new Records({ socketType: 'ROUTER' }), 'ROUTER')
  carry(ada, bob)
  carry(bob, ada)
  carry(ada, bob)
  bob.handleBytes(Uint8Array.of(1, 2, 3), 0)
  t.match(
    eventsOf(bob),
    wholeList([{ type: 'closed', error: { message: /a record was changed/ } }]),
  )
})

t.test('a seal without memory closes the connection (zmtp.md 3.12)', async (t) => {
  const mechanism = new Records({ socketType: 'ROUTER' })
  const ada = connectionWith(new Records({ socketType: 'DEALER' }), 'DEALER')
  const bob = connectionWith(mechanism, 'ROUTER')
  carry(ada, bob)
  carry(bob, ada)
  carry(ada, bob)
  mechanism.seal.open = () => new Uint8Array(Number.MAX_SAFE_INTEGER)
  t.match(eventsOf(bob), wholeList([{ type: 'closed', error: { rule: 'zmtp.md 3.12' } }]))
})

t.test(
  'a seal knows the limit for frames, and what it keeps is counted (zmtp.md 3.3)',
  async (t) => {
    const limits: number[] = []
    const seal = {
      unreadBytes: 5,
      seal: (frames: Uint8Array) => [frames],
      add() {},
      open(frameBytesMax: number) {
        limits.push(frameBytesMax)
        return undefined
      },
    }
    const bob = connectionWith(
      Object.assign(new NullMechanism({ socketType: 'ROUTER' }), { seal }),
      'ROUTER',
    )
    const ada = connectionWith(new NullMechanism({ socketType: 'DEALER' }), 'DEALER')
    carry(ada, bob)
    carry(bob, ada)
    carry(ada, bob, 1_000)
    bob.allowMessages(3)
    eventsOf(bob)
    t.strictSame(limits, [ZMTP_LIMITS.messageBytesMax, 3])
    t.equal(bob.unreadBytes, 5)
  },
)
