// Loops for Lyre's own programs that add no wake-up to an idle machine.

import { requireInternals } from './internals.ts'

/** What a node offers for such loops. */
export interface WithTick {
  /** Like every(), but a round may come up to a tenth early, when the node is awake anyway. */
  everyTick(ms: number, round: () => unknown, name: string): Promise<void>
}

/** @param node a node of this copy of Lyre. */
export function tickOf(node: object): WithTick {
  return requireInternals<WithTick>(node)
}
