// The folders that libraries and programs keep in the state folder. See `Lyre.stateFolder()`.

import { codeOf } from '../../base/disk-helpers.ts'
import { UsageError } from '../../errors.ts'
import type { Disk } from '../../host/host.ts'
import type { VolatileFolders } from '../health/volatile-folders.ts'
import type { StateFolder } from './state-folder.ts'

interface NodeWithState {
  readonly identity: StateFolder | undefined
  readonly volatile: VolatileFolders | undefined
}

/**
 * Creates the folder so that it survives a power cut.
 * @returns its absolute path.
 * @throws UsageError if the node has no state folder or no disk; the errors of the disk.
 */
export async function createSubfolder(
  lyre: { readonly disk: Disk },
  { identity, volatile }: NodeWithState,
  name: string,
): Promise<string> {
  if (identity === undefined) {
    throw new UsageError(`${name} needs a state folder: set the option state (--state)`)
  }
  identity.checkOwner()

  const { disk } = lyre
  const { diskPath } = identity
  await disk.mkdir(`${diskPath}/${name}`, { recursive: true })
  await disk.sync(diskPath).catch((error: unknown) => {
    // After an error has made ext4 read-only, each fsync fails, but its files can still be read.
    if (codeOf(error) !== 'EROFS') throw error
  })

  if (volatile) await volatile.checkState(disk.path.join(diskPath, name))
  return disk.path.join(await disk.realpath(diskPath), name)
}
