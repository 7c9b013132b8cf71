// The unsynced changes of folders: new names, renames and removals. Each is atomic. Changes of one
// folder reach the disk in order, and those of unrelated folders in any order.

import type { Random } from '../random.ts'
import { type Entry, FolderEntry, type Place } from './inodes.ts'

/** A name, and the entry that it gets. Undefined removes the name. */
export type Naming = readonly [Place, Entry | undefined]

interface Change {
  readonly atUs: number
  readonly undo: readonly Naming[]
  /** The folders that it changes, creates, moves or removes. */
  readonly folders: readonly FolderEntry[]
}

/** Applies changes to folders, and undoes unsynced ones at a power cut. */
export class Journal {
  #changes: Change[] = []

  /**
   * Changes directory entries atomically.
   * @param also an extra folder whose changes must stay ordered with this change.
   */
  change(namings: readonly Naming[], atUs: number, also?: FolderEntry): void {
    const undo = namings.map(
      ([place, entry]): Naming => [place, place.folder.set(place.name, entry)],
    )
    const concerned = [...namings, ...undo].flatMap(([{ folder }, entry]) => [folder, entry])
    const folders = [...concerned, also].filter((entry) => entry instanceof FolderEntry)
    this.#changes.push({ atUs, undo, folders })
  }

  /**
   * Makes the changes of a folder up to this time durable, with all changes they depend on, such as
   * the creation of the folder.
   */
  sync(folder: FolderEntry, untilUs: number): void {
    const needed = new Set([folder])
    const isLeft = (change: Change) => change.atUs > untilUs || !spread(change, needed)
    this.#changes = this.#changes.reverse().filter(isLeft).reverse()
  }

  /** Makes all changes up to this time durable. */
  syncAll(untilUs: number): void {
    this.#changes = this.#changes.filter(({ atUs }) => atUs > untilUs)
  }

  /** Undoes some of the changes, perhaps all or none, and all later ones that depend on them. */
  cutPower(random: Random): void {
    const changes = this.#changes
    this.#changes = []
    const some = 2 / (changes.length + 2)
    const loss = random.pick([0, 1, some, some])
    const behind = new Set<FolderEntry>()
    const lost = changes.filter((change) => {
      if (random.chance(loss)) for (const folder of change.folders) behind.add(folder)
      return spread(change, behind)
    })
    for (const { undo } of lost.reverse()) {
      for (const [{ folder, name }, entry] of undo) folder.set(name, entry)
    }
  }
}

/**
 * If a change touches any folder in `among`, adds all folders of the change to `among`.
 * @returns whether it touched one.
 */
function spread({ folders }: Change, among: Set<FolderEntry>): boolean {
  if (!folders.some((folder) => among.has(folder))) return false
  for (const folder of folders) among.add(folder)
  return true
}
