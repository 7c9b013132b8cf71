// Looks up when own entries expire. Adjacent entries share one disk read, because programs often
// await many delivered() calls at once.

import { NEVER } from '../../../protocol/base/time.ts'
import type { FeedContext } from './context.ts'

const PAGE_BYTES = 32_768

/** Caches the expiry times of the entries from the last disk read. */
export class Expiries {
  readonly #context: Pick<FeedContext, 'store' | 'clock'>
  readonly #page = new Map<string, number>()
  #lookup: Promise<unknown> = Promise.resolve()

  constructor(context: Pick<FeedContext, 'store' | 'clock'>) {
    this.#context = context
  }

  /**
   * @returns when an entry expires, in clock.now() time. NEVER if it does not expire, or is gone.
   * @throws the errors of the disk.
   */
  of(logId: string, number: number): Promise<number> {
    const lookup = this.#lookup.then(async () => {
      const key = `${logId} ${number}`
      if (!this.#page.has(key)) await this.#read(logId, number)
      return this.#page.get(key) ?? NEVER
    })
    this.#lookup = lookup.catch(() => {})
    return lookup
  }

  async #read(logId: string, from: number): Promise<void> {
    const { store, clock } = this.#context
    const { batches } = await store.read(logId, from, PAGE_BYTES)
    const now = clock.now()
    this.#page.clear()
    for (const { first, entries, age } of batches) {
      for (const [index, { expiresMs = NEVER }] of entries.entries()) {
        this.#page.set(`${logId} ${first + index}`, now + expiresMs - age.ms)
      }
    }
  }
}
