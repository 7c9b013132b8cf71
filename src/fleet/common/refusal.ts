// Notices that the devices of a network refuse this computer.

import { Lyre } from '../../index.ts'

/** Whether devices refuse this machine, for example because it is revoked. */
export function isRefused(lyre: Lyre): boolean {
  return lyre.problems().some(({ code, subject }) => code === 'device-refused' && subject === '')
}
