// The animated graph of the network. It draws frames only while something moves.

import type { ViewEvent, ViewLink, ViewModel } from '../../shared/view-model.ts'
import { label } from '../text-formatting.ts'
import { groupKey, Layout, type Spot } from './layout.ts'
import { Painter, type Point, type Stroke } from './painter.ts'

const PULSE_MS = 1_100
const QUOTE_MS = 3_000
/** Events older than this are not animated. */
const STALE_MS = 6_000
const PULSES_MAX = 12
const QUOTES_MAX = 2
/** With more nodes than this, only notable ones get a label. */
const NAMES_MAX = 60
/** How many colours the style sheet has for the sides of partitions. */
const SIDE_COLOURS = 4

const LINKS: Readonly<Record<ViewLink[2], Stroke>> = {
  up: { colour: 'faint' },
  weak: { colour: 'warn', dash: [6, 4] },
  cut: { colour: 'bad', dash: [2, 4] },
}

/** The chosen node and group, and the node of this tab. */
type Focus = Readonly<Partial<Record<'node' | 'group' | 'own', string | undefined>>>

export class Graph {
  readonly #canvas: HTMLCanvasElement
  readonly #layout = new Layout()
  readonly #stillness = matchMedia('(prefers-reduced-motion: reduce)')
  #viewModel: ViewModel | undefined
  #focus: Focus = {}
  #pointed: string | undefined
  #pulses: { readonly event: ViewEvent; readonly begunAt: number }[] = []
  #lastId: number | undefined
  #isDue = false

  constructor(canvas: HTMLCanvasElement, choose: (node: string | undefined) => void) {
    this.#canvas = canvas
    const point = (id: string | undefined): void => {
      this.#pointed = id
      canvas.classList.toggle('pointing', id !== undefined)
      this.#drawSoon()
    }
    canvas.onclick = (event) => choose(this.#nodeAt(event))
    canvas.onpointermove = (event) => point(this.#nodeAt(event))
    canvas.onpointerleave = () => point(undefined)
    matchMedia('(prefers-color-scheme: dark)').onchange = () => this.#drawSoon()
    new ResizeObserver(() => this.#viewModel && this.show(this.#viewModel, this.#focus)).observe(
      canvas,
    )
  }

  show(viewModel: ViewModel, focus: Focus): void {
    const begunAt = performance.now()
    this.#pulses = this.#pulses.filter(
      (pulse) => begunAt - pulse.begunAt < (pulse.event.quote ? QUOTE_MS : PULSE_MS),
    )
    const newEvents = this.#takeNewEvents(viewModel).slice(0, PULSES_MAX - this.#pulses.length)
    this.#pulses.unshift(...newEvents.map((event) => ({ event, begunAt })))
    this.#viewModel = viewModel
    this.#focus = focus
    const { clientWidth, clientHeight } = this.#canvas
    if (clientHeight === 0) return
    this.#layout.arrange(viewModel, focus.group, clientWidth / clientHeight)
    this.#drawSoon()
  }

  /**
   * The new events to animate. Compares ids, because a filter change also brings old events. Only a
   * simulated run can be rewound.
   */
  #takeNewEvents({ events, run, timeline }: ViewModel): ViewEvent[] {
    const lastId = this.#lastId ?? Number.POSITIVE_INFINITY
    this.#lastId = run ? events[0]?.id : Math.max(this.#lastId ?? 0, events[0]?.id ?? 0)
    return events.filter(({ id, at }) => id > lastId && (run || timeline.toAt - at < STALE_MS))
  }

