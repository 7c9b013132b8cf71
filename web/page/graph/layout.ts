// Finds a place for each node. In a real network, members gather around their groups. In a run,
// each machine keeps its place, so that the eye can follow the links, until a partition moves its
// sides apart.

import {
  forceCollide,
  forceLink,
  forceManyBody,
  forceSimulation,
  forceX,
  forceY,
  type SimulationNodeDatum,
} from 'd3-force'
import { membersOf, type ViewModel, type ViewNode } from '../../shared/view-model.ts'
import { groupsOf } from '../text-formatting.ts'

/**
 * Draw at most this many groups, so that nodes stay visible. The rest can be chosen in the filter.
 */
const GROUPS_MAX = 12
const RING_MAX = 40
/** The fraction of the distance to its destination that a node moves in one frame. */
const GLIDE = 0.15
const GOLDEN_ANGLE = Math.PI * (3 - Math.sqrt(5))

/** A node or a group in the picture. */
export interface Spot extends SimulationNodeDatum {
  name: string
  /** The node that this spot shows. Undefined if the spot is a group. */
  node: ViewNode | undefined
  x: number
  y: number
  /** Its place on the canvas. */
  left: number
  top: number
}

export function groupKey(group: string): string {
  return `group ${group}`
}

export class Layout {
  spots = new Map<string, Spot>()
  memberships: { readonly source: Spot; readonly target: Spot }[] = []
  /** The nodes on each side of the partitions of a run. */
  sides: Spot[][] = []
  /** The size of a node, in pixels. */
  radius = 10
  readonly #forces = forceSimulation<Spot>().stop().alphaDecay(0.03)
  #shape = ''
  /** The destinations of the nodes that are still moving. */
  readonly #destinations = new Map<Spot, { readonly x: number; readonly y: number }>()

  get isMoving(): boolean {
    return this.#forces.alpha() > 0.01 || this.#destinations.size > 0
  }

  /** Whether the nodes of a run sit in a ring, so that those of one side are next to each other. */
  get isRing(): boolean {
    return this.spots.size <= RING_MAX
  }

