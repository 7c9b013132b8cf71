/** Archives beside the release 0.7, whose logger knows no summary. */

import { writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import t, { type Test } from 'tap'
import { createLyre } from '../../../src/index.ts'
import {
  type ExportFeedOptions,
  exportFeed,
  openFeed,
  saveFeed,
} from '../../../src/libraries/feeds/index.ts'
import { readHistory } from '../../../web/server/operations/feed-history.ts'
import { newFolder } from '../../support/folders.ts'
import { freePort } from '../../support/nodes.ts'
import { buildRelease } from '../release.ts'

const load = createRequire(`${buildRelease('b544494c')}/`)
const former = { ...load('./dist/src/index.js'), ...load('./dist/src/services/feeds/index.js') }
const present = { createLyre, exportFeed, openFeed, saveFeed }
const JUNE = { since: Date.UTC(2026, 5), until: Date.UTC(2026, 5, 3), timeZone: 'UTC' }

/** The store is silent in the range, and returns after it. */
async function start(t: Test, ofLogger: typeof present, ofDesk: typeof present) {
  const network = { interface: '127.0.0.1', beaconPort: await freePort() }
  const logger = ofLogger.createLyre({ name: 'logger', ...network })
  const desk = ofDesk.createLyre({ name: 'desk', ...network })
  t.teardown(() => Promise.all([logger.stop(), desk.stop()]))

  const to = newFolder(t)
  const lines = (
    [
      ['store', 'a', 1, '2026-05-20'],
      ['hall', 'b', 1, '2026-06-02'],
      ['store', 'a', 2, '2026-06-20'],
    ] as const
  ).map(([writer, digit, number, day]) => {
    const id = `${digit.repeat(16)}-${number}`
    return `${JSON.stringify({ id, writer, writtenAt: Date.parse(day), value: 7 })}\n`
  })
  writeFileSync(`${to}/00000001.ndjson`, lines.join(''))
  const feed = await ofLogger.openFeed(logger, 'rooms', { memory: true })
  void ofLogger.saveFeed(logger, feed, { to, serve: true })
  await desk.start()

  async function read(options: ExportFeedOptions = {}) {
    const all = { feed: 'rooms', ...JUNE, onWarning() {}, ...options }
    const rows: { writer: string; count?: number }[] = []
    for await (const row of ofDesk.exportFeed(desk, all)) rows.push(row)
    return rows
  }
  return { logger, desk, read }
}

t.test('the asking side sums up for an earlier logger, and the page takes a month', async (t) => {
  const { logger, desk, read } = await start(t, former, present)
  const rows = await read({ every: 'day' })
  t.same(
    rows.map(({ writer, count }) => `${writer} ${count}`),
    ['hall 0', 'store 0', 'hall 1', 'store 0'],
  )

  const query = { feed: 'rooms', peer: logger.uuid, every: 'hour', ...JUNE } as const
  const { signal } = new AbortController()
  t.has(await readHistory(desk, query, signal), { isLimited: true, writers: ['hall', 'store'] })
  await t.rejects(readHistory(desk, { ...query, since: Date.UTC(2026, 0) }, signal), /a month/)
})

t.test('an earlier Lyre exports from this logger', async (t) => {
  const { read } = await start(t, present, former)
  t.match(await read(), { length: 1, 0: { writer: 'hall', value: 7 } })
})
