// Expires the entries whose time ends sooner because this holder was off.
// Spec: maps.md 8.5.

import type { Entry } from '../../../protocol/maps/entry.ts'
import { SWEEP_MS } from '../../../protocol/maps/losers.ts'
import type { ResettableTimer } from '../kit.ts'
import type { MapContext } from './context.ts'
import type { ReplicaDriver } from './replica-driver.ts'

/** The longest time between two checks, because the wall clock can jump. */
const CHECK_MS_MAX = 60_000

export class DowntimeExpiry {
  readonly #context: MapContext
  readonly #driver: ReplicaDriver
  readonly #timer: ResettableTimer
  #entries: Entry[]

  /** Entries get a downtime only while the file is read, so create this afterwards. */
  constructor(context: MapContext, driver: ReplicaDriver) {
    this.#context = context
    this.#driver = driver
    this.#timer = context.scope.timer(() => this.check())
    this.#entries = [...context.table.entries()].filter(({ downtimeMs }) => downtimeMs)
  }

  check(): void {
    if (this.#entries.length === 0) return
    const { table, clock } = this.#context
    const waiting: Entry[] = []
    let nextMs = CHECK_MS_MAX
    this.#driver.run((now) => {
      for (const entry of this.#entries.filter((one) => table.get(one.key) === one)) {
        const leftMs = clock.leftMsOf(entry)
        if (leftMs <= 0) table.endAt(entry, now)
        else {
          waiting.push(entry)
          nextMs = Math.min(nextMs, leftMs)
        }
      }
    })

    this.#entries = waiting
    if (waiting.length > 0) this.#timer.within(Math.max(SWEEP_MS, nextMs))
  }
}
