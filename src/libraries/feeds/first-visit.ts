// Remembers whether a feed has ever had a reader, a keeper or a look. Until then, it keeps more.
// Spec: storage.md, section 7.

import type { Store } from './store/types.ts'

const JOURNAL = 'visited'
const STATE = Uint8Array.of(1)

export class FirstVisit {
  readonly #store: Store
  #hasHappened: boolean

  /** @throws the errors of the disk. */
  static async load(store: Store): Promise<FirstVisit> {
    return new FirstVisit(store, (await store.journalNames()).includes(JOURNAL))
  }

  constructor(store: Store, hasHappened: boolean) {
    this.#store = store
    this.#hasHappened = hasHappened
  }

  get hasHappened(): boolean {
    return this.#hasHappened
  }

  handleVisit(): void {
    if (!this.#hasHappened) this.#store.journal(JOURNAL).saveLater(STATE)
    this.#hasHappened = true
  }
}
