/** The bytes of entries, trees, messages and the file. */

import t from 'tap'
import { Reader, Writer } from '../../../protocol/base/bytes.ts'
import { writeRecord } from '../../../protocol/base/checksummed-records.ts'
import {
  decodedOf,
  expiredFormOf,
  headOf,
  isKey,
  readEntry,
  signedOf,
  unpack,
  writeEntry,
} from '../../../protocol/maps/entry.ts'
import {
  encodeBatch,
  encodeSeal,
  fileNameOf,
  isLaterFileOf,
  ParsedMapFile,
  resume,
} from '../../../protocol/maps/file-format.ts'
import {
  decodeMapMessage,
  encodeMapMessage,
  isMapName,
  isState,
  MESSAGE_BYTES_MAX,
} from '../../../protocol/maps/maps.ts'
import { EMPTY, MerkleTree } from '../../../protocol/maps/merkle-tree.ts'
import { concat, pattern } from '../../support/octets.ts'
import { findVector, fromHex, loadVectors, toHex } from '../../support/vectors.ts'
import { entryOf, hash, runOf, sign } from './copies.ts'

const vectors = loadVectors('maps')
const vector = (name) => findVector(vectors, name)
const hexOf = (packed) => toHex(unpack(packed))
const read = (bytes) => readEntry(hash, bytes, new Reader(bytes, 'maps.md 1.1'), 0)
const write = (entry) => writeEntry(new Writer(), entry, 0).finish()
const decode = (...frames) => decodeMapMessage(hash, frames, 0)

t.test('entries have the bytes and the ids of the vectors (maps.md 1.1, 1.2)', async (t) => {
  for (const name of ['value', 'deletion', 'signed', 'expired']) {
    const { bytes, hex, decoded } = vector(name)
    const made = entryOf(decoded.key, decoded.value, decoded.head)
    const entry = name === 'expired' ? expiredFormOf(hash, made) : made
    t.same([toHex(write(entry)), hexOf(entry.id)], [hex, decoded.id], name)
    t.strictSame(read(bytes), { ...entry, isChecked: false })
    t.same(headOf(entry), { signer: undefined, ...decoded.head })
    t.equal(decodedOf(entry), name === 'expired' ? undefined : decoded.value)
  }
})

t.test('the signature of a value also fits its expired form (maps.md 7.1)', async (t) => {
  for (const name of ['signed', 'expired']) {
    const { digest, signature } = signedOf(hash, read(vector(name).bytes))
    t.same(signature, sign(digest))
  }
})

t.test('an entry outside of the grammar is refused (maps.md 1.1)', async (t) => {
  const largest = pattern(65_536)
  t.same(decodedOf(read(write(entryOf('k', largest)))), largest)
  const valid = entryOf('k', 1)
  const changed = (at, octet) => write(valid).with(at, octet)
  const seen = Array(9).fill({ run: runOf(2), writes: 1 })
  for (const [bytes, message] of [
    [write(entryOf('k', pattern(65_537))), /too large/],
    [write(entryOf('k*', 1)), /a wrong key/],
    [changed(1, 0xff), /a wrong key/],
    [write(entryOf('k', 1, { seen })), /lists 9 runs/],
    [changed(-8, 4), /unknown kind 4/],
    [changed(-7, 3), /unknown form 3/],
    [changed(-7, 2), /only with a time/],
    [write(entryOf('k', undefined, { expiresMs: 1 })), /only a value can expire/],
    [changed(-1, 0x7b), /not JSON/],
  ]) {
    t.throws(() => read(bytes), { name: 'WireError', message })
  }
  t.same(['k'.repeat(255), 'ä'.repeat(127)].map(isKey), [true, true])
  t.same(['', 'a\n', '\ud800', 'ä'.repeat(128), 7].filter(isKey), [])
  t.same(['doors', '', 'a/b', 'a*', 'ä'.repeat(65), 7].filter(isMapName), ['doors'])
})

t.test('a tree has the root of the vector, in any order (maps.md 3.1)', async (t) => {
  const entries = ['value', 'deletion', 'signed'].map((name) => read(vector(name).bytes))
  const tree = new MerkleTree(hash)
  for (const entry of entries) tree.add(entry)
  t.equal(hexOf(tree.root), vector('state').decoded.root)
  for (const entry of entries) tree.delete(entry)
  t.same([tree.root, tree.size], [EMPTY, 0])
  const many = Array.from({ length: 300 }, (_, index) => entryOf(`k${index}`, index))
  const other = new MerkleTree(hash)
  for (const entry of many) tree.add(entry)
  for (const entry of many.toReversed()) other.add(entry)
  t.equal(tree.root, other.root)
})

t.test('messages have the bytes of the vectors (maps.md 4.1)', async (t) => {
  const shown = (value) => (Array.isArray(value) ? value.map(shown) : (value.key ?? hexOf(value)))
  for (const { name, bytes, hex, decoded } of vectors.vectors) {
    if (decoded.type === undefined) continue
    const message = decode(bytes)
    t.equal(toHex(encodeMapMessage(message, 0)), hex, name)
    for (const field of ['root', 'branches', 'leaves', 'slots', 'entries']) {
      if (field in message) message[field] = shown(message[field])
    }
    if ('conflicts' in message) message.conflicts = shown(message.conflicts.map(Object.values))
    t.strictSame(message, decoded)
    t.throws(() => decode(bytes.subarray(0, -1)), { name: 'WireError' })
  }
})

