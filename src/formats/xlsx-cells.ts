// The cells of a workbook: their types, their formats, and how wide they are.

const TEXT_LENGTH_MAX = 32_767
const DAY_MS = 86_400_000
/** A spreadsheet counts days from 30 December 1899. */
const DAYS_TO_1970 = 25_569
/** A spreadsheet keeps this many digits of a number. */
export const DIGITS_MAX = 15
/** A spreadsheet rounds a number without a format to the width of its column. */
const NUMBER_WIDTH_MAX = 12
const DATE_WIDTHS = { day: 10, month: 7, time: 18 } as const
/** These take the room of two digits. */
const WIDE = /[\u2e80-\ud7a3\uff00-\uff60]/g

/** The indexes of the styles. That of a number with N decimals is N after `whole`. */
const STYLE = { head: 1, paragraph: 2, day: 3, month: 4, time: 5, share: 6, whole: 7 } as const
/** The formats of the styles from `month` on. */
const FORMAT_CODES = [
  'yyyy\\-mm',
  'yyyy\\-mm\\-dd\\ hh:mm:ss',
  '0.0%',
  '0',
  ...Array.from({ length: DIGITS_MAX }, (_, index) => `0.${'0'.repeat(index + 1)}`),
]
/** Lower ids are those of built-in formats. */
const FIRST_FORMAT_ID = 164
/** The date of the reader's language. */
const DAY_FORMAT_ID = 14

/** The content of the style sheet. */
export const STYLES: string = [
  `<numFmts count="${FORMAT_CODES.length}">`,
  ...FORMAT_CODES.map(
    (code, index) => `<numFmt numFmtId="${FIRST_FORMAT_ID + index}" formatCode="${code}"/>`,
  ),
  '</numFmts>',
  '<fonts count="2"><font><sz val="11"/><name val="Calibri"/></font>',
  '<font><b/><sz val="11"/><name val="Calibri"/></font></fonts>',
  '<fills count="2"><fill><patternFill patternType="none"/></fill>',
  '<fill><patternFill patternType="gray125"/></fill></fills>',
  '<borders count="1"><border/></borders>',
  '<cellStyleXfs count="1"><xf numFmtId="0" fontId="0" fillId="0" borderId="0"/></cellStyleXfs>',
  `<cellXfs count="${STYLE.month + FORMAT_CODES.length}"><xf xfId="0" numFmtId="0" fontId="0"/>`,
  '<xf xfId="0" numFmtId="0" fontId="1" applyFont="1" applyAlignment="1">',
  '<alignment vertical="top" wrapText="1"/></xf>',
  '<xf xfId="0" numFmtId="0" fontId="0" applyAlignment="1"><alignment vertical="top" wrapText="1"/></xf>',
  ...[DAY_FORMAT_ID, ...FORMAT_CODES.map((_, index) => FIRST_FORMAT_ID + index)].map(
    (id) => `<xf xfId="0" numFmtId="${id}" fontId="0" applyNumberFormat="1"/>`,
  ),
  '</cellXfs>',
  // Without this, LibreOffice gives plain cells another font.
  '<cellStyles count="1"><cellStyle name="Normal" xfId="0" builtinId="0"/></cellStyles>',
].join('')

/** A local date, which a spreadsheet has without a zone. */
export interface DateCell {
  /** The milliseconds since 1970 that a clock in UTC would have at the same reading. */
  readonly wall: number
  readonly format: 'day' | 'month' | 'time'
}

/** An exact number that is rounded only for the eye. */
interface NumberCell {
  readonly number: number
  /** A percentage, or from 0 to DIGITS_MAX decimals. */
  readonly format: 'share' | number
}

/** A text that goes on in further lines. */
interface TextCell {
  readonly text: string
  readonly format: 'head' | 'paragraph'
}

export type Cell = string | number | boolean | DateCell | NumberCell | TextCell | undefined

/** The rest of the start tag of a cell, and its content. */
export function xmlOfCell(cell: NonNullable<Cell>): string {
  if (typeof cell === 'boolean') return ` t="b"><v>${Number(cell)}</v>`
  if (typeof cell === 'number' && Number.isFinite(cell)) return `><v>${cell}</v>`
  if (typeof cell !== 'object')
    return ` t="inlineStr"><is><t xml:space="preserve">${escaped(String(cell))}</t></is>`

  const { format } = cell
  const style = typeof format === 'number' ? STYLE.whole + format : STYLE[format]
  return ` s="${style}"${xmlOfCell(contentOf(cell))}`
}

/** How many lines a cell needs in a column of this width. */
export function lineCountOf(cell: Cell, width: number): number {
  if (typeof cell !== 'object' || !('text' in cell)) return 1
  let count = 0
  let room = -1
  for (const length of cell.text.split(' ').map(widthOf)) {
    if (length > room) {
      count += Math.ceil(length / width)
      room = width
    }
    room -= length + 1
  }
  return count
}

function contentOf(cell: DateCell | NumberCell | TextCell): string | number {
  if ('wall' in cell) return cell.wall / DAY_MS + DAYS_TO_1970
  return 'text' in cell ? cell.text : cell.number
}

/** About how many digits would fill the room of a cell. */
export function widthOf(cell: NonNullable<Cell>): number {
  if (typeof cell === 'string') return cell.replace(WIDE, '00').length
  // The reader's language may have a longer word than FALSE.
  if (typeof cell === 'boolean') return 7
  if (typeof cell === 'number')
    return Math.max(cell.toFixed().length, Math.min(NUMBER_WIDTH_MAX, String(cell).length))

  if ('wall' in cell) return DATE_WIDTHS[cell.format]
  if ('text' in cell) return widthOf(cell.text)
  return cell.format === 'share' ? '100.0%'.length : cell.number.toFixed(cell.format).length
}

/** XML has no control characters, so the format spells them as `_x001B_`. */
function escaped(text: string): string {
  const cut = text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX - 1)}…` : text
  return cut.replace(/[&<>]|_(?=x[\da-fA-F]{4}_)|(?![\t\n])[\p{Cc}\ufffe\uffff]/gu, (character) => {
    const code = character.charCodeAt(0)
    return '&<>'.includes(character) ? `&#${code};` : `_x${code.toString(16).padStart(4, '0')}_`
  })
}
