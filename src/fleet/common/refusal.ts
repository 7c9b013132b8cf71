// Notices that the devices of a network refuse this computer.

import type { Lyre } from '../../index.ts'

/** Whether devices refuse this machine, for example because it is revoked. */
export function isRefused(lyre: Lyre): boolean {
  return refusalOf(lyre) !== undefined
}

/** The node's own words for why it is refused. */
export function refusalOf(lyre: Lyre): string | undefined {
  return lyre.problems().find(({ code, subject }) => code === 'device-refused' && subject === '')
    ?.text
}