t.test('a wrong message is refused, and an unknown one ignored (maps.md 4.1)', async (t) => {
  const { bytes } = vector('state')
  const compare = (level, indexes) =>
    encodeMapMessage({ type: 'compare', number: 1, isStranded: false, level, indexes }, 0)
  for (const frames of [
    [],
    [bytes, bytes],
    [bytes.with(0, 2)],
    [concat(bytes, fromHex('00'))],
    [concat(fromHex('01 0c'), new Uint8Array(MESSAGE_BYTES_MAX))],
    [fromHex('01 02 ffffffff')],
    [compare(4, [0])],
    [compare(1, [16])],
    [compare(3, Array(257).fill(0))],
  ]) {
    t.throws(() => decode(...frames), { rule: 'maps.md 4.1' })
  }
  t.equal(decode(fromHex('01 0e 00')), undefined)
})

const { bytes: FILE, decoded: SAVED } = vector('file')

function logOf(...parts) {
  const log = new ParsedMapFile(hash, SAVED.name, concat(...parts))
  while (log.advance());
  return { ...log, isWhole: log.isWhole }
}

t.test('a file has the name and the bytes of the vector (maps.md 9.1, 9.2)', async (t) => {
  const { entries, ...log } = logOf(FILE)
  t.same(log, { reading: SAVED.reading, confirmed: 0, damageCount: 0, isWhole: true })
  t.same(
    entries.map(({ key, isChecked }) => [key, isChecked]),
    SAVED.entries,
  )
  const batch = encodeBatch(fileNameOf('doors'), 0, log.reading, entries)
  t.same(concat(batch, encodeSeal(SAVED.name, batch.length)), FILE)
  const later = SAVED.name.replace(/1$/, '2')
  const files = [SAVED.name, later, `${later}.tmp`, `other${later}`]
  t.same(
    files.filter((file) => isLaterFileOf('doors', file)),
    [later],
  )
})

t.test('a file says which entries are unconfirmed writes of its node (maps.md 9.5)', async (t) => {
  const entries = [{ ...entryOf('own', 1, { expiresMs: 5 }), serial: 8 }, entryOf('other', 2)]
  const first = encodeBatch(SAVED.name, 0, { ...SAVED.reading, confirmed: 7 }, entries)
  const log = logOf(first, encodeBatch(SAVED.name, first.length, SAVED.reading, []))
  t.same([log.confirmed, log.entries.map(({ serial }) => serial)], [7, [8, undefined]])
})

t.test('a changed byte is damage, and costs only its record (maps.md 9.3, 9.4)', async (t) => {
  const logs = Array.from(FILE, (octet, at) => logOf(FILE.with(at, octet ^ 1)))
  t.ok(logs.every(({ damageCount, isWhole }) => damageCount === 1 && !isWhole))
  t.ok(logs.every(({ entries }) => entries.length >= 1))
  for (const body of ['09', '0200']) {
    const record = writeRecord(new Writer(), SAVED.name, FILE.length, fromHex(body)).finish()
    const seal = encodeSeal(SAVED.name, FILE.length + record.length)
    t.has(logOf(FILE, record, seal), { damageCount: 1 }, 'so is a record that cannot be read')
  }
})

t.test('a power cut leaves no damage, but a file to replace (maps.md 9.3, 9.4)', async (t) => {
  const batch = encodeBatch(SAVED.name, FILE.length, SAVED.reading, [entryOf('k', 1)])
  for (const tail of [batch.subarray(0, -1), batch.with(20, 0), new Uint8Array(50)]) {
    t.has(logOf(FILE, tail), { damageCount: 0, isWhole: false })
  }
  t.has(logOf(FILE, batch), { damageCount: 0, isWhole: true, entries: { length: 3 } })
})

t.test('the clock of a map counts uptime only within one boot (maps.md 8.1)', async (t) => {
  const { reading } = SAVED
  t.equal(resume(undefined, reading.bootId, 10_000), 0)
  t.equal(resume(reading, reading.bootId, 10_000), 5_000)
  t.equal(resume(reading, reading.bootId, 0), 4_000)
  t.equal(resume(reading, 'another boot', 10_000), 4_000)
})

t.test('a file tells how many bytes follow its last record (maps.md 9.3)', async (t) => {
  const log = new ParsedMapFile(
    hash,
    'doors.v1',
    Uint8Array.of(...encodeSeal('doors.v1', 0), 1, 2, 3),
  )
  while (log.advance());
  t.equal(log.tailBytes, 3)
})

t.test('a STATE is known by its second octet', async (t) => {
  t.same([[vector('state').bytes], [Uint8Array.of(1, 2)], []].map(isState), [true, false, false])
})
