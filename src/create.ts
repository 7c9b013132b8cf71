// Creates nodes on this machine. Separate from index.ts, so that a bundler can omit the other
// exports if a program needs only a node.

import { hideOwnSecrets } from './base/secret-redaction.ts'
import { reportCrashAfterStop } from './crash-after-stop.ts'
import { systemHost } from './host/system/index.ts'
import { loosenHandles } from './host/system/node-handles.ts'
import { findOwnerKey } from './host/system/owner-key.ts'
import { startAsProgram } from './host/system/signal-handling.ts'
import { userVariables } from './host/system/user-key-path.ts'
import { usageWarningsOf } from './node/advice/usage-warnings.ts'
import { listenerOf } from './node/events/library-listeners.ts'
import { Lyre } from './node/lyre.ts'
import { SIGNAL_STEPS } from './node/node-internals.ts'
import { withDevNetwork } from './node/options/dev-network.ts'
import { withVariables } from './node/options/environment-options.ts'
import { type KeyPlaces, readUserKey, withMachineKey } from './node/options/machine-key.ts'
import type { LyreOptions } from './node/options/options.ts'
import { copyNodeOptions } from './node/options/settings.ts'
import { readKeyFile } from './node/security/key-file.ts'
import type { NetworkKey } from './node/security/network-key.ts'
import { savedKeyFile } from './saved-key-file.ts'

/** Where this process finds the key of its machine. */
export const KEY_PLACES: KeyPlaces = {
  host: systemHost,
  variables: userVariables,
  userKeyFile: savedKeyFile,
  findOwnerKey,
}

/**
 * Creates a node. It does nothing on the network until you call start(). Without the option
 * `networkKey`, it uses the key of `LYRE_KEY_FILE` or `lyre secure`, unless its options keep it on
 * loopback.
 * @throws UsageError if an option is wrong. Also if there is no key, although its state folder has
 *   run sealed, or root runs the program of a user who has one.
 */
export function createLyre(options: LyreOptions = {}): Lyre {
  // The options are checked later, because the error for a wrong one has to hide secrets too.
  const readable = options?.log?.readable
  hideOwnSecrets(userVariables, Array.isArray(readable) ? readable : [])
  const sealed = withMachineKey(options, KEY_PLACES)
  const all = withDevNetwork(sealed, userVariables)
  const lyre = new Lyre(all, systemHost)
  reportCrashAfterStop(lyre, copyNodeOptions(all))
  return lyre
}

/**
 * Creates and starts the node of a program. Unlike createLyre(), it behaves as the command `lyre`
 * does:
 * - Variables such as `LYRE_NAME`, `LYRE_INTERFACE`, `LYRE_PORT`, `LYRE_STATE` and `LYRE_KEY_FILE`
 *   replace the options.
 * - If no variable or option gives a key, it uses the key saved by `lyre secure`, if any, also
 *   on loopback. With
 *   `LYRE_OPEN=1`, only the option gives a key.
 * - It prints warnings to standard error, unless the program has a handler for `warning`.
 * - SIGINT and SIGTERM stop the node, and so does SIGHUP unless the program handles it. A handler
 *   of the program can use the node until it calls stop(), or for five seconds. The process then
 *   has two more seconds, or ten in all with such a handler, and ends by the signal. A second
 *   signal ends it at once. With `handleSignals: false`, the program owns the shutdown instead.
 *
 * Add handlers of messages before the next `await`, so that they miss none.
 * @throws UsageError if an option or a variable is wrong; the errors of start().
 */
export async function startLyre(options: LyreOptions = {}): Promise<Lyre> {
  const lyre = createLyre(withVariables(options, userVariables, () => readUserKey(KEY_PLACES)))

  const mistakes = usageWarningsOf(lyre)
  mistakes.label = lyre.name
  const isPrinted = (warning: object): boolean => warning === mistakes.lastPrinted
  await startAsProgram(
    lyre,
    { listen: listenerOf(lyre), ...SIGNAL_STEPS, loosenHandles, isPrinted },
    options,
  )
  return lyre
}

/**
 * Reads a key file, or CZMQ's pair of files. A former key that is no longer accepted is removed
 * from the file.
 * @returns undefined if the file is absent.
 * @throws UsageError if the file has no key or cannot be reached, as behind a dangling link.
 */
export function readNetworkKey(path: string): NetworkKey | undefined {
  return readKeyFile(systemHost, path)
}
