/** A power cut does to a simulated disk what it may do to a real one, and no more. */

import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'

const SEEDS = 60

/**
 * Runs a program and cuts the power afterwards, or at `atMs`.
 * @returns all that `look` finds with any seed.
 */
async function outcomes(program, look, { atMs = (_random) => undefined, waitMs = 0 } = {}) {
  const found = new Set()
  for (let seed = 1; seed <= SEEDS; seed++) {
    const simulation = new Simulation({ seed })
    const files = simulation.disk('pi')
    files.writeFile('/data/a', 'old')
    const done = program(simulation.createHost({ machine: 'pi' }).disk)
    const ms = atMs(simulation.random)
    await (ms === undefined ? simulation.runUntil(done) : simulation.run(ms))
    await simulation.run(waitMs)
    simulation.cutPower('pi')
    found.add(look(files))
  }
  return [...found].sort()
}

const textOf = (path) => (files) => files.readFile(path, 'utf8') ?? 'absent'
const paths = (files) => files.paths().join()

t.test('an unsynced append is kept, dropped, cut, or ends in zeros', async (t) => {
  const found = await outcomes((disk) => disk.appendFile('/data/a', '12'), textOf('/data/a'))
  t.same(found, ['old', 'old\0\0', 'old1', 'old1\0', 'old12'])
})

t.test('flush syncs what is written, by path and through an open file', async (t) => {
  const program = async (disk) => {
    await disk.appendFile('/data/a', '1', { flush: true })
    const file = await disk.open('/data/a', 'a')
    await file.appendFile('2', { flush: true })
  }
  t.same(await outcomes(program, textOf('/data/a')), ['old12'])
})

t.test('a file that is written again can be empty', async (t) => {
  const found = await outcomes((disk) => disk.writeFile('/data/a', 'N'), textOf('/data/a'))
  t.same(found, ['', '\0', 'N', 'old'])
})

t.test('each overwritten sector is old or new', async (t) => {
  const program = async (disk) => {
    await disk.writeFile('/data/a', 'o'.repeat(1_024), { flush: true })
    await disk.writeFile('/data/a', 'n'.repeat(1_024), { flag: 'r+' })
  }
  const sectors = (files) => files.readFile('/data/a', 'utf8').replace(/(.)\1{511}/g, '$1')
  t.same(await outcomes(program, sectors), ['nn', 'no', 'on', 'oo'])
})

t.test('a sync does not cover what is written while it runs', async (t) => {
  const program = (disk) =>
    Promise.all([
      disk.sync('/data/a'),
      (async () => {
        for (let count = 0; count < 12; count++) await disk.stat('/')
        await disk.appendFile('/data/a', '!')
      })(),
    ])
  t.ok((await outcomes(program, textOf('/data/a'))).includes('old'))
})

t.test('a new name, a rename and a removal need the sync of their folder', async (t) => {
  for (const [change, after] of [
    [(disk) => disk.writeFile('/data/b', '', { flush: true }), '/data/a,/data/b'],
    [(disk) => disk.rename('/data/a', '/data/b'), '/data/b'],
    [(disk) => disk.rm('/data/a'), ''],
  ]) {
    t.same(await outcomes(change, paths), ['/data/a', after].sort())
    t.same(await outcomes((disk) => change(disk).then(() => disk.sync('/data')), paths), [after])
  }
})

t.test('a rename can survive without the content of its file', async (t) => {
  const program = async (disk) => {
    await disk.writeFile('/data/draft', 'N')
    await disk.rename('/data/draft', '/data/a')
    await disk.sync('/data')
  }
  t.same(await outcomes(program, textOf('/data/a')), ['', '\0', 'N'])
})

t.test(
  'write, sync, rename and sync of the folder lose nothing, whenever the cut comes',
  async (t) => {
    let saved = 0
    const program = async (disk) => {
      saved = 0
      await disk.mkdir('/new/inner', { recursive: true })
      for (let version = 1; ; version++) {
        await disk.writeFile('/data/draft', `${version}.`, { flush: true })
        await disk.rename('/data/draft', '/new/inner/a')
        await disk.sync('/new/inner')
        saved = version
      }
    }
    const ahead = (files) =>
      Number(/^(\d+)\.$/.exec(files.readFile('/new/inner/a', 'utf8') ?? '0.')[1]) - saved
    t.same(
      await outcomes(program, ahead, { atMs: (random) => random.below(100_000) / 1_000 }),
      [0, 1],
    )
  },
)

t.test('moves never lose a file, and never give it two names', async (t) => {
  const program = async (disk) => {
    await disk.mkdir('/x/y/z', { recursive: true })
    await disk.rename('/data/a', '/x/y/z/a')
    await disk.rmdir('/data')
    await disk.rename('/x/y', '/y')
    await disk.rename('/x', '/y/z/x')
  }
  t.same(await outcomes(program, paths), ['/data/a', '/x/y/z/a', '/y/z/a'])
})

t.test('changes of unrelated folders reach the disk in any order', async (t) => {
  const program = async (disk) => {
    await disk.mkdir('/other')
    await disk.sync('/')
    await disk.writeFile('/other/copy', 'old', { flush: true })
    await disk.rm('/data/a')
  }
  t.ok((await outcomes(program, paths)).includes(''))
})

t.test('after a minute, the system has written everything', async (t) => {
  const program = (disk) => disk.writeFile('/data/b', 'new')
  t.same(await outcomes(program, textOf('/data/b'), { waitMs: 60_000 }), ['new'])
})

t.test('a kill keeps all writes, and a pending call neither settles nor acts', async (t) => {
  for (let seed = 1; seed <= 10; seed++) {
    const simulation = new Simulation({ seed })
    const lyre = simulation.createLyre()
    await simulation.runUntil(lyre.disk.writeFile('/a', 'kept'))
    lyre.disk.unlink('/a').finally(() => t.fail('it settled'))
    simulation.crash(lyre, { by: 'kill' })
    await simulation.run(1_000)
    t.equal(simulation.disk(lyre).readFile('/a', 'utf8'), 'kept')
  }
})

t.test('the calls of a paused process wait for it', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  const lyre = simulation.createLyre()
  const written = lyre.disk.writeFile('/a', '')
  simulation.pause(lyre)
  await simulation.run(1_000)
  t.same(simulation.disk(lyre).paths(), [])
  simulation.resume(lyre)
  await simulation.runUntil(written)
  t.same(simulation.disk(lyre).paths(), ['/a'])
})
