// Reads a file of JSON with comments, and gives each mistake its line. Messages never quote a
// line, because it could hold a secret.

import { closeSync, openSync, readSync } from 'node:fs'
import { relative } from 'node:path'
import {
  getNodePath,
  type Node,
  type ParseError,
  parseTree,
  printParseErrorCode,
  visit,
} from 'jsonc-parser'
import { decodeText } from '../base/text-encoding.ts'
import { UsageError } from '../errors.ts'
import { Mistake } from './shapes.ts'

const FILE_KIB_MAX = 256
const DEPTH_MAX = 32

/** The keys that lead to a value. A number is a position in an array or in an object. */
export type SettingPath = readonly (string | number)[]

/** A mistake in a value. If the file lacks the value, the nearest one around it is blamed. */
export function mistakeAt(node: Node, [key, ...rest]: SettingPath, message: string): Mistake {
  const child = node.children?.find(
    ({ children }, index) => key === index || (key !== undefined && key === children?.[0]?.value),
  )
  const value = node.type === 'object' ? child?.children?.[1] : child
  return value === undefined ? new Mistake(node, message) : mistakeAt(value, rest, message)
}

const SYNTAX_ERRORS: ReadonlyMap<string, string> = new Map([
  ['InvalidSymbol', 'names and strings need straight double quotes, and comments begin with //'],
  ['InvalidNumberFormat', 'this is no number: put it in double quotes'],
  ['UnexpectedEndOfNumber', 'this is no number: put it in double quotes'],
  ['PropertyNameExpected', 'a name in double quotes is missing'],
  ['ValueExpected', 'a value is missing'],
  ['ColonExpected', 'a colon is missing'],
  ['CommaExpected', 'a comma or a closing bracket is missing before this'],
  ['CloseBraceExpected', 'a closing } is missing'],
  ['CloseBracketExpected', 'a closing ] is missing'],
  ['EndOfFileExpected', 'the settings end before this: look for a missing { or a surplus }'],
  ['UnexpectedEndOfComment', 'this comment has no closing */'],
  ['UnexpectedEndOfString', 'this string has no closing quote'],
  ['InvalidUnicode', 'write / in paths, and \\\\ for a backslash'],
  ['InvalidEscapeCharacter', 'write / in paths, and \\\\ for a backslash'],
  ['InvalidCharacter', 'this string has a tab or another control character'],
])
const READ_ERRORS: ReadonlyMap<unknown, string> = new Map([
  ['ENOENT', 'does not exist'],
  ['EISDIR', 'is a folder: name the file in it'],
])

/**
 * @param interpret may throw a Mistake.
 * @throws UsageError that begins with `FILE:LINE:COLUMN`.
 */
export function readJsonc<Result>(file: string, interpret: (tree: Node) => Result): Result {
  const nearby = relative('.', file)
  const name = nearby !== '' && nearby.length < file.length ? nearby : file
  const text = withPlainSpaces(readText(file, name))
  const errorAt = (offset: number, message: string): UsageError => {
    const lines = text.slice(0, offset).split(/\r\n?|\n/)
    return new UsageError(`${name}:${lines.length}:${(lines.at(-1) ?? '').length + 1}: ${message}`)
  }

  checkDepth(text, errorAt)
  const errors: ParseError[] = []
  const tree = parseTree(text, errors, { allowTrailingComma: true, allowEmptyContent: true })
  const [first] = errors
  if (first !== undefined) throw errorAt(first.offset, explain(first, text))
  if (tree === undefined) throw errorAt(0, 'the file has no settings: remove it, and run lyre init')

  try {
    return interpret(tree)
  } catch (error) {
    if (!(error instanceof Mistake)) throw error
    const path = getNodePath(error.node).filter((key) => typeof key === 'string')
    const prefix = path.length === 0 ? '' : `${path.join('.')}: `
    throw errorAt(error.node.offset, prefix + error.message)
  }
}

/** The parser is recursive, so it has to be stopped before it overflows the stack. */
function checkDepth(text: string, errorAt: (offset: number, message: string) => Error): void {
  let depth = 0
  const open = (offset: number): void => {
    if (++depth <= DEPTH_MAX) return
    throw errorAt(
      offset,
      `this is nested more than ${DEPTH_MAX} levels deep: add the missing } or ]`,
    )
  }
  const close = (): void => void depth--
  const visitor = { onObjectBegin: open, onArrayBegin: open, onObjectEnd: close, onArrayEnd: close }
  visit(text, visitor, { allowTrailingComma: true })
}

function explain({ error, offset }: ParseError, text: string): string {
  if (text.startsWith('<<<<<<<', offset)) return 'resolve this merge conflict'
  if (/[\p{Z}\p{C}]/u.test(text.charAt(offset))) {
    const code = text.charCodeAt(offset).toString(16).toUpperCase().padStart(4, '0')
    return `remove the invisible character U+${code}`
  }
  return SYNTAX_ERRORS.get(printParseErrorCode(error)) ?? 'this is not JSON'
}

function readText(file: string, name: string): string {
  try {
    return decodeText(readBytes(file), name)
  } catch (error) {
    if (error instanceof UsageError) throw error
    const { code, message } = error as NodeJS.ErrnoException
    throw new UsageError(`${name} ${READ_ERRORS.get(code) ?? `cannot be read: ${message}`}`)
  }
}

/** Counts what it reads, because a pipe or a device does not report its size. */
function readBytes(file: string): Uint8Array {
  const bytes = new Uint8Array(FILE_KIB_MAX * 1_024 + 1)
  const descriptor = openSync(file, 'r')
  try {
    for (let length = 0; length < bytes.length; ) {
      const count = readSync(descriptor, bytes.subarray(length))
      if (count === 0) return bytes.subarray(0, length)
      length += count
    }
    throw new Error(`it is larger than ${FILE_KIB_MAX} KiB`)
  } finally {
    closeSync(descriptor)
  }
}

/** Text pasted from a web page has no-break spaces. Strings and comments keep theirs. */
function withPlainSpaces(text: string): string {
  const tokens = /"(?:\\.|[^"\\\n])*"|\/\/.*|\/\*[\s\S]*?\*\/|\u00a0/g
  return text.replaceAll(tokens, (token) => (token === '\u00a0' ? ' ' : token))
}
