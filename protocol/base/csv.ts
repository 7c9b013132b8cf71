// Writes cells for a spreadsheet (RFC 4180).

/** Without the byte order mark, Excel does not read UTF-8. */
export const CSV_START = '\ufeff'

/** A spreadsheet may also begin a cell after a semicolon or a tab, whatever the quotes say. */
const FORMULA = /(^|[,;\t\r\n])(?=[\s"\p{C}]*[-+=@＝＋－＠])/gu

/**
 * Prevents CSV formula injection: peers choose these strings, and a leading apostrophe disables a
 * formula.
 */
export function cellOf(text: string): string {
  return `"${text.replace(FORMULA, "$1'").replaceAll('"', '""')}"`
}
