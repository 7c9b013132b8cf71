/** Replacing a file loses nothing: not its text, its links, its owner or its mode. */

import fs from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { replaceFile as replaceIn } from '../../../../src/host/disk/replace-file.ts'
import { systemFiles } from '../../../../src/host/system/disk.ts'
import { failure, replaceFiles } from '../../../support/files.ts'
import { limitFiles } from '../../../support/full-disk.ts'
import { NEEDS_ROOT } from '../../../support/platform.ts'

const POSIX = { skip: process.platform === 'win32' && 'Windows has no modes' }
const replaceFile = (path, text, isSecret) => replaceIn(systemFiles, path, text, { isSecret })
const read = (...parts) => fs.readFileSync(join(...parts), 'utf8')
const modeOf = (path) => fs.statSync(path).mode & 0o777
const refuse = (code) => () => {
  throw failure(code)
}

t.test('all names of a file get the new text, and links stay links', POSIX, async (t) => {
  const path = t.testdir({ etc: { key: 'old' }, home: { lyre: {} } })
  fs.symlinkSync('../../etc/key', join(path, 'home/lyre/key'))
  fs.symlinkSync('home/lyre', join(path, 'short'))
  replaceFile(join(path, 'short/key'), 'one', true)
  t.equal(read(path, 'etc/key'), 'one')
  t.ok(fs.lstatSync(join(path, 'short/key')).isSymbolicLink())
  fs.linkSync(join(path, 'etc/key'), join(path, 'hard'))
  replaceFile(join(path, 'hard'), '2', true)
  t.equal(read(path, 'etc/key'), '2')
})

t.test('the mode stays, but a secret is never readable for everybody', POSIX, async (t) => {
  const file = join(t.testdir({}), 'x'.repeat(255))
  replaceFile(file, 'new', true)
  t.equal(modeOf(file), 0o600)
  for (const [before, isSecret, after] of [
    [0o640, true, 0o640],
    [0o400, true, 0o400],
    [0o644, true, 0o640],
    [0o664, false, 0o664],
  ]) {
    fs.chmodSync(file, before)
    replaceFile(file, 'text', isSecret)
    t.equal(modeOf(file), after)
  }
})

t.test('everybody can read a new public file, whatever the umask is', POSIX, async (t) => {
  const file = join(t.testdir({}), 'list')
  const umask = process.umask(0o077)
  t.teardown(() => process.umask(umask))
  replaceIn(systemFiles, file, 'text', { isPublic: true })
  t.equal(modeOf(file), 0o644)
})

t.test('the owner stays', NEEDS_ROOT, async (t) => {
  const file = join(t.testdir({ key: 'old' }), 'key')
  fs.chownSync(file, 4_711, 4_712)
  replaceFile(file, 'new', true)
  t.match(fs.statSync(file), { uid: 4_711, gid: 4_712 })
})

t.test('a mounted file is rewritten in place, and no draft stays', async (t) => {
  const path = t.testdir({ key: 'the old text' })
  replaceFiles(t, { renameSync: refuse('EBUSY') })
  for (const text of ['short', 'longer than ever before']) {
    replaceFile(join(path, 'key'), text, true)
    t.same([read(path, 'key'), fs.readdirSync(path)], [text, ['key']])
  }
})

t.test('a short write is an error that leaves the old text', async (t) => {
  const path = t.testdir({ key: 'old', linked: 'old' })
  fs.linkSync(join(path, 'linked'), join(path, 'second'))
  limitFiles(t, 5)
  for (const name of ['key', 'linked']) {
    t.throws(() => replaceFile(join(path, name), 'the new text', true), { code: 'ENOSPC' })
    t.equal(read(path, name), 'old')
  }
  t.same(fs.readdirSync(path), ['key', 'linked', 'second'])
})

t.test('a new folder, the text and the new name are synced, in this order', POSIX, async (t) => {
  const path = t.testdir({})
  const { renameSync } = fs
  const steps = []
  replaceFiles(t, {
    fsyncSync: (file) => steps.push(fs.fstatSync(file).ino),
    renameSync(from, to) {
      steps.push('rename')
      renameSync(from, to)
    },
  })
  replaceFile(join(path, 'lyre/key'), 'new', true)
  const [parent, file, folder] = ['', 'lyre/key', 'lyre'].map(
    (name) => fs.statSync(join(path, name)).ino,
  )
  t.same(steps, [parent, file, 'rename', folder])
})

t.test(
  'the draft that a power failure left is removed, and that of another writer is not',
  async (t) => {
    const left = '.lyre-000000000000.draft'
    const busy = '.lyre-111111111111.draft'
    const path = t.testdir({ [left]: 'secret', [busy]: '' })
    fs.utimesSync(join(path, left), 1, 1)
    replaceFile(join(path, 'key'), 'new', true)
    t.same(fs.readdirSync(path), [busy, 'key'])
  },
)

t.test('a folder or a device is not replaced', async (t) => {
  t.throws(() => replaceFile(t.testdir({}), 'new', true), /it is not a file/)
})
