// The updates of `lyre fetch --atomic` without `--watch`.

import type { Lyre } from '../../index.ts'
import { type UpdateOptions, type Updates, updates } from '../../libraries/files/index.ts'
import { asSingleFetch } from '../../libraries/updates/machine/sealed-network.ts'

/** Like updates(), but also in an open network. Close the result once it has settled. */
export function updateOnce(lyre: Lyre, group: string, options: UpdateOptions): Updates {
  return updates(lyre, group, asSingleFetch(options))
}
