// The UI state of the page, and the latest view model from the server.

import { NetworkError } from '../../src/errors.ts'
import { Connection } from '../client/connection.ts'
import type { LogFilter } from '../shared/log.ts'
import type { TabLine } from '../shared/tab-protocol.ts'
import type { PageFacts, ViewModel, ViewQuery } from '../shared/view-model.ts'
import { Outcomes } from './outcomes.ts'
import { Sparklines } from './overview/sparklines.ts'
import { Plots } from './values/plots.ts'
import { SortedTable } from './values/table.ts'

/** The main views. A large screen shows one of them in its middle. */
export const VIEWS = ['overview', 'map', 'values', 'history', 'operate', 'log'] as const
export type View = (typeof VIEWS)[number]
/** The side panes, which a large screen can show beside its main view. */
export const SIDES = ['nodes', 'events', 'chat'] as const
export type Side = (typeof SIDES)[number]
/** A small screen shows one pane at a time. */
export const PANES = [...VIEWS, ...SIDES] as const
export type Pane = (typeof PANES)[number]
export type PageViewModel = ViewModel & PageFacts
type RunPlace = Pick<ViewQuery, 'at' | 'step' | 'move'>

const REFRESH_MS = 200
/** Without a connection, only this timer draws the page again, with its new ages. */
const TICK_MS = 1_000
/** A smaller change of the offset is noise, which must not make the times on the page flicker. */
const OFFSET_NOISE_MS = 100

export class PageState {
  viewModel: PageViewModel | undefined
  /**
   * Added to a time of the view model, this gives the browser's wall-clock time. The clock of the
   * server may be wrong.
   */
  clockOffsetMs = 0
  isConnected = true
  refusal: string | undefined
  /** A reload would cancel these. */
  openCallCount = 0
  pane: Pane = 'overview'
  /** The most recently chosen main view, which a large screen keeps showing in its middle. */
  middle: View = 'overview'
  /** The side panes that the user has unfolded. */
  sides: readonly Side[] = []
  node: string | undefined
  group: string | undefined
  withMessages = true
  log: LogFilter = { level: 'info', search: '' }
  /** The archive that the History view shows. It has a logger only if the user has chosen one. */
  archive: { readonly feed: string; readonly node?: string | undefined } | undefined
  /** Its days, as in `2026-06-01..2026-06-30`. Undefined stands for this month. */
  days: string | undefined
  readonly outcomes: Outcomes = new Outcomes(this)
  readonly table: SortedTable = new SortedTable()
  readonly plots: Plots = new Plots(this.table)
  readonly sparklines: Sparklines = new Sparklines()
  /** For a simulated run: whether playback is running, and its speed as a multiple of real time. */
  isPlaying = true
  speed = 5
  /** Pending seeks and steps in a simulated run. */
  #wanted: RunPlace[] = []
  #place: RunPlace = { at: 0 }
  /** Whether the details of the chosen node lead back to the overview, instead of the list. */
  #isFromCard = false
  /** Each ends a request of requestNow(). */
  readonly #waiting = new Set<() => void>()
  #wake = (): void => {}
  readonly #update: () => void
  readonly #connection: Connection
  /** Matches a large screen. The breakpoint is the same as in frame.css. */
  readonly #large = matchMedia('(min-width: 62em)')

  constructor(update: () => void) {
    this.#update = update
    this.#connection = new Connection({
      status: (isConnected, refusal) => {
        if (!isConnected) for (const fail of this.#waiting) fail()
        this.change({ isConnected, refusal })
      },
      forgotten: () => {
        this.table.clear()
        this.plots.clear()
        this.sparklines.clear()
      },
    })
    this.#large.onchange = () => this.change({})
    setInterval(() => this.isConnected || this.#update(), TICK_MS)
    void this.#follow()
  }

  /** The view that is on the screen. */
  get view(): View | undefined {
    return this.#large.matches || this.pane === this.middle ? this.middle : undefined
  }

  /** The time of the view model. It goes on while no view model arrives. */
  get serverNow(): number {
    return Date.now() - this.clockOffsetMs
  }

  /** Whether the page offers the History view. */
  get hasHistory(): boolean {
    return this.viewModel?.canAct === true && Boolean(this.viewModel.archives?.length)
  }

