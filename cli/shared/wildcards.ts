// Expands `*` and `?` in paths, because cmd.exe, PowerShell and the chat pass them on as they are.

import { existsSync, readdirSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { UsageError } from '../../src/index.ts'

const WILDCARD = /[*?]/

/**
 * Expands a pattern into the matching paths, in order. An existing path is taken literally, because
 * a shell may have expanded it already.
 * @throws UsageError if nothing matches.
 */
export function expandWildcards(pattern: string): string[] {
  const paths = expand(pattern)
  if (paths.length === 0) throw new UsageError(`no file matches ${pattern}`)
  return paths
}

/**
 * Whether a file or a folder matches the pattern.
 * @throws UsageError if a folder cannot be read.
 */
export function hasMatch(pattern: string): boolean {
  return expand(pattern).some((path) => existsSync(path))
}

function expand(pattern: string): string[] {
  const folder = dirname(pattern)
  const last = basename(pattern)
  if (!WILDCARD.test(pattern) || folder === pattern || existsSync(pattern)) return [pattern]
  return expand(folder).flatMap((parent) => {
    const names = WILDCARD.test(last) ? namesIn(parent, last) : [last]
    return names.map((name) => join(parent, name)).filter((path) => existsSync(path))
  })
}

/**
 * The names in `folder` that match `pattern`. As in a shell, a wildcard does not match the leading
 * dot of a hidden file.
 */
function namesIn(folder: string, pattern: string): string[] {
  try {
    return readdirSync(folder)
      .filter(
        (name) => (pattern.startsWith('.') || !name.startsWith('.')) && matches(name, pattern),
      )
      .sort()
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'ENOTDIR') return []
    throw new UsageError(`cannot look for ${pattern}: ${message}`)
  }
}

/**
 * Glob matching that backtracks only to the last star. A regular expression could take exponential
 * time for many stars.
 */
function matches(name: string, pattern: string): boolean {
  const split = (text: string) => [...(process.platform === 'win32' ? text.toLowerCase() : text)]
  const text = split(name)
  const wanted = split(pattern)
  let star: { readonly next: number; end: number } | undefined
  let next = 0
  for (let index = 0; index < text.length; ) {
    if (wanted[next] === '*') star = { next: ++next, end: index }
    else if (wanted[next] === '?' || wanted[next] === text[index]) {
      index = index + 1
      next = next + 1
    } else if (star === undefined) return false
    else {
      index = ++star.end
      next = star.next
    }
  }
  return wanted.slice(next).every((character) => character === '*')
}
