// Fetches the conflicts that one holder keeps, and answers such requests.
// Spec: maps.md 11.6.

import { WireError } from '../base/errors.ts'
import { type Entry, sizeOf } from './entry.ts'
import type { EntryTable } from './entry-table.ts'
import { type Conflict, LOSER_BYTES_MAX } from './losers.ts'
import {
  type ConflictsRequest,
  type LosersAnswer,
  MERGE_FACTOR,
  PIECE_BYTES,
  TOTAL_BYTES_MAX,
} from './maps.ts'

const RULE = 'maps.md 11.6'
/** A holder may drop losers and keep new ones during a fetch, so this is twice what it has. */
const FETCH_BYTES_MAX = 2 * (LOSER_BYTES_MAX + MERGE_FACTOR * TOTAL_BYTES_MAX)

/** The requesting side. It has one request in flight at a time. */
export class ConflictFetch {
  readonly found: Conflict[] = []
  readonly #table: EntryTable
  /** One copy of each winner, which may have many losers. */
  readonly #winners = new Map<string, Entry>()
  #request: ConflictsRequest | undefined
  #bytes = 0

  constructor(table: EntryTable, number: number) {
    this.#table = table
    this.#request = { type: 'conflicts', number, position: 0 }
  }

  /** The request to send. Undefined when everything has been fetched. */
  get request(): ConflictsRequest | undefined {
    return this.#request
  }

  /**
   * @returns whether it answers the request under way.
   * @throws WireError if it does not advance, or the holder sends more than it can have.
   */
  handleAnswer({ number, position, conflicts }: LosersAnswer): boolean {
    const request = this.#request
    if (request?.number !== number) return false
    const isLast = position === 0
    if (!isLast && (position <= request.position || conflicts.length === 0)) {
      throw new WireError(RULE, 'an answer that does not advance')
    }
    if (this.#bytes > FETCH_BYTES_MAX) throw new WireError(RULE, 'more losers than a map can have')

    for (const conflict of conflicts) this.#add(conflict)
    this.#request = isLast ? undefined : { ...request, position }
    return true
  }

  #add({ kept, lost }: Conflict): void {
    const known = this.#winners.get(kept.id)
    this.#winners.set(kept.id, known ?? kept)
    this.#bytes += sizeOf(lost) + (known === undefined ? sizeOf(kept) : 0)
    if (this.#table.trusts(kept) && this.#table.trusts(lost))
      this.found.push({ kept: known ?? kept, lost })
  }
}

export function losersOf(table: EntryTable, request: ConflictsRequest): LosersAnswer {
  const conflicts: Conflict[] = []
  const answer = { type: 'losers', number: request.number, conflicts } as const
  let bytes = 0
  for (const { kept, lost, position } of table.conflicts(request.position)) {
    conflicts.push({ kept, lost })
    bytes += sizeOf(kept) + sizeOf(lost)
    if (bytes >= PIECE_BYTES) return { ...answer, position }
  }
  return { ...answer, position: 0 }
}
