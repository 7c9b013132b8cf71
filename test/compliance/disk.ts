/** What every disk does, real or simulated. */

import type { Test } from 'tap'
import { closeAfter } from '../../src/base/disk-helpers.ts'
import type { Host } from '../../src/host/host.ts'
import { IS_WINDOWS, NEEDS_LINKS } from '../support/platform.ts'

const POSIX = { skip: IS_WINDOWS && 'Windows has no modes, and other codes' }
const LINUX = { skip: process.platform !== 'linux' && 'other systems refuse such names' }

const codeOf = (call) =>
  call.then(
    () => 'none',
    (error) => error.code,
  )

export async function diskCompliance(t: Test, host: Host): Promise<void> {
  const { disk } = host
  const root = t.testdir({}).replaceAll('\\', '/')
  let count = 0
  /** A test with a folder of its own. */
  const test = (name, act, options = {}) =>
    t.test(name, options, async (t) => {
      const folder = `${root}/${++count}`
      await disk.mkdir(folder, { recursive: true })
      await act(t, (name = '') => (name === '' ? folder : `${folder}/${name}`))
    })
  contents(test, host)
  openFiles(test, host)
  folders(test, host)
  links(test, host)
  attributes(test, host)
}

function contents(test, { disk, storage, clock }) {
  test('a file is written, replaced, appended to and read, as text or bytes', async (t, at) => {
    await disk.writeFile(at('a'), 'a longer text')
    await disk.writeFile(at('a'), 'one ☂', { flush: true })
    await disk.appendFile(at('a'), Uint8Array.of(33))
    t.equal(await disk.readFile(at('a'), 'utf8'), 'one ☂!')
    await disk.appendFile(at('b'), 'bc', 'utf8')
    await disk.truncate(at('b'), 1)
    t.strictSame(await disk.readFile(at('b')), Uint8Array.of(98))
    t.equal(await codeOf(disk.writeFile(at('b'), '', { flag: 'wx' })), 'EEXIST')
    await Promise.all([disk.sync(at('a')), disk.sync(at())])
  })

  test('storage is a view of the disk', async (t, at) => {
    storage.folder(at('state')).write('a.json', 'one')
    t.equal(await disk.readFile(at('state/a.json'), 'utf8'), 'one')
    await disk.writeFile(at('state/b.json'), 'two')
    t.equal(storage.folder(at('state')).read('b.json'), 'two')
  })

  test('an error has the code, the path, and the line that awaits it', async (t, at) => {
    const error = await (async function myProgram() {
      await disk.readFile(at('absent'))
    })().catch((error) => error)
    t.match(error, { code: 'ENOENT', syscall: 'open', message: /^ENOENT: no such file.*absent'$/ })
    t.match(error.stack, /myProgram/)
    t.equal(await codeOf(disk.sync(at('absent'))), 'ENOENT')
  })

  test('a wrong argument is a UsageError that changes nothing', async (t, at) => {
    await disk.writeFile(at('a'), 'kept')
    const calls = [
      disk.writeFile(at('a'), { no: 'bytes' }),
      disk.writeFile(at('a'), 'ff', 'hex'),
      disk.readFile(undefined),
      disk.stat(at('a\0')),
      disk.open(at('a'), 'rw'),
      disk.chmod(at('a'), '644'),
      disk.utimes(at('a'), 0, Number.NaN),
      disk.readdir(at(), { withFileTypes: true }),
      closeAfter(disk.open(at('a'), 'r+'), (file) => file.writeFile('ff', 'hex')),
      closeAfter(disk.open(at('a'), 'r+'), (file) => file.write('ff', 0, 'hex')),
    ]
    for (const code of await Promise.all(calls.map(codeOf))) t.equal(code, 'ERR_LYRE_USAGE')
    t.equal(await disk.readFile(at('a'), 'utf8'), 'kept')
  })

  test('a watcher hears of new and changed files', async (t, at) => {
    let heard = () => {}
    let wanted = ''
    const end = disk.watch(at(), (name) => name === wanted && heard())
    for (const name of ['a', 'b']) {
      wanted = name
      let isHeard = false
      heard = () => {
        isHeard = true
      }
      // macOS begins to watch a moment later.
      while (!isHeard) {
        await disk.appendFile(at(name), 'x')
        await new Promise((resolve) => clock.defer(resolve))
      }
    }
    end()
    t.throws(() => disk.watch(at('absent'), () => {}), { code: 'ENOENT' })
  })
}

function openFiles(test, { disk }) {
  test('an open file is read and written at its position, or at any other', async (t, at) => {
    const file = await disk.open(at('a'), 'w+')
    await file.write('abc')
    await file.write('X', 1)
    t.match(await file.write(Uint8Array.of(0, 100, 101, 0), 1, 2), { bytesWritten: 2 })
    await file.write(Uint8Array.of(122), 0, 1, 7)
    const { bytesRead, buffer } = await file.read(new Uint8Array(10), 1, 9, 2)
    t.same([bytesRead, [...buffer]], [6, [0, 99, 100, 101, 0, 0, 122, 0, 0, 0]])
    t.equal(await file.readFile('utf8'), '\0\0z')
    await file.truncate(2)
    await file.truncate(3)
    await file.datasync()
    await file.close()
    t.equal(await disk.readFile(at('a'), 'utf8'), 'aX\0')
  })

  test('a log that is open for appending can be cut, and goes on at its new end', async (t, at) => {
    await disk.writeFile(at('log'), 'one\ntw')
    const file = await disk.open(at('log'), 'a+')
    t.equal(await file.readFile('utf8'), 'one\ntw')
    await file.truncate(4)
    await file.appendFile('two\n')
    await file.close()
    t.equal(await disk.readFile(at('log'), 'utf8'), 'one\ntwo\n')
  })

  test('calls of an open file keep their order, and close() waits for them', async (t, at) => {
    const file = await disk.open(at('a'), 'c')
    const calls = [...'abcdefgh'].map((letter) => file.write(letter))
    await Promise.all([file.sync(), file.close(), file.close(), ...calls])
    t.equal(await codeOf(file.write('late')), 'EBADF')
    await disk.writeFile(at('a'), 'A', { flag: 'c' })
    t.equal(await disk.readFile(at('a'), 'utf8'), 'Abcdefgh')
  })

  test(
    'an open file outlives its name, and does only what it was opened for',
    async (t, at) => {
      await disk.writeFile(at('a'), 'old')
      const file = await disk.open(at('a'))
      await disk.unlink(at('a'))
      t.equal(await file.readFile('utf8'), 'old')
      t.same([await codeOf(file.write('x')), await codeOf(file.truncate())], ['EBADF', 'EINVAL'])
      await file.close()
    },
    POSIX,
  )
}

function folders(test, { disk }) {
  test('folders are created, listed, moved and removed', async (t, at) => {
    await Promise.all([1, 2].map(() => disk.mkdir(at('a/b/empty'), { recursive: true })))
    await disk.writeFile(at('a/b/c'), '')
    await disk.rename(at('a/b'), at('d'))
    t.same(
      [await disk.readdir(at()), await disk.readdir(at('d'))],
      [
        ['a', 'd'],
        ['c', 'empty'],
      ],
    )
    t.ok((await disk.stat(at('d/empty'))).isDirectory())

    await disk.rmdir(at('a'))
    t.equal(await codeOf(disk.rm(at('d'))), 'EISDIR')
    await disk.rm(at('d'), { recursive: true })
    t.equal(await codeOf(disk.rm(at('d'))), 'ENOENT')
    await disk.rm(at('d'), { force: true })
    t.same(await disk.readdir(at()), [])
  })

  test(
    'calls that cannot be done have the codes of the system',
    async (t, at) => {
      await disk.mkdir(at('full/inner'), { recursive: true })
      await disk.mkdir(at('empty'))
      await disk.writeFile(at('file'), '')

      for (const [code, call, ...names] of [
        ['EEXIST', 'mkdir', 'file'],
        ['EEXIST', 'mkdir', 'file/'],
        ['ENOENT', 'mkdir', 'no/parent'],
        ['EINVAL', 'rmdir', 'empty/.'],
        ['ENOTDIR', 'stat', 'file/inner'],
        ['ENOTDIR', 'readdir', 'file'],
        ['ENOTDIR', 'rmdir', 'file'],
        ['ENOTEMPTY', 'rmdir', 'full'],
        ['EISDIR', 'readFile', 'full'],
        ['EINVAL', 'readlink', 'file'],
        ['ENOENT', 'rename', 'absent', 'file'],
        ['EISDIR', 'rename', 'file', 'empty'],
        ['ENOTDIR', 'rename', 'empty', 'file'],
        ['ENOTEMPTY', 'rename', 'empty', 'full'],
        ['EINVAL', 'rename', 'full', 'full/inner/self'],
        ['EEXIST', 'link', 'file', 'empty'],
        ['ENAMETOOLONG', 'stat', 'x'.repeat(256)],
        ['none', 'rename', 'full', 'empty'],
      ]) {
        t.equal(await codeOf(disk[call](...names.map(at))), code, `${call} ${names}`)
      }
    },
    POSIX,
  )

  test(
    'names may have 255 bytes, colons, and bytes that are not UTF-8',
    async (t, at) => {
      const names = ['12:00', 'caf\udce9 ☂ 💾\udcff', `x${'é'.repeat(127)}`]
      for (const name of names) await disk.writeFile(at(name), name.slice(0, 1))
      t.same(await disk.readdir(at()), names)
      t.equal(await disk.readFile(await disk.realpath(at(names[1])), 'utf8'), 'c')
      t.equal(await codeOf(disk.writeFile(at('é'.repeat(128)), '')), 'ENAMETOOLONG')
      // Node.js cannot remove such a name together with the folder of the test.
      await disk.rm(at(), { recursive: true })
    },
    LINUX,
  )
}

function links(test, { disk }) {
  test(
    'a link switches from one folder to another in one step',
    async (t, at) => {
      for (const version of ['1', '2']) {
        await disk.mkdir(at(`releases/${version}`), { recursive: true })
        await disk.writeFile(at(`releases/${version}/app`), version)
        await disk.symlink(`releases/${version}`, at('next'))
        await disk.rename(at('next'), at('current'))
        t.equal(await disk.readFile(at('current/app'), 'utf8'), version)
      }
      t.equal(await disk.readlink(at('current')), 'releases/2')
      t.equal(await disk.realpath(at('current/../1')), await disk.realpath(at('releases/1')))
      await disk.rm(at('current/'), { recursive: true })
      t.same(
        [await disk.readdir(at()), await disk.readdir(at('releases/2'))],
        [['releases'], ['app']],
      )
    },
    POSIX,
  )

  test(
    'a link is followed, unless the call says otherwise',
    async (t, at) => {
      await disk.writeFile(at('target'), 'text')
      await disk.symlink('target', at('link'))
      await disk.symlink('circle', at('circle'))
      t.ok((await disk.lstat(at('link'))).isSymbolicLink())
      t.equal((await disk.stat(at('link'))).size, 4)
      t.equal(await codeOf(disk.writeFile(at('link'), '', { followLink: false })), 'ELOOP')
      t.equal(await codeOf(disk.stat(at('circle'))), 'ELOOP')
    },
    { skip: POSIX.skip || NEEDS_LINKS.skip },
  )
}

function attributes(test, { disk }) {
  test('two names of a file have one content', async (t, at) => {
    await disk.writeFile(at('a'), 'one')
    await disk.link(at('a'), at('b'))
    await disk.appendFile(at('b'), ' two')
    t.match(await disk.stat(at('a')), { size: 7, nlink: 2 })
  })

  test('few and many paths are synced in one call', async (t, at) => {
    await disk.writeFile(at('a'), '')
    for (const count of [1, 100])
      await t.resolves(disk.syncAll([at(), ...Array(count).fill(at('a'))]))
    t.equal(await codeOf(disk.syncAll([at('none')])), 'ENOENT')
  })

  test('the date of a file can be set', async (t, at) => {
    await disk.writeFile(at('a'), '')
    t.ok((await disk.stat(at('a'))).mtimeMs > 1_700_000_000_000)
    await disk.utimes(at('a'), new Date(0), 1_000_000_000.5)
    t.equal((await disk.stat(at('a'))).mtimeMs, 1_000_000_000_500)
  })

  test(
    'files and folders have modes',
    async (t, at) => {
      const modeOf = async (name) => (await disk.stat(at(name))).mode
      await disk.writeFile(at('a'), '', { mode: 0o600 })
      await disk.mkdir(at('b'), { mode: 0o700 })
      t.same([await modeOf('a'), await modeOf('b')], [0o100600, 0o40700])
      await disk.mkdir(at('c'), 0o700)
      t.equal(await modeOf('c'), 0o40700)
      await disk.chmod(at('a'), 0o775)
      t.equal(await modeOf('a'), 0o100775)
    },
    POSIX,
  )
}
