// The Overview view: what is wrong, a card for each machine, and the settings.

import type { VNode } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import type { ViewNode } from '../../shared/view-model.ts'
import { Settings, withRecentControls } from '../controls/controls-loader.tsx'
import { Search } from '../operations/list-components.tsx'
import { useOperator } from '../operations/operations-state.ts'
import { type PaneProps, Unanswered } from '../shared-components.tsx'
import { CardView } from './card-view.tsx'
import { type Card, cardsOf, hasValues } from './cards.ts'
import { PlainNodes } from './plain-nodes.tsx'
import { TroubleList } from './problem-list.tsx'
import { troublesOf } from './problems.ts'
import { programsOf, readingsByNode } from './programs.ts'

/** More cards and other nodes than these get a search field. */
const FEW_CARDS = 12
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
  const programs = programsOf(withRecentControls(viewModel), { overview, readings })
  const all = cardsOf(programs, troubles, viewModel.now)

  const isWanted = ({ name, device }: Pick<ViewNode, 'name' | 'device'>): boolean =>
    [name, device?.name, ...(device?.roles ?? [])].some((word) =>
      word?.toLowerCase().includes(wanted),
    )
  const isFound = (card: Card): boolean =>
    isWanted(card) ||
    [...card.readings, ...card.programs.flatMap(({ controls }) => controls)].some(({ title }) =>
      isWanted({ name: title }),
    ) ||
    [...card.programs, ...card.gone].some(({ node }) => isWanted(node))
  // The line at the top leads to the card of an alarm, so no search and no limit hides that.
  const hasAlarm = (card: Card): boolean => card.troubles.some(({ isAlarm }) => isAlarm)
  const found = all.cards.filter((card) => isFound(card) || hasAlarm(card))
  const cards = found.filter((card, index) => index < countMax || hasAlarm(card))
  const plain = all.plain.filter(({ node }) => isWanted(node))
  sparklines.wanted = cards
    .flatMap((card) => card.readings)
    .flatMap(({ row }) => (row.number === undefined ? [] : row.id))

  const viewOf = (card: Card): VNode => <CardView key={card.key} {...props} card={card} />

  // A problem can give a node a card. That comes after the settings, so that it moves none.
  return (
    <section class="overview" aria-label="Overview">
      <TroubleList {...props} troubles={troubles} />
      {(all.cards.length + all.plain.length > FEW_CARDS || search !== '') && (
        <Search name="Find a card" value={search} onInput={setSearch} />
      )}
      <ul class="node-cards" aria-label="Cards">
        {cards.filter(hasValues).map(viewOf)}
        {overview?.settings && (
          <Settings
            {...props}
            overview={overview}
            wanted={wanted}
            openMap={(map, key) => operator.openMap(map, key)}
          />
        )}
        {cards.filter((card) => !hasValues(card)).map(viewOf)}
        <PlainNodes {...props} programs={plain} />
      </ul>
      {found.length + plain.length === 0 && <p class="empty">No card matches this search.</p>}
      {found.length > cards.length && (
        <button type="button" onClick={() => setCountMax(countMax + CARDS_MAX)}>
          Show more ({found.length - cards.length})
        </button>
      )}
      {viewModel.nodes.length === 1 && (
        <p class="empty">
          Start a program on any machine nearby, or try <code>lyre set temperature 21.5</code>.
        </p>
      )}
      <Unanswered viewModel={viewModel} />
    </section>
  )
}
