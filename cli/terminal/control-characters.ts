// Prevents terminal escape injection. Standard output and standard error escape every control
// character, except those that the command has marked as its own. So a subcommand is safe by
// default, but needs control() to move the cursor.

import { randomBytes } from 'node:crypto'
import type { Writable } from 'node:stream'

/**
 * The prefix that marks a control character as our own. It is random and never leaves the process,
 * so no peer or file can contain it. It consists of control characters, which take no columns.
 */
const OWN_PREFIX = String.fromCharCode(...randomBytes(12).map((byte) => 0x80 + (byte % 32)))
/** C0, DEL and C1, without tab and line feed. */
const CONTROLS = '\\x00-\\x08\\x0b-\\x1f\\x7f-\\x9f'
/** Characters that change the direction of writing, and the line separators of Unicode. */
const LAYOUT = '\\u061c\\u200e\\u200f\\u2028-\\u202e\\u2066-\\u2069'
const UNSAFE = new RegExp(`[${CONTROLS}${LAYOUT}]`, 'g')
const IN_TEXT = new RegExp(`${OWN_PREFIX}([^])|[${CONTROLS}${LAYOUT}]`, 'g')
const IN_DATA = new RegExp(`${OWN_PREFIX}([^])|[${CONTROLS}]`, 'g')

/** Matches the escape sequences that styled() adds. */
export const STYLE = new RegExp(`((?:${OWN_PREFIX})?\\x1b\\[[\\d;]*m)`, 'g')

/**
 * Lets control characters pass to the terminal.
 * @param sequence must not contain foreign text.
 */
export function control(sequence: string): string {
  return sequence.replaceAll(UNSAFE, `${OWN_PREFIX}$&`)
}

/** Wraps text in two ANSI style (SGR) codes, such as 1 and 22 for bold. */
export function styled(text: string, on: number | string, off: number): string {
  return `${OWN_PREFIX}\x1b[${on}m${text}${OWN_PREFIX}\x1b[${off}m`
}

/**
 * Replaces each control character with one visible character, so that positions in the text stay
 * the same.
 */
export function visible(text: string): string {
  return text.replaceAll('\n', '⏎').replaceAll('\t', '⇥').replaceAll(UNSAFE, '\ufffd')
}

/**
 * Makes a stream escape control characters, as in `\u001b`. Lines of JSON keep their meaning,
 * because JSON has the same escapes.
 * @param options `isData`: a program reads the stream, so bidirectional marks pass unchanged.
 */
export function guard(stream: Writable, { isData }: { readonly isData: boolean }): void {
  const write = stream.write.bind(stream) as (...args: readonly unknown[]) => boolean
  const pattern = isData ? IN_DATA : IN_TEXT
  stream.write = (chunk: unknown, ...rest: readonly unknown[]) =>
    write(typeof chunk === 'string' ? chunk.replace(pattern, spell) : chunk, ...rest)
}

function spell(character: string, own: string | undefined): string {
  return own ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
}
