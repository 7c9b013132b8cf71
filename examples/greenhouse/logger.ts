// Saves each reading once, keeps the last 64 MiB of them, and offers the files for download.
import { startLyre } from 'lyre'
import { openFeed, saveFeed } from 'lyre/feeds'
import { publish, type Share } from 'lyre/files'
import type { Reading } from './shared.ts'

const lyre = await startLyre({ want: [] })
const feed = await openFeed<Reading>(lyre, 'readings')
let share: Share | undefined

// A round runs until the disk fails. Then the next one tries again.
void lyre.every(10_000, async ({ signal }) => {
  const to = await lyre.stateFolder('readings')
  if (!share) share = await publish(lyre, 'LOGS', [to], { mayBeEmpty: true, exclude: ['.*'] })
  // With orderWaitMs, new readings do not wait for older ones that only an offline sensor has.
  await saveFeed(lyre, feed, { to, orderWaitMs: 10_000, signal })
})
