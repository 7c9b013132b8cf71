// Finds `[]` and `{}` in the patterns of tap's partial comparisons. They read as "is empty", but
// accept each array and each object.

import ts from 'typescript'

/** The assertions whose second argument is such a pattern. */
const PARTIAL = /^(has|match|notHas|notMatch)(Strict)?$|^(throws|rejects|resolveMatch)$/

/** @returns the empty literals, in the order of the source. */
export function findEmptyPatterns(file: ts.SourceFile): ts.Node[] {
  const found: ts.Node[] = []
  const visit = (node: ts.Node): void => {
    if (ts.isCallExpression(node) && isPartial(node.expression)) {
      found.push(...node.arguments.slice(1, 2).flatMap(emptyPartsOf))
    }
    ts.forEachChild(node, visit)
  }
  visit(file)
  return found
}

function isPartial(callee: ts.Expression): boolean {
  return ts.isPropertyAccessExpression(callee) && PARTIAL.test(callee.name.text)
}

/** It leaves out calls and spreads, because their literals do not become parts of the pattern. */
function emptyPartsOf(node: ts.Node): ts.Node[] {
  if (ts.isPropertyAssignment(node)) return emptyPartsOf(node.initializer)
  if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse].flatMap(emptyPartsOf)
  if (ts.isParenthesizedExpression(node) || ts.isAsExpression(node)) {
    return emptyPartsOf(node.expression)
  }
  if (!ts.isArrayLiteralExpression(node) && !ts.isObjectLiteralExpression(node)) return []

  const parts: readonly ts.Node[] = 'elements' in node ? node.elements : node.properties
  return parts.length === 0 ? [node] : parts.flatMap(emptyPartsOf)
}
