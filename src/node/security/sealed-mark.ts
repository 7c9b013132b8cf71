// The mark of a state folder whose last start was in a sealed network. It is a field in the file
// that each start writes anyway, so a start in the clear removes it.

import type { Folder } from '../../host/host.ts'

export const STARTS_FILE = 'lyre-starts.json'

/** False also if the file is damaged or unreadable, which the node reports when it starts. */
export function hasRunSealed(folder: Folder): boolean {
  try {
    return JSON.parse(folder.read(STARTS_FILE) ?? '{}').isSealed === true
  } catch {
    return false
  }
}
