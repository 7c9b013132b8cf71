// Only a sealed network replaces code, because anybody can offer files in an open one.

import { type Lyre, UsageError } from '../../kit.ts'
import type { UpdateOptions } from './options.ts'

/** @throws UsageError if the node has no key. */
export function checkSealed(lyre: Lyre, options: UpdateOptions): void {
  if (lyre.isSealed) return
  throw new UsageError(
    `${subjectOf(options)} needs a sealed network, because anybody can offer files in an open one: run lyre secure, or set networkKey (--key)`,
  )
}

function subjectOf(options: UpdateOptions): string {
  if (options.trial !== undefined) return 'a trial (--then)'
  if (options.check !== undefined) return 'a check (--check)'
  return 'updates() (--atomic)'
}
