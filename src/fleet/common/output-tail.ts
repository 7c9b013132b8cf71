// Extracts the last lines of a failed command's output for the error message.

import { stripVTControlCharacters } from 'node:util'
import { OutputError } from '../../../protocol/base/trial-failure.ts'
import { Credentials } from '../../base/credentials.ts'
import { sanitize } from '../../base/wording.ts'
import { hideSecrets } from '../../index.ts'
import { crashMessageIn } from './crash-message.ts'

const LINES_MAX = 8
const LINE_LENGTH_MAX = 240
/**
 * Length limit for the extract. Two of them, for a failed version and its failed rollback, have to
 * fit into one reply of a machine.
 */
const LENGTH_MAX = 700
const SEPARATOR = ' | '
const GAP = '...'
/** Matches blank lines and Node.js stack frames, which would crowd out the error message. */
const NOISE = /^[\s^{}]*$|^\s+at |^Node\.js v\d/
/** Matches the frames of one stack. */
const STACK = /(?:^[ \t]*at .*\r?\n?)+/gm
/** Matches the file and line of a frame. Those of Node.js have no absolute path. */
const LOCATION = /(?<=at |async |\(|file:\/\/)(?:\/|[A-Z]:\\).*?:\d+(?=:\d+)/g

/** The innermost file and line of the program itself, in the last stack that has one. */
export function ownLocationIn(output: string): string | undefined {
  return (stripVTControlCharacters(output).match(STACK) ?? [])
    .toReversed()
    .flatMap((stack) => stack.match(LOCATION) ?? [])
    .find((location) => !location.includes('node_modules'))
}

/** The last meaningful lines, joined into one. */
export function lastLinesOf(output: string): string {
  return tailOf(output).join(SEPARATOR)
}

/**
 * The last lines, after the message of a crash if they lack it. Secrets are masked, because peers
 * receive these lines.
 */
function tailOf(output: string): string[] {
  const text = new Credentials().maskText(hideSecrets(stripVTControlCharacters(output)))
  const isMeaningful = (line: string): boolean => !NOISE.test(line)
  const shorten = (line: string): string => sanitize(line.trim(), LINE_LENGTH_MAX)

  // Node.js begins with the line that threw, which may be in a package or a built-in function.
  const location = ownLocationIn(output)
  const ending = location === undefined ? [] : [shorten(`at ${hideSecrets(location)}`)]
  const fits = (lines: readonly string[]): boolean =>
    [...lines, ...ending].join(SEPARATOR).length <= LENGTH_MAX

  const lines = text.split(/[\r\n]/).filter(isMeaningful)
  const last = lines.slice(-LINES_MAX).map(shorten)
  while (!fits(last)) last.shift()

  const message = crashMessageIn(text).filter(isMeaningful).map(shorten)
  const head = message.filter((line) => !last.includes(line))
  if (head.length === 0) return [...last, ...ending]

  // The details of an error are often in its last lines, so they yield only to its first one.
  while (!fits([...head, GAP, ...last])) {
    if (head.length > 1) head.pop()
    else last.shift()
  }
  const hasGap = shorten(lines.at(-last.length - 1) ?? '') !== head.at(-1)
  return [...head, ...(hasGap ? [GAP] : []), ...last, ...ending]
}

/**
 * The error of a trial whose program has printed something.
 * @param lead the words between the summary and the output in the message.
 */
export function errorWithOutput(summary: string, lead: string, output: string): Error {
  const lines = tailOf(output)
  if (lines.length === 0) return new Error(summary)
  return new OutputError(summary + lead + lines.join(SEPARATOR), { summary, outputs: [lines] })
}
