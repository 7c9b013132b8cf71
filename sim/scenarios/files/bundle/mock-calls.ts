// Reports the calls of the mocks that a project file names. These files are part of the bundle, so
// each of their functions gets a first statement. A proxy would change identities and bindings.

import type { AnyNode } from 'acorn'
import { describeInstance, memberOf, snapshotArguments } from '../../actions/descriptions.ts'
import { currentExecutionContext } from '../../execution-context.ts'
import { type Edits, entranceOf } from './edits.ts'
import { isGenerated } from './generated-code.ts'
import type { MappedText } from './mapped-text.ts'
import { LOADER } from './module-names.ts'
import type { ParsedBundle } from './parsed-bundle.ts'
import { isFunction, lastNameOf, methodOf } from './syntax.ts'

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

/** The lines of esbuild's output that belong to these files. */
export function findMockLines(bundle: ParsedBundle, mocks: readonly string[]): number[] {
  return bundle.sections
    .filter(({ path }) => mocks.includes(path))
    .flatMap(({ start, end }) => {
      const first = bundle.lineAt(start)
      return Array.from({ length: bundle.lineAt(end) - first }, (_, index) => first + index)
    })
}

/** The real paths of the sources that these lines come from. */
export function sourcesOf(lines: readonly number[], bundle: MappedText): string[] {
  const paths = lines.flatMap((line) => bundle.placeAt(bundle.startOf(line + 1) - 1)?.file ?? [])
  return [...new Set(paths)]
}

/** Begins each function of these files with a call of `NoteCall`. */
export function instrumentMocks(
  bundle: ParsedBundle,
  edits: Edits,
  mocks: readonly string[],
): void {
  for (const node of bundle.nodesOf((path) => mocks.includes(path)).filter(isFunction)) {
    const method = methodOf(node)
    // Getters and methods such as [Symbol.toPrimitive]() run when a program only looks at a mock.
    if (method?.kind === 'get' || method?.computed) continue
    if (isGenerated(node) || bundle.placeAt(node.body.start) === undefined) continue

    const line = bundle.lineAt(entranceOf(node.body))
    const args = node.type === 'ArrowFunctionExpression' ? listOf(node.params, '[]') : 'arguments'
    edits.enclose(node.body, `${LOADER}.noteCall(${line}, ${args ?? 'void 0'}, () => this);`)
  }
}

/**
 * An arrow function has no `arguments`, so this puts a parameter together again.
 * @returns undefined for a computed key, which must not be evaluated twice.
 */
function expressionOf(pattern: AnyNode): string | undefined {
  switch (pattern.type) {
    case 'AssignmentPattern':
      return expressionOf(pattern.left)
    case 'ArrayPattern':
      return listOf(pattern.elements, '[]')
    case 'ObjectPattern':
      return listOf(pattern.properties, '{}')
    case 'RestElement':
      return pattern.argument.type === 'Identifier' ? `...${pattern.argument.name}` : undefined
    case 'Property': {
      const { key, computed } = pattern
      const value = computed ? undefined : expressionOf(pattern.value)
      return value && `${key.type === 'Literal' ? key.raw : lastNameOf(key)}: ${value}`
    }
    default:
      return lastNameOf(pattern)
  }
}

function listOf(patterns: readonly (AnyNode | null)[], brackets: '[]' | '{}'): string | undefined {
  const items = patterns.map((pattern) => (pattern === null ? '' : expressionOf(pattern)))
  return items.includes(undefined) ? undefined : `${brackets[0]}${items.join(', ')}${brackets[1]}`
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
