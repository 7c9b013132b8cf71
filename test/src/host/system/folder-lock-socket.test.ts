/** The lock of a folder holds where its file cannot: between containers, and on a full disk. */

import { once } from 'node:events'
import fs from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import threads from 'node:worker_threads'
import t from 'tap'
import { systemStorage } from '../../../../src/host/system/disk.ts'
import { startProgram } from '../../../support/child.ts'
import { failure, replaceFiles } from '../../../support/files.ts'
import { eventually } from '../../../support/heard.ts'
import { freePort } from '../../../support/nodes.ts'
import { NEEDS_PROC } from '../../../support/platform.ts'

const LIBRARY = fileURLToPath(new URL('../../../../dist/src/index.js', import.meta.url))

t.test(
  'a process that the lock file does not reveal has its folder until it dies',
  NEEDS_PROC,
  async (t) => {
    const state = join(t.testdir(), 'x'.repeat(200))
    const options = JSON.stringify({ state, interface: '127.0.0.1', beaconPort: await freePort() })
    const program = `require(${JSON.stringify(LIBRARY)}).createLyre(${options}).start().then(() => console.error('started'))`
    const holder = startProgram(t, process.execPath, ['-e', program])
    await eventually('the start', () => holder.errors.includes('started'))
    // A holder that runs would restore its lock file with its next write.
    holder.kill('SIGSTOP')
    // In another container, this number is that of another process.
    fs.writeFileSync(join(state, 'lyre.lock'), '1 7@elsewhere')
    const folder = systemStorage.folder(state)
    t.throws(() => folder.claim(), { message: /in use by another process/, cause: undefined })
    t.equal(fs.readFileSync(join(state, 'lyre.lock'), 'utf8'), '1 7@elsewhere')
    holder.kill('SIGKILL')
    await holder.exited
    folder.claim()()
    t.same(fs.readdirSync(state), ['lyre-identity.json', 'lyre-starts.json'])
  },
)

t.test(
  'a full disk is locked too, and gets the lock file when it has room',
  NEEDS_PROC,
  async (t) => {
    const path = t.testdir()
    const { writeSync } = fs
    let isFull = true
    replaceFiles(t, {
      writeSync(file, ...rest) {
        if (isFull && file > 2) throw failure('ENOSPC')
        return writeSync(file, ...rest)
      },
    })
    const folder = systemStorage.folder(path)
    const release = folder.claim()
    t.throws(() => systemStorage.folder(path).claim(), /in use by another process/)
    isFull = false
    folder.write('a.json', '1')
    t.ok(fs.existsSync(join(path, 'lyre.lock')))
    release()
    t.same(fs.readdirSync(path), ['a.json'])
  },
)

t.test(
  'a lock whose socket was removed gets a new one, unless it is taken',
  NEEDS_PROC,
  async (t) => {
    const path = t.testdir()
    const one = systemStorage.folder(path)
    const other = systemStorage.folder(path)
    const empty = () => {
      for (const name of fs.readdirSync(path)) fs.rmSync(join(path, name))
    }
    const hideHolder = () => fs.writeFileSync(join(path, 'lyre.lock'), '1 7@elsewhere')
    t.teardown(one.claim())
    empty()
    one.renew()
    hideHolder()
    t.throws(() => other.claim(), /in use by another process/)
    empty()
    t.teardown(other.claim())
    hideHolder()
    t.throws(() => one.renew(), /in use by another process/)
  },
)

t.test(
  'a lock file that cannot be read is reported, and the socket locks',
  NEEDS_PROC,
  async (t) => {
    const path = t.testdir({ 'lyre.lock': '1 7@elsewhere' })
    const { openSync } = fs
    replaceFiles(t, {
      openSync(file, ...rest) {
        if (String(file).endsWith('lyre.lock') && fs.existsSync(file)) throw failure('EACCES')
        return openSync(file, ...rest)
      },
    })
    const folder = systemStorage.folder(path)
    t.teardown(folder.claim())
    t.throws(() => systemStorage.folder(path).claim(), /in use by another process/)
    t.match(folder.renew(), /may not read .*lyre\.lock/)
  },
)

t.test('all users can read the lock file, whatever the umask', NEEDS_PROC, async (t) => {
  const path = t.testdir()
  const umask = process.umask(0o077)
  t.teardown(() => void process.umask(umask))
  t.teardown(systemStorage.folder(path).claim())
  t.equal(fs.statSync(join(path, 'lyre.lock')).mode & 0o777, 0o644)
})

t.test('a socket that cannot be checked is reported while it exists', NEEDS_PROC, async (t) => {
  const name = '.lyre-000000000000.sock'
  const path = t.testdir({ [name]: '' })
  t.intercept(threads, 'Worker', { value: undefined })
  const folder = systemStorage.folder(path)
  t.teardown(folder.claim())
  t.match(folder.renew(), /cannot check .*0\.sock.*thread/)
  fs.rmSync(join(path, name))
  t.equal(folder.renew(), undefined)
})

t.test('a check that answers late ends the doubt', NEEDS_PROC, async (t) => {
  const path = t.testdir({ '.lyre-000000000000.sock': '' })
  t.intercept(Atomics, 'wait', { value: () => 'timed-out' })
  const folder = systemStorage.folder(path)
  const started = once(process, 'worker')
  t.teardown(folder.claim())
  const [worker] = await started
  worker.ref()
  await once(worker, 'exit')
  t.equal(folder.renew(), undefined)
})
