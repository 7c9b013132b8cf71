// Extracts the last lines of a failed command's output for the error message.

import { stripVTControlCharacters } from 'node:util'
import { sanitize } from '../../base/wording.ts'
import { hideSecrets } from '../../index.ts'

const LINES_MAX = 8
const LINE_LENGTH_MAX = 240
/**
 * Length limit for the extract. Two of them, for a failed version and its failed rollback, have to
 * fit into one reply of a machine.
 */
const LENGTH_MAX = 700
const SEPARATOR = ' | '
/** Matches blank lines and Node.js stack frames, which would crowd out the error message. */
const NOISE = /^[\s^{}]*$|^\s+at |^Node\.js v\d/
/** Matches the frames of one stack. */
const STACK = /(?:^[ \t]*at .*\r?\n?)+/gm
/** Matches the file and line of a frame. Those of Node.js have no absolute path. */
const LOCATION = /(?<=at |async |\(|file:\/\/)(?:\/|[A-Z]:\\).*?:\d+(?=:\d+)/g
/** Matches an extract in the reason of a failed update, up to what the updater has appended. */
const EXTRACT =
  /(?:\. It|, and) printed: (.*?)(?=; then the previous version failed|; going back$|$)/gs

/** The innermost file and line of the program itself, in the last stack that has one. */
export function ownLocationIn(output: string): string | undefined {
  return (stripVTControlCharacters(output).match(STACK) ?? [])
    .toReversed()
    .flatMap((stack) => stack.match(LOCATION) ?? [])
    .find((location) => !location.includes('node_modules'))
}

/**
 * The last meaningful lines, joined into one. Secrets are masked, because peers receive the text.
 */
export function lastLinesOf(output: string): string {
  const lines = hideSecrets(stripVTControlCharacters(output))
    .split(/[\r\n]/)
    .filter((line) => !NOISE.test(line))
    .slice(-LINES_MAX)
    .map((line) => sanitize(line.trim(), LINE_LENGTH_MAX))

  // Node.js begins with the line that threw, which may be in a package or a built-in function.
  const location = ownLocationIn(output)
  if (location !== undefined) lines.push(sanitize(`at ${hideSecrets(location)}`, LINE_LENGTH_MAX))

  while (lines.join(SEPARATOR).length > LENGTH_MAX) lines.shift()
  return lines.join(SEPARATOR)
}

/** Separates the reason of a failed update from the results of lastLinesOf() in it. */
export function splitReason(reason: string): { summary: string; outputs: string[][] } {
  return {
    summary: reason.replaceAll(EXTRACT, ''),
    outputs: [...reason.matchAll(EXTRACT)].map(([, lines = '']) => lines.split(SEPARATOR)),
  }
}
