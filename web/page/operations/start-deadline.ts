// A call from the dashboard starts within a few seconds of the tap, or never.

import type { PageState } from '../page-state.ts'

export const START_MS = 5_000
/** By then, a server that can be reached has sent a view model from after the deadline. */
const OVERDUE_MS = START_MS + 1_000

export const UNREACHABLE = 'The server does not answer. If the call has not started, it never will.'

type ServerView = Pick<PageState, 'clockOffsetMs' | 'viewModel'>

/** The deadline for a tap at this moment, on the server's clock. */
export function startDeadline({ clockOffsetMs }: ServerView): number {
  return Date.now() - clockOffsetMs + START_MS
}

/** Whether this deadline has passed, and the server has not been heard since. */
export function isOverdue(pageState: ServerView, startBy: number): boolean {
  const heardAt = pageState.viewModel?.now ?? 0
  return heardAt < startBy && startDeadline(pageState) - startBy >= OVERDUE_MS
}

/** Draws the page once isOverdue() can be true, because a silent server causes no drawing. */
export function redrawWhenOverdue(update: () => void): () => void {
  const timer = setTimeout(update, OVERDUE_MS + 200)
  return () => clearTimeout(timer)
}
