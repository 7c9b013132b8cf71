// Finds the machines of a rollout whose disk is volatile, so that they lose the update at the next
// boot.

import type { StatusWatch } from '../../../src/index.ts'
import type { RolloutMachine } from '../../../src/libraries/files/index.ts'

/**
 * Remembers what peers have reported about their disks, because a machine may leave before the
 * rollout ends.
 */
export class VolatileMachines {
  /** By uuid, the texts of the problem `disk-volatile`. */
  readonly #texts = new Map<string, string[]>()

  constructor(watch: StatusWatch) {
    watch.on('change', ({ peer }) => {
      const status = watch.list().find((one) => one.peer.uuid === peer.uuid)
      const found = status?.problems.filter(({ code }) => code === 'disk-volatile') ?? []
      if (found.length > 0)
        this.#texts.set(
          peer.uuid,
          found.map(({ text }) => text),
        )
    })
  }

  /** Groups the names of the volatile machines among `machines` by the text of their problem. */
  among(machines: readonly RolloutMachine[]): Map<string, string[]> {
    const names = new Map<string, string[]>()
    for (const { peer } of machines) {
      for (const text of this.#texts.get(peer.uuid) ?? []) {
        names.set(text, [...(names.get(text) ?? []), peer.name])
      }
    }
    return names
  }
}
