// Raises the problem `folder-behind` if a kept folder makes no progress toward a newer version.

import type { ResettableTimer, Scope } from '../../kit.ts'
import type { FetchProgress } from '../fetch.ts'

const BEHIND_MS = 600_000

/** Watches the way to one version, over all attempts to fetch it. */
export class LagWatch {
  readonly #scope: Scope
  readonly #topic: string
  readonly #timer: ResettableTimer
  /** The most that any attempt has checked and has had. Reaching that again is no progress. */
  readonly #bytesMax = { checked: 0, held: 0 }
  #movedAt: number

  /** @param scope ends the watch and its problem when it closes. */
  constructor(scope: Scope, name: string, folder: string) {
    const text = `${folder} is behind: a newer version of ${name} has not come closer for 10 minutes. Start a machine that has it, or look at this machine's warnings`
    this.#scope = scope
    this.#topic = `${folder} ${name}`
    this.#movedAt = scope.lyre.clock.now()
    this.#timer = scope.timer(() => {
      const dueAt = this.#movedAt + BEHIND_MS
      if (scope.lyre.clock.now() < dueAt) this.#timer.set(dueAt)
      else scope.note('folder-behind', text, { subject: name, topic: this.#topic })
    })
    this.#timer.within(BEHIND_MS)
  }

  handleProgress({ bytes, isChecking }: FetchProgress): void {
    const kind = isChecking ? 'checked' : 'held'
    if (bytes <= this.#bytesMax[kind]) return
    this.#bytesMax[kind] = bytes
    this.#movedAt = this.#scope.lyre.clock.now()
    if (this.#timer.isSet) return
    this.#scope.clear('folder-behind', this.#topic)
    this.#timer.within(BEHIND_MS)
  }
}
