// What has come of a user's actions. An outcome outlives the card, the view and the machine of its
// action, until the user dismisses it or acts there again.

import type { ViewModel } from '../shared/view-model.ts'

/** Stands for the server of the page, in place of the name of a node. */
export const SERVER = 'The server'
/** A node that has just failed to answer still counts as present for some seconds. */
const UNNOTICED_MS = 10_000

export interface Report {
  readonly text: string
  readonly hasFailed?: boolean
  /** The node, or the server, whose absence has caused the failure. */
  readonly absent?: string | undefined
  /** Further lines that need attention. */
  readonly notes?: readonly string[]
  /** Further lines that need none. */
  readonly details?: readonly string[]
}

export interface Outcome extends Report {
  /** What was acted on. It is shown while that has no place on the page. */
  readonly subject: string
  /** The view in which the user has acted. */
  readonly view: string | undefined
  /** On the wall clock of the browser. */
  readonly at: number
}

interface Page {
  readonly view: string | undefined
  change(changes: object): void
}

export class Outcomes {
  /** By the id of the action, such as that of a control. */
  readonly #all = new Map<string, Outcome>()
  /** The ids whose outcomes the page shows beside their actions. */
  readonly #placed = new Set<string>()
  readonly #page: Page

  constructor(page: Page) {
    this.#page = page
  }

  get(id: string): Outcome | undefined {
    return this.#all.get(id)
  }

  /** Replaces the outcome of an action, or removes it. */
  set(id: string, subject: string, report: Report | undefined): void {
    const { view } = this.#all.get(id) ?? this.#page
    if (report) this.#all.set(id, { ...report, subject, view, at: Date.now() })
    else this.#all.delete(id)
    this.#page.change({})
  }

  dismiss(id: string): void {
    this.set(id, '', undefined)
  }

  /** @returns a function to call when the place has gone. */
  place(id: string): () => void {
    this.#placed.add(id)
    this.#page.change({})
    return () => {
      this.#placed.delete(id)
      this.#page.change({})
    }
  }

  /** The ids of the outcomes without a place. A failure follows the user to other views. */
  unplaced(): string[] {
    return [...this.#all]
      .filter(([id]) => !this.#placed.has(id))
      .filter(([, { hasFailed, view }]) => hasFailed || view === this.#page.view)
      .map(([id]) => id)
  }
}

/** Whether the absence that has caused a failure is over. */
export function isOver(
  { absent, at }: Outcome,
  page: { readonly isConnected: boolean; readonly viewModel: Pick<ViewModel, 'nodes'> | undefined },
): boolean {
  if (!page.isConnected || Date.now() - at < UNNOTICED_MS) return false
  const nodes = page.viewModel?.nodes ?? []
  return absent === SERVER || nodes.some((one) => one.name === absent && one.condition === 'here')
}
