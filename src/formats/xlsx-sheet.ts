// Writes one sheet of a workbook as a stream, and lays it out for the screen and for paper.

import { type Cell, lineCountOf, widthOf, xmlOfCell } from './xlsx-cells.ts'

/** The widths stand before the rows, so about this much XML is held back and measured. */
const HELD_LENGTH_MAX = 4_000_000
const CELL_MARKUP_LENGTH = 32
/** Widths count digits. This one leaves room for the numbers of rows that were not measured. */
const UNMEASURED_WIDTH = 14
const WIDTH_MAX = 60
const PADDING = 2
/** With the padding, this is room for the button of the filter. */
const BUTTON_WIDTH = 1
const HEAD_LINES = 3
/** What A4 holds across at half the size. Smaller print cannot be read. */
const PAGE_WIDTH = 290
const LINE_POINTS = 15
const ROW_POINTS_MAX = 409

type Row = readonly Cell[]

/** A part of a sheet. The first with content has the `head`. */
export interface SheetPart {
  readonly head?: readonly string[]
  readonly rows?: readonly Row[]
}

export interface Sheet {
  readonly name: string
  readonly parts: AsyncIterable<SheetPart> | Iterable<SheetPart>
  /** How many columns say what a row is about. Each printed page repeats them. */
  readonly keyCount: number
  /** Sentences below the table, across its width. */
  readonly remarks?: readonly (readonly [kind: string, text: string])[]
}

export class SheetWriter {
  readonly #sheet: Sheet
  /** The letters of the columns. */
  #columns: readonly string[] = []
  #widths: number[] = []
  /** Those of the table, with its head. */
  #rowCount = 0

  constructor(sheet: Sheet) {
    this.#sheet = sheet
  }

  get name(): string {
    return this.#sheet.name
  }

