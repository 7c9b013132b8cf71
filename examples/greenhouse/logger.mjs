// Saves each reading once, keeps the last 64 MiB of them, and offers these files.
import { openFeed, saveFeed } from 'lyre/feeds'
import { publish } from 'lyre/files'

/** @param {import('lyre').Lyre} lyre */
export default async function logger(lyre) {
  const feed = await openFeed(lyre, 'readings')
  const to = await lyre.stateFolder('readings')
  // saveFeed() runs until the disk fails. Then the next round tries again.
  // With orderWaitMs, new readings do not wait for older ones that only an absent sensor has.
  lyre.every(10_000, ({ signal }) => saveFeed(lyre, feed, { to, orderWaitMs: 10_000, signal }))
  await publish(lyre, 'LOGS', [to], { mayBeEmpty: true })
}
