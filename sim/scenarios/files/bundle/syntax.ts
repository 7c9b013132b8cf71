// Parses JavaScript with acorn, and finds the way around its tree.

import { type AnyNode, type Options, parse } from 'acorn'

/** A node of the tree. Only the root has no parent. */
export type Syntax<Type extends AnyNode['type'] = AnyNode['type']> = Extract<
  AnyNode,
  { type: Type }
> & { readonly parent: Syntax }

export type FunctionSyntax = Syntax<
  'FunctionDeclaration' | 'FunctionExpression' | 'ArrowFunctionExpression'
>

/**
 * All nodes of a text, each before its children.
 * @throws SyntaxError
 */
export function parseNodes(text: string, sourceType: NonNullable<Options['sourceType']>): Syntax[] {
  const root = parse(text, {
    ecmaVersion: 'latest',
    sourceType,
    preserveParens: true,
    // esbuild accepts files that mix both kinds of modules.
    allowImportExportEverywhere: true,
  })

  const nodes: Syntax[] = []
  const visit = (node: AnyNode, parent: AnyNode | undefined): void => {
    const values = Object.values(node).flat()
    nodes.push(Object.assign(node, { parent }) as Syntax)
    for (const value of values) {
      // Shorthands such as `import { name }` have one node in two places.
      if (typeof value?.type === 'string' && !('parent' in value)) visit(value, node)
    }
  }
  visit(root, undefined)
  return nodes
}

export function isFunction(node: Syntax): node is FunctionSyntax {
  const { type } = node
  return (
    type === 'FunctionDeclaration' ||
    type === 'FunctionExpression' ||
    type === 'ArrowFunctionExpression'
  )
}

/** The nodes around a node, the innermost first. */
export function ancestorsOf(node: Syntax): Syntax[] {
  const ancestors: Syntax[] = []
  for (let outer = node.parent; outer !== undefined; outer = outer.parent) ancestors.push(outer)
  return ancestors
}

/** The definition with the key, if a function is a method, a getter or a setter. */
export function methodOf({
  parent,
}: FunctionSyntax): Syntax<'MethodDefinition' | 'Property'> | undefined {
  if (parent.type === 'MethodDefinition') return parent
  return parent.type === 'Property' && (parent.method || parent.kind !== 'init')
    ? parent
    : undefined
}

/** The last name in `a`, `a.b` or `#a`. Empty for other nodes. */
export function lastNameOf(node: AnyNode): string {
  if (node.type === 'MemberExpression' && !node.computed) return lastNameOf(node.property)
  if (node.type === 'PrivateIdentifier') return `#${node.name}`
  return node.type === 'Identifier' ? node.name : ''
}
