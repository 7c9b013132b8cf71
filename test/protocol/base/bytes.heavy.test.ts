import fc from 'fast-check'
import t from 'tap'
import {
  bytesToUuid,
  concatenate,
  createUuid,
  fromUtf8,
  isUuid,
  Reader,
  utf8,
  uuidToBytes,
  Writer,
} from '../../../protocol/base/bytes.ts'
import { holds } from '../../support/holds.ts'
import { concat, pattern } from '../../support/octets.ts'
import { fromHex, toHex } from '../../support/vectors.ts'

const text = (maxLength: number) => fc.string({ unit: 'binary', maxLength })

t.test('a uuid is 32 lower-case digits and nothing else', async (t) => {
  t.ok(isUuid('5e046b7c39654633a13df01cc5a01512'))
  for (const wrong of [
    '5E046B7C39654633A13DF01CC5A01512',
    '5e046b7c-3965-4633-a13d-f01cc5a01512',
    '5e046b7c39654633a13df01cc5a0151',
    '5e046b7c39654633a13df01cc5a015123',
    '5e046b7c39654633a13df01cc5a01512\n',
    'ge046b7c39654633a13df01cc5a01512',
    '',
    42,
    undefined,
  ]) {
    t.notOk(isUuid(wrong), String(wrong))
  }
})

t.test('createUuid() sets the version bits and keeps all others', (t) => {
  t.equal(createUuid(new Uint8Array(16)), '00000000000040008000000000000000')
  t.equal(createUuid(new Uint8Array(16).fill(0xff)), 'ffffffffffff4fffbfffffffffffffff')
  t.end()
})

t.test('a uuid and its bytes have the same order', async (t) => {
  const uuid = '5e046b7c39654633a13df01cc5a01512'
  t.equal(toHex(uuidToBytes(uuid)), uuid)
  t.equal(bytesToUuid(fromHex(uuid)), uuid)
})

t.test('texts survive encoding and decoding', async (t) => {
  holds(t, 'texts encoded as UTF-8 decode to the same', text(80), (given) => {
    return fromUtf8(utf8(given)) === given
  })
  holds(t, 'any bytes give a text', fc.uint8Array({ maxLength: 80 }), (octets) => {
    const reference = new TextDecoder('utf-8', { ignoreBOM: true })
    return fromUtf8(octets) === reference.decode(octets)
  })
})

t.test('a byte order mark is kept in short and long texts', async (t) => {
  for (const given of ['\uFEFFCHAT', `\uFEFF${'CHAT'.repeat(20)}`]) {
    t.equal(fromUtf8(utf8(given)), given)
  }
})

t.test('integers are big-endian', async (t) => {
  t.equal(
    toHex(new Writer().u8(0x01).u16(0x0203).u32(0xfffefdfc).finish()),
    '010203fffefdfc',
    'written',
  )
  const reader = new Reader(fromHex('010203fffefdfc'), 'zre.md 2.3')
  t.same([reader.u8(), reader.u16(), reader.u32(), reader.left], [0x01, 0x0203, 0xfffefdfc, 0])
})

t.test('a reader returns views, not copies', async (t) => {
  const bytes = pattern(8)
  const reader = new Reader(bytes, 'zre.md 2.3')
  t.equal(reader.bytes(3).buffer, bytes.buffer)
  t.equal(toHex(reader.rest()), '0304050607')
  t.equal(reader.rest().length, 0)
})

t.test('a read past the end fails and names the broken rule', async (t) => {
  const expected = { name: 'WireError', rule: 'zre.md 2.3' }
  const read = (hex: string) => new Reader(fromHex(hex), 'zre.md 2.3')
  t.throws(() => read('').u8(), expected)
  t.throws(() => read('01').u16(), expected)
  t.throws(() => read('010203').u32(), expected)
  t.throws(() => read('0102').bytes(3), expected)
  t.throws(() => read('026f').text1(), expected)
  t.throws(() => read('000000026f').text4({ bytesMax: 9, rule: 'zre.md 2.6' }), expected)
})

t.test('end() of a reader complains about bytes that are left', async (t) => {
  const reader = new Reader(fromHex('0102'), 'zre.md 2.3')
  reader.u8()
  t.throws(() => reader.end(), { name: 'WireError', message: '1 bytes too many (zre.md 2.3)' })
  reader.u8()
  t.doesNotThrow(() => reader.end())
})

t.test('a text over its limit is refused before it is read', async (t) => {
  const reader = new Reader(fromHex('ffffffff'), 'zre.md 2.3')
  t.throws(() => reader.text4({ bytesMax: 255, rule: 'zre.md 2.6' }), {
    name: 'WireError',
    rule: 'zre.md 2.6',
    message: /4294967295 bytes, limit 255/,
  })
})

t.test('a reader reads what a writer wrote', async (t) => {
  const fields = fc.record({
    u8: fc.nat(0xff),
    u16: fc.nat(0xffff),
    u32: fc.nat(0xffffffff),
    text1: text(60),
    text4: text(200),
    bytes: fc.uint8Array({ maxLength: 300 }),
  })

  holds(t, 'fields of any value are read back', fields, (given) => {
    const { u8, u16, u32, text1, text4, bytes } = given
    const writer = new Writer().u8(u8).u16(u16).u32(u32).text1(text1).text4(text4).bytes(bytes)
    const reader = new Reader(writer.finish(), 'zre.md 2.3')
    const read = {
      u8: reader.u8(),
      u16: reader.u16(),
      u32: reader.u32(),
      text1: reader.text1(),
      text4: reader.text4({ bytesMax: 1_000, rule: 'zre.md 2.6' }),
    }

    const same = u8 === read.u8 && u16 === read.u16 && u32 === read.u32
    const sameTexts = text1 === read.text1 && text4 === read.text4
    return same && sameTexts && toHex(reader.rest()) === toHex(bytes)
  })
})

t.test('a writer grows its buffer as needed', async (t) => {
  const writer = new Writer()
  for (let part = 0; part < 100; part++) writer.bytes(pattern(part))
  const expected = concat(...Array.from({ length: 100 }, (_, part) => pattern(part)))
  t.equal(toHex(writer.finish()), toHex(expected))
})

t.test('short texts are read back, in ASCII or not, cached or not', async (t) => {
  for (const text of ['', 'CHAT', 'Café', 'é', 'x'.repeat(33), 'CHAT']) {
    const octets = new Writer().text1(text).u8(7).finish()
    const reader = new Reader(octets, 'rule')
    t.equal(reader.text1(), text)
    t.equal(reader.u8(), 7)
    reader.end()
  }
})

t.test('concatenate copies all parts in their order', async (t) => {
  const parts = [fromHex('0102'), fromHex(''), fromHex('03')]
  t.equal(toHex(concatenate(parts)), '010203')
  t.not(concatenate([parts[0]]).buffer, parts[0].buffer)
  t.equal(concatenate([]).length, 0)
})
