/** Manifests, offers and messages about files. */

import t from 'tap'
import { isFileName, sortOutPlain } from '../../../protocol/files/file-names.ts'
import {
  bytesToId,
  checkSizes,
  decodeFilesMessage,
  decodeManifest,
  encodeFilesMessage,
  encodePlainManifest,
  FILES_MAX,
  type FilesMessage,
  groupOfOffer,
  isNewer,
  MANIFEST_BYTES_MAX,
  offerKey,
  PIECE_BYTES,
  readOffer,
  readRestoredOffer,
  writeOffer,
} from '../../../protocol/files/files.ts'
import { PieceSet } from '../../../protocol/files/piece-set.ts'
import { PieceTable } from '../../../protocol/files/piece-table.ts'

const utf8 = (text: string) => new TextEncoder().encode(text)
const HASHES = Uint8Array.from({ length: 96 }, (_, index) => index)
const ID = '000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'

/** Worked by hand from the grammar: an empty file, and one of 2 MiB and 3 bytes. */
const MANIFEST = Uint8Array.from([
  ...[1, 0, 0, 0, 2],
  ...[0, 0, 0, 3, ...utf8('a/b'), 0, 0, 0, 0, 0, 0, 0, 0],
  ...[0, 0, 0, 2, ...utf8('ä'), 0, 0, 0, 0, 0, 32, 0, 3],
  ...HASHES,
])
const FILES = [
  { name: 'a/b', bytes: 0 },
  { name: 'ä', bytes: 2 * PIECE_BYTES + 3 },
]

t.test('a plain manifest is encoded as its grammar says', async (t) => {
  t.same(encodePlainManifest({ files: FILES, hashes: HASHES }), MANIFEST)
  const others = { folders: [{ name: 'a' }], links: [], leftOut: [], isPlain: true }
  t.same(decodeManifest(MANIFEST), { files: FILES, hashes: HASHES, ...others })
})

t.test('a manifest that does not match the grammar is refused (files.md 2.2)', async (t) => {
  const refused = { name: 'WireError', rule: 'files.md 2.2' }
  for (let length = 0; length < MANIFEST.length; length++) {
    t.throws(() => decodeManifest(MANIFEST.subarray(0, length)), refused, `${length} bytes`)
  }
  t.throws(() => decodeManifest(Uint8Array.of(...MANIFEST, 0)), refused)
  t.throws(() => decodeManifest(Uint8Array.of(3, 0, 0, 0, 0)), refused)
  t.throws(() => decodeManifest(new Uint8Array(MANIFEST_BYTES_MAX + 1)), refused)
  const many = Array.from({ length: FILES_MAX + 1 }, (_, index) => ({ name: `${index}`, bytes: 0 }))
  const hashes = new Uint8Array()
  t.throws(() => decodeManifest(encodePlainManifest({ files: many, hashes })), refused)
})

t.test(
  'a plain manifest has no names that leave the folder or that Windows forbids (files.md 2.3)',
  async (t) => {
    const wrong = [
      '',
      '/a',
      'a/',
      'a//b',
      '.',
      '..',
      'a/../b',
      'C:/a',
      'a\\b',
      'a.',
      'a ',
      'a?',
      'a\n',
    ]
    wrong.push(
      'nul',
      'a/CON.txt',
      'com1',
      'LPT¹.x',
      'aux .c',
      'x\ufffd',
      'ä'.repeat(121),
      `${'a/'.repeat(51)}a`,
    )
    for (const name of wrong) t.notOk(isFileName(name), JSON.stringify(name))

    for (const name of [
      'a',
      '.a',
      'a..b/c d',
      'console',
      'com10',
      'ä'.repeat(120),
      `${'a/'.repeat(50)}a`,
    ]) {
      t.ok(isFileName(name), name)
    }

    const manifest = encodePlainManifest({
      files: [{ name: '../a', bytes: 0 }],
      hashes: new Uint8Array(),
    })
    t.throws(() => decodeManifest(manifest), { rule: 'files.md 2.3' })

    const long = (bytes: number) => `${'a'.repeat(199)}/`.repeat(5).padEnd(bytes, 'a')
    t.same([isFileName(long(1_024)), isFileName(long(1_025))], [true, false])
  },
)

t.test('two files of a plain manifest never need the same place (files.md 2.4)', async (t) => {
  for (const names of [
    ['a', 'a'],
    ['a', 'A'],
    ['\u00e4', 'a\u0308'],
    ['a', 'a/b'],
    ['a', 'A/b/c'],
  ]) {
    const files = names.map((name) => ({ name, bytes: 0 }))
    t.same(sortOutPlain(files).others, files.slice(1), names.join())
    t.same(sortOutPlain([...files].reverse()).others, files.slice(0, 1))
    const manifest = encodePlainManifest({ files, hashes: new Uint8Array() })
    t.throws(() => decodeManifest(manifest), { rule: 'files.md 2.4' })
  }
  const apart = ['a/b', 'a/c', 'b', 'b.partial', 'c.part', 'd.part/e', 'a/c.d/e']
  t.same(sortOutPlain(apart.map((name) => ({ name }))).others, [])
})

t.test('each piece has its place in a file', async (t) => {
  const table = new PieceTable({
    files: [{ name: 'x', bytes: 5 }, ...FILES, { name: 'z', bytes: 0 }],
    hashes: new Uint8Array([...new Uint8Array(32), ...HASHES]),
  })
  t.same(
    [table.count, table.rangeOf(0), table.rangeOf(1), table.rangeOf(2)],
    [4, [0, 1], [1, 1], [1, 4]],
  )
  t.same(table.placeOf(0), { file: 0, offset: 0, bytes: 5 })
  t.same(table.placeOf(1), { file: 2, offset: 0, bytes: PIECE_BYTES })
  t.same(table.placeOf(3), { file: 2, offset: 2 * PIECE_BYTES, bytes: 3 })
  t.equal(bytesToId(table.hashOf(1)), ID)
})

