// The key files that this process reads under sudo. They belong to another user, so Lyre never
// changes them.

import { UsageError } from '../../errors.ts'

export const borrowedKeyFiles: Set<string> = /* @__PURE__ */ new Set()

/** Also true for the list of devices, whose path begins with that of its key. */
export function isBorrowed(path: string): boolean {
  return [...borrowedKeyFiles].some((file) => path.startsWith(file))
}

/** @throws UsageError if Lyre must not write this path. */
export function refuseBorrowed(path: string): void {
  if (!isBorrowed(path)) return
  throw new UsageError(`cannot write ${path} under sudo, because it belongs to another user`)
}
