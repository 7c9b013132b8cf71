import t from 'tap'
import { measureBest } from './attempts.ts'
import { compareWithBudget, compareWithBudgets, findLoosenings, isFailure } from './comparing.ts'
import { adoptBetter, updateSheet, type Worse } from './saving.ts'
import { type Entry, type Figures, formatSheet, type Sheet } from './sheet.ts'

const NAME = 'whisper calls'
const sheetWith = (entry: Entry, percent = 10): Sheet => ({
  margins: { calls: { percent, plus: 2 } },
  figures: { [NAME]: entry },
})
const verdictsOf = (entry: Entry, ...values: number[]) =>
  values.map((value) => compareWithBudget(sheetWith(entry), NAME, value))
const save = (entry: Entry, figures: Figures, worse: Worse = 'refuse') =>
  updateSheet(sheetWith(entry), figures, compareWithBudgets(sheetWith(entry), figures, true), worse)
    .figures

t.test('a figure may exceed its budget by the margin of its kind, and no more', async (t) => {
  t.same(verdictsOf({ budget: 100 }, 100, 112, 112.1), ['kept', 'kept', 'worse'])
  t.same(verdictsOf({ budget: 0 }, 0, 2, 3), ['kept', 'kept', 'worse'])
  t.same(verdictsOf({ budget: 100 }, Number.NaN), ['worse'])
})

t.test('a figure can have a margin of its own', async (t) => {
  t.same(verdictsOf({ budget: 100, percent: 0 }, 102, 103), ['kept', 'worse'])
})

t.test('a gain counts only if it exceeds half of the margin', async (t) => {
  t.same(verdictsOf({ budget: 100 }, 94, 93), ['kept', 'better'])
})

t.test('a known miss fails if it gets worse, and also once it meets its budget', async (t) => {
  const verdicts = verdictsOf({ budget: 100, known: 500 }, 553, 500, 300, 112)
  t.same(verdicts, ['worse', 'known', 'better', 'mended'])
  t.same(verdicts.map(isFailure), [true, false, false, true])
})

t.test('a figure without a budget fails, and so does a budget without a figure', async (t) => {
  const verdicts = (isComplete: boolean) => [
    ...compareWithBudgets(sheetWith({ budget: 1 }), { 'shout calls': 1 }, isComplete).values(),
  ]
  t.same(verdicts(true), ['new', 'gone'])
  t.ok(verdicts(true).every(isFailure))
  t.same(verdicts(false), ['new'], 'unless only some figures were measured')
})

t.test('a worse figure is measured again, and its least value counts', async (t) => {
  const best = (...values: number[]) =>
    measureBest(sheetWith({ budget: 100 }), 3, async () => ({ [NAME]: values.shift()! }))
  t.same(await best(105, 1), { [NAME]: 105 })
  t.same(await best(120, 101, 1), { [NAME]: 101 })
  t.same(await best(130, 120, 140, 1), { [NAME]: 120 })
})

t.test('saving lowers budgets and known misses, and does not raise them', async (t) => {
  t.same(save({ budget: 100 }, { [NAME]: 50 }), { [NAME]: { budget: 50 } })
  t.same(save({ budget: 100 }, { [NAME]: 110 }), { [NAME]: { budget: 100 } })
  t.same(save({ budget: 100 }, { [NAME]: 200 }), { [NAME]: { budget: 100 } })
  t.same(save({ budget: 9, known: 99 }, { [NAME]: 50 }), { [NAME]: { budget: 9, known: 50 } })
  t.same(save({ budget: 9, known: 99 }, { [NAME]: 10 }), { [NAME]: { budget: 9 } })
  t.same(save({ budget: 100 }, { 'shout calls': 7 }), { 'shout calls': { budget: 7 } })
})

t.test('saving takes a worse figure as the budget or as a known miss, if asked to', async (t) => {
  t.same(save({ budget: 9 }, { [NAME]: 99 }, 'accept'), { [NAME]: { budget: 99 } })
  t.same(save({ budget: 9 }, { [NAME]: 99 }, 'known'), { [NAME]: { budget: 9, known: 99 } })
})

t.test('the figures of another build only lower budgets', async (t) => {
  const adopt = (value: number) =>
    adoptBetter(sheetWith({ budget: 9, known: 99 }), { [NAME]: value }).figures[NAME]
  t.same(adopt(5), { budget: 5, known: 99 })
  t.same(adopt(500), { budget: 9, known: 99 })
})

t.test('each way to allow more is found, and no way to allow less', async (t) => {
  const before = sheetWith({ budget: 100 })
  const find = (after: Sheet | undefined) => findLoosenings(before, after).join()
  t.match(find(sheetWith({ budget: 101 })), 'rose from 100 to 101')
  t.match(find(sheetWith({ budget: 50, known: 101 })), 'known to be 101')
  t.match(find(sheetWith({ budget: 100 }, 11)), 'wider margin')
  t.match(find(sheetWith({ budget: 99, plus: 3 })), 'wider margin')
  t.match(find({ ...before, figures: {} }), 'whisper calls was removed')
  t.match(find({ ...before, holdsFor: 'Node.js 99' }), 'now hold for Node.js 99')
  t.match(find(undefined), 'the file was removed')
  t.equal(find(sheetWith({ budget: 99 }, 9)), '')
  t.equal(find(sheetWith({ budget: 50, known: 100 })), '')
  t.equal(find({ ...before, figures: { ...before.figures, 'shout calls': { budget: 1 } } }), '')
})

t.test('a sheet is written with one figure a line', async (t) => {
  const sheet = sheetWith({ budget: 9, known: 99 })
  t.match(formatSheet(sheet), '\n    "whisper calls": { "budget": 9, "known": 99 }\n')
  t.same(JSON.parse(formatSheet(sheet)), sheet)
})
