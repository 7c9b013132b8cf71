/** saveFile() and loadFile(), mostly on a simulated machine. */

import fs from 'node:fs'
import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { loadFile, disk as realDisk, saveFile } from '../../../../src/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { NEEDS_ROOT } from '../../../support/platform.ts'

function createMachine(seed = 1) {
  const simulation = new Simulation({ seed })
  const { disk } = simulation.createLyre({}, { machine: 'pi' })
  const save = (path, text) => simulation.runUntil(saveFile(disk, path, text))
  return { simulation, disk, save, card: simulation.disk('pi') }
}

t.test(
  'a power cut leaves a whole content, and never one before the last that was saved',
  async (t) => {
    const seen = new Set()
    for (let ms = 0; ms < 60; ms += 2) {
      const { simulation, disk, save, card } = createMachine(ms + 1)
      await save('/target', 'first')
      let isSaved = false
      void saveFile(disk, '/target', 'second').then(() => {
        isSaved = true
      })
      await simulation.run(ms)
      simulation.cutPower('pi')
      seen.add(`${isSaved} ${card.readFile('/target', 'utf8')}`)
    }
    seen.delete('false second')
    t.same([...seen].sort(), ['false first', 'true second'])
  },
)

t.test('calls run in their order, and one that fails leaves the old content', async (t) => {
  const { simulation, disk, save, card } = createMachine()
  const texts = ['a long one', 'b', 'c']
  await simulation.runUntil(Promise.all(texts.map((text) => saveFile(disk, '/target', text))))
  card.isFull = true
  await t.rejects(save('/target', 'd'), { code: 'ENOSPC' })
  t.same([card.paths(), card.readFile('/target', 'utf8')], [['/target'], 'c'])
  card.isFull = false
  await t.resolves(save('/target', 'e'))
})

t.test('a link and the mode of its file stay', async (t) => {
  const { simulation, disk, save, card } = createMachine()
  await simulation.runUntil(disk.writeFile('/target', 'old', { mode: 0o640 }))
  await simulation.runUntil(disk.symlink('/target', '/link'))
  await save('/link', 'new')
  const { mode } = await simulation.runUntil(disk.stat('/target'))
  t.same([card.readFile('/target', 'utf8'), mode & 0o777], ['new', 0o640])
})

t.test('a link to a file that is not there yet gets its target', async (t) => {
  const { simulation, disk, save, card } = createMachine()
  await simulation.runUntil(disk.symlink('data/target', '/link'))
  await simulation.runUntil(disk.mkdir('/data'))
  await save('/link', 'new')
  t.equal(card.readFile('/data/target', 'utf8'), 'new')
})

t.test('two writers of one file never mix their contents, also with wrapped disks', async (t) => {
  const { simulation, disk, card } = createMachine()
  const texts = ['a'.repeat(3_000), 'b'.repeat(200)]
  for (let round = 0; round < 10; round++) {
    await simulation.runUntil(Promise.all(texts.map((text) => saveFile({ ...disk }, '/to', text))))
    t.ok(texts.includes(card.readFile('/to', 'utf8')))
  }
  t.same(card.paths(), ['/to'])
})

t.test(
  'a large file with a second name is replaced, because a rewrite could tear it',
  async (t) => {
    const { simulation, disk, save, card } = createMachine()
    await save('/target', 'old')
    await simulation.runUntil(disk.link('/target', '/backup'))
    await save('/target', 'x'.repeat(513))
    t.same([card.readFile('/target').length, card.readFile('/backup', 'utf8')], [513, 'old'])
  },
)

t.test('the owner of a saved file stays', NEEDS_ROOT, async (t) => {
  const path = `${t.testdir({ target: 'old' })}/target`
  fs.chownSync(path, 4_711, 4_712)
  await saveFile(realDisk, path, 'new')
  t.match(fs.statSync(path), { uid: 4_711, gid: 4_712 })
})

t.test('loadFile() gives what was saved last, or undefined', async (t) => {
  const { simulation, disk } = createMachine()
  const load = (...args) => simulation.runUntil(loadFile(disk, ...args))
  t.equal(await load('/target'), undefined)
  void saveFile(disk, '/target', 'é')
  t.same([await load('/target', 'utf8'), [...(await load('/target'))]], ['é', [195, 169]])
  await t.rejects(load('/target/below'), { code: 'ENOTDIR' })
  await t.rejects(load(''), /needs the path of a file/)
})

