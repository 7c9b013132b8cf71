// The ages of the values that a tab gets. Its node sleeps while the tab is away, and cannot know how long a value has waited for it.

import { isDeepStrictEqual } from 'node:util'
import type { Lyre, ValueEvent } from '../../../src/index.ts'
import { knownValues } from '../../../src/libraries/kit.ts'

/** Values that have waited arrive within this time after the node wakes. */
const BACKLOG_MS = 2_000

/** Corrects ages with the help of the server's own node, which was not paused. */
export class ValueAges {
  readonly #parent: Lyre
  #sleptAt: number | undefined
  /** The longest sleep whose values may still arrive. */
  #sleep = { ms: 0, untilAt: Number.NEGATIVE_INFINITY }

  constructor(parent: Lyre) {
    this.#parent = parent
  }

  setAwake(isAwake: boolean): void {
    const now = this.#parent.clock.uptime()
    const ms = now - (this.#sleptAt ?? now)
    this.#sleptAt = isAwake ? undefined : (this.#sleptAt ?? now)
    if (isAwake && ms > this.#waitedMsMax()) this.#sleep = { ms, untilAt: now + BACKLOG_MS }
  }

  /** A value that the server does not get, because of its group, counts as if it had waited for the whole sleep. */
  of({ peer, key, value, ageMs }: ValueEvent): number {
    const ageMsMax = ageMs + Math.round(this.#waitedMsMax())
    if (ageMsMax === ageMs || value === undefined) return ageMs
    const known =
      peer.uuid === this.#parent.uuid
        ? this.#parent.ownValues().find((each) => each.key === key)
        : knownValues(this.#parent, key).find((each) => each.peer.uuid === peer.uuid)
    if (known === undefined) return ageMsMax
    return isDeepStrictEqual(known.value, value) ? Math.min(known.ageMs, ageMsMax) : ageMs
  }

  #waitedMsMax(): number {
    return this.#parent.clock.uptime() < this.#sleep.untilAt ? this.#sleep.ms : 0
  }
}
