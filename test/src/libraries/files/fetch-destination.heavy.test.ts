/** What a fetch does to its folder, as a user who is not root. The pieces come from memory. */

import { readFileSync } from 'node:fs'
import t from 'tap'
import { foldersOf } from '../../../../protocol/files/file-names.ts'
import { PIECE_BYTES } from '../../../../protocol/files/files.ts'
import { FileEntry, LinkEntry } from '../../../../sim/world/disk/inodes.ts'
import { bulkWritersOf } from '../../../../src/base/bulk-writer.ts'
import { IncompleteFetchError } from '../../../../src/libraries/files/errors.ts'
import { Destination } from '../../../../src/libraries/files/fetch-destination.ts'
import { failure } from '../../../support/files.ts'
import { MemoryDisk } from './memory-disk.ts'

/** `LYRE_RUNS` tries a power cut at each call. */
const CUT_STEP = process.env.LYRE_RUNS ? 1 : 7
const DATE = 1_600_000_000_123

/**
 * A tree has a line for each name: `644 TEXT` is a file, `755` a folder, and `-> TARGET` a link.
 * Folders of 755 go without saying.
 */
function withFolders(tree) {
  return {
    ...Object.fromEntries(foldersOf(Object.keys(tree)).map((name) => [name, '755'])),
    ...tree,
  }
}

async function fetch(disk, tree, { manifest: more = {}, ...options } = {}) {
  const manifest = { files: [], folders: [], links: [], leftOut: [], ...more }
  const pieces = []
  for (const [name, line] of Object.entries(withFolders(tree)).sort()) {
    const [first, text] = line.split(' ')
    const mode = Number.parseInt(first, 8)
    const attributes = more.isPlain ? {} : { mode, modifiedAt: DATE }
    if (first === '->') manifest.links.push({ name, target: text, modifiedAt: DATE })
    else if (text === undefined) manifest.folders.push({ name, ...attributes })
    else {
      manifest.files.push({ name, bytes: text.length, ...attributes })
      for (let at = 0; at < text.length; at += PIECE_BYTES) {
        pieces.push(Buffer.from(text.slice(at, at + PIECE_BYTES)))
      }
    }
  }
  manifest.hashes = Buffer.concat(pieces.map(disk.hash))

  const destination = new Destination(disk, {
    ...{ folder: '/in', series: 'a'.repeat(32), id: '1'.repeat(64), manifest },
    ...{ signal: new AbortController().signal, retryWhileFull: (act) => act(), onCheck: () => {} },
    schedule: () => () => {},
    checkOrder: () => {},
    ...options,
  })

  try {
    await destination.check()
    const needless = await destination.begin()
    const sent = [...pieces.keys()].filter((piece) => !needless.has(piece))
    await Promise.all(sent.map((piece) => destination.write(piece, pieces[piece])))
    await destination.end()
    return sent.length
  } finally {
    await destination.close()
  }
}

/** All entries below a folder, except the record. */
function* entriesIn(folder, above = '') {
  for (const [name, entry] of folder.entries) {
    if (name.endsWith('.files')) continue
    yield [above + name, entry]
    if (entry.entries) yield* entriesIn(entry, `${above}${name}/`)
  }
}

function treeIn(disk, folder = '/in') {
  const lineOf = (entry) => {
    if (entry instanceof LinkEntry) return `-> ${entry.target}`
    const mode = entry.mode.toString(8).padStart(3, '0')
    return entry instanceof FileEntry ? `${mode} ${Buffer.from(entry.content)}` : mode
  }
  const entries = [...entriesIn(disk.calls.folder(folder))]
  return Object.fromEntries(entries.map(([name, entry]) => [name, lineOf(entry)]))
}

function expectTree(t, disk, tree, folder = '/in') {
  t.strictSame(treeIn(disk, folder), withFolders(tree))
}

/** The names and reasons with which a fetch fails. */
async function failuresOf(fetching) {
  const error = await fetching.catch((error) => error)
  if (!(error instanceof IncompleteFetchError)) throw new Error(`it ended with ${error}`)
  return Object.fromEntries(error.entries.map(({ name, reason }) => [name, reason]))
}

