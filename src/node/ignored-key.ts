// Notices a node that runs open although its computer has a key, because its author probably
// believes that it is sealed.

import { isLoopback } from '../../protocol/base/addresses.ts'
import { hostOf } from '../../protocol/peers/discovery-progress.ts'
import type { CallSite } from '../base/call-site.ts'
import { internalsOf } from '../base/internals.ts'
import type { NodeAssembly } from './assembly.ts'
import { type Environment, readSwitch, readVariable } from './flag-options.ts'
import type { Lyre } from './lyre.ts'
import { isOwnCall } from './mistakes/mistakes.ts'
import { listen } from './reporting/library-listeners.ts'

const IGNORED =
  'this node runs unencrypted and lets anybody in, because createLyre() ignores the key of this computer: pass networkKey: savedNetworkKey(), or networkKey: false for an open network'

/** Whether startLyre() would find a key. */
export function hasKey(variables: Environment, hasUserKey: () => boolean): boolean {
  if (readSwitch(readVariable(variables, 'LYRE_OPEN') ?? '0')) return false
  return readVariable(variables, 'LYRE_KEY_FILE') !== undefined || hasUserKey()
}

/** Warns at the start of an open node, unless only its own computer can reach it. */
export function warnOfIgnoredKey(lyre: Lyre, site: CallSite): void {
  if (isOwnCall(site)) return
  const { driver, mistakes } = internalsOf(lyre) as NodeAssembly
  listen(lyre, 'start', () => {
    const hosts = driver.homes?.map(({ endpoint }) => hostOf(endpoint)) ?? []
    // A node without an interface joins the first network that comes up.
    if (hosts.length === 0 || !hosts.every(isLoopback)) mistakes.warn('key-ignored', IGNORED, site)
  })
}
