// Recognizes a machine that takes the place of one that has run before.

import type { Membership, SeenMachine } from './seen.ts'
import type { Order } from './wanted.ts'

/**
 * A card whose own programs run is no replacement, unless a failed one has started them. Neither is
 * a name that the list lacks.
 */
export function isReplacement(
  { replace, local }: Order,
  { devices, revoked }: Membership,
  { machine, findings }: Pick<SeenMachine, 'machine' | 'findings'>,
): boolean {
  if (!replace || local || machine.described === undefined) return false
  if (findings.isRunning && !findings.hasReplacementMark) return false
  return devices === undefined || [...devices, ...revoked].some(({ name }) => name === machine.name)
}
