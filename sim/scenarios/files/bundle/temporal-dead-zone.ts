// Restores the temporal dead zone. esbuild turns each top-level const, let and class into a var,
// which is undefined where Node.js throws. The source map shows which declarations it has changed.

import { readFileSync } from 'node:fs'
import type { Edits } from './edits.ts'
import { isModuleWrapper } from './generated-code.ts'
import type { MappedText } from './mapped-text.ts'
import { isOwn, withoutQuery } from './module-names.ts'
import type { ParsedBundle } from './parsed-bundle.ts'
import { ancestorsOf, isFunction } from './syntax.ts'

const DECLARES = /^(export\s+)?(abstract\s+)?(const(?!\s+enum\b)|let|class)\b/
const BEFORE_NAME = /\b(const|let|class)\s+$/
const DECLARED_OUTSIDE = /^var [\w$, ]+;$/gm

/** Turns each `var` that esbuild has made at the top level into a `let`, also in packages. */
export function restoreDeclarations(bundle: MappedText, edits: Edits): void {
  const sourceAt = createSourceReader(bundle)
  for (const { index } of bundle.text.matchAll(/^var /gm)) {
    if (DECLARES.test(sourceAt(index).after)) edits.replace(index, 'var'.length, 'let')
  }
}

/**
 * esbuild wraps a lazily loaded module in a function, and declares its variables outside of it.
 * `let` cannot give those a dead zone. Without a declaration, they resolve to the object of
 * `createLateScope()` in an enclosing `with` statement.
 * @returns their names.
 */
export function removeLateDeclarations(bundle: ParsedBundle, edits: Edits): string[] {
  const sourceAt = createSourceReader(bundle)
  const late = new Set<string>()
  for (const node of bundle.nodesOf(isOwn)) {
    if (node.type !== 'AssignmentExpression' || node.left.type !== 'Identifier') continue
    const frame = ancestorsOf(node).find(isFunction)
    if (frame === undefined || !isModuleWrapper(frame)) continue
    const { before, after } = sourceAt(node.start)
    if (BEFORE_NAME.test(before) || DECLARES.test(after)) late.add(node.left.name)
  }

  for (const line of bundle.text.matchAll(DECLARED_OUTSIDE)) {
    for (const { 0: name, index } of line[0].matchAll(/[\w$]+/g)) {
      if (late.has(name)) edits.replace(line.index + index, name.length, `__lyreUnused_${name}`)
    }
  }
  return [...late]
}

/** Creates a function that splits the source line of a token at that token. */
function createSourceReader(
  bundle: MappedText,
): (offset: number) => { before: string; after: string } {
  const sources = new Map<string, string[]>()
  return (offset) => {
    const place = bundle.isToken(offset) ? bundle.placeAt(offset) : undefined
    if (place === undefined) return { before: '', after: '' }

    const { file, line, column } = place
    if (!sources.has(file)) sources.set(file, linesOf(withoutQuery(file)))
    const text = sources.get(file)?.[line - 1] ?? ''
    return { before: text.slice(0, column - 1), after: text.slice(column - 1) }
  }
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
 * Creates the scope object for the variables of lazily loaded modules. Reading a property throws
 * until it has been assigned.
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
