/** What a feed says before entries are lost. */

import t from 'tap'
import { z } from 'zod'
import { typedValues } from '../../../../src/index.ts'
import { openMap } from '../../../../src/libraries/maps/index.ts'
import { Farm } from './farm.ts'

const kilobytes = (count) => Array(count).fill('x'.repeat(1_000))
const behind = ({ lyre }) => lyre.problems().find(({ code }) => code === 'feed-behind')?.text

async function withAbsentReader(options) {
  const farm = new Farm()
  const bed = await farm.open('bed', options)
  const logger = await farm.reader()
  await farm.until(bed.feed.delivered(await bed.append('first')))
  await logger.stop()
  return { farm, bed }
}

t.test('a writer names its reader while that can still get all entries', async (t) => {
  for (const options of [{ bytesMax: 65_536 }, { keepMs: 200_000 }]) {
    const { farm, bed } = await withAbsentReader(options)
    await bed.appendEach(kilobytes(30))
    t.notOk(behind(bed))
    await bed.appendEach(kilobytes(20))
    await farm.until(() => behind(bed) !== undefined, 200_000)
    t.match(behind(bed), /logger is behind: start it, or raise bytesMax.*never return/)

    const { values } = await farm.reader()
    await farm.run(15_000)
    t.same([values.length, behind(bed)], [50, undefined])
  }
})

t.test('the error of a full feed names the reader', async (t) => {
  const { bed } = await withAbsentReader({ bytesMax: 65_536, whenFull: 'refuse' })
  await t.rejects(bed.appendEach(kilobytes(70)), {
    name: 'FeedFullError',
    message: /logger is behind/,
  })
})

t.test('the error of a full disk names the reader, and its problem ends with room', async (t) => {
  const { farm, bed } = await withAbsentReader()
  await bed.appendEach(kilobytes(200))
  farm.disk('bed').bytesMax = farm.bytesOn('bed')
  await t.rejects(bed.appendEach(kilobytes(20)), {
    code: 'ENOSPC',
    message: /logger is behind: start it, or free the disk.*lyre feed forget farm logger/,
  })
  t.match(bed.lyre.problems(), [{ code: 'feed-unwritten' }])

  farm.disk('bed').bytesMax = 2 ** 30
  await farm.run(10_000)
  t.same(bed.lyre.problems(), [])
})

for (const [expiresMs, codes] of [
  [600_000, ['feed-age-unknown']],
  [5_000, []],
]) {
  t.test(
    `after a reboot, an entry of 10 s with expiresMs ${expiresMs} warns of [${codes}]`,
    async (t) => {
      const farm = new Farm()
      const panel = await farm.open('panel')
      await panel.append('open', { expiresMs })
      await farm.run(10_000)
      await panel.append('last')
      panel.cut()
      await farm.open('panel')
      const valve = await farm.reader('valve')
      await valve.has(1)
      await farm.run(1_000)
      t.same([valve.values, valve.codes(), valve.lyre.problems()], [['last'], codes, []])
    },
  )
}

t.test('a writer warns at its stop only if none of its entries was fetched', async (t) => {
  const { farm, bed } = await withAbsentReader()
  await bed.append('second')
  await bed.stop()
  const again = await farm.open('bed')
  await again.append('third')
  await again.stop()
  t.same([bed.codes(), again.codes()], [[], ['feed-unfetched']])
})

t.test('a failed handler names its entry once, and how to skip it', async (t) => {
  const farm = new Farm()
  const { feed, append, warnings } = await farm.open('bed')
  const id = await append(null)
  for (const _ of [1, 2])
    await t.rejects(farm.until(feed.read(({ value }) => value.celsius)), TypeError)
  t.equal(warnings.length, 1)
  t.match(warnings[0].text, `if (entry.id === "${id}") return`)
})

t.test('a Date in a feed, a map or a value warns, unless a validator restores it', async (t) => {
  const value = { at: new Date(0) }
  const writes = [
    ({ feed }) => feed.append(value),
    async ({ lyre }, schema) => (await openMap(lyre, 'map', { schema })).set('key', value),
    async ({ lyre }, schema) =>
      (schema ? typedValues(lyre, { key: schema }) : lyre).set('key', value),
  ]
  for (const write of writes) {
    const codes = []
    for (const schema of [undefined, z.any(), z.object({ at: z.coerce.date() })]) {
      const farm = new Farm()
      const node = await farm.open('bed', { schema })
      await farm.until(write(node, schema))
      codes.push(node.codes())
    }
    t.same(codes, [['date-as-string'], ['date-as-string'], []])
  }
})
