// Signs a version that reaches a machine without an offer, so that a rollback can return to it.
// Spec: signatures.md.

import { TITLE_LENGTH_MAX } from '../../../../protocol/files/files.ts'
import { FLEET_SUBSCRIPTION } from '../../../../protocol/files/fleet.ts'
import type { Proof } from '../../../../protocol/files/signatures.ts'
import type { FileStore } from '../../files/file-store.ts'
import { checkGroup, filesOf } from '../../files/hub.ts'
import { SourceReader } from '../../files/source-reader.ts'
import { awaitAnswers, type Lyre, type OptionNames, Scope } from '../../kit.ts'
import type { DeployOptions } from './options.ts'
import { listInstalled } from './version-listing.ts'

/** The options of signVersion(). */
export type SignVersionOptions = Pick<
  DeployOptions,
  'name' | 'folderName' | 'exclude' | 'facts' | 'signal'
>

/** The names of all options. */
export const SIGN_OPTIONS: OptionNames<SignVersionOptions> = {
  name: true,
  folderName: true,
  exclude: true,
  facts: true,
  signal: true,
}

/** Implements signVersion() on the given `store`. */
export async function signFolder(
  store: FileStore,
  lyre: Lyre,
  order: SignVersionOptions & { readonly group: string; readonly folder: string },
): Promise<Proof | undefined> {
  const { group, folder, name = store.nameOf(folder).slice(0, TITLE_LENGTH_MAX) } = order
  checkGroup(group)
  const hub = filesOf(lyre)
  const { signatures } = hub
  if (!signatures.rights.hasDevices) return undefined

  hub.join(group)
  const scope = Scope.overRestarts(lyre, order.signal)
  scope.own(lyre.want(FLEET_SUBSCRIPTION))

  return await scope.run(async () => {
    const { signal } = scope
    const sourceReader = new SourceReader(store)
    const listing = await listInstalled(store, folder, { ...order, signal })
    const { version } = sourceReader.describe(await sourceReader.read(listing, { signal }), true)

    await scope.started('signVersion() needs a node that runs')
    await awaitAnswers(lyre, group, signal)
    signal.throwIfAborted()

    // Sign a time just after all versions that the machines have run, so that the next deploy is
    // still later.
    const ats = hub.machines
      .list()
      .flatMap(({ value: { floor } }) =>
        signatures.isProof(name, floor) && signatures.mayExceed(name, floor) ? floor.at + 1 : [],
      )
    return signatures.signInstalled(name, version, Math.max(0, ...ats))
  })
}
