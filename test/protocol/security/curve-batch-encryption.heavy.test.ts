import fc from 'fast-check'
import t from 'tap'
import { TamperError } from '../../../protocol/base/errors.ts'
import { CurveRecords } from '../../../protocol/security/curve-batch-encryption.ts'
import { testCiphers } from '../../support/ciphers.ts'
import { clientOf, connectionWith, joining, serverOf } from '../../support/curve.ts'
import { holds } from '../../support/holds.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { concat, pattern, slice } from '../../support/octets.ts'
import { findVector, fromHex, loadVectors, toHex } from '../../support/vectors.ts'
import { exchange, plain } from '../../support/zmtp.ts'

const VECTORS = loadVectors('records')
const RECORD_BYTES_MAX = 65_536

/** Both sides of the connection in the vectors. */
function sidesOf() {
  const { decoded } = findVector(VECTORS, 'keys')
  const session = {
    key: fromHex(decoded.shared_precomputed),
    clientKey: fromHex(decoded.client_transient_public),
    serverKey: fromHex(decoded.server_transient_public),
  }
  const { record, prove } = testCiphers
  const sideOf = (side: 'client' | 'server') =>
    joining(new CurveRecords(record, prove, { ...session, side }))
  return { client: sideOf('client'), server: sideOf('server') }
}

t.test('records have the bytes of another implementation (curve.md 6.2 and 6.3)', async (t) => {
  const { client, server } = sidesOf()
  for (const { name, direction, bytes, decoded } of VECTORS.vectors) {
    if (!/-record-[0-9]$/.test(name)) continue
    const [from, to] = direction.startsWith('client') ? [client, server] : [server, client]
    t.equal(toHex(from.seal(fromHex(decoded.plain))), toHex(bytes), name)
    t.equal(toHex(to.open(bytes.slice())), decoded.plain, name)
  }
  for (let count = 3; count < 259; count++) client.seal(Uint8Array.of(1))
  const late = findVector(VECTORS, 'client-record-259')
  t.equal(toHex(client.seal(fromHex(late.decoded.plain))), late.hex)
})

t.test('bytes arrive, however they are split (curve.md 6.5)', async (t) => {
  const cuts = fc.array(fc.nat(), { maxLength: 8 })
  holds(t, 'in both directions', fc.tuple(cuts, cuts), ([written, read]) => {
    const { client, server } = sidesOf()
    const sealed = concat(...slice(pattern(2_000), written).map((part) => client.seal(part)))
    const opened = slice(sealed, read).map((part) => server.open(part))
    return toHex(concat(...opened)) === toHex(pattern(2_000)) && server.unreadBytes === 0
  })
  const { client, server } = sidesOf()
  const sealed = client.seal(pattern(RECORD_BYTES_MAX + 1))
  t.equal(sealed.length, 9 + RECORD_BYTES_MAX + 16 + 2 + 1 + 16, 'two records')
  t.same(server.open(sealed), pattern(RECORD_BYTES_MAX + 1))
  t.throws(() => server.open(fromHex('02 0000000000010011')), { rule: 'curve.md 6.5' })
})

t.test('missing, repeated and reflected records are refused (curve.md 6.4)', async (t) => {
  const { client, server } = sidesOf()
  const first = client.seal(pattern(1))
  const second = client.seal(pattern(2))
  t.throws(() => sidesOf().server.open(second.slice()), { rule: 'curve.md 6.4' })
  t.throws(() => client.open(first.slice()), { rule: 'curve.md 6.4' })
  t.same(server.open(first.slice()), pattern(1))
  t.throws(() => server.open(first.slice()), { rule: 'curve.md 6.4' })
  for (const size of [0, 1, 15, 16]) {
    const short = concat(Uint8Array.of(0, size), pattern(size))
    t.throws(() => server.open(short), { rule: 'curve.md 6.4' }, `${size} bytes`)
  }
})

t.test(
  'no flipped bit changes what arrives, or is the fault of the peer (curve.md 6.4 and 6.6)',
  async (t) => {
    const sealed = sidesOf().client.seal(pattern(300))
    holds(
      t,
      'it ends the connection, or more bytes are awaited',
      fc.nat(8 * sealed.length - 1),
      (bit) => {
        const copy = sealed.slice()
        copy[bit >> 3] = (copy[bit >> 3] as number) ^ (1 << (bit & 7))
        try {
          const opened = sidesOf().server.open(copy)
          return opened.length === 0 || toHex(opened) === toHex(pattern(300))
        } catch (error) {
          return error instanceof TamperError
        }
      },
    )
  },
)

t.test('a connection with records ends at the first failure (curve.md 6.4)', async (t) => {
  const alice = connectionWith(clientOf())
  const bob = connectionWith(serverOf())
  exchange([alice, bob])
  alice.send([pattern(3), pattern(200_000)])
  const [message] = exchange([alice, bob]).right
  t.match(message, { frames: wholeList([pattern(3), pattern(200_000)]) })
  bob.handleBytes(concat(fromHex('0011'), pattern(17)), 0)
  alice.send([pattern(1)])
  t.same(exchange([alice, bob]).right.map(plain), ['closed curve.md 6.4'])
})
