/** What an update does to the disk of a machine: it costs no data, and the way back is whole. */

import { readFileSync } from 'node:fs'
import t from 'tap'
import { bytesToId } from '../../../../protocol/files/files.ts'
import { failure } from '../../../support/files.ts'
import { createMachine, hash } from '../../../support/installer.ts'
import { wholeList } from '../../../support/list-patterns.ts'

/** A machine that has the version `one`. */
async function withFirst(files = {}, data = undefined, options = {}) {
  const machine = await createMachine(options)
  await machine.open()
  const first = await machine.publish({ main: 'one', ...files })
  await machine.install(first, data)
  return Object.assign(machine, { first })
}

/** Lets the disk refuse to move entries whose paths match. */
function refuseRenames({ calls }, pattern, code) {
  const { rename } = calls
  calls.rename = (from, to) =>
    pattern.test(from) ? Promise.reject(failure(code)) : rename(from, to)
  return () => Object.assign(calls, { rename })
}

t.test('what a failed version rewrites reaches neither the previous one nor peers', async (t) => {
  const machine = await withFirst({ settings: 'old' })
  machine.options.trial = ({ isReturn }) => isReturn || Boolean(machine.write('app/settings'))
  const step = await machine.update({ main: 'two', settings: 'old' })
  t.same([step.state, machine.read('app/settings')], ['failed', 'old'])
  t.same(machine.asideOf(step), { 'app/settings': 'app/settings' })
  machine.write('app/main')
  const served = await machine.run(machine.versions.serve(machine.state.current))
  t.ok(served.held.isComplete)
  t.equal(new TextDecoder().decode(await machine.run(served.read(0))), 'one')
})

const CODE = 'node_modules/lib/code'
const PACKAGES = { [CODE]: 'code', 'node_modules/lib/news': 'old' }
const inodesOf = ({ run, calls }, ...paths) =>
  run(Promise.all(paths.map(async (path) => (await calls.lstat(path)).ino)))

t.test('versions share unchanged originals, and packages if asked to', async (t) => {
  for (const sharePackages of [true, false]) {
    const machine = await withFirst({ ...PACKAGES, settings: 'same' }, undefined, { sharePackages })
    const { versions } = machine
    const inodes = () => {
      const original = `${versions.pristineCopies.folderOf(machine.state.current)}/app/${CODE}`
      return inodesOf(machine, original, `/opt/app/${CODE}`, '/opt/app/settings')
    }
    const before = await inodes()
    // Each publication has new dates.
    await machine.simulation.run(5_000)
    await machine.update({
      ...PACKAGES,
      settings: 'same',
      main: 'two',
      'node_modules/lib/news': 'new',
    })
    const after = await inodes()
    t.same(
      after.map((inode, index) => inode === before[index]),
      [true, sharePackages, false],
    )
    t.not(after[0], after[1], 'no program runs from an original')
    t.equal(machine.read('app/node_modules/lib/news'), 'new')
  }
})

t.test('a package file is not shared if others may write it', async (t) => {
  const machine = await withFirst(PACKAGES, undefined, { sharePackages: true })
  await machine.run(machine.calls.chmod(`/opt/app/${CODE}`, 0o666))
  const before = await inodesOf(machine, `/opt/app/${CODE}`)
  await machine.update({ ...PACKAGES, main: 'two' })
  t.notSame(await inodesOf(machine, `/opt/app/${CODE}`), before)
})

t.test('a rollback runs no shared file that was changed during the trial', async (t) => {
  const machine = await withFirst(PACKAGES, undefined, { sharePackages: true })
  const seen = []
  machine.options.trial = async ({ isReturn }) => {
    const path = `/opt/app/${CODE}`
    const seconds = (await machine.calls.lstat(path)).mtimeMs / 1_000
    if (isReturn) return seen.push(machine.read(path))
    await machine.calls.writeFile(path, 'edit')
    await machine.calls.utimes(path, seconds, seconds)
    return false
  }
  const step = await machine.update({ ...PACKAGES, main: 'two' })
  t.same(seen, ['code'])
  t.same(machine.asideOf(step), { [`app/${CODE}`]: 'edit' })
})

