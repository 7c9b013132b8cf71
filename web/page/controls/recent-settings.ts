// Keeps settings in place while their program is away, so that nothing moves under a finger.

import type { Overview } from '../../shared/operations.ts'
import type { ViewModel } from '../../shared/view-model.ts'
import { groupBy } from '../group-by.ts'
import { DeclaredSettings, type Setting } from '../operations/map-settings.ts'
import { inOrder } from '../text-formatting.ts'

/** How long a restarted program has to declare its settings again. */
const GRACE_MS = 10_000

export interface ShownSetting extends Setting {
  readonly map: string
  /** Whether a tab has the right to write it. */
  readonly isAllowed: boolean
  /** Whether a program is here that can check a new value. */
  readonly hasProgram: boolean
}

export function presentSettings(overview: Overview): ShownSetting[] {
  return [...groupBy(overview.settings, ({ map }) => map)].flatMap(([map, keys]) => {
    const declared = new DeclaredSettings(map, overview)
    return keys.map(({ key, isAllowed }) => ({
      ...declared.get(key)!,
      map,
      isAllowed,
      hasProgram: declared.hasProgram,
    }))
  })
}

export class RecentSettings {
  readonly #seen = new Map<string, ShownSetting & { readonly at: number }>()

  update(present: readonly ShownSetting[], { nodes, now }: ViewModel): ShownSetting[] {
    const mayReturn = nodes.some(({ death }) => death !== undefined)
    for (const [id, last] of this.#seen)
      this.#seen.set(id, {
        ...last,
        hasProgram: false,
        at: mayReturn ? now : Math.min(now, last.at),
      })
    for (const one of present) this.#seen.set(`${one.map}*${one.key}`, { ...one, at: now })
    for (const [id, { at }] of this.#seen) if (now - at > GRACE_MS) this.#seen.delete(id)
    return [...this.#seen.values()].sort((one, other) => inOrder(one.map, other.map))
  }
}
