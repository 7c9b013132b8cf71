/** A summary beside a plain loop over the export of the same range. */

import assert from 'node:assert/strict'
import fc from 'fast-check'
import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { ArchiveIndex } from '../../../../src/libraries/feeds/archive/archive-index.ts'
import { fileNameOf } from '../../../../src/libraries/feeds/archive/folder.ts'
import { TotalsWriter } from '../../../../src/libraries/feeds/archive/saved-totals.ts'
import { exportFeed } from '../../../../src/libraries/feeds/index.ts'
import { Scope } from '../../../../src/libraries/kit.ts'
import { holdsLater } from '../../../support/holds.ts'

const MINUTE_MS = 60_000
const QUARTER_MS = 15 * MINUTE_MS
const HOUR_MS = 60 * MINUTE_MS
/** Each zone changes its clocks, or its month, on the day after this one. */
const PLACES = [
  ['Europe/Berlin', '2026-03-28'],
  ['Europe/Berlin', '2026-10-24'],
  ['America/Santiago', '2026-09-05'],
  ['America/Santiago', '2026-04-04'],
  ['Australia/Lord_Howe', '2026-10-02'],
  ['Asia/Kathmandu', '2026-06-29'],
]
/** Only a large file gets totals. */
const PADDING = ' '.repeat(2 ** 20)

const rarely = (usual, other) =>
  fc.oneof({ arbitrary: fc.constant(usual), weight: 5 }, { arbitrary: other, weight: 1 })
const number = fc.integer({ min: -400, max: 400 }).map((count) => count / 4)
const step = fc.record({
  writer: fc.constantFrom('a', 'b', 'c'),
  afterMinutes: fc.oneof(fc.nat(7), fc.nat(400)),
  value: fc.oneof(
    number,
    fc.record({ warmth: fc.oneof(number, fc.constant('broken')), isOpen: fc.boolean() }),
  ),
  lateMinutes: rarely(0, fc.nat(600)),
  aheadHours: rarely(0, fc.constantFrom(-3, 2)),
  isUnaged: rarely(false, fc.boolean()),
  repeats: rarely(undefined, fc.nat()),
})
const situation = fc.record({
  place: fc.constantFrom(...PLACES),
  every: fc.constantFrom('hour', 'day', 'month'),
  files: fc.array(fc.array(step, { minLength: 1, maxLength: 12 }), { minLength: 1, maxLength: 3 }),
  hasJump: rarely(false, fc.boolean()),
  sinceMs: fc.oneof(
    fc.nat(80).map((count) => count * QUARTER_MS),
    fc.nat(20 * HOUR_MS),
  ),
  lengthMs: fc.integer({ min: 1, max: 200 }).map((count) => count * QUARTER_MS),
})

function textsOf(files, startAt) {
  const lines = []
  const counts = { a: 0, b: 0, c: 0 }
  let savedAt = startAt
  const lineOf = ({ writer, value, lateMinutes, aheadHours, isUnaged }) => {
    const ageMs = lateMinutes * MINUTE_MS
    const id = `${writer.repeat(16)}-${++counts[writer]}`
    const writtenAt = savedAt - ageMs + aheadHours * HOUR_MS
    return JSON.stringify({ id, writer, writtenAt, savedAt, ...(!isUnaged && { ageMs }), value })
  }
  return files.map((steps) => {
    const own = steps.map((one) => {
      savedAt += one.afterMinutes * MINUTE_MS
      const line = lines[one.repeats % lines.length] ?? lineOf(one)
      lines.push(line)
      return line
    })
    return `${own.join('\n')}${PADDING}\n`
  })
}

async function read(lyre, options) {
  const found = { items: [], notes: [], coverage: [] }
  const callbacks = {
    onGap: ({ text }) => found.notes.push(text),
    onWarning: (text) => found.notes.push(text),
    onCoverage: (coverage) => found.coverage.push(coverage),
  }
  for await (const item of exportFeed(lyre, { folder: '/log', ...options, ...callbacks }))
    found.items.push(item)
  return found
}

