// Fills the text of one comment to a width. Paragraphs that fit keep their line breaks.

const TAG = /@(?:param|returns|throws|see|deprecated|internal|typeParam|module)\b/
const BEFORE_TAG = new RegExp(`(?<=\\S) +(?=${TAG.source})`)
const LIST_MARK = /^ *(?:-|\d+\.) /
/** Tools read these as one line. */
const DIRECTIVE = /^(?:biome-ignore|@ts-|shellcheck |c8 )/
/** Several spaces in a row align the columns of a table or a picture. */
const COLUMNS = /\S {3,}\S|^ *\|/
/** Short code, a link and a cited rule count as one word, so that a search still finds them. */
const WORD = /(?:`[^`]*`|\{@link [^}]*\}|\.md \d|\S)+/g
const WORD_LENGTH_MAX = 70
/** At the start of a line, these words would begin a list, a quotation, a heading or a tag. */
const MARKUP = /^(?:[-+*>#|]$|\d+\.$|@)/

/** Moves each JSDoc tag to the start of a line. */
export function splitAtTags(lines: readonly string[]): string[] {
  return lines.flatMap((line) => line.split(BEFORE_TAG))
}

export function fill(lines: readonly string[], width: number): string[] {
  const filled: string[] = []
  let isInCode = false
  for (let start = 0; start < lines.length; ) {
    const first = lines[start]!
    if (first.startsWith('```')) isInCode = !isInCode
    if (isInCode || isVerbatim(first) || (first.startsWith(' ') && !LIST_MARK.test(first))) {
      filled.push(first)
      start++
      continue
    }

    let end = start + 1
    while (end < lines.length && continues(lines.slice(start, end), lines[end]!, width)) end++
    const paragraph = lines.slice(start, end)
    const fits = paragraph.every((line) => line.length <= width)
    filled.push(...(fits ? paragraph : fillParagraph(paragraph, width)))
    start = end
  }
  return filled
}

function isVerbatim(line: string): boolean {
  return line === '' || line.startsWith('```') || DIRECTIVE.test(line) || COLUMNS.test(line)
}

function continues(paragraph: readonly string[], line: string, width: number): boolean {
  if (isVerbatim(line) || LIST_MARK.test(line) || /^(?:@|Spec:)/.test(line)) return false
  if (line.startsWith(' ')) return hangingIndentOf(paragraph[0]!) !== ''

  const last = paragraph.at(-1)!
  if (!/[.:?]$/.test(last)) return true
  return last.length > width && !LIST_MARK.test(paragraph[0]!)
}

function hangingIndentOf(first: string): string {
  return ' '.repeat(first.startsWith('@') ? 2 : (LIST_MARK.exec(first)?.[0].length ?? 0))
}

function fillParagraph(paragraph: readonly string[], width: number): string[] {
  const first = paragraph[0]!
  const [word, ...others] = wordsOf(paragraph.map((line) => line.trim()).join(' '))
  const lines = [/^ */.exec(first)![0] + word]
  for (const other of others) {
    if (lines.at(-1)!.length + 1 + other.length <= width) lines[lines.length - 1] += ` ${other}`
    else lines.push(hangingIndentOf(first) + other)
  }
  return lines
}

function wordsOf(text: string): string[] {
  const words: string[] = []
  for (const [match] of text.matchAll(WORD)) {
    for (const word of match.length > WORD_LENGTH_MAX ? match.split(' ') : [match]) {
      if (words.length > 0 && MARKUP.test(word)) words[words.length - 1] += ` ${word}`
      else words.push(word)
    }
  }
  return words
}
