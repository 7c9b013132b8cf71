// Writes a workbook as a stream, in the SpreadsheetML of ECMA-376. Each cell has its own type, so a
// spreadsheet guesses nothing, whatever its language.

import { constants, crc32, deflateRawSync } from 'node:zlib'
import { STYLES } from './xlsx-cells.ts'
import { type Sheet, SheetWriter } from './xlsx-sheet.ts'
import { type ZipContent, ZipWriter } from './zip.ts'

/** The rows of a sheet below its head. */
export const ROWS_MAX = 2 ** 20 - 1
const PIECE_LENGTH = 65_536
/** An empty last block of Deflate. */
const DEFLATE_END = Uint8Array.of(3, 0)

const XML = '<?xml version="1.0" encoding="UTF-8" standalone="yes"?>\n'
const SCHEMAS = 'http://schemas.openxmlformats.org'
const MAIN = `xmlns="${SCHEMAS}/spreadsheetml/2006/main"`
const RELATIONSHIPS = `${SCHEMAS}/officeDocument/2006/relationships`
const TYPES = 'application/vnd.openxmlformats-officedocument.spreadsheetml'

/**
 * The bytes of a workbook. A piece may be empty, which shows that the work goes on.
 * @param sheets is asked for the next one when the last one is written.
 */
export async function* xlsxOf(sheets: AsyncIterable<Sheet>): AsyncGenerator<Uint8Array> {
  const zip = new ZipWriter()
  const add = (name: string, texts: AsyncIterable<string> | Iterable<string>) =>
    zip.add({ name }, deflated(texts))

  // Some programs recognize the format by the first files.
  yield* add('_rels/.rels', [relationshipsOf([['officeDocument', 'xl/workbook.xml']])])
  yield* add('xl/styles.xml', [`${XML}<styleSheet ${MAIN}>${STYLES}</styleSheet>`])
  const written: SheetWriter[] = []
  for await (const sheet of sheets) {
    const writer = new SheetWriter(sheet)
    yield* add(`xl/${sheetPath(written.length)}`, xmlOfSheet(writer))
    written.push(writer)
  }

  const names = written.map(({ name }) => name)
  const links = names.map((_, index) => ['worksheet', sheetPath(index)] as const)
  yield* add('xl/_rels/workbook.xml.rels', [relationshipsOf([...links, ['styles', 'styles.xml']])])
  yield* add('xl/workbook.xml', [xmlOfWorkbook(written)])
  yield* add('[Content_Types].xml', [contentTypesOf(names)])
  yield zip.end()
}

function sheetPath(index: number): string {
  return `worksheets/sheet${index + 1}.xml`
}

function relationshipsOf(links: readonly (readonly [type: string, target: string])[]): string {
  const items = links.map(
    ([type, target], index) =>
      `<Relationship Id="rId${index + 1}" Type="${RELATIONSHIPS}/${type}" Target="${target}"/>`,
  )
  const namespace = `${SCHEMAS}/package/2006/relationships`
  return `${XML}<Relationships xmlns="${namespace}">${items.join('')}</Relationships>`
}

function xmlOfWorkbook(written: readonly SheetWriter[]): string {
  const sheets = written.map(
    ({ name }, index) => `<sheet name="${name}" sheetId="${index + 1}" r:id="rId${index + 1}"/>`,
  )
  const definedNames = written.map((sheet, index) => sheet.definedNames(index))
  return [
    `${XML}<workbook ${MAIN} xmlns:r="${RELATIONSHIPS}"><bookViews><workbookView/></bookViews>`,
    `<sheets>${sheets.join('')}</sheets>`,
    `<definedNames>${definedNames.join('')}</definedNames></workbook>`,
  ].join('')
}

function contentTypesOf(names: readonly string[]): string {
  const override = (path: string, type: string): string =>
    `<Override PartName="/xl/${path}" ContentType="${TYPES}.${type}+xml"/>`
  return [
    `${XML}<Types xmlns="${SCHEMAS}/package/2006/content-types">`,
    '<Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>',
    '<Default Extension="xml" ContentType="application/xml"/>',
    override('workbook.xml', 'sheet.main'),
    override('styles.xml', 'styles'),
    ...names.map((_, index) => override(sheetPath(index), 'worksheet')),
    '</Types>',
  ].join('')
}

async function* xmlOfSheet(writer: SheetWriter): AsyncGenerator<string> {
  yield `${XML}<worksheet ${MAIN}>`
  yield* writer.xml()
  yield '</worksheet>'
}

/** Packs each piece by itself, so that no compressor stays open while the next one is awaited. */
async function* deflated(texts: AsyncIterable<string> | Iterable<string>): ZipContent {
  let sum = 0
  let bytes = 0
  let waiting = ''
  function pack(): Uint8Array {
    const plain = Buffer.from(waiting)
    waiting = ''
    sum = crc32(plain, sum)
    bytes += plain.length
    return deflateRawSync(plain, { level: 1, finishFlush: constants.Z_SYNC_FLUSH })
  }

  for await (const text of texts) {
    waiting += text
    yield waiting.length < PIECE_LENGTH ? new Uint8Array() : pack()
  }
  if (waiting !== '') yield pack()
  yield DEFLATE_END
  return { sum, bytes }
}
