// The part of the fleet that one check expects to be in order.

import type { Finding } from './findings.ts'

/** In the middle of an install, some machines have not had their turn, and others are judged. */
export interface Scope {
  /** The machines whose present state counts. */
  readonly machines: readonly string[]
  /** Whether crashes count. They do so on any machine, because a crash is about the version. */
  readonly hasCrashes: boolean
  /** Whether the state of the fleet as a whole counts, such as code that differs. */
  readonly hasFleet: boolean
}

export function isInScope(finding: Finding, { machines, hasCrashes, hasFleet }: Scope): boolean {
  if (finding.kind === 'crashed') return hasCrashes
  return 'machine' in finding ? machines.includes(finding.machine) : hasFleet
}
