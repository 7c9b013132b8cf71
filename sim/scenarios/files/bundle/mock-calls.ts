// Reports the calls of the mocks that a project file names. These files are part of the bundle, so
// each of their functions gets a first statement. A proxy would change identities and bindings.

import type { SourceMap, SourceMapping } from 'node:module'
import { join, resolve } from 'node:path'
import { describeInstance, memberOf, snapshotArguments } from '../../actions/descriptions.ts'
import { currentExecutionContext } from '../../execution-context.ts'
import type { Built } from './build.ts'
import { LOADER } from './module-names.ts'
import type { BundleRequest } from './plugin.ts'

/**
 * Called by each function of a mock.
 * @param line its line in esbuild's output.
 * @param readThis throws in a constructor that has not called super() yet.
 */
export type NoteCall = (
  line: number,
  args: ArrayLike<unknown> | undefined,
  readThis: () => unknown,
) => void

/** Matches the head of a function or a method. esbuild ends the line after its brace. */
const FUNCTION = /\bfunction\b[^(]*\(.*\) \{$|(^\s*|[{,] )((static|async|set) )*\*?[\w$]+\(.*\) \{$/
/** Matches the heads of other blocks. Unlike after a method's name, esbuild prints a space. */
const STATEMENT =
  /^\s*(\} )?(else )?([\w$]+: )?(if|for|for await|while|switch|catch|with) \(|^\s*\}+\)+ \{$/
/** Matches the head of an arrow function. Captures its parameters unless they have parentheses. */
const ARROW = /(?:\(([^()]*))?\) => (\{$)?/g
/** Matches the getters that esbuild generates for exports. */
const EXPORT = /^\s+\S+: \(\) => [\w$.]+,?$/
const SIMPLE_DEFAULT = / = (?:[\w$.-]+|"\w*"|\{\}|\[\])(?=,| \}|\]|$)/g

/** The lines of esbuild's output that belong to mocks, or to files that only mocks import. */
export function findMockLines(built: Built, { app }: BundleRequest, folder: string): number[] {
  const { text, inputs, main, own } = built
  const mocks = own.filter((path) => app?.mocks.some(([, mock]) => mock === join(folder, path)))
  if (mocks.length === 0) return []

  const reach = (from: readonly string[], isFollowed: (path: string) => boolean): Set<string> => {
    const reached = new Set(from)
    for (const file of reached) {
      for (const { path } of inputs[file]?.imports ?? []) if (isFollowed(path)) reached.add(path)
    }
    return reached
  }
  const ofProgram = reach([main], (path) => !mocks.includes(path))
  const ofMocks = reach(mocks, (path) => own.includes(path))

  let file = ''
  return text.split('\n').flatMap((line, index) => {
    if (line.startsWith('// ') && Object.hasOwn(inputs, line.slice(3))) file = line.slice(3)
    return ofMocks.has(file) && !ofProgram.has(file) ? index : []
  })
}

/** The real paths of the sources that these lines come from. */
export function sourcesOf(lines: readonly number[], map: SourceMap, folder: string): string[] {
  const paths = lines.flatMap((line) => {
    const { generatedLine, originalSource }: Partial<SourceMapping> = map.findEntry(line, 2 ** 20)
    return generatedLine === line && originalSource
      ? resolve(folder, decodeURI(originalSource))
      : []
  })
  return [...new Set(paths)]
}

/**
 * Begins each function in these lines with a call of `NoteCall`. Line numbers are preserved.
 * @param map distinguishes code from the text of strings, which has no mappings.
 */
export function instrumentMocks(
  code: string,
  map: SourceMap,
  mockLines: readonly number[],
): string {
  if (mockLines.length === 0) return code
  const lines = code.split('\n')

  for (const line of mockLines) {
    const text = lines[line] as string
    // A directive has to stay the first statement.
    if (EXPORT.test(text) || lines[line + 1]?.trim() === '"use strict";') continue
    const note = (args: string): string => `${LOADER}.noteCall(${line}, ${args}, () => this)`
    const isCode = (column: number): boolean => {
      const entry: Partial<SourceMapping> = map.findEntry(line, column)
      return entry.generatedLine === line && entry.generatedColumn === column
    }

    lines[line] = text.replace(ARROW, (head: string, parameters, brace, at: number) => {
      const bodyAt = at + head.length - (brace ? 1 : 0)
      // Parentheses and annotations before an expression may have no mapping.
      const [prefix = ''] = /^(\(|\/\* @__PURE__ \*\/ )*/.exec(text.slice(bodyAt)) ?? []
      if (!isCode(bodyAt) && !isCode(bodyAt + prefix.length)) return head
      return `${head}${note(argumentsOf(parameters))}${brace ? ';' : ' ? 0 : '}`
    })
    const isFunction = FUNCTION.test(text) && !STATEMENT.test(text) && !/\bextends\b/.test(text)
    if (isFunction && isCode(text.length - 1)) lines[line] += `${note('arguments')};`
  }
  return lines.join('\n')
}

/** An arrow function has no `arguments`, but parameters without defaults are also expressions. */
function argumentsOf(parameters: string | undefined): string {
  const bare = parameters?.replace(SIMPLE_DEFAULT, '')
  const isExpression = bare !== undefined && /^[\w$ ,.:{}[\]]*$/.test(bare) && !bare.includes(']:')
  return isExpression ? `[${bare}]` : 'void 0'
}

/** Creates the function that the instrumented lines call. */
export function createNoteCall(mockLines: readonly number[]): NoteCall {
  const ofMocks = new Set(mockLines)
  const instances = new WeakMap<object, string>()
  /** The last constructor that the program has called. Its object may not exist at its start. */
  let constructed: { readonly name: string; readonly readThis: () => unknown } | undefined

  return function noteCall(line, args, readThis) {
    const executionContext = currentExecutionContext()
    if (executionContext?.isOver !== false) return

    if (constructed !== undefined) instances.set(objectOf(constructed.readThis), constructed.name)
    const instance = instances.get(objectOf(readThis))

    const prepare = ([own, ...callers]: readonly NodeJS.CallSite[]): (() => string) | undefined => {
      const caller = callers.find((frame) => frame.getFileName() === own?.getFileName())
      // Leave out the mock's own timers, and the calls among its functions.
      if (own === undefined || caller === undefined || caller.isAsync()) return undefined
      const distance = Number(caller.getLineNumber()) - Number(own.getLineNumber())
      if (ofMocks.has(line + distance)) return undefined

      const { variables } = executionContext
      if (own.isConstructor()) {
        const type = nameOf(own).slice('new '.length)
        constructed = { name: describeInstance(type, args ?? [], variables), readThis }
      }
      const describe = args ? snapshotArguments(args, variables) : () => '...'
      return () => `${memberOf(instance, nameOf(own))}(${describe()})`
    }
    const call = { method: noteCall, id: String(line), first: args?.[0], skipped: 1, prepare }
    executionContext.handlers.act(executionContext, { kind: 'call', instance, ...call })
  }
}

/** The value of `this`, or a new object if there is none yet. */
function objectOf(readThis: () => unknown): object {
  try {
    return Object(readThis())
  } catch {
    return {}
  }
}

function nameOf(frame: NodeJS.CallSite): string {
  const name = frame.getFunctionName() ?? frame.getMethodName() ?? 'a mock'
  // esbuild puts an underscore before the name of a class that refers to itself.
  if (frame.isConstructor()) return `new ${name.replace(/^_/, '')}`
  const type = frame.isToplevel() ? undefined : frame.getTypeName()?.replace(/^_/, '')
  return !type || /^(Object|Function)$/.test(type) || name.includes('.') ? name : `${type}.${name}`
}
