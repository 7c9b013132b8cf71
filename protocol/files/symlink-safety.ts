// Finds the symlinks of an offer that would escape from their shared folder.
// Spec: files.md.

import { parentOf } from './file-names.ts'
import type { LeftOutEntry, LinkEntry, Manifest } from './files.ts'

/** The most symlinks that Linux follows in one path. */
const HOPS_MAX = 40
/** Limits the work that a manifest can cause. */
const STEPS_MAX = 256

const OUTSIDE = 'the link leads out of the shared folder'
const UNKNOWN = 'the link goes up from a folder that is not shared'
const ENDLESS = 'the link leads in a circle, or through too many names'

/**
 * The links that must not be created, because they leave the top folder that they are in, directly
 * or through other links (files.md 2.8). Only `/` separates names here, so Windows also has to
 * refuse targets with `\` or `:`.
 */
export function leavingLinks({
  folders,
  links,
}: Pick<Manifest, 'folders' | 'links'>): LeftOutEntry[] {
  const known = new Set(folders.map(({ name }) => name))
  const targets = new Map(links.map(({ name, target }) => [name, target]))
  return links.flatMap((link) => {
    const reason = follow(link, known, targets)
    return reason === undefined ? [] : [{ name: link.name, reason }]
  })
}

/**
 * Resolves a link as a system does.
 * @returns why it is unsafe, if it is.
 */
function follow(
  { name }: LinkEntry,
  folders: ReadonlySet<string>,
  targets: ReadonlyMap<string, string>,
): string | undefined {
  /** The names that are still to be followed, the next one last. */
  const ahead: string[] = []
  let place = name
  let hops = 0

  for (let steps = 0; steps + ahead.length <= STEPS_MAX; steps++) {
    const target = targets.get(place)
    if (target !== undefined) {
      if (target.startsWith('/')) return OUTSIDE
      if (++hops > HOPS_MAX) break
      ahead.push(...target.split('/').reverse())
      place = parentOf(place)
    }
    if (place === '') return OUTSIDE

    const next = ahead.pop()
    if (next === undefined) return undefined
    if (next === '..') {
      // Refuse `..` below a folder that the offer lacks, because the receiver may have its own
      // symlink there.
      if (!folders.has(place)) return UNKNOWN
      place = parentOf(place)
    } else if (next !== '' && next !== '.') place = `${place}/${next}`
  }

  return ENDLESS
}
