/** Entries that the schema of a reader refuses. */

import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import * as z from 'zod'
import { Farm } from './farm.ts'

const SAMPLE = new URL('../../../fixtures/samples/feeds-aside/', import.meta.url)
const FOLDER = '/state/feeds/farm-ef56457916c20119'
const STRICT = { schema: z.number() }

/** The robot has refused these appends, and has stopped. */
async function refuse(appends, options = STRICT, readOptions = {}) {
  const farm = new Farm()
  const cron = await farm.open('cron')
  const robot = await farm.reader('robot', options, {}, readOptions)
  await farm.run(1_000)
  for (const [value, appendOptions] of [...appends, [1]]) await cron.append(value, appendOptions)
  await robot.has(1)
  const isFetched = await cron.fetched().then(Boolean, () => undefined)
  await cron.stop()
  await robot.stop()
  return { farm, robot, isFetched: isFetched !== undefined }
}

async function readAgain(farm, options = {}, readOptions = {}) {
  const robot = await farm.reader('robot', options, {}, { idleMs: 1_000, ...readOptions })
  await farm.until(robot.reading)
  await robot.stop()
  return robot.entries.map(({ value, isLate }) => [value, isLate])
}

t.test('a refused entry counts as fetched, and comes once when it is valid', async (t) => {
  const { farm, robot, isFetched } = await refuse([['a'], ['b', { expiresMs: 500 }], ['c']])
  t.same([robot.values, robot.codes(), isFetched], [[1], ['feed-invalid'], true])
  await farm.run(1_000)
  t.same(await readAgain(farm, STRICT), [])
  t.same(await readAgain(farm, {}, { peek: true }), [])
  t.same(await readAgain(farm), [
    ['a', true],
    ['c', true],
  ])
  t.same(await readAgain(farm), [])
  t.notOk(
    farm
      .disk('robot')
      .paths()
      .some((path) => path.includes('aside')),
  )
})

t.test('a reader that begins now neither sets aside nor confirms', async (t) => {
  const { farm, isFetched } = await refuse([['a']], STRICT, { from: 'now' })
  t.same([isFetched, await readAgain(farm)], [false, []])
})

t.test('a command waits until it is released', async (t) => {
  const { farm } = await refuse(['open', 'shut'].map((value) => [value, { to: 'robot' }]))
  t.same(await readAgain(farm), [])
  const { feed, stop } = await farm.open('robot')
  const [open, shut] = await farm.until(feed.listSetAside())
  await t.rejects(farm.until(feed.discard([open.id, 'typo'])), { message: /an entry typo/ })
  await farm.until(feed.release([open.id]))
  await farm.until(feed.discard([shut.id]))
  await stop()
  t.same(await readAgain(farm), [['open', true]])
})

t.test('a late entry stays if its handler throws, and a rewind does not double it', async (t) => {
  const { farm } = await refuse([['a']])
  const { feed, stop } = await farm.open('robot')
  await t.rejects(farm.until(feed.read(({ value }) => value.toFixed())), TypeError)
  await stop()
  await farm.open('cron')
  t.same(await readAgain(farm, {}, { from: 'start' }), [
    ['a', true],
    [1, undefined],
  ])
})

t.test('the sample of these files opens', async (t) => {
  const farm = new Farm()
  for (const name of readdirSync(SAMPLE))
    farm.disk('robot').writeFile(`${FOLDER}/${name}`, readFileSync(new URL(name, SAMPLE)))
  const { feed } = await farm.open('robot')
  const entries = await farm.until(feed.listSetAside())
  t.same(
    entries.map(({ value, writer, needsRelease }) => [value, writer, needsRelease]),
    [
      ['friday', 'cron', false],
      ['open', 'cron', true],
    ],
  )
})

t.test('the problem lasts while entries are set aside', async (t) => {
  const { farm } = await refuse([['a'], ['b', { to: 'robot' }]])
  const robot = await farm.reader('robot')
  await farm.run(1_000)
  t.match(robot.lyre.problems(), { length: 1, 0: { code: 'feed-invalid', text: /^1 entries/ } })

  const [{ id }] = await farm.until(robot.feed.listSetAside())
  await farm.until(robot.feed.discard([id]))
  t.same(robot.lyre.problems(), [])
})
