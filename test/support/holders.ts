/** A real node that keeps a map. */

import type { Test } from 'tap'
import { openMap } from '../../src/libraries/maps/index.ts'
import { newFolder } from './folders.ts'
import { createNodes } from './nodes.ts'

/**
 * Starts the node `door`.
 * @returns its map.
 */
export async function startHolder(t: Test, beaconPort: number, name = 'doors', options = {}) {
  const [{ lyre }] = await createNodes(t, ['door'], { beaconPort, state: newFolder(t) })
  return openMap(lyre, name, { findMs: 0, ...options })
}
