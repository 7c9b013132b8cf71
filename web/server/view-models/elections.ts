// Notices when a role gets another leader, or has none.

import { ROLE_PREFIX } from '../../../protocol/leaders/leaders.ts'
import type { Lyre } from '../../../src/index.ts'
import { UsageError } from '../../../src/index.ts'
import type { Leader } from '../../../src/libraries/leaders/types.ts'
import { watchLeader } from '../../../src/libraries/leaders/watch.ts'
import type { NewViewEvent } from '../../shared/view-model.ts'

/**
 * The most roles watched, because peers can create any number. The least recently active role is
 * evicted first.
 */
const ROLES_MAX = 256

/** Watches each role that appears in a value, until close(). */
export class Elections {
  readonly #lyre: Lyre
  readonly #emit: (event: NewViewEvent) => void
  readonly #unwatches = new Map<string, () => void>()

  constructor(lyre: Lyre, emit: (event: NewViewEvent) => void) {
    this.#lyre = lyre
    this.#emit = emit
  }

  /**
   * Called with the key of each live value. If the key belongs to a leader role, it starts watching
   * that role.
   */
  handleKey(key: string): void {
    if (!key.startsWith(ROLE_PREFIX)) return
    const role = key.slice(ROLE_PREFIX.length)
    const unwatch = this.#unwatches.get(role) ?? this.#watch(role)
    this.#unwatches.delete(role)
    this.#unwatches.set(role, unwatch)
    for (const [oldest, end] of this.#unwatches) {
      if (this.#unwatches.size <= ROLES_MAX) break
      this.#unwatches.delete(oldest)
      end()
    }
  }

  close(): void {
    for (const unwatch of this.#unwatches.values()) unwatch()
  }

  #watch(role: string): () => void {
    let former: Leader | undefined
    const emit = (leader: Leader | undefined): void => {
      const { uuid: node, name: who } = (leader ?? former) as Leader
      const term = leader?.term === undefined ? '' : `, in term ${leader.term}`
      former = leader
      if (leader)
        this.#emit({ node, who, kind: 'change', text: `was elected to lead ${role}${term}` })
      else this.#emit({ node, who, kind: 'trouble', text: `no longer leads ${role}` })
    }
    try {
      return watchLeader(this.#lyre, role, emit)
    } catch (error) {
      // A peer has set a key that names no valid role.
      if (error instanceof UsageError) return () => {}
      throw error
    }
  }
}
