// The Overview view: what is wrong, and below it a card for each node.

import type { VNode } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import { withRecentControls } from '../controls/controls-loader.tsx'
import { Search } from '../operations/list-components.tsx'
import { useOperator } from '../operations/operations-state.ts'
import type { PaneProps } from '../shared-components.tsx'
import { cardsOf, READINGS_MAX, readingsByNode } from './cards.ts'
import { NodeCard } from './node-card.tsx'
import { TroubleList } from './problem-list.tsx'
import { troublesOf } from './problems.ts'

/** More nodes than these get a search field. */
const FEW_NODES = 12
/** How many cards are shown at first, and are added by each click on "Show more". */
const CARDS_MAX = 60

export function OverviewPane(props: PaneProps): VNode {
  const { pageState, viewModel } = props
  const { table, sparklines } = pageState
  const { overview } = useOperator(pageState)
  const [search, setSearch] = useState('')
  const [countMax, setCountMax] = useState(CARDS_MAX)

  const readings = useMemo(() => readingsByNode(table.rows.values()), [table.shape])
  const troubles = troublesOf(viewModel, overview)
  const wanted = search.trim().toLowerCase()
  const steady = withRecentControls(viewModel)
  const found = cardsOf(steady, { overview, troubles, readings }).filter(({ node }) =>
    [node.name, node.device?.name, ...(node.device?.roles ?? [])].some((word) =>
      word?.toLowerCase().includes(wanted),
    ),
  )

  const cards = found.slice(0, countMax)
  sparklines.wanted = cards
    .flatMap((card) => card.readings.slice(0, READINGS_MAX))
    .flatMap(({ id, number }) => (number === undefined ? [] : id))

  return (
    <section class="overview" aria-label="Overview">
      <TroubleList {...props} troubles={troubles} />
      {(viewModel.nodes.length > FEW_NODES || search !== '') && (
        <Search name="Find a card" value={search} onInput={setSearch} />
      )}
      <ul class="node-cards" aria-label="Cards">
        {cards.map((card) => (
          <NodeCard key={card.key} {...props} card={card} />
        ))}
      </ul>
      {found.length === 0 && <p class="empty">No node has such a name.</p>}
      {found.length > countMax && (
        <button type="button" onClick={() => setCountMax(countMax + CARDS_MAX)}>
          Show more ({found.length - countMax})
        </button>
      )}
      {viewModel.nodes.length === 1 && (
        <p class="empty">
          Start a program on any machine nearby, or try <code>lyre set temperature 21.5</code>.
        </p>
      )}
    </section>
  )
}
