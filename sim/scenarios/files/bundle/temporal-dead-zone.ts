// Restores the temporal dead zone. esbuild turns each top-level const, let and class into a var,
// which is undefined where Node.js throws. The source map shows which declarations it has changed.

import { readFileSync } from 'node:fs'
import type { SourceMap, SourceMapping } from 'node:module'
import { resolve } from 'node:path'
import { VIRTUAL } from './virtual-modules.ts'

const DECLARES = /^(export\s+)?(abstract\s+)?(const(?!\s+enum\b)|let|class)\b/
const BEFORE_NAME = /\b(const|let|class)\s+$/
/**
 * esbuild wraps a lazily loaded module in a function, which assigns to variables that are declared
 * outside of it.
 */
const ASSIGNS = /^ {4}([\w$]+) = /
const DECLARED_OUTSIDE = /^var [\w$, ]+;$/gm

/** A bundle with its declarations restored. Line and column positions are unchanged. */
export interface Declarations {
  readonly code: string
  /**
   * The variables of the program's lazily loaded modules. `let` cannot give them a dead zone, so
   * `createLateScope()` does.
   */
  readonly late: readonly string[]
}

/** @param folder the paths of the source map are relative to it. */
export function restoreDeclarations(code: string, map: SourceMap, folder: string): Declarations {
  const sources = new Map<string, string[]>()
  const late: string[] = []

  const sourceAt = (line: number, column: number) => {
    const entry: Partial<SourceMapping> = map.findEntry(line, column)
    const { originalSource: path = '', originalLine = 0, originalColumn } = entry
    const isExact = entry.generatedLine === line && entry.generatedColumn === column
    if (!isExact || path.startsWith(`${VIRTUAL}:`)) return { path, before: '', after: '' }
    if (!sources.has(path))
      sources.set(path, linesOf(resolve(folder, decodeURI(path.replace(/[?#].*/, '')))))
    const text = sources.get(path)?.[originalLine] ?? ''
    return { path, before: text.slice(0, originalColumn), after: text.slice(originalColumn) }
  }

  const restore = (text: string, line: number) => {
    if (text.startsWith('var ')) {
      return DECLARES.test(sourceAt(line, 0).after) ? `let${text.slice(3)}` : text
    }
    const [, name] = ASSIGNS.exec(text) ?? []
    if (name === undefined) return text
    const { path, before, after } = sourceAt(line, 4)
    const isDeclared = BEFORE_NAME.test(before) || DECLARES.test(after)
    if (isDeclared && !path.includes('node_modules/')) late.push(name)
    return text
  }

  return { code: code.split('\n').map(restore).join('\n'), late }
}

/**
 * The lines of a source file. Empty if it cannot be read, because a package's source map may name
 * files that it does not ship.
 */
function linesOf(path: string): string[] {
  try {
    return readFileSync(path, 'utf8').split(/\r\n|[\n\r\u2028\u2029]/)
  } catch {
    return []
  }
}

/**
 * Removes the declarations of the `late` variables, so that they resolve to the scope object of an
 * enclosing `with` statement.
 */
export function withoutLate({ code, late }: Declarations): string {
  const names = new Set(late)
  return code.replace(DECLARED_OUTSIDE, (line) =>
    line.replace(/[\w$]+/g, (name) => (names.has(name) ? '__lyreUnused' : name)),
  )
}

/**
 * Creates the scope object for the `late` variables. Reading a property throws until it has been
 * assigned.
 */
export function createLateScope(names: readonly string[]): object {
  const scope: object = Object.create(null)
  for (const name of names) {
    Object.defineProperty(scope, name, {
      configurable: true,
      get() {
        throw new ReferenceError(`Cannot access '${name}' before initialization`)
      },
      set: (value: unknown) => Object.defineProperty(scope, name, { value, writable: true }),
    })
  }
  return scope
}

/**
 * Makes uninitialized exports read as undefined instead of throwing, because a check may read them
 * at any time.
 */
export function withEarlyReads<Exports extends object>(
  read: () => Exports | undefined,
): () => Exports | undefined {
  const get = (exports: Exports, key: string | symbol) => {
    try {
      return Reflect.get(exports, key)
    } catch (error) {
      if (error instanceof ReferenceError) return undefined
      throw error
    }
  }
  let view: Exports | undefined
  return () => {
    const exports = read()
    view ??= exports && new Proxy(exports, { get })
    return view
  }
}
