// A run is one start of a node with its stop. This table has all its stages and transitions.

/**
 * - `idle`: start() has not been called, or has failed.
 * - `queued`: a call of start() or stop() waits for earlier ones.
 * - `opening`: the node opens its sockets.
 * - `searching`: it meets the running nodes, and holds its program's events back.
 * - `running`: start() has resolved.
 * - `cleaning-up`, `cleaning-up-announced`: the stop has begun, but the program's own handler of a
 *   signal may still use the node.
 * - `finishing`: the stop waits for the program's work, and for peers to confirm it.
 * - `announced`: the same, after the program has got the event `stop`.
 * - `leaving`, `leaving-announced`: the node says goodbye and closes its sockets.
 * - `cancelled`: stop() ends a run whose start has failed.
 */
export type Stage =
  | 'idle'
  | 'queued'
  | 'opening'
  | 'searching'
  | 'running'
  | 'cleaning-up'
  | 'cleaning-up-announced'
  | 'finishing'
  | 'announced'
  | 'leaving'
  | 'leaving-announced'
  | 'cancelled'
  | 'ended'

/** `requeue`: a start has failed, and a later call waits. */
export type RunEvent =
  | 'call'
  | 'open'
  | 'fail'
  | 'requeue'
  | 'search'
  | 'start'
  | 'clean-up'
  | 'cleaned-up'
  | 'finish'
  | 'announce'
  | 'leave'
  | 'end'

/** An event without an entry changes nothing. */
const CHANGES: Readonly<Record<Stage, Partial<Record<RunEvent, Stage>>>> = {
  idle: { call: 'queued' },
  queued: { open: 'opening', finish: 'cancelled' },
  opening: { search: 'searching', start: 'running', fail: 'idle', requeue: 'queued' },
  searching: { start: 'running', 'clean-up': 'cleaning-up' },
  running: { finish: 'finishing', 'clean-up': 'cleaning-up' },
  'cleaning-up': { announce: 'cleaning-up-announced', 'cleaned-up': 'finishing' },
  'cleaning-up-announced': { 'cleaned-up': 'announced' },
  finishing: { announce: 'announced', leave: 'leaving' },
  announced: { leave: 'leaving-announced' },
  leaving: { announce: 'leaving-announced', end: 'ended' },
  'leaving-announced': { end: 'ended' },
  cancelled: { end: 'ended' },
  ended: {},
}

export function stageAfter(stage: Stage, event: RunEvent): Stage {
  return CHANGES[stage][event] ?? stage
}
