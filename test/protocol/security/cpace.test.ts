/** CPace, with the vectors of its draft. */

import { readFileSync } from 'node:fs'
import t from 'tap'
import nacl from 'tweetnacl'
import { generatorOf, sharedKeyOf } from '../../../protocol/security/cpace.ts'
import { testCiphers } from '../../support/ciphers.ts'
import { fromHex, toHex } from '../../support/vectors.ts'

const file = JSON.parse(
  readFileSync(new URL('../../fixtures/vectors/cpace.json', import.meta.url), 'utf8'),
)

const octetsOf = (name: string) => fromHex(file.exchange[name])
const keysOf = (secret: string) => nacl.box.keyPair.fromSecretKey(fromHex(secret))

t.test('both sides of the draft get its points and its key (pairing.md 3.1)', async (t) => {
  const [secret, channel, session] = ['PRS', 'CI', 'sid'].map(octetsOf) as [
    Uint8Array,
    Uint8Array,
    Uint8Array,
  ]
  const generator = generatorOf(testCiphers, { secret, channel, session })
  t.equal(toHex(generator), file.exchange.g)
  const shares = [
    { point: octetsOf('Ya'), data: octetsOf('ADa') },
    { point: octetsOf('Yb'), data: octetsOf('ADb') },
  ] as const
  for (const [key, own, other] of [
    ['ya', 'Ya', 'Yb'],
    ['yb', 'Yb', 'Ya'],
  ] as const) {
    const ours = keysOf(file.exchange[key])
    t.equal(toHex(testCiphers.multiply(ours, generator) as Uint8Array), file.exchange[own])
    const shared = sharedKeyOf(testCiphers, { ours, theirs: octetsOf(other), session, shares })
    t.equal(toHex(shared as Uint8Array), file.exchange.ISK_IR)
  }
})

t.test('a weak point gives no key (pairing.md 3.4)', async (t) => {
  const ours = keysOf(file.points.secret)
  const session = new Uint8Array(0)
  for (const { name, point, product } of file.points.products) {
    const theirs = fromHex(point)
    const found = testCiphers.multiply(ours, theirs)
    t.equal(found === undefined ? null : toHex(found), product, name)
    const shares = [{ point: theirs }, { point: theirs }] as const
    const shared = sharedKeyOf(testCiphers, { ours, theirs, session, shares })
    t.equal(shared === undefined, product === null, name)
  }
})
