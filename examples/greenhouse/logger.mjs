// Saves each reading once, keeps the last 64 MiB of them, and offers these files.
import { openFeed, saveFeed } from 'lyre/feeds'
import { publish } from 'lyre/files'

/** @param {import('lyre').Lyre} lyre */
export default async function logger(lyre) {
  const feed = await openFeed(lyre, 'readings')
  const to = await lyre.stateFolder('readings')
  // saveFeed() runs until the disk fails. Then the next round tries again.
  lyre.every(10_000, () => saveFeed(lyre, feed, { to }))
  await lyre.disk.appendFile(`${to}/00000001.ndjson`, '') // an empty folder cannot be offered
  await publish(lyre, 'LOGS', [to])
}
