/** When an export may be incomplete although it has no gap. */

import t from 'tap'
import { loadServices } from '../../../../src/libraries/feeds/archive/archive-service.ts'
import { exportFeed, saveFeed } from '../../../../src/libraries/feeds/index.ts'
import { Farm, numbers } from './farm.ts'

// A simulation does not wait until a module is loaded.
await loadServices()

/** A logger that has the first entry of the writer `shed`. */
async function begin() {
  const farm = new Farm()
  let logger: Awaited<ReturnType<Farm['open']>>
  const startLogger = async () => {
    logger = await farm.open('logger')
    saveFeed(logger.lyre, logger.feed, { to: '/log', serve: true }).catch(() => {})
    await farm.run(2_000)
  }
  await startLogger()
  const shed = await farm.open('shed')
  await shed.append(1)
  await shed.fetched()

  const doubtsOf = async (options) => {
    const doubts = []
    const onDoubt = ({ cause, writer }) => doubts.push(`${cause} ${writer}`)
    const rows = exportFeed(logger.lyre, { onDoubt, onWarning() {}, onGap() {}, ...options })
    const readAll = async () => {
      for await (const _ of rows);
    }
    await farm.until(readAll())
    return doubts
  }
  /** Those of the logger, and those of its folder. */
  const doubts = async (range) => [
    await doubtsOf({ feed: 'farm', ...range }),
    await doubtsOf({ folder: '/log', ...range }),
  ]
  const rebootLogger = () => {
    logger.cut()
    return startLogger()
  }
  return { farm, shed, doubts, doubtsOf, rebootLogger, wall: () => logger.lyre.clock.wall() }
}

const NONE = [[], []]
const ABSENT = [['absent shed'], ['absent shed']]

t.test('a writer that is out of reach is a doubt until it has caught up', async (t) => {
  const { farm, shed, doubts, rebootLogger } = await begin()
  t.same(await doubts(), NONE)
  farm.simulation.unplug('shed')
  await shed.append(2)
  t.same((await doubts())[0], ['absent shed'], 'even before it has expired')
  await farm.run(60_000)
  t.same(await doubts(), ABSENT)
  await rebootLogger()
  t.same(await doubts(), ABSENT)

  farm.simulation.plug('shed')
  await shed.fetched()
  await farm.run(2_000)
  t.same(await doubts(), NONE)
})

t.test('a folder has a doubt while its logger is far behind a writer', async (t) => {
  const { farm, shed, doubtsOf } = await begin()
  farm.simulation.setLink('shed', 'logger', { bandwidthBytes: 50_000 })
  await farm.until(Promise.all(numbers(1, 1_000).map(() => shed.feed.append('x'.repeat(1_000)))))
  await farm.run(8_000)
  t.same(await doubtsOf({ folder: '/log' }), ['absent shed'])
  await farm.run(60_000)
  t.same(await doubtsOf({ folder: '/log' }), [])
})

t.test('a goodbye leaves no doubt, and the runs of a cron job cause no write', async (t) => {
  const { farm, shed, doubts, rebootLogger } = await begin()
  await shed.stop()
  await farm.run(2_000)
  await rebootLogger()
  t.same(await doubts(), NONE)

  await farm.run(20_000)
  farm.disk('logger').writeFile('/log/.writers', 'unchanged')
  const again = await farm.open('shed')
  await again.append(2)
  await again.fetched()
  await again.stop()
  await farm.run(20_000)
  t.same(await doubts(), NONE)
  t.equal(Buffer.from(farm.disk('logger').readFile('/log/.writers')).toString(), 'unchanged')
})

t.test('a goodbye does not count if the writer has left with entries', async (t) => {
  const { farm, shed, doubts } = await begin()
  farm.simulation.setMachine('logger', { syncMs: 1_000 })
  await shed.appendEach(numbers(1, 12).map(() => 'x'.repeat(200_000)))
  await shed.stop()
  await farm.run(60_000)
  t.same(await doubts(), ABSENT)
})

t.test('a writer that was there when its logger lost power is a doubt', async (t) => {
  const { farm, shed, doubts, rebootLogger } = await begin()
  await shed.stop()
  const back = await farm.open('shed')
  await farm.run(15_000)
  back.cut()
  await rebootLogger()
  await farm.run(15_000)
  t.same(await doubts(), ABSENT)
})

t.test('a writer that has vanished after the range, or long before it, is none', async (t) => {
  const { farm, shed, doubts, wall } = await begin()
  await farm.run(60_000)
  const until = wall()
  await farm.run(60_000)
  shed.cut()
  await farm.run(60_000)
  t.same(await doubts({ until }), NONE)
  t.same(await doubts({ until: until + 60_000 }), ABSENT)
  t.same(await doubts({ since: until + 32 * 86_400_000 }), NONE)
})

t.test('entries that a reboot has misdated are a doubt if the range lacks them', async (t) => {
  const { farm, doubts } = await begin()
  const disk = farm.disk('logger')
  const inCopy = async (range) => (await doubts({ feed: undefined, folder: '/copy', ...range }))[1]
  const saveOne = (fields) => {
    const line = { id: 'aaaaaaaaaaaaaaaa-1', writer: 'bed', savedAt: 9e11, value: 1, ...fields }
    disk.writeFile('/copy/00000001.ndjson', `${JSON.stringify(line)}\n`)
  }
  for (const writtenAt of [5, 2e12]) {
    saveOne({ writtenAt })
    t.same([await inCopy({ since: 8e11, until: 1e12 }), await inCopy()], [['misdated bed'], []])
  }

  saveOne({ writtenAt: 5, ageMs: 0 })
  const jump = { version: 1, since: 9e11, until: 9e11 + 9, byMs: 1e9, file: 1, doubtCount: 1 }
  disk.writeFile('/copy/.clock-jumps', JSON.stringify(jump))
  t.same([await inCopy({ since: 9e11 + 1e8 }), await inCopy()], [['misdated undefined'], []])
})