const ONE = {
  'app/run': '755 one',
  'app/key': '600 one',
  'app/none': '644 ',
  'app/empty': '775',
  'app/fixed': '555',
  'app/fixed/a': '444 one',
  'app/fixed/old': '444 one',
  'app/bin': '-> run',
  'app/was-file': '644 one',
  'app/was-folder/a': '644 one',
  'app/was-folder/in/a': '644 one',
  'app/was-link': '-> fixed',
  'app/gone/a': '644 one',
}
const TWO = {
  'app/run': '700 one',
  'app/key': '600 two',
  'app/none': '644 ',
  'app/fixed': '500',
  'app/fixed/a': '444 two',
  'app/bin': '-> key',
  'app/was-file/a': '644 two',
  'app/was-folder': '-> fixed',
  'app/was-link/a': '644 other',
}

t.test('a folder arrives with modes, dates, empty folders and links', async (t) => {
  const disk = new MemoryDisk()
  await fetch(disk, ONE)
  expectTree(t, disk, ONE)
  const dates = [...entriesIn(disk.calls.folder('/in'))].map(([, { mtimeMs }]) => mtimeMs)
  t.same([...new Set(dates)], [DATE])
  t.equal(await fetch(disk, ONE), 0, 'a second fetch needs no piece')
})

t.test('a version replaces entries of any kind, also in read-only folders', async (t) => {
  const disk = new MemoryDisk()
  for (const tree of [ONE, TWO, ONE]) {
    await fetch(disk, tree, { delete: true })
    expectTree(t, disk, tree)
  }
})

t.test('files and folders that not even their owner can read are updated', async (t) => {
  const disk = new MemoryDisk()
  for (const text of ['one', 'one', 'two']) {
    const tree = { 'app/a': `000 ${text}`, 'app/shut': '000', 'app/shut/in/b': `200 ${text}` }
    await fetch(disk, tree)
    expectTree(t, disk, tree)
  }
})

t.test('after a power cut, no file is torn and no entry looks foreign', async (t) => {
  const three = { ...ONE, 'app/key': '640 three', 'app/fixed/a': '400 three' }
  const lines = new Set([ONE, TWO].flatMap(Object.values).map((line) => line.split(' ')[1]))
  for (let cutAt = 1, isCut = true; isCut; cutAt += CUT_STEP) {
    const disk = new MemoryDisk({}, cutAt)
    await fetch(disk, ONE)

    let count = 0
    isCut = await new Promise((resolve) => {
      // The calls of a dead process never settle.
      disk.onCall = () => (++count < cutAt ? undefined : new Promise(() => resolve(true)))
      fetch(disk, TWO, { delete: true }).then(() => resolve(false))
    })

    await new Promise(setImmediate)
    disk.volume.cutPower()
    disk.onCall = () => {}
    if (!isCut) expectTree(t, disk, TWO)

    const named = Object.entries(treeIn(disk)).filter(([name]) => !/\.part$|^\.lyre/.test(name))
    const torn = named.filter(([name, line]) => {
      const text = line.split(' ')[1]
      return !lines.has(text) || (text === '' && name !== 'app/none')
    })

    await fetch(disk, three, { delete: true })
    const [found, wanted] = [treeIn(disk), withFolders(three)].map((one) =>
      Object.entries(one).sort(),
    )
    if (torn.length > 0 || `${found}` !== `${wanted}`)
      t.same([cutAt, torn, found], [cutAt, [], wanted])
  }
})

t.test('only its owner can read a private file, also while it is a draft', async (t) => {
  const disk = new MemoryDisk()
  const modes = new Set()
  disk.onCall = () => {
    for (const { mode, size } of disk.files.values()) if (size > 0) modes.add(mode)
  }
  await fetch(disk, { key: `600 ${'x'.repeat(PIECE_BYTES + 1)}` })
  t.same([...modes], [0o600])
})

t.test('a mode that the user has changed stays, and blocks no update', async (t) => {
  const disk = new MemoryDisk()
  await fetch(disk, { 'app/a': '644 one', 'app/b': '644 one', 'app/c': '644 one' })
  disk.calls.chmod('/in/app/a', 0o600)
  disk.calls.chmod('/in/app/b', 0o755)
  disk.calls.chmod('/in/app', 0o555)
  for (const text of ['two', 'three']) {
    await fetch(disk, { 'app/a': `664 ${text}`, 'app/b': '640 one', 'app/c': '640 one' })
    const tree = { app: '555', 'app/a': `600 ${text}`, 'app/b': '755 one', 'app/c': '640 one' }
    expectTree(t, disk, tree)
  }
})

