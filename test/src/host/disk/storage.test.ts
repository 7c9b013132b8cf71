/** Files can fail, stay behind after a crash, and belong to another process. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs, {
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join } from 'node:path'
import t from 'tap'
import { createStorage } from '../../../../src/host/disk/storage.ts'
import { systemFiles, systemStorage } from '../../../../src/host/system/disk.ts'
import { failure, replaceFiles } from '../../../support/files.ts'
import { NEEDS_LINKS, NEEDS_PROC } from '../../../support/platform.ts'

/** A process that waits, as a node would. */
async function stranger(): Promise<{ readonly pid: number; readonly kill: () => Promise<void> }> {
  const child = spawn(process.execPath, ['-e', 'process.stdin.resume()'], {
    env: {},
    stdio: ['pipe', 'ignore', 'ignore'],
  })
  await once(child, 'spawn')
  const kill = async () => {
    child.kill('SIGKILL')
    await once(child, 'exit')
  }
  return { pid: child.pid as number, kill }
}

t.test('a write leaves no other file behind', async (t) => {
  const path = t.testdir({})
  systemStorage.folder(path).write('a.json', 'text')
  t.same(readdirSync(path), ['a.json'])
  t.equal(readFileSync(join(path, 'a.json'), 'utf8'), 'text')
})

t.test('a write in the background never overtakes a later one', async (t) => {
  const path = t.testdir({})
  const folder = systemStorage.folder(path)
  await folder.writeSoon('a.json', 'first')
  t.equal(folder.read('a.json'), 'first')
  const earlier = folder.writeSoon('a.json', 'earlier')
  folder.write('a.json', 'later')
  await earlier
  t.same([folder.read('a.json'), readdirSync(path)], ['later', ['a.json']])
})

t.test('a folder stays where it was when the program changes its directory', async (t) => {
  const root = t.testdir({ here: {}, there: {} })
  let directory = join(root, 'here')
  const path = { ...systemFiles.path, resolve: () => directory }
  const folder = createStorage({ ...systemFiles, path }).folder('state')
  directory = join(root, 'there')
  folder.write('a.json', 'text')
  t.same(
    [folder.path, readdirSync(join(root, 'here/state'))],
    [join(root, 'here/state'), ['a.json']],
  )
})

t.test(
  'a locked folder that was moved away is not created again, nor taken from another',
  NEEDS_PROC,
  async (t) => {
    const root = t.testdir({})
    const path = join(root, 'state')
    const lock = join(root, 'state/lyre.lock')
    const folder = systemStorage.folder(path)
    const release = folder.claim()
    fs.renameSync(path, join(root, 'old'))
    t.throws(() => folder.write('a.json', ''), /was moved or removed/)
    const { pid, kill } = await stranger()
    t.teardown(kill)
    mkdirSync(path)
    writeFileSync(lock, `${pid} ${startOf(pid)}`)
    t.throws(() => folder.write('a.json', ''), /in use by process/)
    release()
    t.same(readdirSync(path), ['lyre.lock'])
  },
)

t.test('an unusable folder is a UsageError with the reason', async (t) => {
  const path = join(t.testdir({ file: 'text' }), 'file')
  const folder = systemStorage.folder(path)
  const wrong = (what: string) => ({
    name: 'UsageError',
    message: new RegExp(`cannot ${what} .*file`),
  })
  t.throws(
    () => systemStorage.folder(dirname(dirname(path))).read(basename(dirname(path))),
    /cannot read .*EISDIR/,
  )
  t.throws(() => folder.write('a.json', ''), wrong('write'))
  t.throws(() => folder.claim(), wrong('write'))
})

t.test('missing folders are created', async (t) => {
  const path = join(t.testdir({}), 'of', 'today')
  systemStorage.folder(path).claim()()
  systemStorage.folder(path).write('a.json', 'text')
  t.same(readdirSync(path), ['a.json'])
})

t.test('a folder behind a link that leads nowhere is not created', NEEDS_LINKS, async (t) => {
  // Such as a disk that is not mounted.
  const link = join(t.testdir({}), 'disk')
  symlinkSync('nowhere', link)
  t.throws(() => systemStorage.folder(join(link, 'state')).claim(), { message: /ENOENT/ })
})

t.test('a folder that cannot be created is a UsageError', NEEDS_PROC, async (t) => {
  // Node.js itself would search for a parent folder for ever.
  for (const never of ['/proc/lyre', '/proc/lyre/of/today']) {
    const folder = systemStorage.folder(never)
    const wrong = { name: 'UsageError', message: /^cannot write \/proc\/lyre.*ENOENT/ }
    t.throws(() => folder.claim(), wrong)
    t.throws(() => folder.write('a.json', ''), wrong)
  }
})