t.test('a change of a shared file stays through later versions, without a backup', async (t) => {
  const machine = await withFirst(PACKAGES, undefined, { sharePackages: true })
  await machine.update({ ...PACKAGES, main: 'two' })
  await machine.run(machine.calls.writeFile(`/opt/app/${CODE}`, 'patched'))
  for (const main of ['broken', 'three', 'four', 'five']) {
    t.same((await machine.update({ ...PACKAGES, main })).putAside, [], main)
    t.equal(machine.read(`app/${CODE}`), 'patched')
  }
})

t.test('a damaged original is not served', async (t) => {
  const machine = await withFirst()
  const { current } = machine.state
  machine.disk.writeFile(`${machine.versions.pristineCopies.folderOf(current)}/app/main`, 'eno')
  const served = await machine.run(machine.versions.serve(current))
  t.equal(await machine.run(served.read(0)), undefined)
})

t.test('changes and modes stay while versions leave their files alone', async (t) => {
  const files = { settings: 'shipped', example: 'x', 'logs/.keep': '' }
  const machine = await withFirst(files, undefined, { overwrite: true })
  const { calls, run } = machine
  machine.write('app/settings')
  await run(calls.rm('/opt/app/example'))
  await run(calls.chmod('/opt/app/main', 0o600))
  await run(calls.chmod('/opt/app/logs', 0o770))
  for (const main of ['two', 'broken', 'three', 'four']) {
    t.same((await machine.update({ ...files, main })).putAside, [])
  }
  t.same(
    ['app/settings', 'app/example'].map(machine.read),
    ['app/settings', 'x'],
    'a removed file comes back',
  )
  const modeOf = async (name) => (await run(calls.stat(`/opt/app/${name}`))).mode & 0o777
  t.same([await modeOf('main'), await modeOf('logs')], [0o600, 0o770])
  const step = await machine.update({ ...files, main: 'five', settings: 'new' })
  t.same(machine.asideOf(step), { 'app/settings': 'app/settings' }, 'until one replaces them')
  t.equal(machine.read('app/settings'), 'new')
})

t.test('a takeover puts aside what has the name of a kept tree', async (t) => {
  const machine = await withFirst({}, undefined, { overwrite: true })
  machine.write('app/data/readings')
  await machine.run(machine.calls.unlink('/opt/app'))
  machine.write('app')
  const step = await machine.update({ main: 'two' })
  t.same(
    [machine.asideOf(step), machine.read('app/data/readings')],
    [{ app: 'app' }, 'app/data/readings'],
  )
})

t.test('data exists once, is only seeded, and stays data', async (t) => {
  const machine = await withFirst({ 'data/a': 'seed' }, ['app/data/', 'app/var/db', 'app/logs/'])
  t.same([machine.read('app/data/a'), await machine.list('app/logs')], ['seed', []])
  machine.write('app/data/a')
  await machine.run(machine.calls.writeFile('/opt/app/var/db', 'rows'))
  await machine.update({ main: 'broken' }, [])
  const step = await machine.update({ main: 'two', 'data/a': 'other', 'data/b': 'seed' }, [
    'app/data/',
  ])
  t.same(step.putAside, [])
  t.same(['app/data/a', 'app/data/b', 'app/var/db'].map(machine.read), [
    'app/data/a',
    'seed',
    'rows',
  ])
  t.equal(await machine.resolve('app/var/db'), `${machine.home}/data/app/var/db`)
})

t.test(
  'a damaged state has a copy, and the loss of both does not cost the data paths',
  async (t) => {
    const machine = await withFirst({ db: 'seed' }, ['app/db'])
    const reopenWithout = async (name) => {
      machine.disk.writeFile(`${machine.home}/${name}`, '')
      await machine.open()
      return machine.state
    }
    const stored = JSON.parse(JSON.stringify(machine.state))
    t.same(JSON.parse(JSON.stringify(await reopenWithout('state.json'))), stored)
    t.same((await reopenWithout('state.copy')).current, {
      id: stored.current.id.slice(0, 16),
      at: 0,
    })
    await machine.update({ main: 'two' })
    t.equal(machine.read('app/db'), 'seed')
  },
)

t.test('a file that was saved over its link is the newest data', async (t) => {
  const machine = await withFirst({ settings: 'seed' }, ['app/settings'])
  machine.write('app/saved')
  await machine.run(machine.calls.rename('/opt/app/saved', '/opt/app/settings'))
  const step = await machine.update({ main: 'two', settings: 'seed' }, ['app/settings'])
  t.same(
    [machine.read('app/settings'), machine.asideOf(step)],
    ['app/saved', { 'app/settings': 'seed' }],
  )
})

