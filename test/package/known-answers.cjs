/**
 * Checks the cryptography that Lyre gets from a runtime against the known answers of its standards,
 * and against the weak points. It prints each wrong answer, and then `checked`.
 */

const { createLyre } = require('lyre')
const { PairingMember } = require('./pairing-member.cjs')
const { points } = require('./cpace.json')

const bytes = (hex) => new Uint8Array(Buffer.from(hex, 'hex'))
const hexOf = (data) => (data === undefined ? null : Buffer.from(data).toString('hex'))

function expect(name, found, wanted) {
  if (found !== wanted) console.log(`${name}: ${found}, not ${wanted}`)
}

/** RFC 7748, sections 5.2 and 6.1. */
function checkX25519({ keyPairOf, multiply }) {
  for (const [scalar, point, product] of [
    [
      'a546e36bf0527c9d3b16154b82465edd62144c0ac1fc5a18506a2244ba449ac4',
      'e6db6867583030db3594c1a424b15f7c726624ec26b3353b10a903a6d0ab1c4c',
      'c3da55379de9c6908e94ea4df28d084f32eccf03491c71f754b4075577a28552',
    ],
    [
      '4b66e9d4d1b4673c5ad22691957d6af5c11b6421e0ea01d42ca4169e7918ba0d',
      'e5210f12786811d3f4b7959d0538ae2c31dbe7106fc03c3efc4cd549c715a493',
      '95cbde9476e8907d7aade45cb4b873f88b595a68799fa152e6f8f7647aac7957',
    ],
  ]) {
    expect('X25519', hexOf(multiply(keyPairOf(bytes(scalar)), bytes(point))), product)
  }

  const alice = keyPairOf(bytes('77076d0a7318a57d3c16c17251b26645df4c2f87ebc0992ab177fba51db92c2a'))
  const bob = bytes('de9edb7d7b7dc1b4d35b61c2ece435373f8343c85b78674dadfc7e146f882b4f')
  const publicKey = '8520f0098930a754748b7ddcb43ef75a0dbf3a0d26381af4eba4a98eaa9b4e6a'
  const shared = '4a5d9d5ba4ce2de1728e3bf480350f25e07e21c947d19e3376f09b3c1e161742'
  expect('the public key of X25519', hexOf(alice.publicKey), publicKey)
  expect('the shared secret of X25519', hexOf(multiply(alice, bob)), shared)
}

/** A point without a product must give no key, and a member must not answer it (pairing.md 3.4). */
function checkWeakPoints(ciphers) {
  const ours = ciphers.keyPairOf(bytes(points.secret))
  for (const { name, point, product } of points.products) {
    const isWeak = product === null
    expect(`the product of ${name}`, hexOf(ciphers.multiply(ours, bytes(point))), product)
    expect(`CURVE refuses ${name}`, ciphers.agree(ours, bytes(point)) === undefined, isWeak)

    const uuid = '22'.repeat(16)
    const member = new PairingMember({ ciphers, uuid: '11'.repeat(16), keyText: '', until: 1 })
    member.handleEnter(uuid)
    member.pollEffect()
    member.handleWhisper({ uuid }, [bytes(`0102${'00'.repeat(16)}${point}`)])
    expect(`pairing ignores ${name}`, member.pollEffect() === undefined, isWeak)
  }
}

