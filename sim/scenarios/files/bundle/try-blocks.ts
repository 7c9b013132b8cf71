// Lets a bundle say how each try block of the user's code ends, and each function that may throw.

import type { AnyNode } from 'acorn'
import { redeclaresFunction } from './await-marks.ts'
import type { Edits } from './edits.ts'
import { isGenerated } from './generated-code.ts'
import { isOwn, LOADER } from './module-names.ts'
import type { ParsedBundle } from './parsed-bundle.ts'
import { ancestorsOf, type FunctionSyntax, isFunction, type Syntax } from './syntax.ts'

/**
 * Wraps the statements of each try block that has a catch block in another one, which calls
 * noteTry().
 */
export function watchTryBlocks(bundle: ParsedBundle, edits: Edits): void {
  for (const node of bundle.nodesOf(isOwn)) {
    if (node.type !== 'TryStatement' || !node.handler) continue
    // The blocks that a compiler has added, such as those for `using`, have no source.
    if (!bundle.isToken(node.block.start) || !bundle.isToken(node.handler.body.start)) continue

    noteEnd(edits, node.block, 'noteTry', bundle.lineAt(node.start))
  }
}

/** Does the same with noteThrower() for each function that has a `throw`, and can also return. */
export function watchThrowers(bundle: ParsedBundle, edits: Edits): void {
  const nodes = bundle.nodesOf(isOwn)
  const functionsWith = (wanted: Syntax['type']): Set<FunctionSyntax> => {
    const statements = nodes.filter(({ type }) => type === wanted)
    return new Set(statements.flatMap((statement) => ancestorsOf(statement).find(isFunction) ?? []))
  }
  const returning = functionsWith('ReturnStatement')

  for (const node of functionsWith('ThrowStatement')) {
    // The bundle itself is the function at offset 0.
    if (node.start === 0 || isGenerated(node) || redeclaresFunction(bundle, node)) continue
    const last = node.body.type === 'BlockStatement' ? node.body.body.at(-1) : undefined
    if (last?.type !== 'ThrowStatement' || returning.has(node))
      noteEnd(edits, node.body, 'noteThrower', node.start)
  }
}

function noteEnd(edits: Edits, block: AnyNode, hook: string, id: number): void {
  const note = `${LOADER}.${hook}(${id}, __lyreThrown)`
  edits.enclose(
    block,
    ' let __lyreThrown; try {',
    ` } catch (error) { __lyreThrown = [error]; throw error } finally { ${note} }`,
  )
}
