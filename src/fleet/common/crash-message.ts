// Finds the message of a crash in the output of a program. Node.js prints all fields of the error
// after it, so it can be far from the end.

/** Above an uncaught error, Node.js prints a file and line, that source line, and a caret. */
const SOURCE = /^\S.*:\d+$/
const CARET = /^\s*\^+\s*$/
const LAST_LINE = /^Node\.js v\d/
const FRAME = /^\s+at /
/** Matches the lines of a printed object or list, except a first one that has a title. */
const DUMP = /^\s|^[[\]{}]*$/
const TITLE = /[[{]$/
const ERROR = /(Error|Exception)\b/
/** Matches an error in a field or a list of another one. */
const INNER_ERROR = /^\s+(\[cause\]: |(\w+: )?\[?\w*(Error|Exception)( \[\w+\])?: )/

const MESSAGE_LINES_MAX = 4
const KEPT_LENGTH_MAX = 16_384

/**
 * The first lines of the message with which the output ends, and then those of its causes.
 * @returns no lines if it does not end with an error.
 */
export function crashMessageIn(output: string): string[] {
  const lines = output.split(/\r\n|[\r\n]/)
  const start = findUncaught(lines) ?? findPrinted(lines)
  if (start === undefined) return []

  const rest = lines.slice(start).filter((line) => /\S/.test(line) && !LAST_LINE.test(line))
  const frame = rest.findIndex((line, index) => index > 0 && FRAME.test(line))
  const count = Math.min(MESSAGE_LINES_MAX, frame < 0 ? rest.length : frame)
  const causes = rest.slice(count).filter((line) => INNER_ERROR.test(line))
  return [...rest.slice(0, count), ...causes.slice(0, MESSAGE_LINES_MAX)]
}

/** Whether the output ends with a dump whose message may come before its first line. */
export function lacksCrashMessage(output: string): boolean {
  const lines = output.trimEnd().split('\n')
  if (lines.some((line) => LAST_LINE.test(line))) return findUncaught(lines) === undefined
  return lines.every((line) => DUMP.test(line))
}

/** Limits the size of a growing output. Of its earlier part, the fields of dumps go first. */
export function shortenOutput(output: string): string {
  const excess = output.length - KEPT_LENGTH_MAX
  if (excess <= 0) return output
  const cut = output.indexOf('\n', excess) + 1 || excess

  const isField = (line: string): boolean =>
    /^\s/.test(line) && ![FRAME, CARET, INNER_ERROR].some((pattern) => pattern.test(line))
  const earlier = output.slice(0, cut).split('\n')
  const kept = earlier.filter((line) => !isField(line)).join('\n')
  return kept.slice(-KEPT_LENGTH_MAX) + output.slice(cut)
}

/** The index of the message of an error that has ended Node.js. */
function findUncaught(lines: readonly string[]): number | undefined {
  const end = lines.findLastIndex((line) => LAST_LINE.test(line))
  const caret = lines.findLastIndex(
    (line, index) =>
      index < end &&
      CARET.test(line) &&
      [1, 2].some((distance) => SOURCE.test(lines[index - distance] ?? '')),
  )
  return caret < 0 ? undefined : caret + 1
}

/** The index of the message of an error that is followed only by its stack and by dumps. */
function findPrinted(lines: readonly string[]): number | undefined {
  const isError = (line: string, index: number): boolean =>
    ERROR.test(line) || FRAME.test(lines[index + 1] ?? '')
  const last = lines.findLastIndex(
    (line, index) =>
      !DUMP.test(line) && !LAST_LINE.test(line) && (!TITLE.test(line) || isError(line, index)),
  )
  if (last < 0 || !isError(lines[last] as string, last)) return undefined

  // A message can have several lines.
  const first = lines.findLastIndex(
    (line, index) => index <= last && (ERROR.test(line) || FRAME.test(line)),
  )
  return first < 0 || DUMP.test(lines[first] as string) ? last : first
}
