// Refuses a backup of a map that is far too large, while it is being read.

import { KEYS_MAX, MERGE_FACTOR } from '../../protocol/maps/maps.ts'
import { UsageError } from '../index.ts'

/** An entry is an object in a list of the reply. */
const ENTRY_DEPTH = 3

/**
 * Passes on the UTF-8 of a backup or a plain object and counts its entries, because far too many
 * would exhaust the memory before the map can refuse one.
 * @throws UsageError as soon as there are more than even a merged map can have.
 */
export async function* withinKeyLimit(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
): AsyncGenerator<Uint8Array> {
  let place: 'outside' | 'string' | 'escape' = 'outside'
  let depth = 0
  /** The fields of the outermost object, which are the keys of a plain one. */
  let fieldCount = 0
  /** The entries in the present field. A value of a map is too small to reach the limit. */
  let entryCount = 0

  for await (const chunk of chunks) {
    for (const character of Buffer.from(chunk).toString('latin1')) {
      if (place === 'escape') place = 'string'
      else if (character === '"') place = place === 'string' ? 'outside' : 'string'
      else if (place === 'string') place = character === '\\' ? 'escape' : 'string'
      else if (character === ':' && depth === 1) {
        fieldCount++
        entryCount = 0
      } else if (character === '{' || character === '[') depth++
      else if (character === '}' || character === ']') {
        if (depth === ENTRY_DEPTH) entryCount++
        depth--
      }

      if (Math.max(fieldCount, entryCount) <= MERGE_FACTOR * KEYS_MAX) continue
      throw new UsageError(
        `${name} has far more than the ${KEYS_MAX} keys of a map, so nothing was written: divide it among several maps`,
      )
    }
    yield chunk
  }
}