/** RFC 8032, section 7.1, tests 1 and 2. */
function checkEd25519({ publicKeyOf, sign, verify }) {
  for (const [secret, key, message, signature] of [
    [
      '9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60',
      'd75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a',
      '',
      'e5564300c360ac729086e2cc806e828a84877f1eb8e5d974d873e06522490155' +
        '5fb8821590a33bacc61e39701cf9b46bd25bf5f0595bbe24655141438e7a100b',
    ],
    [
      '4ccd089b28ff96da9db6c346ec114e0f5b8a319f35aba624da8cf6ed4fb8a6fb',
      '3d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c',
      '72',
      '92a009a9f0d4cab8720e820b5f642540a2b27b5416503f8fb3762223ebdb69da' +
        '085ac1e43e15996e458f3613d0f11d8c387b2eaeb4302aeeb00d291612bb0c00',
    ],
  ]) {
    const pair = { secretKey: bytes(secret), publicKey: bytes(key) }
    const accepts = (data, proof) => verify(pair.publicKey, bytes(data), bytes(proof))
    expect('the public key of Ed25519', hexOf(publicKeyOf(pair.secretKey)), key)
    expect('the signature', hexOf(sign(pair, bytes(message))), signature)
    expect('the signature is accepted', accepts(message, signature), true)
    expect('another message is accepted', accepts(`${message}00`, signature), false)
    expect('an unreduced signature is accepted', accepts(message, unreduced(signature)), false)
  }
}

/** Adds the order of the group to the second half, which section 5.1.7 forbids. */
function unreduced(signature) {
  const order = 2n ** 252n + 27742317777372353535851937790883648493n
  const reversed = (hex) => hexOf(bytes(hex).reverse())
  const sum = BigInt(`0x${reversed(signature.slice(64))}`) + order
  return signature.slice(0, 64) + reversed(sum.toString(16).padStart(64, '0'))
}

/**
 * RFC 8439, section 2.8.2. Its tag covers additional data, which records do not have. So the tag
 * here is that of the same input without them, by the steps of section 2.8.
 */
function checkRecords({ record }) {
  // Lyre uses boxes on a runtime without this cipher.
  if (record === undefined) return

  const key = Uint8Array.from({ length: 32 }, (_, index) => 0x80 + index)
  const nonce = bytes('070000004041424344454647')
  const message = Buffer.from(
    "Ladies and Gentlemen of the class of '99: If I could offer you only one tip for the future, " +
      'sunscreen would be it.',
  )
  const ciphertext =
    'd31a8d34648e60db7b86afbc53ef7ec2a4aded51296e08fea9e2b5a736ee62d63dbea45e8ca9671282fafb69' +
    'da92728b1a71de0a9e060b2905d6a5b67ecd3b3692ddbd7f2d778b8c9803aee328091b58fab324e4fad67594' +
    '5585808b4831d7bc3ff4def08e4b7a9de576d26586cec64b6116'
  const sealed = `${ciphertext}6a23a4681fd59456aea1d29f82477216`
  expect('the record', hexOf(record.seal(message, nonce, key)), sealed)
  expect('its parts', hexOf(Buffer.concat(record.sealParts(message, nonce, key))), sealed)
  expect('the opened record', hexOf(record.open(bytes(sealed), nonce, key)), hexOf(message))
  expect('a wrong tag', hexOf(record.open(bytes(ciphertext + '00'.repeat(16)), nonce, key)), null)
}

/** RFC 5869, test case 1, in the steps of curve.md 6.2. */
function checkHkdf({ prove }) {
  const info = 'f0f1f2f3f4f5f6f7f8f9'
  const secret = prove(bytes('000102030405060708090a0b0c'), bytes('0b'.repeat(22)))
  const first = hexOf(prove(secret, bytes(`${info}01`)))
  const second = hexOf(prove(secret, bytes(`${first}${info}02`)))
  const extracted = '077709362c2e32df0ddc3f0dc47bba6390b6c73bb50f9c3122ec844ad7c2b3e5'
  const output =
    '3cb25f25faacd57a90434f64d0362f2a2d2d0a90cf1a5a4c5db02d56ecc4c5bf34007208d5b887185865'
  expect('the extracted key of HKDF', hexOf(secret), extracted)
  expect('the output of HKDF', (first + second).slice(0, output.length), output)
}

createLyre({ interface: '127.0.0.1' })
  .host.ciphers()
  .then((ciphers) => {
    for (const check of [checkX25519, checkWeakPoints, checkEd25519, checkRecords, checkHkdf]) {
      check(ciphers)
    }
    console.log('checked')
  })
