// Expires the entries whose time ends sooner because this holder was off.
// Spec: maps.md 8.5.

import { addDowntime } from '../../../protocol/maps/downtime.ts'
import { type Entry, headOf } from '../../../protocol/maps/entry.ts'
import { SWEEP_MS } from '../../../protocol/maps/losers.ts'
import type { ResettableTimer } from '../kit.ts'
import type { MapContext } from './context.ts'
import type { MapFile } from './map-file.ts'
import type { ReplicaDriver } from './replica-driver.ts'

/** The longest time between two checks, because the wall clock can jump. */
const CHECK_MS_MAX = 60_000

export class DowntimeExpiry {
  readonly #context: MapContext
  readonly #driver: ReplicaDriver
  readonly #file: MapFile | undefined
  readonly #timer: ResettableTimer
  #entries: Entry[]

  /** Entries get their first downtime while the file is read, so create this afterwards. */
  constructor(context: MapContext, driver: ReplicaDriver, file: MapFile | undefined) {
    this.#file = file
    this.#context = context
    this.#driver = driver
    this.#timer = context.scope.timer(() => this.check())
    this.#entries = [...context.table.entries()].filter(
      ({ downtimeMs }) => downtimeMs !== undefined,
    )
  }

  check(): void {
    if (this.#entries.length === 0) return
    const { table, clock } = this.#context
    this.#countLateDowntime()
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

  /**
   * A machine without a clock chip learns how long it was off only after its boot. That says
   * nothing about its own entries, which it may have dated with the wrong clock.
   */
  #countLateDowntime(): void {
    const { clock, scope } = this.#context
    const ms = clock.takeDowntime()
    if (ms === 0) return
    for (const entry of this.#entries)
      if (headOf(entry).writer !== scope.lyre.name) addDowntime(entry, ms)
    this.#file?.outdate()
  }
}
