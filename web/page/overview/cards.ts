// Gathers what the card of each node shows.

import { ARCHIVE_SERVICE } from '../../../protocol/feeds/archive-lines.ts'
import type { Control } from '../../shared/controls.ts'
import type { Overview } from '../../shared/operations.ts'
import type { ValueRow } from '../../shared/values.ts'
import type { NodeStatus, ViewModel, ViewNode } from '../../shared/view-model.ts'
import { groupBy } from '../group-by.ts'
import { rowsOf } from '../operations/operations-state.ts'
import { inOrder } from '../text-formatting.ts'
import { cardKeysOf } from './card-keys.ts'
import type { Trouble } from './problems.ts'

/** The most values on a card. The Values view shows the others. */
export const READINGS_MAX = 4

/** A node's involvement in a leader role, a feed or an offer. */
export interface Duty {
  readonly text: string
  readonly isLeading: boolean
}

export interface Card {
  /** Stays the same when the node restarts. */
  readonly key: string
  readonly node: ViewNode
  readonly status: NodeStatus | undefined
  readonly troubles: readonly Trouble[]
  readonly controls: readonly Control[]
  readonly rows: readonly ValueRow[]
  /** The rows that no control shows. */
  readonly readings: readonly ValueRow[]
  readonly duties: Duty[]
  /** Why validators of the node give no form. */
  readonly advice: readonly string[]
  /** The methods without a control. A service that lists none has one entry without `method`. */
  readonly methods: { readonly service: string; readonly method?: string }[]
}

/** Whether a node is healthy, and has nothing to show or to operate. */
export function isPlain({ node, troubles, controls, rows, methods, advice }: Card): boolean {
  return (
    !node.death && [troubles, controls, rows, methods, advice].every(({ length }) => length === 0)
  )
}

/** Groups value rows by node, and sorts each group by key. */
export function readingsByNode(rows: Iterable<ValueRow>): Map<string, ValueRow[]> {
  const byNode = groupBy(rows, ({ node }) => node)
  for (const own of byNode.values()) own.sort((one, other) => inOrder(one.key, other.key))
  return byNode
}

interface Sources {
  readonly overview: Overview | undefined
  readonly troubles: readonly Trouble[]
  readonly readings: ReadonlyMap<string, readonly ValueRow[]>
}

/**
 * The order is: nodes with controls, with trouble, with readings, other programs, the rest.
 * Controls come first, so that no trouble moves them under the user's finger.
 */
export function cardsOf(viewModel: ViewModel, sources: Sources): Card[] {
  const { nodes, statuses = [] } = viewModel
  const controlsOf = groupBy(viewModel.controls ?? [], ({ node }) => node)
  const troubles = groupBy(sources.troubles, ({ node }) => node?.id ?? '')
  const statusOf = new Map(statuses.map((status) => [status.node, status]))
  const keys = cardKeysOf(nodes)

  const cards = nodes
    .filter(({ condition, death }) => condition !== 'gone' || death)
    // The server acts for the page through nodes of this name, which are no devices.
    .filter(({ name, kind }) => !/(^|\/tab\/)page$/.test(name) || kind === 'program')
    .map((node): Card => {
      const controls = controlsOf.get(node.id) ?? []
      const rows = sources.readings.get(node.id) ?? []
      return {
        key: keys.get(node.id)!,
        node,
        status: statusOf.get(node.id),
        troubles: troubles.get(node.id) ?? [],
        controls,
        rows,
        readings: rows.filter((row) => !controls.some(({ key }) => key === row.key)),
        duties: [],
        advice: sources.overview?.formless?.[node.id] ?? [],
        methods: [],
      }
    })
  addWork(
    cards.filter(({ node }) => !node.death),
    sources.overview,
  )

  const rank = ({ node, troubles, controls, rows }: Card): number =>
    [controls[0], troubles[0], rows[0], node.kind === 'program', true].findIndex(Boolean)
  return cards.sort(
    (one, other) => rank(one) - rank(other) || inOrder(one.node.name, other.node.name),
  )
}

function addWork(cards: readonly Card[], overview: Overview | undefined): void {
  const byId = new Map(cards.map((card) => [card.node.id, card]))
  const byName = groupBy(cards, ({ node }) => node.name)
  const add = (card: Card | undefined, text: string, isLeading = false): unknown =>
    card?.duties.push({ text, isLeading })

  for (const { name: service, nodes } of rowsOf(overview?.services)) {
    // The view of its feed has a form for an archive.
    if (service.startsWith(ARCHIVE_SERVICE)) continue
    for (const { uuid, methods } of nodes) {
      const card = byId.get(uuid)
      const listed = methods
        .filter((method) => !card?.controls.some(({ call }) => call === `${service}.${method}`))
        .filter((method) => !overview?.forbidden?.includes(`${service}.${method}`))
        .map((method) => ({ service, method }))
      card?.methods.push(...(methods.length > 0 ? listed : [{ service }]))
    }
  }

  for (const { role, leader, contenders, voters } of rowsOf(overview?.roles)) {
    const names = new Set([...contenders, ...(voters === 'none' ? [] : voters)])
    for (const card of [...names].flatMap((name) => byName.get(name) ?? [])) {
      if (card.node.id === leader?.uuid) add(card, `leads ${role}`, true)
      else add(card, `${contenders.includes(card.node.name) ? 'stands by' : 'votes'} for ${role}`)
    }
  }

  for (const { name, uuid } of rowsOf(overview?.feeds)) add(byId.get(uuid), `feed ${name}`)
  for (const { name, from } of rowsOf(overview?.offers))
    add(byName.get(from)?.[0], `offers ${name}`)
}
