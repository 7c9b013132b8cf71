// The key of a reader combines its name and its folder id, because two folders can share a name,
// and clones of a folder can have two.
// Spec: feeds.md.

const FOLDER = /^[\da-f]{16}/
const KEY = /^(.*)\n([\da-f]{16})$/s

/**
 * The key of a reader.
 * @param node the name of its node, or its stable id if it has no name of its own.
 * @param stableId the id of its state folder. Transient readers, and the acknowledgements of
 *   earlier versions, have none.
 */
export function readerKeyOf(node: string, stableId: string | undefined): string {
  const [folder] = FOLDER.exec(stableId?.toLowerCase() ?? '') ?? []
  return folder === undefined ? node : `${node}\n${folder}`
}

/** The parts of a key. `folder` has the first 16 digits of the stable id. */
export function splitReaderKey(key: string): { node: string; folder: string | undefined } {
  const [, node = key, folder] = KEY.exec(key) ?? []
  return { node, folder }
}

/** Whether user input matches this reader: its name, or at least the first six digits of its id. */
export function matchesReader(
  { reader, name }: { reader: string; name: string },
  nameOrId: string,
): boolean {
  const { folder = '' } = splitReaderKey(reader)
  return nameOrId === name || (nameOrId.length >= 6 && folder.startsWith(nameOrId.toLowerCase()))
}
