/** The cryptography of a Host, which encrypted connections need. */

import type { Test } from 'tap'
import type { Host } from '../../src/host/host.ts'
import { concat, pattern } from '../support/octets.ts'

export async function ciphersCompliance(t: Test, { host }: { readonly host: Host }): Promise<void> {
  const { random, prove, createKeyPair, keyPairOf, agree, multiply, digest, box, record } =
    await host.ciphers()

  t.test('random bytes and hashes have their size', async (t) => {
    t.equal(random(24).length, 24)
    t.notSame(random(24), random(24))
    t.same(prove(pattern(32), pattern(5)), prove(pattern(32), pattern(5)))
    t.equal(prove(pattern(32), pattern(5)).length, 32)
    t.same(digest(pattern(200)), digest(pattern(200)))
    t.notSame(digest(pattern(200)), digest(pattern(199)))
    t.equal(digest(pattern(200)).length, 64)
  })

  t.test('two sides agree on a key that others do not know', async (t) => {
    const alice = createKeyPair()
    const bob = createKeyPair()
    const eve = createKeyPair()
    for (const { publicKey, secretKey } of [alice, bob]) {
      t.same([publicKey.length, secretKey.length], [32, 32])
    }
    t.same(keyPairOf(alice.secretKey), alice)
    const key = agree(alice, bob.publicKey)
    t.equal(key?.length, 32)
    t.same(agree(bob, alice.publicKey), key)
    t.notSame(agree(eve, alice.publicKey), key)
    t.notSame(agree({ ...eve, publicKey: bob.publicKey }, alice.publicKey), key)
    t.equal(agree(alice, new Uint8Array(32)), undefined, 'a weak public key')
  })

  t.test('the order of two multiplications does not matter', async (t) => {
    const alice = createKeyPair()
    const bob = createKeyPair()
    const { publicKey: point } = createKeyPair()
    const [ours, theirs] = [alice, bob].map((keys) => multiply(keys, point) as Uint8Array)
    t.notSame(ours, theirs)
    t.same(multiply(bob, ours as Uint8Array), multiply(alice, theirs as Uint8Array))
    t.equal(multiply(alice, new Uint8Array(32)), undefined, 'a weak point')
  })

  for (const [name, cipher, nonceBytes] of [
    ['boxes', box, 24],
    ['records', record, 12],
  ] as const) {
    t.test(`${name} open only as they were sealed`, async (t) => {
      if (cipher === undefined) return
      const key = random(32)
      const nonce = random(nonceBytes)
      for (const size of [0, 1, 1_000, 65_536]) {
        const sealed = cipher.seal(pattern(size), nonce, key)
        t.equal(sealed.length, size + 16)
        const parts = cipher.sealParts?.(pattern(size), nonce, key) ?? [sealed]
        t.same(concat(...parts), sealed)
        t.same(cipher.open(sealed, nonce, key), pattern(size))
        t.equal(cipher.open(sealed, random(nonceBytes), key), undefined, 'another nonce')
        t.equal(cipher.open(sealed, nonce, random(32)), undefined, 'another key')
        t.equal(cipher.open(sealed.subarray(1), nonce, key), undefined, 'a byte less')
        const place = size >> 1
        sealed[place] = (sealed[place] as number) ^ 1
        t.equal(cipher.open(sealed, nonce, key), undefined, 'another bit')
      }
      t.equal(cipher.open(new Uint8Array(0), nonce, key), undefined, 'nothing')
    })
  }
}
