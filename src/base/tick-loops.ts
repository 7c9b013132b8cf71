// Loops for Lyre's own programs that add no wake-up to an idle machine.

import { type NodeAssembly, requireInternals } from './internals.ts'

/** @param node a node of this copy of Lyre. */
export function tickOf(node: object): NodeAssembly {
  return requireInternals(node)
}
