// Names an offer for people.

import type { FileEntry } from '../../../protocol/files/files.ts'

/** A live value should stay small. */
const LENGTH_MAX = 60

/** The files and folders of an offer: `photos, notes.txt`. */
export function titleOf(files: readonly FileEntry[]): string {
  const names = new Set(files.map(({ name }) => name.split('/', 1)[0] ?? name))
  const title = [...names].join(', ')
  return title.length > LENGTH_MAX ? `${title.slice(0, LENGTH_MAX - 1)}…` : title
}
