// Saves each reading once, keeps the last 64 MiB of them, and offers the files for download.
import { startLyre } from 'lyre'
import { openFeed, saveFeed } from 'lyre/feeds'
import { publish } from 'lyre/files'
import type { Reading } from './shared.ts'

const lyre = await startLyre()
const feed = await openFeed<Reading>(lyre, 'readings')
const to = await lyre.stateFolder('readings')
// With orderWaitMs, new readings do not wait for older ones that only an offline sensor has.
const options = { to, orderWaitMs: 10_000 }
// saveFeed() runs until the disk fails. Then the next round tries again.
void lyre.every(10_000, ({ signal }) => saveFeed(lyre, feed, { ...options, signal }))
await publish(lyre, 'LOGS', [to], { mayBeEmpty: true, exclude: ['.*'] })