  /** @param aspect the width of the canvas divided by its height. */
  arrange(viewModel: ViewModel, group: string | undefined, aspect: number): void {
    const nodes = membersOf(viewModel.nodes, group)
    const largest =
      group === undefined ? groupsOf(nodes, GROUPS_MAX).map(([name]) => name) : [group]

    const former = this.spots
    this.spots = new Map()
    this.memberships = []

    const place = (key: string, name: string, node?: ViewNode, near?: Spot): Spot => {
      const { x, y } = onSpiral(this.spots.size + 1, near ? 4 : 50)
      const spot = former.get(key) ?? {
        x: x + (near?.x ?? 0),
        y: y + (near?.y ?? 0),
        left: 0,
        top: 0,
      }
      const placed = Object.assign(spot, { name, node })
      this.spots.set(key, placed)
      return placed
    }

    if (!viewModel.run) for (const name of largest) place(groupKey(name), name)
    for (const node of nodes) {
      const groups =
        node.kind === 'host'
          ? []
          : node.groups.flatMap((name) => this.spots.get(groupKey(name)) ?? [])
      const source = place(node.id, node.name, node, groups[0])
      for (const target of groups) this.memberships.push({ source, target })
    }

    const shape = [
      aspect.toFixed(1),
      this.memberships.length,
      ...[...this.spots.keys()].sort(),
    ].join()
    if (viewModel.run) this.#placeMachines(viewModel.run.sides, shape !== this.#shape)
    else if (shape !== this.#shape)
      this.#restartForces(aspect, Math.abs(former.size - this.spots.size) > former.size / 3)
    this.#shape = shape
  }

  /** Moves the nodes a little, or to their final places, and fits them into the canvas. */
  advance(width: number, height: number, isAtOnce: boolean): void {
    if (this.#destinations.size > 0) this.#glide(isAtOnce ? 1 : GLIDE)
    else if (this.isMoving) this.#forces.tick(isAtOnce ? 150 : 1)
    const spots = [...this.spots.values()]
    const across = extentOf(spots.map(({ x }) => x))
    const down = extentOf(spots.map(({ y }) => y))
    // Few nodes are drawn large, and need a wider margin.
    const margin = spots.length > 8 ? Math.min(90, height / 4) : 90
    const wide = Math.max(1, width - 70 - width / 12) / across.size
    const high = Math.max(1, height - margin) / down.size
    const scale = Math.min(wide, high, 1.9)
    const widening = Math.max(1.25, width / height / 1.5)
    this.radius = Math.max(3, Math.min(15, 10 * scale))
    for (const spot of spots) {
      spot.left = width / 2 + (spot.x - across.middle) * Math.min(wide, widening * scale)
      spot.top = height / 2 - 4 + (spot.y - down.middle) * Math.min(high, 1.25 * scale)
    }
  }

  #placeMachines(sides: readonly (readonly string[])[], isAtOnce: boolean): void {
    this.sides = sides
      .map((side) => side.flatMap((id) => this.spots.get(id) ?? []))
      .filter((side) => side.length > 0)
    const parted = new Set(this.sides.flat())
    const rest = [...this.spots.values()].filter((spot) => !parted.has(spot))
    const parts = rest.length > 0 ? [...this.sides, rest] : this.sides
    // Empty slots separate the sides of a partition.
    const gap = parts.length > 1 ? Array<undefined>(Math.ceil(this.spots.size / 8)) : []
    const slots = parts.flatMap((part) => [...part, ...gap])
    const radius = Math.max(160, 8 * slots.length)
    this.#destinations.clear()
    for (const [index, spot] of slots.entries()) {
      if (spot === undefined) continue
      const angle = (2 * Math.PI * index) / slots.length
      const onRing = { x: radius * Math.sin(angle), y: -radius * Math.cos(angle) }
      this.#destinations.set(spot, this.isRing ? onRing : onSpiral(index + 0.5, 28))
    }
    this.#glide(isAtOnce ? 1 : 0)
    this.#forces.alpha(0)
  }

  #glide(share: number): void {
    for (const [spot, destination] of this.#destinations) {
      spot.x += share * (destination.x - spot.x)
      spot.y += share * (destination.y - spot.y)
      if (Math.hypot(destination.x - spot.x, destination.y - spot.y) < 0.5)
        this.#destinations.delete(spot)
    }
  }

  #restartForces(aspect: number, isNew: boolean): void {
    const pull = ({ node }: Spot): number =>
      node?.kind === 'host' && this.spots.size > 8 ? 0.5 : 0.06
    const stretch = Math.sqrt(Math.max(0.4, Math.min(2.5, aspect)))

    this.#forces
      .force('members', null)
      .nodes([...this.spots.values()])
      .force('members', forceLink(this.memberships).distance(70))
      .force(
        'apart',
        forceManyBody<Spot>().strength(({ node }) => (node && node.kind !== 'host' ? -220 : -600)),
      )
      .force(
        'room',
        forceCollide<Spot>(({ node }) => (node ? 20 : 50)),
      )
      .force(
        'x',
        forceX<Spot>().strength((spot) => pull(spot) / stretch),
      )
      .force(
        'y',
        forceY<Spot>().strength((spot) => pull(spot) * stretch),
      )
      .alpha(isNew ? 1 : Math.max(0.3, this.#forces.alpha()))
    if (isNew) this.#forces.tick(60)
  }
}

function onSpiral(index: number, gap: number): { x: number; y: number } {
  const distance = gap * Math.sqrt(index)
  const angle = index * GOLDEN_ANGLE
  return { x: distance * Math.cos(angle), y: distance * Math.sin(angle) }
}

function extentOf(values: readonly number[]): { middle: number; size: number } {
  const least = Math.min(...values)
  const most = Math.max(...values)
  return { middle: (least + most) / 2, size: Math.max(1, most - least) }
}