t.test('a live value is an offer only if all its fields are right (files.md 2.5)', async (t) => {
  const size = { files: 1, bytes: 2 ** 40, pieces: 3, held: 2 }
  const offer = { id: ID, at: 5, source: false, name: 'a', from: 'ada', ...size, full: false }
  t.same(readOffer(offer), offer)
  t.same(readOffer({ ...offer, full: true, source: 1, more: 1 }), { ...offer, full: true })

  for (const wrong of [
    undefined,
    null,
    7,
    { ...offer, id: 'x' },
    { ...offer, at: -1 },
    { ...offer, name: 1 },
    { ...offer, from: 1 },
    { ...offer, name: 'a'.repeat(101) },
    { ...offer, files: FILES_MAX + 1 },
    { ...offer, bytes: -1 },
    { ...offer, pieces: 524_289 },
    { ...offer, held: 0.5 },
    { ...offer, held: 4 },
  ]) {
    t.equal(readOffer(wrong), undefined)
  }

  const series = ID.slice(32)
  t.equal(groupOfOffer(offerKey(series, 'A/\nB')), 'A/\nB')
  for (const key of [`lyre/files/${series}/`, `lyre/files/${series.slice(1)}/A`, 'door']) {
    t.equal(groupOfOffer(key), undefined)
  }

  t.ok(isNewer({ ...offer, at: 6 }, offer), 'files.md 2.6')
  t.ok(isNewer({ ...offer, id: 'f'.repeat(64) }, offer))
  t.notOk(isNewer(offer, offer))
})

t.test(
  'a message is encoded as its grammar says, and others are refused (files.md 3.1)',
  async (t) => {
    const id = HASHES.subarray(0, 32)
    const content = Uint8Array.of(7)
    const messages: [FilesMessage, Uint8Array[]][] = [
      [{ type: 'ask', id: ID }, [Uint8Array.of(1, ...id)]],
      [{ type: 'pieces', id: ID, bits: content }, [Uint8Array.of(2, ...id), content]],
      [{ type: 'request', id: ID, piece: 258 }, [Uint8Array.of(3, ...id, 0, 0, 1, 2)]],
      [
        { type: 'part', id: ID, piece: 2 ** 32 - 1, offset: 65_536, size: 3, content },
        [Uint8Array.of(4, ...id, 255, 255, 255, 255, 0, 1, 0, 0, 0, 0, 0, 3), content],
      ],
      [{ type: 'refusal', id: ID, piece: 1 }, [Uint8Array.of(5, ...id, 0, 0, 0, 1)]],
      [{ type: 'cancel', id: ID, piece: 1 }, [Uint8Array.of(6, ...id, 0, 0, 0, 1)]],
      [{ type: 'taken', id: ID, piece: 1 }, [Uint8Array.of(7, ...id, 0, 0, 0, 1)]],
      [{ type: 'problem', id: ID, problem: 'no-rights' }, [Uint8Array.of(8, ...id, 4)]],
    ]

    t.match(decodeFilesMessage([Uint8Array.of(8, ...id, 99)]), { problem: 'other' })

    const refused = { name: 'WireError', rule: 'files.md 3.1' }
    for (const [message, frames] of messages) {
      t.same(encodeFilesMessage(message), frames)
      t.same(decodeFilesMessage(frames), message)
      const [head = content, ...rest] = frames
      t.throws(() => decodeFilesMessage([head.subarray(1), ...rest]), refused)
      t.throws(() => decodeFilesMessage([Uint8Array.of(...head, 0), ...rest]), refused)
      t.throws(() => decodeFilesMessage([...frames, content]), refused)
    }

    t.throws(() => decodeFilesMessage([]), refused)
    const [head = content] = messages[3]?.[1] ?? []
    for (const bytes of [0, 65_537]) {
      t.throws(() => decodeFilesMessage([head, new Uint8Array(bytes)]), refused)
    }
  },
)

t.test('a manifest with more than was offered is refused (files.md 2.7)', async (t) => {
  const manifest = { files: [{ name: 'a', bytes: 2 }], hashes: new Uint8Array(32) }
  t.doesNotThrow(() => checkSizes(manifest, { files: 1, bytes: 2 }))
  t.throws(() => checkSizes(manifest, { files: 1, bytes: 1 }), { rule: 'files.md 2.7' })
  t.throws(() => checkSizes(manifest, { files: 0, bytes: 2 }), { rule: 'files.md 2.7' })
})

t.test('only a reader of restored offers sees one (files.md 7.1)', async (t) => {
  const sizes = { id: 'a'.repeat(64), files: 1, bytes: 0, pieces: 0, held: 0 }
  const live = { ...sizes, at: 1, source: false, full: false, name: 'films', from: 'laptop' }
  const restored = { ...live, isRestored: true }
  const written = writeOffer(restored, new PieceSet(0))
  t.same([readOffer(written), readRestoredOffer(written)], [undefined, restored])
  t.equal(readRestoredOffer(live), undefined)

  const release = { mark: '0'.repeat(16), data: [], probationMs: 0, stage: 'staged' }
  t.equal(readRestoredOffer(writeOffer({ ...restored, release }, new PieceSet(0))), undefined)
})