/** Names the interval of a time by what the clocks of the zone show. */
function labelsOf(every, timeZone) {
  const format = new Intl.DateTimeFormat('en', {
    timeZone,
    month: 'numeric',
    ...(every !== 'month' && { day: 'numeric' }),
    ...(every === 'hour' && { hour: 'numeric', timeZoneName: 'longOffset' }),
  })
  return (time) => format.format(time)
}

function fieldsOf(entries) {
  const fields = {}
  for (const name of ['value', 'warmth', 'isOpen']) {
    const values = entries.map(({ value }) => (name === 'value' ? value : value[name]))
    const numbers = values.filter((one) => /number|boolean/.test(typeof one)).map(Number)
    const sum = numbers.reduce((sum, one) => sum + one, 0)
    if (numbers.length > 0)
      fields[name] = [numbers.length, Math.min(...numbers), Math.max(...numbers), sum]
  }
  return fields
}

holdsLater(t, 'a summary equals a plain loop over the export', situation, async (given) => {
  const { place, every, files, hasJump, sinceMs, lengthMs } = given
  const [timeZone, day] = place
  const startAt = Date.parse(day) + 12 * HOUR_MS
  const simulation = new Simulation({ seed: 1, startMs: Date.UTC(2027, 0) })
  const lyre = simulation.createLyre({}, { machine: 'logger' })
  const written = textsOf(files, startAt).map((text, index) => {
    simulation.disk('logger').writeFile(`/log/${fileNameOf(index + 1)}`, text)
    return { number: index + 1, bytes: text.length }
  })
  const jump = { since: startAt, until: startAt + 9 * HOUR_MS, byMs: 2 * HOUR_MS, file: 2 }
  if (hasJump) simulation.disk('logger').writeFile('/log/.clock-jumps', JSON.stringify(jump))

  const range = { since: startAt + sinceMs, until: startAt + sinceMs + lengthMs, timeZone }
  const [plain, before, all, summary] = await simulation.runUntil(
    (async () => {
      const plain = await read(lyre, range)
      const before = await read(lyre, { until: range.since })
      for (const file of written) await new ArchiveIndex(lyre.disk, '/log').save(file)
      const totals = new TotalsWriter(Scope.overRestarts(lyre), '/log')
      totals.add(written)
      await totals.settled
      return [plain, before, await read(lyre, {}), await read(lyre, { ...range, every })]
    })(),
  )

  const labelOf = labelsOf(every, timeZone)
  const labels = new Set()
  for (let time = range.since; time < range.until; time += QUARTER_MS) labels.add(labelOf(time))
  labels.add(labelOf(range.until - 1))
  const writers = [...new Set([...plain.items, ...before.items].map(({ writer }) => writer))].sort()
  const expected = [...labels].flatMap((label) =>
    writers.map((writer) => {
      const own = plain.items.filter((one) => one.writer === writer && labelOf(one.time) === label)
      return [label, writer, own.length, fieldsOf(own)]
    }),
  )
  const actual = summary.items.map(({ time, writer, count, fields }) => {
    const figures = Object.entries(fields).map(([name, { count, min, max, sum }]) => [
      name,
      [count, min, max, sum],
    ])
    return [labelOf(time), writer, count, Object.fromEntries(figures)]
  })
  assert.deepEqual(actual, expected)
  assert.deepEqual(summary.notes.sort(), plain.notes.sort())

  for (const { coverage } of [plain, summary]) {
    assert.deepEqual(
      coverage.map(({ writer }) => writer),
      writers,
    )
    for (const { writer, count, firstAt, lastAt, silence } of coverage) {
      const times = plain.items.flatMap((one) => (one.writer === writer ? one.time : []))
      const beganAt = all.items.find((one) => one.writer === writer).time
      const since = count === 0 ? range.since : Math.max(range.since, beganAt)
      const ends = [since, ...times.sort((one, other) => one - other), range.until]
      const longestMs = Math.max(...ends.slice(1).map((time, index) => time - ends[index]))
      assert.deepEqual([count, firstAt, lastAt], [times.length, times[0], times.at(-1)])
      if (longestMs >= QUARTER_MS) assert.equal(silence.until - silence.since, longestMs)
    }
  }
  return true
})
