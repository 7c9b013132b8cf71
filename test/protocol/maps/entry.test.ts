/** The shortcuts of entries give what the plain decoders give. */

import assert from 'node:assert/strict'
import fc from 'fast-check'
import t from 'tap'
import { Reader, Writer } from '../../../protocol/base/bytes.ts'
import {
  createEntry,
  decodedOf,
  headOf,
  readEntry,
  writeEntry,
} from '../../../protocol/maps/entry.ts'
import { decodeValue, encodeValueOrThrow } from '../../../protocol/values/values.ts'
import { hash } from './copies.ts'

const HEAD = {
  deletes: 0,
  writes: 2,
  run: '0123456789abcdef',
  writtenAt: 1,
  expiresMs: 0,
  writer: 'door',
  seen: [{ run: 'fedcba9876543210', writes: 1 }],
  signer: undefined,
}
const VALUE = fc.oneof(
  fc.uint8Array(),
  fc.constant(null),
  fc.array(fc.oneof(fc.string(), fc.string({ unit: 'binary' }), fc.integer())),
  fc.string({ minLength: 2_000, maxLength: 10_000 }),
)

t.test('entries keep their values and ids, although they share their buffers', async (t) => {
  const property = fc.property(fc.array(VALUE), (values) => {
    const encoded = values.map((value) => encodeValueOrThrow(value))
    const entries = encoded.map((value, at) =>
      createEntry(hash, { key: `tür/${at}`, head: HEAD, value }, 0, (digest) => digest),
    )
    assert.deepEqual(entries.map(decodedOf), encoded.map(decodeValue))
    for (const entry of entries) {
      const bytes = writeEntry(new Writer(), entry, 0).finish()
      const read = readEntry(hash, bytes, new Reader(bytes, 'maps.md 1.1'), 0)
      assert.deepEqual(read, { ...entry, isChecked: false })
      assert.deepEqual(headOf(read), HEAD)
    }
  })
  t.doesNotThrow(() => fc.assert(property))
})
