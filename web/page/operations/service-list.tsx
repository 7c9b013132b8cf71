// The services of the network, on a page that allows no calls.

import type { VNode } from 'preact'
import type { ServiceNode, ServiceRow } from '../../shared/operations.ts'
import { inOrder } from '../text-formatting.ts'
import { Name, Names, Rows } from './list-components.tsx'

export function ServiceList({ rows }: { readonly rows: readonly ServiceRow[] }): VNode {
  const namesOf = (nodes: readonly ServiceNode[]): string[] => nodes.map(({ name }) => name)
  return (
    <Rows
      rows={rows}
      find="Find a service or a node"
      textOf={({ name, nodes }) => [name, ...namesOf(nodes)].join(' ')}
      troubleOf={() => undefined}
    >
      {({ name, nodes }) => (
        <li key={name}>
          <b>
            <Name of={name} />
          </b>{' '}
          on <Names of={namesOf(nodes).sort(inOrder)} />
          <p>
            <Names of={methodsOf(nodes)} />
          </p>
        </li>
      )}
    </Rows>
  )
}

export function methodsOf(nodes: readonly ServiceNode[]): string[] {
  return [...new Set(nodes.flatMap(({ methods }) => methods))]
}
