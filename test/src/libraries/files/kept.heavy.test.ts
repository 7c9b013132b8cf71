/** Folders that follow an offer, over restarts and power cuts. */

import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { keepFolder, listOffers, offers, publish } from '../../../../src/libraries/files/index.ts'

/** A laptop that shares `/films`, and players that keep it in `/media`. */
function createSite(t, links = {}) {
  const simulation = new Simulation({ seed: 1, fidelity: 'message', links })
  t.teardown(() => simulation.stop())
  const boot = (name) => {
    const lyre = simulation.createLyre({ name }, { machine: name })
    const node = { lyre, disk: simulation.disk(lyre), warnings: [], versions: [] }
    lyre.on('warning', ({ code }) => node.warnings.push(code))
    node.read = (name) => node.disk.readFile(`/media/films/${name}`, 'utf8')
    node.cut = () => simulation.crash(lyre, { by: 'power' })
    void lyre.start()
    return node
  }

  const play = (name, options = {}) => {
    const node = boot(name)
    const onComplete = () => node.versions.push(node.read('playlist'))
    node.folder = keepFolder(node.lyre, 'MEDIA', {
      name: 'films',
      to: '/media',
      onComplete,
      ...options,
    })
    return node
  }

  /** Shares exactly these files, and leaves after the time. */
  const share = async (files, ms = 10_000, from = 'laptop') => {
    const laptop = boot(from)
    await simulation.runUntil(laptop.lyre.disk.rm('/films', { recursive: true, force: true }))
    for (const [name, content] of Object.entries(files))
      laptop.disk.writeFile(`/films/${name}`, content)
    await simulation.runUntil(publish(laptop.lyre, 'MEDIA', ['/films']))
    await simulation.run(ms)
    laptop.cut()
  }
  const film = (megabytes) => simulation.random.bytes(megabytes * 1_000_000)
  return { simulation, boot, play, share, film }
}

const namesOf = ({ disk }) => disk.paths().filter((path) => path.startsWith('/media/films/'))

t.test('a kept folder follows each version, and loses withdrawn files', async (t) => {
  const { play, share } = createSite(t)
  const player = play('player')
  await share({ playlist: 'winter', winter: 'snow' })
  await share({ playlist: 'spring', spring: 'rain' })
  t.same(player.versions, ['winter', 'spring'])
  t.same(namesOf(player), ['/media/films/playlist', '/media/films/spring'])
  t.same(player.warnings, [])
})

t.test(
  'after all have rebooted, a machine that was off gets the version (files.md 7.1)',
  async (t) => {
    const { simulation, boot, play, share } = createSite(t)
    const first = play('first')
    await share({ playlist: 'winter' })
    first.cut()

    const again = play('first')
    const late = play('late')
    const printer = boot('printer')
    offers(printer.lyre, 'MEDIA', ({ name }) => printer.versions.push(name))
    await simulation.run(10_000)
    t.same([again.versions, late.versions], [['winter'], ['winter']])
    t.same([printer.versions, listOffers(printer.lyre), listOffers(late.lyre)], [[], [], []])
  },
)

t.test('a restored version never replaces a later one', async (t) => {
  const { simulation, play, share } = createSite(t)
  const spare = play('spare')
  const screen = play('screen')
  await share({ playlist: 'old' })
  spare.cut()
  await share({ playlist: 'new' })
  screen.cut()

  const nodes = [play('spare', { overwrite: true }), play('screen', { overwrite: true })]
  await simulation.run(10_000)
  t.same(
    nodes.map(({ versions }) => versions),
    [['old', 'new'], ['new']],
  )
})

t.test('a publisher whose clock is behind replaces a restored version', async (t) => {
  const { simulation, play, share } = createSite(t)
  const spare = play('spare')
  const first = play('screen')
  await share({ playlist: 'old' })
  for (const node of [spare, first]) node.cut()
  simulation.setWallClock('laptop', -86_400_000)
  const screen = play('screen')
  await share({ playlist: 'new' })
  screen.cut()

  const nodes = [play('spare'), play('screen')]
  await simulation.run(10_000)
  t.same(
    nodes.map(({ read }) => read('playlist')),
    ['new', 'new'],
  )
})

t.test('a folder with a changed file restores nothing, and fetches nothing again', async (t) => {
  const { simulation, play, share } = createSite(t)
  const edited = play('edited')
  const other = play('other')
  await share({ playlist: 'winter' })
  for (const node of [edited, other]) node.cut()
  edited.disk.writeFile('/media/films/playlist', 'summer')

  const again = play('edited', { overwrite: true })
  const late = play('late')
  await simulation.run(10_000)
  t.same([again.versions, late.versions], [[], []])
  play('other')
  await simulation.run(10_000)
  t.same([again.read('playlist'), late.read('playlist')], ['summer', 'winter'])
})

t.test('a folder that has lost a file says so, until the version is shared again', async (t) => {
  const { simulation, play, share } = createSite(t)
  const first = play('player')
  await share({ playlist: 'winter', winter: 'snow' })
  await simulation.runUntil(first.lyre.disk.rm('/media/films/winter'))
  await simulation.run(60_000)
  first.cut()

  const { lyre, versions } = play('player')
  await simulation.run(10_000)
  t.match(lyre.problems(), [{ code: 'folder-behind', text: /share films again/ }])
  await share({ playlist: 'winter', winter: 'snow' })
  t.same([lyre.problems(), versions], [[], ['winter']])
})

