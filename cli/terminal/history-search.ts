// Reverse history search with Ctrl-R. Typing extends the query, and another Ctrl-R finds the next
// older match.

const WANTED_LENGTH_MAX = 200

/** A search from its Ctrl-R to the key that ends it. */
export class HistorySearch {
  readonly #history: readonly string[]
  #wanted = ''
  /** The index of the current match, or the length of the history if there is none yet. */
  #index: number

  /** @param history oldest first; it must not change during the search. */
  constructor(history: readonly string[]) {
    this.#history = history
    this.#index = history.length
  }

  /** The text to find. Capital letters do not matter. */
  get wanted(): string {
    return this.#wanted
  }

  /**
   * The line that was found; undefined if no line contains the wanted text, or there is none yet.
   */
  get found(): string | undefined {
    return this.#history[this.#index]
  }

  /** Searches for another text, beginning with the newest line. */
  setQuery(wanted: string): void {
    this.#wanted = wanted.slice(0, WANTED_LENGTH_MAX)
    this.#index = this.#history.length
    if (wanted !== '') this.older()
  }

  /** Goes to the next older match, or stays if there is none. */
  older(): void {
    const wanted = this.#wanted.toLowerCase()
    const from = this.found
    for (let index = this.#index - 1; index >= 0; index--) {
      const line = this.#history[index] ?? ''
      if (line === from || !line.toLowerCase().includes(wanted)) continue
      this.#index = index
      return
    }
  }
}