t.test('a folder can become data after a file in it', async (t) => {
  const machine = await withFirst({ 'var/db': 'rows' }, ['app/var/db'])
  machine.write('app/var/log')
  t.same((await machine.update({ main: 'two' }, ['app/var/'])).putAside, [])
  t.same(['app/var/db', 'app/var/log'].map(machine.read), ['rows', 'app/var/log'])
})

t.test('a folder with nothing but links to the data is not put aside', async (t) => {
  const machine = await withFirst({}, [])
  await machine.update({ main: 'two', 'var/db/x': 'rows' }, ['app/var/db/x'])
  const { putAside } = await machine.update({ main: 'three' }, ['app/var/'])
  t.same([putAside, machine.read('app/var/db/x')], [[], 'rows'])
})

t.test('local files from before the first release stay, and later ones do not', async (t) => {
  const machine = await withFirst()
  machine.write('app/db', 'app/db-wal')
  const file = await machine.run(machine.calls.open('/opt/app/db-wal', 'a'))
  await machine.update({ main: 'two' }, [])
  await machine.run(file.write(' goes on'))
  t.same([machine.state.data, machine.state.carried], [undefined, ['app/db']])
  t.equal(machine.read(`${await machine.resolve('app/db')}-wal`), 'app/db-wal goes on')
  machine.write('app/other', 'app/other-wal')
  const { putAside } = await machine.update({ main: 'three' }, [])
  t.same(await machine.list('app'), ['db', 'db-wal', 'main'])
  t.match(putAside, wholeList([{ name: 'app/other' }]))
  t.equal(machine.read(`${putAside[0].path}-wal`), 'app/other-wal')
})

t.test('a database that is opened for each request moves without an outdated log', async (t) => {
  const machine = await withFirst()
  const { simulation, calls, run } = machine
  const log = `${await machine.resolve('app')}/db-wal`
  machine.write('app/db', 'app/db-wal')
  const installing = machine.begin(await machine.publish({ main: 'two' }), ['app/db'])
  for (let request = 0; request < 30; request++) {
    await simulation.run(100)
    await run(calls.rm(log, { force: true }))
    machine.disk.writeFile(log, `${request}`)
  }
  await run(installing)
  t.same(await run(calls.readdir(`${machine.home}/data/app`)), ['db', 'main'])
})

t.test('a release of the visible version applies its data paths', async (t) => {
  const machine = await withFirst({}, [])
  machine.write('app/data/a')
  await machine.install(machine.first, ['app/data/'])
  t.equal(machine.read(`${machine.home}/data/app/data/a`), 'app/data/a')
})

t.test('a shipped database keeps its companions, and never meets those of another', async (t) => {
  const machine = await withFirst({ db: 'first' })
  machine.write('app/db-wal')
  for (const main of ['broken', 'two']) await machine.update({ main, db: 'first' })
  t.same(['app/db', 'app/db-wal'].map(machine.read), ['first', 'app/db-wal'])
  const { putAside } = await machine.update({ main: 'three', db: 'second' })
  t.same(await machine.list('app'), ['db', 'main'])
  t.equal(machine.read(`${putAside[0].path}-wal`), 'app/db-wal')
  machine.disk.writeFile(`${machine.home}/data/app/new-journal`, 'old')
  await machine.update({ main: 'four', new: 'seed' }, ['app/new'])
  t.same(await machine.run(machine.calls.readdir(`${machine.home}/data/app`)), ['main', 'new'])
})

t.test('a cache does not keep the folder of a removed package', async (t) => {
  const machine = await withFirst({ 'camera/code': '' })
  machine.write('app/camera/__pycache__/code')
  const { putAside } = await machine.update({ main: 'two' })
  t.same(await machine.list('app'), ['main'])
  t.match(putAside, wholeList([{ name: 'app/camera/__pycache__' }]))
})

