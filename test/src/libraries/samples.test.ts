/** The libraries go on with whole folders that a release has written. */

import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { saveFeed } from '../../../src/libraries/feeds/index.ts'
import { keepFolder, offers, publish } from '../../../src/libraries/files/index.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { Farm } from './feeds/farm.ts'
import { Building } from './maps/building.ts'

/** Copies a folder of samples to a simulated disk. */
function copy(sample, disk, to) {
  const folder = fileURLToPath(new URL(`../../fixtures/samples/${sample}`, import.meta.url))
  for (const name of readdirSync(folder, { recursive: true })) {
    const path = join(folder, name)
    if (statSync(path).isDirectory()) continue
    disk.writeFile(`${to}/${name.replaceAll('\\', '/')}`, readFileSync(path))
  }
}

t.test('the writer of a feed keeps its receipts, and the reader its position', async (t) => {
  const farm = new Farm()
  for (const name of ['bed', 'logger']) copy(`feeds/${name}`, farm.disk(name), '/state')
  const bed = await farm.open('bed')
  await t.resolves(farm.until(bed.feed.delivered('dab11af3cd0c6c64-1')))
  const logger = await farm.reader('logger')
  await logger.has(1)
  t.same([logger.values, bed.warnings, logger.warnings], [['unread'], [], []])
})

t.test(
  'a feed keeps its limits and tips, and a renamed logger its position and gaps',
  async (t) => {
    const farm = new Farm()
    for (const name of ['door', 'logger']) copy(`feeds-managed/${name}`, farm.disk(name), '/state')
    const door = await farm.open('door')
    t.has(door.feed.status(), {
      bytesMax: 65_536,
      readers: wholeList([{ name: 'renamed', backlog: 1 }]),
    })
    const logger = await farm.open('logger')
    await farm.until(saveFeed(logger.lyre, logger.feed, { to: '/state/saved', idleMs: 5_000 }))
    const linesOf = (name) =>
      farm
        .disk('logger')
        .readFile(`/state/saved/${name}.ndjson`, 'utf8')
        .trimEnd()
        .split('\n')
        .map((line) => JSON.parse(line))
    t.has(linesOf('00000001'), wholeList([{ value: 'read' }, { value: 'unread' }]))
    t.has(
      linesOf('gaps-00000001'),
      wholeList([{ version: 1, writer: 'door', count: 1, cause: 'retention' }]),
    )
    t.same([door.warnings, logger.warnings], [[], []])
  },
)

t.test('a reader that has skipped orders for others gets only the one that waits', async (t) => {
  const farm = new Farm()
  for (const name of ['panel', 'valve']) copy(`feeds-addressed/${name}`, farm.disk(name), '/state')
  const panel = await farm.open('panel')
  await t.resolves(farm.until(panel.feed.delivered('9acbedd939453f6c-3@valve')))
  const valve = await farm.reader('valve')
  await valve.has(1)
  t.same([valve.values, panel.warnings, valve.warnings], [['close'], [], []])
})

t.test('a new card that has not met its writer yet skips the delivered command', async (t) => {
  const farm = new Farm()
  for (const name of ['panel', 'valve']) copy(`feeds-new-card/${name}`, farm.disk(name), '/state')
  await farm.open('panel')
  const valve = await farm.reader('valve')
  await valve.has(1)
  t.same([valve.values, valve.codes()], [['close'], ['feed-already-delivered']])
})

t.test('a logger appends behind the saved entries of a revoked device', async (t) => {
  const farm = new Farm()
  copy('saved-feed-revoked', farm.disk('logger'), '/saved')
  const door = await farm.open('door')
  await door.append('three')
  const logger = await farm.open('logger')
  await farm.until(saveFeed(logger.lyre, logger.feed, { to: '/saved', idleMs: 5_000 }))

  const lines = farm.disk('logger').readFile('/saved/00000001.ndjson', 'utf8').trimEnd().split('\n')
  t.has(
    lines.map((line) => JSON.parse(line)),
    wholeList([
      { value: 'one', isRevoked: true },
      { value: 'two', isRevoked: true },
      { value: 'three' },
    ]),
  )
  t.same(logger.warnings, [])
})

