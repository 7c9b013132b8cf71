// Finds the writers of an archive that have got another name. Spec: storage.md, section 10.

import type { Stretch } from './archive-summary.ts'

/** A writer that goes on under another name, with the same state. */
export interface Rename {
  readonly from: string
  readonly to: string
  /** The time of the last entry with the former name. */
  readonly at: number
}

/**
 * A name has ended if another one continues its numbers, or now owns its last epoch.
 * @param stretches in the order in which they were saved.
 * @param owners the names of the present writers, by their epochs.
 */
export function findRenames(
  stretches: readonly Stretch[],
  owners: ReadonlyMap<string, string>,
): Rename[] {
  const latest = new Map<string, Stretch>()
  const successors = new Map<Stretch, string>()
  const highest = new Map<string, number>()
  for (const stretch of stretches) {
    const { writer, epoch, first, last, firstSavedAt = 0 } = stretch
    // Sensors that have started together have equal numbers, so a writer's own come first.
    const ownLast = highest.get(writer) ?? 0
    if (ownLast < first - 1 && latest.get(writer)?.epoch !== epoch) {
      const former = [...latest.values()].find((one) => one.last === first - 1)
      if (former && (former.savedAt ?? 0) <= firstSavedAt) successors.set(former, writer)
    }
    highest.set(writer, Math.max(ownLast, last))
    latest.set(writer, stretch)
  }

  const present = new Set(owners.values())
  return [...latest.values()].flatMap((stretch) => {
    const to = owners.get(stretch.epoch) ?? successors.get(stretch)
    const { writer: from, lastAt: at } = stretch
    return to === undefined || present.has(from) ? [] : { from, to, at }
  })
}
