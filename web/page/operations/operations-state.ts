// The state of the Operate view. It outlives the view, so that switching views loses no call.

import { useLayoutEffect, useState } from 'preact/hooks'
import type { Overview, ServiceRow } from '../../shared/operations.ts'
import type { PageState } from '../page-state.ts'
import type { PaneProps } from '../shared-components.tsx'
import { CallForm, type ChosenNode } from './call-form.ts'
import type { CallLog } from './call-log.ts'

/** A small screen shows one topic at a time. */
export const TOPICS = ['queues', 'services', 'maps', 'roles', 'feeds', 'offers'] as const
export type Topic = (typeof TOPICS)[number]

/** What the parts of the view that make calls get. */
export interface CallerProps extends PaneProps {
  readonly rows: readonly ServiceRow[]
  readonly operator: Operator
}

const REFRESH_MS = 500

const operators = new WeakMap<PageState, Operator>()

/** The Operator of a page state, created at first use. */
export function operatorOf(pageState: PageState): Operator {
  const operator = operators.get(pageState) ?? new Operator(pageState)
  operators.set(pageState, operator)
  return operator
}

/**
 * Polls the overview while the component is mounted, and renders the component again after each
 * change.
 */
export function useOperator(pageState: PageState): Operator {
  const operator = operatorOf(pageState)
  const [, setCount] = useState(0)
  useLayoutEffect(() => operator.show(() => setCount((count) => count + 1)), [operator])
  return operator
}

/**
 * The rows of one list of the overview. Empty if the list is missing, or the server sent an error
 * text instead.
 */
export function rowsOf<Row>(list: readonly Row[] | string | undefined): readonly Row[] {
  return typeof list === 'object' ? list : []
}

export class Operator {
  /** Undefined until the first answer. */
  overview: Overview | undefined
  /** How many answers have come. */
  answerCount = 0
  topic: Topic = 'services'
  /** Whether the view has to scroll to the topic. */
  isTopicNew = false
  /** The map that a link has chosen, until its card has opened. */
  wantedMap: { readonly name: string; readonly key: string | undefined } | undefined
  readonly form = new CallForm()
  /** The script of the form creates it, so that a first visit does not load it. */
  log: CallLog | undefined
  readonly #pageState: PageState
  #draw: (() => void) | undefined
  #isFollowing = false

  constructor(pageState: PageState) {
    this.#pageState = pageState
  }

  /**
   * Polls the overview while the view is visible.
   * @returns a function that stops the polling.
   */
  show(draw: () => void): () => void {
    this.#draw = draw
    if (!this.#isFollowing) void this.#follow()
    return () => {
      if (this.#draw === draw) this.#draw = undefined
    }
  }

  update(): void {
    this.#draw?.()
  }

  goTo(topic: Topic): void {
    this.topic = topic
    this.isTopicNew = true
    this.update()
  }

  /** Opens the view with the form for a service of a node. */
  prepareCall(service: string, node: ChosenNode, method?: string): void {
    this.form.chooseService(service, node)
    if (method !== undefined) this.form.chooseMethod(method)
    this.open('services')
  }

  /** Opens the view at a map, and at one of its keys. */
  openMap(name: string, key?: string): void {
    this.wantedMap = { name, key }
    this.open('maps')
  }

  /** Opens the view at a topic. */
  open(topic: Topic): void {
    this.goTo(topic)
    this.#pageState.change({ pane: 'operate' })
  }

  async #follow(): Promise<void> {
    this.#isFollowing = true
    while (this.#draw !== undefined) {
      const changes = await this.#pageState.request<Overview>({ overview: true }).catch(() => {})
      if (changes) this.overview = { ...this.overview, ...changes }
      this.answerCount++
      this.update()
      await new Promise((resolve) => setTimeout(resolve, REFRESH_MS))
      // A hidden tab gets no animation frames, so this pauses the polling.
      await new Promise(requestAnimationFrame)
    }
    this.#isFollowing = false
  }
}