t.test('files without a record get the offered mode, unless they have a special one', async (t) => {
  const disk = new MemoryDisk({ '/in/a': 'one', '/in/b': 'old', '/in/c': 'old' })
  disk.calls.chmod('/in/c', 0o600)
  await fetch(disk, { a: '755 one', b: '755 one', c: '644 one' }, { overwrite: true })
  expectTree(t, disk, { a: '755 one', b: '755 one', c: '600 one' })
})

t.test('delete spares what the user added or changed, and what was left out', async (t) => {
  const disk = new MemoryDisk()
  const spared = { 'app/logs/a': '644 one', 'app/b': '644 one' }
  await fetch(disk, { ...spared, 'app/c': '644 one', 'app/d/e': '644 one', 'app/f': '644 one' })
  await fetch(disk, { 'app/b': '644 one' })
  t.ok(disk.files.has('/in/app/f'), 'nothing goes without it')
  disk.put('/in/app/c', 'own')
  disk.put('/in/app/d/own', 'own')
  const manifest = { leftOut: [{ name: 'app/logs', reason: '' }] }
  await fetch(disk, { 'app/b': '644 one' }, { delete: true, manifest })
  expectTree(t, disk, { ...spared, 'app/c': '644 own', 'app/d/own': '644 own' })
})

t.test('a plain manifest changes no mode', async (t) => {
  const disk = new MemoryDisk()
  await fetch(disk, { 'app/run': '755 one' })
  await fetch(disk, { 'app/run': '000 two', 'app/new': '000 two' }, { manifest: { isPlain: true } })
  expectTree(t, disk, { 'app/run': '755 two', 'app/new': '644 two' })
})

t.test('the record forgets former entries that the user has taken away', async (t) => {
  const disk = new MemoryDisk()
  await fetch(disk, { kept: '644 one', taken: '644 one' })
  disk.calls.rename('/in/taken', '/taken')
  await fetch(disk, { new: '644 two' })
  const text = await disk.disk.readFile('/in/.lyre-aaaaaaaa.files', 'utf8')
  t.same(text.match(/kept|taken|new/g), ['kept', 'new'])
})

t.test('nothing is written or deleted through a link of the user', async (t) => {
  const disk = new MemoryDisk()
  await fetch(disk, { 'app/in/a': '644 one' })
  disk.calls.rename('/in/app/in', '/out')
  disk.calls.symlink('/out', '/in/app/in')
  const failed = await failuresOf(fetch(disk, { 'app/in/a': '644 two' }, { overwrite: true }))
  t.same(Object.keys(failed), ['app/in'])
  disk.calls.symlink('/out/a', '/in/app/b.aaaaaaaa.part')
  await fetch(disk, { 'app/b': '644 two' }, { delete: true })
  expectTree(t, disk, { a: '644 one' }, '/out')
  expectTree(t, disk, { 'app/in': '-> /out', 'app/b': '644 two' })
})

t.test('a folder with a file of the user does not become a file', async (t) => {
  const disk = new MemoryDisk()
  await fetch(disk, { 'app/x/a': '644 one' })
  disk.put('/in/app/x/own', 'own')
  const failed = await failuresOf(fetch(disk, { 'app/x': '644 two' }, { overwrite: true }))
  t.same(failed, { 'app/x': 'something else is in the way' })
})

t.test('entries that cannot be written are named, the rest arrives, and none goes', async (t) => {
  const disk = new MemoryDisk()
  await fetch(disk, { 'app/old': '644 one' })
  disk.calls.mkdir('/in/app/own', 0o555)
  const fine = {
    [`app/${'ä'.repeat(127)}x`]: '644 two',
    'app/a': '644 1',
    'app/a.aaaaaaaa.part': '644 2',
  }
  const long = `app/${'x'.repeat(256)}`
  const odd = { [`${long}/a`]: '644 two', 'app/up': '-> ..', 'app/own/a': '644 two' }
  const tree = { ...fine, ...odd, '.lyre-aaaaaaaa.files': '644 two' }
  for (let count = 0; count < 2; count++) {
    t.same(await failuresOf(fetch(disk, tree, { delete: true })), {
      '.lyre-aaaaaaaa.files': 'Lyre needs this name for its own files',
      [long]: 'its name is too long for this disk: ENAMETOOLONG',
      [`${long}/a`]: 'its folder could not be written',
      'app/up': 'the link leads out of the shared folder',
      'app/own/a': 'this user may not write it: EACCES',
    })
  }
  expectTree(t, disk, { ...fine, 'app/old': '644 one', 'app/own': '555' })
})

