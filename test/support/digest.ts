/**
 * Simulations without a digest, for tests that send many megabytes. Hashing those would take up to
 * half of their time.
 */

import type { Test } from 'tap'
import { HistoryDigest } from '../../sim/world/digest.ts'

/**
 * No simulation hashes bytes until the test ends. The runs stay the same, and `digest()` throws.
 */
export function skipDigest(t: Pick<Test, 'teardown'>): void {
  const { prototype } = HistoryDigest
  const { addBytes, digest } = prototype
  prototype.addBytes = () => {}
  prototype.digest = () => {
    throw new Error('there is no digest, because the test has called skipDigest()')
  }
  t.teardown(() => void Object.assign(prototype, { addBytes, digest }))
}
