// What the person looks at, and the latest scene for it.

import { Connection } from '../client/connection.ts'
import type { TabLine } from '../shared/exchange.ts'
import type { PageFacts, Scene, SceneQuery } from '../shared/scene.ts'
import { Plots } from './values/plots.ts'
import { Table } from './values/table.ts'

/** A large screen has one of these in its middle. */
export const VIEWS = ['map', 'values', 'operate'] as const
export type View = (typeof VIEWS)[number]
/** A small screen shows one pane at a time. */
export const PANES = [...VIEWS, 'nodes', 'events', 'chat'] as const
export type Pane = (typeof PANES)[number]
export type PageScene = Scene & PageFacts
type RunPlace = Pick<SceneQuery, 'at' | 'step' | 'move'>

const REFRESH_MS = 200

export class Viewer {
  scene: PageScene | undefined
  /** Added to a time of the scene, this gives the time of day here. The clock of the server may be wrong. */
  clockOffsetMs = 0
  isConnected = true
  refusal: string | undefined
  pane: Pane = 'map'
  /** The last view, which stays in the middle of a large screen. */
  middle: View = 'map'
  node: string | undefined
  group: string | undefined
  withMessages = true
  readonly table: Table = new Table()
  readonly plots: Plots = new Plots(this.table)
  /** In a run: whether its time passes, and how much faster than real time. */
  isPlaying = true
  speed = 5
  /** Where the person wants to go in the run. */
  #wanted: RunPlace[] = []
  #place: RunPlace = { at: 0 }
  #hurry = (): void => {}
  readonly #update: () => void
  readonly #connection: Connection
  /** As in frame.css. */
  readonly #large = matchMedia('(min-width: 62em)')

  constructor(update: () => void) {
    this.#update = update
    this.#connection = new Connection({
      status: (isConnected, refusal) => this.change({ isConnected, refusal }),
      forgotten: () => {
        this.table.clear()
        this.plots.clear()
      },
    })
    this.#large.onchange = () => this.change({})
    void this.#follow()
  }

  /** The view that is on the screen. */
  get view(): View | undefined {
    return this.#large.matches || this.pane === this.middle ? this.middle : undefined
  }

  /** Sends a command of a tab to the server. */
  request<Result>(command: TabLine): Promise<Result> {
    return this.#connection.request(command)
  }

  change(changes: Partial<Viewer>): void {
    Object.assign(this, changes)
    this.middle = VIEWS.find((view) => view === this.pane) ?? this.middle
    this.#update()
    this.#hurry()
  }

  choose(node: string | undefined): void {
    this.change({ node, ...(node !== undefined && { pane: 'nodes' }) })
  }

  /** Takes a dead node off all pages, or all dead nodes for `*`. */
  dismiss(node: string): void {
    // Without a connection, the node stays, and the head says why.
    this.request({ dismiss: node }).catch(() => {})
    if (node === this.node) this.choose(undefined)
  }

  goTo(at: number, isPlaying = false): void {
    this.#wanted = [{ at }]
    this.change({ isPlaying })
  }

  step(move: 1 | -1): void {
    this.#wanted.push({ move })
    this.change({ isPlaying: false })
  }

  async #follow(): Promise<void> {
    let askedAt = performance.now()
    while (this.refusal === undefined) {
      const rested = new Promise<void>((resolve) => {
        this.#hurry = resolve
        setTimeout(resolve, REFRESH_MS)
      })
      const { node, group, withMessages } = this
      const place = this.#nextPlace(Math.min(performance.now() - askedAt, 5 * REFRESH_MS))
      askedAt = performance.now()
      const scene: SceneQuery = { node, group, withMessages, ...place, ...this.#valuesQuery() }
      // The server sends the parts that have changed.
      const changes = await this.request<PageScene>({ scene }).catch(() => undefined)
      if (changes !== undefined) this.#show({ ...this.scene, ...changes }, scene, place)
      if (this.#wanted.length === 0) await rested
      // A hidden tab gets no frames, and so asks for nothing.
      await new Promise(requestAnimationFrame)
    }
  }

  #valuesQuery(): Pick<SceneQuery, 'table' | 'lines'> {
    if (this.view !== 'values' || this.scene === undefined) return {}
    return { table: this.table.cursor, lines: this.plots.query(this.scene.now) }
  }

  #nextPlace(passedMs: number): RunPlace {
    const run = this.scene?.run
    const wanted = this.#wanted.shift()
    if (wanted !== undefined) return wanted.move ? { ...wanted, step: run?.step } : wanted
    return run && this.isPlaying ? { at: run.at + this.speed * passedMs } : this.#place
  }

  /** The node that has taken the place of a dead one. */
  #heirOf(node: string | undefined, { nodes }: Scene): string | undefined {
    const former = this.scene?.nodes.find(({ id }) => id === node)
    if (former === undefined || nodes.some(({ id }) => id === node)) return undefined
    return nodes.findLast(({ name, kind }) => name === former.name && kind === former.kind)?.id
  }

  #show(scene: PageScene, query: SceneQuery, place: RunPlace): void {
    const { run, timeline, table, lines } = scene
    if (query.table && table) this.table.take(table, scene.nodes)
    if (query.lines && lines) this.plots.take(lines)
    // Most moments of a run are messages.
    if (run && this.scene === undefined) this.withMessages = false
    if (run?.result && run.at >= timeline.toAt && this.#wanted.length === 0) this.isPlaying = false
    this.#place = place.move ? { step: run?.step } : place
    this.node = this.#heirOf(this.node, scene) ?? this.node
    const offsetMs = Date.now() - scene.now
    // Replies differ in their delay, which must not make the times on the page flicker.
    if (Math.abs(offsetMs - this.clockOffsetMs) > 1_000) this.clockOffsetMs = offsetMs
    this.scene = scene
    this.#update()
  }
}