t.test('a new publisher counts a running folder as done only if it has all files', async (t) => {
  const { simulation, boot, play, share } = createSite(t)
  const fetchers = []
  const [, emptied, closed] = ['whole', 'emptied', 'closed'].map((name) =>
    play(name, { onFetch: () => fetchers.push(name) }),
  )
  await share({ playlist: 'winter', winter: 'snow' })
  await simulation.runUntil(emptied.lyre.disk.rm('/media/films/winter'))
  closed.folder.close()

  const laptop = boot('laptop')
  const again = await simulation.runUntil(publish(laptop.lyre, 'MEDIA', ['/films']))
  await simulation.runUntil(() => again.fleet.filter(({ state }) => state === 'done').length === 3)
  t.equal(emptied.read('winter'), 'snow')
  t.same(fetchers.slice(3), ['emptied'])
})

t.test("a restored version never replaces a later one of the laptop's new name", async (t) => {
  const { simulation, play, share } = createSite(t)
  const spare = play('spare')
  await share({ playlist: 'old' })
  spare.cut()
  await simulation.run(60_000)
  const screen = play('screen')
  await share({ playlist: 'new' }, 10_000, 'notebook')
  screen.cut()

  for (const name of ['spare', 'screen']) play(name)
  await simulation.run(10_000)
  const cards = ['a', 'b', 'c'].map((name) => play(name, { overwrite: true }))
  await simulation.run(300_000)
  t.same(
    cards.map(({ read }) => read('playlist')),
    ['new', 'new', 'new'],
  )
})

t.test('a folder that another fetch has completed is restored from a peer', async (t) => {
  const { simulation, boot, play, share } = createSite(t)
  const plain = boot('plain')
  const kept = play('kept')
  offers(plain.lyre, 'MEDIA', (offer) => offer.fetch({ to: '/media' }))
  await share({ playlist: 'winter' })
  for (const node of [plain, kept]) node.cut()

  const again = play('plain')
  play('kept')
  await simulation.run(10_000)
  t.same(again.versions, ['winter'])
})

t.test('an interrupted fetch leaves the old version, and the status says so', async (t) => {
  const { simulation, play, share, film } = createSite(t, { bandwidthBytes: 500_000 })
  const player = play('player')
  await share({ playlist: 'winter', winter: 'snow' })
  await share({ playlist: 'spring', spring: film(20) })
  t.same([player.read('playlist'), player.read('winter')], ['winter', 'snow'])

  const isBehind = () => player.lyre.problems().some(({ code }) => code === 'folder-behind')
  await simulation.run(540_000)
  t.notOk(isBehind())
  await simulation.run(120_000)
  t.ok(isBehind())
  await share({ playlist: 'summer' })
  t.same([isBehind(), player.versions], [false, ['winter', 'summer']])
})

t.test('a power cut during the renames is mended without a network', async (t) => {
  const { simulation, play, share } = createSite(t)
  const player = play('player')
  await share({ playlist: 'winter', a: 'old', b: 'old', gone: 'old' })
  const { rename } = player.lyre.disk
  player.lyre.disk.rename = async (from, to) => {
    await rename(from, to)
    if (to !== '/media/films/a') return
    await player.lyre.disk.sync('/media/films')
    player.cut()
  }
  await share({ playlist: 'spring', a: 'new', b: 'new' })
  t.same(player.versions, ['winter'])

  const again = play('player')
  await simulation.run(5_000)
  t.same(
    [again.versions, ['a', 'b', 'gone'].map(again.read)],
    [['spring'], ['new', 'new', undefined]],
  )
})

t.test('files are replaced one by one if two versions would need the reserve', async (t) => {
  const { play, share, film } = createSite(t, { bandwidthBytes: 500_000 })
  const player = play('player')
  await share({ playlist: 'winter' })
  player.disk.bytesMax = 24_000_000
  await share({ playlist: 'spring', spring: film(20) }, 60_000)
  t.same([player.warnings, player.read('playlist')], [['folder-mixed'], 'spring'])
})

t.test('files are replaced one by one after two interruptions in a row', async (t) => {
  const { play, share, film } = createSite(t, { bandwidthBytes: 500_000 })
  const player = play('player')
  await share({ playlist: 'first' })
  const warningCounts = []
  for (const playlist of ['second', 'third', 'fourth']) {
    await share({ playlist, film: film(20) })
    warningCounts.push(player.warnings.filter((code) => code === 'folder-mixed').length)
  }
  t.same(warningCounts, [0, 0, 1])
})

t.test('a renamed or copied file is not downloaded again', async (t) => {
  const { play, share, film } = createSite(t, { bandwidthBytes: 500_000 })
  const player = play('player')
  const one = film(4)
  const two = film(4)
  await share({ playlist: 'first', one, two }, 30_000)
  await share({ playlist: 'second', one: two, two: one, 'copies/three': one }, 4_000)
  t.same(player.versions, ['first', 'second'])
  t.equal(Buffer.compare(player.disk.readFile('/media/films/two'), one), 0)
})

t.test('a failed fetch warns, and is tried again', async (t) => {
  const { simulation, play, share } = createSite(t)
  const blocked = play('blocked')
  play('other')
  blocked.disk.writeFile('/media/films/playlist', 'mine')
  await share({ playlist: 'winter' })
  t.same([blocked.warnings, blocked.versions], [['offer-failed'], []])
  await simulation.runUntil(blocked.lyre.disk.rm('/media/films/playlist'))
  await simulation.run(60_000)
  t.same(blocked.versions, ['winter'])
})

t.test('wrong options are refused', async (t) => {
  const { lyre } = createSite(t).boot('player')
  t.throws(() => keepFolder(lyre, 'MEDIA', { to: '/media' }), /needs the name of the offer/)
  t.throws(() => keepFolder(lyre, 'MEDIA', { name: 'films' }), /needs the folder/)
  t.throws(() => keepFolder(lyre, 'MEDIA', { name: 'a', to: '/', onComplete: 1 }), /a function/)
})