t.test('loadFile() does not take a missing folder for a first start', async (t) => {
  const { simulation, disk } = createMachine()
  await simulation.runUntil(disk.symlink('/data/target', '/file'))
  await simulation.runUntil(disk.symlink('/data', '/folder'))
  const load = (path) => simulation.runUntil(loadFile(disk, path))
  const paths = ['/file', '/folder/target', '/data/target']
  for (const path of paths) await t.rejects(load(path), /folder of .* is missing/)
  await simulation.runUntil(disk.mkdir('/data'))
  for (const path of paths) t.equal(await load(path), undefined)
})

t.test('a file gets the bytes and the mode that the call was given', async (t) => {
  const { simulation, disk, card } = createMachine()
  const bytes = Buffer.from('one')
  const saved = saveFile(disk, '/target', bytes, { mode: 0o600 })
  bytes.write('two')
  await simulation.runUntil(saved)
  const { mode } = await simulation.runUntil(disk.stat('/target'))
  t.same([card.readFile('/target', 'utf8'), mode & 0o777], ['one', 0o600])
  await t.rejects(saveFile('/target', 'text'), /the first argument of saveFile\(\) is a disk/)
  await t.rejects(saveFile(fs.promises, '/target', 'text'), /is a disk/)
})

t.test('a failure that the program does not ask for is printed', async (t) => {
  const { simulation, disk, save, card } = createMachine()
  const printed = t.capture(console, 'warn')
  card.isFull = true
  await t.rejects(save('/awaited', 'text'))
  void saveFile(disk, '/ignored', 'text')
  await simulation.run(1_000)
  t.match(printed.args(), { length: 1, 0: wholeList([/cannot save \/ignored: .*ENOSPC/]) })
})

t.test('a save succeeds although another writer has removed its draft', async (t) => {
  const { simulation, disk, card } = createMachine()
  const spoilers = [(draft) => disk.unlink(draft)]
  const rename = async (from, to) => {
    await spoilers.pop()?.(from)
    await disk.rename(from, to)
  }
  await simulation.runUntil(saveFile({ ...disk, rename }, '/target', 'text'))
  t.equal(card.readFile('/target', 'utf8'), 'text')
})

t.test('a save that waits is replaced by the next one, and files keep their order', async (t) => {
  const { simulation, disk, card } = createMachine()
  card.writeFile('/sub/index', '')
  const watched = { ...disk }
  const renames = t.capture(watched, 'rename', disk.rename)
  const saves = [saveFile(watched, '/data', 'first')]
  await simulation.run(1)
  for (const text of ['a', 'b', 'c']) saves.push(saveFile(watched, '/data', text))
  saves.push(saveFile(watched, '/sub/index', 'c'), saveFile(watched, '/data', 'd'))
  await simulation.runUntil(saves[1])
  t.equal(card.readFile('/data', 'utf8'), 'c')
  await simulation.runUntil(Promise.all(saves))
  t.same(
    renames.args().map(([, to]) => to),
    ['/data', '/data', '/sub/index', '/data'],
  )
})

t.test('a load that hangs delays no other file', async (t) => {
  const { simulation, disk } = createMachine()
  const never = () => new Promise(() => {})
  const hanging = { ...disk, readFile: never }
  void loadFile(hanging, '/pipe')
  await t.resolves(simulation.runUntil(saveFile(hanging, '/target', 'text')))
})

t.test('saves look for old drafts in their folder once a minute', async (t) => {
  const { simulation, disk, save, card } = createMachine()
  await simulation.runUntil(disk.writeFile('/.lyre-000000000000.draft', ''))
  const listings = t.capture(disk, 'readdir', disk.readdir)
  for (const path of ['/a', '/b', '/a']) await save(path, 'text')
  t.equal(listings().length, 1)
  await simulation.run(61_000)
  await save('/a', 'text')
  t.same(card.paths(), ['/a', '/b'])
})

t.test('a mounted file is saved although the folder around it is full', async (t) => {
  const { simulation, disk, save, card } = createMachine()
  await save('/target', 'old')
  const stat = async (path) =>
    Object.assign(await disk.stat(path), { dev: path === '/target' ? 2 : 1 })
  card.isFull = true
  await simulation.runUntil(saveFile({ ...disk, stat }, '/target', 'new'))
  t.equal(card.readFile('/target', 'utf8'), 'new')
})
