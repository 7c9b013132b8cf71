// Lets a bundle say at which `await` it waits, because no stack shows that.

import type { AnyNode } from 'acorn'
import { TOP_LEVEL } from '../../execution-context.ts'
import type { Edits } from './edits.ts'
import { isModuleWrapper } from './generated-code.ts'
import { siteOf } from './mapped-text.ts'
import { isOwn, LOADER, quote } from './module-names.ts'
import type { ParsedBundle } from './parsed-bundle.ts'
import { ancestorsOf, type FunctionSyntax, isFunction, lastNameOf, type Syntax } from './syntax.ts'
import { moduleFunctionsIn } from './top-level-await.ts'

/**
 * Calls noteAwait() before each statement with an `await` in the user's modules, and at the end of
 * its function. Generators and the bodies of `for await` are left out, because they wait by design.
 */
export function markAwaits(bundle: ParsedBundle, edits: Edits): void {
  for (const [frame, waits] of findWaits(bundle)) {
    // The bundle itself is the function at offset 0.
    const isTopLevel = frame.start === 0 || isModuleWrapper(frame)
    const id = isTopLevel ? TOP_LEVEL : frame.start
    if (!isTopLevel) {
      if (frame.generator || redeclaresFunction(bundle, frame)) continue
      edits.enclose(frame.body, ' try {', ` } finally { ${LOADER}.noteAwait(${id}) }`)
    }

    for (const [statement, site] of waits) {
      const mark = ` ${LOADER}.noteAwait(${id}${site ? `, ${quote(site)}` : ''});`
      const offset = offsetBefore(bundle, statement)
      if (offset === undefined) edits.enclose(statement, mark)
      else edits.insert(offset, mark)
    }
  }
}

/** The site of the first `await` in each statement. A `for await` has none. */
type Waits = Map<Syntax, string | undefined>

function findWaits(bundle: ParsedBundle): Map<FunctionSyntax, Waits> {
  const modules = moduleFunctionsIn(bundle.text)
  const isImport = (awaited: AnyNode): boolean =>
    awaited.type === 'CallExpression' && modules.has(lastNameOf(awaited.callee))

  const frames = new Map<FunctionSyntax, Waits>()
  for (const node of bundle.nodesOf(isOwn)) {
    const isAwait = node.type === 'AwaitExpression' && !isImport(node.argument)
    const place = isAwait ? bundle.placeAt(node.start) : undefined
    if (place === undefined && !isAwaitLoop(node)) continue

    const ancestors = ancestorsOf(node)
    const frame = ancestors.find((outer) => isFunction(outer) || isAwaitLoop(outer)) as Syntax
    if (!isFunction(frame)) continue

    const statement = [node, ...ancestors].find(
      (outer) => outer === frame.body || isWholeStatement(outer),
    ) as Syntax
    const waits: Waits = frames.get(frame) ?? new Map()
    if (!waits.has(statement)) waits.set(statement, place && siteOf(place))
    frames.set(frame, waits)
  }
  return frames
}

function isAwaitLoop(node: Syntax): boolean {
  return node.type === 'ForOfStatement' && node.await
}

/** A loop has to stay with its label, and with the declaration in its head. */
function isWholeStatement({ type, parent }: Syntax): boolean {
  if (parent.type === 'BlockStatement' || parent.type === 'SwitchCase')
    return /(Statement|Declaration)$/.test(type)
  return type.endsWith('Statement') && parent.type !== 'LabeledStatement'
}

/** Where another statement can precede this one. Undefined if it is a body without braces. */
function offsetBefore(bundle: ParsedBundle, statement: Syntax): number | undefined {
  const { parent, start } = statement
  if (parent.type === 'SwitchCase') return start
  if (parent.type !== 'BlockStatement') return undefined

  const previous = parent.body.findLast(({ end }) => end <= start)
  // Packages may stand between two statements of the top level.
  return Math.max(previous?.end ?? parent.start + 1, bundle.sectionAt(start)?.start ?? 0)
}

/** The body of a function may declare the name of an inner function twice, but a block may not. */
export function redeclaresFunction({ nodes }: ParsedBundle, { body }: FunctionSyntax): boolean {
  const statements = body.type === 'BlockStatement' ? body.body : []
  const names = statements.flatMap((one) => (one.type === 'FunctionDeclaration' ? one.id.name : []))
  if (names.length === 0) return false
  if (new Set(names).size < names.length) return true

  return nodes.some((node) => {
    if (node.type !== 'Identifier' || !names.includes(node.name)) return false
    const ancestors = ancestorsOf(node)
    const declarator = ancestors.find((outer) => outer.type === 'VariableDeclarator')
    const isDeclared = declarator !== undefined && node.end <= declarator.id.end
    return isDeclared && ancestors.find(isFunction)?.body === body
  })
}
