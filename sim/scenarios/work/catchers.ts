// Knows which try blocks and promise handlers have caught an error, and which have also ended
// without one. For a line that neither calls nor waits, that is the only sign that it can work.

import type { CallSite } from '../../../src/base/call-site.ts'
import { ownSites } from '../stack-traces.ts'

type Handler = (...args: never[]) => unknown

/** A try block by its line in the bundle, or the function that a promise gets for its error. */
export type Catcher = number | Handler

interface Catch {
  readonly catcher: Catcher
  /** That of the call of catch(). */
  readonly site: CallSite | undefined
}

/** The catchers of one run. */
export class Catchers {
  readonly #ofErrors = new WeakMap<object, Catch[]>()
  /** The function with a `throw` that an error has left before anything has caught it. */
  readonly #throwers = new WeakMap<object, string>()
  /** The sources of the handlers that have got a suspicious error. */
  readonly #watched = new Set<string>()

  noteThrown(place: string, error: unknown): void {
    if (error instanceof Error && !this.#throwers.has(error) && !this.#ofErrors.has(error))
      this.#throwers.set(error, place)
  }

  noteCaught(catcher: Catcher, error: unknown, site?: CallSite): void {
    if (error instanceof Error)
      this.#ofErrors.set(error, [...(this.#ofErrors.get(error) ?? []), { catcher, site }])
  }

  /** Watching each promise would be slow, so a handler is watched from its first such error on. */
  isWatched(handler: Handler): boolean {
    return this.#watched.size > 0 && this.#watched.has(String(handler))
  }

  /** The proofs that refute a suspicion of these errors. From now on, a run looks for them. */
  watch(program: string, errors: readonly Error[]): string[] {
    const catchers = this.#of(errors).filter(isDistinct)
    return this.#watchAll(catchers).map(({ catcher }) => proofOfCatcher(program, catcher))
  }

  /**
   * The nearest places that show whether the line of these errors works. From now on, a run reports
   * when they are passed.
   * @param handler the one from which Lyre has caught them.
   */
  watchPlaces(errors: readonly Error[], handler: unknown): unknown[] {
    const thrower = errors[0] && this.#throwers.get(errors[0])
    if (thrower ?? handler) return [thrower ?? handler]

    const all = this.#of(errors)
    // Promise.allSettled() may be the only one.
    return this.#watchAll(all.some(isDistinct) ? all.filter(isDistinct) : all).map(placeOfCatch)
  }

  #of(errors: readonly Error[]): Catch[] {
    return errors.flatMap((error) => this.#ofErrors.get(error) ?? [])
  }

  #watchAll(catchers: Catch[]): Catch[] {
    for (const { catcher } of catchers)
      if (typeof catcher === 'function') this.#watched.add(String(catcher))
    return catchers
  }
}

/** Promise.race() and its relatives pass errors on with functions that all look the same. */
function isDistinct({ catcher }: Catch): boolean {
  return !String(catcher).includes('[native code]')
}

/** Unrelated promises often have equal handlers, such as `console.error`. */
export function placeOfCatch({ catcher, site = {} }: Catch): string {
  return `${String(catcher)} ${ownSites(site)[0]}`
}

export function proofOfCatcher(program: string, catcher: Catcher): string {
  return `catcher ${program} ${String(catcher)}`
}
