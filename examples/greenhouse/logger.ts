// Saves each reading once, and answers for any range of days.
import { startLyre } from 'lyre'
import { openFeed, saveFeed } from 'lyre/feeds'
import type { Reading } from './shared.ts'

const lyre = await startLyre({ want: [] })
const feed = await openFeed<Reading>(lyre, 'readings')

// A round runs until the disk fails. Then the next one tries again.
void lyre.every(10_000, async ({ signal }) => {
  const to = await lyre.stateFolder('readings')
  await saveFeed(lyre, feed, { to, serve: true, signal })
})
