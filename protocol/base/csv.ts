// Writes cells for a spreadsheet (RFC 4180).

/** Without the byte order mark, Excel does not read UTF-8. */
export const CSV_START = '\ufeff'

/** A spreadsheet may also begin a cell after a semicolon or a tab, whatever the quotes say. */
const FORMULA = /(^|[;\t\r\n])(?=[\s"\p{C}]*[-+=@＝＋－＠])/gu
const NUMBER = /^(-?\d+(\.\d+)?(e[-+]?\d+)?)?$/

/** The first line of a file. */
export function headOf(names: readonly string[]): string {
  const cells = names.map((name) => (/^[\w.]+$/.test(name) ? name : cellOf(name)))
  return `${CSV_START}${cells.join()}\n`
}

/**
 * Prevents CSV formula injection: peers choose these strings, and a leading apostrophe disables a
 * formula. Numbers and lists of them stay as they are, or a frost would be missing from a sum.
 */
export function cellOf(text: string): string {
  if (text.split(/[,;[\]]/).every((part) => NUMBER.test(part.trim()))) return `"${text}"`
  return `"${text.replace(FORMULA, "$1'").replaceAll('"', '""')}"`
}
