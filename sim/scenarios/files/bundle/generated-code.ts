// Recognizes the functions that esbuild and tsc add to a program. Source maps cannot tell them
// apart: a project may have none, and many of these functions map to a line of the user.

import { ancestorsOf, type FunctionSyntax, lastNameOf, type Syntax } from './syntax.ts'

/** Matches the helpers whose arguments have generated functions. */
const TAKES_GENERATED =
  /^__(esm|commonJS|export|glob|async|asyncGenerator|awaiter|generator|esDecorate)\d*$/

/** Whether the body of a function is the top level of an ES module that esbuild has wrapped. */
export function isModuleWrapper(node: FunctionSyntax): boolean {
  const call = callThatTakes(node)
  return call !== undefined && /^__esm\d*$/.test(lastNameOf(call.callee))
}

/** The functions within a generated one may still be the user's. */
export function isGenerated(node: FunctionSyntax): boolean {
  return isArgumentOfHelper(node) || isEnumOrNamespace(node) || ancestorsOf(node).some(isHelper)
}

function isArgumentOfHelper(node: FunctionSyntax): boolean {
  const call = callThatTakes(node)
  const first = call?.arguments[0]
  if (call === undefined || first === undefined) return false

  const name = lastNameOf(call.callee)
  const isReExport = name === 'defineProperty' && lastNameOf(first) === 'exports'
  return isReExport || TAKES_GENERATED.test(name)
}

/** The call that gets a function, alone or in an object. */
function callThatTakes(node: FunctionSyntax): Syntax<'CallExpression'> | undefined {
  const outer = ancestorsOf(node).find(
    ({ type }) => type !== 'Property' && type !== 'ObjectExpression',
  )
  return outer?.type === 'CallExpression' ? outer : undefined
}

/** Both become `(function (Name) { ... })(Name || ...)`. */
function isEnumOrNamespace({ parent, params: [name] }: FunctionSyntax): boolean {
  const call = parent.parent
  if (call?.type !== 'CallExpression' || call.callee !== parent || name === undefined) return false

  const [first] = call.arguments
  const value = first?.type === 'AssignmentExpression' ? first.right : first
  return value?.type === 'LogicalExpression' && lastNameOf(name).includes(lastNameOf(value.left))
}

/** Both compilers declare their helpers as `var __name` at the top of a file. */
function isHelper(node: Syntax): boolean {
  if (node.type !== 'VariableDeclaration' || node.parent.type !== 'Program') return false
  return node.kind === 'var' && node.declarations.every(({ id }) => lastNameOf(id).startsWith('__'))
}
