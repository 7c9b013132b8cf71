/** Keys and signatures of node:crypto, whose random numbers come from OpenSSL. */

import crypto from 'node:crypto'
import { promisify } from 'node:util'
import t from 'tap'
import { storyOf } from '../../../sim/sweeps/result-formatting.ts'
import { playProgram, seenBy } from '../../support/scenarios.ts'

const PEM = {
  publicKeyEncoding: { type: 'spki', format: 'pem' },
  privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
}

t.test('the seed decides keys, and they work', async (t) => {
  const main = async (see) => {
    for (const type of ['ed25519', 'ed25519', 'x25519', 'ed448', 'x448']) {
      see(crypto.generateKeyPairSync(type, PEM).publicKey)
    }
    see(crypto.generateKeySync('aes', { length: 128 }).export().toString('hex'))
    see((await promisify(crypto.generateKey)('hmac', { length: 64 })).export().toString('hex'))
    const { publicKey, privateKey } = await promisify(crypto.generateKeyPair)('ed25519')
    const signature = crypto.sign(null, Buffer.from('cards'), privateKey)
    see(signature.toString('hex'), crypto.verify(null, Buffer.from('cards'), publicKey, signature))
  }
  const seen = await seenBy(main)
  t.same([new Set(seen).size, seen.at(-1)], [9, true])
  t.same(await seenBy(main), seen)
  t.notSame(await seenBy(main, [], { seed: 2 }), seen)
  t.equal((await playProgram(() => main(() => {}))).realRandomness, undefined)
})

t.test('a key leaves the other random numbers of a program as they are', async (t) => {
  t.same(
    await seenBy((see) => crypto.generateKeyPairSync('ed25519') && see(Math.random())),
    await seenBy((see) => see(Math.random())),
  )
})

t.test('runs that differ name each call whose random numbers are real', async (t) => {
  const verdict = await playProgram(async () => {
    const { privateKey } = crypto.generateKeyPairSync('ec', { namedCurve: 'P-256' })
    crypto.sign('sha256', Buffer.from('cards'), privateKey)
    crypto.createECDH('prime256v1').generateKeys()
    await crypto.subtle.generateKey({ name: 'AES-GCM', length: 128 }, false, ['encrypt'])
  })
  const difference = { cause: 'outside', where: undefined }
  const twin = { ...verdict, digest: 'other' }
  const story = storyOf({ type: 'ended', verdict, twin, difference }).join('\n')
  t.same(
    [...story.matchAll(/ada calls (\S+) at \S+keys\.test\.ts:\d+/g)].map(([, call]) => call),
    ["generateKeyPairSync('ec')", 'sign()', 'ECDH.generateKeys()', 'subtle.generateKey()'],
  )
})
