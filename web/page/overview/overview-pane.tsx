// The Overview view: what is wrong, the settings, and a card for each node.

import type { VNode } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import { Settings, withRecentControls } from '../controls/controls-loader.tsx'
import { Search } from '../operations/list-components.tsx'
import { useOperator } from '../operations/operations-state.ts'
import type { PaneProps } from '../shared-components.tsx'
import { cardsOf, isPlain, READINGS_MAX, readingsByNode } from './cards.ts'
import { NodeCard } from './node-card.tsx'
import { PlainNodes } from './plain-nodes.tsx'
import { TroubleList } from './problem-list.tsx'
import { troublesOf } from './problems.ts'

/** More nodes than these get a search field. */
const FEW_NODES = 12
/** How many cards are shown at first, and are added by each click on "Show more". */
const CARDS_MAX = 60

export function OverviewPane(props: PaneProps): VNode {
  const { pageState, viewModel } = props
  const { table, sparklines } = pageState
  const operator = useOperator(pageState)
  const { overview } = operator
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

  const full = found.filter((card) => !isPlain(card))
  const cards = full.slice(0, countMax)
  sparklines.wanted = cards
    .flatMap((card) => card.readings.slice(0, READINGS_MAX))
    .flatMap(({ id, number }) => (number === undefined ? [] : id))

  return (
    <section class="overview" aria-label="Overview">
      <TroubleList {...props} troubles={troubles} />
      {(viewModel.nodes.length > FEW_NODES || search !== '') && (
        <Search name="Find a card" value={search} onInput={setSearch} />
      )}
      {overview?.writable && viewModel.canAct && (
        <Settings
          {...props}
          overview={overview}
          wanted={wanted}
          openMaps={() => operator.open('maps')}
        />
      )}
      <ul class="node-cards" aria-label="Cards">
        {cards.map((card) => (
          <NodeCard key={card.key} {...props} card={card} />
        ))}
        <PlainNodes {...props} cards={found.filter(isPlain)} />
      </ul>
      {found.length === 0 && <p class="empty">No node has such a name.</p>}
      {full.length > countMax && (
        <button type="button" onClick={() => setCountMax(countMax + CARDS_MAX)}>
          Show more ({full.length - countMax})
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