t.test('a folder that cannot move stays in reach, and blocks nothing', async (t) => {
  const machine = await withFirst({ 'data/.keep': '' })
  machine.write('app/cache/page', 'app/data/a')
  const first = await machine.resolve('app')
  refuseRenames(machine, new RegExp(`${first}/(cache|data)$`), 'EACCES')
  await machine.update({ main: 'two', 'data/.keep': '' }, ['app/data/'])
  for (const main of ['three', 'four']) await machine.update({ main }, [])
  const names = ['app/cache/page', 'app/data/a']
  t.same([names.map(machine.read), machine.read(`${first}/main`)], [names, undefined])
})

t.test('a version that cannot become visible is not condemned', async (t) => {
  const machine = await withFirst()
  machine.write('app/a/file', 'app/b/file')
  const { state } = machine
  const mend = refuseRenames(machine, /app\/b$/, 'EIO')
  const offer = await machine.publish({ main: 'two' })
  await t.rejects(machine.install(offer), /cannot become visible/)
  t.same(JSON.stringify(machine.state), JSON.stringify(state))
  t.same(['app/main', 'app/a/file'].map(machine.read), ['one', 'app/a/file'])
  mend()
  t.has(await machine.install(offer), { state: 'done' })
})

t.test('a power cut while a switch is taken back fails no version', async (t) => {
  const machine = await withFirst()
  machine.write('app/a/file', 'app/b/file')
  refuseRenames(machine, /app\/b$/, 'EIO')
  const offer = await machine.publish({ main: 'two' })
  void machine.begin(offer)
  await machine.run(() => machine.state.pending?.isUntried === true)

  machine.crash()
  await t.resolves(machine.resume())
  t.same(['app/main', 'app/a/file'].map(machine.read), ['one', 'app/a/file'])
  t.has(await machine.install(offer), { state: 'done' })
})

t.test('a tree stays until its program has ended, and then forwards', async (t) => {
  const machine = await withFirst()
  const first = await machine.resolve('app')
  machine.disk.writeFile('/proc/7/cmdline', 'node\0/opt/app/main\0')
  for (const main of ['two', 'three', 'four']) await machine.update({ main })
  const trees = async () =>
    machine.disk.paths().filter((path) => /\/[\da-f]{16}\/app\/main$/.test(path)).length
  t.same([machine.read(`${first}/main`), await trees()], ['one', 3])
  machine.disk.writeFile(`${first}/readings`, 'late')
  await machine.run(machine.calls.rm('/proc/7', { recursive: true }))
  await machine.update({ main: 'five' })
  t.same([`${first}/main`, 'app/readings'].map(machine.read), ['five', 'late'])
})

t.test('the previous version comes back clean without a peer', async (t) => {
  const machine = await withFirst({ db: 'seed' }, ['app/db'])
  const first = await machine.resolve('app')
  await machine.update({ main: 'two' }, [])
  await machine.run(machine.ada.stop())
  machine.crash()
  await machine.resume()
  machine.disk.writeFile(`${first}/main`, 'spoiled')
  const step = await machine.install(machine.first, ['app/db'])
  t.same(['app/main', 'app/db'].map(machine.read), ['one', 'seed'])
  t.same(machine.asideOf(step), { 'app/main': 'spoiled' })
})

t.test('a version passes only if its check succeeds until its probation is over', async (t) => {
  const machine = await withFirst()
  const checks = []
  machine.options.check = () => {
    checks.push(machine.read('app/main'))
    return checks.length !== 3
  }
  const { error } = await machine.update({ main: 'two' }, [])
  t.match(error.message, /after 6 s of probation: its check returned false/)
  await machine.update({ main: 'three' }, [])
  t.same(checks, ['two', 'two', 'two', 'one', ...Array(5).fill('three')])
})

t.test('a probation begins again after a power cut', async (t) => {
  const machine = await withFirst({}, undefined, { trial: undefined, probationMs: 3_000 })
  const attempts = []
  machine.options.check = ({ attempt }) => attempts.push(attempt)
  machine.begin(await machine.publish({ main: 'two' })).catch(() => {})
  await machine.run(() => attempts.length > 0)
  machine.crash()
  await machine.resume()
  t.same([attempts, machine.steps.at(-1).state], [[1, 2, 2], 'done'])
})

