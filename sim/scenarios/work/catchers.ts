// Knows which try blocks and promise handlers have caught an error, and which have also ended
// without one. For a line that neither calls nor waits, that is the only sign that it can work.

type Handler = (...args: never[]) => unknown

/** A try block by its line in the bundle, or the function that a promise gets for its error. */
export type Catcher = number | Handler

/** The catchers of one run. */
export class Catchers {
  readonly #ofErrors = new WeakMap<object, Catcher[]>()
  /** The sources of the handlers that have got a suspicious error. */
  readonly #watched = new Set<string>()

  noteCaught(catcher: Catcher, error: unknown): void {
    if (error instanceof Error)
      this.#ofErrors.set(error, [...(this.#ofErrors.get(error) ?? []), catcher])
  }

  /** Watching each promise would be slow, so a handler is watched from its first such error on. */
  isWatched(handler: Handler): boolean {
    return this.#watched.size > 0 && this.#watched.has(String(handler))
  }

  /** The proofs that refute a suspicion of these errors. From now on, a run looks for them. */
  watch(program: string, errors: readonly Error[]): string[] {
    const catchers = this.#of(errors).filter(isDistinct)
    return this.#watchAll(catchers).map((catcher) => proofOfCatcher(program, catcher))
  }

  /** The places that have caught these errors. From now on, a run reports when they are passed. */
  watchPlaces(errors: readonly Error[]): Catcher[] {
    const all = this.#of(errors)
    // Promise.allSettled() may be the only one.
    return this.#watchAll(all.some(isDistinct) ? all.filter(isDistinct) : all)
  }

  #of(errors: readonly Error[]): Catcher[] {
    return errors.flatMap((error) => this.#ofErrors.get(error) ?? [])
  }

  #watchAll(catchers: Catcher[]): Catcher[] {
    for (const catcher of catchers)
      if (typeof catcher === 'function') this.#watched.add(String(catcher))
    return catchers
  }
}

/** Promise.race() and its relatives pass errors on with functions that all look the same. */
function isDistinct(catcher: Catcher): boolean {
  return !String(catcher).includes('[native code]')
}

export function proofOfCatcher(program: string, catcher: Catcher): string {
  return `catcher ${program} ${String(catcher)}`
}
