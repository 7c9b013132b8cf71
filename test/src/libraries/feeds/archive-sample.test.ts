/** An archive that a release has written with its index is exported and continued. */

import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gunzipSync } from 'node:zlib'
import t from 'tap'
import { exportFeed, saveFeed } from '../../../../src/libraries/feeds/index.ts'
import { Farm, numbers } from './farm.ts'

const SAMPLE = fileURLToPath(
  new URL('../../../fixtures/samples/saved-feed-indexed', import.meta.url),
)
const INDEXED = '/saved/00000001.ndjson'
const PIXELS = '0'.repeat(60_000)

/** Copies a folder of the sample to a simulated disk, and unzips its gzipped files. */
function unpack(part, disk, to) {
  for (const name of readdirSync(join(SAMPLE, part), { recursive: true })) {
    const path = join(SAMPLE, part, name)
    if (statSync(path).isDirectory()) continue
    const bytes = name.endsWith('.gz') ? gunzipSync(readFileSync(path)) : readFileSync(path)
    disk.writeFile(`${to}/${name.replaceAll('\\', '/').replace(/\.gz$/, '')}`, bytes)
  }
}

t.test('the export is whole, and an order for another reader is no gap', async (t) => {
  const farm = new Farm()
  unpack('saved', farm.disk('logger'), '/saved')
  const lyre = farm.simulation.createLyre({}, { machine: 'logger' })
  const entries = []
  const exportAll = async () => {
    const options = { folder: '/saved', onWarning: t.fail }
    for await (const entry of exportFeed(lyre, options)) entries.push(entry)
  }
  await farm.until(exportAll())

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
  unpack('saved', disk, '/saved')
  unpack('door', farm.disk('door'), '/state')
  // The file keeps its size but loses its entries, so only the index knows the cards 17 and 18.
  disk.writeFile(INDEXED, `${' '.repeat(disk.readFile(INDEXED).length - 1)}\n`)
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
