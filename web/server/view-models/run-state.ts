// The nodes and faults of a recorded run at one moment.

import type {
  LastingFault,
  Moment,
  NodeCondition,
  NodeFacts,
} from '../../../src/node/tracing/simulation-timeline.ts'
import type { ViewDetails, ViewLink, ViewNode } from '../../shared/view-model.ts'

/** The most links drawn in the graph. More would only cover each other. */
const LINKS_MAX = 500
const ENDED: readonly (NodeCondition | undefined)[] = ['gone', 'crashed', 'unpowered']

interface RecordedNode {
  readonly id: string
  readonly facts: NodeFacts
  /** The condition of each peer as this node sees it, by peer name. */
  readonly peers: Map<string, NodeCondition>
}

/** Plain data, so that it can be copied. */
export interface RunState {
  /** How many moments have passed. */
  step: number
  readonly nodes: Map<string, RecordedNode>
  readonly faults: Map<string, LastingFault>
}

/** Applies one recorded moment to the state. */
export function advance(state: RunState, moment: Moment): void {
  const { nodes, faults } = state
  const { node: id = '', facts, sees, begins, ends } = moment
  state.step++
  const known = nodes.get(id)
  if (facts !== undefined) {
    const peers = known?.peers ?? new Map<string, NodeCondition>()
    if (ENDED.includes(facts.condition)) peers.clear()
    nodes.set(id, { id, facts: { ...known?.facts, ...facts } as NodeFacts, peers })
  }
  if (sees?.[1] === 'gone') known?.peers.delete(sees[0])
  else if (sees !== undefined) known?.peers.set(...sees)
  if (begins !== undefined) faults.set(begins.key, begins)
  if (ends === undefined) return
  for (const key of faults.keys()) if (key.startsWith(ends)) faults.delete(key)
}

/** The nodes for the picture. */
export function nodesOf({ nodes }: RunState): ViewNode[] {
  return Array.from(nodes.values(), ({ id, facts: { name, condition, groups } }) => {
    return { id, name, condition, groups, kind: 'program' }
  })
}

/** The faults that are active at time `at`. */
export function faultsOf({ faults }: RunState, at: number): LastingFault[] {
  return [...faults.values()].filter(({ untilAt }) => untilAt === undefined || untilAt > at)
}

/**
 * The sides into which partitions divide the nodes. Two nodes share a side if they do so in each
 * partition.
 */
export function sidesOf(state: RunState, at: number): string[][] {
  const partitions = faultsOf(state, at).flatMap(({ sides, isPartition }) =>
    isPartition && sides ? [sideFinder(sides)] : [],
  )
  const sides = new Map<string, string[]>()
  for (const id of state.nodes.keys()) {
    const places = partitions.map((sideOf) => sideOf(id))
    if (places.every((place) => place === undefined)) continue
    const side = sides.get(places.join()) ?? []
    sides.set(places.join(), side)
    side.push(id)
  }
  return [...sides.values()]
}

/**
 * The links between nodes. Above LINKS_MAX, only the chosen node's links or, if none is chosen, a
 * sample of the unhealthy links.
 */
export function linksOf(
  state: RunState,
  { at, chosen }: { at: number; chosen: string | undefined },
): ViewLink[] {
  const cuts = faultsOf(state, at).flatMap(({ sides }) => (sides ? [separationBy(sides)] : []))
  const byName = new Map(Array.from(state.nodes.values(), (node) => [node.facts.name, node]))
  const links: ViewLink[] = []
  for (const one of state.nodes.values()) {
    for (const [name, seen] of one.peers) {
      const other = byName.get(name)
      const back = other?.peers.get(one.facts.name)
      if (other === undefined || (back !== undefined && other.id < one.id)) continue
      const health = seen === 'here' && back === 'here' ? 'up' : 'weak'
      links.push([one.id, other.id, cuts.some((cut) => cut(one.id, other.id)) ? 'cut' : health])
    }
  }
  if (links.length <= LINKS_MAX) return links
  const notable = links.filter((link) =>
    chosen === undefined ? link[2] !== 'up' : link.includes(chosen),
  )
  const gap = Math.ceil(notable.length / LINKS_MAX)
  return notable.filter((_, index) => index % gap === 0)
}

function separationBy(
  sides: readonly (readonly string[])[],
): (one: string, other: string) => boolean {
  const sideOf = sideFinder(sides)
  return (one, other) => {
    const here = sideOf(one)
    const there = sideOf(other)
    return here !== undefined && there !== undefined && here !== there
  }
}

/**
 * Returns a function that finds the side of a node. With a single side, all other nodes form the
 * second.
 */
function sideFinder(sides: readonly (readonly string[])[]): (id: string) => number | undefined {
  const sideOf = new Map(sides.flatMap((side, index) => side.map((id) => [id, index] as const)))
  return (id) => sideOf.get(id) ?? (sides.length === 1 ? 1 : undefined)
}

/** The details of a node. */
export function detailsOf({ nodes }: RunState, id: string): ViewDetails | null {
  const node = nodes.get(id)
  if (node === undefined) return null
  const { endpoint, uuid, groups, headers } = node.facts
  const seen = new Map<string, string>()
  for (const [name, condition] of node.peers) {
    seen.set(condition, seen.has(condition) ? `${seen.get(condition)}, ${name}` : name)
  }
  return {
    Connection: Object.entries({ Machine: id, Endpoint: endpoint, Uuid: uuid }),
    'Its peers': [...seen],
    Groups: groups.map((group) => [group, '']),
    Headers: Object.entries(headers),
  }
}
