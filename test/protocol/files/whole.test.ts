/** Whole manifests, their links, and their plain versions. */

import t from 'tap'
import {
  decodeManifest,
  encodeManifest,
  isNewer,
  newestOf,
  plainManifestIn,
  readOffer,
  writeOffer,
} from '../../../protocol/files/files.ts'
import { PieceSet } from '../../../protocol/files/piece-set.ts'
import { leavingLinks } from '../../../protocol/files/symlink-safety.ts'

const u32 = (value) => [0, 0, 0, value]
const u64 = (value) => [...u32(0), ...u32(value)]
const text = (ascii) => [...u32(ascii.length), ...Buffer.from(ascii)]
const hash = (byte) => new Array(32).fill(byte)

/** Worked by hand from the grammar. */
const PLAIN = [1, ...u32(1), ...text('a/b'), ...u64(5), ...hash(1)]
const WHOLE = Uint8Array.from([
  ...[2, ...u32(52), ...PLAIN],
  ...[...u32(1), ...text('a/c:d'), ...u64(6), ...hash(2)],
  ...[0xc1, 0xed, ...u64(7), 0, 0],
  ...[...u32(1), ...text('a'), 0xe1, 0xc0, ...u64(8)],
  ...[...u32(1), ...text('a/l'), ...text('b'), 0x40, 0, ...u64(9)],
  ...[...u32(1), ...text('a/x'), ...text('why')],
])
const MANIFEST = {
  files: [
    { name: 'a/b', bytes: 5, mode: 0o755, modifiedAt: 7 },
    { name: 'a/c:d', bytes: 6 },
  ],
  hashes: Uint8Array.from([...hash(1), ...hash(2)]),
  folders: [{ name: 'a', mode: 0o700, modifiedAt: -8 }],
  links: [{ name: 'a/l', target: 'b', modifiedAt: 9 }],
  leftOut: [{ name: 'a/x', reason: 'why' }],
}

const recode = (more) => decodeManifest(encodeManifest({ ...MANIFEST, ...more }))
const named = (...names) => names.map((name) => ({ name }))

t.test('a whole manifest is encoded as its grammar says, around its plain one', async (t) => {
  t.same(encodeManifest(MANIFEST, 1), WHOLE)
  t.strictSame(decodeManifest(WHOLE), MANIFEST)
  const plain = Uint8Array.from(PLAIN)
  t.same([plainManifestIn(WHOLE), plainManifestIn(plain)], [plain, plain])
})

t.test('a whole manifest that is cut or too long is refused (files.md 2.2)', async (t) => {
  const refused = { name: 'WireError', rule: 'files.md 2.2' }
  for (let length = 0; length < WHOLE.length; length++) {
    t.throws(() => decodeManifest(WHOLE.subarray(0, length)), refused, `${length} bytes`)
  }
  t.throws(() => decodeManifest(Uint8Array.of(...WHOLE, 0)), refused)
})

t.test('setuid, setgid and impossible dates neither leave nor arrive', async (t) => {
  const folders = [{ name: 'a', mode: 0o7755, modifiedAt: 1e18 }]
  t.strictSame(recode({ folders }).folders, [{ name: 'a', mode: 0o755 }])
  t.equal(decodeManifest(WHOLE.with(WHOLE.indexOf(0xc1), 0xcf)).files[0]?.mode, 0o755)
})

t.test('only names that are unsafe everywhere are refused (files.md 2.3)', async (t) => {
  const refused = { rule: 'files.md 2.3' }
  for (const name of ['', '/b', 'a/', 'a//b', '.', '..', 'a/..', 'a/./b', 'a/\0']) {
    t.throws(() => recode({ folders: named('a', name) }), refused, JSON.stringify(name))
  }
  for (const target of ['', 'b\0']) {
    t.throws(() => recode({ links: [{ name: 'a/l', target }] }), refused)
  }
  const folders = named('a', 'A', '...', 'a/nul', 'a/x\\y', 'a/.\n', `a/${'x'.repeat(255)}`)
  t.same(recode({ folders }).folders, folders)
})

t.test('each entry has a name of its own in a listed folder (files.md 2.4)', async (t) => {
  for (const wrong of [
    { folders: [] },
    { folders: named('a', 'a') },
    { folders: named('a', 'a/b') },
    { folders: named('a/d', 'a') },
    { links: [{ name: 'a/b', target: 'x' }] },
    { links: [{ name: 'a/b/l', target: 'x' }] },
    { links: [...MANIFEST.links, { name: 'a/l/m', target: 'x' }] },
  ]) {
    t.throws(() => recode(wrong), { rule: 'files.md 2.4' }, JSON.stringify(wrong))
  }
})

t.test('a link stays inside its shared folder at each step (files.md 2.8)', async (t) => {
  const inside = {
    'a/file': 'd/./file',
    'a/dangling': 'none//x',
    'a/self': '.',
    'a/d/up': '..',
    'a/deep': 'd/e',
    'a/back': 'deep/../../file',
  }
  const outside = {
    top: 'a',
    'a/absolute': '/etc',
    'a/sibling': '../b',
    'a/returning': '../a/file',
    'a/chain': 'd/up/..',
    'a/through': 'absolute/passwd',
    'a/unknown': 'SELF/../x',
    'a/circle': 'circle',
    'a/long': 'x/'.repeat(300),
  }

  const links = Object.entries({ ...inside, ...outside }).map(([name, target]) => ({
    name,
    target,
  }))
  const leaving = leavingLinks({ folders: named('a', 'a/d', 'a/d/e', 'b'), links })
  t.same(
    leaving.map(({ name }) => name),
    Object.keys(outside),
  )
})

const common = { at: 5, source: false, name: 'a', from: 'ada', full: false }
const plain = { id: '9'.repeat(64), files: 1, bytes: 5, pieces: 1 }
const whole = { id: '1'.repeat(64), files: 3, bytes: 11, pieces: 3, held: 1 }
const offer = { ...common, ...whole, plain }
const relayed = { ...common, ...plain, held: 1 }

t.test('the outer fields of a live value describe the plain version', async (t) => {
  const held = PieceSet.from(Uint8Array.of(0b0100_0000), 3)
  const value = { ...common, ...plain, held: 0, whole }
  t.same(writeOffer(offer, held), value)
  t.same(readOffer(value), offer)
  t.same(writeOffer(relayed, held), relayed)
  for (const wrong of [7, { ...whole, id: 'x' }, { ...whole, pieces: 0, held: 0 }]) {
    t.equal(readOffer({ ...value, whole: wrong }), undefined, 'files.md 2.5')
  }
})

t.test('a plain version never replaces its whole (files.md 2.9)', async (t) => {
  const later = { ...relayed, at: 9 }
  t.same([isNewer(later, offer), isNewer(offer, later)], [false, true])
  const other = { ...offer, id: '2'.repeat(64), at: 7, plain: { ...plain, id: '3'.repeat(64) } }
  t.same(newestOf([offer, later, other]), { ...offer, at: 9 })
  t.same(newestOf([offer, other, relayed]), other)
  t.equal(newestOf([]), undefined)
  t.ok(isNewer(offer, { ...other, at: 5 }), 'the outer id decides (files.md 2.6)')
})

t.test('a manifest with any wrong byte is read or refused, and nothing else', async (t) => {
  const errors = new Set()
  for (const at of WHOLE.keys()) {
    for (const byte of [0, 0x2e, 0x2f, 0xff]) {
      try {
        leavingLinks(decodeManifest(WHOLE.with(at, byte)))
      } catch (error) {
        errors.add(error.name)
      }
    }
  }
  t.same([...errors], ['WireError'])
})
