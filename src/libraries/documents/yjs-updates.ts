// Applies the updates of members to a Yjs document. Yjs buffers out-of-order updates without a
// limit, and merges the whole buffer with each further one, so this file limits that buffer.

import { applyUpdate, ContentType, type Doc, type GC, Item, type Transaction } from 'yjs'
import { JSON_DEPTH_MAX } from '../../../protocol/base/json-size.ts'

/**
 * The memory budget for buffered out-of-order updates: about a thousand edits, which Yjs merges in
 * a millisecond.
 */
const EARLY_COST_MAX = 1_048_576

/** `early`: some of the update was left out, because it builds on changes that have not arrived. */
export type UpdateOutcome = 'applied' | 'early' | 'malformed'

/** The updates that members send for one document. */
export class ForeignUpdates {
  readonly #doc: Doc
  readonly #origin: object
  #earlyCost = 0

  constructor(doc: Doc, origin: object) {
    this.#doc = doc
    this.#origin = origin
  }

  /**
   * @param cost the result of costOfUpdate().
   * @throws what an observer of the application throws.
   */
  apply(update: Uint8Array, cost: number): UpdateOutcome {
    let outcome: UpdateOutcome = 'malformed'
    // Observers of the application run at the end of the outer transaction, so the errors that are
    // caught here are not theirs.
    this.#doc.transact((transaction) => {
      try {
        outcome = this.#integrate(update, cost)
      } catch {}
      // Yjs collects deleted types recursively after the transaction, where a stack overflow would
      // end the process.
      if (this.#doc.gc && addsDeepType(transaction)) this.#doc.gc = false
    }, this.#origin)
    return outcome
  }

  #integrate(update: Uint8Array, cost: number): UpdateOutcome {
    const { store } = this.#doc
    const { pendingStructs: structs, pendingDs } = store
    if (structs === null && pendingDs === null) this.#earlyCost = 0
    const before = structs && { missing: new Map(structs.missing), update: structs.update }
    applyUpdate(this.#doc, update, this.#origin)
    const hasGrown =
      (store.pendingStructs?.update.length ?? 0) > (before?.update.length ?? 0) ||
      (store.pendingDs?.length ?? 0) > (pendingDs?.length ?? 0)
    if (!hasGrown) return 'applied'
    this.#earlyCost += cost + update.length
    if (this.#earlyCost <= EARLY_COST_MAX) return 'applied'
    store.pendingStructs = before
    store.pendingDs = pendingDs
    return 'early'
  }
}

function addsDeepType({ doc, beforeState }: Transaction): boolean {
  for (const [client, structs] of doc.store.clients) {
    const newFrom = beforeState.get(client) ?? 0
    for (let index = structs.length - 1; index >= 0; index--) {
      const struct = structs[index] as Item | GC
      if (struct.id.clock < newFrom) break
      if (isDeepType(struct)) return true
    }
  }
  return false
}

function isDeepType(struct: Item | GC): boolean {
  if (!(struct instanceof Item && struct.content instanceof ContentType)) return false
  let type = struct.content.type.parent
  for (let depth = 0; type !== null; depth++, type = type.parent) {
    if (depth === JSON_DEPTH_MAX) return true
  }
  return false
}
