// Ties a resource to one run of its node. After `stop(); start()`, a new resource belongs to the
// next run, so it has to ignore the stop that is still under way.

import type { EventEmitter } from 'eventemitter3'
import type { LyreEvents } from '../reporting/events.ts'
import { listen } from '../reporting/library-listeners.ts'
import { joinStop, type StopParticipant } from './stop-participant.ts'

/** A node, with its state and its events. */
export type RunningNode = EventEmitter<LyreEvents> & { readonly state: string }

/** A resource that lasts for one run of its node. */
export interface RunParticipant
  extends Pick<StopParticipant, 'handleStopCall' | 'endLoop' | 'flush' | 'servesHandlers'> {
  /**
   * Called when the node has stopped. endLoop() and flush() may be skipped if the resource opened
   * during the stop, or time ran out.
   */
  end(): void
}

/**
 * Like joinStop(), but only for the stop that ends the current or most recently requested run.
 * @returns a function that removes the participant.
 */
export function joinStopOfRun(
  node: RunningNode,
  { endLoop, flush, end, ...others }: RunParticipant,
): () => void {
  let hasBegun = node.state === 'started' || node.state === 'stopping'
  const isDue = (): boolean => hasBegun || node.state !== 'starting'
  const leaves = [
    listen(node, 'start', () => {
      hasBegun = isDue()
    }),
    listen(node, 'stop', () => isDue() && end()),
    joinStop(node, {
      ...others,
      endLoop: () => (isDue() ? endLoop?.() : undefined),
      ...(flush && { flush: (context, report) => isDue() && flush(context, report) }),
    }),
  ]
  return () => {
    for (const leave of leaves) leave()
  }
}
