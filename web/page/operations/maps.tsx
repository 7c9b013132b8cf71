// The maps that nodes have open. Opening one loads the script that shows its keys.

import type { VNode } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { PeerMap } from '../../../src/libraries/maps/types.ts'
import { load } from '../lazy-scripts.ts'
import type { PaneProps } from '../shared-components.tsx'
import { Name, Names, Rows } from './list-components.tsx'
import type * as script from './map-view.tsx'
import { operatorOf } from './operations-state.ts'

let view: typeof script | undefined

export function Maps(props: PaneProps & { readonly rows: readonly PeerMap[] }): VNode {
  // The map that a link has chosen comes first, so that a short list has it.
  const [first] = useState(operatorOf(props.pageState).wantedMap)
  return (
    <Rows
      rows={props.rows}
      find="Find a map or a node"
      textOf={({ name, nodes }) => [name, ...nodes].join(' ')}
      troubleOf={({ name }) => (name === first?.name ? 'warn' : undefined)}
    >
      {(row) => <MapCard key={row.name} {...props} row={row} />}
    </Rows>
  )
}

function MapCard({ row, pageState, viewModel }: PaneProps & { readonly row: PeerMap }): VNode {
  const place = useRef<HTMLDivElement>(null)
  const [state, setState] = useState<'closed' | 'loading' | 'open' | 'failed'>('closed')

  const toggle = async (isOpen: boolean): Promise<void> => {
    setState(isOpen ? 'loading' : 'closed')
    if (!isOpen) return
    view ??= await load('lyre/maps.js').catch(() => view)
    setState((now) => (now === 'closed' ? now : view === undefined ? 'failed' : 'open'))
  }

  const operator = operatorOf(pageState)
  const [wanted] = useState(operator.wantedMap?.name === row.name ? operator.wantedMap : undefined)
  useLayoutEffect(() => {
    if (wanted === undefined) return
    operator.wantedMap = undefined
    place.current!.closest('details')!.open = true
  }, [])

  const { descriptions = [], secrets = [] } = operator.overview ?? {}
  const { canAct } = viewModel
  const props = { name: row.name, firstKey: wanted?.key, pageState, canAct, descriptions, secrets }
  useLayoutEffect(() => view?.draw(place.current!, state === 'open' ? props : undefined))
  useLayoutEffect(() => {
    const element = place.current!
    return () => view?.draw(element, undefined)
  }, [])

  // The server reads a map through a node of this name, which stores nothing.
  const nodes = row.nodes.filter((name) => name !== 'page')
  return (
    <li>
      <details onToggle={({ currentTarget }) => void toggle(currentTarget.open)}>
        <summary>
          <b>
            <Name of={row.name} />
          </b>{' '}
          on {nodes.length > 0 ? <Names of={nodes} /> : 'no present node'}
        </summary>
        {state === 'failed' && (
          <p class="failure">The server cannot be reached: open the map again.</p>
        )}
        <div ref={place} />
      </details>
    </li>
  )
}
