/** Archives that releases have written are exported and continued. */

import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gunzipSync } from 'node:zlib'
import t from 'tap'
import { exportFeed, saveFeed } from '../../../../src/libraries/feeds/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { Farm, numbers } from './farm.ts'

const SAMPLES = fileURLToPath(new URL('../../../fixtures/samples', import.meta.url))
const INDEXED = '/saved/00000001.ndjson'
const PIXELS = '0'.repeat(60_000)

/** Copies a folder of the samples to a simulated disk, and unzips its gzipped files. */
function unpack(part, disk, to) {
  for (const name of readdirSync(join(SAMPLES, part), { recursive: true })) {
    const path = join(SAMPLES, part, name)
    if (statSync(path).isDirectory()) continue
    const bytes = name.endsWith('.gz') ? gunzipSync(readFileSync(path)) : readFileSync(path)
    disk.writeFile(`${to}/${name.replaceAll('\\', '/').replace(/\.gz$/, '')}`, bytes)
  }
}

/** Removes the entries of a file, but keeps its size. */
function blank(disk, path) {
  disk.writeFile(path, `${' '.repeat(disk.readFile(path).length - 1)}\n`)
}

async function exportOf(t, farm, query = {}) {
  const lyre = farm.simulation.createLyre({}, { machine: 'logger' })
  const entries = []
  const exportAll = async () => {
    const options = { folder: '/saved', onWarning: t.fail, ...query }
    for await (const entry of exportFeed(lyre, options)) entries.push(entry)
  }
  await farm.until(exportAll())
  return entries
}

t.test('the export is whole, and an order for another reader is no gap', async (t) => {
  const farm = new Farm()
  unpack('saved-feed-indexed/saved', farm.disk('logger'), '/saved')
  const entries = await exportOf(t, farm)

  const frames = numbers(1, 19).map((frame) => ({ frame, pixels: PIXELS }))
  t.same(
    entries.map(({ value }) => value),
    [{ card: 17 }, { card: 18 }, ...frames, { card: 19 }],
  )
  t.hasStrict(entries[0], {
    writer: 'door',
    writtenAt: 1_767_225_607_048,
    savedAt: 1_767_225_607_130,
    ageMs: 84,
  })
})

t.test('a new logger learns from the index what is saved, and appends the rest', async (t) => {
  const farm = new Farm()
  const disk = farm.disk('spare')
  unpack('saved-feed-indexed/saved', disk, '/saved')
  unpack('saved-feed-indexed/door', farm.disk('door'), '/state')
  // Now only the index knows the cards 17 and 18.
  blank(disk, INDEXED)
  await farm.run(60_000)

  const door = await farm.open('door')
  await door.append({ card: 20 })
  const logger = await farm.open('spare')
  await farm.until(saveFeed(logger.lyre, logger.feed, { to: '/saved', idleMs: 5_000 }))

  const lines = disk.readFile('/saved/00000002.ndjson', 'utf8').trimEnd().split('\n')
  t.same(
    lines.map((line) => JSON.parse(line).value),
    [{ frame: 19, pixels: PIXELS }, { card: 19 }, { card: 20 }],
  )
  t.same(logger.warnings, [])
})

t.test('a saved jump of the clock corrects the entries before it', async (t) => {
  const farm = new Farm()
  unpack('saved-feed-totals', farm.disk('logger'), '/saved')
  const entries = await exportOf(t, farm)

  t.same(
    entries.map(({ value }) => value.frame),
    numbers(1, 40),
  )
  t.hasStrict(entries[0], { time: 1_767_225_600_034, writtenAt: 1_767_225_600_035 })
})

t.test('a summary takes the saved totals in place of their file', async (t) => {
  const farm = new Farm()
  unpack('saved-feed-totals', farm.disk('logger'), '/saved')
  blank(farm.disk('logger'), '/saved/00000002.ndjson')

  t.same(await exportOf(t, farm, { every: 'day', timeZone: 'UTC' }), [
    {
      time: Date.UTC(2026, 0, 1),
      until: Date.UTC(2026, 0, 2),
      writer: 'camera',
      count: 40,
      fields: { frame: { count: 40, min: 1, mean: 20.5, max: 40, sum: 820 } },
    },
  ])
})

t.test(
  'a reading that is corrected later reaches the summary, also at the same size',
  async (t) => {
    const farm = new Farm()
    const disk = farm.disk('logger')
    unpack('saved-feed-totals', disk, '/saved')
    await farm.run(1_000)
    const text = Buffer.from(disk.readFile('/saved/00000002.ndjson')).toString()
    disk.writeFile('/saved/00000002.ndjson', text.replace('"frame":30', '"frame":99'))

    t.has(
      await exportOf(t, farm, { every: 'day' }),
      wholeList([{ fields: { frame: { max: 99 } } }]),
    )
  },
)

t.test('entries that the logger has refused are a gap after the last saved one', async (t) => {
  const farm = new Farm()
  unpack('saved-feed-refused', farm.disk('logger'), '/saved')
  const gaps = []
  const entries = await exportOf(t, farm, { onGap: (gap) => gaps.push(gap) })

  t.has(entries, wholeList([{ writer: 'bed', value: 1 }]))
  t.has(gaps, wholeList([{ writer: 'bed', count: 2, cause: 'unsaved', isRefused: true }]))
})

t.test('only the writer that the logger has seen vanish is a doubt', async (t) => {
  const farm = new Farm()
  unpack('saved-feed-writers', farm.disk('logger'), '/saved')
  const doubts = []
  const entries = await exportOf(t, farm, { onWarning() {}, onDoubt: (one) => doubts.push(one) })

  t.equal(entries.length, 3)
  t.has(doubts, wholeList([{ cause: 'absent', writer: 'shed' }]))
})
