// Tells the position of `lyre feed read` without --name from that of a program. Default names change with the user and the machine,
// and a program may choose a name of the same form, so the state folder records them.

import { createHash } from 'node:crypto'
import { type Lyre, saveFile } from '../../../src/index.ts'
import type { Feed } from '../../../src/libraries/feeds/index.ts'

/**
 * Records that the position is that of the command, unless it belongs to a reader with a name of its own.
 * @param lyre a node with the default name and a state folder.
 * @returns the name of that reader.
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
    // The position has the former name until it is saved.
    await saveFile(disk, await findFile(), `${readerName}\n${name}\n`)
  } catch {
    // A full disk must not stop the reader. Without the file, a call after a rename only looks, and says so.
  }
  return undefined
}
