/** The summaries of an archive's files, and the gaps that they show. */

import t from 'tap'
import { findGaps, pendingGaps } from '../../../protocol/feeds/archive-gaps.ts'
import { clockOffsetOf, readEntryLine, readGapLine } from '../../../protocol/feeds/archive-lines.ts'
import { FIELDS_MAX, Summarizer, touches } from '../../../protocol/feeds/archive-summary.ts'
import { SavedIds } from '../../../protocol/feeds/archived-id-set.ts'
import { wholeList } from '../../support/list-patterns.ts'

const DAY_MS = 86_400_000

/** `a3` is the third entry of the writer `a`, at the time 30. Any other word is damage. */
function lineOf(word, fields = {}) {
  const [, writer, number] = /^([a-f])(\d+)$/.exec(word) ?? []
  const time = 10 * number
  const entry = { id: `${writer?.repeat(16)}-${number}`, writer, writtenAt: time, savedAt: time }
  return writer ? JSON.stringify({ ...entry, ageMs: 0, value: 1, ...fields }) : word
}

function summarize(lines) {
  const summarizer = new Summarizer()
  for (const line of lines) summarizer.add(line)
  return summarizer.summary
}

/** An empty string is a missing file. */
function gapsIn(texts, outline = {}, fields = {}) {
  const files = texts.flatMap((text, index) =>
    text
      ? { number: index + 1, ...summarize(text.split(' ').map((word) => lineOf(word, fields))) }
      : [],
  )
  return findGaps({ files, used: texts.length, recorded: [], addressing: [], ...outline }).map(
    ({ cause, since = '', until = '' }) => `${cause} ${since}..${until}`,
  )
}

t.test('late and repeated entries, and a late start, are no gaps', async (t) => {
  t.same(gapsIn(['a1 b7 a2 a5', 'a3 a4 a6 b8', 'a6 a7 b9']), [])
})

t.test('missing numbers are a gap, unless they may be for other readers', async (t) => {
  t.same(gapsIn(['a1 a5', 'a2']), ['unsaved 20..50'])
  t.same(gapsIn(['a1 a5 b1 b3'], { addressing: ['a'] }), ['unsaved 10..30'])
  t.same(gapsIn(['a1 a5'], {}, { savedAt: undefined }), [])
})

t.test("a recorded gap spans its writer's neighbours, whenever it was noticed", async (t) => {
  const gap = readGapLine('{"writer":"a","count":3,"cause":"retention","noticedAt":900}')
  const of = (...texts) => gapsIn(texts, { recorded: [gap, gap] }, { savedAt: undefined })
  t.same(of('a1 b1 b2', 'a5 a6'), ['retention 10..50'])
  t.same(of('a4 a5'), ['retention ..40'])
  t.same(of('a1 a2'), ['retention 20..900'])
  t.equal(readGapLine('null'), undefined)
})

t.test('a missing file spans all writers that it can have had', async (t) => {
  t.same(gapsIn(['', '', 'a5']), ['missing-file ..50'])
  t.same(gapsIn(['a1', '']), ['missing-file 10..'])
  t.same(gapsIn(['b1 a70', '', 'a80', 'b9']), ['missing-file 10..800'])
  t.same(gapsIn(['', 'b1', 'a90'], {}, { savedAt: 800, ageMs: undefined }), ['missing-file ..800'])
})

t.test('a damaged line spans the lines around it', async (t) => {
  t.same(gapsIn(['a1 a2 junk a3 a4', 'junk']), ['damaged-file 20..30', 'damaged-file 40..'])
})

t.test('a summary stays small with many holes and many fields', async (t) => {
  const words = Array.from({ length: 1_000 }, (_, index) => `a${2 * index + 1}`)
  const { fields } = summarize(words.map((word) => lineOf(word, { value: { [word]: 1 } })))
  t.same([fields.length, fields.at(-1)], [FIELDS_MAX + 1, []])
  t.match(gapsIn([words.join(' ')]).slice(-2), wholeList(['unsaved 5110..19990', String]))
})

t.test("the logger's clock gives the time, and a file counts for the days of both", async (t) => {
  const line = lineOf('a1', { savedAt: 3 * DAY_MS + 510, ageMs: 500 })
  t.equal(readEntryLine(line).time, 3 * DAY_MS + 10)
  t.same([line, lineOf('a1')].map(readEntryLine).map(clockOffsetOf), [-3 * DAY_MS, 0])
  t.equal(readEntryLine(lineOf('a1', { savedAt: 99, ageMs: undefined })).time, 10)
  t.same(
    [0, 1, 2, 3].filter((day) => touches(summarize([line]), day * DAY_MS, (day + 1) * DAY_MS)),
    [0, 3],
  )
})

t.test('ranges of saved ids may overlap', async (t) => {
  const ids = new SavedIds(3)
  for (const [first, last] of [
    [3, 5],
    [2, 4],
    [7, 7],
  ])
    ids.addRange('a', { first, last }, 1)
  t.same(
    [1, 2, 3, 4, 5, 6, 7].filter((number) => !ids.has('a', number)),
    [1, 6],
  )
})

t.test('a backlog begins at the last entry of its writer', async (t) => {
  const outline = { files: [summarize([lineOf('a1'), lineOf('b2', { ageMs: undefined })])] }
  t.has(pendingGaps(outline, ['a', 'c']), wholeList([{ since: 10 }, { since: undefined }]))
  t.has(pendingGaps(outline, 'all'), wholeList([{ since: 20 }]))
})
