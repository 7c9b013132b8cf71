// Gathers what the card of each node shows.

import type { Overview } from '../../shared/operations.ts'
import type { ValueRow } from '../../shared/values.ts'
import type { NodeStatus, ViewModel, ViewNode } from '../../shared/view-model.ts'
import { groupBy } from '../group-by.ts'
import { rowsOf } from '../operations/operations-state.ts'
import { inOrder } from '../text-formatting.ts'
import type { Trouble } from './problems.ts'

/** The most values on a card. The Values view shows the others. */
export const READINGS_MAX = 4

/** A node's involvement in a leader role, a feed or an offer. */
export interface Duty {
  readonly text: string
  readonly isLeading: boolean
}

export interface Card {
  readonly node: ViewNode
  readonly status: NodeStatus | undefined
  readonly troubles: readonly Trouble[]
  readonly readings: readonly ValueRow[]
  readonly duties: Duty[]
  /** One entry per method. If the node does not list a service's methods, that service has a single entry without `method`. */
  readonly methods: { readonly service: string; readonly method?: string }[]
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

/** Nodes with trouble come first, then those with readings, and the server and its tabs come last. */
export function cardsOf({ nodes, statuses = [] }: ViewModel, sources: Sources): Card[] {
  const troubles = groupBy(sources.troubles, ({ node }) => node?.id ?? '')
  const statusOf = new Map(statuses.map((status) => [status.node, status]))
  const cards = nodes
    .filter(({ condition, death }) => condition !== 'gone' || death)
    .map(
      (node): Card => ({
        node,
        status: statusOf.get(node.id),
        troubles: troubles.get(node.id) ?? [],
        readings: sources.readings.get(node.id) ?? [],
        duties: [],
        methods: [],
      }),
    )
  addWork(
    cards.filter(({ node }) => !node.death),
    sources.overview,
  )
  const rank = ({ node, troubles, readings }: Card): number =>
    [troubles.length > 0, readings.length > 0, node.kind === 'program', true].indexOf(true)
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
    for (const { uuid, methods } of nodes) {
      const listed = methods.map((method) => ({ service, method }))
      byId.get(uuid)?.methods.push(...(listed.length > 0 ? listed : [{ service }]))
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