  #nodeAt({ offsetX, offsetY }: MouseEvent): string | undefined {
    let nearest: string | undefined
    let reach = this.#layout.radius + 16
    for (const { node, left, top } of this.#layout.spots.values()) {
      const distance = Math.hypot(left - offsetX, top - offsetY)
      if (node === undefined || distance > reach) continue
      nearest = node.id
      reach = distance
    }
    return nearest
  }

  #drawSoon(): void {
    if (this.#isDue) return
    this.#isDue = true
    requestAnimationFrame(() => {
      this.#isDue = false
      if (this.#draw()) this.#drawSoon()
    })
  }

  /** @returns whether something still moves. */
  #draw(): boolean {
    const isStill = this.#stillness.matches
    const now = performance.now()
    const painter = new Painter(this.#canvas)
    this.#layout.advance(this.#canvas.clientWidth, this.#canvas.clientHeight, isStill)

    const { spots, radius, isMoving } = this.#layout
    const moving = this.#pulses.filter(({ begunAt }) => !isStill && now - begunAt < PULSE_MS)
    const quoted = this.#pulses.filter(
      ({ event, begunAt }) => event.quote && now - begunAt < QUOTE_MS,
    )

    this.#drawSides(painter)
    this.#drawLines(painter)
    for (const { event, begunAt } of moving)
      this.#drawPulse(painter, event, Math.max(0, now - begunAt) / PULSE_MS)
    this.#drawSpots(painter)

    const quotes = new Map(
      quoted
        .slice(0, QUOTES_MAX)
        .reverse()
        .map(({ event }) => [spots.get(event.node ?? ''), event.quote ?? '']),
    )
    for (const [spot, quote] of quotes) {
      if (spot)
        painter.plate(
          label(quote, 32),
          { left: spot.left, top: spot.top - radius - 20 },
          { ground: 'ink', colour: 'page', size: 12 },
        )
    }

    return isMoving || moving.length + quoted.length > 0
  }

  /** Each side of a partition gets a background of its own colour. */
  #drawSides(painter: Painter): void {
    const { sides, radius, isRing } = this.#layout
    for (const [index, side] of sides.entries()) {
      const colour = `side-${index % SIDE_COLOURS}`
      for (const island of isRing ? [side] : side.map((spot) => [spot])) {
        painter.island(island, 2.4 * radius, colour)
      }
    }
  }

  #drawLines(painter: Painter): void {
    const { spots, memberships } = this.#layout
    const active = this.#pointed ?? this.#focus.node ?? ''
    const ends = (links: readonly ViewLink[]): [Spot, Spot][] =>
      links.flatMap(([one, other]) =>
        spots.has(one) && spots.has(other) ? [[spots.get(one)!, spots.get(other)!]] : [],
      )
    for (const [state, stroke] of Object.entries(LINKS)) {
      const links = this.#viewModel?.links.filter((link) => link[2] === state) ?? []
      const weight = (state === 'up' ? 1 : 3) * (this.#viewModel?.run ? 2.5 : 1)
      painter.lines(ends(links), {
        ...stroke,
        alpha: Math.min(0.7, weight / Math.sqrt(links.length)) / (active ? 2 : 1),
      })
      painter.lines(ends(links.filter((link) => link.includes(active))), stroke)
    }
    const pairs = memberships.map(({ source, target }) => [source, target] as const)
    painter.lines(pairs, { colour: 'accent', alpha: 0.35, width: pairs.length > NAMES_MAX ? 1 : 2 })
    painter.lines(
      pairs.filter(([{ node }]) => node?.id === active),
      { colour: 'accent', width: 2 },
    )
  }

  #drawSpots(painter: Painter): void {
    const { radius } = this.#layout
    const spots = [...this.#layout.spots.values()]
    const { node: chosen, own } = this.#focus

    for (const spot of spots) {
      if (spot.node === undefined) continue
      painter.node(spot, spot.node, radius)
      if (spot.node.id === chosen) painter.circle(spot, radius + 5, { colour: 'ink', width: 2 })
    }

    for (const spot of spots) {
      if (spot.node === undefined)
        painter.plate(label(spot.name, 16), spot, {
          ground: 'tint',
          colour: 'accent',
          size: radius < 6 ? 9 : 12,
        })
    }

    for (const isNeeded of [true, false]) {
      for (const spot of spots) {
        const { node } = spot
        if (node === undefined || [chosen, own, this.#pointed].includes(node.id) !== isNeeded)
          continue

        const matters =
          isNeeded ||
          node.kind !== 'program' ||
          node.death !== undefined ||
          !['here', 'gone'].includes(node.condition)
        if (matters || spots.length <= NAMES_MAX)
          painter.name(
            label(node.name, 20) + (node.id === own ? ' (you)' : ''),
            spot,
            radius,
            isNeeded,
          )
      }
    }
  }

  /**
   * Draws a ring that spreads from the node and, for a message, dots that travel to its receivers.
   * @param part the progress, 0 to 1.
   */
  #drawPulse(painter: Painter, { node = '', peer, group, kind }: ViewEvent, part: number): void {
    const { spots, radius } = this.#layout
    const from = spots.get(node)
    if (from === undefined) return

    const colour = kind === 'fault' ? 'bad' : kind === 'trouble' ? 'warn' : 'accent'
    painter.circle(from, radius + 14 * part, { colour, alpha: 0.6 * (1 - part), width: 2 })
    if (kind !== 'message') return

    const travel = (one: Point, other: Point, way: number): void => {
      const at = {
        left: one.left + (other.left - one.left) * way,
        top: one.top + (other.top - one.top) * way,
      }
      painter.circle(at, Math.max(1.5, radius / 3.5), { colour })
    }

    const via = group === undefined ? undefined : spots.get(groupKey(group))
    if (via !== undefined && part < 0.5) {
      travel(from, via, 2 * part)
      return
    }

    // In a run, a message travels only along the links that the graph shows.
    const { run, links = [] } = this.#viewModel ?? {}
    const reached =
      run && new Set(links.filter((link) => link[2] !== 'cut' && link.includes(node)).flat())
    for (const [id, to] of spots) {
      if (reached?.has(id) === false) continue
      const isMember =
        to.node?.kind !== 'host' &&
        to.node?.condition === 'here' &&
        to.node.groups.includes(group ?? '')
      if (to !== from && (id === peer || isMember))
        travel(via ?? from, to, via ? 2 * part - 1 : part)
    }
  }
}
