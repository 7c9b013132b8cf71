// Tells which copy of a program a simulated node belongs to.

import type { SimulatedNode } from '../world/history.ts'
import type { SimulatedNodeRecord } from '../world/simulated-node.ts'
import { ExecutionContext } from './execution-context.ts'

export function copyNameOf(node: SimulatedNode): string {
  const { process, options, machine } = node as SimulatedNodeRecord
  if (process.application instanceof ExecutionContext) return process.application.name

  // A process gets its execution context after its first node, which in a project is
  // `MACHINE/PROGRAM`.
  return options.name?.startsWith(`${machine}/`) ? options.name : machine
}
