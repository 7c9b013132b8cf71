/**
 * The system's ciphers give the same bytes as another implementation, and the sessions of libzmq.
 */

import { spawnSync } from 'node:child_process'
import t from 'tap'
import { loadCiphers } from '../../../../src/host/system/ciphers.ts'
import { nodeCrypto } from '../../../../src/host/system/lazy-crypto.ts'
import { testCiphers } from '../../../support/ciphers.ts'
import { ALICE, BOB, CURVE_VECTORS } from '../../../support/curve.ts'
import { concat, pattern } from '../../../support/octets.ts'
import { findVector, fromHex, toHex } from '../../../support/vectors.ts'

t.test('keys are those of crypto_box_beforenm', async (t) => {
  const ciphers = await loadCiphers()
  const { decoded } = findVector(CURVE_VECTORS, 'dealer-router-keys')
  const client = {
    publicKey: fromHex(decoded.client_transient_public),
    secretKey: fromHex(decoded.client_transient_secret),
  }
  const key = ciphers.agree(client, fromHex(decoded.server_transient_public))
  t.equal(toHex(key as Uint8Array), decoded.shared_precomputed)
  const drawn = ciphers.createKeyPair()
  for (const pair of [ALICE, BOB, drawn]) {
    t.same(ciphers.agree(pair, drawn.publicKey), testCiphers.agree(pair, drawn.publicKey))
  }
  // The weak keys 0, 1 and -1.
  for (const weak of ['00'.repeat(32), `01${'00'.repeat(31)}`, `ec${'ff'.repeat(30)}7f`]) {
    t.equal(ciphers.agree(ALICE, fromHex(weak)), undefined)
  }
})

t.test(
  'a product of zeros is refused, also if the runtime returns it (curve.md 2.3)',
  async (t) => {
    const { agree, multiply } = await loadCiphers()
    t.capture(nodeCrypto(), 'diffieHellman', () => Buffer.alloc(32))
    t.equal(multiply(ALICE, BOB.publicKey), undefined)
    t.equal(agree(ALICE, BOB.publicKey), undefined)
  },
)

t.test('only the secret half of our key pair decides the shared key', async (t) => {
  const { agree } = await loadCiphers()
  const mismatched = { secretKey: ALICE.secretKey, publicKey: BOB.publicKey }
  t.same(agree(mismatched, BOB.publicKey), agree(BOB, ALICE.publicKey))
})

t.test('boxes, records and hashes are the same', async (t) => {
  const ciphers = await loadCiphers()
  for (const [name, nonce] of [
    ['box', pattern(24)],
    ['record', pattern(12)],
  ] as const) {
    const sealed = ciphers[name]?.seal(pattern(1_000), nonce, pattern(32))
    t.same(sealed, testCiphers[name].seal(pattern(1_000), nonce, pattern(32)), name)
  }
  t.same(ciphers.prove(pattern(32), pattern(9)), testCiphers.prove(pattern(32), pattern(9)))
})

t.test('boxes of any size and alignment are those of another implementation', async (t) => {
  const { box } = await loadCiphers()
  const nonce = pattern(25).subarray(1)
  const key = pattern(33).subarray(1)
  for (const size of [0, 1, 16, 31, 32, 33, 127, 128, 65_537]) {
    const message = pattern(size + 1).subarray(1)
    const sealed = testCiphers.box.seal(message, nonce, key)
    t.equal(toHex(box.seal(message, nonce, key)), toHex(sealed))
    for (const received of [sealed, concat(pattern(1), sealed).subarray(1)]) {
      t.equal(toHex(box.open(received, nonce, key)), toHex(message))
    }
  }
})

t.test('a box that was changed or cut does not open', async (t) => {
  const { box } = await loadCiphers()
  const sealed = box.seal(pattern(40), pattern(24), pattern(32))
  const opened = [...sealed]
    .flatMap((byte, index) => [sealed.with(index, byte ^ 1), sealed.subarray(0, index)])
    .filter((bytes) => box.open(bytes, pattern(24), pattern(32)) !== undefined)
  t.same(opened, [])
})

t.test('the buffer of a box does not keep its one-time key', async (t) => {
  const { box } = await loadCiphers()
  const sealed = box.seal(pattern(40), pattern(24), pattern(32))
  for (const { buffer, byteOffset } of [sealed, box.open(sealed, pattern(24), pattern(32))]) {
    t.same(new Uint8Array(buffer, 0, byteOffset), new Uint8Array(byteOffset))
  }
})

t.test(
  'a garbage collection during the export of a new key does not freeze the process',
  async (t) => {
    // Node.js sets `crv` on the object that it exports to, while it holds the lock of the key.
    const program = `
    const { loadCiphers } = await import('${new URL('../../../../src/host/system/ciphers.ts', import.meta.url)}')
    const ciphers = await loadCiphers()
    Object.defineProperty(Object.prototype, 'crv', {
      set(value) {
        gc()
        Object.defineProperty(this, 'crv', { value, enumerable: true })
      },
    })
    for (let count = 0; count < 3; count++) ciphers.createKeyPair()`
    const flags = ['--expose-gc', '--import=tsx', '--input-type=module', '--eval', program]
    const { status } = spawnSync(process.execPath, flags, {
      timeout: 120_000,
      killSignal: 'SIGKILL',
    })
    t.equal(status, 0)
  },
)
