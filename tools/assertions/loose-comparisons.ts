// Finds the comparisons of tap that take 0 for false and null for undefined. With those, a test can
// pass although a renamed field no longer exists.

import ts from 'typescript'

/** The strict form of each loose assertion. */
export const STRICT_FORMS: ReadonlyMap<string, string> = new Map([
  ['same', 'strictSame'],
  ['notSame', 'strictNotSame'],
])

/** Whether a file tests the core, whose comparisons have to be strict. */
export function isOfCore(path: string): boolean {
  return /^test\/(protocol\/(peers|links|zmtp)|src\/node)\//.test(path)
}

/** @returns the names of the loose assertions. */
export function findLooseComparisons(file: ts.SourceFile): ts.MemberName[] {
  const found: ts.MemberName[] = []
  const visit = (node: ts.Node): void => {
    const isLoose = ts.isPropertyAccessExpression(node) && STRICT_FORMS.has(node.name.text)
    if (isLoose && node.expression.getText(file) === 't') found.push(node.name)
    ts.forEachChild(node, visit)
  }
  visit(file)
  return found
}
