/** The totals of an archive, its silences, the jumps of its clock, and renamed writers. */

import fc from 'fast-check'
import t from 'tap'
import {
  corrected,
  doubtfulJumps,
  mayBeCorrected,
  readJumpLine,
} from '../../../protocol/feeds/archive-clock.ts'
import {
  Coverage,
  longestSilence,
  QUARTER_MS,
  spanAt,
} from '../../../protocol/feeds/archive-coverage.ts'
import { findRenames } from '../../../protocol/feeds/archive-renames.ts'
import { Bundler, isCutAt } from '../../../protocol/feeds/archive-totals.ts'
import { SavedIds } from '../../../protocol/feeds/archived-id-set.ts'
import { FetchScheduler } from '../../../protocol/feeds/fetch-scheduler.ts'
import { holds } from '../../support/holds.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 3_600_000

function entryAt(time, more = {}) {
  return { time, id: '', writer: 'hall', writtenAt: time, savedAt: time, ageMs: 0, ...more }
}

const minutes = fc.array(fc.nat(200), { minLength: 1, maxLength: 40 })
holds(t, 'a silence of a quarter of an hour is found in any order of entries', minutes, (all) => {
  const coverage = new Coverage()
  for (const minute of all) coverage.add(spanAt(minute * MINUTE_MS))
  const sorted = all.toSorted((one, other) => one - other)
  const longestMs = MINUTE_MS * Math.max(...sorted.map((it, at) => it - (sorted[at - 1] ?? it)))
  const { silentMs, count } = coverage.whole
  const isRight = longestMs < QUARTER_MS ? silentMs < QUARTER_MS : silentMs === longestMs
  return isRight && silentMs >= longestMs && count === all.length
})

t.test('among thousands of silences, a late entry still ends the longest', async (t) => {
  const coverage = new Coverage()
  for (let hour = 0; hour < 3_000; hour++)
    if (![7, 8, 9, 2_000].includes(hour)) coverage.add(spanAt(hour * HOUR_MS))
  for (const hour of [7, 8, 9]) coverage.add(spanAt(hour * HOUR_MS))
  t.has(coverage.whole, { count: 2_999, silentAt: 1_999 * HOUR_MS, silentMs: 2 * HOUR_MS })
})

t.test('the ends of a range are silences too, unless they are infinite', async (t) => {
  const span = { count: 2, firstAt: 10, lastAt: 15, silentAt: 10, silentMs: 5 }
  const silenceIn = (since, until) => Object.values(longestSilence(span, { since, until }))
  t.same(silenceIn(0, 16), [0, 10])
  t.same(silenceIn(9, 30), [15, 30])
  t.same(silenceIn(Number.NEGATIVE_INFINITY, 16), [10, 15])
  t.same(longestSilence(new Coverage().whole, { since: 1, until: 2 }), { since: 1, until: 2 })
})

t.test('a bundle has the numbers and booleans of one quarter of an hour', async (t) => {
  const bundler = new Bundler([['note'], ['warmth'], ['isOpen']])
  bundler.add(entryAt(1, { value: { note: '007', warmth: '3.0', isOpen: true } }))
  bundler.add(entryAt(2, { value: { warmth: -1, isOpen: false } }))
  bundler.add(entryAt(QUARTER_MS, { value: 5 }))
  const [first, second] = bundler.bundles
  t.same(first.totals, [
    [1, 2, -1, 3, 2, 0],
    [2, 2, 0, 1, 1, 2],
  ])
  t.same([first.count, second.count, second.totals], [2, 1, []])
  t.same(
    [0, 5, QUARTER_MS + 5].map((time) => isCutAt(first, time)),
    [false, true, false],
  )
})

t.test('entries with a doubt have their own bundle, whose sample is the worst', async (t) => {
  const bundler = new Bundler([])
  for (const more of [{}, { writtenAt: HOUR_MS }, { writtenAt: HOUR_MS + 9 }, { isRevoked: true }])
    bundler.add(entryAt(0, more))
  bundler.add(entryAt(0, { ageMs: undefined, savedAt: undefined }))
  t.same(
    bundler.bundles.map(({ count, sample }) => [count, sample.writtenAt]),
    [
      [1, 0],
      [2, HOUR_MS + 9],
      [1, 0],
      [1, 0],
    ],
  )
})

