// Decides whether a saved read position belongs to `lyre feed read` without --name, or to a named program. The name alone cannot show that:
// default names vary with user and machine, and a program may use a similar one. So the state folder records them.

import { createHash } from 'node:crypto'
import { type Lyre, saveFile } from '../../../src/index.ts'
import type { Feed } from '../../../src/libraries/feeds/index.ts'

/**
 * Records that the read position belongs to this command, unless it belongs to a reader with an explicit name.
 * @param lyre a node with the default name and a state folder.
 * @returns the name of that other reader.
 */
export async function claimPosition(lyre: Lyre, feed: Feed): Promise<string | undefined> {
  const { disk, name } = lyre
  const { readerName = name } = feed
  const hash = createHash('sha256').update(feed.name).digest('hex').slice(0, 16)
  const findFile = async (): Promise<string> =>
    disk.path.join(await lyre.stateFolder('feed-command'), `${hash}.names`)
  const text = await findFile()
    .then((path) => disk.readFile(path, 'utf8'))
    .catch(() => '')
  const names = text.split('\n')
  if (readerName !== name && !names.includes(readerName)) return readerName
  if (names.includes(name)) return undefined
  try {
    // Record both names, because the position keeps the former one until it is saved.
    await saveFile(disk, await findFile(), `${readerName}\n${name}\n`)
  } catch {
    // A full disk must not stop the reader. Without the file, a run under a new default name only peeks, and prints a warning.
  }
  return undefined
}
