// Compares a disk before and after a power cut, and says what each file has lost. cutPower() in
// inodes.ts and journal.ts decides that.

import { type Entry, type FileEntry, FolderEntry } from './inodes.ts'

/** What a power cut did to one file. */
export interface FileLoss {
  /** Its absolute path before the power cut. */
  readonly path: string
  /**
   * The rest of a sentence that begins with the path:
   * `was gone, because its folder was not synced`.
   */
  readonly text: string
}

const OF_FILE = 'because the file was not synced'
const OF_FOLDER = 'because its folder was not synced'

/**
 * Call this before the power cut.
 * @param unsynced the files that can lose content, including unlinked ones.
 * @returns a function that lists the losses after it.
 */
export function watchLosses(root: FolderEntry, unsynced: Iterable<FileEntry>): () => FileLoss[] {
  const before = new Map(pathsIn(root))
  const contents = new Map<Entry, Uint8Array>()
  for (const file of unsynced) contents.set(file, file.content.slice())

  const lossOf = (entry: Entry): string | undefined => {
    const content = contents.get(entry)
    const change = content && describeChange(content, (entry as FileEntry).content)
    return change && `${change}, ${OF_FILE}`
  }

  return () => {
    const after = new Map(pathsIn(root))
    const places = new Map([...after].map(([path, entry]) => [entry, path]))
    const known = new Set(before.values())

    const textOf = (path: string, entry: Entry): string | undefined => {
      const now = after.get(path)
      if (now === entry) return lossOf(entry)
      if (now !== undefined) {
        const loss = lossOf(now)
        return `was the earlier file again, ${OF_FOLDER}${loss ? `, and that file ${loss}` : ''}`
      }
      const former = places.get(entry)
      const isRenamed = former !== undefined && before.get(former) !== entry
      return `${isRenamed ? `had its former name ${former} again` : 'was gone'}, ${OF_FOLDER}`
    }

    const losses: FileLoss[] = []
    for (const [path, entry] of before) {
      const text = textOf(path, entry)
      if (text !== undefined) losses.push({ path, text })
    }
    for (const [path, entry] of after) {
      if (before.has(path) || known.has(entry)) continue
      losses.push({ path, text: `was back, ${OF_FOLDER}` })
    }
    return losses
  }
}

/** Undefined if the bytes are the same. */
function describeChange(before: Uint8Array, after: Uint8Array): string | undefined {
  const all = `its ${countBytes(before.length)}`
  let otherCount = 0
  for (let at = 0; at < after.length; at++) if (after[at] !== before[at]) otherCount++
  if (otherCount > 0) {
    return after.length === before.length
      ? `had other content in ${otherCount} of ${all}`
      : `had ${countBytes(after.length)} of other content in place of ${all}`
  }
  if (after.length === before.length) return undefined
  return `lost ${after.length === 0 ? 'all' : `the last ${before.length - after.length}`} of ${all}`
}

function countBytes(count: number): string {
  return `${count} byte${count === 1 ? '' : 's'}`
}

/**
 * The files and symbolic links below a folder. Breadth first, so that the program's files come
 * before Lyre's, which lie deeper.
 */
function* pathsIn(root: FolderEntry): Iterable<[string, Entry]> {
  const folders: [string, FolderEntry][] = [['', root]]
  for (const [path, folder] of folders) {
    for (const [name, entry] of folder.entries) {
      if (entry instanceof FolderEntry) folders.push([`${path}/${name}`, entry])
      else yield [`${path}/${name}`, entry]
    }
  }
}
