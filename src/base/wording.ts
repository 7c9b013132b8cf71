// Puts names, counts and foreign text into the words of a message.

/** Text from a peer is truncated to this length. */
export const MESSAGE_LENGTH_MAX = 10_000

const LINE_BREAK = /\r\n|[\n\v\f\r\x85\u2028\u2029]/
const PRINTABLE_ASCII = /^[ -~]*$/

/**
 * Makes one line of a text, with a mark for each line break. Removes other control characters and
 * those that change the direction of writing, and cuts a text that is too long.
 */
export function sanitize(text: string, lengthMax = MESSAGE_LENGTH_MAX): string {
  if (text.length <= lengthMax && PRINTABLE_ASCII.test(text)) return text
  const lines = text.slice(0, lengthMax + 2).split(LINE_BREAK)
  if (lines.at(-1) === '') lines.pop()
  const printable = lines
    .join(' ⏎ ')
    .replaceAll('\t', ' ')
    .replaceAll(/\p{Cc}|(?![\u200c\u200d])\p{Cf}/gu, '')
  return printable.length > lengthMax ? `${printable.slice(0, lengthMax)}…` : printable
}

const NAMES_MAX = 20

/** The first names, and how many more there are. */
export function listNames(names: readonly string[]): string {
  const shown = names.slice(0, NAMES_MAX)
  if (names.length > shown.length) shown.push(`${names.length - shown.length} more`)
  return shown.join(', ')
}

export function pluralize(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}

/** Quotes a word for a shell, if needed. */
export function quoted(word: string): string {
  return /^[\w.@/:-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`
}