  /**
   * Whether a side pane is visible. On a large screen, choosing a node also shows the pane `nodes`,
   * which has its details.
   */
  shows(side: Side): boolean {
    if (!this.#large.matches) return this.pane === side
    return this.sides.includes(side) || (side === 'nodes' && this.node !== undefined)
  }

  /** Folds or unfolds a side pane of a large screen. */
  toggle(side: Side): void {
    const wasShown = this.shows(side)
    const sides = SIDES.filter((each) => (each === side ? !wasShown : this.sides.includes(each)))
    const node = wasShown && side === 'nodes' ? undefined : this.node
    this.change({ sides, node, pane: this.middle })
  }

  /** Brings a side pane on the screen, whatever its size. */
  unfold(side: Side): void {
    this.change({
      pane: side,
      sides: SIDES.filter((each) => each === side || this.sides.includes(each)),
    })
  }

  /** Sends a command of a tab to the server. */
  request<Result>(command: TabLine): Promise<Result> {
    const reply = this.#connection.request<Result>(command)
    if (!('invoke' in command || 'nextOf' in command)) return reply
    this.openCallCount++
    return reply.finally(() => this.openCallCount--)
  }

  /** Like request(), for a user who waits: it fails as soon as the connection is gone. */
  requestNow<Result>(command: TabLine): Promise<Result> {
    return new Promise((resolve, reject) => {
      const fail = (): void =>
        reject(new NetworkError('the connection to the server is gone: try again when it is back'))
      if (!this.isConnected) return fail()
      this.#waiting.add(fail)
      this.request<Result>(command)
        .then(resolve, reject)
        .finally(() => this.#waiting.delete(fail))
    })
  }

  change(changes: Partial<PageState>): void {
    Object.assign(this, changes)
    this.middle = VIEWS.find((view) => view === this.pane) ?? this.middle
    this.#update()
    this.#wake()
  }

  choose(node: string | undefined): void {
    if (this.node === undefined) this.#isFromCard = this.pane === 'overview'
    const isBack = this.pane === 'nodes' && (this.#isFromCard || this.#large.matches)
    this.change({ node, pane: node !== undefined ? 'nodes' : isBack ? this.middle : this.pane })
  }

  /** Takes a dead node off all pages, or all dead nodes for `*`. */
  dismiss(node: string): void {
    // If the request fails, the node stays, and the header already shows that the connection is
    // lost.
    this.request({ dismiss: node }).catch(() => {})
    if (node === this.node) this.choose(undefined)
  }

  restoreDismissed(): void {
    this.request({ restoreDismissed: true }).catch(() => {})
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
      const delay = new Promise<void>((resolve) => {
        this.#wake = resolve
        setTimeout(resolve, REFRESH_MS)
      })

      const { node, group, withMessages } = this
      const place = this.#nextPlace(Math.min(performance.now() - askedAt, 5 * REFRESH_MS))
      askedAt = performance.now()
      const plotter = this.view === 'overview' ? this.sparklines : this.plots
      const query: ViewQuery = {
        node,
        group,
        withMessages,
        showsShouts: this.view === 'map' || (withMessages && this.shows('events')),
        ...place,
        ...this.#valuesQuery(plotter),
      }

      // The server sends the parts that have changed.
      const changes = await this.request<PageViewModel>({ scene: query }).catch(() => undefined)
      if (changes !== undefined) {
        this.#show({ ...this.viewModel, ...changes }, query, place)
        if (query.lines) plotter.take(this.viewModel?.lines ?? [])
      }

      if (this.#wanted.length === 0) await delay
      // A hidden tab gets no animation frames, so this pauses the polling.
      await new Promise(requestAnimationFrame)
    }
  }

  #valuesQuery(plotter: Plots | Sparklines): Pick<ViewQuery, 'table' | 'lines'> {
    if (this.viewModel?.run !== null || (this.view !== 'values' && this.view !== 'overview'))
      return {}
    return { table: this.table.cursor, lines: plotter.query(this.viewModel.now) }
  }

  #nextPlace(passedMs: number): RunPlace {
    const run = this.viewModel?.run
    const wanted = this.#wanted.shift()
    if (wanted !== undefined) return wanted.move ? { ...wanted, step: run?.step } : wanted
    return run && this.isPlaying ? { at: run.at + this.speed * passedMs } : this.#place
  }

  /** The node that has taken the place of a dead one. */
  #successorOf(node: string | undefined, { nodes }: ViewModel): string | undefined {
    const former = this.viewModel?.nodes.find(({ id }) => id === node)
    if (former === undefined || nodes.some(({ id }) => id === node)) return undefined
    return nodes.findLast(({ name, kind }) => name === former.name && kind === former.kind)?.id
  }

  #show(viewModel: PageViewModel, query: ViewQuery, place: RunPlace): void {
    const { run, timeline, table } = viewModel
    if (query.table && table) this.table.take(table, viewModel.nodes)
    // Hides messages at first, because they make up most events of a simulated run.
    if (run && this.viewModel === undefined) this.withMessages = false
    if (run?.result && run.at >= timeline.toAt && this.#wanted.length === 0) this.isPlaying = false
    this.#place = place.move ? { step: run?.step } : place
    this.node = this.#successorOf(this.node, viewModel) ?? this.node
    const { clock } = this.#connection
    if (!run) clock.sample(viewModel.now)
    const offsetMs = Math.round(Date.now() - (run ? viewModel.now : clock.now()))
    if (Math.abs(offsetMs - this.clockOffsetMs) > OFFSET_NOISE_MS) this.clockOffsetMs = offsetMs
    this.viewModel = viewModel
    this.#update()
  }
}
