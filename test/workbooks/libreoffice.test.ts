/** LibreOffice Calc finds the same cells in the workbooks of the other tests as those tests do. */

import { execFile } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import t from 'tap'
import { newFolder } from '../support/folders.ts'
import { sheetsOf } from '../support/workbooks.ts'

const WRITERS = [
  'test/src/formats/feed-workbook.heavy.test.ts',
  'test/cli/subcommands/feed-export.heavy.test.ts',
]
const run = promisify(execFile)

/** Both programs escape texts in their own way. */
function unescaped(xml) {
  const named = { lt: '<', gt: '>', amp: '&', quot: '"', apos: "'" }
  return xml
    .replace(/&(?:#(\d+)|(\w+));/g, (_, code, name) => named[name] ?? String.fromCodePoint(code))
    .replace(/\p{Cc}/gu, '')
}

function expectedOf(cell) {
  if (typeof cell !== 'string') return cell
  return unescaped(cell.replace(/_x(\w{4})_/g, (_, hex) => `&#${Number.parseInt(hex, 16)};`))
}

/** The cells that an element of a flat OpenDocument file stands for. */
function cellsOf([, attributes, content = '']) {
  const attribute = (name) => attributes.match(` ${name}="(.*?)"`)?.[1]
  const readers = {
    float: () => Number(attribute('office:value')),
    percentage: () => Number(attribute('office:value')),
    boolean: () => content.includes('TRUE'),
    date: () => ({ date: `${attribute('office:date-value')}T00:00`.slice(0, 16) }),
    string: () => unescaped(content.trim().replace(/<.*?>/g, '')),
  }
  // Some versions read a boolean as a formula with a number.
  const isBoolean = /^of:=(TRUE|FALSE)\(\)$/.test(attribute('table:formula'))
  const read = readers[isBoolean ? 'boolean' : attribute('office:value-type')]
  return read ? Array(Number(attribute('table:number-columns-repeated') ?? 1)).fill(read()) : []
}

function sheetsInDocument(xml) {
  const tables = xml.matchAll(/<table:table table:name="(\w+)".*?<\/table:table>/gs)
  const cells = /<table:table-cell([^>]*?)(?:\/>|>(.*?)<\/table:table-cell>)/gs
  return Array.from(tables, ([table, name]) => [name, [...table.matchAll(cells)].flatMap(cellsOf)])
}

t.test('LibreOffice reads each date, number and text', async (t) => {
  const folder = newFolder(t)
  const tap = ['node_modules/tap/dist/esm/run.mjs', '--disable-coverage', ...WRITERS]
  const { PATH, HOME } = process.env
  await run(process.execPath, tap, { env: { PATH, HOME, LYRE_WORKBOOKS: folder } })
  const files = readdirSync(folder).map((name) => join(folder, name))
  t.ok(files.length > WRITERS.length, 'the tests have written workbooks')

  const profile = `-env:UserInstallation=${pathToFileURL(newFolder(t))}`
  await run('soffice', [
    profile,
    '--headless',
    '--convert-to',
    'fods',
    '--outdir',
    folder,
    ...files,
  ])
  for (const file of files) {
    const sheets = Object.entries(sheetsOf(readFileSync(file)))
    t.strictSame(
      sheetsInDocument(readFileSync(file.replace(/xlsx$/, 'fods'), 'utf8')),
      sheets.map(([name, rows]) => [name, rows.flat().map(expectedOf)]),
    )
  }
})
