// Reports what the mocks of a project file pass to callbacks and listeners. A failed assertion can
// leave a mock that way, without any catch block of the program.

import { currentExecutionContext } from '../../execution-context.ts'
import type { Edits } from './edits.ts'
import { LOADER } from './module-names.ts'
import type { ParsedBundle } from './parsed-bundle.ts'
import { ancestorsOf, lastNameOf, type Syntax } from './syntax.ts'

/** Wraps the error of a catch block or of a catch() in noteHanded(), where a call passes it on. */
export function watchHandedErrors(
  bundle: ParsedBundle,
  edits: Edits,
  mocks: readonly string[],
): void {
  for (const node of bundle.nodesOf((path) => mocks.includes(path))) {
    if (node.type !== 'CallExpression') continue
    const callee = lastNameOf(node.callee)
    const isNamed = node.callee.type === 'Identifier'
    if (!isNamed && callee !== 'emit') continue

    const caught = ancestorsOf(node).map(caughtNameOf)
    for (const argument of node.arguments) {
      if (argument.type !== 'Identifier' || !caught.includes(argument.name)) continue
      edits.insert(argument.start, `${LOADER}.noteHanded(`)
      edits.insert(argument.end, isNamed ? `, ${callee})` : ')')
    }
  }
}

function caughtNameOf(node: Syntax): string | undefined {
  if (node.type === 'CatchClause') return node.param ? lastNameOf(node.param) : undefined
  if (node.type !== 'ArrowFunctionExpression' && node.type !== 'FunctionExpression')
    return undefined
  const { parent, params } = node
  const isHandler = parent.type === 'CallExpression' && lastNameOf(parent.callee) === 'catch'
  return isHandler && params[0] ? lastNameOf(params[0]) : undefined
}

/**
 * Called by a mock with an error that it has caught, and passes on.
 * @param callback left out for an event.
 */
export function noteHanded(error: unknown, ...callback: [unknown] | []): unknown {
  const context = currentExecutionContext()
  if (callback.every(isOfProgram)) context?.handlers.errors.handleLeftMock(context, error)
  return error
}

/** Each function of a mock reports its calls, and a built-in one such as reject() only forwards. */
function isOfProgram(callback: unknown): boolean {
  return typeof callback === 'function' && !/\.noteCall\(|\[native code\]/.test(String(callback))
}
