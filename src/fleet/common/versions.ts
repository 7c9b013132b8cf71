// Gives the inner parts of updates the disk of this computer.

import { sha256 } from '../../host/system/hash.ts'
import { systemHost } from '../../host/system/index.ts'
import type { Disk } from '../../index.ts'
import { createStore, type FileStore } from '../../libraries/files/file-store.ts'

/** The first argument of the functions of updates that read a folder. */
export function localStore(disk: Disk = systemHost.disk): FileStore {
  return createStore(disk, sha256)
}