t.test('a jump corrects an earlier entry only if the clocks then agree', async (t) => {
  const jump = { since: 0, until: HOUR_MS, byMs: 2 * HOUR_MS, file: 1, doubtCount: 0 }
  const hoursOf = (time, writtenHours, jumps = [jump]) =>
    corrected(entryAt(time, { writtenAt: writtenHours * HOUR_MS }), jumps).time / HOUR_MS
  t.equal(hoursOf(0, 2), 2)
  t.equal(hoursOf(0, 0), 0, 'they have agreed before')
  t.equal(hoursOf(0, 7), 0, 'they still differ')
  t.equal(hoursOf(-2 * HOUR_MS, 0), -2, 'it is from an earlier boot')
  const next = { since: 2 * HOUR_MS, until: 4 * HOUR_MS, byMs: 5 * HOUR_MS, file: 1 }
  t.equal(hoursOf(0, 7, [jump, next]), 7, 'two jumps add up')

  const unaged = entryAt(2 * HOUR_MS, { savedAt: 0, ageMs: undefined })
  t.has(corrected(unaged, [jump]), { time: 2 * HOUR_MS, savedAt: 2 * HOUR_MS })
  t.same(
    [unaged, entryAt(0)].map((one) => mayBeCorrected(one, [jump])),
    [true, false],
  )
  t.same([JSON.stringify({ version: 1, ...jump }), '{"byMs":1}'].map(readJumpLine), [
    jump,
    undefined,
  ])
})

t.test('a jump leaves a doubt at both of its ends, until the clock is set back', async (t) => {
  const jump = { since: 0, until: HOUR_MS, byMs: 9 * HOUR_MS, file: 1, doubtCount: 3 }
  const countAt = (hour, ...jumps) =>
    doubtfulJumps(jumps, { since: hour * HOUR_MS, until: (hour + 1) * HOUR_MS }).length
  t.same(
    [0, 4, 9].map((hour) => countAt(hour, jump)),
    [1, 0, 1],
  )
  const back = { ...jump, since: 9 * HOUR_MS, byMs: -9 * HOUR_MS, doubtCount: 0 }
  t.equal(countAt(0, jump, back), 0)
  t.equal(countAt(0, jump, { ...back, since: 20 * HOUR_MS }), 1, 'that was another boot')
})

t.test('a name ends when another continues its numbers, or owns its epoch', async (t) => {
  const renamesOf = (text, owners = []) => {
    const stretches = text.split(' ').map((word, at) => {
      const [writer, first, last] = word.split(/[:-]/)
      const times = { lastAt: at, savedAt: at, firstSavedAt: at }
      return { writer, epoch: writer + first, first: Number(first), last: Number(last), ...times }
    })
    return findRenames(stretches, new Map(owners)).map(({ from, to }) => `${from}>${to}`)
  }
  t.same(renamesOf('a:1-5 b:6-9'), ['a>b'])
  t.same(renamesOf('a:1-5 b:6-9 a:10-12'), ['b>a'])
  t.same(renamesOf('b:1-5 a:1-5 b:6-9'), [], 'two sensors have started together')
  t.same(renamesOf('b:1-5 a:1-5 b:1-1 b:6-9'), [], 'a line is repeated')
  t.same(renamesOf('a:1-5', [['a1', 'b']]), ['a>b'])
  t.same(renamesOf('a:1-5 b:6-9', [['new', 'a']]), [], 'the name is in use again')
})

t.test('a reader knows which present writer owns an epoch', async (t) => {
  const options = { uuid: 'self', isKeeper: false, branchPositionsOf: () => [] }
  const scheduler = new FetchScheduler(options, 1)
  const logOf = (id, isOwn) => {
    const epochRanges = [{ epoch: `${id}'s`, first: 1, last: 1 }]
    return { id, origin: id, writer: id, isOwn, epochRanges, ranges: [], deleted: [], lost: [] }
  }
  scheduler.handleHave('peer', { logs: [logOf('a', true), logOf('b', false)], removed: [] }, 0)
  t.same([...scheduler.owners], [["a's", 'peer']])
})

t.test('a set of ids knows whether it has any of a range', async (t) => {
  for (const ids of [new SavedIds(), new SavedIds(1)]) {
    ids.addRange('ab', { first: 5, last: 9 }, 1)
    const has = (epoch, first, last) => ids.hasAny(epoch, { first, last })
    const found = [has('ab', 1, 4), has('ab', 1, 5), has('ab', 9, 20), has('ab', 10, 20)]
    t.same([...found, has('cd', 5, 9)], [false, true, true, false, false])
  }
})