t.test('a shipped entry wins over a carried one, unless its version fails', async (t) => {
  const machine = await withFirst()
  machine.write('app/report', 'app/lib/dep', 'app/lib/mine')
  await machine.update({ main: 'two' }, [])
  const files = { report: 'new', 'lib/dep': 'new' }
  const look = () => ['app/report', 'app/lib/dep', 'app/lib/mine'].map(machine.read)
  await machine.update({ main: 'broken', ...files }, [])
  t.same(look(), ['app/report', 'app/lib/dep', 'app/lib/mine'])
  const step = await machine.update({ main: 'three', ...files }, [])
  t.same(look(), ['new', 'new', 'app/lib/mine'])
  t.same(machine.asideOf(step), { 'app/report': 'app/report', 'app/lib/dep': 'app/lib/dep' })
})

t.test('a carried entry comes back with a version that does not ship its name', async (t) => {
  const machine = await withFirst()
  machine.write('app/settings')
  const plain = await machine.publish({ main: 'two' })
  await machine.install(plain, [])
  await machine.update({ main: 'three', settings: 'shipped' }, [])
  await machine.update({ main: 'broken' }, [])
  t.equal(machine.read('app/settings'), 'shipped')
  const seen = []
  machine.options.trial = () => seen.push(machine.read('app/settings'))
  const { putAside } = await machine.install(plain, [])
  await machine.update({ main: 'four' }, [])
  t.same([seen, putAside], [['app/settings', 'app/settings'], []])
})

t.test('a relative link in the data reaches the visible version', async (t) => {
  const machine = await withFirst({ 'var/a': 'a' }, ['app/uploads/'])
  await machine.run(machine.calls.symlink('../main', '/opt/app/uploads/default'))
  await machine.update({ main: 'two', 'var/a': 'a' }, ['app/var/'])
  t.same(['app/uploads/default', 'app/var/a'].map(machine.read), ['two', 'a'])
})

t.test('data stays if a release ships its seed and does not name it', async (t) => {
  const machine = await withFirst({ db: 'seed' }, ['app/db'])
  await machine.run(machine.calls.writeFile('/opt/app/db', 'rows'))
  const { putAside } = await machine.update({ main: 'two', db: 'seed' }, [])
  t.same([machine.read('app/db'), putAside, machine.state.data], ['rows', [], ['app/db']])
})

t.test('a release can take back a data path at which it ships nothing', async (t) => {
  const machine = await withFirst({ db: 'rows' }, ['app/db'])
  const step = await machine.update({ main: 'two' }, { data: [], notData: ['app/db'] })
  t.same(
    [await machine.list('app'), machine.asideOf(step), machine.state.data],
    [['main'], { 'app/db': 'rows' }, undefined],
  )
})

t.test('data ends when a release that takes it back has passed', async (t) => {
  const machine = await withFirst({ 'lib/code': 'one', 'var/a': 'seed' }, ['app/lib/', 'app/var/'])
  await machine.update(
    { main: 'broken', 'lib/code': 'broken' },
    { data: [], notData: ['app/lib/'] },
  )
  t.same([machine.read('app/lib/code'), machine.state.data], ['one', ['app/lib/', 'app/var/']])
  const offer = await machine.publish({ main: 'two', 'lib/code': 'two', 'var/a': 'new' })
  const { putAside } = await machine.install(offer, { data: ['app/var/'], notData: ['app/lib'] })
  t.same(['app/lib/code', `${putAside[0].path}/code`].map(machine.read), ['two', 'one'])
  await machine.install(offer, { data: [], notData: ['app/var/'] })
  t.same(
    [machine.read('app/var/a'), machine.state.data],
    ['new', undefined],
    'also with the same files',
  )
})

t.test(
  'a save of the stopped program reaches its successor, and two saves both stay',
  async (t) => {
    const machine = await withFirst({}, ['app/orders'])
    const { calls, disk } = machine
    const first = await machine.resolve('app')
    const save = (folder, text) => {
      disk.writeFile(`${folder}/draft`, text)
      return calls.rename(`${folder}/draft`, `${folder}/orders`)
    }
    const seen = []
    machine.options.trial = () => save(first, 'at exit')
    machine.options.check = async () => {
      if (seen.push(machine.read('app/orders')) > 1) return
      await save('/opt/app', 'of two')
      await save(first, 'late')
    }
    const step = await machine.update({ main: 'two' }, [])
    t.same(
      [seen[0], seen.at(-1), machine.asideOf(step)],
      ['at exit', 'of two', { 'app/orders': 'late' }],
    )
  },
)