t.test('a file that the user adds during the fetch stays, also among many', async (t) => {
  const disk = new MemoryDisk()
  const tree = Object.fromEntries([...'abcdefghijkl'].map((name) => [name, '644 one']))
  disk.onCall = (name, path) =>
    name === 'chmod' && /l.a+.part/.test(path) && disk.put('/in/l', 'own')
  t.same(await failuresOf(fetch(disk, tree)), { l: 'something else is in the way' })
  t.has(treeIn(disk), { ...tree, l: '644 own' })
})

t.test('a file whose sync fails does not get its name', async (t) => {
  const disk = new MemoryDisk()
  disk.onCall = (name, path, opening) => {
    if (name === 'open' && path.endsWith('.part') && opening.flags === 'r') throw failure('EIO')
  }
  t.same(await failuresOf(fetch(disk, { a: '644 one' })), { a: 'the disk reports an error: EIO' })
  expectTree(t, disk, {})
})

t.test('a large file is synced while it arrives, and gets no name if that fails', async (t) => {
  const disk = new MemoryDisk()
  const { syncAll } = disk
  const hasFailed = new Promise((resolve) => {
    disk.syncAll = async () => {
      disk.syncAll = syncAll
      resolve()
      throw failure('EIO')
    }
  })
  disk.write = async (path, offset) => {
    if (offset === 32 * PIECE_BYTES) await hasFailed
    // The content does not matter, and would take long.
    await disk.disk.writeFile(path, '')
  }
  const tree = { a: `644 ${'x'.repeat(32 * PIECE_BYTES + 1)}` }
  t.same(await failuresOf(fetch(disk, tree)), { a: 'the disk reports an error: EIO' })
  t.equal(await disk.stat('/in/a'), undefined)
})

t.test('a bulk writer takes the usual files of many, and the disk takes the rest', async (t) => {
  const disk = new MemoryDisk()
  const log = []
  const synced = new Set()
  const { syncAll } = disk
  disk.syncAll = async (paths) => {
    await syncAll(paths)
    for (const path of paths) synced.add(path)
  }

  const writer = {
    async create(path, { content, mode, seconds }) {
      if (path.includes('refused')) return false
      if (path.includes('taken')) disk.put('/in/taken', 'own')
      await disk.disk.writeFile(path, content, { flag: 'wx', mode })
      await disk.disk.utimes(path, seconds, seconds)
      log.push('create')
      return true
    },
    async rename(from, to) {
      if (await disk.stat(to)) return false
      await disk.rename(from, to)
      log.push(synced.has(from) ? 'rename' : 'rename before the sync')
      return true
    },
    close: async () => void log.push('close'),
  }
  bulkWritersOf.set(disk.disk, async () => writer)

  await fetch(disk, { old: '644 one' })
  t.same(log, [], 'few files need none')

  const tree = { old: '644 two', refused: '644 a', taken: '644 a', closed: '200 a', none: '644 ' }
  for (let name = 0; name < 500; name++) tree[name] = `640 ${name}`
  t.same(await failuresOf(fetch(disk, tree)), { taken: 'something else is in the way' })
  const drafts = { 'taken.aaaaaaaa.part': '644 a' }
  expectTree(t, disk, { ...tree, ...drafts, taken: '644 own' })
  t.equal((await disk.stat('/in/0')).modifiedAt, DATE)
  const countOf = (entry) => log.filter((one) => one === entry).length
  t.same(['create', 'rename', 'close'].map(countOf), [502, 502, 1])
})

t.test('a disk like FAT gets the content, and names links and names of another case', async (t) => {
  const disk = new MemoryDisk()
  for (const name of ['open', 'lstat', 'mkdir', 'unlink']) {
    const call = disk.calls[name].bind(disk.calls)
    disk.calls[name] = (path, ...rest) => call(path.toLowerCase(), ...rest)
  }
  disk.onCall = (name) => {
    if (['chmod', 'utimes', 'symlink'].includes(name)) throw failure('EPERM')
  }
  const tree = {
    'app/a': '755 one',
    'app/link': '-> a',
    'app/ä': '644 one',
    'app/a\u0308': '644 two',
  }
  t.same(await failuresOf(fetch(disk, tree)), {
    'app/link': 'this disk has no links, or this user may make none: EPERM',
    'app/ä': 'this disk cannot tell it from app/a\u0308',
  })
  await fetch(disk, { 'app/a': '755 two' })
  t.match(treeIn(disk)['app/a'], / two$/)
})

