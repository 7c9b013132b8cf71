/** Tests make disks fail, copy them and damage them. */

import { posix } from 'node:path'
import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'

function start() {
  const simulation = new Simulation({ seed: 1 })
  const files = simulation.disk('pi')
  files.writeFile('/data/a', 'old')
  const { disk } = simulation.createHost({ machine: 'pi' })
  const codeOf = (call) =>
    simulation.runUntil(call).then(
      () => 'none',
      (error) => error.code,
    )
  return { simulation, files, disk, codeOf }
}

t.test('a full disk takes no more bytes, but files can be overwritten and removed', async (t) => {
  const { files, disk, codeOf } = start()
  files.isFull = true
  t.equal(await codeOf(disk.appendFile('/data/a', '!')), 'ENOSPC')
  t.equal(await codeOf(disk.mkdir('/new')), 'ENOSPC')
  t.equal(await codeOf(disk.writeFile('/data/a', 'new', { flag: 'r+' })), 'none')
  t.equal(await codeOf(disk.appendFile('/data/a', new Uint8Array(5_000))), 'ENOSPC')
  t.equal(files.readFile('/data/a').length, 4_096, 'the last block is filled')
  t.equal(await codeOf(disk.rm('/data/a')), 'none')
  files.isFull = false
  t.equal(await codeOf(disk.writeFile('/b', '!')), 'none')
})

t.test('a small disk cuts the write that fills it, and has room after a removal', async (t) => {
  const { files, disk, codeOf } = start()
  files.bytesMax = 5
  t.equal(await codeOf(disk.writeFile('/b', '1234')), 'ENOSPC')
  t.equal(files.readFile('/b', 'utf8'), '12')
  await codeOf(disk.rm('/data/a'))
  t.equal(await codeOf(disk.writeFile('/b', '1234')), 'none')
})

t.test('a read-only disk can be read, and a broken one cannot', async (t) => {
  const { files, disk, codeOf } = start()
  const codes = () =>
    [
      disk.readFile('/data/a'),
      disk.sync('/data'),
      disk.writeFile('/data/a', ''),
      disk.rm('/data/a'),
    ].map((call) => call.then(() => 'none').catch(({ code }) => code))
  files.isReadOnly = true
  const refused = Promise.all(codes())
  await codeOf(refused)
  t.same(await refused, ['none', 'none', 'EROFS', 'EROFS'])
  files.isBroken = true
  const failed = Promise.all(codes())
  await codeOf(failed)
  t.same(await failed, ['EIO', 'EIO', 'EIO', 'EIO'])
  t.equal(files.readFile('/data/a', 'utf8'), 'old')
})

t.test('modes are obeyed', async (t) => {
  const { disk, codeOf } = start()
  await codeOf(Promise.all([disk.chmod('/data/a', 0o444), disk.chmod('/data', 0o555)]))
  t.equal(await codeOf(disk.appendFile('/data/a', '!')), 'EACCES')
  t.equal(await codeOf(disk.rm('/data/a')), 'EACCES')
})

t.test('a restored card is as it was, and a clone has the identity of its original', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  const ada = simulation.createLyre({ state: '/state' }, { machine: 'ada' })
  await ada.start()
  const backup = simulation.disk(ada).snapshot()
  await simulation.runUntil(ada.disk.writeFile('/later', '', { flush: true }))
  simulation.crash(ada, { by: 'kill' })
  for (const machine of ['ada', 'clone']) {
    simulation.disk(machine).restore(backup)
    t.same(simulation.disk(machine).paths(), backup.paths)
    const lyre = simulation.createLyre({ state: '/state' }, { machine })
    await lyre.start()
    t.match(lyre.diagnostics().identity, { id: ada.stableId, incarnation: 2 })
  }
  await simulation.stop()
})

t.test('damage changes one byte', async (t) => {
  const { simulation, files } = start()
  const before = files.readFile('/data/a')
  const { path, offset } = files.damage()
  const changed = [0, 1, 2].filter((at) => files.readFile(path)[at] !== before[at])
  t.same(changed, [offset])
  t.equal(simulation.disk('empty').damage(), undefined)
})

t.test('wrong controls are refused', async (t) => {
  const { files } = start()
  t.throws(() => files.damage('/absent'), /cannot damage \/absent/)
  t.throws(() => files.restore({ paths: [] }), /needs a result of snapshot/)
  t.throws(() => Object.assign(files, { isFull: 1 }), /isFull has to be true or false/)
  t.throws(() => Object.assign(files, { bytesMax: -1 }), /bytesMax has to be a number/)
})

t.test('what a program writes is part of the digest', async (t) => {
  const digests = []
  for (const text of ['a', 'a', 'b']) {
    const { simulation, disk } = start()
    await simulation.runUntil(disk.writeFile('/a', text))
    digests.push(simulation.digest())
  }
  t.same(
    digests.map((digest) => digests.indexOf(digest)),
    [0, 0, 2],
  )
})

t.test('an observer sees the calls and the faults of a disk', async (t) => {
  const { simulation, files, disk } = start()
  const seen = []
  simulation.observe({
    disk: ({ machine, call, paths }) => seen.push(`${machine} ${call} ${paths}`),
  })
  await simulation.runUntil(disk.rename('/data/a', '/b'))
  files.isFull = true
  t.same(seen, ['pi rename /data/a /b', 'pi isFull true '])
})

t.test('paths are those of Linux', async (t) => {
  const { path } = start().disk
  for (const one of [
    '',
    '.',
    '/',
    'a',
    '/a',
    'a/',
    '/a/b/',
    'a/../..',
    '/../a',
    './a//b',
    '../a',
  ]) {
    for (const name of ['dirname', 'basename', 'isAbsolute', 'join']) {
      t.equal(path[name](one), posix[name](one), `${name} of ${one}`)
    }
    t.equal(path.join('x', one, 'y'), posix.join('x', one, 'y'))
    t.equal(path.resolve('x', one), posix.resolve('/', 'x', one))
  }
})
