// Reads the paths that a person types after /send and /get.

import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { resolve } from 'node:path'
import { sanitize } from '../../../src/base/wording.ts'
import { UsageError } from '../../../src/index.ts'
import { hasMatch } from '../../shared/wildcards.ts'

/** How a terminal writes an apostrophe between single quotes. */
const APOSTROPHE = "'\\''"
/**
 * One of several paths: in single quotes, in double quotes, or with a backslash before each space.
 * Terminals escape only ASCII spaces, and the name of a Mac's screenshot has another kind.
 */
const WORD = /'(?:'\\''|[^'])*'|"[^"]*"|(?:\\ |[^ \t\r\n])+/g

/** Removes the quotes or backslashes that a terminal adds when a file is dragged into it. */
export function unquote(typed: string): string {
  const quoted = /^(['"])(.*)\1$/.exec(typed.trim())?.[2]?.replaceAll(APOSTROPHE, "'")
  return quoted ?? (process.platform === 'win32' ? typed : typed.replace(/\\(.)/g, '$1'))
}

/**
 * Resolves a typed path, and expands `~` as a shell does.
 * @throws UsageError if the current folder was removed.
 */
export function pathOf(typed: string): string {
  try {
    return resolve(expand(typed))
  } catch (cause) {
    throw new UsageError('the current folder is gone: type the full path', { cause })
  }
}

function expand(typed: string): string {
  return unquote(typed).replace(/^~(?=$|[/\\])/, homedir)
}

/** Whether a file or a folder has that name. */
export function isPath(typed: string): boolean {
  return existsSync(expand(typed) || '.')
}

/**
 * Splits a text into several paths, but only if they exist, because a single name can have spaces
 * too.
 * @throws UsageError if only some of them exist.
 */
export function splitPaths(typed: string): string[] {
  const words = typed.match(WORD) ?? []
  const exists = (path: string): boolean => hasMatch(expand(path))
  if (words.length < 2 || exists(typed) || !words.some(exists)) return [typed]
  const absent = words.find((word) => !exists(word))
  if (absent === undefined) return words
  const hint = couldBeName(absent) ? '. For /send NAME FILE, /who lists the names' : ''
  throw new UsageError(`nothing is sent, because there is no file ${sanitize(absent)}${hint}`)
}

/**
 * Whether a path could also be a person's name: a plain word or a folder that does not begin like a
 * path.
 */
export function couldBeName(word: string): boolean {
  if (/^([/\\.~'"]|[a-z]:)/i.test(word)) return false
  return !/[/\\.*?]/.test(word) || isPath(`${word}/`)
}

/**
 * Whether the first word looks like a file name such as `plan.pdf`, and the whole text is not an
 * existing folder.
 */
export function isFileName(typed: string): boolean {
  return /^[^/\\]+\.[a-z]\w*(\s|$)/i.test(unquote(typed)) && !isPath(`${unquote(typed)}/`)
}

/**
 * Splits `FILE FOLDER` after the longest match in `names`, because both can contain spaces. Without
 * a match, the text is the folder.
 */
export function splitName(
  typed: string,
  names: readonly string[],
): { readonly name: string | undefined; readonly folder: string } {
  for (const { index } of [...typed.matchAll(/[ \t\r\n]+|$/g)].reverse()) {
    const name = unquote(typed.slice(0, index))
    if (name !== '' && names.includes(name)) return { name, folder: typed.slice(index).trim() }
  }
  return { name: undefined, folder: typed }
}
