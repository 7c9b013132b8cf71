// Notices a node that runs open although its computer has a key, because its author probably
// believes that it is sealed.

import { isLoopback } from '../../../protocol/base/addresses.ts'
import { hostOf } from '../../../protocol/peers/dialling/discovery-progress.ts'
import type { CallSite } from '../../base/call-site.ts'
import { requireInternals } from '../../base/internals.ts'
import type { Lyre } from '../lyre.ts'
import type { NodeAssembly } from '../node-assembly.ts'
import { type Environment, readSwitch, readVariable } from '../options/flag-options.ts'
import { isOwnCall } from '../usage-warnings/usage-warnings.ts'

const IGNORED =
  'this node runs unencrypted and lets anybody in, because createLyre() ignores the key of this computer: pass networkKey: savedNetworkKey(), or networkKey: false for an open network'

/** Whether startLyre() would find a key. */
export function hasKey(variables: Environment, hasUserKey: () => boolean): boolean {
  if (readSwitch(readVariable(variables, 'LYRE_OPEN') ?? '0')) return false
  return readVariable(variables, 'LYRE_KEY_FILE') !== undefined || hasUserKey()
}

/** Warns at the start of an open node, unless only its own computer can reach it. */
export function warnOfIgnoredKey(lyre: Lyre, site: CallSite, isKeyThere: () => boolean): void {
  const node = requireInternals<NodeAssembly>(lyre)
  node.checkStart = () => {
    const hosts = node.driver.ownEndpoints?.map(({ endpoint }) => hostOf(endpoint)) ?? []
    // A node without an interface joins the first network that comes up.
    const isLocal = hosts.length > 0 && hosts.every(isLoopback)
    if (!isLocal && isKeyThere() && !isOwnCall(site))
      node.usageWarnings.warn('key-ignored', IGNORED, site)
  }
}