t.test('a data file that was deleted does not come back', async (t) => {
  const machine = await withFirst({ outbox: 'sent' }, ['app/outbox'])
  await machine.run(machine.calls.unlink('/opt/app/outbox'))
  const step = await machine.update({ main: 'two' }, [])
  t.same([machine.read('app/outbox'), machine.asideOf(step)], [undefined, { 'app/outbox': 'sent' }])
  t.match(step.putAside, wholeList([{ reason: /deleted/ }]))
})

t.test('the wait for room for seeds ends when the version is no longer wanted', async (t) => {
  const machine = await withFirst()
  const { calls, disk } = machine
  calls.syncAll = async (paths) => {
    if (paths.some((path) => path.endsWith('.seed'))) throw failure('ENOSPC')
  }
  const confirm = () => {
    if (machine.steps.at(-1).state === 'full') throw new Error('not wanted')
  }
  const offer = await machine.publish({ main: 'two', 'media/film': 'x' })
  await t.rejects(machine.run(machine.begin(offer, ['app/media/'], confirm)), /not wanted/)
  const drafts = disk.paths().filter((path) => /\.seed|\.draft\//.test(path))
  t.same([machine.state.pending, drafts, machine.read('app/main')], [undefined, [], 'one'])
})

t.test('an interrupted trial stays pending for an updater without one', async (t) => {
  const machine = await withFirst()
  machine.options.trial = () => new Promise(() => {})
  machine.begin(await machine.publish({ main: 'broken' })).catch(() => {})
  await machine.run(() => machine.steps.at(-1).state === 'trying')
  machine.crash()
  machine.options.trial = undefined
  await t.rejects(machine.resume(), /only a trial \(--then\) can finish it/)
  t.has(machine.state.pending, { kind: 'trial', attempts: 1 })
})

t.test('a deploy of the same files restores missing ones, and is checked', async (t) => {
  const machine = await withFirst({ 'lib/code': 'code' }, [])
  const calls = []
  machine.options.trial = () => calls.push('trial')
  machine.options.check = () => calls.push('check') < 3
  await machine.run(machine.calls.rm('/opt/app/lib', { recursive: true }))
  await machine.install(machine.first, [])
  const { current } = machine.state
  await t.rejects(machine.install(machine.first, []), /does not work: its check returned false/)
  t.same([machine.read('app/lib/code'), calls], ['code', ['trial', 'check', 'check']])
  t.has(machine.state, { current, failed: { length: 0 } })
})

t.test('the same files with their first data path start the application again', async (t) => {
  const machine = await withFirst({ code: 'code' }, [])
  let count = 0
  machine.options.trial = () => ++count
  await machine.install(machine.first, ['app/photos/'])
  await machine.install(machine.first, ['app/photos/'])
  t.equal(count, 1)
})

t.test('a repair that has failed is tried again by the next deploy', async (t) => {
  const machine = await withFirst({ code: 'code' }, [])
  let count = 0
  machine.options.trial = () => ++count > 2
  await machine.run(machine.calls.unlink('/opt/app/code'))
  await t.rejects(machine.install(machine.first, []), /does not work/)
  await machine.open()
  await t.rejects(machine.install(machine.first, []), /does not work/)
  await machine.install(machine.first, [])
  await machine.install(machine.first, [])
  t.equal(count, 3, 'until it has passed')
})

t.test('a leftover that cannot move is reported', async (t) => {
  const machine = await withFirst({}, [])
  machine.write('app/cache/page')
  const path = await machine.resolve('app/cache')
  refuseRenames(machine, /cache$/, 'EACCES')
  const { putAside } = await machine.update({ main: 'two' }, [])
  t.match(putAside, wholeList([{ name: 'app/cache', path, reason: /cannot move/ }]))
})

t.test('a folder of 689a6d5 serves its versions, and keeps its data', async (t) => {
  const sample = new URL('../../../fixtures/samples/updates/home.ndjson', import.meta.url)
  const lines = readFileSync(sample, 'utf8').trim().split('\n')
  const entries = lines.map((line) => JSON.parse(line))
  const machine = await createMachine({ home: entries[0].path.slice('/opt/'.length) })
  const { calls, run } = machine

  for (const { path, target, sameAs, text, modifiedAt } of entries) {
    if (target) await run(calls.symlink(target, path))
    else if (sameAs) await run(calls.link(sameAs, path))
    else if (text === undefined) await run(calls.mkdir(path, { recursive: true }))
    else {
      machine.disk.writeFile(path, text)
      await run(calls.utimes(path, 0, (modifiedAt + 0.5) / 1_000))
    }
  }

  await machine.open()
  const { current, previous } = machine.state
  for (const version of [current, previous]) {
    const { manifest, held } = await run(machine.versions.serve(version))
    t.same([bytesToId(hash(manifest)), held.isComplete], [version.id, true])
  }

  machine.write('app/settings')
  const step = await machine.update({ main: 'three', 'lib/same': 'same', settings: 'shipped' }, [])
  t.same([step.putAside, machine.state.carried], [[], ['app/data', 'app/db']])
  t.same(['app/settings', 'app/data/readings'].map(machine.read), ['app/settings', 'data/readings'])
  t.equal(machine.read(`${await machine.resolve('app/db')}-wal`), 'db-wal')
  const original = `${machine.versions.pristineCopies.folderOf(machine.state.current)}/app/lib/same`
  t.equal((await run(calls.stat(original))).nlink, 1)
})

t.test('relative links out of a found folder lead to the same files afterwards', async (t) => {
  const machine = await createMachine()
  const { calls, run } = machine
  machine.write('shared/env', 'shared/orders', 'app/lib/own')
  const links = {
    env: '../shared/env',
    orders: '../../opt/shared/orders',
    'lib/near': '../lib/own',
  }
  for (const [name, target] of Object.entries(links))
    await run(calls.symlink(target, `/opt/app/${name}`))
  await machine.open()
  for (const main of ['broken', 'one', 'two']) {
    await machine.update({ main }, ['app/orders'])
    t.same(['app/env', 'app/orders'].map(machine.read), ['shared/env', 'shared/orders'], main)
  }
  t.equal(await run(calls.readlink('/opt/app/lib/near')), '../lib/own')
})

/**
 * An operator has linked `one` in place of `two`, and its program has saved. `starts` has what each
 * later trial finds.
 */
async function withLinkByHand(ending = '') {
  const machine = await withFirst({ db: 'seed' }, ['app/db', 'app/up/'])
  const { calls, run, home } = machine
  const tree = await run(calls.readlink(`${home}/current`))
  const second = await machine.publish({ main: 'two' })
  await machine.install(second, [])
  await run(calls.unlink(`${home}/current`))
  await run(calls.symlink(tree + ending, `${home}/current`))
  machine.write('app/saved', 'app/up/a')
  await run(calls.rename('/opt/app/saved', '/opt/app/db'))
  const starts = []
  machine.options.trial = () => starts.push(['app/main', 'app/db', 'app/up/a'].map(machine.read))
  return Object.assign(machine, { second, starts })
}

t.test(
  'only a new deploy undoes a link that was set by hand, and it starts the version',
  async (t) => {
    for (const ending of ['', '/']) {
      const machine = await withLinkByHand(ending)
      await t.rejects(machine.install(machine.second), /current leads to \w+, but the installed/)
      t.same([machine.read('app/main'), machine.starts], ['one', []])
      await machine.install(machine.second, [])
      t.same(machine.starts, [['two', 'app/saved', 'app/up/a']])
    }
  },
)

t.test('a version starts with the data of one that was linked by hand', async (t) => {
  for (const main of ['one', 'three']) {
    const machine = await withLinkByHand()
    if (main === 'one') await machine.install(machine.first, [])
    else await machine.update({ main }, [])
    t.same(machine.starts, [[main, 'app/saved', 'app/up/a']])
    t.same(['app/db', 'app/up/a'].map(machine.read), ['app/saved', 'app/up/a'])
  }
})

t.test(
  'local files stay if peers name the release of a version that came without it',
  async (t) => {
    const machine = await withFirst()
    machine.write('app/db')
    const release = { mark: '0'.repeat(16), data: [], probationMs: 10_000, stage: 'open' }
    await machine.amend({ current: { ...machine.state.current, release } })
    await machine.open()
    const { putAside } = await machine.update({ main: 'two' }, [])
    t.same([putAside, machine.read('app/db')], [[], 'app/db'])
    machine.write('app/later')
    t.match(
      (await machine.update({ main: 'three' }, [])).putAside,
      wholeList([{ name: 'app/later' }]),
    )
  },
)