t.test('a disk that ignores case knows our files under each spelling', async (t) => {
  const disk = new MemoryDisk()
  for (const name of ['open', 'lstat', 'mkdir', 'unlink', 'chmod', 'utimes', 'rename']) {
    const call = disk.calls[name].bind(disk.calls)
    const lower = (one) => (`${one}`.startsWith('/') ? one.toLowerCase() : one)
    disk.calls[name] = (...args) => call(...args.map(lower))
  }
  await fetch(disk, { 'app/Lib/a': '644 one' })
  await fetch(disk, { 'app/lib/a': '644 two' }, { delete: true })
  t.equal(treeIn(disk)['app/lib/a'], '644 two')
  const twins = { 'app/lib/A': '644 three', 'app/lib/a': '644 four' }
  for (const _ of [1, 2]) {
    t.same(await failuresOf(fetch(disk, twins)), {
      'app/lib/a': 'this disk cannot tell it from app/lib/A',
    })
  }
})

t.test('Windows refuses names that it would take for something else', async (t) => {
  const disk = new MemoryDisk()
  disk.disk.path = { ...disk.disk.path, sep: '\\' }
  const odd = { 'app/a:b': '644 1', 'app/..\\x': '644 1', 'app/nul.txt': '644 1', 'app/l': '-> C:' }
  const failed = await failuresOf(fetch(disk, { ...odd, 'app/a': '444 1' }))
  t.same(Object.keys(failed).sort(), Object.keys(odd).sort())
  t.same(disk.paths, ['/in/app/a'])
})

t.test('a fresh folder takes content and modes from another one, which stays', async (t) => {
  const disk = new MemoryDisk()
  const large = 'x'.repeat(PIECE_BYTES)
  const same = { 'app/same': '644 one', 'app/own': '644 one' }
  await fetch(disk, { ...same, 'app/mode': '644 one', 'app/large': `644 ${large}1` })
  disk.calls.chmod('/in/app/own', 0o600)
  disk.calls.chmod('/in/app', 0o750)
  const before = treeIn(disk)
  const tree = { ...same, 'app/mode': '755 one', 'app/large': `644 ${large}2` }
  const options = { folder: '/next', like: '/in' }
  t.equal(await fetch(disk, tree, options), 1)
  expectTree(t, disk, { ...tree, app: '750', 'app/own': '600 one' }, '/next')
  t.equal(disk.files.get('/next/app/same'), disk.files.get('/in/app/same'))
  await fetch(disk, { ...tree, 'app/same': '400 one' }, options)
  t.strictSame(treeIn(disk), before)
  disk.put('/in/app/mode', 'own')
  await t.rejects(fetch(disk, tree, { ...options, folder: '/last' }), /in has other .* app\/mode/)
})

t.test(
  'a record of version 1 opens, also with damaged lines, and a later one is refused',
  async (t) => {
    const sample = readFileSync('test/fixtures/samples/fetch-record.ndjson', 'utf8')
    const path = '/in/.lyre-aaaaaaaa.files'
    const damaged = '{"name":"../out","kind":"folder"}\n{"na'
    const disk = new MemoryDisk({
      [path]: sample + damaged,
      '/in/app/a': 'one',
      '/in/app/b': 'one',
    })
    disk.calls.symlink('a', '/in/app/link')
    disk.calls.mkdir('/out', 0o755)
    await fetch(disk, { 'app/a': '755 two' }, { delete: true })
    expectTree(t, disk, { 'app/a': '755 two' })
    t.ok(disk.calls.folder('/out'))
    disk.put(path, '{"version":2}\n')
    await t.rejects(fetch(disk, {}), /a later version of Lyre/)
  },
)

t.test('a fetch reads no more records after ten times as many offers', async (t) => {
  const disk = new MemoryDisk()
  const readCounts: number[] = []
  for (let number = 0; number <= 50; number++) {
    readCounts[number] = 0
    disk.onCall = (_name, path) => /\.files$/.test(String(path)) && readCounts[number]++
    const name = `${number}.jpg`
    const series = String(number).padStart(8, '0').repeat(4)
    await fetch(disk, { [name]: '644 photo' }, { name, series, inherits: true, at: number })
  }
  t.equal(readCounts[50], readCounts[5])

  let latest: unknown
  const checkOrder = (record) => (latest = record.latest)
  await fetch(disk, { '7.jpg': '644 other' }, { name: '7.jpg', inherits: true, checkOrder })
  t.has(latest, { at: 7 }, 'an offer still finds the record of its name')
})
