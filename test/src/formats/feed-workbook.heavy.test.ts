/** The workbook of an export. */

import { appendFileSync, writeFileSync } from 'node:fs'
import { buffer } from 'node:stream/consumers'
import t from 'tap'
import { workbookOf } from '../../../src/formats/feed-workbook.ts'
import { ROWS_MAX } from '../../../src/formats/xlsx.ts'
import { createLyre } from '../../../src/index.ts'
import { newFolder } from '../../support/folders.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { sheetsOf, unzip } from '../../support/workbooks.ts'

const JUNE = { since: '2026-06-01', until: '2026-06-03', timeZone: 'Europe/Berlin' }
const AT = Date.parse('2026-06-01T00:30+02:00')

function lineOf(number, value) {
  const id = `${'a'.repeat(16)}-${number}`
  return `{"id":"${id}","writer":"hall","writtenAt":${AT},"savedAt":${AT},"ageMs":0,"value":${value}}\n`
}

function bytesOf(folder, options = {}, said = []) {
  const lyre = createLyre({ interface: '127.0.0.1', networkKey: false })
  const all = { folder, ...JUNE, onGap: ({ text }) => said.push(text), onWarning() {}, ...options }
  return buffer(workbookOf(lyre, all, (text) => said.push(text)))
}

async function sheetsIn(folder, options) {
  const said = []
  return { ...sheetsOf(await bytesOf(folder, options, said)), said }
}

t.test('it has local dates, numbers and texts, and names each gap once', async (t) => {
  const folder = newFolder(t)
  const first = JSON.stringify({ warmth: -1.5, isOpen: true, note: '=1<2\x1b_x0041_' })
  writeFileSync(`${folder}/00000001.ndjson`, lineOf(1, first) + lineOf(3, '{"note":"007"}'))
  const { Days, Entries, Coverage, said } = await sheetsIn(folder)

  const figures = ['min', 'mean', 'max', 'sum'].map((name) => `warmth.${name}`)
  t.strictSame(Days, [
    ['day', 'offset', 'writer', 'count', ...figures, 'isOpen.share'],
    [{ date: '2026-06-01T00:00' }, '+02:00', 'hall', 2, -1.5, -1.5, -1.5, -1.5, 1],
    [{ date: '2026-06-02T00:00' }, '+02:00', 'hall', 0],
  ])
  const time = [{ date: '2026-06-01T00:30' }, '+02:00']
  t.strictSame(Entries.slice(1), [
    [...time, time[0], 'hall', -1.5, true, '=1&#60;2_x001b__x005f_x0041_'],
    [...time, time[0], 'hall', '007'],
  ])
  t.match(said, { length: 1, 0: /lacks 1 entry of hall/ })
  const partial = 'only 1 with a number in warmth, only 1 with a number in isOpen'
  t.strictSame(Coverage.slice(1), [
    ['hall', 2, ...time, ...time, 47.5, ...time, partial],
    [],
    ['Gap', said[0]],
  ])
  t.same(Object.keys(await sheetsIn(folder, { every: 'month' })), ['Months', 'Coverage', 'said'])
})

t.test('each text that a summary counts is a number, and other texts stay', async (t) => {
  const folder = newFolder(t)
  const texts = ['007.5', '1.2.3', '1234567890123456', '1.5e3']
  const lines = ['4.10', '-0.5', '42', '1234567890.12345', ...texts].map((text, index) =>
    lineOf(index + 1, `"${text}"`),
  )
  writeFileSync(`${folder}/00000001.ndjson`, lines.join(''))

  const { Entries } = await sheetsIn(folder)
  t.strictSame(
    Entries.map((row) => row.at(-1)),
    ['value', 4.1, -0.5, 42, 1234567890.12345, ...texts],
  )
})

t.test('it is laid out for print, and rounds only by formats', async (t) => {
  const folder = newFolder(t)
  const values = ['"1.000"', 1, 2, `"${'x'.repeat(30)}"`]
  writeFileSync(`${folder}/00000001.ndjson`, values.map((one, at) => lineOf(at + 1, one)).join(''))
  const files = unzip(await bytesOf(folder))
  const [days, entries] = [1, 2].map((number) => files.get(`xl/worksheets/sheet${number}.xml`))

  function formatOf(sheet, value) {
    const styles = files.get('xl/styles.xml')
    const ids = styles.split('<cellXfs')[1].match(/numFmtId="\d+"/g)
    const [, style] = sheet.match(`s="(\\d+)"><v>${value}<`)
    return styles.match(`${ids[style]} formatCode="(.*?)"`)[1]
  }
  t.same([formatOf(days, 1.333_333_333_33), formatOf(entries, 1)], ['0.00', '0.000'])
  t.same(entries.match(/(?<= width=")\d+/g), [20, 9, 20, 9, 32])
  t.match(days, /fitToPage="1".*<autoFilter ref="A1:H3".*fitToWidth="1"/)
})

t.test('with more entries than a sheet has rows, it has hours and says so', async (t) => {
  const folder = newFolder(t)
  for (let first = 1; first <= ROWS_MAX + 1; first += 2 ** 15) {
    const lines = Array.from({ length: 2 ** 15 }, (_, index) => lineOf(first + index, 1))
    const name = String(Math.ceil(first / 2 ** 15)).padStart(8, '0')
    appendFileSync(`${folder}/${name}.ndjson`, lines.join(''))
  }
  const { Hours, Entries, Coverage, said } = await sheetsIn(folder)
  t.same([Entries, Hours.length, Hours[1][3]], [undefined, 49, ROWS_MAX + 1])
  t.match(said, wholeList([/hours instead/]))
  t.same(Coverage.at(-1), ['Note', said[0]])

  const longer = await sheetsIn(folder, { since: '1900-01-01', timeZone: 'UTC' })
  t.same(Object.keys(longer), ['Days', 'Coverage', 'said'], 'unless the hours are too many')
  t.match(longer.said, wholeList([/only the days/]))
})
