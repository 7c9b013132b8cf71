// Finds `[]` and `{}` in the patterns of tap's partial comparisons. They read as "is empty", but
// accept each array and each object.

import ts from 'typescript'

/** The assertions whose second argument is such a pattern. */
const PARTIAL = /^(has|match|notHas|notMatch)(Strict)?$|^(throws|rejects|resolveMatch)$/

/** The empty literals in each constant. The latest declaration of a name counts. */
type Constants = Map<string, ts.Node[]>

/** @returns the empty literals. */
export function findEmptyPatterns(file: ts.SourceFile): ts.Node[] {
  const found: ts.Node[] = []
  const constants: Constants = new Map()
  const visit = (node: ts.Node): void => {
    if (ts.isVariableDeclaration(node) && ts.isIdentifier(node.name)) {
      // A variable that begins empty is usually filled later.
      const parts = emptyPartsOf(node.initializer, constants)
      constants.set(
        node.name.text,
        parts.filter((part) => part !== node.initializer),
      )
    }
    if (ts.isCallExpression(node) && isPartial(node.expression)) {
      found.push(...emptyPartsOf(node.arguments[1], constants))
    }
    ts.forEachChild(node, visit)
  }
  visit(file)
  return [...new Set(found)]
}

function isPartial(callee: ts.Expression): boolean {
  return ts.isPropertyAccessExpression(callee) && PARTIAL.test(callee.name.text)
}

/** It does not look into calls, because their arguments need not become parts of the pattern. */
function emptyPartsOf(node: ts.Node | undefined, constants: Constants): ts.Node[] {
  const within = (part: ts.Node): ts.Node[] => emptyPartsOf(part, constants)
  if (node === undefined) return []
  if (ts.isIdentifier(node)) return constants.get(node.text) ?? []
  if (ts.isSpreadAssignment(node) && ts.isIdentifier(node.expression))
    return within(node.expression)
  if (ts.isPropertyAssignment(node)) return within(node.initializer)
  if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse].flatMap(within)
  if (ts.isParenthesizedExpression(node) || ts.isAsExpression(node)) return within(node.expression)
  if (!ts.isArrayLiteralExpression(node) && !ts.isObjectLiteralExpression(node)) return []

  const parts: readonly ts.Node[] = 'elements' in node ? node.elements : node.properties
  return parts.length === 0 ? [node] : parts.flatMap(within)
}
