// Lets a thing end with its node. After `stop(); start()`, a new thing belongs to the next run, so it has to skip the stop that is under way.

import type { EventEmitter } from 'eventemitter3'
import type { LyreEvents } from '../reporting/events.ts'
import { listen } from '../reporting/library-listeners.ts'
import { joinStop } from './shutdown.ts'
import type { StopParticipant } from './stop-participant.ts'

/** A node, with its state and its events. */
export type RunningNode = EventEmitter<LyreEvents> & { readonly state: string }

/** A thing that lasts for one run of its node. */
export interface RunParticipant extends Pick<StopParticipant, 'endLoop' | 'flush'> {
  /** The node has stopped. A thing that began during the stop has missed the other steps, and they may run out of time. */
  end(): void
}

/** Like joinStop(), but only for the stop of the run that is under way, or that was asked for last. @returns a function that ends this. */
export function joinStopOfRun(
  node: RunningNode,
  { endLoop, flush, end }: RunParticipant,
): () => void {
  let hasBegun = node.state === 'started' || node.state === 'stopping'
  const isDue = (): boolean => hasBegun || node.state !== 'starting'
  const leaves = [
    listen(node, 'start', () => {
      hasBegun = isDue()
    }),
    listen(node, 'stop', () => isDue() && end()),
    joinStop(node, {
      endLoop: () => (isDue() ? endLoop?.() : undefined),
      ...(flush && { flush: (context) => isDue() && flush(context) }),
    }),
  ]
  return () => {
    for (const leave of leaves) leave()
  }
}
