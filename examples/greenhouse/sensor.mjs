// Measures the soil of one bed: each second for the controllers, and every ten seconds for the log.
import { openFeed } from 'lyre/feeds'

/** @param {import('lyre').Lyre} lyre @param {import('./hardware.mjs').Hardware} hardware */
export default async function sensor(lyre, { readMoisture }) {
  lyre.every(1_000, async () => lyre.set('moisture', await readMoisture()))

  const feed = await openFeed(lyre, 'readings')
  lyre.every(10_000, async () => feed.append({ moisture: await readMoisture() }))
}
