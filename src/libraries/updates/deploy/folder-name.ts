// Gives the folder of a version another name on the machines than it has on this computer.

import { isSafeName } from '../../../../protocol/files/file-names.ts'
import type { FileStore } from '../../files/file-store.ts'
import { UsageError } from '../../kit.ts'

/**
 * A view of the store in which `folder` is called `name`.
 * @throws UsageError
 */
export function withFolderName(
  store: FileStore,
  folder: string,
  name: string | undefined,
): FileStore {
  if (name === undefined) return store
  if (typeof name !== 'string' || name.includes('/') || !isSafeName(name)) {
    throw new UsageError('folderName has to be the name of one folder, such as shop')
  }
  return { ...store, nameOf: (path) => (path === folder ? name : store.nameOf(path)) }
}
