// Tells a thing that ends with its node which stop is its own. After `stop(); start()`, a new thing belongs to the next run.

import type { EventEmitter } from 'eventemitter3'
import type { LyreEvents } from '../reporting/events.ts'
import { listen } from '../reporting/library-listeners.ts'

/** A node, with its state and its events. */
export type RunningNode = EventEmitter<LyreEvents> & { readonly state: string }

/** The end of the run of a node to which one thing belongs. */
export interface RunEnd {
  /** Whether a stop that happens now ends the thing. */
  isDue(): boolean
  /** Stops listening to the node. */
  close(): void
}

/** Calls `end` at the event `stop` of the run that is under way, or that was asked for last. */
export function watchRunEnd(node: RunningNode, end: () => void): RunEnd {
  let hasBegun = node.state === 'started' || node.state === 'stopping'
  const isDue = () => hasBegun || node.state !== 'starting'
  const unlistens = [
    listen(node, 'start', () => {
      hasBegun = isDue()
    }),
    listen(node, 'stop', () => isDue() && end()),
  ]
  const close = () => {
    for (const unlisten of unlistens) unlisten()
  }
  return { isDue, close }
}
