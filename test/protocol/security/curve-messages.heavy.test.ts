import fc from 'fast-check'
import t from 'tap'
import { TamperError } from '../../../protocol/base/errors.ts'
import { CurveMessages, type CurveSession } from '../../../protocol/security/curve-messages.ts'
import { testCiphers } from '../../support/ciphers.ts'
import { clientOf, connectionWith, joining, serverOf } from '../../support/curve.ts'
import { holds } from '../../support/holds.ts'
import { concat, pattern, slice } from '../../support/octets.ts'
import { fromHex, toHex } from '../../support/vectors.ts'
import { exchange, plain } from '../../support/zmtp.ts'

const FRAME_BYTES_MAX = 100_000
/** A message of two frames: `A`, and 300 bytes. */
const FRAMES = concat(fromHex('0101410200000000 0000012c'), pattern(300))

function sidesOf(changes: Partial<CurveSession> = {}) {
  const session = { key: pattern(32), sent: 2, received: 2, ...changes }
  return {
    client: joining(new CurveMessages(testCiphers, { ...session, side: 'client' })),
    server: joining(new CurveMessages(testCiphers, { ...session, side: 'server' })),
  }
}

t.test('frames arrive, however the bytes are split (curve.md 5.1)', async (t) => {
  const cuts = fc.array(fc.nat(), { maxLength: 8 })
  holds(t, 'in both directions', fc.tuple(cuts, cuts), ([written, read]) => {
    const { client, server } = sidesOf()
    for (const [from, to] of [
      [client, server],
      [server, client],
    ] as const) {
      const sealed = slice(FRAMES, written).map((part) => {
        const result = from.seal(part)
        // The connection writes other data into this memory.
        part.fill(0xff)
        return result
      })
      const opened = slice(concat(...sealed), read).map((part) => to.open(part, FRAME_BYTES_MAX))
      if (toHex(concat(...opened)) !== toHex(FRAMES) || to.unreadBytes !== 0) return false
    }
    return true
  })
})

t.test('the outer flags do not matter, and clear text is refused (curve.md 5.1)', async (t) => {
  const { client, server } = sidesOf()
  const sealed = client.seal(fromHex('000141'))
  sealed[0] = 5
  t.equal(toHex(server.open(sealed, FRAME_BYTES_MAX)), '000141')
  for (const clear of ['000141', '04070450494e470000', '0000']) {
    t.throws(() => sidesOf().server.open(fromHex(clear), FRAME_BYTES_MAX), { rule: 'curve.md 5.1' })
  }
})

t.test(
  'a message that was cut ends the connection, and is no mistake of the peer (curve.md 6.6)',
  async (t) => {
    for (const cut of [
      '0008074d455353414745',
      '000c074d45535341474500000000',
      '0010074d4553534147450000000000000003',
    ]) {
      const open = () => sidesOf().server.open(fromHex(cut), FRAME_BYTES_MAX)
      try {
        open()
        t.fail('it was opened')
      } catch (error) {
        t.ok(error instanceof TamperError)
      }
    }
  },
)

t.test('a message that comes twice or too late is refused (curve.md 5.3)', async (t) => {
  const { client, server } = sidesOf()
  const [first, second, third] = [1, 2, 3].map(() => client.seal(fromHex('000141')))
  const open = (bytes: Uint8Array = new Uint8Array()) =>
    toHex(server.open(bytes.slice(), FRAME_BYTES_MAX))
  t.equal(open(first), '000141')
  t.throws(() => open(first), { rule: 'curve.md 5.3' })
  t.equal(open(third), '000141', 'gaps are allowed')
  t.throws(() => open(second), { rule: 'curve.md 5.3' })
  const early = sidesOf({ sent: 1 }).client.seal(fromHex('000141'))
  t.throws(() => server.open(early, FRAME_BYTES_MAX), { rule: 'curve.md 5.3' })
})

t.test(
  'a message for the other direction or with another key is refused (curve.md 5.4)',
  async (t) => {
    const { client } = sidesOf()
    const reflected = client.seal(fromHex('000141'))
    t.throws(() => client.open(reflected, FRAME_BYTES_MAX), { rule: 'curve.md 5.4' })
    const stranger = sidesOf({ key: pattern(33).subarray(1) }).server.seal(fromHex('000141'))
    t.throws(() => client.open(stranger, FRAME_BYTES_MAX), { rule: 'curve.md 5.4' })
  },
)

t.test('no flipped bit changes what arrives, or blames the peer (curve.md 5.6, 6.6)', async (t) => {
  const sealed = sidesOf().client.seal(FRAMES)
  const session = { key: pattern(32), sent: 2, received: 2, side: 'server' } as const
  const isHarmless = (bit: number): boolean => {
    const server = joining(new CurveMessages(testCiphers, session, () => true))
    const changed = sealed.with(bit >> 3, (sealed[bit >> 3] as number) ^ (1 << (bit & 7)))
    try {
      return toHex(FRAMES).startsWith(toHex(server.open(changed, FRAME_BYTES_MAX)))
    } catch (error) {
      return error instanceof TamperError
    }
  }
  const bits = Array.from({ length: 8 * sealed.length }, (_, bit) => bit)
  t.same(
    bits.filter((bit) => !isHarmless(bit)),
    [],
  )
})

t.test('a size that no peer can fill counts as changed (curve.md 5.6)', async (t) => {
  const open = () => sidesOf().server.open(fromHex('02 0000010000000000'), FRAME_BYTES_MAX)
  t.throws(open, { rule: 'curve.md 5.6' })
})

t.test('a long frame is refused before it arrives (curve.md 5.5)', async (t) => {
  const { client, server } = sidesOf()
  const sealed = client.seal(FRAMES)
  const second = sealed.subarray(2 + (sealed[1] as number))
  t.equal(toHex(server.open(sealed.slice(), 300)), toHex(FRAMES))
  t.throws(() => server.open(second.slice(0, 9), 299), { rule: 'zmtp.md 3.3' })

  const alice = connectionWith(clientOf())
  const bob = connectionWith(serverOf())
  exchange([alice, bob])
  bob.allowMessages(1_000)
  alice.send([pattern(900)])
  const bytes = alice.pollOutput() as Uint8Array
  bob.handleBytes(bytes.slice(0, 800), 0)
  t.equal(bob.pollEvent(0), undefined)
  t.ok(bob.unreadBytes >= 780, 'the connection counts bytes that cannot be opened yet')
  bob.handleBytes(bytes.slice(800), 0)
  t.equal(bob.pollEvent(0)?.type, 'message')
  alice.send([pattern(1_001)])
  t.same(exchange([alice, bob]).right.map(plain), ['closed zmtp.md 3.3'])
})
