// Keeps controls in place while their program restarts, so that nothing moves under a finger.

import type { Control } from '../../shared/controls.ts'
import type { ViewModel } from '../../shared/view-model.ts'
import { groupBy } from '../group-by.ts'
import { programKeysOf } from '../overview/program-keys.ts'

/** How long a restarted program has to declare its controls again. */
const GRACE_MS = 5_000

export class RecentControls {
  /** By the key of the program. */
  #seen = new Map<string, { readonly controls: readonly Control[]; readonly at: number }>()

  /** The present controls, and those that have just vanished, which have no target. */
  update({ nodes, controls = [], now }: ViewModel): Control[] {
    const keys = programKeysOf(nodes)
    const byNode = groupBy(controls, ({ node }) => node)
    const seen = this.#seen
    this.#seen = new Map()

    return nodes.flatMap(({ id, condition }) => {
      const key = keys.get(id)!
      const present = byNode.get(id) ?? []
      const last = seen.get(key)
      if (!last || present.length >= last.controls.length || now - last.at > GRACE_MS) {
        this.#seen.set(key, { controls: present, at: now })
        return present
      }

      this.#seen.set(key, condition === 'gone' ? { ...last, at: now } : last)
      return last.controls.map(
        (old) =>
          present.find((each) => each.key === old.key) ?? { ...old, node: id, target: undefined },
      )
    })
  }
}
