// Notices that the devices of a network refuse this computer.

import type { Lyre, Problem } from '../../index.ts'

/** Whether devices refuse this machine, for example because it is revoked. */
export function isRefused(lyre: Lyre): boolean {
  return refusalOf(lyre) !== undefined
}

/** The node's own problem that says why it is refused. */
export function refusalOf(lyre: Lyre): Problem | undefined {
  return lyre.problems().find(({ code, subject }) => code === 'device-refused' && subject === '')
}
