/** A version that a machine reports is one that can run, does run, and is still there. */

import t from 'tap'
import { createSite } from '../../../support/deploy.ts'
import { failure } from '../../../support/files.ts'
import { createMachine } from '../../../support/installer.ts'
import { wholeList } from '../../../support/list-patterns.ts'

/** The first bytes of an addon, from hexadecimal digits by their offset. */
function headOf(parts) {
  const head = Buffer.alloc(256)
  for (const [at, digits] of Object.entries(parts)) head.write(digits as string, Number(at), 'hex')
  return head
}
const ARM64 = headOf({ 0: '7f454c460201', 18: 'b700' })
const ARM = headOf({ 0: '7f454c460101', 18: '2800' })
const X64 = headOf({ 0: '7f454c460201', 18: '3e00' })
const MAC = headOf({ 0: 'cffaedfe0c000001' })
const WINDOWS = headOf({ 0: '4d5a', 60: '80', 128: '504500006486' })

async function withFirst(options = {}) {
  const machine = await createMachine(options)
  await machine.open()
  await machine.update({ main: 'one' }, [])
  return machine
}

t.test('a package whose addons all are foreign is refused before the switch', async (t) => {
  const machine = await withFirst()
  machine.versions.platform = { system: 'linux', processor: 'arm64' }
  const deploy = (files) => {
    const inside = Object.entries(files).map(([name, bytes]) => [`node_modules/${name}`, bytes])
    return machine.update({ main: 'two', ...Object.fromEntries(inside) }, [])
  }

  for (const [files, message] of [
    [{ 'gpio/build/a.node': X64, 'other/b.node': ARM64 }, /of gpio \(linux-x64\) cannot run/],
    [{ '@a/b/1.node': MAC, '@a/b/2.node': WINDOWS }, /@a\/b \(darwin-arm64, win32-x64\)/],
    [{ 'a/a.node': ARM64, 'a/node_modules/b/b.node': ARM }, /of b \(linux-arm\)/],
    [
      { 'c-darwin/c.node': MAC, 'c-darwin/package.json': '{"os":["darwin"],"cpu":["arm64"]}' },
      /c-darwin/,
    ],
  ]) {
    await t.rejects(deploy(files), message)
    t.equal(machine.read('app/main'), 'one')
  }

  const step = await deploy({
    ...{ 'gpio/prebuilds/1.node': X64, 'gpio/prebuilds/2.node': ARM64, 'odd/a.node': 'text' },
    ...{ '@img/sharp-linux-x64/a.node': X64, '@img/sharp-linux-arm64/a.node': ARM64 },
    ...{ 'fsevents/a.node': MAC, 'fsevents/package.json': '{"os":["darwin"]}' },
  })
  t.equal(step.state, 'done')
})

t.test('a deploy fails if the old version runs in place of the new one', async (t) => {
  const NEW = ['node\0/opt/app/main', '/']
  // The processes from before the deploy, and those that the trial starts. OLD is the folder of the
  // old version.
  for (const [state, before, started, what] of [
    ['failed', [], [['node\0OLD/main', '/']], 'restarted from the old folder'],
    ['failed', [], [['node OLD/main', '/'], NEW], 'the same with a title, beside a new one'],
    ['failed', [NEW], [], 'never restarted'],
    ['failed', [['python3\0-m\0shop', 'OLD']], [], 'a module in the working folder'],
    ['done', [NEW], [NEW], 'it finishes beside its successor'],
    [
      'done',
      [
        ['-bash', 'OLD'],
        ['vi\0main', 'OLD'],
        ['nginx\0-c\0/opt/app/main', '/'],
      ],
      [],
      'no code',
    ],
  ]) {
    const machine = await withFirst()
    const old = await machine.resolve('app')

    let pid = 10
    const start = async ([line, cwd]) => {
      machine.disk.writeFile(`/proc/${++pid}/cmdline`, `${line.replace('OLD', old)}\0`)
      await machine.calls.symlink(cwd.replace('OLD', old), `/proc/${pid}/cwd`)
    }
    for (const one of before) await machine.run(start(one))
    machine.options.trial = async ({ isReturn }) => {
      for (const one of isReturn ? [] : started) await start(one)
    }

    const step = await machine.update({ main: 'two' }, [])
    t.same([step.state, machine.read('app/main')], [state, state === 'done' ? 'two' : 'one'], what)
    if (state === 'failed') t.match(step.error.message, /old version still runs, as process 11/)
  }
})

t.test('a version that was replaced by hand is a problem until a deploy mends it', async (t) => {
  const files = (text) => ({ main: text, 'lib/code.js': text, settings: '' })
  for (const [change, text] of [
    [(disk) => disk.unlink('/opt/app').then(() => disk.mkdir('/opt/app')), /\/opt\/app no longer/],
    [(disk, home) => disk.unlink(`/opt/${home}/current`), /current no longer/],
    [(disk) => disk.writeFile('/opt/app/lib/code.js', 'other'), /code.js was changed/],
  ]) {
    const site = await createSite([])
    const { simulation } = site
    await site.on('a', { overwrite: true })
    await site.deploy(files('one'))

    const { disk } = site.nodes.a
    const [home] = await simulation.runUntil(disk.readdir('/opt'))
    const problemsAfter = async (act) => {
      await simulation.runUntil(act)
      await simulation.run(1_000)
      return site.nodes.a.problems()
    }

    t.same(await problemsAfter(disk.writeFile('/opt/app/settings', 'mine')), [])
    t.match(await problemsAfter(change(disk, home)), wholeList([{ code: 'update-replaced', text }]))

    // A power cut could undo the change, which nobody has synced.
    simulation.crash(site.nodes.a, { by: 'kill' })
    await site.on('a', { overwrite: true })
    t.match(
      await problemsAfter(Promise.resolve()),
      wholeList([{ code: 'update-replaced' }]),
      'after a restart',
    )

    await site.deploy(files('two'))
    t.same([await problemsAfter(Promise.resolve()), site.read('a')], [[], 'two'])
  }
})

t.test('a deploy of the same files puts aside a folder that has replaced them', async (t) => {
  const machine = await createMachine({ overwrite: true })
  await machine.open()
  const offer = await machine.publish({ main: 'one' })
  await machine.install(offer, [])
  await machine.run(machine.calls.unlink('/opt/app'))
  machine.write('app/main')
  const { putAside } = await machine.install(offer, [])
  t.same([machine.read('app/main'), machine.read(`${putAside[0].path}/main`)], ['one', 'app/main'])
})

t.test('a first deploy says why the folder cannot move, and leaves it', async (t) => {
  for (const [code, message] of [
    ['EXDEV', /\/opt\/app cannot be moved, because .* overlay/],
    ['EBUSY', /mount point/],
  ]) {
    const machine = await createMachine({ overwrite: true })
    await machine.open()
    machine.write('app/main')
    const { rename } = machine.calls
    machine.calls.rename = (from, to) =>
      from === '/opt/app' ? Promise.reject(failure(code)) : rename(from, to)
    await t.rejects(machine.update({ main: 'one' }, []), message)
    t.equal(machine.read('app/main'), 'app/main')
  }
})