  /** The content of the element `worksheet`. A piece may be empty. */
  async *xml(): AsyncGenerator<string> {
    let held: Row[] | undefined = []
    let heldLength = 0
    for await (const { head, rows = [] } of this.#sheet.parts) {
      yield held ? '' : this.#addRows(rows)
      if (held === undefined) continue

      if (head) held.push(this.#headOf(head))
      for (const row of rows) {
        heldLength += this.#measure(row)
        held.push(row)
      }
      if (heldLength < HELD_LENGTH_MAX) continue
      yield this.#start(UNMEASURED_WIDTH) + this.#addRows(held)
      held = undefined
    }

    if (held) yield this.#start(0) + this.#addRows(held)
    yield this.#end()
  }

  /** What the workbook has to know of the written sheet: its filter, and what each page repeats. */
  definedNames(index: number): string {
    const { name, keyCount } = this.#sheet
    const table = `${name}!$A$1:$${this.#columns.at(-1)}$${this.#rowCount}`
    const repeated = `${name}!$A:$${this.#columns[keyCount - 1]},${name}!$1:$1`
    return [
      `<definedName name="_xlnm._FilterDatabase" localSheetId="${index}" hidden="1">`,
      `${table}</definedName>`,
      `<definedName name="_xlnm.Print_Titles" localSheetId="${index}">${repeated}</definedName>`,
    ].join('')
  }

  #headOf(head: readonly string[]): Row {
    this.#columns = head.map((_, index) => columnNameOf(index))
    this.#widths = head.map((text) => {
      const words = text.split(' ').map(widthOf)
      return Math.max(...words, Math.ceil(widthOf(text) / HEAD_LINES)) + BUTTON_WIDTH
    })
    return head.map((text) => ({ text, format: 'head' }))
  }

  #addRows(rows: readonly Row[]): string {
    return rows.map((cells) => this.#xmlOfRow(++this.#rowCount, cells)).join('')
  }

  #xmlOfRow(number: number, cells: Row, widths: readonly number[] = this.#widths): string {
    let xml = ''
    let lineCount = 1
    for (const [index, cell] of cells.entries()) {
      if (cell === undefined) continue
      xml += `<c r="${this.#columns[index]}${number}"${xmlOfCell(cell)}</c>`
      lineCount = Math.max(lineCount, lineCountOf(cell, (widths[index] as number) - PADDING))
    }

    // Not every spreadsheet fits a row to its lines.
    const points = Math.min(ROW_POINTS_MAX, lineCount * LINE_POINTS)
    const height = lineCount > 1 ? ` ht="${points}" customHeight="1"` : ''
    return `<row r="${number}"${height}>${xml}</row>`
  }

  /** Widens the columns for a row, and returns about the length of its XML. */
  #measure(cells: Row): number {
    const widths = cells.map((cell) => widthOf(cell ?? ''))
    this.#widths = this.#widths.map((width, index) => Math.max(width, widths[index] ?? 0))
    return sumOf(widths) + cells.length * CELL_MARKUP_LENGTH
  }

  /** Settles the widths. The head stays in view. */
  #start(widthMin: number): string {
    this.#widths = this.#widths.map(
      (width) => Math.min(WIDTH_MAX, Math.max(widthMin, width)) + PADDING,
    )
    const columns = this.#widths.map(
      (width, index) =>
        `<col min="${index + 1}" max="${index + 1}" width="${width}" customWidth="1"/>`,
    )
    return [
      '<sheetPr><pageSetUpPr fitToPage="1"/></sheetPr><sheetViews><sheetView workbookViewId="0">',
      '<pane ySplit="1" topLeftCell="A2" activePane="bottomLeft" state="frozen"/>',
      `</sheetView></sheetViews><sheetFormatPr defaultRowHeight="${LINE_POINTS}"/>`,
      `<cols>${columns.join('')}</cols><sheetData>`,
    ].join('')
  }

  #end(): string {
    const { remarks = [] } = this.#sheet
    const last = this.#columns.at(-1)
    const first = this.#rowCount + 2
    const rows = remarks.map((remark, index) => this.#xmlOfRemark(first + index, remark))
    const merged = remarks.map(
      (_, index) => `<mergeCell ref="B${first + index}:${last}${first + index}"/>`,
    )

    return [
      ...(rows.length > 0 ? [this.#xmlOfRow(first - 1, []), ...rows] : []),
      `</sheetData><autoFilter ref="A1:${last}${this.#rowCount}"/>`,
      ...(rows.length > 0 ? ['<mergeCells>', ...merged, '</mergeCells>'] : []),
      this.#pageSetup(),
    ].join('')
  }

  #xmlOfRemark(number: number, remark: readonly string[]): string {
    const [kindWidth = 0, ...merged] = this.#widths
    const cells = remark.map((text): Cell => ({ text, format: 'paragraph' }))
    return this.#xmlOfRow(number, cells, [kindWidth, sumOf(merged)])
  }

  /** The footer has the names of the file and the sheet, and the number of the page. */
  #pageSetup(): string {
    const keysWidth = sumOf(this.#widths.slice(0, this.#sheet.keyCount))
    const pageCount = Math.ceil((sumOf(this.#widths) - keysWidth) / (PAGE_WIDTH - keysWidth)) || 1
    return [
      '<printOptions gridLines="1"/>',
      '<pageMargins left="0.4" right="0.4" top="0.5" bottom="0.7" header="0.3" footer="0.3"/>',
      `<pageSetup paperSize="9" orientation="landscape" fitToWidth="${pageCount}" fitToHeight="0"/>`,
      '<headerFooter><oddFooter>&amp;L&amp;F: &amp;A&amp;R&amp;P</oddFooter></headerFooter>',
    ].join('')
  }
}

function sumOf(widths: readonly number[]): number {
  return widths.reduce((sum, width) => sum + width, 0)
}

function columnNameOf(index: number): string {
  const letter = String.fromCharCode(65 + (index % 26))
  return index < 26 ? letter : columnNameOf(Math.floor(index / 26) - 1) + letter
}
