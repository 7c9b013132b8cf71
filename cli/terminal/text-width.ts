// How many columns of a terminal a text takes, and where it breaks into rows: before words, if
// possible. East Asian characters and emoji take two columns; marks that combine with the character
// before them take none.

import { eastAsianWidth } from 'get-east-asian-width'
import { STYLE } from './control-characters.ts'

/** Created lazily, because that takes some milliseconds and most texts are ASCII. */
let segmenter: Intl.Segmenter | undefined

/**
 * Text is segmented in windows of this length, because Intl.Segmenter takes quadratic time in
 * Node.js 20.
 */
const WINDOW_LENGTH = 256
const ASCII = /^[\x20-\x7e]*$/

/** One visible character: its place in the text, and how many columns it takes. */
export interface Grapheme {
  readonly text: string
  readonly index: number
  readonly width: number
}

/** The characters of a text, one after the other. */
export function graphemes(text: string): Grapheme[] {
  // Fast path: segmenting is slow, and most typed text is ASCII.
  if (ASCII.test(text)) {
    return Array.from(text, (character, index) => ({ text: character, index, width: 1 }))
  }
  segmenter ??= new Intl.Segmenter(undefined, { granularity: 'grapheme' })
  const found: Grapheme[] = []
  for (let start = 0; start < text.length; ) {
    let end = start + WINDOW_LENGTH
    if ((text.codePointAt(end - 1) ?? 0) > 0xffff) end++
    const segments = [...segmenter.segment(text.slice(start, end))]
    // The last character may continue in the next window.
    if (end < text.length && segments.length > 1) segments.pop()
    for (const { segment } of segments) {
      found.push({ text: segment, index: start, width: graphemeWidth(segment) })
      start += segment.length
    }
  }
  return found
}

/** The columns that a text takes in a single row. It must have no escape sequences. */
export function textWidth(text: string): number {
  if (ASCII.test(text)) return text.length
  return graphemes(text).reduce((sum, { width }) => sum + width, 0)
}

function graphemeWidth(grapheme: string): number {
  if (/^[\p{Cc}\p{Mn}\p{Me}\p{Cf}]+$/u.test(grapheme)) return 0
  if (/^\p{Emoji_Presentation}|\ufe0f/u.test(grapheme)) return 2
  return eastAsianWidth(grapheme.codePointAt(0) ?? 0)
}

/** A text in rows. */
export interface Rows {
  readonly rows: readonly { readonly text: string; readonly width: number }[]
  /** The place of the cursor. */
  readonly row: number
  readonly column: number
}

/**
 * Breaks a text into rows of at most `columns`, before words where that is possible. If the last
 * row is full, the cursor stands in a new one.
 */
export function breakRows(
  text: string,
  { columns, cursor }: { readonly columns: number; readonly cursor: number },
): Rows {
  const starts = [0, ...rowStarts(graphemes(text), { columns })]
  const rows = starts.map((start, index) => {
    const row = text.slice(start, starts[index + 1])
    return { text: row, width: textWidth(row) }
  })
  const row = starts.findLastIndex((start) => start <= cursor)
  const start = starts[row] ?? 0
  const before = graphemes(text.slice(start, starts[row + 1])).filter(
    (character) => start + character.index + character.text.length <= cursor,
  )
  const column = before.reduce((sum, { width }) => sum + width, 0)
  if (column < columns) return { rows, row, column }
  return { rows: [...rows, { text: '', width: 0 }], row: row + 1, column: 0 }
}

/** A text without the escape sequences for its colours and weights. */
export function withoutStyles(text: string): string {
  return text.replaceAll(STYLE, '')
}

/**
 * Breaks a line at words and indents the further rows. Keeps escape sequences for styles. A long
 * URL is left for the terminal to wrap, which can then still open it.
 */
export function wrapLine(
  line: string,
  { columns, indent }: { readonly columns: number; readonly indent: number },
): string {
  if (line.length <= columns && ASCII.test(line)) return line
  const plain = withoutStyles(line)
  // The space between a full row and a long word needs no row of its own.
  const starts = rowStarts(unbreakablePieces(plain), { columns, indent }).filter(
    (start, index, all) => plain.slice(all[index - 1] ?? start, start) !== ' ',
  )
  if (starts.length === 0) return line

  const margin = `\n${' '.repeat(indent)}`
  let wrapped = ''
  let position = 0
  let next = 0

  for (const [index, part] of line.split(STYLE).entries()) {
    // split() alternates between text and style sequences.
    if (index % 2 === 1) {
      wrapped += part
      continue
    }

    let taken = 0
    for (let start = starts[next]; start !== undefined && start < position + part.length; ) {
      wrapped += part.slice(taken, start - position).trimEnd() + margin
      taken = start - position + (part[start - position] === ' ' ? 1 : 0)
      start = starts[++next]
    }
    wrapped += part.slice(taken)
    position += part.length
  }

  return wrapped
}

/** The characters of a text, in which a word with a URL counts as one. */
function unbreakablePieces(text: string): Grapheme[] {
  return [...text.matchAll(/[^ ]+| +/g)].flatMap(({ 0: word, index }) =>
    word.includes('://')
      ? [{ text: word, index, width: textWidth(word) }]
      : graphemes(word).map((character) => ({ ...character, index: index + character.index })),
  )
}

/**
 * The start index of each row after the first. Rows break at spaces and next to wide characters,
 * and inside words wider than a row.
 */
function rowStarts(
  pieces: readonly Grapheme[],
  { columns, indent = 0 }: { readonly columns: number; readonly indent?: number },
): number[] {
  const starts: number[] = []
  let width = 0
  let rowStart = 0
  /** The last place for a break, and the width of the row up to there. */
  let place = { index: 0, width: 0 }
  for (const { text: character, index, width: own } of pieces) {
    const isSpace = character === ' '
    if (isSpace || own === 2) place = { index, width }
    if (width + own > columns && index > rowStart) {
      if (place.index <= rowStart) place = { index, width }
      rowStart = place.index
      starts.push(rowStart)
      width = indent + width - place.width
    }
    width += own
    if (isSpace || own === 2) place = { index: index + character.length, width }
  }
  return starts
}
