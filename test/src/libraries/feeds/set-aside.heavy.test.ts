/** A reader that has no more room for the entries that its schema refuses. */

import t from 'tap'
import * as z from 'zod'
import { skipDigest } from '../../../support/digest.ts'
import { Farm, numbers } from './farm.ts'

const STRICT = { schema: z.number() }

/** Of 80 scans, 67 fit. The small ones and the valid one behind them must not overtake. */
async function overfill(t, readOptions = {}) {
  skipDigest(t)
  const farm = new Farm()
  const scanner = await farm.open('scanner')
  const data = 'x'.repeat(250_000)
  await scanner.appendEach([...numbers(1, 80).map((id) => ({ id, data })), { id: 81 }, 82])
  const office = await farm.reader('office', STRICT, {}, readOptions)
  const isPaused = () => office.lyre.problems().some(({ text }) => text.includes('pauses scanner'))
  return { farm, office, isPaused }
}

t.test('it pauses only that writer, and a corrected reader gets all in order', async (t) => {
  const { farm, office, isPaused } = await overfill(t)
  await farm.until(isPaused)
  await (await farm.open('door')).append(100)
  await farm.run(30_000)
  t.same([office.values, isPaused()], [[100], true])
  await office.stop()

  const corrected = await farm.reader('office')
  await corrected.has(82)
  t.same(
    corrected.values.map((value) => value.id ?? value),
    numbers(1, 82),
  )
})

t.test('it goes on when entries are discarded', async (t) => {
  const { farm, office, isPaused } = await overfill(t)
  await farm.until(isPaused)
  const entries = await farm.until(office.feed.listSetAside())
  await farm.until(office.feed.discard(entries.map(({ id }) => id)))
  await office.has(1)
  const rest = await farm.until(office.feed.listSetAside())
  t.same([office.values, entries.length + rest.length, isPaused()], [[82], 81, false])
})

t.test('a pause does not keep a reader with idleMs from ending', async (t) => {
  const { farm, office } = await overfill(t, { idleMs: 1_000 })
  await farm.until(office.reading)
  await farm.run(0)
  t.same(office.codes(), ['feed-invalid', 'feed-invalid'])
})
