// Decides whether a saved read position belongs to `lyre feed read` without --name, or to a named
// program. The state folder records the command's default names, because they vary with user and
// machine, and a program may use a similar name.

import { createHash } from 'node:crypto'
import { type Lyre, saveFile } from '../../../src/index.ts'
import type { Feed } from '../../../src/libraries/feeds/index.ts'

/**
 * Claims the feed's read position for this command, unless it belongs to a reader with an explicit
 * name.
 * @param lyre a node with the default name and a state folder.
 * @returns the name of the other reader if the claim fails.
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
    // Record the old name as well as the new one, because the position stays under the old name
    // until it is next saved.
    await saveFile(disk, await findFile(), `${readerName}\n${name}\n`)
  } catch {
    // Ignore the error: a full disk must not stop the reader. A later run under another default
    // name then only peeks, with a warning.
  }
  return undefined
}
