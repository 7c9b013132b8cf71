// Recognizes a program after a restart, which gives its node a new id.

import type { ViewNode } from '../../shared/view-model.ts'
import { groupBy } from '../group-by.ts'

/** The keys of the programs by node id: the name, unless several nodes have it. */
export function programKeysOf(nodes: readonly ViewNode[]): Map<string, string> {
  const byName = groupBy(nodes, ({ name }) => name)
  return new Map(
    nodes.map(({ id, name }) => [id, byName.get(name)?.length === 1 ? `/${name}` : id]),
  )
}
