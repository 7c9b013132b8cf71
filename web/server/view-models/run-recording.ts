// Keeps the moments of a simulated run, so that the page can go to any of them.

import type { Moment } from '../../../src/node/tracing/simulation-timeline.ts'
import {
  BARS,
  concerns,
  isProblem,
  membersOf,
  type RunResult,
  type Timeline,
  type ViewEvent,
  type ViewModel,
  type ViewQuery,
} from '../../shared/view-model.ts'
import {
  advance,
  detailsOf,
  faultsOf,
  linksOf,
  nodesOf,
  type RunState,
  sidesOf,
} from './run-state.ts'

/**
 * The most moments kept. A longer run loses its earliest moments, because a failure comes at the
 * end.
 */
const MOMENTS_MAX = 500_000
/** The event list has at most this many messages, plus at most this many other events. */
const LISTED_MAX = 50
/**
 * The most faults listed in a run's result. The latest are kept, because they are closest to the
 * failure.
 */
const FAULTS_MAX = 200

/** A run that may still be going on. */
export class Recording {
  readonly #title: string
  #moments: Moment[] = []
  /** The state before the first moment that is kept. */
  readonly #first: RunState = { step: 0, nodes: new Map(), faults: new Map() }
  /** The state of the last view model. The next one is usually a little later. */
  #state = structuredClone(this.#first)
  #result: RunResult | null = null
  #failedNode: string | undefined
  #timeline: Timeline | undefined

  constructor(title: string) {
    this.#title = title
  }

  add(moment: Moment): void {
    this.#timeline = undefined
    if (this.#moments.push(moment) <= MOMENTS_MAX) return
    for (const old of this.#moments.splice(0, MOMENTS_MAX / 10)) advance(this.#first, old)
  }

  end({ verdict, virtualSeconds = 0, finding, check, faults }: RunResult): void {
    if (check !== undefined) {
      const failed: Moment = {
        at: check.at,
        kind: 'fault',
        text: `The check “${check.name}” fails`,
      }
      this.#moments.splice(this.#stepAt(check.at) - this.#first.step, 0, failed)
      this.#state = structuredClone(this.#first)
    }
    const at = Math.max(1_000 * virtualSeconds, this.#moments.at(-1)?.at ?? 0)
    this.add({
      at,
      kind: verdict === 'failed' ? 'fault' : 'change',
      text: `The run ends: ${verdict}`,
    })
    this.#failedNode = finding && this.#moments.findLast(({ who }) => who === finding.node)?.node
    this.#result = {
      verdict,
      ...(finding && { finding }),
      ...(check && { check }),
      ...(faults && { faults: faults.slice(-FAULTS_MAX) }),
    }
  }

  viewModel(query: ViewQuery): ViewModel {
    const timeline = this.#timeline ?? this.#count()
    this.#timeline = timeline

    const wantedAt = Math.max(timeline.fromAt, Math.min(query.at ?? 0, timeline.toAt))
    let state = this.#seek(query.step ?? this.#stepAt(wantedAt))
    const members = new Set(membersOf(nodesOf(state), query.group).map(({ id }) => id))
    const isListed = (moment: Moment): boolean => concerns(moment, query, members)

    if (query.move !== undefined) {
      const isStop = (moment: Moment): boolean =>
        isListed(moment) && (query.withMessages === true || moment.kind !== 'message')
      const from = query.move === 1 ? state.step : this.#find(state.step + 1, -1, isStop)
      state = this.#seek(this.#find(from, query.move === 1 ? 1 : -1, isStop))
    }

    const { step } = state
    const at =
      (query.step ?? query.move) === undefined
        ? wantedAt
        : (this.#momentOf(step)?.at ?? timeline.fromAt)
    const faults = faultsOf(state, at).map(({ text }) => text)

    return {
      now: at,
      nodes: nodesOf(state),
      links: linksOf(state, { at, chosen: query.node }),
      events: this.#eventsUntil(step, isListed),
      details: detailsOf(state, query.node ?? ''),
      timeline,
      run: {
        title: this.#title,
        at,
        step,
        faults,
        sides: sidesOf(state, at),
        result: this.#result,
        failedNode: this.#failedNode,
      },
    }
  }

  /**
   * The moment that advanced the run from `step - 1` to `step`. Undefined outside the recording.
   */
  #momentOf(step: number): Moment | undefined {
    return this.#moments[step - this.#first.step - 1]
  }

  #stepAt(at: number): number {
    let low = 0
    let high = this.#moments.length
    while (low < high) {
      const middle = (low + high) >> 1
      if ((this.#moments[middle] as Moment).at <= at) low = middle + 1
      else high = middle
    }
    return this.#first.step + low
  }

  /**
   * The nearest step from `from` in `direction` whose moment matches `fits`. Without a match, the
   * first step out of range.
   */
  #find(from: number, direction: 1 | -1, fits: (moment: Moment) => boolean): number {
    for (let step = from + direction; ; step += direction) {
      const moment = this.#momentOf(step)
      if (moment === undefined || fits(moment)) return step
    }
  }

  #seek(step: number): RunState {
    if (this.#state.step > step || this.#state.step < this.#first.step) {
      this.#state = structuredClone(this.#first)
    }
    const state = this.#state
    const last = Math.min(step, this.#first.step + this.#moments.length)
    while (state.step < last) advance(state, this.#momentOf(state.step + 1) as Moment)
    return state
  }

  #eventsUntil(step: number, isListed: (moment: Moment) => boolean): ViewEvent[] {
    const events: ViewEvent[] = []
    let messageCount = 0
    for (let id = step; id > this.#first.step && events.length - messageCount < LISTED_MAX; id--) {
      const moment = this.#momentOf(id) as Moment
      const { at, kind, who, text, node, peer, group } = moment
      if (!isListed(moment) || (kind === 'message' && messageCount === LISTED_MAX)) continue
      if (kind === 'message') messageCount++
      events.push({ id, at, kind, who, text, node, peer, group })
    }
    return events
  }

  #count(): Timeline {
    const fromAt = this.#moments[0]?.at ?? 0
    const toAt = this.#moments.at(-1)?.at ?? 0
    const bars = Array.from({ length: BARS }, (): [number, number] => [0, 0])
    for (const { at, kind } of this.#moments) {
      const bar = bars[Math.floor((BARS * (at - fromAt)) / (toAt - fromAt + 1))] ?? [0, 0]
      bar[0]++
      if (isProblem(kind)) bar[1]++
    }
    return { fromAt, toAt, bars }
  }
}