t.test('the records of a run without a collector arrive after the next start', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  copy('unsent-log', simulation.disk('job'), '/state')
  const options = { name: 'job', state: '/state', log: { level: 'info' } }
  const job = simulation.createLyre(options, { machine: 'job' })
  const collector = simulation.createCollector({ level: 'info' })
  const lines = []
  collector.on('record', (line) => lines.push(JSON.stringify(line)))

  await simulation.runUntil(Promise.all([collector.start(), job.start()]))
  await simulation.run(10_000)
  t.match(lines.join('\n'), /watered.*"litres":3/)
})

t.test('a run that was saved before its end counts as cut', async (t) => {
  const simulation = new Simulation({ seed: 2 })
  copy('unsent-log-open', simulation.disk('job'), '/state')
  const job = simulation.createLyre({ state: '/state', log: { level: 'info' } }, { machine: 'job' })
  const collector = simulation.createCollector()
  const texts = []
  collector.on('record', ({ record }) => texts.push(record.text))

  await simulation.runUntil(Promise.all([collector.start(), job.start()]))
  await simulation.run(10_000)
  t.match(texts.join('\n'), /watered\nthe last run ended without a stop/)
})

t.test('the records of stopped runs arrive from the backlog, in their order', async (t) => {
  const simulation = new Simulation({ seed: 2 })
  copy('unsent-log-backlog', simulation.disk('job'), '/state')
  const job = simulation.createLyre({ state: '/state', log: { level: 'info' } }, { machine: 'job' })
  const collector = simulation.createCollector()
  const texts = []
  collector.on('record', ({ record }) => record.event === 'text' && texts.push(record.text))

  await simulation.runUntil(Promise.all([collector.start(), job.start()]))
  await simulation.run(10_000)
  t.same(
    texts,
    Array.from({ length: 10 }, (_, index) => `watered ${index + 1}`),
  )
})

t.test('a map counts the saved downtime of an entry', async (t) => {
  const building = new Building(t)
  copy('maps-downtime', building.disk('door'), '/state/maps')
  const door = await building.open('door')
  t.same(door.all(), { guest: 'Ada', limit: 21 })
  building.simulation.setWallClock('door', 86_400_000)
  await building.run(600_000)
  t.same(door.all(), { limit: 21 })
})

t.test('a map keeps its loser, and knows which write no other holder has', async (t) => {
  const building = new Building(t)
  copy('maps-conflicts', building.disk('jury'), '/state/maps')
  for (let run = 1; run <= 10; run++) {
    const office = await building.open('office', { findMs: 0 })
    await office.set('bib/8', run)
    await office.stop()
  }
  const [, jury] = await building.openAll('office', 'jury')
  const conflicts = await building.until(jury.map.conflicts())
  t.same(
    conflicts.map(({ kept, lost }) => [kept.value, lost.value]),
    [
      ['finished', 'disqualified'],
      [10, 'retired'],
    ],
  )
})

t.test('a later version replaces a fetched file without overwrite', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  const ada = simulation.createLyre({ name: 'ada' })
  const bob = simulation.createLyre()
  copy('fetched', simulation.disk(bob), '/in')
  await simulation.run(60_000)
  simulation.disk(ada).writeFile('/app/main', 'two')
  await Promise.all([ada.start(), bob.start()])
  await simulation.runUntil(publish(ada, 'G', ['/app']))
  const offer = await simulation.runUntil(new Promise((found) => offers(bob, 'G', found)))
  await simulation.runUntil(offer.fetch({ to: '/in' }))
  t.equal(simulation.disk(bob).readFile('/in/app/main', 'utf8'), 'two')
})

t.test('a kept folder offers its version again', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  const nodes = [simulation.createLyre(), simulation.createLyre()]
  copy('kept', simulation.disk(nodes[0]), '/in')
  for (const node of nodes) keepFolder(node, 'G', { name: 'films', to: '/in' })
  await Promise.all(nodes.map((node) => node.start()))
  await simulation.run(10_000)
  t.equal(simulation.disk(nodes[1]).readFile('/in/films/playlist', 'utf8'), 'winter')
})
