// Tracks whether all nodes have answered, so that the page never presents data that has not arrived
// yet as absent.

import type { Lyre } from '../../src/index.ts'
import { listen } from '../../src/node/events/library-listeners.ts'
import type { Answers } from '../shared/view-model.ts'

/**
 * While a tab is open, synced() is repeated after this time, because a node that only the server
 * cannot reach causes no event.
 */
const COMPLETE_MS = 30_000
/** The shorter interval while nodes are missing. */
const INCOMPLETE_MS = 2_000
const NAMES_MAX = 100
const EARLY: Answers = { isEarly: true, missing: [] }

/**
 * Calls synced() when it is created, and after each start of the node. Create it after the node has
 * subscribed to what the page shows.
 */
export class SyncMonitor {
  readonly #lyre: Lyre
  readonly #unlisten: () => void
  #asking: AbortController | undefined
  #answers = EARLY
  /** The `clock.now()` time at which the last result becomes stale. */
  #staleAt = Number.POSITIVE_INFINITY

  constructor(lyre: Lyre) {
    this.#lyre = lyre
    this.#unlisten = listen(lyre, 'start', () => {
      this.#answers = EARLY
      this.#ask()
    })
    this.#ask()
  }

  /** Whether the first synced() is still pending. */
  get isEarly(): boolean {
    return this.#answers.isEarly
  }

  /** The latest result. If that is old, the nodes are asked again. */
  renew(): Answers {
    if (this.#lyre.clock.now() >= this.#staleAt) this.#ask()
    return this.#answers
  }

  close(): void {
    this.#unlisten()
    this.#asking?.abort()
    this.#staleAt = Number.POSITIVE_INFINITY
  }

  #ask(): void {
    const lyre = this.#lyre
    this.#asking?.abort()
    this.#staleAt = Number.POSITIVE_INFINITY
    if (lyre.state !== 'started') return
    this.#asking = new AbortController()
    lyre.synced({ signal: this.#asking.signal }).then(
      ({ isComplete, missing }) => {
        const named = missing.slice(0, NAMES_MAX).map(({ uuid, name }) => ({ id: uuid, name }))
        this.#answers = { isEarly: false, missing: named }
        this.#staleAt = lyre.clock.now() + (isComplete ? COMPLETE_MS : INCOMPLETE_MS)
      },
      // The wait was replaced, or the node has stopped.
      () => {},
    )
  }
}
