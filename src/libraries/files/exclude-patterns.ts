// Converts `exclude` patterns that are written as shell paths into .gitignore patterns.
// Unconverted, they would match nothing.

import { UsageError } from '../kit.ts'
import type { FileStore } from './file-store.ts'

const NEGATION = /^!/
/**
 * Matches a leading quote or space, or an unescaped comma: probably shell or list syntax that has
 * ended up in the pattern.
 */
const LITERAL = /^[\s'"]|(?<!\\),/
/** Matches a backslash, unless it escapes a character that a name on Windows can have. */
const SEPARATOR = /(?!^\\[#!])\\(?![ ,[\]])/g

/** @throws UsageError if `exclude` is not an array of strings. */
export function checkPatterns(exclude: readonly string[] = []): void {
  if (Array.isArray(exclude) && exclude.every((pattern) => typeof pattern === 'string')) return
  throw new UsageError("exclude is a list of patterns, such as ['*.log', '.git/']")
}

/** Why a pattern may not match what its user meant. */
export function warningAbout(pattern: string): string | undefined {
  if (pattern.trim() === '' || pattern.startsWith('#') || !LITERAL.test(pattern)) return undefined
  return `exclude reads the quotes, commas and spaces in ${JSON.stringify(pattern)} as part of a name: give each pattern alone`
}

/** The warning about a pattern that leaves out nothing. */
export function missWarning(pattern: string): string {
  return `exclude (--exclude) ${JSON.stringify(pattern)} matches nothing: check its spelling`
}

/** Converts a path of Windows: `keys\x.key` becomes `keys/x.key`. */
export function withSlashes(pattern: string): string {
  return pattern.replaceAll(SEPARATOR, '/')
}

/** Converts `./x.key` to the anchored pattern `/x.key`. */
export function anchored(pattern: string): string {
  return pattern.replace(/^(!?)(\.\/)+/, '$1/')
}

/** A shared file or folder. */
export interface Top {
  readonly name: string
  /** The path as the user gave it. */
  readonly typed: string
  /** The absolute path, with symlinks resolved. */
  readonly path: string
}

/**
 * Makes a pattern relative to a shared file or folder: when sharing `app`, `app/x.key` becomes
 * `/x.key`.
 * @returns undefined if the pattern does not start with the shared path, or can match unchanged
 *   because `app/app` exists.
 */
export async function relativeTo(
  store: FileStore,
  { name, typed, path }: Top,
  pattern: string,
): Promise<string | undefined> {
  const negation = NEGATION.test(pattern) ? '!' : ''
  const body = pattern.slice(negation.length)
  const steps = stepsOf(body)
  const start =
    [typed, path, name]
      .map((one) => stepsOf(one.replaceAll(store.disk.path.sep, '/')))
      .find((one) => one.length > 0 && one.every((step, index) => step === steps[index])) ??
    (await stepsTo(store, path, body))
  if (start === undefined || steps.length === 1) return undefined
  const [first = ''] = start
  const isPath = body.startsWith('./') || first === '..'
  if (!isPath && (await store.stat(store.join(path, first)).catch(() => undefined))) {
    return undefined
  }
  const rest = steps.slice(start.length).join('/')
  return `${negation}/${rest || name}${body.endsWith('/') ? '/' : ''}`
}

/**
 * The leading path segments of a pattern, if they resolve to `folder` by another route, such as a
 * symlink.
 */
async function stepsTo(
  store: FileStore,
  folder: string,
  pattern: string,
): Promise<string[] | undefined> {
  const root = pattern.startsWith('/') ? '/' : ''
  const steps = stepsOf(pattern)
  for (let count = 1; count < steps.length; count++) {
    const start = steps.slice(0, count)
    const path = await store.resolve(root + start.join('/')).catch(() => undefined)
    if (path === undefined) break
    if (path === folder) return start
  }
  return undefined
}

function stepsOf(path: string): string[] {
  return path.split('/').filter((step) => step !== '' && step !== '.')
}