t.test('a file that is too large is read as empty', async (t) => {
  const path = t.testdir({ large: 'x'.repeat(1_048_577) })
  t.equal(systemStorage.folder(path).read('large'), '')
})

t.test('a folder is free although nobody has reaped its process', NEEDS_PROC, async (t) => {
  const { pid, kill } = await stranger()
  const path = t.testdir({ 'lyre.lock': `${pid} ${startOf(pid)}` })
  const killed = kill()
  // This process reaps its children only between two turns.
  while (!/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8')));
  t.doesNotThrow(() => systemStorage.folder(path).claim()())
  await killed
})

t.test('a folder is free again after its process has died', async (t) => {
  const path = t.testdir({})
  const { pid, kill } = await stranger()
  writeFileSync(join(path, 'lyre.lock'), `${pid} ${startOf(pid)}`)
  const folder = systemStorage.folder(path)
  t.throws(() => folder.claim(), { message: new RegExp(`in use by process ${pid}`) })
  await kill()
  folder.claim()()
  t.same(readdirSync(path), [])
})

t.test('another process with the pid of a dead one does not hold the folder', async (t) => {
  const path = t.testdir({})
  for (const lock of [`${process.pid} 7@another-start`, '', 'x', '0 ', '-1 ']) {
    mkdirSync(path, { recursive: true })
    writeFileSync(join(path, 'lyre.lock'), lock)
    systemStorage.folder(path).claim()()
  }
  t.end()
})

t.test('a lock and its draft from before a power cut do not hold the same pid', async (t) => {
  const path = t.testdir({ 'lyre.lock': `${process.pid} 7@another-start` })
  fs.linkSync(join(path, 'lyre.lock'), join(path, `lyre.lock.${process.pid}`))
  t.doesNotThrow(() => systemStorage.folder(path).claim()())
})

t.test('a file is absent only if no link on its path leads nowhere', NEEDS_LINKS, async (t) => {
  const path = t.testdir({
    file: '',
    gone: t.fixture('symlink', 'nowhere'),
    here: t.fixture('symlink', '.'),
  })
  const read = (folder, name) => systemStorage.folder(join(path, folder)).read(name)
  t.same([read('here/a', 'b'), read('file/a', 'b')], [undefined, undefined])
  t.throws(() => read('', 'gone'), /the link .*gone leads nowhere/)
  t.throws(() => read('gone/lyre', 'network.key'), /the link .*gone leads nowhere/)
})

t.test('without /proc, a lock from before the last boot does not hold the folder', async (t) => {
  const { readFileSync: read } = fs
  replaceFiles(t, {
    readFileSync(path, options) {
      if (String(path).startsWith('/proc/')) throw failure('ENOENT')
      return read(path, options)
    },
  })

  const path = t.testdir({})
  const lock = join(path, 'lyre.lock')
  const folder = systemStorage.folder(path)
  const busy = /in use by process \d+.*remove .*lyre\.lock if the folder is a copy/

  const release = folder.claim()
  t.throws(() => folder.claim(), busy)
  const [pid, , boot, program] = read(lock, 'utf8').split(' ')
  release()

  for (const offsetMs of [-60_000, 60_000]) {
    writeFileSync(lock, `${pid}  ${Number(boot) + offsetMs} ${program}`)
    folder.claim()()
  }

  writeFileSync(lock, `${pid} `)
  t.throws(() => folder.claim(), busy, 'a lock with only a number')
  utimesSync(lock, 1, 1)
  folder.claim()()
})

t.test('a folder is locked on file systems without links, such as on Android', async (t) => {
  for (const code of ['EACCES', 'EPERM', 'EOPNOTSUPP', 'EPROTO']) {
    replaceFiles(t, {
      linkSync() {
        throw failure(code)
      },
    })
    const path = t.testdir({})
    const folder = systemStorage.folder(path)
    const release = folder.claim()
    t.throws(
      () => folder.claim(),
      { message: new RegExp(`in use by process ${process.pid}`) },
      code,
    )
    release()
    t.same(readdirSync(path), [])
  }
})

/** The start time of a process, as the lock file has it. */
function startOf(pid: number): string {
  try {
    const ticks = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').pop()?.split(' ')[19]
    return `${ticks}@${readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()}`
  } catch {
    return ''
  }
}

t.test(
  '.. behind a link leads where the system says',
  { skip: process.platform === 'win32' },
  async (t) => {
    const app = t.testdir({
      releases: { 1: {}, shared: {} },
      shared: {},
      current: t.fixture('symlink', 'releases/1'),
      key: t.fixture('symlink', 'current/../shared/key'),
    })
    systemStorage.folder(app).write('key', 'new')
    t.equal(systemStorage.folder(`${app}/releases/shared`).read('key'), 'new')
    t.equal(systemStorage.folder(`${app}/current/../shared`).read('key'), 'new')
  },
)
