// Writes a workbook as a stream, in the SpreadsheetML of ECMA-376. Each cell has its own type, so a
// spreadsheet guesses nothing, whatever its language.

import { constants, crc32, deflateRawSync } from 'node:zlib'
import { type ZipContent, ZipWriter } from './zip.ts'

/** The rows of a sheet below its head. */
export const ROWS_MAX = 2 ** 20 - 1
const TEXT_LENGTH_MAX = 32_767
const DAY_MS = 86_400_000
/** A spreadsheet counts days from 30 December 1899. */
const DAYS_TO_1970 = 25_569
const PIECE_LENGTH = 65_536
/** An empty last block of Deflate. */
const DEFLATE_END = Uint8Array.of(3, 0)

const XML = '<?xml version="1.0" encoding="UTF-8" standalone="yes"?>\n'
const SCHEMAS = 'http://schemas.openxmlformats.org'
const MAIN = `xmlns="${SCHEMAS}/spreadsheetml/2006/main"`
const RELATIONSHIPS = `${SCHEMAS}/officeDocument/2006/relationships`
const TYPES = 'application/vnd.openxmlformats-officedocument.spreadsheetml'

/** The indexes of the formats in STYLES. */
const FORMATS = { head: 1, day: 2, month: 3, time: 4 } as const
const STYLES = [
  `<styleSheet ${MAIN}>`,
  '<numFmts count="2"><numFmt numFmtId="164" formatCode="yyyy\\-mm"/>',
  '<numFmt numFmtId="165" formatCode="yyyy\\-mm\\-dd\\ hh:mm:ss"/></numFmts>',
  '<fonts count="2"><font><sz val="11"/><name val="Calibri"/></font>',
  '<font><b/><sz val="11"/><name val="Calibri"/></font></fonts>',
  '<fills count="2"><fill><patternFill patternType="none"/></fill>',
  '<fill><patternFill patternType="gray125"/></fill></fills>',
  '<borders count="1"><border/></borders>',
  '<cellStyleXfs count="1"><xf numFmtId="0" fontId="0" fillId="0" borderId="0"/></cellStyleXfs>',
  '<cellXfs count="5"><xf numFmtId="0" fontId="0"/><xf numFmtId="0" fontId="1" applyFont="1"/>',
  // Format 14 is the date of the reader's language.
  ...[14, 164, 165].map((id) => `<xf numFmtId="${id}" fontId="0" applyNumberFormat="1"/>`),
  '</cellXfs></styleSheet>',
].join('')

/** A local date, which a spreadsheet has without a zone. */
export interface DateCell {
  /** The milliseconds since 1970 that a clock in UTC would have at the same reading. */
  readonly wall: number
  readonly format: 'day' | 'month' | 'time'
}

export type Cell = string | number | boolean | DateCell | undefined

/** A part of a sheet. The first with content has the `head`. */
export interface SheetPart {
  readonly head?: readonly string[]
  readonly rows?: readonly (readonly Cell[])[]
}

export interface Sheet {
  readonly name: string
  readonly parts: AsyncIterable<SheetPart> | Iterable<SheetPart>
}

/**
 * The bytes of a workbook. A piece may be empty, which shows that the work goes on.
 * @param sheets is asked for the next one when the last one is written.
 */
export async function* xlsxOf(sheets: AsyncIterable<Sheet>): AsyncGenerator<Uint8Array> {
  const zip = new ZipWriter()
  const add = (name: string, texts: AsyncIterable<string> | Iterable<string>) =>
    zip.add({ name: Buffer.from(name) }, deflated(texts))

  // Some programs recognize the format by the first files.
  yield* add('_rels/.rels', [relationshipsOf([['officeDocument', 'xl/workbook.xml']])])
  yield* add('xl/styles.xml', [XML + STYLES])
  const names: string[] = []
  for await (const { name, parts } of sheets)
    yield* add(`xl/${sheetPath(names.push(name) - 1)}`, xmlOfSheet(parts))

  const links = names.map((_, index) => ['worksheet', sheetPath(index)] as const)
  yield* add('xl/_rels/workbook.xml.rels', [relationshipsOf([...links, ['styles', 'styles.xml']])])
  yield* add('xl/workbook.xml', [xmlOfWorkbook(names)])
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

function xmlOfWorkbook(names: readonly string[]): string {
  const sheets = names.map(
    (name, index) => `<sheet name="${name}" sheetId="${index + 1}" r:id="rId${index + 1}"/>`,
  )
  const views = '<bookViews><workbookView/></bookViews>'
  return `${XML}<workbook ${MAIN} xmlns:r="${RELATIONSHIPS}">${views}<sheets>${sheets.join('')}</sheets></workbook>`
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

async function* xmlOfSheet(parts: Sheet['parts']): AsyncGenerator<string> {
  const columns: string[] = []
  let count = 0
  function xmlOfRow(cells: readonly Cell[], style = ''): string {
    let xml = `<row r="${++count}">`
    for (const [index, cell] of cells.entries()) {
      columns[index] ??= columnNameOf(index)
      if (cell !== undefined)
        xml += `<c r="${columns[index]}${count}"${style}${xmlOfCell(cell)}</c>`
    }
    return `${xml}</row>`
  }

  for await (const { head, rows = [] } of parts) {
    if (head) yield startOfSheet(head) + xmlOfRow(head, ` s="${FORMATS.head}"`)
    yield rows.map((cells) => xmlOfRow(cells)).join('')
  }
  yield '</sheetData></worksheet>'
}

/** The head stays in view, and each column is wide enough for a date with its time. */
function startOfSheet(head: readonly string[]): string {
  const widths = head.map((name, index) => {
    const width = Math.min(40, Math.max(20, name.length + 2))
    return `<col min="${index + 1}" max="${index + 1}" width="${width}" customWidth="1"/>`
  })
  const pane = '<pane ySplit="1" topLeftCell="A2" activePane="bottomLeft" state="frozen"/>'
  const views = `<sheetViews><sheetView workbookViewId="0">${pane}</sheetView></sheetViews>`
  return `${XML}<worksheet ${MAIN}>${views}<cols>${widths.join('')}</cols><sheetData>`
}

function columnNameOf(index: number): string {
  const letter = String.fromCharCode(65 + (index % 26))
  return index < 26 ? letter : columnNameOf(Math.floor(index / 26) - 1) + letter
}

/** The rest of the start tag of a cell, and its content. */
function xmlOfCell(cell: NonNullable<Cell>): string {
  if (typeof cell === 'boolean') return ` t="b"><v>${Number(cell)}</v>`
  if (typeof cell === 'number' && Number.isFinite(cell)) return `><v>${cell}</v>`
  if (typeof cell === 'object')
    return ` s="${FORMATS[cell.format]}"><v>${cell.wall / DAY_MS + DAYS_TO_1970}</v>`
  return ` t="inlineStr"><is><t xml:space="preserve">${escaped(String(cell))}</t></is>`
}

/** XML has no control characters, so the format spells them as `_x001B_`. */
function escaped(text: string): string {
  const cut = text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX - 1)}…` : text
  return cut.replace(/[&<>]|_(?=x[\da-fA-F]{4}_)|(?![\t\n])[\p{Cc}\ufffe\uffff]/gu, (character) => {
    const code = character.charCodeAt(0)
    return '&<>'.includes(character) ? `&#${code};` : `_x${code.toString(16).padStart(4, '0')}_`
  })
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
